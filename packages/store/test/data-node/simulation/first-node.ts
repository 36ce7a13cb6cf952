import { isMosaikError } from "@mosaik/primitives";
import type { Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { z } from "zod";
import { defineMap } from "../../../src/index.ts";
import { firstNodeBugs } from "./planted-bugs.ts";

const Orders = defineMap("orders", { schema: z.boolean() });

interface Plan {
  readonly restarts: readonly { readonly fault: "kill" | "restart"; readonly ms: number }[];
  /** Whether the first node finally restarts behind a partition, where it can only begin a second key space. */
  readonly endsApart: boolean;
}

/** Three data nodes in memory, of which the first has no seeds. It restarts, and then reads and writes at once. */
export const firstNode: Workload<Plan> = {
  name: "first-node",
  plan: (dice) => ({
    restarts: Array.from({ length: dice.between(1, 3) }, () => ({
      fault: dice.pick(["kill", "restart"]),
      ms: Math.ceil(30_000 * dice.next() ** 3),
    })),
    endsApart: dice.chance(0.5),
  }),
  conditions: () => ({ isDurable: false, seedsPointOneWay: true }),
  plantedBugs: firstNodeBugs,
  create: (sim, plan) => new FirstNodeRun(sim, plan),
};

class FirstNodeRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #first: Machine;
  readonly #others: readonly Machine[];
  readonly #confirmed: string[] = [];

  constructor(sim: Simulation, plan: Plan) {
    const [first, ...others] = sim.dataNodes;
    if (first === undefined) throw new Error("the cluster has no data node");
    this.#sim = sim;
    this.#plan = plan;
    this.#first = first;
    this.#others = others;
  }

  async start(): Promise<void> {}

  async act(): Promise<void> {
    this.#confirmed.push(await this.#write());
    for (const { fault, ms } of this.#plan.restarts) {
      await this.#sim.untilSettled();
      await this.#sim.inflict(fault, { victim: this.#first, ms });
      await this.#expectOrders(this.#first, this.#confirmed);
      this.#confirmed.push(await this.#write());
    }
  }

  async settle(): Promise<void> {
    if (this.#plan.endsApart) await this.#restartApart();
    for (const other of this.#others) await this.#expectOrders(other, this.#confirmed);
  }

  /** Every read was judged when it was answered. */
  check(): string[] {
    return [];
  }

  async #restartApart(): Promise<void> {
    const sim = this.#sim;
    const partition = sim.network.partition(this.#others.map(({ peer }) => peer));
    await this.#first.restart("killed", 100);
    const order = await this.#write();
    partition[Symbol.dispose]();
    await sim.expect("all data nodes report the split", () =>
      sim.dataNodes.every(({ process }) =>
        process?.node.status.value.problems.some(({ name }) => name === "data.split"),
      ),
    );
    await sim.sleep(10_000);
    await this.#expectOrders(this.#first, [order]);
    sim.count("splits");
  }

  /** Writes a new order on the first node, and returns its key. */
  async #write(): Promise<string> {
    const key = `order ${this.#confirmed.length}`;
    await (await ordersOn(this.#first)).set(key, true);
    return key;
  }

  async #expectOrders(machine: Machine, keys: readonly string[]): Promise<void> {
    try {
      const orders = await ordersOn(machine);
      for (const key of keys) {
        if (!(await orders.get(key)))
          this.#sim.violation(`${machine.name} lacks the confirmed ${key}`);
      }
    } catch (error) {
      if (!isMosaikError(error)) throw error;
      this.#sim.violation(`${machine.name} cannot read the confirmed orders: ${error.message}`);
    }
  }
}

function ordersOn(machine: Machine) {
  return machine.runningProcess.node.open(Orders);
}
