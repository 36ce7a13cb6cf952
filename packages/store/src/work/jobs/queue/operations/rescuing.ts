import {
  leasesCollection,
  noticesCollection,
  readLease,
  sortPrefix,
} from "../../../../engine/lock/lease-operations.ts";
import type { EndedLease } from "../../../../engine/operation.ts";
import { type Key, prefixRange, take } from "../../../../engine/table.ts";
import { feedOf } from "../../../event-log/operations/feed.ts";
import { isCompensating } from "../../workflow/operations/compensation.ts";
import { failAttempt } from "./attempts.ts";
import { idInIndex, rankOf, ranks, runningPrefix } from "./job-index.ts";
import { type JobRecord, withoutRun } from "./job-record.ts";
import { queueLimits } from "./limits.ts";
import { postMoving } from "./mailbox.ts";
import type { QueueWrite } from "./queue-write.ts";
import { type WorkerRecord, workerOfLease } from "./workers.ts";

/** Removes the worker whose lease has ended, and gives its jobs back. */
export function rescueJobs(queue: QueueWrite, lease: EndedLease): void {
  const number = workerOfLease(queue.table, lease.id);
  if (number === undefined) return;
  feedOf(queue)?.recall(({ worker }) => worker === number);
  for (const key of queue.index.read(prefixRange(runningPrefix(number)), queueLimits.concurrency)) {
    const id = idInIndex(key);
    giveBack(queue, id, queue.indexedJob(id), lease);
  }
  if (queue.table.isLeaving) postMoving(queue.table, number);
  queue.workers.remove(number, lease.id);
}

/** A job that waits again keeps the token of its run, so that a result which is on its way still counts. */
function giveBack(queue: QueueWrite, id: Key, job: JobRecord, lease: EndedLease): void {
  const isLost = lease.reason !== "released";
  const returned = { ...job, ...queue.dueIn(0), output: null, leaseMs: nextLeaseMs(job, lease) };
  PLANTED: if (globalThis.plantedBug === "closing-counts" && !isLost)
    return queue.move(id, job, returned);
  if (!isLost) return queue.move(id, job, { ...returned, isResuming: true });
  const losses = job.losses + 1;
  const lose = (error: string): JobRecord =>
    failAttempt(queue, returned, { outcome: "lost", error, endedAtMs: returned.atMs });
  if (losses < queueLimits.losses) {
    const error =
      "the run was lost, because its worker crashed, was cut off, or was blocked for longer than its leaseMs";
    return queue.move(id, job, { ...lose(error), losses });
  }
  const error =
    `the job has lost its worker ${losses} times. It may be crashing the process, or blocking the event loop for ` +
    `longer than the worker's leaseMs${isCompensating(job) ? ". Not all of its steps were undone" : ""}`;
  queue.move(id, job, { ...lose(error), ...withoutRun, state: "failed", losses });
}

/** A silent worker may only be blocked by the handler, which would then lose every lease of the same length. */
function nextLeaseMs(job: JobRecord, { reason, leaseMs }: EndedLease): number {
  PLANTED: if (globalThis.plantedBug === "same-lease") return job.leaseMs;
  if (reason !== "expired") return job.leaseMs;
  const { leaseGrowth, earnedLeaseMs } = queueLimits;
  return Math.max(job.leaseMs, Math.min(leaseGrowth * leaseMs, earnedLeaseMs));
}

/**
 * False if a worker has no room for a result, or if its process has lost another worker and has not answered since.
 * The workers of a dead process end one by one, and its jobs would otherwise be lost again with each of them.
 */
export function mayGetJobs({ head, workers, context }: QueueWrite, number: number): boolean {
  const { payer, holder } = workers.get(number);
  // An event has no result, and handling it frees its copy.
  if (head.feed === null && payer !== undefined && context.isOverdrawn(payer)) return false;
  const [notice] = context.table(noticesCollection).scan(prefixRange(sortPrefix(holder, false)));
  return notice === undefined;
}

/**
 * The worker for a job that may be killing its workers. Suspects run on different nodes. Before a loss would make it a
 * dead letter, a job gets an idle node, so that it is not blamed for a neighbour that nobody suspects yet.
 */
export function workerForSuspect(
  queue: QueueWrite,
  job: JobRecord,
  free: readonly number[] = queue.workers.listFree(queueLimits.batchJobs),
): number | undefined {
  const { now } = queue.context;
  // The workers of a busy queue are never idle, and the job must still end.
  const isPatient = rankOf(job) === ranks.lastRun && now < job.atMs + queueLimits.idleWorkerWaitMs;
  const first = (suits: (worker: WorkerRecord) => boolean) => freeWorkerAmong(queue, free, suits);
  const idle = rankOf(job) === ranks.lastRun ? first(({ assigned }) => assigned === 0) : undefined;
  const found = idle ?? (isPatient ? undefined : first(({ suspectToken }) => suspectToken === 0));
  // This queue is not told when a job of another queue ends.
  if (found === undefined) queue.wakeBy(now + queueLimits.suspectRetryMs);
  return found;
}

/** A free worker in a process all of whose workers suit. It looks at each process once, while the budget lasts. */
function freeWorkerAmong(
  queue: QueueWrite,
  free: readonly number[],
  suits: (worker: WorkerRecord) => boolean,
): number | undefined {
  const seen = new Set<Key>();
  for (const number of free) {
    const { holder } = queue.workers.get(number);
    if (seen.has(holder) || !mayGetJobs(queue, number)) continue;
    seen.add(holder);
    if (workersOnNodeOf(queue, number).every(suits)) return number;
    if (queue.context.isBudgetLow()) break;
  }
  return undefined;
}

/** A free worker, and all others in its process, which die together with it. They are found by their leases. */
function workersOnNodeOf(queue: QueueWrite, number: number): WorkerRecord[] {
  const { context } = queue;
  const own = queue.workers.get(number);
  const workers = [own];
  const range = prefixRange(sortPrefix(own.holder, false));
  for (const [lease, entry] of take(
    context.table(leasesCollection),
    range,
    queueLimits.batchJobs,
  )) {
    const { collection } = readLease(entry);
    if (collection.kind !== "queue" || !context.has(collection)) continue;
    const table = context.table(collection, "glance");
    const other = workerOfLease(table, lease);
    if (other === undefined) continue;
    const worker = queue.workers.find(other, table);
    if (worker !== undefined) workers.push(worker);
  }
  return workers;
}
