import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

const all = scenarios.get("all") ?? [];

test("the workloads keep their promises together, in the same way whenever a seed is run", async () => {
  const outcome = await simulate(all, 16);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faults"]).toBeGreaterThan(0);
  expect(await simulate(all, 16)).toEqual(outcome);
});
