/**
 * How a job is replaced. A job that is under way is never interrupted. Its replacement is stored beside it as its
 * successor, in no index and no count, and takes over the id in the write after which the job is no longer under way.
 * A job has at most one successor, which has the latest value. It inherits the backoff of a run that has failed.
 *
 * @module
 */
import { invariant, layout } from "@mosaik/primitives/internal";
import type { Key, ReadonlyTable, Table } from "../../../../engine/table.ts";
import { decodeJob, hasEnded, hasStepsInEffect, type JobRecord, jobLayout } from "./job-record.ts";
import { queueKeys, valueKey } from "./queue-keys.ts";

/**
 * Whether replacing a job would overlap with its run, or would skip the rest of its steps or compensations. A job
 * without steps is not under way while it waits for a retry or is declined, so a bad value does not hold up its correction.
 */
export function isUnderWay(job: JobRecord): boolean {
  const { state, attempt, flow } = job;
  // Somebody has to check what an interrupted run has done.
  if (job.isInterrupted) return true;
  // A dead letter may still have steps to undo, or children that have gone on without it.
  if (hasEnded(state))
    return hasStepsInEffect(job) || (flow?.skipsCompensation === true && flow.hasChildren);
  if (flow !== null && flow.records > 0) return true;
  return attempt > 0 && state !== "delayed" && state !== "declined" && job.asideUntil === undefined;
}

/** Whether a job with this record is the one that had its id at a version, or was waiting to take the id over. */
export function isLatestAt({ addedIn, successorIn }: JobRecord, version: number): boolean {
  return addedIn <= version && (successorIn === 0 || successorIn > version);
}

/** Reads the successor of a job that has one. */
export function readSuccessor(table: ReadonlyTable, id: Key): JobRecord {
  const entry = table.get(queueKeys.successor + id);
  invariant(entry !== undefined, "a job that names a successor has one");
  return decodeJob(entry.value);
}

/** Stores the successor of a job. */
export function storeSuccessor(table: Table, id: Key, successor: JobRecord): void {
  table.put(queueKeys.successor + id, layout.encode(jobLayout, successor));
}

/** Deletes the successor of a job that has one, with its value. */
export function deleteSuccessor(table: Table, id: Key): void {
  const successor = readSuccessor(table, id);
  if (successor.value === null) table.delete(valueKey(successor));
  table.delete(queueKeys.successor + id);
}
