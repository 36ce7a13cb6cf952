import type { Logger } from "@mosaik/primitives";
import { CronTimes } from "@mosaik/primitives/cron";
import { scheduleLateMs, scheduleRewindMs } from "../../config.ts";
import type { ScheduleProgress, StoredSchedule } from "./operations.ts";

/** The next change of a schedule's record. */
export interface ScheduleStep {
  /**
   * The scheduled time, if the step is a run. Other steps only skip missed times, or adjust to a
   * clock that was set back.
   */
  readonly atMs: number | undefined;
  readonly progress: ScheduleProgress;
}

/**
 * Decides what to do next for one version of a schedule's record. Elected nodes and the leading
 * data node both use it, so `node.schedule` and `queue.schedule` treat scheduled times, missed runs
 * and clock jumps alike.
 */
export class SchedulePlan {
  readonly record: StoredSchedule;
  /** The first time that has been neither started nor skipped, or `Infinity`. */
  readonly nextMs: number;
  readonly #times: CronTimes;
  readonly #log: Logger;
  #hasWarnedOfClock = false;

  /** @throws `RangeError` if this machine does not understand the expression or the time zone. */
  constructor(record: StoredSchedule, log: Logger) {
    this.record = record;
    this.#times = new CronTimes(record.cron, record.timeZone);
    this.#log = log;
    this.nextMs = this.#times.next(record.doneMs);
  }

  /** The step to take at an agreed wall-clock time, if one is due. It warns of times that will not run. */
  stepAt(wallMs: number): ScheduleStep | undefined {
    const { doneMs, lastMs, missed } = this.record;
    const aheadMs = doneMs - wallMs;
    if (aheadMs > scheduleRewindMs) {
      this.#warn(`has reached ${iso(doneMs)} by a clock that was ahead, and continues from now`);
      const past = lastMs !== null && lastMs <= wallMs ? lastMs : null;
      return { atMs: undefined, progress: { doneMs: wallMs, lastMs: past, attempts: 0 } };
    }
    if (aheadMs > scheduleLateMs && !this.#hasWarnedOfClock) {
      this.#hasWarnedOfClock = true;
      this.#warn(
        `waits until ${iso(doneMs)}, because the clock was set back and no time may run twice`,
      );
    }
    if (this.nextMs > wallMs) return undefined;
    if (wallMs - this.nextMs <= scheduleLateMs) return run(this.nextMs);
    const latestMs = this.#times.last(doneMs, wallMs) ?? this.nextMs;
    const period = `from ${iso(this.nextMs)} to ${iso(latestMs)}`;
    if (missed === "once" || wallMs - latestMs <= scheduleLateMs) {
      if (latestMs > this.nextMs)
        this.#warn(`has missed its times ${period}, and runs for the last`);
      return run(latestMs);
    }
    this.#warn(`has missed its times ${period}, and skips them`);
    return { atMs: undefined, progress: { doneMs: latestMs, lastMs, attempts: 0 } };
  }

  #warn(what: string): void {
    this.#log.warn(`${describeSchedule(this.record)} ${what}`, { name: this.record.name });
  }
}

/** Names a schedule in a message. */
export function describeSchedule({ name, queue }: StoredSchedule): string {
  return queue === "" ? `the schedule "${name}"` : `the schedule "${name}" of the queue "${queue}"`;
}

function run(atMs: number): ScheduleStep {
  return { atMs, progress: { doneMs: atMs, lastMs: atMs, attempts: 0 } };
}

function iso(ms: number): string {
  return new Date(ms).toISOString();
}
