/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { offers } from "./workload.ts";

// More seeds: pnpm sim offers --seeds 200
// In seed 2, all nodes restart with their identity, which `offers.test.ts` of discovery checks too.
it.each([1, 2].slice(0, inject("seedsMax")))(
  "every node ends with the right answers about offers (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([offers], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["changedOffers"]).toBeGreaterThan(500);
    expect(counts["delivered"]).toBeGreaterThan(0);
    expect(counts["calls"]).toBeGreaterThan(0);
  },
);
