/** @module-tag slow */

import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

async function expectSameCourse(scenario: string, seed: number): Promise<void> {
  const workloads = scenarios.get(scenario) ?? [];
  const outcome = await simulate(workloads, seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faults"]).toBeGreaterThan(0);
  expect(await simulate(workloads, seed)).toEqual(outcome);
}

test("a seed always takes the same course", () => expectSameCourse("definitions", 1));

// On every change, each workload runs alone, and the test above repeats a seed.
test(
  "the workloads keep their promises together, and a seed always takes the same course",
  {
    tags: "nightly",
    timeout: 600_000,
  },
  () => expectSameCourse("all", 16),
);
