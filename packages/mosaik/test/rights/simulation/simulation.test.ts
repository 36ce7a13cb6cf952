/** @module-tag slow */
import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { rules } from "./workload.ts";

async function expectRightsToFollow(seed: number): Promise<void> {
  const { violations, errors, counts } = await simulate([rules], seed);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts["served"]).toBeGreaterThan(0);
  expect(counts["refused"]).toBeGreaterThan(0);
  expect(counts["new offers"]).toBeGreaterThan(0);
}

// Even seeds have `admit`, every third seed has a pause, and seed 4 has long outages.
// More seeds: pnpm sim rules --seeds 200
test.each([1, 2, 3, 4])(
  "rights follow rules that change their minds, throw and hang (seed %i)",
  (seed) => expectRightsToFollow(seed),
);

// On every change, the test above has `admit` in seeds 2 and 4, and a pause in seed 3.
test("rights follow rules with both `admit` and a pause (seed 6)", { tags: "nightly" }, () =>
  expectRightsToFollow(6),
);
