import { type GroupKey, lanTimings, parseGroupKey } from "@mosaik/groups";
import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import {
  type Dice,
  type FaultName,
  type Machine,
  type Process,
  recoveryMs,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { Chain, type ChainGroup } from "../../../../../examples/order-flow/chain.ts";
import { Blocks, publish, Tip } from "../../../../../examples/order-flow/publish.ts";
import { expectedCodes, insist } from "../../jobs/simulation/expectations.ts";
import { inProcess } from "./journal.ts";
import { groupOutputBugs } from "./planted-bugs.ts";

interface Plan {
  /** Whether followers publish too, as if each were a deposed leader that has not noticed. */
  readonly allPublish: boolean;
  /** Whether the log forgets its events and their ids sooner than most faults end. */
  readonly forgets: boolean;
  readonly faults: readonly FaultName[];
}

const faults: readonly FaultName[] = [
  "kill-leader",
  "isolate-leader-with-client",
  "partition",
  "lossy",
  "restart",
  "power-loss-in-write",
  "crash-data-nodes",
  "crash-everything",
];

/**
 * Runs the outbox that the guide to groups recommends, with the code of the order-flow example. Every block that the
 * group has committed must be in the event log once, at the offset of its height.
 */
export const groupOutput: Workload<Plan> = {
  name: "group-output",
  plan: (dice, seed) => ({
    allPublish: seed % 2 === 0,
    forgets: seed % 3 !== 0,
    faults: dice.sample(faults, 3),
  }),
  conditions: (plan) => ({ faults: plan.faults, faultEveryMs: 5_000, stormMs: 20_000 }),
  plantedBugs: groupOutputBugs,
  create: (sim, plan, dice) => new Builders(sim, plan, dice),
};

class Builders implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #key: GroupKey = parseGroupKey(
    "mosaik-key:0d11d130de0936a52c9792b7bf027d4d8524b5188736caeddb129ed9f144cfa7",
  );
  readonly #machines: Machine[];
  readonly #reader: Machine;
  readonly #chains = new Map<Process, ChainGroup>();
  /** The orders whose commit was confirmed, and those that were read from the log. */
  readonly #committed = new Set<string>();
  readonly #read = new Set<string>();
  #nextOffset = 0;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    sim.sets.push({ collections: [Blocks.name, Tip.name] });
    this.#machines = [0, 1, 2].map((slot) =>
      sim.addMachine({
        name: `builder ${slot}`,
        keepsIdentity: true,
        program: (process) => void inProcess(process, () => this.#build(process)),
      }),
    );
    this.#reader = sim.addMachine({
      name: "reader of blocks",
      isSpared: true,
      program: (process) => void inProcess(process, () => this.#follow(process)),
    });
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await Promise.all([this.#reader, ...this.#machines].map((machine) => machine.start()));
    await this.#sim.expect("the builders have a leader", () => this.#leader !== undefined);
  }

  async act(): Promise<void> {
    const [sim, dice] = [this.#sim, this.#dice];
    while (sim.isStormy) {
      await sim.sleep(dice.between(300, 2_000));
      const victim = this.#leader?.[0].machine;
      if (victim === undefined) continue;
      const ms = dice.between(500, 3_000);
      await sim.inflict(dice.pick(["kill", "pause", "isolate"]), { victim, ms });
    }
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    for (const endMs = sim.now + recoveryMs; sim.now < endMs; await sim.sleep(500)) {
      const committed = [...this.#committed];
      const answer = await this.#leader?.[1]
        .query("status", undefined, { consistency: "strong" })
        .catch(tolerate);
      if (!answer || answer.value.pending > 0 || answer.value.unpublished > 0) continue;
      if (answer.value.height !== this.#nextOffset) continue;
      const lost = committed.filter((order) => !this.#read.has(order));
      // The retention may have overtaken the reader.
      if (lost.length > 0 && !sim.counts["missedBlocks"]) sim.violation(`no block has ${lost}`);
      return;
    }
    sim.violation(`the log ends at ${this.#nextOffset}, which is not the end of the chain`);
  }

  check(): string[] {
    return [];
  }

  get #leader(): [Process, ChainGroup] | undefined {
    return [...this.#chains].find(
      ([process, chain]) => process.isAlive && chain.when.isLeader().met,
    );
  }

  async #build(process: Process): Promise<void> {
    const { node, clock, dice, machine, life } = process;
    const chain = await node.groups.join(Chain, {
      key: this.#key,
      founders: 3,
      timings: lanTimings,
      tuning: { snapshotEntries: 50, snapshotTrailing: 10 },
    });
    this.#chains.set(process, chain);
    const repeat = async (step: (round: number) => Promise<void>) => {
      for (let round = 0; !process.isClosing; round++) {
        await step(round).catch(tolerate);
        await sleep(clock, dice.between(10, 200));
      }
    };
    const account = `${machine.number}.${life}`;
    await Promise.all([
      repeat(async (nonce) => {
        if (!this.#sim.isStormy) return;
        await chain.execute("submit", [{ account, nonce, amount: 1, fee: 1 }]);
        this.#committed.add(`${account}:${nonce}`);
      }),
      repeat(async () => {
        if (chain.when.isLeader().met) await chain.execute("seal");
      }),
      repeat(async () => {
        if (this.#plan.allPublish || chain.when.isLeader().met) await publish(node, chain);
      }),
    ]);
  }

  async #follow({ node }: Process): Promise<void> {
    const sim = this.#sim;
    const log = await insist(sim, () => node.open(Blocks));
    if (this.#plan.forgets)
      await insist(sim, () => log.configure({ retain: { forMs: 200 }, duplicateWindowMs: 200 }));
    const events = log.read({
      start: { offset: 0 },
      onGap: ({ from, to }) => {
        sim.count("missedBlocks", to - from);
        this.#nextOffset = to;
      },
    });
    for await (const { offset, value: block } of events) {
      if (block.height !== offset)
        sim.violation(`the block ${block.height} is at offset ${offset}`);
      for (const { account, nonce } of block.orders) this.#read.add(`${account}:${nonce}`);
      this.#nextOffset = offset + 1;
      sim.count("blocks");
    }
  }
}

/** Lets the errors of faults pass, and the example's own error, with which it refuses a member that is behind. */
function tolerate(error: unknown): undefined {
  const isExpected = isMosaikError(error)
    ? [...expectedCodes, "TIMEOUT", "CONFLICT"].includes(error.code)
    : error instanceof Error && error.constructor === Error;
  if (!isExpected) throw error;
}
