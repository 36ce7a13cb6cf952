import { MosaikError } from "@mosaik/primitives";
import type { CollectionRef } from "../../../engine/operation.ts";
import type {
  FreeSlots,
  QueueExtension,
  RunSelection,
  Supply,
} from "../../jobs/queue/operations/extension.ts";
import type { Start } from "../../jobs/queue/operations/feed-record.ts";
import { hasEnded, type JobRecord, withoutRun } from "../../jobs/queue/operations/job-record.ts";
import type { QueueWrite } from "../../jobs/queue/operations/queue-write.ts";
import { jobsInTurn } from "../../jobs/queue/operations/workers.ts";
import { attachGroup, feedOf, type GroupFeed } from "./feed.ts";

/** What turns a queue into a consumer group. `feed.ts` has the rules. */
export class GroupExtension implements QueueExtension {
  readonly #queue: QueueWrite;
  #openedFeed: GroupFeed | undefined;

  constructor(queue: QueueWrite) {
    this.#queue = queue;
  }

  /** The reports of a write share one feed, and so the block of the log that it has read. */
  get #feed(): GroupFeed | undefined {
    this.#openedFeed ??= feedOf(this.#queue);
    return this.#openedFeed;
  }

  /** An event that a transaction has acknowledged is completed, however its run ends. */
  redirect(job: JobRecord): JobRecord {
    if (!job.settings?.event?.isAcknowledged || job.state === "completed") return job;
    return { ...job, ...withoutRun, state: "completed", atMs: this.#queue.context.now };
  }

  moved(before: JobRecord | undefined, after: JobRecord): void {
    const { feed } = this.#queue.head;
    if (feed !== null) feed.heldBytes += heldBytesOf(after) - heldBytesOf(before);
  }

  removed(job: JobRecord, how: "removed" | "replaced"): void {
    const { feed } = this.#queue.head;
    if (feed !== null && how === "removed") feed.heldBytes -= heldBytesOf(job);
  }

  retrying({ key }: JobRecord): void {
    // The move would take the job for one of those that it has to remove.
    if (this.#queue.head.feed?.sweep) {
      const message =
        "the consumer group is being moved, so nothing was retried; try again in a moment";
      throw new MosaikError("REJECTED", message, { data: { reason: "moving" } });
    }
    if (key !== null) feedOf(this.#queue)?.recallKey(key);
  }

  registering(group: CollectionRef, start: Start): void {
    attachGroup(this.#queue, group, start);
  }

  supply(slots: FreeSlots): Supply | undefined {
    const feed = feedOf(this.#queue);
    if (feed === undefined) return undefined;
    return {
      beforeWaitingJobs: () => skipGap(feed, slots),
      afterWaitingJobs: () => dealEvents(this.#queue, feed, slots),
    };
  }

  complete(worker: number, token: number): boolean {
    return this.#feed?.complete(worker, token) ?? false;
  }

  recall(runs: RunSelection): void {
    if ("ids" in runs) return this.#feed?.recallJobs(runs.ids);
    const { worker, token } = runs;
    this.#feed?.recall(
      (loan) => loan.worker === worker && (token === undefined || loan.token === token),
    );
  }
}

function heldBytesOf(job: JobRecord | undefined): number {
  return job === undefined || hasEnded(job.state) ? 0 : (job.settings?.event?.bytes ?? 0);
}

/** Turns the events that the retention has removed into a waiting job, once a worker could take it. */
function skipGap(feed: GroupFeed, slots: FreeSlots): void {
  if (!feed.isOvertaken) return;
  const free = slots.nextWorker((worker) => !feed.isOutOfQuota(worker));
  if (free !== undefined && feed.admitsMore(free)) feed.skipGap();
}

/** Fills the slots that the jobs of a consumer group have left with the next events of its log. */
function dealEvents(queue: QueueWrite, feed: GroupFeed, slots: FreeSlots): void {
  const { workers, context } = queue;
  // An append deals to all groups of its log, so it cannot afford even one event for each of them.
  if (context.isBudgetLow()) return queue.wakeBy(context.now);
  const hasQuota = (worker: number): boolean => !feed.isOutOfQuota(worker);
  while (feed.hasNext) {
    const free = slots.nextWorker(hasQuota);
    if (free === undefined) return;
    for (let left = jobsInTurn(workers.get(free)); left > 0 && workers.isFree(free); ) {
      if (!feed.hasNext || !feed.admitsMore(free) || !slots.mayStartAnother()) return;
      const assignment = feed.takeNext(free);
      slots.handOut(free, assignment);
      if (assignment !== undefined) left--;
    }
  }
}
