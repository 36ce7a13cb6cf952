import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { z } from "zod";
import { createCollection } from "../../../src/engine/common-operations.ts";
import { call } from "../../../src/engine/operation.ts";
import { defineMap } from "../../../src/index.ts";
import { reconnectBugs } from "./planted-bugs.ts";

const Counts = defineMap("counts", { schema: z.number() });

const steps = [
  "reset",
  "new-addresses",
  "pause",
  "isolate",
  "cut-off-leader",
  "kill",
  "follower-disk",
  "follower-cut-off",
] as const;
type Step = (typeof steps)[number];

interface Plan {
  readonly seeds: "name" | "balancer";
  readonly steps: readonly Step[];
}

/** How long a write may take once the data nodes can serve it, in milliseconds. */
const limitsMs = { reset: 1_000, newAddress: 3_000, newLeader: 300, behindBalancer: 3_000 };
/** How often a client may dial one address within five seconds. */
const dialsMax = 8;

/** Clients that accept no connections write through one fault after the other. The model limits their delay and their dials. */
export const reconnect: Workload<Plan> = {
  name: "reconnect",
  plan: (dice, seed) => ({
    seeds: seed % 2 === 0 ? "name" : "balancer",
    steps: dice.sample(steps, steps.length),
  }),
  conditions: ({ seeds }) => ({ seeds, latencyMsMax: 3 }),
  plantedBugs: reconnectBugs,
  create: (sim, plan, dice) => new ReconnectRun(sim, plan, dice),
};

class ReconnectRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #clients: readonly Machine[];

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#clients = [1, 2, 3].map((number) =>
      sim.addMachine({ name: `client ${number}`, isListening: false }),
    );
  }

  async start(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.start()));
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    for (const step of this.#plan.steps) {
      // Each client begins with a single connection, to whichever data node the load balancer chooses.
      for (const client of this.#clients) sim.network.reset(client.peer);
      await Promise.all(this.#clients.map(write));
      await sim.sleep(this.#dice.between(5_000, 7_000));
      await this.#play(step);
      await sim.nemesis.healed();
      await sim.untilSettled();
    }
    await this.#waitOutOutage();
  }

  async settle(): Promise<void> {}

  *check(): Iterable<string> {
    for (const client of this.#clients) {
      const dials = this.#sim.routes.dials.filter(({ by }) => by === client);
      for (const { address, at } of dials) {
        const { length } = dials.filter(
          (one) => one.address === address && one.at >= at && one.at < at + 5_000,
        );
        if (length > dialsMax)
          yield `${client.name} dials ${address} ${length} times from ${at} ms on`;
      }
    }
  }

  #play(step: Step): Promise<void> {
    if (step === "reset") return this.#reset();
    if (step === "new-addresses") return this.#move();
    if (step === "follower-disk" || step === "follower-cut-off") return this.#failFollower(step);
    return this.#failOver(step);
  }

  /** Increments are under way when all data nodes crash, and more follow. Each result shows its place in the order. */
  async #waitOutOutage(): Promise<void> {
    const sim = this.#sim;
    const options = { writeTimeoutMs: 120_000 };
    const client = sim.addMachine({ name: "patient client", isListening: false, options });
    await client.start();
    const node = client.runningProcess.node;
    const counts = await node.open(Counts);
    const increments: Promise<number | string>[] = [];
    const updates: typeof increments = [];
    const crashAt = this.#dice.pick([2, 4, 6]);
    for (let at = 0; at < 10; at++) {
      increments.push(counts.increment("outage").catch(String));
      updates.push(counts.update("updated", (count) => count + 1, { initial: 0 }).catch(String));
      // Like the report of a worker, this write times out sooner, and leaves a gap between the others.
      node.data.client
        .run(call(Counts, createCollection, null), { isInternal: true })
        .catch(() => {});
      await sim.sleep(this.#dice.between(0, 5));
      if (at !== crashAt) continue;
      for (const victim of sim.dataNodes) void sim.inflict("kill", { victim, ms: 15_000 });
    }
    for (const results of [await Promise.all(increments), await Promise.all(updates)])
      if (results.some((result, at) => result !== at + 1))
        sim.violation(`the increments that waited out an outage returned ${results.join(", ")}`);
    await sim.nemesis.healed();
    await sim.untilSettled();
  }

  async #reset(): Promise<void> {
    const sim = this.#sim;
    const locks = await Promise.all(
      this.#clients.map((one) => one.runningProcess.node.lock(one.name)),
    );
    await sim.sleep(this.#dice.between(0, 3_000));
    for (const victim of this.#clients) void sim.inflict("reset", { victim });
    await this.#expectWrites("the reset", limitsMs.reset);
    await sim.sleep(10_000);
    if (locks.some(({ signal }) => signal.aborted)) sim.violation("a reset has cost a lock");
    await Promise.all(locks.map((lock) => lock.release()));
  }

  async #move(): Promise<void> {
    const sim = this.#sim;
    const moving = sim.inflict("new-addresses", { ms: this.#dice.between(0, 8_000) });
    await sim.sleep(100);
    this.#beginWrites();
    await moving;
    const rightAt = sim.now;
    const haveMet = ({ status }: Machine) => status?.members.every(({ bonded }) => bonded) === true;
    await sim.expect(
      "the data nodes have met",
      () => sim.dataNodes.every(haveMet),
      limitsMs.newAddress,
    );
    await this.#untilLeader();
    const leftMs = rightAt + limitsMs.newAddress - sim.now;
    await this.#expectWrites("the move", Math.max(leftMs, limitsMs.reset));
  }

  async #failOver(fault: "pause" | "isolate" | "cut-off-leader" | "kill"): Promise<void> {
    const victim = this.#sim.leaderOf("default");
    void this.#sim.inflict(fault, { victim, ms: 8_000 });
    this.#beginWrites();
    await this.#untilLeader(victim);
    const limitMs = this.#plan.seeds === "name" ? limitsMs.newLeader : limitsMs.behindBalancer;
    await this.#expectWrites(`the election (${fault})`, limitMs);
  }

  /** Only a client behind the load balancer stays with a follower. */
  async #failFollower(step: "follower-disk" | "follower-cut-off"): Promise<void> {
    const sim = this.#sim;
    const victim = this.#dice.pick(sim.dataNodes.filter(({ status }) => status?.role !== "leader"));
    if (step === "follower-disk") victim.diskSlowness = 8_000;
    else void sim.inflict("cut-off-leader", { victim, ms: 8_000 });
    for (let round = 0; round < 3; round++) await this.#expectWrites(step, limitsMs.behindBalancer);
    victim.diskSlowness = 1;
    if (step === "follower-disk") await sim.sleep(20_000); // the longest that its last sync can take
  }

  #untilLeader(former?: Machine): Promise<void> {
    return this.#sim.expect("there is a new leader", () => {
      const leader = this.#sim.leaderOf("default");
      return leader !== former && leader?.status?.online === true;
    });
  }

  /** Gives each client a pending write, which may time out before the fault is over. */
  #beginWrites(): void {
    for (const client of this.#clients) write(client).catch(() => {});
  }

  async #expectWrites(event: string, limitMs: number): Promise<void> {
    const sim = this.#sim;
    const from = sim.now;
    let written = 0;
    for (const client of this.#clients)
      write(client).then(
        () => written++,
        () => {},
      );
    const haveWritten = () => written === this.#clients.length;
    await sim.expect(`all clients have written after ${event}`, haveWritten, limitMs);
    sim.trace(`all clients have written ${Math.round(sim.now - from)} ms after ${event}`);
  }
}

async function write(client: Machine): Promise<void> {
  await (await client.runningProcess.node.open(Counts)).set(client.name, 1);
}
