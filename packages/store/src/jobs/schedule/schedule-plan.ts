import type { Logger } from "@mosaik/primitives";
import { formatIsoTime } from "@mosaik/primitives/internal";
import { scheduleLateMs, scheduleRewindMs } from "../../config.ts";
import { CronTimes } from "./cron.ts";
import {
  noNextMs,
  type ScheduleProgress,
  type ScheduleTerms,
  type StoredSchedule,
} from "./record-operations.ts";

/** The next change of a schedule's record. */
export interface ScheduleStep {
  /**
   * The scheduled time, if the step is a run. Other steps only note the next time, skip missed
   * times, or adjust to a clock that was set back.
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
  /** The first time that has been neither started nor skipped, or {@link noNextMs}. */
  readonly nextMs: number;
  readonly #times: Times;
  readonly #log: Logger;
  #hasWarnedOfClock = false;

  /** @throws `RangeError` if this machine does not understand the expression or the time zone. */
  constructor(record: StoredSchedule, log: Logger) {
    this.record = record;
    this.#times = timesOf(record);
    this.#log = log;
    this.nextMs = this.#after(record.doneMs);
  }

  /**
   * The step to take at an agreed wall-clock time, if one is due. It warns of times that will not run.
   *
   * @param isOverrun - whether {@link nextMs} has passed during the previous run. Only the latest time runs then, so that
   * the others do not pile up.
   */
  stepAt(wallMs: number, isOverrun = false): ScheduleStep | undefined {
    const { doneMs, lastMs, missed } = this.record;
    const aheadMs = doneMs - wallMs;
    if (aheadMs > scheduleRewindMs) {
      this.#warn(
        `has reached ${formatIsoTime(doneMs)} by a clock that was ahead, and continues from now`,
      );
      const past = lastMs !== null && lastMs <= wallMs ? lastMs : null;
      return this.#moveTo(wallMs, past);
    }
    if (aheadMs > scheduleLateMs && !this.#hasWarnedOfClock) {
      this.#hasWarnedOfClock = true;
      this.#warn(
        `waits until ${formatIsoTime(doneMs)}, because the clock was set back and no time may run twice`,
      );
    }
    if (this.nextMs > wallMs) {
      if (this.nextMs === this.record.nextMs) return undefined;
      return { atMs: undefined, progress: { doneMs, nextMs: this.nextMs, lastMs, attempts: 0 } };
    }
    if (wallMs - this.nextMs <= scheduleLateMs && !isOverrun) return this.#run(this.nextMs);
    const latestMs = this.#times.last(doneMs, wallMs) ?? this.nextMs;
    const period = `from ${formatIsoTime(this.nextMs)} to ${formatIsoTime(latestMs)}`;
    if (missed === "once" || wallMs - latestMs <= scheduleLateMs) {
      if (latestMs > this.nextMs)
        this.#warn(`has missed its times ${period}, and runs for the last`);
      return this.#run(latestMs);
    }
    this.#warn(`has missed its times ${period}, and skips them`);
    return this.#moveTo(latestMs, lastMs);
  }

  #run(atMs: number): ScheduleStep {
    return { ...this.#moveTo(atMs, atMs), atMs };
  }

  #moveTo(doneMs: number, lastMs: number | null): ScheduleStep {
    return {
      atMs: undefined,
      progress: { doneMs, nextMs: this.#after(doneMs), lastMs, attempts: 0 },
    };
  }

  #after(doneMs: number): number {
    return Math.min(this.#times.next(doneMs), noNextMs);
  }

  #warn(what: string): void {
    this.#log.warn(`${describeSchedule(this.record)} ${what}`, { name: this.record.name });
  }
}

/** Names a schedule in a message. */
export function describeSchedule({ name, queue }: StoredSchedule): string {
  return queue === "" ? `the schedule "${name}"` : `the schedule "${name}" of the queue "${queue}"`;
}

type Times = Pick<CronTimes, "next" | "last">;

/** The expression that was parsed last. Schedules that are stored or due together mostly share it. */
let parsed: { times: string; timeZone: string; cron: CronTimes } | undefined;

/** @throws `RangeError` if this machine does not understand the expression or the time zone. */
export function timesOf({ times, timeZone }: ScheduleTerms): Times {
  if (typeof times === "string") {
    if (parsed?.times !== times || parsed.timeZone !== timeZone)
      parsed = { times, timeZone, cron: new CronTimes(times, timeZone) };
    return parsed.cron;
  }
  // An interval counts from 1970, so that storing the schedule again at each start cannot put it off.
  const latest = (ms: number) => ms - (ms % times);
  return {
    next: (afterMs) => latest(afterMs) + times,
    last: (afterMs, untilMs) => (latest(untilMs) > afterMs ? latest(untilMs) : undefined),
  };
}
