import { MosaikError } from "@mosaik/primitives";
import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import { holderOf, leasePrefix } from "../../../../engine/lock/lease-operations.ts";
import { keyLayout, type Payer, type WriteContext } from "../../../../engine/operation.ts";
import {
  counterKey,
  counterKeyBytes,
  type Key,
  noValue,
  prefixRange,
  type ReadonlyTable,
  readCounter,
  type Table,
  take,
} from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { queueLimits } from "../limits.ts";
import { durationLayout } from "./fields.ts";
import { ranks } from "./job-index.ts";
import { type JobRecord, readJobRecord } from "./job-record.ts";
import {
  deleteDeliveries,
  deleteMailbox,
  type JobAssignment,
  openMailbox,
  postRecovery,
  valueBytesOf,
} from "./mailbox.ts";
import type { QueueHead } from "./queue-head.ts";
import { queueKeys } from "./queue-keys.ts";
import { readProfile, retireProfile, type WorkerProfile } from "./worker-profiles.ts";

/** What a worker says about itself in each of its requests. */
export interface WorkerState {
  /** The number of assignments that it wants at a time. */
  readonly slots: number;
  /**
   * It is set while its circuit is open, and limits `slots` if another worker is healthy. It is 0 until a trial is due,
   * and then one more than the jobs that the worker holds, so that repeating the request asks for no second trial.
   */
  readonly trialSlots?: number | undefined;
  /** Whether it was reported for handlers that make no progress, and they fill all its slots. */
  readonly isHanging?: boolean | undefined;
  /** The number of its handlers that have not returned since their signal aborted. */
  readonly stuck: number;
  /** The number of those that have been stuck for a lease period. */
  readonly longStuck: number;
  /** How long after an assignment it may still start the handler, in milliseconds. */
  readonly startWithinMs: number;
  /** The most jobs that it is given in a row before the next worker has its turn. */
  readonly quantumJobs: number;
  /** In a consumer group, the most events of one key that it is given together. Default: 1. */
  readonly keyBatchSize?: number | undefined;
  /** The token of the latest assignment that has asked it for a receipt; 0 if there was none. */
  readonly receivedToken: number;
}

/** How far a worker has come through the declined jobs; see declining.ts. */
export interface OfferCursor {
  /** It was offered all jobs that were declined up to this version. It is 0 during its pass in the order of starting. */
  readonly version: number;
  /** The index key at which it goes on; empty at the beginning of a pass. */
  readonly start: Key;
}

/** A worker. Its number is the version of the write in which it joined. */
export interface WorkerRecord {
  /** Its process, as the id of the holder of its lease. */
  readonly holder: Key;
  /** The duration of the lease under which it has registered, in milliseconds. */
  readonly leaseMs: number;
  /** What its own definition says about interrupted runs. */
  readonly interrupted?: "retry" | "fail" | undefined;
  /** Whether it has given up all its runs, and has said which of their handlers have not returned. */
  hasLeft: boolean;
  /** Its node and the quota that it had at its last request, if it had one. */
  payer?: Payer | undefined;
  /** The number of assignments that it wants at a time. */
  slots: number;
  /** The number of its assignments, including revoked ones. */
  assigned: number;
  /** The token of the suspect job that it runs; 0 if there is none. */
  suspectToken: number;
  /** Whether that is the last run of its job, beside which the worker gets no other job. */
  isReserved: boolean;
  /** The bytes of the values that may still be on their way to it. */
  unconfirmedBytes: number;
  /** The token of the assignment whose arrival it has to confirm before it gets another; 0 if there is none. */
  awaitedToken: number;
  offers: OfferCursor;
  /** Whether it has declined a job since it was last given one. */
  hasDeclined: boolean;
  /** The number of jobs that it was given since its circuit opened. */
  trials: number;
  /** Until this time, the jobs that fell asleep on it prefer it, because it has said that it keeps such handlers. */
  expectsUntil?: number | undefined;
  /** As the worker has reported them. */
  trialSlots?: number | undefined;
  isHanging?: boolean | undefined;
  stuck: number;
  longStuck: number;
  startWithinMs: number;
  quantumJobs: number;
  keyBatchSize?: number | undefined;
}

/** A worker of a queue, as {@link Queue.workers} lists it. */
export interface WorkerInfo extends Omit<WorkerProfile, "sinceMs"> {
  /** When it registered. */
  readonly since: Date;
  /** The number of jobs that it has been given, and has not reported on. */
  readonly running: number;
  /** The number of its handlers that have not returned since their signal aborted. */
  readonly stuck: number;
}

/** A {@link WorkerInfo} as the data nodes have it, with times in milliseconds since 1970. */
export interface RawWorkerInfo extends Omit<WorkerInfo, "since"> {
  readonly sinceMs: number;
}

/** The layout of a {@link WorkerState}. */
export const workerStateLayout: Layout<WorkerState> = layout.struct({
  slots: layout.uint(0, queueLimits.concurrency),
  trialSlots: layout.optional(counterLayout),
  isHanging: layout.optional(layout.flag),
  stuck: layout.uint(0, queueLimits.concurrency),
  longStuck: layout.uint(0, queueLimits.concurrency),
  startWithinMs: durationLayout,
  quantumJobs: layout.uint(1, queueLimits.concurrency),
  keyBatchSize: layout.optional(layout.uint(1, queueLimits.batchJobs)),
  receivedToken: counterLayout,
});

const workerLayout: Layout<WorkerRecord> = layout.struct({
  holder: keyLayout,
  leaseMs: counterLayout,
  hasLeft: layout.flag,
  payer: layout.optional(layout.struct({ peer: layout.text(), quotaBytes: layout.uint() })),
  slots: counterLayout,
  trialSlots: layout.optional(counterLayout),
  isHanging: layout.optional(layout.flag),
  assigned: counterLayout,
  suspectToken: counterLayout,
  isReserved: layout.flag,
  unconfirmedBytes: counterLayout,
  awaitedToken: counterLayout,
  offers: layout.struct({ version: counterLayout, start: keyLayout }),
  hasDeclined: layout.flag,
  trials: counterLayout,
  expectsUntil: layout.optional(counterLayout),
  stuck: counterLayout,
  longStuck: counterLayout,
  startWithinMs: counterLayout,
  quantumJobs: counterLayout,
  keyBatchSize: layout.optional(counterLayout),
  interrupted: layout.optional(layout.oneOf(["retry", "fail"])),
});

/**
 * The changes of one write to the workers of a queue. Each record is changed in place, and stored once.
 *
 * 1. A worker is healthy if it takes jobs, does not hang, and has a closed circuit.
 * 2. While a worker is healthy, those with open circuits are avoided: they are free only for their trials.
 * 3. While none is healthy, circuits do not count, and the first that closes also closes the others.
 */
export class QueueWorkers {
  readonly #table: Table;
  readonly #head: QueueHead;
  readonly #context: WriteContext;
  readonly #changed = new Map<number, WorkerRecord>();

  constructor(table: Table, head: QueueHead, context: WriteContext) {
    this.#context = context;
    this.#table = table;
    this.#head = head;
  }

  /** A worker as this write has left it so far. Numbers are unique among all queues, so `table` may be another queue's. */
  find(number: number, table: ReadonlyTable = this.#table): Readonly<WorkerRecord> | undefined {
    return this.#changed.get(number) ?? readWorker(table, number);
  }

  /** A worker that is known to be registered. */
  get(number: number): Readonly<WorkerRecord> {
    const worker = this.find(number);
    invariant(worker !== undefined, "runs and free slots belong to registered workers");
    return worker;
  }

  /** Whether a job must not start again if its run on a worker is interrupted. */
  failsIfInterrupted(number: number, job?: JobRecord): boolean {
    const stated = job?.settings?.interrupted ?? this.get(number).interrupted;
    return (stated ?? this.#head.rules?.interrupted) === "fail";
  }

  /** Registers a worker under its lease. It has no slots until {@link update} is called. */
  add(
    number: number,
    lease: string,
    leaseMs: number,
    interrupted: WorkerRecord["interrupted"],
  ): void {
    if (workerOfLease(this.#table, lease) !== undefined || this.find(number) !== undefined) {
      throw new MosaikError("ALREADY_EXISTS", "a lease or a write can register only one worker");
    }
    this.#table.put(queueKeys.lease + lease, layout.encode(counterLayout, number));
    this.#table.put(offeredKey(0, number), noValue);
    openMailbox(this.#table, number);
    this.#changed.set(number, {
      holder: holderOf(lease),
      leaseMs,
      interrupted,
      hasLeft: false,
      slots: 0,
      assigned: 0,
      suspectToken: 0,
      isReserved: false,
      unconfirmedBytes: 0,
      awaitedToken: 0,
      offers: { version: 0, start: "" },
      hasDeclined: false,
      trials: 0,
      stuck: 0,
      longStuck: 0,
      startWithinMs: 0,
      quantumJobs: 1,
    });
    this.#head.workers++;
  }

  /** Moves the worker of a lease to another lease. */
  changeLease(from: string, to: string): void {
    const number = workerOfLease(this.#table, from);
    if (number === undefined || holderOf(from) !== holderOf(to))
      throw new MosaikError("LEASE_LOST", "the lease of the worker has ended");
    if (workerOfLease(this.#table, to) !== undefined)
      throw new MosaikError("ALREADY_EXISTS", "a lease can register only one worker");
    this.#table.delete(queueKeys.lease + from);
    this.#table.put(queueKeys.lease + to, layout.encode(counterLayout, number));
  }

  remove(number: number, lease: string): void {
    const worker = this.get(number);
    const { stuck, longStuck, offers } = worker;
    if (hasOpenCircuit(worker)) this.#head.openCircuits--;
    this.#head.stuck -= stuck;
    this.#head.longStuck -= longStuck;
    this.#head.workers--;
    this.#table.delete(queueKeys.lease + lease);
    this.#table.delete(queueKeys.worker + counterKey(number));
    this.#reindex(number, freeIndexOf(worker), undefined);
    this.#reindex(number, healthIndexOf(worker), undefined);
    this.#table.delete(offeredKey(offers.version, number));
    deleteMailbox(this.#table, number);
    retireProfile(this.#table, number);
    this.#changed.delete(number);
  }

  /** Stores what a worker says about itself, and returns false if it is not registered. */
  update(
    number: number,
    { receivedToken, trialSlots, isHanging, ...state }: WorkerState,
    payer: Payer | undefined,
  ): boolean {
    const before = this.find(number);
    if (before === undefined) return false;
    const isOpen = trialSlots !== undefined;
    if (isOpen !== hasOpenCircuit(before)) {
      this.#head.openCircuits += isOpen ? 1 : -1;
      if (!isOpen && !this.hasHealthyWorker()) this.#closeCircuitsBeside(number);
    }
    this.#change(number, (worker) => {
      this.#head.stuck += state.stuck - worker.stuck;
      this.#head.longStuck += state.longStuck - worker.longStuck;
      Object.assign(worker, state);
      worker.trialSlots = trialSlots;
      if (!isOpen) worker.trials = 0;
      worker.isHanging = isHanging;
      worker.payer = payer;
      if (receivedToken > 0 && receivedToken === worker.awaitedToken) confirmAll(worker);
    });
    return true;
  }

  /** Gives a slot to the run of a job that has waited with a rank. */
  takeSlot(number: number, assignment: JobAssignment, rank: number): void {
    const { token } = assignment;
    this.#head.lastWorker = number;
    this.#change(number, (worker) => {
      worker.assigned++;
      worker.hasDeclined = false;
      if (hasOpenCircuit(worker)) worker.trials++;
      // Assignments that queue up on a slow link would all arrive too late to start, and be returned again and again.
      worker.unconfirmedBytes += valueBytesOf(assignment);
      if (worker.unconfirmedBytes >= queueLimits.unconfirmedBytes) worker.awaitedToken = token;
      if (rank !== ranks.suspect && rank !== ranks.lastRun) return;
      worker.suspectToken = token;
      worker.isReserved = rank === ranks.lastRun;
    });
  }

  /** Frees the slots of the runs with these tokens. */
  freeSlots(number: number, tokens: readonly number[]): void {
    if (tokens.length === 0) return;
    deleteDeliveries(this.#table, number, Math.max(...tokens));
    this.#change(number, (worker) => {
      worker.assigned -= tokens.length;
      if (tokens.includes(worker.awaitedToken) || worker.assigned === 0) confirmAll(worker);
      if (!tokens.includes(worker.suspectToken)) return;
      worker.suspectToken = 0;
      worker.isReserved = false;
    });
  }

  noteRetainedRuns(number: number, untilMs: number): void {
    if (this.find(number) === undefined) return;
    this.#change(number, (worker) => {
      worker.expectsUntil = untilMs;
    });
  }

  noteLeaving(number: number): void {
    this.#change(number, (worker) => {
      worker.hasLeft = true;
    });
  }

  noteDecline(number: number): void {
    this.#change(number, (worker) => {
      worker.hasDeclined = true;
    });
  }

  moveCursor(number: number, offers: OfferCursor): void {
    this.#change(number, (worker) => {
      if (offers.version !== worker.offers.version) {
        this.#table.delete(offeredKey(worker.offers.version, number));
        this.#table.put(offeredKey(offers.version, number), noValue);
      }
      worker.offers = offers;
    });
  }

  /** The workers with a free slot among the first that were not offered all jobs that were declined up to a version. */
  listFreeBehind(version: number): number[] {
    const range = { start: queueKeys.offeredWorker, end: offeredKey(version, 0) };
    return take(this.#table, range, queueLimits.batchJobs)
      .map(([key]) => readCounter(key, 1 + counterKeyBytes))
      .filter((number) => this.hasFreeSlot(number));
  }

  /** Whether a worker has room for a job, whatever its circuit says. */
  hasFreeSlot(number: number): boolean {
    return freeIndexOf(this.get(number)) !== undefined;
  }

  /** Whether a worker may be given a job that any worker could take. */
  isFree(number: number): boolean {
    const index = freeIndexOf(this.get(number));
    return index === queueKeys.barredWorker ? !this.hasHealthyWorker() : index !== undefined;
  }

  isHealthy(number: number): boolean {
    return healthIndexOf(this.get(number)) !== undefined;
  }

  isAvoided(number: number): boolean {
    return (
      this.#head.openCircuits > 0 && hasOpenCircuit(this.get(number)) && this.hasHealthyWorker()
    );
  }

  /** How many jobs a free worker is given in a row when it is its turn. */
  quantumOf(number: number): number {
    const { slots, assigned, quantumJobs } = this.get(number);
    return Math.min(this.isAvoided(number) ? 1 : quantumJobs, slots - assigned);
  }

  /** The first healthy workers. One that has used up the quota in its ticket takes no jobs, and is left out. */
  *healthy(): Generator<number> {
    let from = 0;
    for (let left = queueLimits.batchJobs; left > 0; left--) {
      const [number] = this.#readIndex(queueKeys.healthyWorker, 1, from);
      if (number === undefined) return;
      const { payer } = this.get(number);
      if (payer === undefined || !this.#context.isOverdrawn(payer)) yield number;
      from = number + 1;
    }
  }

  /** The free worker whose turn it is, or whose turn follows a given worker's. */
  nextFree(after: number = this.#head.lastWorker): number | undefined {
    return this.listFree(1, after + 1)[0] ?? this.listFree(1)[0];
  }

  /** The first free workers, from a number on. */
  listFree(limit: number, from = 0): number[] {
    const allowed = this.#readIndex(queueKeys.allowedWorker, limit, from);
    if (this.#head.openCircuits === 0 || this.hasHealthyWorker()) return allowed;
    const barred = this.#readIndex(queueKeys.barredWorker, limit, from);
    return [...allowed, ...barred].sort((a, b) => a - b).slice(0, limit);
  }

  store(): void {
    for (const [number, worker] of this.#changed) {
      this.#table.put(queueKeys.worker + counterKey(number), layout.encode(workerLayout, worker));
    }
  }

  hasHealthyWorker(except?: number): boolean {
    for (const number of this.healthy()) if (number !== except) return true;
    return false;
  }

  /** One write tells a batch of workers. Any others come back with their next trials. */
  #closeCircuitsBeside(recovered: number): void {
    for (const number of this.#readIndex(queueKeys.worker, queueLimits.batchJobs, 0)) {
      if (number !== recovered) postRecovery(this.#table, number, this.#context.version);
    }
  }

  #readIndex(index: Key, limit: number, from: number): number[] {
    const range = { start: index + counterKey(from), end: prefixRange(index).end };
    return take(this.#table, range, limit).map(([key]) => readCounter(key, index.length));
  }

  /** Changes a record, and keeps the indexes in step. */
  #change(number: number, edit: (worker: WorkerRecord) => void): void {
    const worker = this.get(number);
    const freeIndex = freeIndexOf(worker);
    const healthIndex = healthIndexOf(worker);
    edit(worker);
    this.#changed.set(number, worker);
    this.#reindex(number, freeIndex, freeIndexOf(worker));
    this.#reindex(number, healthIndex, healthIndexOf(worker));
  }

  #reindex(number: number, from: Key | undefined, to: Key | undefined): void {
    if (from === to) return;
    if (from !== undefined) this.#table.delete(from + counterKey(number));
    if (to !== undefined) this.#table.put(to + counterKey(number), noValue);
  }
}

/** The first workers of a queue, in the order in which they have joined. */
export function readWorkers(table: ReadonlyTable): RawWorkerInfo[] {
  const entries = take(table, prefixRange(queueKeys.worker), queueLimits.listedWorkers);
  return entries.flatMap(([key, { value }]) => {
    const { assigned, stuck } = layout.decode(workerLayout, value);
    const profile = readProfile(table, readCounter(key, 1));
    return profile ? [{ ...profile, running: assigned, stuck }] : [];
  });
}

/** The number of the worker that holds a lease. */
export function workerOfLease(table: ReadonlyTable, lease: string): number | undefined {
  const entry = table.get(queueKeys.lease + lease);
  return entry && layout.decode(counterLayout, entry.value);
}

/** @throws `NOT_ALLOWED` if a worker is registered, and runs on another node than `peer`. */
export function checkWorker(table: ReadonlyTable, number: number, peer: string): void {
  const worker = readWorker(table, number);
  if (worker === undefined || worker.holder.startsWith(leasePrefix(peer))) return;
  throw new MosaikError("NOT_ALLOWED", `the worker ${number} belongs to another node`);
}

/** @throws `QUOTA_EXCEEDED` if a worker has used up the quota in its ticket and the reserve above it. */
export function checkWorkerQuota(context: WriteContext): void {
  const { payer } = context;
  if (payer === undefined || !context.isOverdrawn(payer)) return;
  const message =
    "the quota in this worker's ticket is used up, so its results and steps were not stored. " +
    "Delete data that it has written, or give it a ticket with a higher limits.quotaBytes";
  const data = { quotaBytes: payer.quotaBytes };
  throw new MosaikError("QUOTA_EXCEEDED", message, { detail: "ticket", data });
}

/** The job that a run holds. @throws `LEASE_LOST` if it no longer does, and `NOT_ALLOWED` for the run of another node. */
export function heldJob(
  table: ReadonlyTable,
  { id, token }: { readonly id: Key; readonly token: number },
  peer: string,
): JobRecord {
  const job = readJobRecord(table, id);
  if (job?.state !== "running" || job.token !== token) {
    throw new MosaikError("LEASE_LOST", "this run no longer holds its job, so nothing was written");
  }
  checkWorker(table, job.worker, peer);
  return job;
}

function readWorker(table: ReadonlyTable, number: number): WorkerRecord | undefined {
  const entry = table.get(queueKeys.worker + counterKey(number));
  return entry && layout.decode(workerLayout, entry.value);
}

function offeredKey(version: number, worker: number): Key {
  return queueKeys.offeredWorker + counterKey(version) + counterKey(worker);
}

function hasOpenCircuit({ trialSlots }: WorkerRecord): boolean {
  return trialSlots !== undefined;
}

/** The index that lists a worker if it has a free slot. There are two, so that a write need not skip avoided workers. */
function freeIndexOf(worker: WorkerRecord): Key | undefined {
  const { assigned, slots, trialSlots = slots, isReserved, awaitedToken } = worker;
  if (assigned >= slots || isReserved || awaitedToken !== 0) return undefined;
  return assigned < trialSlots ? queueKeys.allowedWorker : queueKeys.barredWorker;
}

function healthIndexOf(worker: WorkerRecord): Key | undefined {
  const isHealthy = worker.slots > 0 && worker.isHanging !== true && !hasOpenCircuit(worker);
  return isHealthy ? queueKeys.healthyWorker : undefined;
}

/** Notes that a worker has received all its assignments. */
function confirmAll(worker: WorkerRecord): void {
  worker.unconfirmedBytes = 0;
  worker.awaitedToken = 0;
}
