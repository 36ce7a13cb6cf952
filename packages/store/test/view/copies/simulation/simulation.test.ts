/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { copies } from "./workload.ts";

// The feeds of odd seeds have states. More seeds: pnpm sim copies --seeds 200
it.each([3, 4, 1, 2].slice(0, inject("casesMax")))(
  "a view follows one copy of each source through deploys, pauses and crashes (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([copies], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["switches"]).toBeGreaterThan(0);
  },
);
