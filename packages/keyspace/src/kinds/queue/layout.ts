/**
 * How a queue is stored in its table. Numbers in keys are counter keys, and ids are encoded keys.
 *
 * | key | value |
 * |---|---|
 * | `h` | the {@link QueueHead} |
 * | `sm` | the mode, unless it is `running` |
 * | `sj` id | the {@link JobRecord}; watchers follow the prefix `s` |
 * | `v` id | the value of the job, which is written once |
 * | `w` rank, order, id | nothing: the index of waiting jobs |
 * | `d`, `c` or `f` time, order, id | nothing: the indexes of delayed, completed and failed jobs |
 * | `a` worker, token, id | an {@link JobAssignment}, or nothing if it was revoked; each worker follows its own prefix |
 * | `k` worker | the {@link WorkerRecord} |
 * | `o` worker | nothing: the index of workers with a free slot |
 * | `l` lease id | the number of the worker that holds the lease |
 * | `r` time | the number of jobs that started then, while they count against the rate limit |
 * | `t` | nothing: it expires when the queue next has something to do |
 *
 * @module
 */
import {
  counterKey,
  counterKeyBytes,
  type Key,
  type ReadonlyTable,
  readCounter,
} from "../../table.ts";
import { decodeData, encodeData } from "../../wire.ts";
import { queueLimits } from "./limits.ts";

/**
 * The state of a job.
 *
 * - `waiting`: it starts as soon as a worker has a free slot.
 * - `delayed`: it waits for its start time, or for its next attempt.
 * - `running`: a worker has it.
 * - `completed`: its handler has returned.
 * - `failed`: it is a dead letter, and stays until it is retried or removed.
 */
export type JobState = "waiting" | "delayed" | "running" | "completed" | "failed";

/** All states of a job. */
export const jobStates: readonly ["waiting", "delayed", "running", "completed", "failed"] = [
  "waiting",
  "delayed",
  "running",
  "completed",
  "failed",
];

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
}

/** The rules that hold for a queue as a whole. Workers store them, because data nodes have no definitions. */
export interface QueueRules {
  readonly retainJobs: number;
  readonly retainMs: number;
  /** The most jobs that start within `rateMs`; 0 if there is no limit. */
  readonly rateJobs: number;
  readonly rateMs: number;
}

/** The counters and rules of a queue. */
export interface QueueHead {
  readonly counts: Record<JobState, number>;
  workers: number;
  /** The worker that was given a job last. Workers take turns. */
  lastWorker: number;
  /** The sum of the entries that count starts against the rate limit. */
  recentStarts: number;
  /** When the timer expires; 0 if it is not set. */
  wakeAt: number;
  /** `undefined` until the first worker has joined. */
  rules: QueueRules | undefined;
}

/** What changes about a job. Its value is stored apart. */
export interface JobRecord {
  readonly state: JobState;
  readonly priority: number;
  /** Its place among all jobs that were ever added. */
  readonly order: number;
  /** The version of the write that added it. It tells apart jobs that have used the same id. */
  readonly addedIn: number;
  /** When it entered its state; for a delayed job, when it is due. */
  readonly atMs: number;
  readonly attempt: number;
  readonly failures: number;
  readonly losses: number;
  /** The worker and the token of its latest run; 0 if there was none, or if that run has reported its end. */
  readonly worker: number;
  readonly token: number;
  readonly error: string;
  /** The result of a completed job, or the progress of a running one. */
  readonly output: Uint8Array | null;
}

/** A worker. Its number is the version of the write in which it joined. */
export interface WorkerRecord {
  /** The number of assignments that it wants at a time. */
  slots: number;
  /** The number of its assignments, including revoked ones. */
  assigned: number;
  /** The token of the suspect job that it runs; 0 if there is none. */
  suspectToken: number;
}

/** What a worker needs to run a job. */
export interface JobAssignment {
  readonly attempt: number;
  readonly failures: number;
  readonly value: Uint8Array;
}

/** The keys and key prefixes of a queue. */
export const queueKeys = {
  head: "h",
  watched: "s",
  mode: "sm",
  job: "sj",
  value: "v",
  assignment: "a",
  worker: "k",
  freeWorker: "o",
  lease: "l",
  starts: "r",
  timer: "t",
} as const;

/** The prefix of the index of each state. The assignments are the index of running jobs. */
export const indexPrefixes: Readonly<Record<JobState, Key>> = {
  waiting: "w",
  delayed: "d",
  running: queueKeys.assignment,
  completed: "c",
  failed: "f",
};

/** The value of the entries that consist of their key alone. */
export const nothing: Uint8Array = new Uint8Array(0);

/** The first key of the waiting jobs that are not suspects. */
export const firstUnsuspectedKey: Key = indexPrefixes.waiting + counterKey(1);

/** Whether a job has lost so many runs that it may be what kills its workers. */
export function isSuspectJob({ losses }: JobRecord): boolean {
  return losses >= queueLimits.suspectLosses;
}

/** The key of a job in the index of its state. */
export function indexKey(id: Key, job: JobRecord): Key {
  const { state, priority, order, atMs } = job;
  if (state === "running") return assignmentKey(job.worker, job.token, id);
  let rank = atMs;
  if (state === "waiting") rank = isSuspectJob(job) ? 0 : 1 + queueLimits.priority - priority;
  return indexPrefixes[state] + counterKey(rank) + counterKey(order) + id;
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
  return key.slice(1 + 2 * counterKeyBytes);
}

/** The token in the key of an assignment. */
export function tokenInAssignment(key: Key): number {
  return readCounter(key, 1 + counterKeyBytes);
}

/** Encodes an assignment. */
export function encodeAssignment({ attempt, failures, value }: JobAssignment): Uint8Array {
  return encodeData([attempt, failures, value]);
}

/** Decodes an assignment, or returns `undefined` if it was revoked. */
export function decodeAssignment(bytes: Uint8Array): JobAssignment | undefined {
  if (bytes.byteLength === 0) return undefined;
  const [attempt, failures, value] = decodeData<[number, number, Uint8Array]>(bytes);
  return { attempt, failures, value };
}

type PackedJob = [
  state: number,
  priority: number,
  order: number,
  addedIn: number,
  atMs: number,
  attempt: number,
  failures: number,
  losses: number,
  worker: number,
  token: number,
  error: string,
  output: Uint8Array | null,
];

/** Encodes the record of a job. */
export function encodeJob(job: JobRecord): Uint8Array {
  const packed: PackedJob = [
    jobStates.indexOf(job.state),
    job.priority,
    job.order,
    job.addedIn,
    job.atMs,
    job.attempt,
    job.failures,
    job.losses,
    job.worker,
    job.token,
    job.error,
    job.output,
  ];
  return encodeData(packed);
}

/** Decodes the record of a job. */
export function decodeJob(bytes: Uint8Array): JobRecord {
  const [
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
    error,
    output,
  ] = decodeData<PackedJob>(bytes);
  return {
    state: jobStates[state] as JobState, // an index that `encodeJob` has written
    priority,
    order,
    addedIn,
    atMs,
    attempt,
    failures,
    losses,
    worker,
    token,
    error,
    output,
  };
}

/** Encodes the record of a worker. */
export function encodeWorker({ slots, assigned, suspectToken }: WorkerRecord): Uint8Array {
  return encodeData([slots, assigned, suspectToken]);
}

/** Decodes the record of a worker. */
export function decodeWorker(bytes: Uint8Array): WorkerRecord {
  const [slots, assigned, suspectToken] = decodeData<[number, number, number]>(bytes);
  return { slots, assigned, suspectToken };
}

type PackedHead = [
  counts: [waiting: number, delayed: number, running: number, completed: number, failed: number],
  workers: number,
  lastWorker: number,
  recentStarts: number,
  wakeAt: number,
  rules: [retainJobs: number, retainMs: number, rateJobs: number, rateMs: number] | null,
];

const emptyHead: PackedHead = [[0, 0, 0, 0, 0], 0, 0, 0, 0, null];

/** Encodes the head of a queue. */
export function encodeQueueHead(head: QueueHead): Uint8Array {
  const { counts, rules } = head;
  const packed: PackedHead = [
    [counts.waiting, counts.delayed, counts.running, counts.completed, counts.failed],
    head.workers,
    head.lastWorker,
    head.recentStarts,
    head.wakeAt,
    rules ? [rules.retainJobs, rules.retainMs, rules.rateJobs, rules.rateMs] : null,
  ];
  return encodeData(packed);
}

/** Reads the head of a queue. The result is a copy that the caller may change. */
export function readQueueHead(table: ReadonlyTable): QueueHead {
  const entry = table.get(queueKeys.head);
  const [counts, workers, lastWorker, recentStarts, wakeAt, rules] = entry
    ? decodeData<PackedHead>(entry.value)
    : emptyHead;
  const [waiting, delayed, running, completed, failed] = counts;
  return {
    counts: { waiting, delayed, running, completed, failed },
    workers,
    lastWorker,
    recentStarts,
    wakeAt,
    rules: rules
      ? { retainJobs: rules[0], retainMs: rules[1], rateJobs: rules[2], rateMs: rules[3] }
      : undefined,
  };
}

/** Decodes the entry of the mode. A queue without that entry is running. */
export function decodeMode(bytes: Uint8Array | undefined): QueueMode {
  return bytes === undefined ? "running" : decodeData<QueueMode>(bytes);
}

/** Reads the status of a queue, in constant time. */
export function readQueueStatus(table: ReadonlyTable): QueueStatus {
  const { counts, workers } = readQueueHead(table);
  return { mode: decodeMode(table.get(queueKeys.mode)?.value), workers, counts };
}
