/**
 * Where the retry of a job or step runs. A worker that throws at once is always free, and would use up all attempts.
 *
 * 1. A retry prefers a free, healthy worker. It avoids the worker on which it has failed only if that worker asks for
 *    it, after several failures in a row.
 * 2. If all such workers are busy, only a last attempt waits for them, and only for a limited time.
 * 3. A job that waits is set aside when its turn has come. It moves to a rank at the front of its priority, so it keeps
 *    its place, and a write passes any number of such jobs by looking at the first.
 *
 * @module
 */

import { reserveRetryMs } from "../../../../config.ts";
import type { Key } from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { deadlineOf } from "../records/deadlines.ts";
import type { JobRecord } from "../records/job-record.ts";
import { queueKeys } from "../records/queue-keys.ts";
import { mayGetJobs } from "./choosing-workers.ts";
import type { QueueWrite } from "./queue-write.ts";

/**
 * The worker for a job that would go to `usual` if it were no retry. It is `undefined` if the job should wait.
 *
 * Whether a retry avoids its worker was decided at the failure, so a success during the backoff changes nothing. An
 * attempt that has postponed itself does not wait again, and neither does a job that has lost two runs. The waits of
 * the jobs of one key add up, and a long job of a lower priority can take the free worker meanwhile.
 *
 * For a step, the rule applies when its backoff ends. Its handler is then handed over, unless it holds a lock or is
 * busy, and the job still goes before the waiting jobs of all priorities.
 */
export function workerForRetry(
  queue: QueueWrite,
  job: JobRecord,
  usual: number,
): number | undefined {
  const { workers } = queue;
  const { retry } = job;
  if (retry === null) return usual;
  // After a passing error, a retry only stays away from open circuits.
  if (retry.avoids === null && !workers.isAvoided(usual)) return usual;
  const hasOther = workers.hasHealthyWorker(retry.avoids ?? undefined);
  // A last attempt is safer on the only healthy worker, although it has failed there, than as a trial.
  if (!hasOther && !(retry.mayWait && workers.isAvoided(usual))) return usual;
  const suits = (number: number): boolean =>
    workers.isHealthy(number) && (number !== retry.avoids || !hasOther);
  if (suits(usual)) return usual;
  return findFreeWorker(queue, suits) ?? (mayWait(queue, job) ? undefined : usual);
}

function mayWait({ rules }: QueueWrite, job: JobRecord): boolean {
  const { retry, key, wasDeclined, successorIn, flow } = job;
  // Its replacement is waiting, and will do the work anyway.
  if (successorIn > 0 && (flow === null || flow.records === 0)) return false;
  // The jobs of a key start in order, so this job would hold up those that could run beside it.
  if (key !== null && rules.keyConcurrency > 1) return false;
  // A job that was declined might wait for a worker that cannot run it.
  return retry?.mayWait === true && !wasDeclined;
}

/** Lets a waiting job wait for another worker, while the jobs behind it pass. */
export function setAside(queue: QueueWrite, id: Key, job: JobRecord): void {
  const { now } = queue.context;
  const leftMs = (deadlineOf(job) ?? Number.POSITIVE_INFINITY) - now;
  const asideUntil = now + Math.min(queueLimits.lastAttemptWaitMs, Math.floor(leftMs / 2));
  queue.move(id, job, { ...job, asideUntil });
  queue.wakeBy(asideUntil);
}

/** Leaves a batch of the jobs that were set aside for long enough to any worker, and sets the timer for the next. */
export function endWaitsForWorkers(queue: QueueWrite): void {
  if (queue.head.counts.waiting === 0) return;
  for (const id of queue.dueInIndex(queueKeys.aside, 0)) endWaitForWorker(queue, id);
}

/** Leaves a job that was set aside to any worker. */
export function endWaitForWorker(queue: QueueWrite, id: Key): void {
  const job = queue.indexedJob(id);
  const retry = job.retry && { ...job.retry, mayWait: false };
  queue.move(id, job, { ...job, retry, asideUntil: undefined });
}

/** The first of a batch of free workers that suits, in the order of their turns. */
function findFreeWorker(queue: QueueWrite, suits: (worker: number) => boolean): number | undefined {
  const { workers, context } = queue;
  const first = workers.nextFree();
  let number = first;
  for (let left = queueLimits.batchJobs; left > 0 && number !== undefined; left--) {
    if (suits(number)) {
      if (mayGetJobs(queue, number)) return number;
      // No write to this queue announces that the worker may get jobs again.
      queue.wakeBy(context.now + reserveRetryMs);
    }
    number = workers.nextFree(number);
    if (number === first) break;
  }
  return undefined;
}
