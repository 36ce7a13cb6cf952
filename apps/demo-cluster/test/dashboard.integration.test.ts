import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { openTerminal } from "../../../packages/cli/test/open-terminal.ts";

const main = fileURLToPath(new URL("../src/main.ts", import.meta.url));
const running: ReturnType<typeof openTerminal>[] = [];

afterEach(() => {
  for (const { process } of running.splice(0)) process.kill();
});

const [up, down] = ["\u001b[A", "\u001b[B"];

test("in 80 columns and 24 rows, a killed node stays selected until it is restarted", async () => {
  const demo = openTerminal(["--network", `dashboard-${process.pid}`], {
    program: main,
    columns: 80,
    rows: 24,
    patienceMs: 240_000,
    env: { DISPLAY: "", WAYLAND_DISPLAY: "" }, // no browser
  });
  running.push(demo);
  const selected = (): string => demo.lines().find((line) => line.startsWith("▸ ")) ?? "";
  const showsAlways = async (): Promise<void> => {
    await demo.shows(/^inspector: http:\/\/127\.0\.0\.1:\d+\/[\w-]{22}\/$/);
    await demo.shows(/mosaik top -n \S+ --seed [\d.:]+$/);
    await demo.shows(/q quit$/);
  };

  await demo.shows(/● HEALTHY/);
  await demo.shows(/ aggregator-\d .* leads ledger/);
  await demo.shows(/^ledger: \d+ readings, 0 missing$/);
  await showsAlways();
  for (let step = 0; step < 2; step++) demo.process.write(down);
  await demo.shows(/^▸ sensor-2 /);
  demo.process.write("k");
  await demo.shows(/^▸ sensor-2 .* ended \(SIGKILL\)/);
  await demo.shows(/▌ sensor-2 disappeared/);
  await showsAlways();

  demo.process.write("a"); // another sensor: the selection does not move to it
  await demo.shows(/ you started sensor-5$/);
  expect(selected()).toMatch(/sensor-2/);
  demo.process.write("r");
  await demo.shows(/^▸ sensor-2 .* up/);
  await showsAlways();

  demo.process.write(up);
  await demo.shows(/^▸ sensor-1 /);
  demo.process.write("2"); // the other tabs are those of `mosaik top`
  await demo.shows(/^readings +5 /);
  demo.process.write("q");
  expect(await demo.ended).toBe(0);
}, 900_000);
