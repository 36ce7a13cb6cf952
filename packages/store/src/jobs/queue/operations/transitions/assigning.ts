import { moveBackoff, reserveRetryMs } from "../../../../config.ts";
import {
  counterKey,
  type Key,
  keyAfter,
  noValue,
  readCounter,
  valueLength,
} from "../../../../engine/table.ts";
import type { FreeSlots, Supply } from "../extension.ts";
import { queueLimits } from "../limits.ts";
import { idInIndex, indexPrefixes, rankOf, ranks } from "../records/job-index.ts";
import { findJobValue, type JobRecord, withoutRun } from "../records/job-record.ts";
import {
  type JobAssignment,
  mustConfirmStart,
  postDelivery,
  valueBytesOf,
} from "../records/mailbox.ts";
import { countStart, forgetStarts, rateLimitedUntil } from "../records/rate-limit.ts";
import { mayGetJobs, workerForSuspect, workerWithRetainedRun } from "./choosing-workers.ts";
import { DeclinedJobOffers } from "./declining.ts";
import type { QueueWrite } from "./queue-write.ts";
import { setAside, workerForRetry } from "./retrying.ts";

/** What one write has given to the workers so far. */
interface HandedOut {
  jobs: number;
  bytes: number;
  readonly byWorker: Map<number, JobAssignment[]>;
}

/** Gives waiting and declined jobs, and the work that extensions supply, to the workers with free slots, and sends each worker its jobs together. */
export function assignJobs(queue: QueueWrite): void {
  const { table, head, workers } = queue;
  const { waiting, declined } = head.counts;
  if (queue.mode === "paused" || head.workers === 0) return;
  if (waiting + declined === 0 && !queue.isSupplied) return;
  // A move of a consumer group has yet to remove jobs that must not start. The write that ends it comes here again.
  if (head.feed?.seek) return;
  // The timer also starts the jobs again if the move is called off.
  if (table.isLeaving) return queue.wakeBy(queue.context.now + moveBackoff.longestMs);
  if (head.pausedUntil > queue.context.now) return queue.wakeBy(head.pausedUntil);
  forgetStarts(queue);
  const handedOut: HandedOut = { jobs: 0, bytes: 0, byWorker: new Map() };
  const offers =
    declined === 0
      ? undefined
      : new DeclinedJobOffers(queue, {
          mayStartAnother: () => !isAtConcurrency(queue) && mayStartAnother(queue, handedOut),
          start: (id, job, number) => handOut(handedOut, number, startRun(queue, id, job, number)),
        });
  offers?.beforeWaitingJobs();
  const supplies = queue.isSupplied ? suppliesOf(queue, handedOut) : [];
  for (const supply of supplies) supply.beforeWaitingJobs();
  dealRoundRobin(queue, handedOut);
  for (const supply of supplies) supply.afterWaitingJobs();
  offers?.afterWaitingJobs();
  const assignedAt = queue.context.now;
  for (const [number, assignments] of handedOut.byWorker) {
    const { startWithinMs, awaitedToken } = workers.get(number);
    const startBy = assignedAt + startWithinMs;
    // Trials must not hide that the handlers of all other workers hang.
    if (!workers.isAvoided(number)) head.assignedAt = assignedAt;
    postDelivery(table, number, { assignedAt, startBy, awaitedToken, assignments });
  }
}

function suppliesOf(queue: QueueWrite, handedOut: HandedOut): Supply[] {
  const slots: FreeSlots = {
    nextWorker: (suits) => nextWorker(queue, suits),
    mayStartAnother: () => mayStartAnother(queue, handedOut),
    handOut: (worker, assignment) => handOut(handedOut, worker, assignment),
  };
  return queue.extensions.flatMap((extension) => extension.supply?.(slots) ?? []);
}

function dealRoundRobin(queue: QueueWrite, handedOut: HandedOut): void {
  const { head, workers } = queue;
  const openBacklog = () => queue.backlog.reader(head.counts.waiting - head.keys.waiting);
  let readBacklog = openBacklog();
  // The first rank that may still start, and the first job without a key that may.
  let start = indexPrefixes.waiting;
  let plainStart = start;
  while (head.counts.waiting > 0) {
    const free = nextWorker(queue);
    if (free === undefined && head.woken === 0) return;
    const limit = free === undefined ? 1 : workers.quantumOf(free);
    if (plainStart < start) plainStart = start;
    const plain = readBacklog(plainStart, limit);
    let hasFound = false;
    for (const key of head.keys.waiting === 0
      ? plain
      : queue.keys.roundRobin(plain, start, limit)) {
      hasFound = true;
      const rank = readCounter(key, 1);
      if (free === undefined && rank !== ranks.parked) return;
      if (rank !== ranks.parked && isAtConcurrency(queue)) return;
      if (!mayStartAnother(queue, handedOut)) return;
      const id = idInIndex(key);
      const job = queue.indexedJob(id);
      // The timer ends 256 more jobs every millisecond, so the jobs behind this one do not wait for long.
      if (queue.isAboutToBeCancelled(job)) return queue.wakeBy(queue.context.now);
      if (free === undefined || rank === ranks.parked) {
        if (!continueParked(queue, handedOut, id, job)) return;
        if (job.key === null) plainStart = keyAfter(key);
        break;
      }
      const isSuspect = rank < ranks.firstPriority;
      const trial =
        !isSuspect && workers.isAvoided(free) ? jobForTrial(queue, free, rank) : undefined;
      if (trial !== undefined) {
        handOut(handedOut, free, startRun(queue, trial, queue.indexedJob(trial), free));
        readBacklog = openBacklog(); // the old reader would still find that job
        break;
      }
      const outcome = isSuspect
        ? dealSuspect(queue, handedOut, id, job)
        : dealJob(queue, handedOut, id, job, free);
      if (job.key === null) plainStart = keyAfter(key);
      // The next job of the key may belong to a rank that this write has passed.
      else if (
        outcome === "started" &&
        start !== indexPrefixes.waiting &&
        queue.rules.keyConcurrency > 1
      )
        queue.wakeBy(queue.context.now);
      // Jobs that wait for certain workers must not hold up the other jobs.
      if (outcome === "waits") start = indexPrefixes.waiting + counterKey(rank + 1);
      // A suspect may have taken a slot of the worker whose turn it is, or reserved all of them.
      if (isSuspect || outcome !== "started") break;
      if (workers.get(free).awaitedToken !== 0) break;
    }
    if (!hasFound) return;
  }
}

/** What has become of a job whose turn it was. If it `waits`, so does the rest of its rank. */
type DealOutcome = "started" | "set-aside" | "waits";

function dealSuspect(
  queue: QueueWrite,
  handedOut: HandedOut,
  id: Key,
  job: JobRecord,
): DealOutcome {
  const number = workerForSuspect(queue, job);
  if (number === undefined) return "waits";
  handOut(handedOut, number, startRun(queue, id, job, number));
  return "started";
}

/** Gives a job to the worker whose turn it is, unless the job prefers another worker. */
function dealJob(
  queue: QueueWrite,
  handedOut: HandedOut,
  id: Key,
  job: JobRecord,
  free: number,
): DealOutcome {
  const { head, workers, context } = queue;
  const usual = workerWithRetainedRun(queue, job) ?? free;
  const number = workerForRetry(queue, job, usual);
  if (number !== undefined) {
    const { lastWorker } = head;
    handOut(handedOut, number, startRun(queue, id, job, number));
    // A job that returns to its handler takes nobody's turn.
    if (number === usual && usual !== free) head.lastWorker = lastWorker;
    return "started";
  }
  if (job.asideUntil !== undefined) return "waits";
  setAside(queue, id, job);
  handedOut.jobs++;
  // The job could have started, so its wait is no sign that the handlers of the other workers hang.
  if (!workers.isAvoided(free)) head.assignedAt = context.now;
  return "set-aside";
}

/**
 * In turns, the newest and the oldest job of a rank that has no key and has never run. Either may belong to a batch of
 * bad inputs, and would say nothing about the worker. The rank is the one whose turn it is, so a trial overtakes no job
 * of a higher priority that could start. If no job is found, the trial takes the next job in order.
 */
function jobForTrial(queue: QueueWrite, worker: number, rank: number): Key | undefined {
  // Programs rely on the order of events, and on the order of jobs under a global concurrency.
  if (queue.isSupplied || queue.rules.concurrency > 0) return undefined;
  const from = queue.workers.get(worker).trials % 2 === 0 ? "newest" : "oldest";
  return queue.backlog
    .readRank(rank, from, queueLimits.trialCandidates)
    .map(idInIndex)
    .find((id) => {
      const job = queue.indexedJob(id);
      return job.attempt === 0 && !queue.isAboutToBeCancelled(job);
    });
}

/**
 * Gives a job back to the worker that has its handler. If that worker has no free slot, the job waits for one there, so
 * that it holds up nobody here. Returns false if the job has to wait for the concurrency of the queue.
 */
function continueParked(queue: QueueWrite, handedOut: HandedOut, id: Key, job: JobRecord): boolean {
  const { now } = queue.context;
  const worker = queue.workers.find(job.worker);
  const isReachable = worker !== undefined && worker.assigned < queueLimits.concurrency;
  const isBlocked = isAtConcurrency(queue);
  if (isReachable && isBlocked && now < job.atMs + queueLimits.slotWaitMs) {
    queue.wakeBy(job.atMs + queueLimits.slotWaitMs);
    return false;
  }
  // The running jobs may be waiting for something that the parked handler holds. So it has to let go, or, if that would
  // end a lock in silence, to go on beside them.
  if (isReachable && (!isBlocked || job.flow?.holdsLock === true)) {
    const shouldHandOver =
      queue.workers.isAvoided(job.worker) || workerForRetry(queue, job, job.worker) !== job.worker;
    handOut(handedOut, job.worker, startRun(queue, id, job, job.worker, { shouldHandOver }));
    return true;
  }
  queue.dismiss(job);
  // The next write finds the job in its ordinary place.
  queue.move(id, job, { ...job, ...withoutRun });
  queue.wakeBy(now);
  handedOut.jobs++;
  return true;
}

function isAtConcurrency({ rules, head }: QueueWrite): boolean {
  return rules.concurrency > 0 && head.counts.running >= rules.concurrency;
}

/** The free worker whose turn it is. Those that may get no jobs for now, or do not suit, are passed over. */
function nextWorker(queue: QueueWrite, suits?: (worker: number) => boolean): number | undefined {
  const { head, workers, context } = queue;
  for (let left = Math.min(head.workers, queueLimits.batchJobs); left > 0; left--) {
    const free = workers.nextFree();
    if (free === undefined) break;
    if (mayGetJobs(queue, free) && (suits === undefined || suits(free))) return free;
    head.lastWorker = free;
    queue.wakeBy(context.now + reserveRetryMs);
  }
  return undefined;
}

function handOut(handedOut: HandedOut, worker: number, assignment: JobAssignment): void {
  handedOut.jobs++;
  handedOut.bytes += valueBytesOf(assignment);
  const earlier = handedOut.byWorker.get(worker);
  if (earlier === undefined) handedOut.byWorker.set(worker, [assignment]);
  else earlier.push(assignment);
}

/** Whether the limits allow another run. If only time stands in its way, the timer is set. */
function mayStartAnother(queue: QueueWrite, handedOut: HandedOut): boolean {
  const { now } = queue.context;
  const limitedUntil = rateLimitedUntil(queue);
  if (limitedUntil !== undefined) {
    queue.wakeBy(limitedUntil);
    return false;
  }
  const isBatchFull =
    handedOut.jobs >= queueLimits.batchJobs || handedOut.bytes >= queueLimits.startedBytes;
  if (isBatchFull || (handedOut.jobs > 0 && queue.context.isBudgetLow())) {
    queue.wakeBy(now);
    return false;
  }
  // A full key space refuses no result. So this is what keeps results from growing it without end.
  if (!queue.isSupplied && queue.context.isReserveSpent()) {
    queue.wakeBy(now + reserveRetryMs);
    return false;
  }
  return true;
}

function startRun(
  queue: QueueWrite,
  id: Key,
  job: JobRecord,
  worker: number,
  { shouldHandOver = false } = {},
): JobAssignment {
  const token = queue.context.nextToken();
  const attempt = job.isResuming ? job.attempt : job.attempt + 1;
  const { flow } = job;
  const atMs = queue.context.now;
  const holdsKey = job.key !== null;
  const loggedLines = job.isResuming && flow !== null ? flow.loggedLines : 0;
  const hasRecords = flow !== null && flow.nextNumber + flow.generation > 0;
  // The worker's own definition may omit the option.
  const settings = queue.workers.failsIfInterrupted(worker, job)
    ? { ...job.settings, interrupted: "fail" as const }
    : job.settings;
  queue.move(id, job, {
    ...job,
    state: "running",
    atMs,
    attempt,
    isResuming: mustConfirmStart(settings),
    worker,
    token,
    startedMs: (job.isResuming && job.startedMs) || atMs,
    ranOn: worker,
    isHandedOver: (shouldHandOver && job.retry !== null) || undefined,
    holdsKey,
    flow: flow && { ...flow, isParked: false, loggedLines },
  });
  const startBy = atMs + queue.workers.get(worker).startWithinMs;
  const hasKeyRate = queue.keys.recordStart(job, token, startBy);
  const hasQueueRate = countStart(queue, token, startBy);
  const stored = findJobValue(queue.table, job);
  const isMailed = valueLength(stored) <= queueLimits.mailedValueBytes;
  const assignment: JobAssignment = {
    id,
    token,
    attempt,
    failures: job.failures,
    postponements: job.postponements,
    settings,
    leaseMs: job.leaseMs,
    waitedMs: atMs - job.atMs,
    addedAtMs: job.addedAtMs,
    isRateLimited: hasKeyRate || hasQueueRate,
    stepLog: flow?.stepLog ?? job.order,
    hasRecords,
    loggedLines,
    continues: job.worker === worker ? job.token : 0,
    shouldHandOver: shouldHandOver || undefined,
    value: isMailed ? stored.value : noValue,
    omittedBytes: isMailed ? undefined : valueLength(stored),
    trace: job.trace,
  };
  queue.workers.takeSlot(worker, assignment, rankOf(job));
  return assignment;
}
