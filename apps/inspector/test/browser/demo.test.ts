import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { openTerminal } from "../../../../packages/cli/test/open-terminal.ts";
import { boxesOf, expectTidy, graphOf } from "./graph.ts";
import { useRig } from "./rig.ts";

const rig = useRig();

it("the whole graph of the demo fits its window, and marks the processes that a user kills", async () => {
  const demo = openTerminal([], {
    program: join(import.meta.dirname, "../../../demo-cluster/src/main.ts"),
    rows: 40,
    patienceMs: 240_000,
    env: { DISPLAY: "", WAYLAND_DISPLAY: "" }, // no browser of its own
  });
  onTestFinished(() => demo.process.kill("SIGKILL"));
  await demo.shows(/^ledger: \d+ readings/);
  const link = /^inspector: (\S+)$/m.exec(demo.lines().join("\n"))?.[1];
  const { page, faults } = await rig.open(link ?? expect.unreachable());
  onTestFinished(() => page.context().close());
  const graph = graphOf(page);
  const titles = async () => (await graph.locator(".box > strong").allTextContents()).sort();
  const programs = ["sensor × 4", "aggregator × 3", "recorder-1", "reader-1", "worker × 2"];
  const channels = ["readings", "aggregators", "summaries", "reports", "history", "totals"];
  await expect.poll(titles).toEqual([...programs, "dashboard", ...channels].sort());
  await expect.poll(() => graph.locator(".arrow.busy").count()).toBe(12);
  await expectTidy(page, "demo");
  const frame = (await graph.boundingBox()) ?? expect.unreachable();
  expect((await page.evaluate(() => scrollY)) + frame.y + frame.height).toBeLessThan(860);

  const before = await boxesOf(page);
  for (const name of ["sensor-2", "recorder-1"]) {
    const rowOf = (row: RegExp): number => demo.lines().findIndex((line) => row.test(line));
    demo.process.write("\u001b[B".repeat(rowOf(RegExp(`^ {2}${name} `)) - rowOf(/^▸ /)));
    await demo.shows(RegExp(`^▸ ${name} `));
    demo.process.write("k");
    await demo.shows(RegExp(`^▸ ${name} .* ended`));
  }
  await graph.getByRole("link", { name: "1 missing" }).waitFor();
  await graph.getByRole("link", { name: "missing", exact: true }).waitFor();
  expect(await graph.locator(".box > .missing").allTextContents()).toEqual(["sensor-2"]);
  expect(await graph.locator(".box.is-missing > strong").allTextContents()).toEqual(["recorder-1"]);
  expect(await graph.locator(".arrow.broken").count()).toBe(2);
  expect(await boxesOf(page)).toEqual(before);
  await expectTidy(page, "demo-killed");
  expect(faults).toEqual([]);
});
