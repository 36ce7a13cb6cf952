import type { LogFacts } from "@mosaik/primitives";
import type { Dice, Simulation } from "@mosaik/simulator";
import { defineQueue, defineSignal, type Node } from "mosaik";
import { z } from "zod";
import type { Outbox } from "../../../src/postgres/index.ts";
import type { ModelDatabase } from "./database.ts";

/** It has no worker, so each job keeps all of its signals. */
export const Inboxes = defineQueue("outbox.inboxes", { schema: z.null(), capacity: 8 });
/** These jobs take half of the capacity during the storm, so that the rows of some other jobs are held. */
const fillers = ["a", "b", "c", "d"];

interface Addressee {
  readonly id: string;
  readonly database: ModelDatabase;
  /** An ended job has the id, unless it is `new`. If it is `reused`, a row replaces that job. */
  readonly kind: "new" | "reused" | "ended";
  /** The names of its committed signals. Each signal has a name of its own, and no id. */
  readonly signals: string[];
  isAdded: boolean;
}

/**
 * Signals are committed before, with and after their jobs, and for jobs that have ended. Each job must get exactly its
 * committed signals in their order, and exactly the signals for ended jobs must be reported.
 */
export class SignalModel {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #jobs: readonly Addressee[];
  readonly #reported = new Set<unknown>();
  #sent = 0;

  constructor(sim: Simulation, dice: Dice, databases: readonly ModelDatabase[]) {
    this.#sim = sim;
    this.#dice = dice;
    const kinds = ["new", "new", "reused", "reused", "ended"] as const;
    this.#jobs = databases.flatMap((database, number) =>
      kinds.map((kind, at) => ({
        id: `${kind} ${number}.${at}`,
        database,
        kind,
        signals: [],
        isAdded: false,
      })),
    );
  }

  /** Notes a warning of a relay. */
  logged(message: string, facts: LogFacts | undefined): void {
    if (message.includes("too late for its job")) this.#reported.add(facts?.["signal"]);
  }

  async start(node: Node): Promise<void> {
    const queue = await node.open(Inboxes);
    for (const { id } of this.#jobs.filter(({ kind }) => kind !== "new")) {
      await queue.add(null, { id });
      await queue.cancel(id);
    }
    for (const id of fillers) await queue.add(null, { id });
  }

  /** Runs one transaction. Those of a database must not overlap. */
  async send(outbox: Outbox, database: ModelDatabase): Promise<void> {
    const dice = this.#dice;
    const job = dice.pick(this.#jobs.filter((one) => one.database === database));
    const { id, kind } = job;
    const tx = database.begin();
    const adds = !job.isAdded && (kind === "reused" || (kind === "new" && dice.chance(0.5)));
    const options = { id, key: dice.pick([id, "shared", undefined]), replace: kind === "reused" };
    if (adds) await outbox.add(tx.run, Inboxes, null, options);
    const names = Array.from({ length: dice.between(0, 2) }, () => `s${++this.#sent}`);
    for (const name of names)
      await outbox.signal(tx.run, Inboxes, id, defineSignal(name, { schema: z.null() }), null);
    await this.#sim.sleep(dice.pick([0, 50, 400]));
    if (dice.chance(0.2) || !tx.commit()) return;
    job.isAdded ||= adds;
    job.signals.push(...names);
  }

  /** Makes room for the held jobs, and adds those for which only signals were committed. */
  async admitJobs(node: Node): Promise<void> {
    const queue = await node.open(Inboxes);
    for (const id of fillers) await queue.cancel(id);
    for (const { id, kind, isAdded } of this.#jobs)
      if (kind === "new" && !isAdded) await queue.add(null, { id });
  }

  async check(node: Node): Promise<void> {
    const queue = await node.open(Inboxes);
    for (const { id, kind, signals } of this.#jobs) {
      const got = (await queue.steps(id)).flatMap((step) => step.signals ?? []);
      const reported = signals.filter((name) => this.#reported.has(name));
      const [all, none] = kind === "ended" ? [reported, got] : [got, reported];
      if (all.join() !== signals.join() || none.length > 0)
        this.#sim.violation(
          `of [${signals}], "${id}" got [${got}], and [${reported}] were reported`,
        );
      this.#sim.count(kind === "ended" ? "lateSignals" : "outboxSignals", all.length);
    }
  }
}
