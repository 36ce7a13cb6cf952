import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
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
import { defineMap } from "../../../src/collections/map/map.ts";
import { greedyBugs } from "./planted-bugs.ts";

const Rows = defineMap("greedy-rows", { schema: z.number() });
const Counts = defineMap("greedy-counts", { schema: z.number() });
const rows = Array.from({ length: 250 }, (_, at) => [`${at}`, at] as const);
const floods = ["writes", "reads", "watches"] as const;
const faults = [
  "kill-leader",
  "isolate-leader",
  "pause-leader",
  "isolate-client",
  "lossy",
  "slow-disk",
  "transfer",
] as const;

/** How many pairs of a bulk write and an increment a greedy writer makes at once. */
const burstPairs = 40;
/**
 * The most pairs that may be applied while a polite write is on its way. Work takes no virtual time,
 * so the model counts what a write has waited behind, instead of measuring for how long.
 */
const pairsAheadMax = 20;
/** For how long the clients work again once the cluster has recovered from its faults, in milliseconds. */
const recoveredMs = 700;

interface Plan {
  /** What each greedy client floods the data nodes with. */
  readonly floods: readonly (typeof floods)[number][];
  readonly conditions: Partial<Conditions>;
}

/**
 * Greedy clients beside a polite one. However their frames are cut, their writes are applied once and
 * in order. In a calm cluster, no call fails, nobody loses a lock, and a polite write waits behind little.
 */
export const greedy: Workload<Plan> = {
  name: "greedy",
  plan: (dice, seed) => ({
    floods: ["writes", ...dice.some(floods, 0.5)],
    conditions: { faults: seed % 2 === 1 ? [] : dice.sample(faults, 3), latencyMsMax: 20 },
  }),
  conditions: (plan) => plan.conditions,
  plantedBugs: greedyBugs,
  create: (sim, plan) => new GreedyRun(sim, plan),
};

class GreedyRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  /** The greedy clients, and then the polite client. */
  readonly #clients: readonly Machine[];
  #appliedPairs = 0;
  #bursts = 0;

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#clients = [...plan.floods, "manners"].map((what, at) =>
      sim.addMachine({ name: `client ${at} with ${what}` }),
    );
  }

  async start(): Promise<void> {
    for (const client of this.#clients) await client.start();
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    const playWhile = (goesOn: () => boolean) =>
      Promise.all(
        this.#clients.map(({ process }, at) => process && this.#play(process, at, goesOn)),
      );
    await playWhile(() => sim.isStormy);
    if (sim.faults.length === 0) return;
    await sim.untilCalm();
    const endMs = sim.now + recoveredMs;
    await playWhile(() => sim.now < endMs);
  }

  /** No queue is stuck, so every client can write again. */
  async settle(): Promise<void> {
    for (const { process } of this.#clients)
      await (await process?.node.open(Counts))?.set("end", 1);
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  async #play(process: Process, at: number, goesOn: () => boolean): Promise<void> {
    const { node, machine, clock, dice } = process;
    const flood = this.#plan.floods[at];
    const lockFailed = this.#failureHandler();
    const lock = await node.lock(machine.name).catch(lockFailed);
    while (goesOn()) {
      const failed = this.#failureHandler();
      if (flood === undefined) await this.#writePolitely(process).catch(failed);
      else {
        await sleep(clock, dice.between(200, 600));
        if (flood === "writes") await this.#write(process, `${at}.${this.#bursts++}`).catch(failed);
        else if (flood === "reads") await this.#read(process).catch(failed);
        else await this.#watch(process).catch(failed);
      }
      this.#sim.count(flood ?? "politeWrites");
    }
    if (lock?.signal.aborted) lockFailed(lock.signal.reason);
    await lock?.release().catch(lockFailed);
  }

  async #writePolitely({ node }: Process): Promise<void> {
    const counts = await node.open(Counts);
    const calledAt = this.#sim.now;
    const before = this.#appliedPairs;
    await counts.increment("polite");
    const ahead = this.#appliedPairs - before;
    if (ahead > pairsAheadMax && isCalm(this.#sim.faults, calledAt, this.#sim.now))
      this.#sim.violation(`a polite write has waited behind ${ahead} bulk writes`);
  }

  /** Each increment adds another power of two, so its result names all increments before it. */
  async #write({ node }: Process, key: string): Promise<void> {
    const [map, counts] = [await node.open(Rows), await node.open(Counts)];
    // The increments that may or may not have been applied, and those that were not.
    let [inDoubt, failed] = [0n, 0n];
    const onFailure = this.#failureHandler();
    const pairs = Array.from({ length: burstPairs }, async (_, at) => {
      const own = 1n << BigInt(at);
      map.setMany(rows).catch(onFailure);
      try {
        const sum = BigInt(await counts.increment(key, Number(own)));
        this.#appliedPairs++;
        const expected = (2n * own - 1n) & ~failed;
        if ((sum | inDoubt) !== (expected | inDoubt))
          this.#sim.violation(`increment ${at} of ${key} gave ${sum}, not ${expected}`);
      } catch (error) {
        if (isMosaikError(error, "UNKNOWN_OUTCOME")) inDoubt |= own;
        else failed |= own;
        onFailure(error);
      }
    });
    await Promise.all(pairs);
  }

  async #read({ node }: Process): Promise<void> {
    const map = await node.open(Rows);
    const keys = rows.map(([key]) => key);
    await Promise.all(Array.from({ length: 20 }, () => map.getMany(keys)));
  }

  async #watch({ node, clock }: Process): Promise<void> {
    const counts = await node.open(Counts);
    const watches = Array.from({ length: 100 }, () => counts.watch());
    await sleep(clock, 200);
    for (const watch of watches) watch[Symbol.dispose]();
  }

  /** Returns the function that judges the errors of calls that begin now. */
  #failureHandler(): (error: unknown) => undefined {
    const calledAt = this.#sim.now;
    return (error: unknown): undefined => {
      if (!isMosaikError(error)) return void this.#sim.violation(`a call has failed with ${error}`);
      this.#sim.count(error.code);
      if (isCalm(this.#sim.faults, calledAt, this.#sim.now))
        this.#sim.violation(`although there was no fault, ${error.message}`);
    };
  }
}
