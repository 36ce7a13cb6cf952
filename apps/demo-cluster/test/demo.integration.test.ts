import { expect, test } from "vitest";
import { processesOf, start } from "./headless.ts";

test("Ctrl-C stops all processes cleanly, even those that are still starting", async () => {
  const demo = start([]);
  await expect.poll(demo.stdout, { timeout: 170_000, interval: 20 }).toContain("-- nodes find");
  demo.child.kill("SIGINT");
  expect(await demo.ended).toBe(130);
  expect(demo.stdout()).toContain("interrupted by SIGINT");
  const endings = demo.stdout().match(/ended \(.*\)/g);
  expect(endings, demo.stdout()).toEqual(Array(11).fill("ended (code 0)"));
  expect(processesOf(demo.network)).toEqual([]);
});

test("a supervisor that is killed leaves no process behind, not even a paused one", async () => {
  const demo = start([]);
  // A process can be seen before the supervisor knows its id. It does know it when it starts the next one.
  await pidOf(demo.network, "sensor-2");
  process.kill(await pidOf(demo.network, "sensor-1"), "SIGSTOP");
  demo.child.kill("SIGKILL");
  await demo.ended;
  await expect.poll(() => processesOf(demo.network)).toEqual([]);
});

test("a wrong option is refused, and --help explains", async () => {
  const wrong = start(["--minutes", "3"]);
  expect(await wrong.ended).toBe(2);
  expect(wrong.stderr()).toContain("--minutes");
  const help = start(["--help"]);
  expect(await help.ended).toBe(0);
  expect(help.stdout()).toContain("--headless");
});

/** The process of a node, once it has one. */
async function pidOf(network: string, name: string): Promise<number> {
  const find = () => processesOf(network).find((line) => line.includes(`name=${name}`));
  await expect.poll(find, { timeout: 170_000, interval: 50 }).toBeDefined();
  return Number.parseInt(find() ?? "", 10);
}
