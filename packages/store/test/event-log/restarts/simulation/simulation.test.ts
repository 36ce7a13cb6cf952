/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { recorderRestarts } from "./workload.ts";

// More seeds: pnpm sim recorder-restarts --seeds 200
it.each([2, 1, 3].slice(0, inject("seedsMax")))(
  "a log gets every item of a feed without recent items while its recorders restart (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([recorderRestarts], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["recordedItems"]).toBeGreaterThan(0);
  },
);
