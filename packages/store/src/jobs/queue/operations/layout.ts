/**
 * How a queue is stored in its table. Numbers in keys are counter keys, and ids are encoded keys.
 *
 * | key | value |
 * |---|---|
 * | `h` | the {@link QueueHead} |
 * | `sm` | the mode, unless it is `running` |
 * | `sj` id | the {@link JobRecord}; watchers follow the prefix `s` |
 * | `v` id | the value of the job, which is written once |
 * | `e` order, number | a {@link JobError} of the job with that order |
 * | `w` rank, order, id | nothing: the index of waiting jobs |
 * | `w` line, order, id | the rank of a waiting job with a key; the lines sort after all ranks |
 * | `K` key | the {@link KeyRecord} of a key that is in use |
 * | `T` rank, turn, key | nothing: the index of the keys whose first job may start |
 * | `R` time, token | the key of a run that has started by then, while it counts against the rate limit of that key |
 * | `L` | the next key to which changed limits have to be applied |
 * | `g` second | the {@link AgeRecord} of the jobs that have been waiting since that second |
 * | `d` time, rank, order, id | nothing: the index of delayed jobs |
 * | `Z` time, order, id | nothing: the index of sleeping jobs |
 * | `J` journal, … | the steps, waits and signals of a job; see step-layout.ts |
 * | `P`, `C` or `U`, … | the links between parents and children; see family-layout.ts |
 * | `G` journal | nothing: a journal whose job is gone, and whose entries are still being deleted |
 * | `c`, `f` or `x` time, order, id | nothing: the indexes of completed, failed and cancelled jobs |
 * | `a` worker, token, id | an {@link JobAssignment}, or nothing if it was revoked; each worker follows its own prefix |
 * | `k` worker | the {@link WorkerRecord} |
 * | `o` worker | nothing: the index of workers with a free slot |
 * | `l` lease id | the number of the worker that holds the lease |
 * | `r` time, token | nothing: a run that has started by then, while it counts against the rate limit |
 * | `t` | nothing: it expires when the queue next has something to do |
 *
 * @module
 */
import { encodeUtf8, equalBytes, MosaikError } from "@mosaik/primitives";
import {
  counterKey,
  counterKeyBytes,
  type Key,
  prefixRange,
  type Range,
  type ReadonlyTable,
  readCounter,
  readKey,
  take,
  writeKey,
} from "../../../engine/table.ts";
import { leasePrefix } from "../../../lock/lease-operations.ts";
import { decodeData, encodeData } from "../../../wire.ts";
import { queueLimits } from "./limits.ts";
import { pack, Unpacker } from "./packing.ts";

/**
 * The state of a job.
 *
 * - `waiting`: it starts as soon as a worker has a free slot.
 * - `delayed`: it waits for its start time, or for its next attempt.
 * - `running`: a worker has it.
 * - `sleeping`: its handler waits for a time, a signal or a child. It holds no worker.
 * - `completed`: its handler has returned.
 * - `failed`: it is a dead letter, and runs again only if it is retried.
 * - `cancelled`: it was cancelled, and runs again only if it is retried.
 */
export type JobState =
  | "waiting"
  | "delayed"
  | "running"
  | "sleeping"
  | "completed"
  | "failed"
  | "cancelled";

/** All states of a job. */
export const jobStates: readonly [
  "waiting",
  "delayed",
  "running",
  "sleeping",
  "completed",
  "failed",
  "cancelled",
] = ["waiting", "delayed", "running", "sleeping", "completed", "failed", "cancelled"];

/** The states of jobs that have ended, to which the retention applies. */
export const endStates: readonly ["completed", "failed", "cancelled"] = [
  "completed",
  "failed",
  "cancelled",
];

/** Whether a job has ended, and will not run unless it is retried. */
export function hasEnded(state: JobState): state is (typeof endStates)[number] {
  return state === "completed" || state === "failed" || state === "cancelled";
}

/**
 * What a queue does. `running`: it accepts and starts jobs. `paused`: it accepts jobs, but starts none. `draining`: it
 * accepts no jobs, but runs those that it has.
 */
export type QueueMode = "running" | "paused" | "draining";

/** The number of jobs in each state. */
export type JobCounts = Readonly<Record<JobState, number>>;

/** A queue at a glance. */
export interface QueueStatus {
  readonly mode: QueueMode;
  /** The number of workers that hold a lease. */
  readonly workers: number;
  readonly counts: JobCounts;
  /** The number of handlers that have not returned since their signal aborted. Each keeps a slot of its worker. */
  readonly stuck: number;
  /**
   * How long the oldest waiting job has been waiting for a worker, in milliseconds; 0 if none is. It may be up to a
   * second too high. A job that was delayed or has run before counts from the time at which it could start again.
   */
  readonly oldestWaitingMs: number;
}

/** The rules that hold for a queue as a whole. Workers store them, because data nodes have no definitions. */
export interface QueueRules {
  /** The retention of completed jobs, and of cancelled jobs. */
  readonly retainJobs: number;
  readonly retainMs: number;
  /** The retention of dead letters. */
  readonly retainFailedJobs: number;
  readonly retainFailedMs: number;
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

/** The settings that one job has in place of those of its worker's definition. */
export interface JobSettings {
  readonly attempts?: number | undefined;
  readonly backoffMs?: number | undefined;
  readonly backoffMaxMs?: number | undefined;
  readonly timeoutMs?: number | undefined;
}

/** A run of a job that has failed, or was lost with its worker. */
export interface JobError {
  /** The number of the run, from 1. */
  readonly attempt: number;
  /** When it ended, in milliseconds since 1970. */
  readonly atMs: number;
  /** What was thrown, with its stack, its causes and the members of an `AggregateError`, cut to 4,096 characters. */
  readonly error: string;
}

/** The counters and rules of a queue. */
export interface QueueHead {
  readonly counts: Record<JobState, number>;
  workers: number;
  /** The worker that was given a job last. Workers take turns. */
  lastWorker: number;
  /** The stuck handlers of all workers, and those among them that have been stuck for a minute. */
  stuck: number;
  longStuck: number;
  /** The number of runs that count against the rate limit. */
  recentStarts: number;
  /** When the timer expires; 0 if it is not set. */
  wakeAt: number;
  readonly keys: KeyCounters;
  /** `undefined` until the first worker has joined. */
  rules: QueueRules | undefined;
}

/** What the head of a queue knows about the jobs with keys. */
interface KeyCounters {
  /** The number of waiting jobs that have a key. */
  waiting: number;
  /** The number of entries in the index of turns. */
  turns: number;
  /** The turn of the jobs without a key. */
  plainTurn: number;
  /** The number of runs that count against the rate limits of their keys. */
  recentStarts: number;
}

/** A waiting job in the line of its key. */
export interface PlaceInLine {
  /** Its key in the index of waiting jobs. */
  readonly entry: Key;
  readonly rank: number;
}

/** A key that is in use. */
export interface KeyRecord {
  /** It stands for the key in the index of waiting jobs, where the key and an id together could be too long. */
  readonly number: number;
  /** The number of its waiting jobs, and of the jobs that hold it. A job can be both. */
  waiting: number;
  holders: number;
  /** The number of runs that count against its rate limit. */
  recentStarts: number;
  /** The rank of its first job, and its place among the keys of that rank. Both are 0 if that job may not start. */
  rank: number;
  turn: number;
  /** The first of its stored waiting jobs. It is needed three times for each job, and a scan costs far more than a read. */
  firstStored: PlaceInLine | undefined;
}

/** What changes about a job. Its value is stored apart. */
export interface JobRecord {
  readonly state: JobState;
  readonly priority: number;
  /** Its place among all jobs that were ever added. */
  readonly order: number;
  /**
   * The version of the write that added it, or the unfinished job that it has replaced. It tells apart jobs that have
   * used the same id.
   */
  readonly addedIn: number;
  /** When it entered its state; for a delayed job, when it is due. */
  readonly atMs: number;
  readonly attempt: number;
  readonly failures: number;
  readonly losses: number;
  /** The worker and the token of its latest run; 0 if there was none, or if that run has reported its end. */
  readonly worker: number;
  readonly token: number;
  /** The last error, and the number of errors so far. */
  readonly error: string;
  readonly errors: number;
  readonly settings: JobSettings | null;
  /** The result of a completed job, or the progress of a running one. */
  readonly output: Uint8Array | null;
  /** The trace context of the code that added it. A job without one stores no byte for it. */
  readonly trace: Uint8Array | null;
  /** Its key, encoded like an id. A job without one stores no byte for it. */
  readonly key: Key | null;
  /** Whether it has a key, and has started since it was added or retried. It then holds the key until it ends. */
  readonly holdsKey: boolean;
  /** It is missing until the job has a step, a wait or a signal, and no byte is stored for it until then. */
  readonly flow: Flow | null;
}

/** What a job with steps knows about its journal. */
export interface Flow {
  /** The number under which its entries are stored. At first it is the order of the job. */
  readonly journal: number;
  /** The number of its records, and the bytes that count against its limit. */
  readonly records: number;
  readonly bytes: number;
  /** The sequence of its latest outcome. */
  readonly sequence: number;
  /** The number of signals that have arrived early. */
  readonly signals: number;
  /** While the job is sleeping, the time at which it wakes; 0 if only an event can wake it. */
  readonly wakeAt: number;
  /** Whether its last run was suspended, so that the next run continues the same attempt. */
  readonly isResuming: boolean;
  /** Whether it is the child of another job, and whether it has started children. */
  readonly hasParent: boolean;
  readonly hasChildren: boolean;
  /** The number of its steps that have a compensation and have not failed. */
  readonly compensations: number;
  /** The state that it gets once its steps are undone; `null` unless that has begun and has not succeeded yet. */
  readonly ending: "failed" | "cancelled" | null;
  /** Whether a compensation has been recorded. */
  readonly hasUndone: boolean;
}

/** A worker. Its number is the version of the write in which it joined. */
export interface WorkerRecord {
  /** Its node, as {@link holderOf} names it. */
  readonly holder: Uint8Array;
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
  /** As the worker has reported them. */
  stuck: number;
  longStuck: number;
  startWithinMs: number;
  turnJobs: number;
}

/** The waiting jobs that have begun to wait in the same second. */
export interface AgeRecord {
  jobs: number;
  /** When the first of them began to wait. That job may have started since. */
  sinceMs: number;
}

/** What a worker needs to run a job. */
export interface JobAssignment {
  readonly attempt: number;
  readonly failures: number;
  readonly settings: JobSettings | null;
  /** How long the job has waited for this run, in milliseconds. */
  readonly waitedMs: number;
  /** When it was assigned, and the latest time at which the handler may start. */
  readonly assignedAt: number;
  readonly startBy: number;
  /** Whether the run counts against a rate limit, so that the worker should report its start. */
  readonly isRateLimited: boolean;
  /** Whether the worker gets no more jobs until it has reported that this assignment has arrived. */
  readonly needsReceipt: boolean;
  /** The number of the job's journal, and whether that has records, which the run must read first. */
  readonly journal: number;
  readonly hasRecords: boolean;
  readonly value: Uint8Array;
  readonly trace: Uint8Array | null;
}

/** The keys and key prefixes of a queue. */
export const queueKeys = {
  head: "h",
  watched: "s",
  mode: "sm",
  job: "sj",
  value: "v",
  error: "e",
  age: "g",
  assignment: "a",
  worker: "k",
  freeWorker: "o",
  lease: "l",
  starts: "r",
  keyRecord: "K",
  turn: "T",
  keyStarts: "R",
  review: "L",
  timer: "t",
  journal: "J",
  discarded: "G",
  parent: "P",
  children: "C",
  cascade: "U",
} as const;

/** The prefix of the index of each state. The assignments are the index of running jobs. */
export const indexPrefixes: Readonly<Record<JobState, Key>> = {
  waiting: "w",
  delayed: "d",
  running: queueKeys.assignment,
  sleeping: "Z",
  completed: "c",
  failed: "f",
  cancelled: "x",
};

/** The value of the entries that consist of their key alone. */
export const nothing: Uint8Array = new Uint8Array(0);

/**
 * The ranks at the front of the waiting jobs. `suspect`: the job has lost so many runs that it may be what kills its
 * workers. `lastRun`: one more lost run makes it a dead letter. The other jobs follow by their priorities.
 */
export const ranks = { lastRun: 0, suspect: 1, firstPriority: 2 } as const;

/** The rank of a job while it is waiting. Lower ranks start first. */
export function rankOf({ losses, priority }: JobRecord): number {
  if (losses >= queueLimits.losses - 1) return ranks.lastRun;
  if (losses >= queueLimits.suspectLosses) return ranks.suspect;
  return ranks.firstPriority + queueLimits.priority - priority;
}

/** The key of an error of a job. Errors are numbered from 0. */
export function errorKey({ order }: JobRecord, number: number): Key {
  return queueKeys.error + counterKey(order) + counterKey(number);
}

/** The keys of the errors that a job keeps, oldest first. */
export function errorKeys(job: JobRecord): Key[] {
  const kept = Math.min(job.errors, queueLimits.errorsKept);
  return Array.from({ length: kept }, (_, at) => errorKey(job, job.errors - kept + at));
}

/** The time in the index for a sleeping job that waits for no time. */
export const neverMs: number = Number.MAX_SAFE_INTEGER;

/** In the index of waiting jobs, the numbers from this one on are not ranks, but stand for the lines of keys. */
const firstLine = 3e15;

/** The end of the waiting jobs that have no key. */
export const plainWaitingEnd: Key = indexPrefixes.waiting + counterKey(firstLine);

/** The entries of the waiting jobs of a key. Those of the jobs that hold the key come first. */
export function lineRange({ number }: KeyRecord): { all: Range; holdersEnd: Key } {
  const at = (part: number): Key =>
    indexPrefixes.waiting + counterKey(firstLine + 2 * number + part);
  return { all: { start: at(0), end: at(2) }, holdersEnd: at(1) };
}

/** The key of a waiting job that has a key in the index of waiting jobs. */
export function lineKey({ number }: KeyRecord, id: Key, { holdsKey, order }: JobRecord): Key {
  const part = firstLine + 2 * number + (holdsKey ? 0 : 1);
  return indexPrefixes.waiting + counterKey(part) + counterKey(order) + id;
}

/** The key of a job in the index of its state. A waiting job with a key has a {@link lineKey} instead. */
export function indexKey(id: Key, job: JobRecord): Key {
  const { state, order, atMs } = job;
  if (state === "running") return assignmentKey(job.worker, job.token, id);
  if (state === "sleeping") {
    return (
      indexPrefixes.sleeping + counterKey(job.flow?.wakeAt || neverMs) + counterKey(order) + id
    );
  }
  const time = state === "waiting" ? "" : counterKey(atMs);
  // One write wakes only a batch of the jobs that are due together, so the most urgent jobs must be in the first batch.
  const rank = hasEnded(state) ? "" : counterKey(rankOf(job));
  return indexPrefixes[state] + time + rank + counterKey(order) + id;
}

/** The prefix of the assignments of a worker. They sort by their tokens, and so in the order in which they were made. */
export function assignmentPrefix(worker: number): Key {
  return queueKeys.assignment + counterKey(worker);
}

/** The key of one assignment. */
export function assignmentKey(worker: number, token: number, id: Key): Key {
  return assignmentPrefix(worker) + counterKey(token) + id;
}

/** The id of the job in a key of any index. */
export function idInIndex(key: Key): Key {
  const counters = key.startsWith(indexPrefixes.delayed) ? 3 : 2;
  return key.slice(1 + counters * counterKeyBytes);
}

/** The token in the key of an assignment. */
export function tokenInAssignment(key: Key): number {
  return readCounter(key, 1 + counterKeyBytes);
}

/** Encodes an assignment. */
export function encodeAssignment(assignment: JobAssignment): Uint8Array {
  const { attempt, failures, waitedMs, assignedAt, startBy, isRateLimited, settings, value } =
    assignment;
  return pack(
    [
      attempt,
      failures,
      waitedMs,
      assignedAt,
      startBy,
      Number(isRateLimited),
      Number(assignment.needsReceipt),
      assignment.journal,
      Number(assignment.hasRecords),
    ],
    withTrailing([settings && encodeData(settings), value], [assignment.trace]),
  );
}

/** Decodes an assignment, or returns `undefined` if it was revoked. */
export function decodeAssignment(bytes: Uint8Array): JobAssignment | undefined {
  if (bytes.byteLength === 0) return undefined;
  const next = new Unpacker(bytes);
  return {
    attempt: next.number(),
    failures: next.number(),
    waitedMs: next.number(),
    assignedAt: next.number(),
    startBy: next.number(),
    isRateLimited: next.number() === 1,
    needsReceipt: next.number() === 1,
    journal: next.number(),
    hasRecords: next.number() === 1,
    settings: decodeOptional<JobSettings>(next.bytes()),
    value: next.bytes() ?? nothing,
    trace: next.trailingBytes(),
  };
}

/** Encodes the record of a job. */
export function encodeJob(job: JobRecord): Uint8Array {
  const {
    state,
    priority,
    order,
    addedIn,
    atMs,
    attempt,
    failures,
    losses,
    worker,
    token,
    errors,
    error,
    settings,
    output,
  } = job;
  const flags = Number(priority < 0) + 2 * Number(job.holdsKey);
  return pack(
    [
      jobStates.indexOf(state),
      flags,
      Math.abs(priority),
      order,
      addedIn,
      atMs,
      attempt,
      failures,
      losses,
      worker,
      token,
      errors,
    ],
    withTrailing(
      [error === "" ? null : encodeData(error), settings && encodeData(settings), output],
      [job.trace, job.key === null ? null : bytesOfKey(job.key), job.flow && encodeFlow(job.flow)],
    ),
  );
}

/** Decodes the record of a job. */
export function decodeJob(bytes: Uint8Array): JobRecord {
  const next = new Unpacker(bytes);
  const state = jobStates[next.number()] as JobState; // an index that `encodeJob` has written
  const flags = next.number();
  return {
    state,
    priority: (flags & 1) !== 0 ? -next.number() : next.number(),
    order: next.number(),
    addedIn: next.number(),
    atMs: next.number(),
    attempt: next.number(),
    failures: next.number(),
    losses: next.number(),
    worker: next.number(),
    token: next.number(),
    errors: next.number(),
    error: decodeOptional<string>(next.bytes()) ?? "",
    settings: decodeOptional<JobSettings>(next.bytes()),
    output: next.bytes(),
    trace: next.trailingBytes(),
    key: optionalKey(next.trailingBytes()),
    holdsKey: (flags & 2) !== 0,
    flow: decodeFlow(next.trailingBytes()),
  };
}

const endings = [null, "failed", "cancelled"] as const;

function encodeFlow(flow: Flow): Uint8Array {
  const { journal, records, bytes, sequence, signals, wakeAt, isResuming } = flow;
  return pack([
    journal,
    records,
    bytes,
    sequence,
    signals,
    wakeAt,
    Number(isResuming),
    Number(flow.hasParent),
    Number(flow.hasChildren),
    flow.compensations,
    endings.indexOf(flow.ending),
    Number(flow.hasUndone),
  ]);
}

function decodeFlow(bytes: Uint8Array | null): Flow | null {
  if (bytes === null) return null;
  const next = new Unpacker(bytes);
  return {
    journal: next.number(),
    records: next.number(),
    bytes: next.number(),
    sequence: next.number(),
    signals: next.number(),
    wakeAt: next.number(),
    isResuming: next.number() === 1,
    hasParent: next.number() === 1,
    hasChildren: next.number() === 1,
    compensations: next.number(),
    ending: endings[next.number()] ?? null,
    hasUndone: next.number() === 1,
  };
}

/** Appends the byte strings that most records lack, and leaves out the missing ones at the end. */
function withTrailing(
  strings: (Uint8Array | null)[],
  trailing: readonly (Uint8Array | null)[],
): (Uint8Array | null)[] {
  const last = trailing.findLastIndex((bytes) => bytes !== null);
  for (let at = 0; at <= last; at++) strings.push(trailing[at] ?? null);
  return strings;
}

/** The bytes of a key, to be stored as a value. */
export function bytesOfKey(key: Key): Uint8Array {
  const bytes = new Uint8Array(key.length);
  writeKey(key, bytes, 0);
  return bytes;
}

/** The key that {@link bytesOfKey} has encoded. */
export function keyInBytes(bytes: Uint8Array): Key {
  return readKey(bytes, 0, bytes.length);
}

function optionalKey(bytes: Uint8Array | null): Key | null {
  return bytes && keyInBytes(bytes);
}

/** Encodes the record of a key. */
export function encodeKeyRecord(record: KeyRecord): Uint8Array {
  const { number, waiting, holders, recentStarts, rank, turn, firstStored } = record;
  const numbers = [number, waiting, holders, recentStarts, rank, turn];
  if (firstStored === undefined) return pack(numbers);
  return pack([...numbers, firstStored.rank], [bytesOfKey(firstStored.entry)]);
}

/** Decodes the record of a key. */
export function decodeKeyRecord(bytes: Uint8Array): KeyRecord {
  const next = new Unpacker(bytes);
  const number = next.number();
  const waiting = next.number();
  return {
    number,
    waiting,
    holders: next.number(),
    recentStarts: next.number(),
    rank: next.number(),
    turn: next.number(),
    firstStored:
      waiting === 0
        ? undefined
        : { rank: next.number(), entry: keyInBytes(next.bytes() ?? nothing) },
  };
}

function decodeOptional<Value>(bytes: Uint8Array | null): Value | null {
  return bytes && decodeData<Value>(bytes);
}

/** Encodes the record of a worker. */
export function encodeWorker(worker: WorkerRecord): Uint8Array {
  const { slots, assigned, suspectToken, isReserved, stuck, longStuck, startWithinMs, turnJobs } =
    worker;
  return pack(
    [
      slots,
      assigned,
      suspectToken,
      Number(isReserved),
      stuck,
      longStuck,
      startWithinMs,
      turnJobs,
      worker.unconfirmedBytes,
      worker.awaitedToken,
    ],
    [worker.holder],
  );
}

/** Decodes the record of a worker. */
export function decodeWorker(bytes: Uint8Array): WorkerRecord {
  const next = new Unpacker(bytes);
  return {
    slots: next.number(),
    assigned: next.number(),
    suspectToken: next.number(),
    isReserved: next.number() === 1,
    stuck: next.number(),
    longStuck: next.number(),
    startWithinMs: next.number(),
    turnJobs: next.number(),
    unconfirmedBytes: next.number(),
    awaitedToken: next.number(),
    holder: next.bytes() ?? new Uint8Array(0),
  };
}

/** Encodes the record of the jobs that have begun to wait in the same second. */
export function encodeAge({ jobs, sinceMs }: AgeRecord): Uint8Array {
  return pack([jobs, sinceMs]);
}

/** Decodes the record of the jobs that have begun to wait in the same second. */
export function decodeAge(bytes: Uint8Array): AgeRecord {
  const next = new Unpacker(bytes);
  return { jobs: next.number(), sinceMs: next.number() };
}

/** The bytes that stand for a node in the record of its worker. */
export function holderOf(peer: string): Uint8Array {
  return encodeUtf8(leasePrefix(peer));
}

/** @throws `NOT_ALLOWED` if a worker is registered, and runs on another node than `peer`. */
export function checkWorker(table: ReadonlyTable, worker: number, peer: string): void {
  const entry = table.get(queueKeys.worker + counterKey(worker));
  if (entry === undefined || equalBytes(decodeWorker(entry.value).holder, holderOf(peer))) return;
  throw new MosaikError("NOT_ALLOWED", `the worker ${worker} belongs to another node`);
}

/** The job that a run holds. @throws `LEASE_LOST` if it no longer does, and `NOT_ALLOWED` for the run of another node. */
export function heldJob(
  table: ReadonlyTable,
  { id, token }: { readonly id: Key; readonly token: number },
  peer: string,
): JobRecord {
  const entry = table.get(queueKeys.job + id);
  const job = entry && decodeJob(entry.value);
  if (job?.state !== "running" || job.token !== token) {
    throw new MosaikError("LEASE_LOST", "this run no longer holds its job, so nothing was written");
  }
  checkWorker(table, job.worker, peer);
  return job;
}

/** Encodes the head of a queue. */
export function encodeQueueHead(head: QueueHead): Uint8Array {
  const { counts, workers, lastWorker, stuck, longStuck, recentStarts, wakeAt, rules } = head;
  const { waiting, delayed, running, sleeping, completed, failed, cancelled } = counts;
  const numbers = [
    waiting,
    delayed,
    running,
    sleeping,
    completed,
    failed,
    cancelled,
    workers,
    lastWorker,
    stuck,
    longStuck,
    recentStarts,
    wakeAt,
    head.keys.waiting,
    head.keys.turns,
    head.keys.plainTurn,
    head.keys.recentStarts,
    Number(rules !== undefined),
  ];
  if (rules !== undefined) {
    numbers.push(rules.retainJobs, rules.retainMs, rules.retainFailedJobs, rules.retainFailedMs);
    numbers.push(rules.rateJobs, rules.rateMs, rules.concurrency);
    numbers.push(rules.keyConcurrency, rules.keyRateJobs, rules.keyRateMs);
  }
  return pack(numbers);
}

/** The head of a queue that has none yet: it has a 0 for each number, and some to spare. */
const emptyHead = new Uint8Array(32);

/** Reads the head of a queue. The result is a copy that the caller may change. */
export function readQueueHead(table: ReadonlyTable): QueueHead {
  const next = new Unpacker(table.get(queueKeys.head)?.value ?? emptyHead);
  return {
    counts: {
      waiting: next.number(),
      delayed: next.number(),
      running: next.number(),
      sleeping: next.number(),
      completed: next.number(),
      failed: next.number(),
      cancelled: next.number(),
    },
    workers: next.number(),
    lastWorker: next.number(),
    stuck: next.number(),
    longStuck: next.number(),
    recentStarts: next.number(),
    wakeAt: next.number(),
    keys: {
      waiting: next.number(),
      turns: next.number(),
      plainTurn: next.number(),
      recentStarts: next.number(),
    },
    rules: next.number() === 1 ? unpackRules(next) : undefined,
  };
}

function unpackRules(next: Unpacker): QueueRules {
  return {
    retainJobs: next.number(),
    retainMs: next.number(),
    retainFailedJobs: next.number(),
    retainFailedMs: next.number(),
    rateJobs: next.number(),
    rateMs: next.number(),
    concurrency: next.number(),
    keyConcurrency: next.number(),
    keyRateJobs: next.number(),
    keyRateMs: next.number(),
  };
}

/** Decodes the entry of the mode. A queue without that entry is running. */
export function decodeMode(bytes: Uint8Array | undefined): QueueMode {
  return bytes === undefined ? "running" : decodeData<QueueMode>(bytes);
}

/** Reads the errors that a job keeps, oldest first. */
export function readErrors(table: ReadonlyTable, job: JobRecord): JobError[] {
  return errorKeys(job).flatMap((key) => {
    const entry = table.get(key);
    return entry ? [decodeData<JobError>(entry.value)] : [];
  });
}

/** Reads the status of a queue at a time. Its cost does not depend on the size of the queue. */
export function readQueueStatus(table: ReadonlyTable, now: number): QueueStatus {
  const { counts, workers, stuck } = readQueueHead(table);
  const mode = decodeMode(table.get(queueKeys.mode)?.value);
  const [oldest] = take(table, prefixRange(queueKeys.age), 1);
  const oldestWaitingMs = oldest ? Math.max(0, now - decodeAge(oldest[1].value).sinceMs) : 0;
  return { mode, workers, counts, stuck, oldestWaitingMs };
}
