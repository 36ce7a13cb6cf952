/** @module-tag slow */

import { movers, simulate } from "@mosaik/simulator";
import { expect, inject, test } from "vitest";
import { isolation } from "./isolation.ts";
import { names } from "./names.ts";
import { movePromises } from "./promises.ts";
import { moves } from "./workload.ts";

// More seeds: pnpm sim moves --seeds 200. Seed 4 has no faults.
test.each([22, 4, 25, 26, 27, 29].slice(0, inject("casesMax")))(
  "moves keep their promises in seed %i",
  async (seed) => {
    const outcome = await simulate([movers({ hasRestores: true }), moves], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    expect(outcome.counts["moves"]).toBeGreaterThan(0);
    expect(outcome.counts["writes"]).toBeGreaterThan(0);
  },
);

// More seeds: pnpm sim move-promises --seeds 200.
test.each([2, 3, 4, 5].slice(0, inject("casesMax")))(
  "slow, abandoned and blocked moves cost no more than they may in seed %i",
  async (seed) => {
    const outcome = await simulate([movePromises], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    expect(outcome.counts["finishedByLeader"]).toBeGreaterThan(0);
  },
);

// These seeds have one kind of trouble each.
test.each([1, 2, 3, 4, 5, 6])(
  "a space in trouble does not delay another in seed %i",
  async (seed) => {
    const outcome = await simulate([isolation], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    expect(outcome.counts["healthyCalls"]).toBeGreaterThan(100);
  },
);

test.each([2, 1, 3, 4].slice(0, inject("seedsMax")))(
  "a name has one owner in seed %i",
  async (seed) => {
    const outcome = await simulate([names], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    expect(outcome.counts["redemptions"]).toBeGreaterThan(10);
  },
);
