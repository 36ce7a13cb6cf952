/**
 * How the step log of a job is stored. All keys begin with `J` and the number of the step log, so that they are removed
 * together.
 *
 * | rest of the key | value |
 * |---|---|
 * | `s` name | the {@link StepRecord} of a step or a wait |
 * | `s` arrival | the {@link StepRecord} of a signal that was dropped |
 * | `o` sequence | the name of the record that has this sequence, so that a run can read only what is new; see {@link unindexedOutcomes} |
 * | `t` time, name | nothing: the index of the records that wait for a time |
 * | `e` number, name | a {@link StepRecord} that a restart has discarded |
 * | `c` | why the job is undoing its steps; see compensation.ts |
 *
 * The signals that no wait has received are in the job's inbox. It is stored like a step log, under a number of its own, so
 * that the next job with the id can take it over without copying it.
 *
 * | rest of the key | value |
 * |---|---|
 * | `s` arrival | the {@link StepRecord} of a signal |
 * | `n` | the `NewJob` of the latest `signalOrAdd`; see leftovers.ts |
 *
 * @module
 */

import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import { encodeKey } from "../../../engine/encoding/key-format.ts";
import { keyLayout } from "../../../engine/operation.ts";
import {
  counterKey,
  counterKeyBytes,
  type Key,
  prefixRange,
  type ReadonlyTable,
} from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { errorTextLayout } from "../../queue/operations/records/fields.ts";
import {
  type JobRecord,
  type PendingRetry,
  pendingRetryLayout,
} from "../../queue/operations/records/job-record.ts";
import { queueKeys } from "../../queue/operations/records/queue-keys.ts";

/** What a record of a step log stands for. */
export type StepKind = "step" | "sleep" | "signal" | "child" | "compensation";

/** All kinds of records. */
export const stepKinds: readonly StepKind[] = ["step", "sleep", "signal", "child", "compensation"];

/**
 * The state of a record. A step that is `waiting` has failed and has attempts left, or has a compensation and has begun.
 * It is listed as `abandoned` once its job has ended, and so is a wait. A signal that no wait has taken is `unreceived`,
 * or `failed` if it was dropped.
 */
export type StepState =
  | "waiting"
  | "completed"
  | "failed"
  | "timed-out"
  | "abandoned"
  | "unreceived";

/** The states in which records are stored. */
const stepStates: readonly StepState[] = [
  "waiting",
  "completed",
  "failed",
  "timed-out",
  "unreceived",
];

/** A step or a wait of a job, or a signal that it has not received. */
export interface StepRecord {
  readonly kind: StepKind;
  readonly state: StepState;
  /** Its place in the order in which the records of its job were first stored. */
  readonly number: number;
  /**
   * Its position in the order in which the job's records have ended, starting at 1; 0 while it waits. A step also gets
   * a sequence when its next attempt is due. Every run sees the outcomes in this order, so a race always has the same
   * winner. A wait for a signal takes the sequence of its winner or, if that is higher, of the last outcome delivered
   * before the wait began.
   */
  readonly sequence: number;
  readonly startedAt: number;
  /** 0 while it waits. */
  readonly endedAt: number;
  /** When a sleep ends, a wait times out, or the next attempt of a step is due; 0 if there is no such time. */
  readonly dueAt: number;
  /**
   * The attempts of a step that have ended. For a child it is 1, or 0 if the next run is to start it again.
   */
  readonly attempts: number;
  /** How often a step has asked to be retried later, which costs it no attempt. */
  readonly postponements: number;
  /** It is set after a failed attempt, and passes to the job when the backoff ends. */
  readonly retry?: PendingRetry | undefined;
  /** The number of restarts of the job before this record was first stored. It is a part of the idempotency key. */
  readonly generation: number;
  readonly hasCompensation: boolean;
  /** The sequence that its signal got when it arrived; 0 if it has none. */
  readonly arrival: number;
  /** Whether a step with a compensation may have had an effect, although it has no result to undo. */
  readonly isInDoubt: boolean;
  /** Whether the sender of a signal has validated it. */
  readonly isVerified: boolean;
  /** Whether its signal has come from `signalOrAdd`. */
  readonly isOwed: boolean;
  /** Whether the error that has ended the job leads back to this failure. */
  readonly wasThrown: boolean;
  /** The result of a step, the value of a signal, or the encoded error of a failed step or a refused child. */
  readonly output: Uint8Array | null;
  /** The last error. */
  readonly error: string;
  /** The encoded child that it waits for, or that has won its race. */
  readonly target: Uint8Array | null;
  /** The names of the signals that it waits for, or the name of the signal that it holds. */
  readonly signals: readonly string[];
}

const sections = {
  step: "s",
  outcome: "o",
  timer: "t",
  earlier: "e",
  cause: "c",
  next: "n",
} as const;

/** The prefix of all entries of a step log. */
export function stepLogPrefix(stepLog: number): Key {
  return queueKeys.stepLog + counterKey(stepLog);
}

/** The prefix of one section of a step log. */
export function sectionPrefix(stepLog: number, section: keyof typeof sections): Key {
  return stepLogPrefix(stepLog) + sections[section];
}

/** The name of the record of a signal that no wait has received. It is a number, so no step can have it. */
export function signalKey(arrival: number): Key {
  return encodeKey(arrival);
}

/** The layout of a {@link StepRecord}. */
export const stepLayout: Layout<StepRecord> = layout.struct({
  kind: layout.oneOf(stepKinds),
  state: layout.oneOf(stepStates),
  number: counterLayout,
  sequence: counterLayout,
  startedAt: counterLayout,
  endedAt: counterLayout,
  dueAt: counterLayout,
  attempts: counterLayout,
  postponements: counterLayout,
  retry: layout.optional(pendingRetryLayout),
  generation: counterLayout,
  hasCompensation: layout.flag,
  isInDoubt: layout.flag,
  isVerified: layout.flag,
  isOwed: layout.flag,
  wasThrown: layout.flag,
  arrival: counterLayout,
  output: layout.nullable(layout.bytes()),
  error: errorTextLayout,
  target: layout.nullable(layout.bytes()),
  signals: layout.list(layout.text()),
});

/** The record of a job with an encoded name. */
export function readStepRecord(
  table: ReadonlyTable,
  { flow }: JobRecord,
  name: Key,
): StepRecord | undefined {
  if (flow === null) return undefined;
  const entry =
    table.get(sectionPrefix(flow.stepLog, "step") + name) ??
    (flow.signals > 0 ? table.get(sectionPrefix(flow.inbox, "step") + name) : undefined);
  return entry ? layout.decode(stepLayout, entry.value) : undefined;
}

/** A record with its name, and its place in the section from which it was read. */
export type ListedRecord = readonly [name: Key, record: StepRecord, place: Key];

/** The unreceived signals of a job in the order of their arrival, and then its other records by name, from the place `start` on. */
export function* readStepRecords(
  table: ReadonlyTable,
  { flow }: JobRecord,
  start: Key = "",
): Generator<ListedRecord> {
  for (const [part, number] of [
    ["0", flow?.inbox],
    ["1", flow?.stepLog],
  ] as const) {
    if (start.charAt(0) > part) continue;
    const from = start.startsWith(part) ? start.slice(1) : "";
    for (const [name, value] of scanSection(table, number, "step", from))
      yield [name, layout.decode(stepLayout, value), part + name];
  }
}

/** The records that restarts have discarded, in the order of their numbers, from the place `start` on. */
export function* readEarlierRecords(
  table: ReadonlyTable,
  job: JobRecord,
  start: Key,
): Generator<ListedRecord> {
  for (const [place, value] of scanSection(table, job.flow?.stepLog, "earlier", start))
    yield [place.slice(counterKeyBytes), layout.decode(stepLayout, value), place];
}

/**
 * The first outcomes of a step log are not in the index of outcomes, and a run that has not seen them all reads the whole
 * step log. Most jobs end before they have this many, and so each of their steps writes one entry instead of two.
 */
export const unindexedOutcomes = 16;

/** The records in the index of outcomes, in the order of their sequences, from the place `start` on. */
export function* readOutcomes(
  table: ReadonlyTable,
  job: JobRecord,
  start: Key,
): Generator<ListedRecord> {
  for (const [place, value] of scanSection(table, job.flow?.stepLog, "outcome", start)) {
    const name = layout.decode(keyLayout, value);
    const record = readStepRecord(table, job, name);
    invariant(record !== undefined, "the indexes of a step log list only records that it has");
    yield [name, record, place];
  }
}

function* scanSection(
  table: ReadonlyTable,
  stepLog: number | undefined,
  section: keyof typeof sections,
  start: Key,
): Generator<readonly [rest: Key, value: Uint8Array]> {
  if (!stepLog) return;
  const prefix = sectionPrefix(stepLog, section);
  for (const [key, entry] of table.scan({ ...prefixRange(prefix), start: prefix + start }))
    yield [key.slice(prefix.length), entry.value];
}
