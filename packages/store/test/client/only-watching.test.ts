/** @module-tag slow */
// A client that only watches has no request that could stall. Behind a load balancer, it may be served by a follower.
import { invariant } from "@mosaik/primitives/internal";
import { type Machine, type Simulation, simulate, type Workload } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";

const Prices = defineMap("prices", { schema: z.number() });
/** A follower whose disk hangs still applies writes from memory, until its leader sends it no more. */
const lastPrice = 600;

function pricesOf(machine: Machine | undefined) {
  invariant(machine?.process !== undefined, "the machine runs");
  return machine.process.node.open(Prices);
}

/** Harms a follower until the returned function is called. */
type Harm = (sim: Simulation, follower: Machine) => () => void;

const cutOff: Harm = (sim, victim) => {
  void sim.inflict("cut-off-leader", { victim, ms: 40_000 });
  return () => {};
};

const hangDisk: Harm = (_, follower) => {
  follower.diskSlowness = 1e7;
  return () => {
    follower.crash();
    follower.diskSlowness = 1;
    void follower.start();
  };
};

/** The load balancer leads each of three clients to another data node. All must soon see a write after the harm. */
function watching(harm: Harm, withinMs: number): Workload<null> {
  return {
    name: "watching",
    plan: () => null,
    conditions: () => ({ seeds: "balancer", latencyMsMax: 3, stormMs: 0 }),
    plantedBugs: [],
    create(sim) {
      const clients = [1, 2, 3].map((number) =>
        sim.addMachine({ name: `client ${number}`, isListening: false }),
      );
      return {
        async start() {
          await Promise.all(clients.map((client) => client.start()));
        },
        async settle() {
          const prices = await pricesOf(sim.leaderOf("default"));
          const replicas = await Promise.all(
            clients.map(async (client) => (await pricesOf(client)).replica()),
          );
          const haveSeen = (price: number) => () =>
            replicas.every((replica) => replica.get("nail") === price);
          await prices.set("nail", 1);
          await sim.expect("the watches have begun", haveSeen(1));
          await sim.sleep(15_000); // spare connections close

          const follower = sim.dataNodes.find(({ status }) => status?.role === "follower");
          invariant(follower !== undefined, "there is a follower");
          const heal = harm(sim, follower);
          for (let price = 2; price <= lastPrice; price++) await prices.set("nail", price);
          await sim.expect("every watch has the last write", haveSeen(lastPrice), withinMs);
          heal();
          await sim.nemesis.healed();
          await sim.untilSettled();
        },
        check: () => [],
      };
    },
  };
}

test.each([
  ["is cut off", cutOff, 5_000],
  ["has a disk that hangs", hangDisk, 20_000],
])("a client that only watches leaves a follower that %s", async (_, harm, withinMs) => {
  const { violations, errors } = await simulate([watching(harm, withinMs)], 1);
  expect({ violations, errors }).toEqual({ violations: [], errors: [] });
});
