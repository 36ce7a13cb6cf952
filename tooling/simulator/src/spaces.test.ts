/** @module-tag slow */

import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

const seeds = [
  ["workflows-moved", 3],
  ["queue-moved", 1],
] as const;

async function expectPromisesKept(name: string, seed: number): Promise<void> {
  const outcome = await simulate(scenarios.get(name) ?? [], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["moves"]).toBeGreaterThan(0);
}

test.each(seeds)("%s keeps the promises of its workload in seed %i", expectPromisesKept);

// On every change, "keeps the offsets of a log and the place of its groups" in the package mosaik moves a log.
test("events-moved keeps the promises of its workload in seed 4", { tags: "nightly" }, () =>
  expectPromisesKept("events-moved", 4),
);

// On every change, the scenarios `moves` and `move-promises` move maps and leases under faults.
test("data-moved keeps the promises of its workload in seed 6", { tags: "nightly" }, () =>
  expectPromisesKept("data-moved", 6),
);
