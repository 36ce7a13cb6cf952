/**
 * What becomes of the signals that a job has not received when its handler returns.
 *
 * 1. If the job has a successor, the successor takes them over.
 * 2. Otherwise, if one of them has come from `signalOrAdd`, they start a successor: the job that the latest such call
 *    would have added if it had come a little later.
 * 3. If that successor receives no signal at all, it becomes a dead letter, because the next would do the same for ever.
 * 4. Any others stay with the job, where they are listed, and its worker logs them.
 *
 * A job that fails or is cancelled keeps its signals too, unless it has a successor. That may happen without a worker or
 * a client, and so may the deletion of a job with its signals, so the data nodes log both.
 *
 * @module
 */

import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../../../engine/encoding/key-format.ts";
import { keyLayout } from "../../../engine/operation.ts";
import { tookNoSignalText } from "../../../engine/stored-texts.ts";
import type { Key } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { failAttempt } from "../../queue/operations/records/attempts.ts";
import type { JobRecord } from "../../queue/operations/records/job-record.ts";
import { newRecord } from "../../queue/operations/records/new-record.ts";
import { valueKey } from "../../queue/operations/records/queue-keys.ts";
import { storeSuccessor } from "../../queue/operations/records/successors.ts";
import { type NewJob, newJobLayout, placeOf } from "../../queue/operations/transitions/adding.ts";
import type { QueueWrite } from "../../queue/operations/transitions/queue-write.ts";
import { readStepRecords, sectionPrefix } from "./step-layout.ts";
import { flowOf } from "./step-writer.ts";

/** The signals that stay with a job whose handler has returned. */
export interface Leftovers {
  readonly id: Key;
  readonly count: number;
  /** The names of the first few, unless the write had no time to read them. */
  readonly names: readonly string[];
  /** Whether the job has become a dead letter by rule 3, so that its result was not stored. */
  readonly isDeadLetter: boolean;
}

/** The layout of {@link Leftovers}. */
export const leftoversLayout: Layout<Leftovers> = layout.struct({
  id: keyLayout,
  count: counterLayout,
  names: layout.list(layout.text()),
  isDeadLetter: layout.flag,
});

/** Keeps the job of a `signalOrAdd` whose signal has just been stored, in case that signal is left over. */
export function keepNextJob(queue: QueueWrite, next: NewJob): void {
  const { inbox } = flowOf(queue.indexedJob(next.id));
  queue.table.put(sectionPrefix(inbox, "next"), layout.encode(newJobLayout, next));
}

/**
 * Adjusts the record of a job that is about to complete with unreceived signals from `signalOrAdd`. See rules 2 and 3.
 */
export function settleOwedSignals(queue: QueueWrite, id: Key, job: JobRecord): JobRecord {
  const { table, context } = queue;
  const flow = flowOf(job);
  if (flow.owedSignals === 0 || job.successorIn > 0) return job;
  if (flow.mustReceive) {
    const error = tookNoSignalText;
    const failed = failAttempt(queue, job, { outcome: "failed", error, endedAtMs: context.now });
    // Its handler has succeeded, so its steps are not undone, and its children go on.
    return { ...failed, state: "failed", output: null, flow: { ...flow, skipsCompensation: true } };
  }
  const entry = table.get(sectionPrefix(flow.inbox, "next"));
  invariant(
    entry !== undefined,
    "an inbox with a signal from signalOrAdd has the job of that call",
  );
  const next = layout.decode(newJobLayout, entry.value);
  // The signals were accepted, so neither a full queue nor a draining one refuses this job.
  const successor = newRecord(next, placeOf(queue, next, undefined));
  if (successor.value === null) table.put(valueKey(successor), next.value);
  storeSuccessor(table, id, { ...successor, flow: { ...flowOf(successor), mustReceive: true } });
  return { ...job, successorIn: context.version };
}

/** Has the data nodes log what becomes of the signals that a job has not received, if there are any. */
export function warnOfSignals(
  { table, context }: QueueWrite,
  id: Key,
  { state, flow }: JobRecord,
  fate: "kept" | "deleted",
): void {
  if (!flow?.signals) return;
  const message =
    fate === "kept"
      ? "a job has ended with signals that it has not received, and keeps them in case it is retried"
      : "a job was deleted with signals that it had not received";
  context.warn(table, { message, facts: { id: decodeKey(id), state, count: flow.signals } });
}

/** Describes the signals that a job has not received. */
export function leftoversOf({ table, context }: QueueWrite, id: Key, job: JobRecord): Leftovers {
  const count = flowOf(job).signals;
  const names: string[] = [];
  // Reading a signal's name also loads its value, and one write may end hundreds of jobs. So skip the names if the
  // budget is low.
  for (const [, { signals }] of context.isBudgetLow() ? [] : readStepRecords(table, job)) {
    if (names.push(...signals) >= Math.min(count, queueLimits.namedLeftovers)) break;
  }
  return { id, count, names, isDeadLetter: job.state === "failed" };
}
