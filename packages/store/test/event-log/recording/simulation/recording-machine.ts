import type { Machine, Process, Program, Simulation } from "@mosaik/simulator";
import { defineStream, type Recorder } from "@mosaik/streams";
import {
  defineEventLog,
  type EventLog,
  type EventLogDefinition,
} from "../../../../src/replay/event-log/index.ts";
import { insist } from "../../../jobs/simulation/expectations.ts";
import { firstFeedTag } from "./feed.ts";
import { type History, type Item, itemSchema, type RecorderLife } from "./history.ts";
import type { Plan, RecorderChange, RecorderPlan } from "./plan.ts";

/** Without a duplicate window, only the recorders keep an item from being appended twice. */
export const Recorded: EventLogDefinition<Item> = defineEventLog("recorded", {
  schema: itemSchema.refine(({ isRefused }) => !isRefused),
  duplicateWindowMs: 0,
});

/** A recorder that has not finished closing. */
interface OpenRecorder {
  readonly recorder: Recorder;
  readonly life: RecorderLife;
}

/** A machine that records every stream for some of the time. Its node runs all the time, so that it can join in an outage. */
export class RecordingMachine {
  readonly #sim: Simulation;
  readonly #history: History;
  readonly #plan: RecorderPlan;
  readonly #streams: readonly string[];
  readonly #machine: Machine;
  readonly #open = new Set<OpenRecorder>();
  /** Set once the present process has opened the log. */
  #log: EventLog<Item> | undefined;
  #shouldRecord: boolean;
  #processStartedAt = 0;

  constructor(sim: Simulation, history: History, plan: Plan, index: number) {
    this.#sim = sim;
    this.#history = history;
    this.#plan = plan.recorders[index] as RecorderPlan; // the caller has the index from that list
    this.#streams = plan.streams;
    this.#shouldRecord = this.#plan.recordsAtFirst;
    const program = (process: Process): Program => this.#run(process);
    this.#machine = sim.addMachine({ name: `recording machine ${index}`, program });
  }

  start(): Promise<void> {
    return this.#machine.start();
  }

  /** Begins to record, unless it does. */
  join(): void {
    if (this.#shouldRecord) return;
    this.#shouldRecord = true;
    this.#record();
  }

  /** Closes its recorders, if it has any. */
  leave(): Promise<void> {
    this.#shouldRecord = false;
    return this.#close([...this.#open]);
  }

  /** @param ms - For how long it is paused or down, or has two recorders of each stream. */
  async change(how: RecorderChange, ms: number): Promise<void> {
    if (!this.#shouldRecord) return this.join();
    const present = [...this.#open];
    switch (how) {
      case "join":
        return;
      case "close":
        return this.leave();
      case "replace":
        this.#record();
        await this.#sim.sleep(ms);
        return this.#close(present);
      case "restart":
        return this.#machine.restart("close", ms);
      case "crash":
        return this.#machine.restart("killed", ms);
      case "pause": {
        this.#sim.trace(`${this.#machine.name} pauses for ${ms} ms`);
        using _pause = this.#machine.pause();
        return await this.#sim.sleep(ms);
      }
    }
  }

  /** Resolves when the data nodes have answered its node, or when there is no node to ask. */
  async reachDataNodes(): Promise<void> {
    const [log, { process }] = [this.#log, this.#machine];
    if (log === undefined || process === undefined) return;
    await Promise.race([insist(this.#sim, () => log.status()).catch(() => {}), process.ended]);
  }

  /** Notes it with its recorders if its catalog lacks the node of some other recorders. */
  lookFor(other: RecordingMachine): void {
    const catalog = this.#machine.process?.node.discovery.catalog.value;
    if (other === this || catalog === undefined || catalog.peers.has(other.#machine.peer)) return;
    for (const { life } of this.#open) {
      for (const { life: absent } of other.#open)
        life.unlisted.set(absent, [...(life.unlisted.get(absent) ?? []), this.#sim.now]);
    }
  }

  #run(process: Process): Program {
    this.#processStartedAt = this.#sim.now;
    const open = async (): Promise<void> => {
      const log = await insist(this.#sim, () => process.node.open(Recorded));
      if (!process.isAlive || process.isClosing) return;
      this.#log = log;
      if (this.#shouldRecord) this.#record();
    };
    open().catch((error: unknown) => {
      if (process.isAlive && !process.isClosing) throw error;
    });
    return {
      ended: (isCrash) => {
        if (isCrash) for (const { life } of this.#open) life.crashedAt = this.#sim.now;
        this.#open.clear();
        this.#log = undefined;
      },
    };
  }

  #record(): void {
    const [sim, log, { process }] = [this.#sim, this.#log, this.#machine];
    if (log === undefined || process === undefined) return; // it records when it has opened the log
    const { hasPeers } = this.#plan;
    const { recorders } = this.#history;
    for (const stream of this.#streams) {
      const life: RecorderLife = {
        name: `recorder ${recorders.length} (${stream} on ${this.#machine.name})`,
        hasPeers,
        startedAt: sim.now,
        processStartedAt: this.#processStartedAt,
        arrivals: [],
        pauses: process.pauses,
        unlisted: new Map(),
        crashedAt: Number.POSITIVE_INFINITY,
      };
      recorders.push(life);
      sim.trace(`${life.name} joins`);
      const recorder = process.node.streams.record(this.#watchedStream(stream, life), log, {
        unknownFields: "drop",
        ...(hasPeers && { peers: ({ tags }) => tags.has(firstFeedTag) }),
        onGap: ({ count }) => sim.trace(`${life.name} reports a gap of ${count} items`),
      });
      this.#open.add({ recorder, life });
    }
  }

  /** A consumer validates each item when it is read, so the schema sees what a recorder has had, and in which order. */
  #watchedStream(stream: string, { arrivals }: RecorderLife) {
    const schema = itemSchema.refine(({ run, number }) => {
      const last = arrivals.at(-1);
      if (last?.run !== run || last.number !== number)
        arrivals.push({ run, number, at: this.#sim.now });
      return true;
    });
    return defineStream(stream, { schema });
  }

  async #close(recorders: readonly OpenRecorder[]): Promise<void> {
    const closing = recorders.map(async (open) => {
      this.#sim.trace(`${open.life.name} closes`);
      await open.recorder.close();
      this.#open.delete(open);
    });
    await Promise.all(closing);
  }
}
