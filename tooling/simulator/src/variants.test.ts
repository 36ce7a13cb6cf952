/** @module-tag slow */

import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

// These scenarios have no test file of their own. The number of a seed chooses the variant.
test.each([
  { scenario: "reconnect", variant: "a load balancer", seed: 1 },
  { scenario: "reconnect", variant: "a DNS name", seed: 2 },
  { scenario: "definitions", variant: "one data node", seed: 3 },
  { scenario: "first-node", variant: "restarts", seed: 4 },
  { scenario: "levels", variant: "data on disk", seed: 1 },
  { scenario: "levels", variant: "data in memory", seed: 3 },
  { scenario: "move-races", variant: "every race", seed: 1 },
  { scenario: "restores", variant: "crashes and power failures", seed: 1 },
  { scenario: "rollout", variant: "a hung disk", seed: 4 },
  { scenario: "rollout", variant: "a starved data node", seed: 2 },
  { scenario: "rollout", variant: "machines that are replaced and drain themselves", seed: 9 },
  { scenario: "verdict", variant: "work that stops", seed: 1 },
  { scenario: "verdict", variant: "crashes and restarts", seed: 3 },
])("$scenario passes with $variant", async ({ scenario, seed }) => {
  const workloads = scenarios.get(scenario) ?? expect.unreachable("the scenario exists");
  expect(await simulate(workloads, seed)).toMatchObject({ violations: [], errors: [] });
});
