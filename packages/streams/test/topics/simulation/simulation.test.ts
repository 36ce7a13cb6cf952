/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { topics } from "./workload.ts";

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  "with hostile readers and faults, topics and presence keep their promises (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([topics], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["delivered"]).toBeGreaterThan(0);
  },
);

it("100 kills and deploys leave no ghost", async () => {
  const { violations, errors, counts } = await simulate([topics], 200);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts["endedRuns"]).toBe(100);
});

it("the same seed gives the same run", async () => {
  expect(await simulate([topics], 5)).toEqual(await simulate([topics], 5));
});
