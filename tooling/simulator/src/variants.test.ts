/** @module-tag slow */

import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

// The number of a seed chooses these variants. The tests of the planted bugs run another variant of each scenario.
test.each([
  { scenario: "reconnect", variant: "a load balancer", seed: 1 },
  { scenario: "rollout", variant: "a starved data node", seed: 2 },
])("$scenario passes with $variant", async ({ scenario, seed }) => {
  const workloads = scenarios.get(scenario) ?? expect.unreachable("the scenario exists");
  expect(await simulate(workloads, seed)).toMatchObject({ violations: [], errors: [] });
});
