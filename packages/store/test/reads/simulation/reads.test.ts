/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { reads } from "./workload.ts";

// More seeds: pnpm sim reads --seeds 200
test.each([
  {
    seed: 2,
    voters: "five voters that become fewer",
    occurs: ["witnessed among 5", "unawareDemotions"],
  },
  { seed: 3, voters: "three voters", occurs: ["witnessed among 3"] },
])("no read at a deposed leader is stale, with $voters", async ({ seed, occurs }) => {
  const outcome = await simulate([reads], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  for (const what of [...occurs, "writesBehindLeaders", "witnessed get", "witnessed transaction"])
    expect(outcome.counts[what], what).toBeGreaterThan(0);
});
