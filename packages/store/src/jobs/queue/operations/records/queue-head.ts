import { type Layout, layout } from "@mosaik/primitives/internal";
import type { ReadonlyTable } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { type FeedRecord, feedLayout } from "./feed-record.ts";
import { durationLayout } from "./fields.ts";
import type { JobState } from "./job-record.ts";
import { queueKeys } from "./queue-keys.ts";
import { readOldestAge } from "./waiting-ages.ts";

/**
 * What a queue does. `running`: it accepts and starts jobs. `paused`: it accepts jobs, but starts none. `draining`: it
 * accepts no jobs, but runs those that it has.
 */
export type QueueMode = "running" | "paused" | "draining";

/** The number of jobs in each state. */
export type JobCounts = Readonly<Record<JobState, number>>;

/** What has happened in a queue. Unlike its counts, these numbers do not fall when jobs are retried or removed. */
export interface QueueTotals {
  /** The number of jobs that have completed. */
  readonly completed: number;
  /** The number of attempts that have failed or were lost. Each failed attempt of a step counts too. */
  readonly failedAttempts: number;
  /** The number of times that a job has become a dead letter. */
  readonly failed: number;
}

/** A queue at a glance. */
export interface QueueStatus {
  readonly mode: QueueMode;
  /**
   * Set while a `RetryLaterError` with `pauseQueue` holds back all jobs, whatever the `mode` is. It is the time at which
   * that pause ends.
   */
  readonly pausedUntil?: Date | undefined;
  /** The name of the queue that gets its failure notices, if {@link Queue.sendFailuresTo} has set one. */
  readonly sendsFailuresTo?: string | undefined;
  /** The number of workers that hold a lease. */
  readonly workers: number;
  readonly counts: JobCounts;
  /** What has happened since the queue was created. The difference between two readings gives a rate. */
  readonly totals: QueueTotals;
  /** The number of handlers that have not returned since their signal aborted. Each keeps a slot of its worker. */
  readonly stuck: number;
  /**
   * How long the oldest waiting job has been waiting for a worker, in milliseconds; 0 if none is. It may be up to a
   * second too high. A job that was delayed or has run before counts from the time at which it could start again.
   */
  readonly oldestWaitingMs: number;
}

/** A {@link QueueStatus} as the data nodes have it, with times in milliseconds since 1970. */
export interface RawQueueStatus extends Omit<QueueStatus, "pausedUntil"> {
  readonly pausedUntilMs?: number | undefined;
}

/** The rules that hold for a queue as a whole. Workers store them, because data nodes have no definitions. */
export interface QueueRules {
  /** The most jobs that start within `rateMs`; 0 if there is no limit. */
  readonly rateJobs: number;
  readonly rateMs: number;
  /** The most jobs that are running on all workers together; 0 if there is no limit. */
  readonly concurrency: number;
  /** The most jobs that hold one key at a time. */
  readonly keyConcurrency: number;
  /** The most jobs of one key that start within `keyRateMs`; 0 if there is no limit. */
  readonly keyRateJobs: number;
  readonly keyRateMs: number;
}

/** The rules that definitions have stated. A limit that was removed has its default, and a limit that was omitted is absent. */
export type StatedRules = { readonly [Name in keyof QueueRules]?: number | undefined } & {
  readonly interrupted?: "retry" | "fail" | undefined;
};

/** The rules that are in force. */
export function rulesOf(stated: StatedRules | null): QueueRules {
  return {
    rateJobs: stated?.rateJobs ?? 0,
    rateMs: stated?.rateMs ?? 0,
    concurrency: stated?.concurrency ?? 0,
    keyConcurrency: stated?.keyConcurrency ?? 1,
    keyRateJobs: stated?.keyRateJobs ?? 0,
    keyRateMs: stated?.keyRateMs ?? 0,
  };
}

/** The counters and rules of a queue. */
export interface QueueHead {
  readonly counts: Record<JobState, number>;
  readonly totals: Record<keyof QueueTotals, number>;
  /** The minute of the latest write, counted from 1970. */
  minute: number;
  /** The number of groups of dead letters, without `other`. */
  failureGroups: number;
  workers: number;
  /** The number of workers whose circuits are open. */
  openCircuits: number;
  /** The worker that was given a job last. Workers take turns. */
  lastWorker: number;
  /** The stuck handlers of all workers, and those among them that have been stuck for a lease period. */
  stuck: number;
  longStuck: number;
  /** The number of waiting jobs that are parked. They continue even if no worker takes new jobs. */
  woken: number;
  /** The number of runs that count against the rate limit. */
  recentStarts: number;
  /** The version of the latest write that has declined a job. */
  declinedIn: number;
  /** When the timer expires; 0 if it is not set. */
  wakeAt: number;
  /** No job starts before this time, because a handler was told to wait. */
  pausedUntil: number;
  /** When a job was last given to a worker that was not being avoided, or was set aside instead. */
  assignedAt: number;
  /** The latest series of failed attempts, or `null` if something has succeeded since. */
  failing: FailureSeries | null;
  readonly keys: KeyCounters;
  /** `null` until the first worker has joined. */
  rules: StatedRules | null;
  /** `null` unless the queue is a consumer group of an event log. */
  feed: FeedRecord | null;
}

/** Attempts that have failed and were to be retried, without a success between them. */
interface FailureSeries {
  readonly firstAt: number;
  readonly lastAt: number;
  /** When the series is over, unless another attempt fails. */
  readonly endsAt: number;
}

/** What the head of a queue knows about the jobs with keys. */
interface KeyCounters {
  /** The number of waiting jobs that have a key. */
  waiting: number;
  /** The number of entries in the ready index. */
  ready: number;
  /** The `readyOrder` that the jobs without a key share. */
  plainOrder: number;
  /** The number of aborted runs that hold a key. */
  holds: number;
  /** The number of runs that count against the rate limits of their keys. */
  recentStarts: number;
}

/** The layout of a {@link QueueMode}. */
export const queueModeLayout: Layout<QueueMode> = layout.oneOf(["running", "paused", "draining"]);

/** The layout of {@link StatedRules}. */
export const queueRulesLayout: Layout<StatedRules> = layout.struct({
  rateJobs: layout.optional(counterLayout),
  rateMs: layout.optional(durationLayout),
  concurrency: layout.optional(counterLayout),
  keyConcurrency: layout.optional(layout.uint(1)),
  keyRateJobs: layout.optional(counterLayout),
  keyRateMs: layout.optional(durationLayout),
  interrupted: layout.optional(layout.oneOf(["retry", "fail"])),
});

const countsLayout: Layout<JobCounts> = layout.struct({
  waiting: counterLayout,
  delayed: counterLayout,
  running: counterLayout,
  sleeping: counterLayout,
  declined: counterLayout,
  completed: counterLayout,
  failed: counterLayout,
  cancelled: counterLayout,
});

/** The fields of {@link QueueTotals}. */
export const totalsFields: Readonly<Record<keyof QueueTotals, Layout<number>>> = {
  completed: counterLayout,
  failedAttempts: counterLayout,
  failed: counterLayout,
};

/** The layout of a {@link QueueHead}. */
export const queueHeadLayout: Layout<QueueHead> = layout.struct({
  counts: countsLayout,
  totals: layout.struct(totalsFields),
  minute: counterLayout,
  failureGroups: counterLayout,
  workers: counterLayout,
  openCircuits: counterLayout,
  lastWorker: counterLayout,
  stuck: counterLayout,
  longStuck: counterLayout,
  woken: counterLayout,
  recentStarts: counterLayout,
  declinedIn: counterLayout,
  wakeAt: counterLayout,
  pausedUntil: counterLayout,
  assignedAt: counterLayout,
  failing: layout.nullable(
    layout.struct({ firstAt: counterLayout, lastAt: counterLayout, endsAt: counterLayout }),
  ),
  keys: layout.struct({
    waiting: counterLayout,
    ready: counterLayout,
    plainOrder: counterLayout,
    holds: counterLayout,
    recentStarts: counterLayout,
  }),
  rules: layout.nullable(queueRulesLayout),
  feed: layout.nullable(feedLayout),
});

/** The layout of a {@link RawQueueStatus}. */
export const queueStatusLayout: Layout<RawQueueStatus> = layout.struct({
  mode: queueModeLayout,
  sendsFailuresTo: layout.optional(layout.text()),
  pausedUntilMs: layout.optional(counterLayout),
  workers: counterLayout,
  counts: countsLayout,
  totals: layout.struct(totalsFields),
  stuck: counterLayout,
  oldestWaitingMs: counterLayout,
});

/** Reads the head of a queue. The result is a copy that the caller may change. */
export function readQueueHead(table: ReadonlyTable): QueueHead {
  const entry = table.get(queueKeys.head);
  if (entry !== undefined) return layout.decode(queueHeadLayout, entry.value);
  return {
    counts: {
      waiting: 0,
      delayed: 0,
      running: 0,
      sleeping: 0,
      declined: 0,
      completed: 0,
      failed: 0,
      cancelled: 0,
    },
    totals: { completed: 0, failedAttempts: 0, failed: 0 },
    minute: 0,
    failureGroups: 0,
    workers: 0,
    openCircuits: 0,
    lastWorker: 0,
    stuck: 0,
    longStuck: 0,
    woken: 0,
    recentStarts: 0,
    declinedIn: 0,
    wakeAt: 0,
    pausedUntil: 0,
    assignedAt: 0,
    failing: null,
    keys: { waiting: 0, ready: 0, plainOrder: 0, holds: 0, recentStarts: 0 },
    rules: null,
    feed: null,
  };
}

/** Decodes the entry of the mode. A queue without that entry is running. */
export function decodeMode(bytes: Uint8Array | undefined): QueueMode {
  return bytes === undefined ? "running" : layout.decode(queueModeLayout, bytes);
}

/** Reads the status of a queue at a time. Its cost does not depend on the size of the queue. */
export function readQueueStatus(table: ReadonlyTable, now: number): RawQueueStatus {
  const { counts, totals, workers, stuck, pausedUntil } = readQueueHead(table);
  const mode = decodeMode(table.get(queueKeys.mode)?.value);
  const pause = pausedUntil > now && { pausedUntilMs: pausedUntil };
  const oldestWaitingMs = readOldestAge(table, now);
  return { mode, ...pause, workers, counts, totals, stuck, oldestWaitingMs };
}
