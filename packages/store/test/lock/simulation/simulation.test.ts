/** @module-tag slow */

import { movers, simulate } from "@mosaik/simulator";
import { expect, inject, test } from "vitest";
import { elections } from "./workload.ts";

// More seeds: pnpm sim elections --seeds 200. Seeds 4 and 8 have no faults, and seed 3 has a restore.
test.each([8, 3, 4, 6].slice(0, inject("casesMax")))(
  "elections spread and keep their promises in seed %i",
  async (seed) => {
    const outcome = await simulate([elections], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    // Each of the six names has a first leader.
    expect(outcome.counts["holdings"]).toBeGreaterThan(6);
  },
);

// More seeds: pnpm sim elections-moved --seeds 200. The scenario `move-promises` moves an election on every change.
test("elections spread again after moves of their space", { tags: "nightly" }, async () => {
  const outcome = await simulate([movers(), elections], 4);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["moves"]).toBeGreaterThan(0);
});
