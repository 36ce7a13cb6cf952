/** @module-tag slow */

import { type Machine, simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { interruptions } from "./interruptions.ts";
import { queue } from "./workload.ts";

// Together, these seeds have handlers, changes, limits and deploys of many kinds. More seeds: pnpm sim queue --seeds 200
it.each([1, 2, 4, 7, 8])(
  "with hostile handlers, reused ids and faults, a queue keeps its promises (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([queue], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["runs"]).toBeGreaterThan(0);
  },
);

it("the model of a queue sees every change, even if its watch gets a resync", async () => {
  const withResync: typeof queue = {
    ...queue,
    plan: (dice, seed) => ({
      ...queue.plan(dice, seed),
      behaviours: ["slow"],
      deploy: "none",
      hasFailingWorker: false,
    }),
    conditions: () => ({ dataNodes: 1, snapshotEntries: 10 }),
    create: (sim, plan, dice) => {
      const run = queue.create(sim, plan, dice);
      // Jobs end while the application hears nothing, and the data node then forgets its recent changes.
      const hideChanges = async (): Promise<void> => {
        const victim = sim.machines.find(({ isSpared }) => isSpared);
        void sim.inflict("deafen", { victim, ms: 5_000 });
        await sim.sleep(3_000);
        await sim.inflict("kill-data-node", { ms: 100 });
      };
      return {
        start: () => run.start(),
        act: async () =>
          void (await Promise.all([run.act?.(), sim.sleep(1_000).then(hideChanges)])),
        settle: () => run.settle(),
        check: () => run.check(),
      };
    },
  };
  const { violations, errors, counts } = await simulate([withResync], 3);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts["missedChanges"]).toBeGreaterThan(0);
});

it("workers that only dial keep their jobs and keys while their proxy is away", async () => {
  const behindProxy: typeof queue = {
    ...queue,
    plan: (dice, seed) => ({
      ...queue.plan(dice, seed),
      workers: 2,
      isBehindProxy: true,
      changes: [],
      hasOperator: false,
      hasFailingWorker: false,
      hasDeadlines: false,
      behaviours: ["slow"],
      keys: { names: ["ann", "bob", "eve"], concurrency: 1, rate: undefined },
      deploy: "none",
    }),
    conditions: () => ({ dataNodes: 1 }),
    create: (sim, plan, dice) => {
      const run = queue.create(sim, plan, dice);
      const loseProxy = async (victim: Machine): Promise<void> => {
        await sim.sleep(2_000);
        // The data node must see the connection close, so the partition begins a little later.
        using _ = sim.degradeNetwork({ connectFailure: 1 });
        await sim.inflict("reset", { victim });
        await sim.sleep(100);
        await sim.inflict("isolate-client", { victim, ms: 4_000 });
        sim.count("proxyOutages");
      };
      const victims = sim.machines.filter(({ isListening }) => !isListening);
      return {
        start: () => run.start(),
        act: async () => void (await Promise.all([run.act?.(), ...victims.map(loseProxy)])),
        settle: () => run.settle(),
        check: () => run.check(),
      };
    },
  };
  const { violations, errors, counts } = await simulate([behindProxy], 7);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts["proxyOutages"]).toBeGreaterThan(0);
});

it.each([1, 2])(
  "a job that fails if it is interrupted never starts again by itself (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([interruptions], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["interruptedJobs"]).toBeGreaterThan(0);
  },
);
