import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { data } from "./workload.ts";

// More seeds: pnpm sim data --seeds 200
test.each([1, 2, 3])("data nodes and clients keep their promises in seed %i", async (seed) => {
  const outcome = await simulate([data], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faults"]).toBeGreaterThan(0);
});
