/** @module-tag slow */
// A client that only watches has no request that could stall. Behind a load balancer, it may be served by a follower.
import { invariant } from "@mosaik/primitives/internal";
import { type Machine, simulate, type Workload } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../../src/index.ts";

const Prices = defineMap("prices", { schema: z.number() });

function pricesOf(machine: Machine | undefined) {
  invariant(machine?.process !== undefined, "the machine runs");
  return machine.process.node.open(Prices);
}

/** The load balancer leads each of three clients to another data node. Then a follower loses the other data nodes. */
const watching: Workload<null> = {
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

        const victim = sim.dataNodes.find(({ status }) => status?.role === "follower");
        invariant(victim !== undefined, "there is a follower");
        void sim.inflict("cut-off-leader", { victim, ms: 40_000 });
        await sim.sleep(100);
        await prices.set("nail", 2);
        await sim.expect("every watch has the write", haveSeen(2), 7_000);
        await sim.nemesis.healed();
        await sim.untilSettled();
      },
      check: () => [],
    };
  },
};

test("a client that only watches leaves a follower that is cut off", async () => {
  const { violations, errors } = await simulate([watching], 1);
  expect({ violations, errors }).toEqual({ violations: [], errors: [] });
});
