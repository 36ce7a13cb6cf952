/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { pipelines } from "./workload.ts";

// Seed 24 goes without a stage for 15 minutes. More seeds: pnpm sim pipelines --seeds 200
it.each([1, 24, 2, 3].slice(0, inject("casesMax")))(
  "a pipeline loses no item and keeps the order of each key while its source lives (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([pipelines], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["items"]).toBeGreaterThan(10);
  },
);
