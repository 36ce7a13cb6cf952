/**
 * How the journal of a job is stored: its steps, its waits, and the signals that it has not taken yet. All keys begin
 * with `J` and the number of the journal, so that they are removed together.
 *
 * | rest of the key | value |
 * |---|---|
 * | `s` name | the {@link StepRecord} |
 * | `t` time, name | nothing: the index of the records that wait for a time |
 * | `w` signal, number | the name of a record that waits for the signal |
 * | `i` signal, token | the value of a signal that has arrived early |
 * | `u` token | the name of a record that has got that signal, which no run has accepted yet |
 * | `b` name | nothing: a failed step that has made the job a dead letter, and that a retry runs again |
 * | `c` | why the job is undoing its steps; see compensation.ts |
 *
 * @module
 */

import { type Layout, layout } from "@mosaik/primitives/binary";
import { counterKey, type Key, prefixRange, type ReadonlyTable } from "../../../engine/table.ts";
import { counterLayout, errorTextLayout } from "../../queue/operations/fields.ts";
import type { JobRecord } from "../../queue/operations/job-record.ts";
import { queueKeys } from "../../queue/operations/queue-keys.ts";

/** What a record of a journal stands for. */
export type StepKind = "step" | "sleep" | "signal" | "child" | "compensation";

/** All kinds of records. */
export const stepKinds: readonly StepKind[] = ["step", "sleep", "signal", "child", "compensation"];

/**
 * The state of a record. A step that is `waiting` has failed and has attempts left, or has a compensation and has begun.
 * A wait for a signal is `abandoned` if it has lost a race, and a later wait has taken its place.
 */
type RecordState = "waiting" | "completed" | "failed" | "timed-out" | "abandoned";

const recordStates: readonly RecordState[] = [
  "waiting",
  "completed",
  "failed",
  "timed-out",
  "abandoned",
];

/** A step or a wait of a job. */
export interface StepRecord {
  readonly kind: StepKind;
  readonly state: RecordState;
  /** Its place in the order in which the records of its job were first stored. */
  readonly number: number;
  /**
   * Its place in the order in which they have ended, from 1; 0 while it waits. A step also gets one when its next attempt
   * is due. Every run sees the outcomes in this order, so a race has the same winner each time. Until a run has accepted
   * its signal, a wait gets a new place whenever another wait takes a signal that has arrived earlier.
   */
  readonly sequence: number;
  readonly startedAt: number;
  /** 0 while it waits. */
  readonly endedAt: number;
  /** When a sleep ends, a wait times out, or the next attempt of a step is due; 0 if there is no such time. */
  readonly dueAt: number;
  /**
   * The attempts of a step that have ended. For a signal it is 1 once a run has accepted the value. For a child it is 1,
   * or 0 if the next run is to start it again.
   */
  readonly attempts: number;
  readonly hasCompensation: boolean;
  /** The place of its signal in the order in which the signals have arrived; 0 if it has none. */
  readonly arrival: number;
  /** Whether a step with a compensation may have had an effect, although it has no result to undo. */
  readonly isInDoubt: boolean;
  /** The result of a step, the value of a signal, or the error with which a child was refused. */
  readonly output: Uint8Array | null;
  /** The last error. */
  readonly error: string;
  /** What it waits for: the name of a signal in UTF-8, or an encoded child. */
  readonly target: Uint8Array | null;
}

const sections = {
  step: "s",
  timer: "t",
  waiter: "w",
  inbox: "i",
  unaccepted: "u",
  blamed: "b",
  cause: "c",
} as const;

/** The prefix of all entries of a journal. */
export function journalPrefix(journal: number): Key {
  return queueKeys.journal + counterKey(journal);
}

/** The prefix of one section of a journal. */
export function sectionPrefix(journal: number, section: keyof typeof sections): Key {
  return journalPrefix(journal) + sections[section];
}

/** The prefix of the waits for a signal, or of its early values. The length keeps it from being a prefix of another's. */
export function signalPrefix(
  journal: number,
  section: "waiter" | "inbox",
  signal: Uint8Array,
): Key {
  return (
    sectionPrefix(journal, section) + counterKey(signal.length) + String.fromCharCode(...signal)
  );
}

/** The layout of a {@link StepRecord}. */
export const stepLayout: Layout<StepRecord> = layout.struct({
  kind: layout.oneOf(stepKinds),
  state: layout.oneOf(recordStates),
  number: counterLayout,
  sequence: counterLayout,
  startedAt: counterLayout,
  endedAt: counterLayout,
  dueAt: counterLayout,
  attempts: counterLayout,
  hasCompensation: layout.flag,
  isInDoubt: layout.flag,
  arrival: counterLayout,
  output: layout.nullable(layout.bytes()),
  error: errorTextLayout,
  target: layout.nullable(layout.bytes()),
});

/** The record of a job with an encoded name. */
export function readStepRecord(
  table: ReadonlyTable,
  { flow }: JobRecord,
  name: Key,
): StepRecord | undefined {
  const entry = flow && table.get(sectionPrefix(flow.journal, "step") + name);
  return entry ? layout.decode(stepLayout, entry.value) : undefined;
}

/** The records of a job with their encoded names, sorted by name, from the name `start` on. */
export function* readStepRecords(
  table: ReadonlyTable,
  { flow }: JobRecord,
  start: Key = "",
): Generator<readonly [name: Key, record: StepRecord]> {
  if (flow === null) return;
  const prefix = sectionPrefix(flow.journal, "step");
  for (const [key, entry] of table.scan({ ...prefixRange(prefix), start: prefix + start })) {
    yield [key.slice(prefix.length), layout.decode(stepLayout, entry.value)];
  }
}
