import type { Logger } from "@mosaik/primitives";
import { clockRoundMs, schedulesPerTickMax } from "../../config.ts";
import type { LoggedChange } from "../../engine/change-log.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import { call } from "../../engine/operation.ts";
import { encodeWrite } from "../../engine/requests.ts";
import { type Entry, type Key, prefixRange } from "../../engine/table.ts";
import { fireSchedule } from "./firing-operations.ts";
import {
  advanceSchedule,
  readSchedule,
  recordPrefix,
  type StoredSchedule,
  schedulesCollection,
} from "./operations.ts";
import { describeSchedule, SchedulePlan } from "./schedule-plan.ts";

/** A write that the leader makes for a schedule. */
export interface ScheduleWrite {
  readonly write: Uint8Array;
  /** The warning to log if the write is refused. */
  readonly ifRefused: string;
}

/**
 * Tells the leader when the schedules of queues are due. Every data node follows their records, but only the leader
 * evaluates their expressions.
 */
export class ScheduleTimers {
  readonly #log: Logger;
  /** Records that have changed since their next time was worked out. */
  readonly #unplanned = new Map<Key, StoredSchedule>();
  readonly #plans = new Map<Key, SchedulePlan>();
  /** No schedule is due before this agreed wall-clock time. */
  #earliestMs = Number.POSITIVE_INFINITY;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Starts again with the records of a machine. */
  load(machine: KeyspaceMachine): void {
    this.#unplanned.clear();
    this.#plans.clear();
    const records = machine.view(schedulesCollection).scan(prefixRange(recordPrefix));
    for (const [key, entry] of records) this.#note(key, entry);
  }

  follow({ collection, change }: LoggedChange): void {
    if (collection.name !== schedulesCollection.name || change.kind === "cleared") return;
    if (!change.key.startsWith(recordPrefix)) return;
    this.#unplanned.delete(change.key);
    this.#plans.delete(change.key);
    if (change.kind === "put") this.#note(change.key, change.entry);
  }

  /** How long the leader may wait before it calls {@link due}, in milliseconds. */
  waitMs(wallMs: number): number {
    if (this.#unplanned.size > 0) return 0;
    if (this.#plans.size === 0) return Number.POSITIVE_INFINITY;
    return Math.min(this.#earliestMs - wallMs, clockRoundMs);
  }

  /** The writes that are due at an agreed wall-clock time. They stay due until they are applied. */
  due(wallMs: number): ScheduleWrite[] {
    this.#planSome();
    const writes: ScheduleWrite[] = [];
    let steps = 0;
    this.#earliestMs = Number.POSITIVE_INFINITY;
    for (const [key, plan] of this.#plans) {
      this.#earliestMs = Math.min(this.#earliestMs, plan.nextMs);
      const step = steps < schedulesPerTickMax ? plan.stepAt(wallMs) : undefined;
      if (step === undefined) continue;
      steps++;
      const { version, lastMs } = plan.record;
      const subject = describeSchedule(plan.record);
      const { atMs } = step;
      if (atMs !== undefined) {
        writes.push({
          write: encodeWrite([call(schedulesCollection, fireSchedule, { key, version, atMs })]),
          ifRefused: `${subject} skips ${new Date(atMs).toISOString()}`,
        });
      }
      // After a successful run, this write finds a newer version and does nothing. If the queue has
      // refused the run, the write skips that scheduled time, which would otherwise be retried
      // forever.
      const progress = atMs === undefined ? step.progress : { ...step.progress, lastMs };
      writes.push({
        write: encodeWrite([
          call(schedulesCollection, advanceSchedule, { key, version, progress }),
        ]),
        ifRefused: `${subject} cannot advance`,
      });
    }
    return writes;
  }

  #note(key: Key, entry: Entry): void {
    const record = readSchedule(entry);
    if (record.queue !== "") this.#unplanned.set(key, record);
  }

  /** Plans a bounded number of records, so that a new leader with many schedules keeps sending heartbeats. */
  #planSome(): void {
    let left = schedulesPerTickMax;
    for (const [key, record] of this.#unplanned) {
      if (left-- === 0) return;
      this.#unplanned.delete(key);
      try {
        this.#plans.set(key, new SchedulePlan(record, this.#log));
      } catch (error) {
        const message = `${describeSchedule(record)} does not run, because this data node cannot work out its times; upgrade Node.js here, or change the schedule`;
        this.#log.error(message, { name: record.name, error });
      }
    }
  }
}
