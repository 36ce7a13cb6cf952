import { isMosaikError } from "@mosaik/primitives";
import { outside, sleep } from "@mosaik/primitives/internal";
import {
  type Conditions,
  isCalm,
  type Machine,
  type Process,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { z } from "zod";
import type { Transaction } from "../../../src/client/transaction/transaction.ts";
import { defineMap } from "../../../src/collections/map/map.ts";
import { reservationLimits, reservationMs } from "../../../src/config.ts";
import { JobChanges } from "./job-changes.ts";
import { Numbering } from "./numbering.ts";
import { contentionBugs } from "./planted-bugs.ts";
import { SlowOnes } from "./slow-ones.ts";

/** The busy counter `views`, the `total` into which transactions move it, and the number of `orders`. */
const Counts = defineMap("contention-counts", { schema: z.number() });
const Orders = defineMap("contention-orders", { schema: z.number() });
/** Its oldest entry changes all the time, so a transaction that reads that entry uses other keys in each attempt. */
const Readings = defineMap("contention-readings", { key: z.number(), schema: z.number() });
/** The hog's own counters, for which its transactions compete with each other. */
const Hoard = defineMap("contention-hoard", { schema: z.number() });

const faults = [
  "kill-leader",
  "isolate-leader",
  "pause-leader",
  "isolate-client",
  "lossy",
  "slow-disk",
  "transfer",
] as const;
const latencyMsMax = 8;
/** How long a write may take in addition to waiting for a reservation: a few passes through the log, by way of a follower. */
const slackMs = 30 * latencyMsMax;
const attemptsMax = 10;
/** For how long the clients compete again once the cluster has recovered from its faults, in milliseconds. */
const recoveredMs = 1_500;

interface Plan {
  /** How many short transactions each of two clients keeps running. */
  readonly competitors: number;
  /** Whether a client repeats transactions that take almost as long as a reservation, and whether it crashes in one. */
  readonly hog: "none" | "repeats" | "crashes";
  /** Whether the clients that make plain writes cannot reach the leader. */
  readonly avoidsLeader: boolean;
  readonly conditions: Partial<Conditions>;
}

/**
 * Transactions that compete with each other and with plain writes. No count is ever lost or doubled, and the writes of a
 * client keep their order. In a calm cluster, a short transaction commits within ten attempts, a plain write waits for one
 * reservation at most, nobody loses a lock, and no client holds keys for more than half of the time. A slow
 * transaction does not starve beside those of its own node. Signals and cancels take effect with their commits.
 */
export const contention: Workload<Plan> = {
  name: "contention",
  plan: (dice, seed) => ({
    competitors: dice.pick([1, 3, 8]),
    hog: dice.pick(["none", "repeats", "crashes"]),
    avoidsLeader: dice.chance(0.5),
    conditions: {
      faults: seed % 2 === 1 ? [] : dice.sample(faults, 3),
      snapshotEntries: dice.pick([100, 10_000]),
      latencyMsMax,
      stormMs: 8_000,
    },
  }),
  conditions: (plan) => plan.conditions,
  plantedBugs: contentionBugs,
  create: (sim, plan) => new ContentionRun(sim, plan),
};

class ContentionRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #writers: readonly Machine[];
  readonly #competitors: readonly Machine[];
  readonly #hog: Machine;
  readonly #numbering: Numbering;
  readonly #jobChanges: JobChanges;
  readonly #slowOnes: SlowOnes;
  /** The increments of `views` that were confirmed, and those that may have been applied. */
  readonly #views = { confirmed: 0, inDoubt: 0 };
  #stalls: readonly Disposable[] = [];
  #hoardedMs = 0;
  #orders = 0;
  #readings = 0;

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#numbering = new Numbering(sim);
    this.#jobChanges = new JobChanges(sim);
    this.#slowOnes = new SlowOnes(sim);
    this.#writers = [0, 1].map((at) => sim.addMachine({ name: `writer ${at}` }));
    this.#competitors = [0, 1].map((at) => sim.addMachine({ name: `competitor ${at}` }));
    this.#hog = sim.addMachine({ name: "hog" });
  }

  async start(): Promise<void> {
    for (const client of [...this.#writers, ...this.#competitors, this.#hog]) await client.start();
    const sim = this.#sim;
    await sim.untilSettled();
    await sim.expect("the writers know all data nodes", () =>
      this.#writers.every(({ process }) =>
        sim.dataNodes.every(({ peer }) => process?.node.discovery.catalog.value.peers.has(peer)),
      ),
    );
    const leader = sim.leaderOf("default");
    if (this.#plan.avoidsLeader && leader !== undefined)
      this.#stalls = this.#writers.map(({ peer }) => sim.network.stall(peer, leader.peer));
    // The time that they take to find a data node is not spent waiting for a reservation.
    for (const { process } of this.#writers) await process?.node.open(Counts);
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    await this.#playWhile(() => sim.isStormy);
    for (const stall of this.#stalls) stall[Symbol.dispose]();
    if (sim.faults.length === 0) return;
    await sim.untilCalm();
    const endMs = sim.now + recoveredMs;
    await this.#playWhile(() => sim.now < endMs);
  }

  async #playWhile(goesOn: () => boolean): Promise<void> {
    this.#hoardedMs = 0;
    const sim = this.#sim;
    const { competitors, hog } = this.#plan;
    const loops: Promise<unknown>[] = [];
    const repeat = (
      { process }: Machine,
      count: number,
      step: (process: Process) => Promise<unknown>,
    ): void => {
      for (let left = count; process !== undefined && left > 0; left--)
        loops.push(this.#repeat(process, goesOn, step));
    };
    for (const writer of this.#writers) {
      repeat(writer, 2, (process) => this.#view(process));
      repeat(writer, 1, (process) => this.#holdLock(process));
    }
    // The first competitor also makes plain writes, behind which its own commits must not get stuck.
    for (const [at, competitor] of this.#competitors.entries()) {
      repeat(competitor, competitors, (process) => this.#compete(process));
      repeat(competitor, 1, (process) => this.#numbering.burst(process));
      repeat(competitor, 1, (process) => this.#jobChanges.burst(process));
      repeat(competitor, at === 0 ? 1 : 0, (process) => this.#view(process));
      repeat(competitor, at === 1 ? 5 : 0, (process) => this.#addReading(process));
    }
    if (hog !== "none") repeat(this.#hog, 12, (process) => this.#hoard(process));
    const startedAt = sim.now;
    // An episode outlasts the other work, and must not count as time in which the hog could have held keys.
    const process = this.#competitors[1]?.process;
    const slowOnes =
      process && this.#repeat(process, goesOn, () => this.#slowOnes.episode(process));
    await Promise.all(loops);
    // Its last reservations are charged only when they end.
    const allowedMs =
      (sim.now - startedAt + reservationMs) / 2 + reservationLimits.perClient * reservationMs;
    if (this.#isCalmSince(startedAt) && this.#hoardedMs > allowedMs)
      sim.violation(`a client has held keys for ${this.#hoardedMs} of ${sim.now - startedAt} ms`);
    await slowOnes;
  }

  /** No reservation is left that would stop a write, and all counts add up. */
  async settle(): Promise<void> {
    const node = this.#writers[0]?.process?.node;
    if (node === undefined) return this.#sim.violation("the first writer has ended");
    await (await node.open(Counts)).increment("views", 0);
    const [[views = 0, total = 0, counted = 0], orders] = await node.transaction((tx) =>
      Promise.all([tx.open(Counts).getMany(["views", "total", "orders"]), tx.open(Orders).size()]),
    );
    await this.#numbering.check(node);
    await this.#jobChanges.check(node);
    const { confirmed, inDoubt } = this.#views;
    if (views + total < confirmed || views + total > confirmed + inDoubt)
      this.#sim.violation(
        `${views + total} views are stored, but ${confirmed} were confirmed and ${inDoubt} are in doubt`,
      );
    if (counted !== orders)
      this.#sim.violation(`${counted} orders were counted, but there are ${orders}`);
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  /** The crash of the hog is no fault of the cluster, and excuses nothing. */
  #isCalmSince(startedAt: number): boolean {
    return isCalm(this.#sim.faults, startedAt, this.#sim.now);
  }

  async #repeat(
    process: Process,
    goesOn: () => boolean,
    step: (process: Process) => Promise<unknown>,
  ): Promise<void> {
    let isDone = false;
    const run = async (): Promise<void> => {
      while (goesOn() && process.isAlive) {
        const startedAt = this.#sim.now;
        await step(process).catch(
          (error: unknown) => process.isAlive && this.#failed(startedAt, error),
        );
        await sleep(process.clock, process.dice.between(1, 10));
      }
      isDone = true;
    };
    void run();
    // The timers of a process that has crashed never fire.
    await this.#sim.expect("every call has returned", () => isDone || !process.isAlive);
  }

  /** Counts a view, and then makes a write that no reservation covers, but that must not overtake it. */
  async #view({ node }: Process): Promise<void> {
    const counts = await node.open(Counts);
    const startedAt = this.#sim.now;
    let hasEnded = false;
    this.#views.inDoubt++;
    const counting = counts.increment("views").finally(() => {
      hasEnded = true;
    });
    const following = counts.increment("unrelated").then(async () => {
      await this.#sim.sleep(0);
      if (!hasEnded) this.#sim.violation("a write has overtaken a write that was held up");
    });
    following.catch((error: unknown) => this.#failed(startedAt, error));
    await counting;
    this.#views.inDoubt--;
    this.#views.confirmed++;
    const tookMs = this.#sim.now - startedAt;
    this.#sim.count(tookMs > slackMs ? "longWaits" : "views");
    if (this.#isCalmSince(startedAt) && tookMs > reservationMs + slackMs)
      this.#sim.violation(`a plain write has taken ${tookMs} ms`);
  }

  async #addReading({ node }: Process): Promise<void> {
    const readings = await node.open(Readings);
    const number = ++this.#readings;
    await Promise.all([readings.set(number, 1), readings.delete(number - 10)]);
  }

  async #holdLock({ node, machine, clock }: Process): Promise<void> {
    await using lock = await node.lock(machine.name, { leaseMs: 500 });
    await sleep(clock, 2_000);
    lock.signal.throwIfAborted();
  }

  async #compete(process: Process): Promise<void> {
    const { dice, node } = process;
    const kind = dice.pick(["moves", "moves", "ranges", "orders", "rereads"] as const);
    const startedAt = this.#sim.now;
    const id = `${++this.#orders}`;
    let attempts = 0;
    await node.transaction(async (tx) => {
      const limit = kind === "orders" ? 1 : attemptsMax;
      if (++attempts > limit && this.#isCalmSince(startedAt))
        this.#sim.violation(`one of the ${kind} has needed ${attempts} attempts`);
      if (kind === "moves") return moveViews(tx);
      const counts = tx.open(Counts);
      if (kind === "ranges") {
        // It reads the oldest reading, which is soon deleted.
        for await (const key of tx.open(Readings).keys({ limit: 1 }))
          await counts.set("oldest", key);
        return;
      }
      const before = kind === "rereads" ? ((await counts.get("orders")) ?? 0) : undefined;
      await tx.open(Orders).set(id, 1);
      await counts.incrementAtCommit("orders");
      if (before !== undefined && (await counts.get("orders")) !== before + 1)
        this.#sim.violation("a transaction has not seen its own increment");
    });
    this.#sim.count(kind);
  }

  /** A transaction that uses up most of each reservation, on the busy counter or on a counter of its own. */
  async #hoard(process: Process): Promise<void> {
    const { node, dice, clock, machine } = process;
    const own = dice.pick([undefined, "a", "b", "c"]);
    let attempts = 0;
    const hoarding = node.transaction(async (tx) => {
      await (own === undefined ? moveViews(tx) : tx.open(Hoard).increment(own));
      // Its first attempts are quick, and the fourth has a reservation.
      if (++attempts <= 3) {
        if (own === undefined) return;
        return outside(async () => (await node.open(Hoard)).increment(own));
      }
      if (own === undefined && this.#plan.hog === "crashes") {
        this.#sim.count("crashes");
        return machine.crash();
      }
      await sleep(clock, 350);
      this.#hoardedMs += 350;
    });
    // It asks for more than its share, so its own transactions may time out.
    await hoarding.catch((error: unknown) => {
      if (!isMosaikError(error, "CONFLICT")) throw error;
    });
  }

  #failed(startedAt: number, error: unknown): void {
    if (!isMosaikError(error)) return this.#sim.violation(`a call has failed with ${error}`);
    this.#sim.count(error.code);
    if (this.#isCalmSince(startedAt))
      this.#sim.violation(`although there was no fault, ${error.message}`);
  }
}

async function moveViews(tx: Transaction): Promise<void> {
  const counts = tx.open(Counts);
  await counts.incrementAtCommit("total", (await counts.get("views")) ?? 0);
  await counts.set("views", 0);
}
