/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { outages } from "./workload.ts";

// More seeds: pnpm sim outages --seeds 200
it.each([1, 2, 3].slice(0, inject("seedsMax")))(
  "a plain loop gets every item once and in order across outages of 15 seconds (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([outages], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["consumed"]).toBeGreaterThan(0);
  },
);
