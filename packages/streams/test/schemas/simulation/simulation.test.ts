/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { schemas } from "./workload.ts";

// More seeds: pnpm sim schemas --seeds 200
it.each([9, 11])(
  "a consumer gets what it would select by itself, whatever its producer's schema (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([schemas], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["items"]).toBeGreaterThan(0);
  },
);
