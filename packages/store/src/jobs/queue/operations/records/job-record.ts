import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import { keyLayout } from "../../../../engine/operation.ts";
import { notUndoneText } from "../../../../engine/stored-texts.ts";
import type { Entry, Key, ReadonlyTable } from "../../../../engine/table.ts";
import type { Change } from "../../../../engine/wire.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { type Fingerprint, fingerprintLayout } from "../../../../items/fingerprints.ts";
import { queueLimits } from "../limits.ts";
import { type EventFacts, eventFactsLayout } from "./feed-record.ts";
import { durationLayout, errorTextLayout, priorityLayout, reasonLayout } from "./fields.ts";
import { isOutputKey, queueKeys, valueKey } from "./queue-keys.ts";

/**
 * The state of a job.
 *
 * - `waiting`: it starts as soon as a worker has a free slot.
 * - `delayed`: it waits for its start time, or for its next attempt.
 * - `running`: a worker has it.
 * - `sleeping`: its handler waits for a time, a signal or a child. It holds no worker.
 * - `declined`: no worker that has had it could run it, for example because of its schema. It waits for one that can.
 * - `completed`: its handler has returned.
 * - `failed`: it is a dead letter, and runs again only if it is retried.
 * - `cancelled`: it was cancelled, and runs again only if it is retried.
 *
 * A running job goes straight back to `waiting` if its worker is lost, closes or gives it back, if its backoff or
 * wait is already over, or if it is postponed with `pauseQueue`. A waiting job completes if a lost run reports its
 * result before another run has started. A workflow with steps to undo waits and runs again before it is `failed` or
 * `cancelled`.
 */
export type JobState =
  | "waiting"
  | "delayed"
  | "running"
  | "sleeping"
  | "declined"
  | "completed"
  | "failed"
  | "cancelled";

/** All states of a job. */
export const jobStates = [
  "waiting",
  "delayed",
  "running",
  "sleeping",
  "declined",
  "completed",
  "failed",
  "cancelled",
] as const;

/** The states of jobs that have ended, to which the retention applies. */
export const endStates = ["completed", "failed", "cancelled"] as const;

/** The state of a job that has ended. */
export type EndState = (typeof endStates)[number];

/** Whether a job has ended, and will not run unless it is retried. */
export function hasEnded(state: JobState): state is EndState {
  return state === "completed" || state === "failed" || state === "cancelled";
}

/** The settings that one job has in place of those of its worker's definition. */
export interface JobSettings {
  readonly attempts?: number | undefined;
  readonly backoffMs?: number | undefined;
  readonly maxBackoffMs?: number | undefined;
  readonly timeoutMs?: number | undefined;
  readonly interrupted?: "retry" | "fail" | undefined;
  /**
   * The time for which a schedule has added the job. No client can set it. The job of an event has a count here instead;
   * see consumer-groups/operations/event-settings.ts.
   */
  readonly scheduledMs?: number | undefined;
  /** The event that the job stands for, if its queue is a consumer group. No client can set it either. */
  readonly event?: EventFacts | undefined;
}

/** How long a job may take in all, and the time at which that is over. */
export interface JobDeadline {
  readonly ms: number;
  readonly atMs: number;
}

/** What a handler has passed to `run.progress`, and how far it had come in its step log; see worker/run-progress.ts. */
export interface JobProgress {
  readonly value: Uint8Array;
  readonly sequence: number;
}

/** The layout of a {@link JobProgress}. */
export const jobProgressLayout: Layout<JobProgress> = layout.struct({
  value: layout.bytes(queueLimits.progressBytes),
  sequence: counterLayout,
});

/** The attempt of a job or step that follows a failure. */
export interface PendingRetry {
  /** The worker of the previous attempt, if that worker had failed several times in a row. */
  readonly avoids: number | null;
  /** Whether it is the last attempt, and has not used up its wait for another worker. */
  readonly mayWait: boolean;
}

/** The layout of a {@link PendingRetry}. */
export const pendingRetryLayout: Layout<PendingRetry> = layout.struct({
  avoids: layout.nullable(counterLayout),
  mayWait: layout.flag,
});

/** A job as it is stored. */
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
  /** When it was added. */
  readonly addedAtMs: number;
  /** The version of the write that has given it a successor; 0 if it has none. */
  readonly successorIn: number;
  /** The time beyond which its replacements must not delay its first start; 0 if there is none. */
  readonly dueByMs: number;
  /** The name that no new job can have until this job has ended, encoded like an id. */
  readonly unique: Key | null;
  /** When it entered its state; for a delayed job, when it is due. */
  readonly atMs: number;
  readonly attempt: number;
  /**
   * Whether its next run continues the same attempt, for example because its last run was suspended or given back. A
   * running job has it only while its worker has yet to confirm the start.
   */
  readonly isResuming: boolean;
  /** Whether it is a dead letter because of `interrupted: "fail"`. */
  readonly isInterrupted?: boolean | undefined;
  readonly failures: number;
  readonly losses: number;
  /** The number of its runs that a `RetryLaterError` has ended at no cost. */
  readonly postponements: number;
  /** The shortest lease under which it should run, because a shorter lease has expired; 0 if none has. */
  readonly leaseMs: number;
  /** The worker and the token of its latest run; 0 if there was none, or if that run has ended without being suspended. */
  readonly worker: number;
  readonly token: number;
  /** When its present attempt began, and the worker that has run it last. The time is 0 if that attempt is stored. */
  readonly startedMs: number;
  readonly ranOn: number;
  /** It is set if its next run retries the job or a step. It outlasts the assignment, which may be given back. */
  readonly retry: PendingRetry | null;
  /** Until when this waiting job is set aside for another worker; see retrying.ts. */
  readonly asideUntil?: number | undefined;
  /** Whether its parked run was asked to leave a retry to another worker. It then goes before all priorities, as that run did. */
  readonly isHandedOver?: boolean | undefined;
  /** Whether any worker has ever declined it. */
  readonly wasDeclined?: boolean | undefined;
  /** The last error. */
  readonly error: string;
  /** The numbers of the attempts and of the pages of its log that were ever stored. */
  readonly storedAttempts: number;
  readonly logPages: number;
  /** The number of its runs that a shutdown has aborted without failing the job. */
  readonly abortedRuns?: number | undefined;
  /** The number of its group among the dead letters; 0 if it is in none. */
  readonly failureGroup: number;
  readonly settings: JobSettings | null;
  readonly deadline: JobDeadline | null;
  /** The result of a completed job; `separate` if it has an entry of its own. */
  readonly output: Uint8Array | "separate" | null;
  readonly progress: JobProgress | null;
  /** The trace context of the code that added it. */
  readonly trace: Uint8Array | null;
  /** Its key, encoded like an id. */
  readonly key: Key | null;
  /** Whether it has a key, and has started since it was added or retried. It then holds the key until it ends. */
  readonly holdsKey: boolean;
  /** It is set while the job is declined, and while it runs on a worker to which it was then offered. */
  readonly decline: Decline | null;
  /** It is missing until the job has a step, a wait or a signal. */
  readonly flow: Flow | null;
  /** What a duplicate is compared with. Only jobs whose producer has chosen their id pay for it; the others are compared by value. */
  readonly fingerprint: Fingerprint | null;
  /** Its value; `null` if that is large, and has an entry of its own. */
  readonly value: Uint8Array | null;
}

/** The record of a job with its output, however large that is. */
export interface JobWithOutput extends JobRecord {
  readonly output: Uint8Array | null;
}

/** Who has declined a job, and why. */
interface Decline {
  /** The latest reason. */
  readonly reason: string;
  /** The time of the first decline, and the version of the latest. */
  readonly sinceMs: number;
  readonly version: number;
  /** The numbers of the workers, in rising order. */
  readonly workers: readonly number[];
}

/** What a job with steps knows about its step log. */
export interface Flow {
  /** The number under which its entries are stored. It is the order of the job. */
  readonly stepLog: number;
  /** The number of its steps and waits, and the bytes that count against its limit. */
  readonly records: number;
  readonly bytes: number;
  /** The worker that has stored all of its steps and waits; 0 if there were several, so that a deploy may lie between them. */
  readonly recordedBy: number;
  /** The number that its next record gets. */
  readonly nextNumber: number;
  /** The sequence of its latest outcome. */
  readonly sequence: number;
  /** The number under which its unreceived signals are stored; 0 until it has had one. A replacement takes it over. */
  readonly inbox: number;
  /** The size of the records that hold a signal, received or not. They do not count among `bytes`. */
  readonly signalBytes: number;
  /** The number of signals that no wait has received, and their share of `signalBytes`. */
  readonly signals: number;
  readonly inboxBytes: number;
  /** How many of them have come from `signalOrAdd`, whose callers were told that a job would get them. */
  readonly owedSignals: number;
  /** Whether it was started for such signals that its predecessor had left, and has not received any signal yet. */
  readonly mustReceive: boolean;
  /** While the job is sleeping, the time at which it wakes; 0 if only an event can wake it. */
  readonly wakeAt: number;
  /** Whether it is the child of another job, and whether it has started children. */
  readonly hasParent: boolean;
  readonly hasChildren: boolean;
  /** The number of its steps that have a compensation and have not failed. */
  readonly compensations: number;
  /** The state that it gets once its steps are undone; `null` unless that has begun and has not succeeded yet. */
  readonly ending: "failed" | "cancelled" | null;
  /** Whether a compensation has been recorded. */
  readonly hasUndone: boolean;
  /** Whether it has become a dead letter without undoing its steps or cancelling its children, and was not retried since. */
  readonly skipsCompensation: boolean;
  /** Whether the handler of its suspended run is still in the memory of its worker, where the job has to continue. */
  readonly isParked: boolean;
  /** Whether that handler holds a lock. */
  readonly holdsLock: boolean;
  /** A step has completed, or a wait has received a signal, that began after the outcomes up to this sequence, so a retry keeps the failures among them. */
  readonly movedOnAfter: number;
  /** Its sequence when it was last retried. The next run gives the failures since `movedOnAfter` new attempts. */
  readonly retriedAfter: number;
  /** The number of its restarts. */
  readonly generation: number;
  /** While a restart is under way, the number of the first record that it discards. */
  readonly restartFrom: number | null;
  /** The number of lines that its handler had logged outside its steps when it was last suspended. */
  readonly loggedLines: number;
}

/** Whether a job sleeps, or waits to continue, while its handler is in the memory of its last worker. */
export function isParked({ state, flow, token }: JobRecord): boolean {
  return flow?.isParked === true && token !== 0 && state !== "running";
}

/**
 * The fields of a running job whose run is not to count as an attempt. The next run continues the attempt of a job with
 * steps, even if it is the run that undoes them. For any other job, the attempt has not begun.
 */
export function withoutAttempt(
  job: JobRecord,
): Pick<JobRecord, "attempt" | "isResuming" | "startedMs"> {
  const isResuming = job.flow !== null && job.flow.records > 0;
  return isResuming
    ? { attempt: job.attempt, isResuming, startedMs: job.startedMs }
    : { attempt: job.attempt - 1, isResuming, startedMs: 0 };
}

/** The fields of a job that no run may report on. */
export const withoutRun = { worker: 0, token: 0, output: null } as const;

/** The layout of a {@link JobState}. */
export const jobStateLayout: Layout<JobState> = layout.oneOf(jobStates);

/** The layout of {@link JobSettings}. */
export const jobSettingsLayout: Layout<JobSettings> = layout.struct({
  attempts: layout.optional(layout.uint(1)),
  backoffMs: layout.optional(durationLayout),
  maxBackoffMs: layout.optional(durationLayout),
  timeoutMs: layout.optional(layout.uint(1, queueLimits.timeoutMs)),
  scheduledMs: layout.optional(counterLayout),
  event: layout.optional(eventFactsLayout),
  interrupted: layout.optional(layout.oneOf(["retry", "fail"])),
});

const flowLayout: Layout<Flow> = layout.struct({
  stepLog: counterLayout,
  records: counterLayout,
  bytes: counterLayout,
  recordedBy: counterLayout,
  nextNumber: counterLayout,
  sequence: counterLayout,
  inbox: counterLayout,
  signals: counterLayout,
  signalBytes: counterLayout,
  inboxBytes: counterLayout,
  owedSignals: counterLayout,
  mustReceive: layout.flag,
  wakeAt: counterLayout,
  hasParent: layout.flag,
  hasChildren: layout.flag,
  compensations: counterLayout,
  ending: layout.oneOf([null, "failed", "cancelled"]),
  hasUndone: layout.flag,
  skipsCompensation: layout.flag,
  isParked: layout.flag,
  holdsLock: layout.flag,
  movedOnAfter: counterLayout,
  retriedAfter: counterLayout,
  generation: counterLayout,
  restartFrom: layout.nullable(counterLayout),
  loggedLines: counterLayout,
});

const declineLayout: Layout<Decline> = layout.struct({
  reason: reasonLayout,
  sinceMs: counterLayout,
  version: counterLayout,
  workers: layout.list(counterLayout, queueLimits.decliners),
});

const jobFields = {
  state: jobStateLayout,
  priority: priorityLayout,
  order: layout.uint64,
  addedIn: layout.uint64,
  addedAtMs: layout.uint64,
  successorIn: counterLayout,
  dueByMs: counterLayout,
  unique: layout.nullable(keyLayout),
  atMs: layout.uint64,
  attempt: counterLayout,
  isResuming: layout.flag,
  isInterrupted: layout.optional(layout.flag),
  failures: counterLayout,
  losses: counterLayout,
  postponements: counterLayout,
  leaseMs: counterLayout,
  worker: counterLayout,
  token: counterLayout,
  startedMs: counterLayout,
  ranOn: counterLayout,
  retry: layout.nullable(pendingRetryLayout),
  asideUntil: layout.optional(counterLayout),
  isHandedOver: layout.optional(layout.flag),
  wasDeclined: layout.optional(layout.flag),
  error: errorTextLayout,
  storedAttempts: counterLayout,
  logPages: counterLayout,
  abortedRuns: layout.optional(counterLayout),
  failureGroup: counterLayout,
  settings: layout.nullable(jobSettingsLayout),
  deadline: layout.nullable(layout.struct({ ms: durationLayout, atMs: counterLayout })),
  output: layout.nullable(layout.bytes()),
  progress: layout.nullable(jobProgressLayout),
  trace: layout.nullable(layout.bytes()),
  key: layout.nullable(keyLayout),
  holdsKey: layout.flag,
  decline: layout.nullable(declineLayout),
  flow: layout.nullable(flowLayout),
  fingerprint: layout.nullable(fingerprintLayout),
  value: layout.nullable(layout.bytes()),
};

/** The layout of a {@link JobWithOutput}. */
export const jobWithOutputLayout: Layout<JobWithOutput> = layout.struct(jobFields);

/** The layout of a {@link JobRecord}. */
export const jobLayout: Layout<JobRecord> = layout.struct({
  ...jobFields,
  output: layout.nullable(
    layout.either(layout.oneOf(["separate"]), layout.bytes(), (output) => output === "separate"),
  ),
});

/** Decodes the record of a job. */
export function decodeJob(bytes: Uint8Array): JobRecord {
  return layout.decode(jobLayout, bytes);
}

/** Decodes a record that a watcher has seen after the change `previous`. Returns `undefined` if its output is missing. */
export function decodeWatchedJob(
  bytes: Uint8Array,
  previous: Change | undefined,
): JobWithOutput | undefined {
  const job = decodeJob(bytes);
  if (job.output !== "separate") return { ...job, output: job.output };
  if (previous?.kind !== "put" || !isOutputKey(previous.key)) return undefined;
  return { ...job, output: previous.entry.value };
}

/** Finds the entry with the record of a job. */
export function findJob(table: ReadonlyTable, id: Key): Entry | undefined {
  // With a malformed id, a worker could pass off its output as a record.
  return isOutputKey(id) ? undefined : table.get(queueKeys.job + id);
}

/** Reads the record of a job, if there is such a job. */
export function readJobRecord(table: ReadonlyTable, id: Key): JobRecord | undefined {
  const entry = findJob(table, id);
  return entry && decodeJob(entry.value);
}

/** Reads the value of a job, wherever it is stored. */
export function readJobValue(table: ReadonlyTable, job: JobRecord): Uint8Array {
  return findJobValue(table, job).value;
}

/** Finds the value of a job as an entry, so that a large one is not loaded yet. */
export function findJobValue(table: ReadonlyTable, job: JobRecord): Entry {
  if (job.value !== null) return { value: job.value, version: job.addedIn, expiresAt: 0 };
  const entry = table.get(valueKey(job));
  invariant(entry !== undefined, "every job has a value");
  return entry;
}

/** True if a job has failed for good or was cancelled, and has not finished undoing its steps. */
export function isCompensating({ state, flow }: JobRecord): boolean {
  return flow !== null && flow.ending !== null && !hasEnded(state);
}

/** True if the steps of a job were undone, so that it can start over, but cannot continue. */
export function wasUndone({ flow }: JobRecord): boolean {
  return flow !== null && flow.ending === null && flow.hasUndone;
}

/** Whether a job that has ended still has steps to undo, because its compensations have failed or have never run. */
export function hasStepsInEffect({ flow }: JobRecord): boolean {
  return (
    flow !== null && (flow.ending !== null || (flow.skipsCompensation && flow.compensations > 0))
  );
}

/** Whether a job has lost steps that a retry would have to build on. */
export function mustRestart(job: JobRecord | undefined): boolean {
  if (job?.flow == null || !hasEnded(job.state)) return false;
  return wasUndone(job) || job.flow.restartFrom !== null;
}

/** Adds to the last error of a job what an operator must know about the work that it leaves unfinished. */
export function finalError(job: JobRecord, error: string): string {
  return isCompensating(job) ? notUndoneText(error) : error;
}
