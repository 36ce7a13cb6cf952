import type { EndedLease } from "../../../../engine/operation.ts";
import { interruptedText, lostRunText, lostWorkersText } from "../../../../engine/stored-texts.ts";
import { type Key, prefixRange } from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { failAttempt, noteRetry, storeAbortedRun } from "../records/attempts.ts";
import { idInIndex, runningPrefix } from "../records/job-index.ts";
import {
  finalError,
  isCompensating,
  type JobRecord,
  withoutAttempt,
  withoutRun,
} from "../records/job-record.ts";
import { holdKey, reviewHolds } from "../records/key-holds.ts";
import { postMoving } from "../records/mailbox.ts";
import { workerOfLease } from "../records/workers.ts";
import type { QueueWrite } from "./queue-write.ts";

/** Removes the worker whose lease has ended, and gives its jobs back, unless they must not start again. */
export function rescueJobs(queue: QueueWrite, lease: EndedLease): void {
  const number = workerOfLease(queue.table, lease.id);
  if (number === undefined) return;
  // After a crash there are no handlers. A worker that leaves by itself has named those that have not returned.
  const isSilent = lease.reason === "expired" || queue.table.isLeaving;
  const mayHaveHandlers = isSilent && !queue.workers.get(number).hasLeft;
  for (const [id, job] of runningJobs(queue, number)) {
    if (mayHaveHandlers) holdKey(queue, job);
    // The worker has not confirmed the start, so the handler was not called.
    if (job.isResuming)
      queue.move(id, job, { ...job, ...withoutRun, ...withoutAttempt(job), ...queue.dueIn(0) });
    else if (queue.workers.failsIfInterrupted(number, job)) failInterrupted(queue, id, job, lease);
    else giveBack(queue, id, job, lease);
  }
  reviewHolds(queue, number, (_token, isExpiring) =>
    mayHaveHandlers || isExpiring ? "stopping" : "gone",
  );
  if (queue.table.isLeaving) postMoving(queue.table, number);
  queue.workers.remove(number, lease.id);
}

/** Notes that a worker has given up all its runs ahead of the end of its lease. Those in `stopping` keep their keys. */
export function leaveRuns(queue: QueueWrite, worker: number, stopping: ReadonlySet<number>): void {
  if (queue.workers.find(worker)?.hasLeft !== false) return;
  for (const [, job] of stopping.size === 0 ? [] : runningJobs(queue, worker))
    if (stopping.has(job.token)) holdKey(queue, job);
  queue.workers.noteLeaving(worker);
}

function* runningJobs(queue: QueueWrite, worker: number): Generator<readonly [Key, JobRecord]> {
  queue.materializeJobs({ worker });
  for (const key of queue.index.read(prefixRange(runningPrefix(worker)), queueLimits.concurrency)) {
    const id = idInIndex(key);
    yield [id, queue.indexedJob(id)];
  }
}

/** A job that waits again keeps the token of its run, so that a result which is on its way still counts. */
function giveBack(queue: QueueWrite, id: Key, job: JobRecord, lease: EndedLease): void {
  // A handler that hangs is never reported by its worker if each deploy replaces that worker in time.
  noteRetry(queue.head, job, queue.context.now);
  const isLost = lease.reason !== "released";
  const returned = { ...job, ...queue.dueIn(0), leaseMs: nextLeaseMs(job, lease) };
  if (!isLost) {
    const aborted = storeAbortedRun(queue.table, returned, returned.atMs);
    return queue.move(id, job, { ...aborted, isResuming: true });
  }
  const losses = job.losses + 1;
  const lose = (error: string): JobRecord =>
    failAttempt(queue, returned, { outcome: "lost", error, endedAtMs: returned.atMs });
  if (losses < queueLimits.losses) return queue.move(id, job, { ...lose(lostRunText), losses });
  const error = finalError(job, lostWorkersText(losses));
  queue.move(id, job, { ...lose(error), ...withoutRun, state: "failed", losses });
}

/** Makes a dead letter of a job whose run may have begun. */
function failInterrupted(queue: QueueWrite, id: Key, job: JobRecord, lease: EndedLease): void {
  const atMs = queue.context.now;
  const isLost = lease.reason !== "released";
  const cause = isLost && queue.table.isLeaving ? "moved" : lease.reason;
  const error = finalError(job, interruptedText(cause));
  const failed: JobRecord = {
    ...failAttempt(queue, job, { outcome: isLost ? "lost" : "aborted", error, endedAtMs: atMs }),
    ...withoutRun,
    state: "failed",
    atMs,
    isInterrupted: true,
    losses: job.losses + (isLost ? 1 : 0),
    leaseMs: nextLeaseMs(job, lease),
  };
  // To undo its steps, a workflow would call its handler again, and repeat the interrupted step.
  if (job.flow !== null && !isCompensating(job)) queue.failWithoutCompensation(id, job, failed);
  else queue.move(id, job, failed);
}

/** A silent worker may only be blocked by the handler, which would then lose every lease of the same length. */
function nextLeaseMs(job: JobRecord, { reason, leaseMs }: EndedLease): number {
  if (reason !== "expired") return job.leaseMs;
  const { leaseGrowth, earnedLeaseMs } = queueLimits;
  return Math.max(job.leaseMs, Math.min(leaseGrowth * leaseMs, earnedLeaseMs));
}
