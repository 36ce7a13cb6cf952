/** @module-tag slow */

import { expect, test } from "vitest";
import { distant } from "./regions.ts";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";

test("only machines of different regions are far apart, even while a fault sets the latency", async () => {
  const oneWayMs: number[] = [];
  const workload = distant({
    name: "distances",
    plan: () => null,
    conditions: () => ({ dataNodes: 0, stormMs: 0 }),
    plantedBugs: [],
    create(sim) {
      const first = sim.addMachine({ name: "first" });
      const others = ["second", "third", "fourth"].map((name) => sim.addMachine({ name }));
      sim.network.change = ({ latencyMs }) => {
        if (typeof latencyMs === "function")
          oneWayMs.push(...others.map(({ peer }) => latencyMs(first.peer, peer)));
      };
      return {
        start: async () => void (await Promise.all(sim.machines.map((one) => one.start()))),
        settle: async () => void sim.degradeNetwork({ latencyMs: [5, 5] }),
        check: () => [],
      };
    },
  });
  expect(await simulate([workload], 1)).toMatchObject({ violations: [], errors: [] });
  const far = expect.toSatisfy((ms: number) => ms >= 45 && ms <= 155);
  expect(oneWayMs).toEqual([far, far, 5]);
});

async function expectToPass({ scenario, seed }: { scenario: string; seed: number }): Promise<void> {
  const workloads = scenarios.get(scenario) ?? expect.unreachable("the scenario exists");
  expect(await simulate(workloads, seed)).toMatchObject({ violations: [], errors: [] });
}

test.each([
  { scenario: "events-distant", variant: "no faults", seed: 3 },
  { scenario: "pipelines-distant", variant: "stages in three regions", seed: 1 },
])("$scenario passes with $variant", expectToPass);

// On every change, `series.test.ts` of the store kills the leader of distant data nodes, and `events.test.ts` has faults.
test("events-distant passes with data nodes in three regions", { tags: "nightly" }, () =>
  expectToPass({ scenario: "events-distant", seed: 4 }),
);
