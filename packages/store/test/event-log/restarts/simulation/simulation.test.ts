/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { recorderRestarts } from "./workload.ts";

// More seeds: pnpm sim recorder-restarts --seeds 200
it.each([1, 2, 3])(
  "a log gets every item of a feed without recent items while its recorders restart (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([recorderRestarts], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["recordedItems"]).toBeGreaterThan(0);
  },
);
