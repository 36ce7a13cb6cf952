/** @module-tag slow */
import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { rules } from "./workload.ts";

// Even seeds have `admit`, every third seed has a pause, and seed 4 has long outages.
// More seeds: pnpm sim rules --seeds 200
test.each([1, 2, 3, 4, 6])(
  "rights follow rules that change their minds, throw and hang (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([rules], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["served"]).toBeGreaterThan(0);
    expect(counts["refused"]).toBeGreaterThan(0);
    expect(counts["new offers"]).toBeGreaterThan(0);
  },
);
