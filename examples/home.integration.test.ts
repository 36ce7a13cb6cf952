import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./home.ts", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "mosaik-home-"));

afterEach(() => {
  killExamples();
  rmSync(folder, { recursive: true, force: true });
});

test("three machines keep a list, and it is there while one of them is off", async () => {
  const start = (name: string, ...seeds: readonly string[]) =>
    startExample(file, [name, ...seeds], {}, folder);
  const kitchen = start("kitchen");
  const [, invite = ""] = await kitchen.said(/home\.mts data (.+)\n/);
  const [desk, bedroom] = [start("desk", invite), start("bedroom", invite)];
  await Promise.all([kitchen, desk, bedroom].map((machine) => machine.said(/to buy: nothing\n/)));
  desk.type("milk");
  await bedroom.said(/to buy: milk\n/);
  kitchen.kill();
  await kitchen.ended;
  bedroom.type("bread");
  await desk.said(/to buy: bread, milk\n/);
  const [, other = ""] = await desk.said(/home\.mts data (.+)\n/);
  const again = start("kitchen", other);
  await again.said(/to buy: bread, milk\n/);
  expect(again.output()).not.toContain("nothing");
});
