/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { data } from "./workload.ts";

// More seeds: pnpm sim data --seeds 200
// Seed 2 ends leases. Seed 1874 may isolate and pause the leader while a queue has a schedule.
// Seed 28 has short change logs.
test.each([2, 28, 1874])("data nodes and clients keep their promises in seed %i", async (seed) => {
  const outcome = await simulate([data], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faults"]).toBeGreaterThan(0);
});
