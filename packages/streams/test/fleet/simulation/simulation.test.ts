/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { fleet } from "./workload.ts";

// Seed 3 has twenty producers. More seeds: pnpm sim fleet --seeds 200
it.each([1, 2, 3])(
  "nothing is lost with many producers, consumers or streams (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([fleet], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["backlogs"]).toBeGreaterThan(2);
    expect(counts["encodings"]).toBeLessThan(counts["states"] ?? 0);
  },
);
