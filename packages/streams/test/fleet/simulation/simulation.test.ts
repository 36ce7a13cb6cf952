/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { fleet } from "./workload.ts";

// Seed 3 has twenty producers. More seeds: pnpm sim fleet --seeds 200
it.each([1, 3, 2].slice(0, inject("casesMax")))(
  "nothing is lost with many producers, consumers or streams (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([fleet], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["backlogs"]).toBeGreaterThan(2);
    expect(counts["encodings"]).toBeLessThan(counts["states"] ?? 0);
  },
);
