/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import type { Plan, Step } from "./plan.ts";
import { placement } from "./workload.ts";

const twelve = ["default", ..."abcdefghijk"];

/** Plays some steps on equal spaces. Without faults, the model lets no call fail and no lock be lost. */
function play(
  names: readonly string[],
  steps: readonly Step[],
  trial: Plan["trial"] = "nothing",
  hasDomains = false,
) {
  const spaces = Object.fromEntries(names.map((space) => [space, 20_480]));
  const plan: Plan = { spaces, hasDomains, steps, faults: [], trial };
  return simulate([{ ...placement, plan: () => plan }], 1);
}

const measure: Step = { kind: "measure" };
const drain: Step = { kind: "drain", by: "action" };
const grow = (count: number): Step => ({ kind: "grow", machines: Array(count).fill("large") });

// Seed 9 ends with new machines that reach no holder, and 11 with a restore. More seeds: pnpm sim placement --seeds 200.
test.each([9, 11])("placement keeps its rules under faults in seed %i", async (seed) => {
  const outcome = await simulate([placement], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faultsInCopies"]).toBeGreaterThan(0);
});

test("growing and draining fail no call, and a rolling restart moves no data", async () => {
  const outcome = await play(["default", "a"], [grow(2), measure, drain], "rollout");
  expect(outcome).toMatchObject({ violations: [], errors: [], counts: { drains: 1 } });
});

test("a planner that has frozen is given no space to lead until its probation ends", async () => {
  expect(await play(["default", "a", "b"], [], "freeze")).toMatchObject({
    violations: [],
    errors: [],
  });
});

test("a holder that is away again and again is replaced, although the planner moves", async () => {
  expect(await play(["default"], [grow(1)], "flapping")).toMatchObject({
    violations: [],
    errors: [],
  });
});

test("the verdict names the spaces that depend on one failure domain", async () => {
  const outcome = await play(["default", "a"], [], "nothing", true);
  expect(outcome).toMatchObject({ violations: [], errors: [], counts: { spacesInOneDomain: 2 } });
});

// "Growing and draining" is a smaller case, and "six data nodes hold more than three" in the package mosaik checks the spread.
test("twelve spaces spread from three machines to six and drain back, and no call fails", {
  tags: "nightly",
}, async () => {
  const outcome = await play(twelve, [measure, grow(3), measure, drain, drain, drain]);
  expect(outcome).toMatchObject({ violations: [], errors: [], counts: { drains: 3 } });
  const { busiestBytesOf3 = 0, busiestBytesOf6 = 0 } = outcome.counts;
  expect(busiestBytesOf6 / busiestBytesOf3).toBeLessThanOrEqual(0.6);
});

test("one space can take most of its machines", async () => {
  expect(await play(["default", "a"], [{ kind: "swell" }])).toMatchObject({
    violations: [],
    errors: [],
  });
});

test("empty founders that may only join found no second default space", async () => {
  expect(await play(["default"], [{ kind: "reinstall" }])).toMatchObject({
    violations: [],
    errors: [],
  });
});

test("placement keeps its rules with a space whose holders are all dead", async () => {
  expect(await simulate([placement], 4)).toMatchObject({ violations: [], errors: [] });
});

// On every change, "a holder that stays dead is replaced" in the package mosaik checks the first, and seed 9 the second.
test.each([
  { trial: "a dead holder that returns", seed: 2 },
  { trial: "new machines that reach no holder", seed: 21 },
])("placement keeps its rules with $trial", { tags: "nightly" }, async ({ seed }) => {
  expect(await simulate([placement], seed)).toMatchObject({ violations: [], errors: [] });
});

// Every test above checks that a smaller network settles.
test("thirty machines settle", { tags: "nightly", timeout: 900_000 }, async () => {
  const outcome = await play(twelve, [grow(27)]);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
});
