import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

// Each of these computes for up to two minutes.
test.each([
  ["all-moved", 4],
  ["many-spaces", 4],
] as const)("%s keeps its promises in seed %i", { timeout: 900_000 }, async (name, seed) => {
  const outcome = await simulate(scenarios.get(name) ?? [], seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["moves"]).toBeGreaterThan(0);
});
