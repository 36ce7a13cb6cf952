/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { feeds } from "./workload.ts";

// Even seeds have faults. More seeds: pnpm sim feeds --seeds 200
it.each([1, 2, 3].slice(0, inject("casesMax")))(
  "a view of a stream equals the states of its feeds, or its node has a problem (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([feeds], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const count of ["wholeViews", "lackingViews"])
      expect(counts[count], count).toBeGreaterThan(0);
  },
);
