/**
 * Jobs that a worker has declined, because its release cannot run them.
 *
 * A declined job is offered once to each worker. For that it is in two indexes beside the index of its state:
 *
 * | index key | order |
 * |---|---|
 * | `X` rank, order, id | the order in which the jobs would start |
 * | `Y` version, order, id | the order of their latest declines |
 *
 * Each worker has a cursor, which goes through the first index once, and then follows the second from the version at
 * which the worker has joined. A job that is declined again goes to the end of the second index, so the cursors that
 * passed its place while another worker had it still reach it. They skip it if their workers have declined it before.
 *
 * @module
 */

import { invariant } from "@mosaik/primitives/internal";
import { reserveRetryMs } from "../../../../config.ts";
import { declinedText } from "../../../../engine/stored-texts.ts";
import {
  counterKey,
  type Key,
  keyAfter,
  prefixRange,
  type Range,
  type ReadonlyTable,
  readCounter,
} from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { failAttempt } from "../records/attempts.ts";
import { idInIndex, indexPrefixes, rankOf, ranks, readIndex } from "../records/job-index.ts";
import {
  isCompensating,
  type JobRecord,
  withoutAttempt,
  withoutRun,
} from "../records/job-record.ts";
import { queueKeys } from "../records/queue-keys.ts";
import type { OfferCursor } from "../records/workers.ts";
import { mayGetJobs, workerForSuspect } from "./choosing-workers.ts";
import type { QueueWrite } from "./queue-write.ts";

/** Lets a running job wait for the workers that have not declined it yet. */
export function declineJob(queue: QueueWrite, id: Key, job: JobRecord, reason: string): void {
  const { now, version } = queue.context;
  const { workers: earlier = [], sinceMs = now } = job.decline ?? {};
  const workers = [...earlier, job.worker].sort((a, b) => a - b).slice(-queueLimits.decliners);
  queue.head.declinedIn = version;
  queue.workers.noteDecline(job.worker);
  queue.move(id, job, {
    ...job,
    ...withoutRun,
    state: "declined",
    atMs: now,
    ...withoutAttempt(job),
    decline: { reason, sinceMs, version, workers },
    wasDeclined: true,
  });
}

/** Turns the jobs that have been declined for too long into dead letters. */
export function expireDeclinedJobs(queue: QueueWrite): void {
  const { now } = queue.context;
  for (const id of queue.dueJobs("declined", queueLimits.declinedMs)) {
    const job = queue.indexedJob(id);
    const days = queueLimits.declinedMs / 86_400_000;
    const error = declinedText(days, isCompensating(job), job.decline?.reason);
    queue.failWithoutCompensation(id, job, {
      ...failAttempt(queue, job, { outcome: "failed", error, endedAtMs: now }),
      state: "failed",
      atMs: now,
    });
  }
}

/** How long ago the oldest declined job was first declined, in milliseconds; 0 if no job is declined. */
export function readDeclinedAge(table: ReadonlyTable, now: number): number {
  const [oldest] = readIndex(table, prefixRange(indexPrefixes.declined), 1);
  return oldest === undefined ? 0 : now - readCounter(oldest, 1);
}

/** How the jobs that are offered reach their workers. */
export interface Dealer {
  /** Whether the limits allow another run. If only time stands in its way, the timer is set. */
  mayStartAnother(): boolean;
  start(id: Key, job: JobRecord, worker: number): void;
}

/** The offers of declined jobs in one write. */
export class DeclinedJobOffers {
  readonly #queue: QueueWrite;
  readonly #dealer: Dealer;
  /** The number of jobs that the cursors may still skip. */
  #skipsLeft: number = queueLimits.batchJobs;

  constructor(queue: QueueWrite, dealer: Dealer) {
    this.#queue = queue;
    this.#dealer = dealer;
  }

  /**
   * Offers the jobs that go before the waiting jobs, which are all but those with a lower priority. A worker that has
   * just declined a job is left out, or the waiting jobs would be held up until it has declined all the others too.
   */
  beforeWaitingJobs(): void {
    const { workers } = this.#queue;
    const willing = this.#freeWorkers().filter((number) => !workers.get(number).hasDeclined);
    if (willing.length > 0) this.#offer(willing, this.#firstWaitingRank());
  }

  /** Offers jobs for the slots that the waiting jobs have left. */
  afterWaitingJobs(): void {
    this.#offer(this.#freeWorkers(), Number.POSITIVE_INFINITY);
  }

  #freeWorkers(): number[] {
    const { head, workers } = this.#queue;
    return head.counts.declined === 0 ? [] : workers.listFreeBehind(head.declinedIn);
  }

  #firstWaitingRank(): number {
    const { head, backlog, keys } = this.#queue;
    const [plain] = backlog.reader(head.counts.waiting - head.keys.waiting)(
      indexPrefixes.waiting,
      1,
    );
    const plainRank = plain === undefined ? Number.POSITIVE_INFINITY : readCounter(plain, 1);
    return Math.min(plainRank, keys.firstRank());
  }

  #offer(workers: readonly number[], rankMax: number): void {
    const queue = this.#queue;
    for (const number of workers) {
      if (!this.#dealer.mayStartAnother()) return;
      if (this.#isSpent()) return queue.wakeBy(queue.context.now);
      if (mayGetJobs(queue, number)) this.#advance(number, rankMax);
      else queue.wakeBy(queue.context.now + reserveRetryMs);
    }
  }

  /** Moves the cursor of a worker up to the first job that the worker has not declined and cannot start now. */
  #advance(number: number, rankMax: number): void {
    const queue = this.#queue;
    const { head, workers } = queue;
    while (workers.hasFreeSlot(number) && workers.get(number).offers.version < head.declinedIn) {
      const { offers } = workers.get(number);
      const keys = queue.index.read(rangeOf(offers), queueLimits.offersRead);
      if (keys.length === 0) {
        // The jobs that were declined since the worker has joined may have returned behind its cursor.
        const version = offers.version === 0 ? number : head.declinedIn;
        workers.moveCursor(number, { version, start: "" });
      }
      for (const key of keys) {
        const id = idInIndex(key);
        const job = queue.indexedJob(id);
        if (this.#isSpent()) return queue.wakeBy(queue.context.now);
        if (hasDeclined(number, job)) this.#skipsLeft--;
        else if (rankOf(job) <= rankMax && this.#mayStart(id, job, number))
          this.#dealer.start(id, job, number);
        else return;
        workers.moveCursor(number, { version: offers.version, start: keyAfter(key) });
      }
    }
  }

  #isSpent(): boolean {
    return this.#skipsLeft <= 0 || this.#queue.context.isBudgetLow();
  }

  #awaitsHealthyWorker(job: JobRecord): boolean {
    for (const number of this.#queue.workers.healthy()) if (!hasDeclined(number, job)) return true;
    return false;
  }

  /** An offer is a start like any other, and obeys the same rules. */
  #mayStart(id: Key, job: JobRecord, number: number): boolean {
    const queue = this.#queue;
    if (!queue.workers.hasFreeSlot(number) || !this.#dealer.mayStartAnother()) return false;
    // An open circuit holds back only the jobs that a healthy worker may be able to run.
    if (!queue.workers.isFree(number) && this.#awaitsHealthyWorker(job)) return false;
    if (queue.isAboutToBeCancelled(job)) {
      queue.wakeBy(queue.context.now);
      return false;
    }
    if (job.key !== null && !queue.keys.mayResume(job.key, id, job)) return false;
    return rankOf(job) >= ranks.firstPriority || workerForSuspect(queue, job, [number]) === number;
  }
}

/** The keys that a cursor has not reached yet. */
function rangeOf({ version, start }: OfferCursor): Range {
  if (version === 0) {
    const range = prefixRange(queueKeys.declinedByPlace);
    return start === "" ? range : { ...range, start };
  }
  const first = queueKeys.declinedByVersion + counterKey(version + 1);
  return { ...prefixRange(queueKeys.declinedByVersion), start: start === "" ? first : start };
}

function hasDeclined(worker: number, { decline }: JobRecord): boolean {
  invariant(decline !== null, "a declined job knows who has declined it");
  const [oldest = 0] = decline.workers;
  // A full list has forgotten the oldest workers. Asking them again would never end.
  const isForgotten = decline.workers.length === queueLimits.decliners && worker < oldest;
  return isForgotten || decline.workers.includes(worker);
}
