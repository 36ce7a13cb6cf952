import {
  leasesCollection,
  noticesCollection,
  readLease,
  sortPrefix,
} from "../../../../engine/lock/lease-operations.ts";
import { type Key, prefixRange, take } from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { rankOf, ranks } from "../records/job-index.ts";
import type { JobRecord } from "../records/job-record.ts";
import { type WorkerRecord, workerOfLease } from "../records/workers.ts";
import type { QueueWrite } from "./queue-write.ts";

/**
 * False if a worker has no room for a result, or if its process has lost another worker and has not answered since.
 * The workers of a dead process end one by one, and its jobs would otherwise be lost again with each of them.
 */
export function mayGetJobs({ isSupplied, workers, context }: QueueWrite, number: number): boolean {
  const { payer, holder } = workers.get(number);
  if (!isSupplied && payer !== undefined && context.isOverdrawn(payer)) return false;
  const [notice] = context.table(noticesCollection).scan(prefixRange(sortPrefix(holder, false)));
  return notice === undefined;
}

/** The worker that may have retained the run of a job that has woken, if it was alive a moment ago and can take the job now. */
export function workerWithRetainedRun(queue: QueueWrite, job: JobRecord): number | undefined {
  const { workers, context } = queue;
  // A job that was promoted before its time may need another release.
  if (job.flow === null || job.token === 0 || job.flow.wakeAt > context.now) return undefined;
  const isExpected = context.now < (workers.find(job.worker)?.expectsUntil ?? 0);
  return isExpected && workers.isFree(job.worker) && mayGetJobs(queue, job.worker)
    ? job.worker
    : undefined;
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
  // A suspect that is retried takes the worker that it avoids only if no other suits.
  const avoided = job.retry?.avoids;
  const sorted = free.toSorted((a, b) => Number(a === avoided) - Number(b === avoided));
  const first = (suits: (worker: WorkerRecord) => boolean) => freeWorkerAmong(queue, sorted, suits);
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
