/** @module-tag slow */

import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

const seeds = [
  ["workflows-moved", 3],
  ["queue-moved", 1],
  ["data-moved", 6],
  ["events-moved", 4],
] as const;

test.each(seeds)("%s keeps the promises of its workload in seed %i", async (name, seed) => {
  const outcome = await simulate(scenarios.get(name) ?? [], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["moves"]).toBeGreaterThan(0);
});
