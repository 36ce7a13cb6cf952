import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

const all = scenarios.get("all") ?? [];

test("the workloads keep their promises together", async () => {
  const outcome = await simulate(all, 16);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faults"]).toBeGreaterThan(0);
});

test("a seed takes the same course whenever it is run", { tags: "slow" }, async () => {
  expect(await simulate(all, 16)).toEqual(await simulate(all, 16));
});
