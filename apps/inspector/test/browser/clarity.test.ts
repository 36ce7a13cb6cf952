import { expect, it } from "vitest";
import { findUnclear } from "./clarity.ts";
import { useRig } from "./rig.ts";

const rig = useRig();

it("the check of screens finds each kind of fault, and nothing else", async () => {
  const { page: shown } = await rig.show([]);
  const page = await shown.context().newPage();
  await page.setContent(`
    <button aria-label="Retry job 1">Retry</button><button aria-label="Retry job 2">Retry</button>
    <button aria-label="Copy"></button><button aria-label="Copy"></button>
    <button class="danger">Drop</button>
    <section class="danger-zone"><button class="danger">Delete</button></section>
    <p>at 12:00:01.500</p><p>at 12:00:02.500 UTC+1</p><code>12:00:03</code>`);
  expect(await findUnclear(page)).toEqual([
    'several buttons are named "Retry"',
    'several buttons are named "Copy"',
    'the dangerous button "Drop" does not stand apart',
    '"at 12:00:01.500" has no time zone',
  ]);
  await page.context().close();
});
