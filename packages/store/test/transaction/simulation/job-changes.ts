import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process, Simulation } from "@mosaik/simulator";
import { z } from "zod";
import { defineMap } from "../../../src/collections/map/map.ts";
import { defineQueue, defineSignal } from "../../../src/jobs/index.ts";

/** It has no worker, so its jobs keep their signals. */
const Jobs = defineQueue("contention-jobs", { schema: z.number() });
/** An entry for each transaction that has committed, and the `count` for which they compete. */
const Ledger = defineMap("contention-ledger", { schema: z.number() });
const Note = defineSignal("note", { schema: z.number() });

const kinds = ["commits", "commits", "adds its job", "throws", "NOT_FOUND", "REJECTED"] as const;
const thrown = new Error("the callback has thrown");

/** Transactions that write an entry, signal one job and cancel another. They do all of that once, or none of it. */
export class JobChanges {
  readonly #sim: Simulation;
  /** For each transaction that has begun, whether it has committed, as far as its caller knows. */
  readonly #outcomes = new Map<number, boolean | "unknown">();
  #lastNumber = 0;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  /** Runs a few at once, so that their callbacks are repeated. @throws an error that a call has not asked for. */
  async burst(process: Process): Promise<void> {
    const results = await Promise.allSettled([1, 2, 3].map(() => this.#change(process)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
    await sleep(process.clock, process.dice.between(0, 1_500));
  }

  async check(node: Process["node"]): Promise<void> {
    const [jobs, ledger] = [await node.open(Jobs), await node.open(Ledger)];
    const checks = Array.from(this.#outcomes, async ([number, outcome]) => {
      const hasCommitted = await ledger.has(`${number}`);
      const signals = (await jobs.get(`signalled ${number}`))?.unreceivedSignals ?? 0;
      const isCancelled = (await jobs.get(`cancelled ${number}`))?.state === "cancelled";
      const what = `transaction ${number} has ${hasCommitted ? "" : "not "}committed`;
      if (outcome !== "unknown" && outcome !== hasCommitted)
        this.#sim.violation(`${what}, but has said otherwise`);
      if (signals !== Number(hasCommitted))
        this.#sim.violation(`${what}, but its job has ${signals} signals`);
      if (isCancelled !== hasCommitted)
        this.#sim.violation(`${what}, but its job is ${isCancelled ? "" : "not "}cancelled`);
    });
    await Promise.all(checks);
  }

  async #change({ node, dice }: Process): Promise<void> {
    const [number, kind] = [++this.#lastNumber, dice.pick(kinds)];
    const [signalled, cancelled] = [`signalled ${number}`, `cancelled ${number}`];
    const queue = await node.open(Jobs);
    await queue.add(number, { id: cancelled });
    if (kind !== "adds its job") await queue.add(number, { id: signalled });
    this.#outcomes.set(number, "unknown");
    try {
      await node.transaction(async (tx) => {
        const [jobs, ledger] = [tx.open(Jobs), tx.open(Ledger)];
        await ledger.set(`${number}`, await ledger.increment("count"));
        if (kind === "adds its job") await jobs.add(number, { id: signalled });
        await jobs.signal(signalled, Note, number);
        await jobs.cancel(cancelled);
        if (kind === "throws") throw thrown;
        if (kind === "NOT_FOUND") await jobs.signal("missing", Note, number);
        if (kind === "REJECTED") await jobs.signal(cancelled, Note, number);
      });
      this.#outcomes.set(number, true);
      this.#sim.count("signals");
      if (kind !== "commits" && kind !== "adds its job")
        this.#sim.violation(`transaction ${number} has committed, but should fail (${kind})`);
    } catch (error) {
      if (!isMosaikError(error, "UNKNOWN_OUTCOME")) this.#outcomes.set(number, false);
      if (error !== thrown && !(isMosaikError(error) && error.code === kind)) throw error;
    }
  }
}
