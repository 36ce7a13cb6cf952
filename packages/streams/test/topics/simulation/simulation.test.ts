/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { topics } from "./workload.ts";

// Seed 3 has crowds, 6 has floods under faults, and 9 and 10 end processes. More seeds: pnpm sim topics --seeds 200
it.each([3, 6, 9, 10])(
  "with hostile readers and faults, topics and presence keep their promises (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([topics], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["delivered"]).toBeGreaterThan(0);
  },
);

// On every change, the seeds above look for ghosts after fewer processes have ended.
it("100 kills and deploys leave no ghost", { tags: "nightly" }, async () => {
  const { violations, errors, counts } = await simulate([topics], 200);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts["endedRuns"]).toBe(100);
});
