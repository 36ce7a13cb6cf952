/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import type { Plan, Step } from "./plan.ts";
import { placement } from "./workload.ts";

const twelve = ["default", ..."abcdefghijk"];

/** Plays some steps on twelve equal spaces. Without faults, the model lets no call fail and no lock be lost. */
function play(steps: readonly Step[]) {
  const spaces = Object.fromEntries(twelve.map((space) => [space, 20_480]));
  const plan: Plan = { spaces, hasDomains: false, steps, faults: [], trial: "nothing" };
  return simulate([{ ...placement, plan: () => plan }], 1);
}

const grow = (count: number): Step => ({ kind: "grow", machines: Array(count).fill("large") });

// More seeds: pnpm sim placement --seeds 200.
test.each([9, 11])("placement keeps its rules under faults in seed %i", async (seed) => {
  const outcome = await simulate([placement], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faultsInCopies"]).toBeGreaterThan(0);
});

test("twelve spaces spread from three machines to six and drain back, and no call fails", async () => {
  const [measure, drain] = [{ kind: "measure" }, { kind: "drain", by: "action" }] as const;
  const outcome = await play([measure, grow(3), measure, drain, drain, drain]);
  expect(outcome).toMatchObject({ violations: [], errors: [], counts: { drains: 3 } });
  const { busiestBytesOf3 = 0, busiestBytesOf6 = 0 } = outcome.counts;
  expect(busiestBytesOf6 / busiestBytesOf3).toBeLessThanOrEqual(0.6);
});

test.each([
  { trial: "a dead holder that returns", seed: 2 },
  { trial: "new machines that reach no holder", seed: 21 },
  { trial: "a space whose holders are all dead", seed: 4 },
])("placement keeps its rules with $trial", async ({ seed }) => {
  expect(await simulate([placement], seed)).toMatchObject({ violations: [], errors: [] });
});

test("thirty machines settle", async () => {
  const outcome = await play([grow(27)]);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
});
