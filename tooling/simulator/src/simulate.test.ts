/** @module-tag slow */

import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

const all = scenarios.get("all") ?? [];

test("the workloads keep their promises together, and a seed always takes the same course", {
  timeout: 600_000,
}, async () => {
  const outcome = await simulate(all, 16);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faults"]).toBeGreaterThan(0);
  expect(await simulate(all, 16)).toEqual(outcome);
});
