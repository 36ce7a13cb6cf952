/** @module-tag slow */

import { movers, simulate, type Workload } from "@mosaik/simulator";
import { expect, inject, test } from "vitest";
import { isolation } from "./isolation.ts";
import { names } from "./names.ts";
import { movePromises } from "./promises.ts";
import { moves } from "./workload.ts";

// More seeds: pnpm sim moves --seeds 200. Seed 4 has no faults, and seed 49 has small pages.
// In seed 5, every move is interrupted until the storm goes into overtime. Seed 11 runs in memory.
test.each([22, 4, 49, 25, 26, 27, 29, 5, 11].slice(0, inject("casesMax")))(
  "moves keep their promises in seed %i",
  async (seed) => {
    const outcome = await simulate([movers({ hasRestores: true }), moves], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    expect(outcome.counts["moves"]).toBeGreaterThan(0);
    expect(outcome.counts["writes"]).toBeGreaterThan(0);
  },
);

// More seeds: pnpm sim move-promises --seeds 200.
test.each([2, 3, 4, 5].slice(0, inject("seedsMax")))(
  "slow, abandoned and blocked moves cost no more than they may in seed %i",
  async (seed) => {
    const outcome = await simulate([movePromises], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    expect(outcome.counts["finishedByLeader"]).toBeGreaterThan(0);
  },
);

const briefIsolation: typeof isolation = {
  ...isolation,
  conditions: (plan) => ({ ...isolation.conditions(plan), stormMs: 5_000 }),
};

async function expectIsolation(workload: Workload, seed: number): Promise<void> {
  const outcome = await simulate([workload], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["healthyCalls"]).toBeGreaterThan(100);
}

// The number of a seed chooses the trouble.
test.each([
  ["is cut off", isolation, 1],
  ["is full", isolation, 4],
  ["is briefly flooded", briefIsolation, 5],
])("a space that %s does not delay another", (_, workload, seed) =>
  expectIsolation(workload, seed),
);

// The test above checks a lost majority and a flood on every change.
test.each([
  ["is paused", 2],
  ["has slow disks", 3],
  ["is flooded for long", 5],
  ["is killed", 6],
])("a space that %s does not delay another", { tags: "nightly" }, (_, seed) =>
  expectIsolation(isolation, seed),
);

test.each([2, 1, 3, 4].slice(0, inject("seedsMax")))(
  "a name has one owner, and a space that is down never counts as empty, in seed %i",
  async (seed) => {
    const outcome = await simulate([names], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    expect(outcome.counts["redemptions"]).toBeGreaterThan(10);
    expect(outcome.counts["refusalsForOutage"]).toBe(6);
  },
);
