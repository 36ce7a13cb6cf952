import { MosaikError } from "@mosaik/primitives";
import type { EngineRef } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import type { Start } from "../../../items/log-start.ts";
import type {
  FreeSlots,
  QueueExtension,
  RunSelection,
  Supply,
} from "../../../jobs/queue/operations/extension.ts";
import type { FeedRecord } from "../../../jobs/queue/operations/records/feed-record.ts";
import {
  hasEnded,
  type JobRecord,
  withoutRun,
} from "../../../jobs/queue/operations/records/job-record.ts";
import type { QueueWrite } from "../../../jobs/queue/operations/transitions/queue-write.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { attachGroup, GroupFeed } from "./feed.ts";

/** Returns the feed of a queue during a write, or `undefined` if the queue is not a consumer group. */
export function feedOf(queue: QueueWrite): GroupFeed | undefined {
  return queue.extension(GroupExtension).feed;
}

/** What turns a queue into a consumer group. `feed.ts` has the rules. */
export class GroupExtension implements QueueExtension {
  readonly #queue: QueueWrite;
  #openedFeed: GroupFeed | undefined;

  constructor(queue: QueueWrite) {
    this.#queue = queue;
  }

  /** A write has one feed, which keeps its cursors and the blocks that it has read. */
  get feed(): GroupFeed | undefined {
    const record = this.#queue.head.feed;
    if (record !== null) this.#openedFeed ??= new GroupFeed(this.#queue, record);
    return this.#openedFeed;
  }

  redirect(job: JobRecord): JobRecord {
    const event = job.settings?.event;
    if (event === undefined || job.state === "completed") return job;
    // An event that a transaction has acknowledged is completed, however its run ends.
    if (event.isAcknowledged)
      return { ...job, ...withoutRun, state: "completed", atMs: this.#queue.context.now };
    return event.batch === undefined || job.state === "running" ? job : leaveBatch(job);
  }

  moved(before: JobRecord | undefined, after: JobRecord): void {
    const { feed } = this.#queue.head;
    if (feed === null) return;
    if (before !== undefined) count(feed, before, -1);
    count(feed, after, 1);
    if (after.key === null || !hasEnded(after.state)) return;
    this.feed?.cursors.markReady(after.key);
    const gap = this.feed?.cursors.find(after.key)?.gap;
    if (gap && after.state === "completed") gap.isCatchingUp = true;
  }

  removed(job: JobRecord, how: "removed" | "replaced"): void {
    const { feed } = this.#queue.head;
    if (feed === null || how !== "removed") return;
    count(feed, job, -1);
    if (job.key !== null && !hasEnded(job.state)) this.feed?.cursors.markReady(job.key);
  }

  holdEnded(key: Key): void {
    this.feed?.cursors.markReady(key);
  }

  retrying({ key }: JobRecord): void {
    // The unfinished seek would mistake the retried job for a job that it has to remove.
    if (this.#queue.head.feed?.seek) {
      const message =
        "the consumer group is being moved, so nothing was retried; try again in a moment";
      throw new MosaikError("REJECTED", message, { data: { reason: "moving" } });
    }
    if (key !== null) this.feed?.materializeByKey(key);
  }

  registering(group: EngineRef, start: Start): void {
    attachGroup(this.#queue, group, start);
  }

  supply(slots: FreeSlots): Supply | undefined {
    const { feed } = this;
    const record = this.#queue.head.feed;
    if (feed === undefined || record === null) return undefined;
    return {
      beforeWaitingJobs: () => skipGap(feed, slots),
      afterWaitingJobs: () => dispatchEvents(this.#queue, record, feed, slots),
    };
  }

  complete(worker: number, token: number): boolean {
    return this.feed?.complete(worker, token) ?? false;
  }

  materializeJobs(runs: RunSelection): void {
    if ("ids" in runs) this.feed?.materializeByIds(runs.ids);
    else if (runs.token === undefined)
      this.feed?.materializeJobs(({ worker }) => worker === runs.worker);
    else this.feed?.interrupt(runs.worker, runs.token);
  }

  ending(ids: readonly Key[]): void {
    this.feed?.discardWaiting(ids);
  }

  store(): void {
    this.#openedFeed?.store();
  }
}

/** The record of an event whose run in a batch has ended without success. From now on, it runs alone. */
function leaveBatch(job: JobRecord): JobRecord {
  const event = job.settings?.event;
  return {
    ...job,
    // A late report must not complete it, because an earlier event of the batch may have run again by then.
    ...withoutRun,
    settings: { ...job.settings, event: event && { ...event, batch: undefined } },
    // Waiting jobs that hold a key would all start together.
    holdsKey: job.holdsKey && job.state !== "waiting",
    // Nobody knows which event of a batch was running when its worker was lost.
    losses: 0,
  };
}

/** Adds a job to the group's counters of bytes and gaps, or subtracts it if `sign` is -1. */
function count(feed: FeedRecord, { state, settings }: JobRecord, sign: 1 | -1): void {
  const event = settings?.event;
  if (event === undefined || hasEnded(state)) return;
  if (event.isSaved) feed.savedBytes += sign * event.bytes;
  else feed.heldBytes += sign * event.bytes;
  if (event.isSaved && event.gapEnd !== undefined && state === "waiting") feed.waitingGaps += sign;
}

/** Turns the events that the retention has removed into a waiting job, once a worker could take it. */
function skipGap(feed: GroupFeed, slots: FreeSlots): void {
  if (!feed.isOvertaken) return;
  const free = slots.nextWorker((worker) => !feed.isOutOfQuota(worker));
  if (free !== undefined && feed.admitsMore(free)) feed.skipGap();
}

/**
 * Dispatches events to the slots that are still free after the group's jobs have started. The log takes turns with the
 * cursors whose keys are free, so that a long backlog in either cannot starve the other.
 */
function dispatchEvents(
  queue: QueueWrite,
  record: FeedRecord,
  feed: GroupFeed,
  slots: FreeSlots,
): void {
  const { workers, context } = queue;
  // An append dispatches to all groups of its log. Once its budget is low, the remaining groups are left to their
  // timers.
  if (context.isBudgetLow()) return queue.wakeBy(context.now);
  const hasQuota = (worker: number): boolean => !feed.isOutOfQuota(worker);
  let passesLeft: number = logLimits.passedEvents;

  /** Returns false if this write can take nothing more from the log. */
  function dispatchFromLog(worker: number): boolean {
    if (record.cursors.ready > 0) record.logOrder = context.nextToken();
    for (let left = workers.quantumOf(worker); left > 0 && workers.isFree(worker); ) {
      if (!feed.hasNext) return true;
      if (!feed.admitsMore(worker) || !slots.mayStartAnother()) return false;
      const assignment = feed.takeNext(worker);
      if (assignment !== undefined) {
        slots.handOut(worker, assignment);
        left--;
      } else if (--passesLeft === 0 || context.isBudgetLow()) {
        queue.wakeBy(context.now);
        return false;
      }
    }
    return true;
  }

  for (let isLogOpen = true; ; ) {
    const cursor = feed.cursors.firstReady();
    const hasNext = isLogOpen && feed.hasNext;
    const free = hasNext || cursor !== undefined ? slots.nextWorker(hasQuota) : undefined;
    if (free === undefined) return;
    if (cursor === undefined || (hasNext && record.logOrder < cursor.readyOrder)) {
      isLogOpen = dispatchFromLog(free);
      continue;
    }
    if (!slots.mayStartAnother()) return;
    if (context.isBudgetLow() || !feed.cursors.mayStep()) return queue.wakeBy(context.now);
    const batch = feed.takeBatch(cursor, free);
    if (batch === undefined) return;
    for (const assignment of batch) slots.handOut(free, assignment);
  }
}
