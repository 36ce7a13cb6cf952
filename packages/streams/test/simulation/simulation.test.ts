/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { streams } from "./workload.ts";

// Seeds 3 and 18 have passive consumers, 4 has only restarts, and 8 has no faults. Odd seeds have packed items.
// More seeds: pnpm sim streams --seeds 200
it.each([1, 3, 4, 8, 18])(
  "streams, their late consumers and consumer groups keep their promises (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([streams], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["consumed"]).toBeGreaterThan(0);
  },
);
