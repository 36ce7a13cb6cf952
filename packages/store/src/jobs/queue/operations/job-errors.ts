import { type Layout, layout } from "@mosaik/primitives/binary";
import { counterKey, type Key, type ReadonlyTable, type Table } from "../../../engine/table.ts";
import { counterLayout, errorTextLayout } from "./fields.ts";
import type { JobRecord } from "./job-record.ts";
import { queueLimits } from "./limits.ts";
import { queueKeys } from "./queue-keys.ts";

/** A run of a job that has failed, or was lost with its worker. */
export interface JobError {
  /** The number of the run, from 1. */
  readonly attempt: number;
  /** When it ended, in milliseconds since 1970. */
  readonly atMs: number;
  /** What was thrown, with its stack, its causes and the members of an `AggregateError`, cut to 4,096 characters. */
  readonly error: string;
}

/** The layout of a {@link JobError}. */
export const jobErrorLayout: Layout<JobError> = layout.struct({
  attempt: counterLayout,
  atMs: counterLayout,
  error: errorTextLayout,
});

/** Stores the error of the latest run of a job, and returns the job with it. */
export function storeError(table: Table, job: JobRecord, error: string, atMs: number): JobRecord {
  // A consumer group may have thousands of events that fail together, and shows only the last error of each.
  if (job.settings?.event !== undefined) return { ...job, error };
  const { attempt, errors } = job;
  table.put(errorKey(job, errors), layout.encode(jobErrorLayout, { attempt, atMs, error }));
  const oldest = errors - queueLimits.errorsKept;
  if (oldest >= 0) table.delete(errorKey(job, oldest));
  return { ...job, error, errors: errors + 1 };
}

/** Reads the errors that a job keeps, oldest first. */
export function readErrors(table: ReadonlyTable, job: JobRecord): JobError[] {
  return errorKeys(job).flatMap((key) => {
    const entry = table.get(key);
    return entry ? [layout.decode(jobErrorLayout, entry.value)] : [];
  });
}

/** Deletes the errors that a job keeps. */
export function deleteErrors(table: Table, job: JobRecord): void {
  if (job.errors > 0) for (const key of errorKeys(job)) table.delete(key);
}

/** The key of an error of a job. Errors are numbered from 0. */
function errorKey({ order }: JobRecord, number: number): Key {
  return queueKeys.error + counterKey(order) + counterKey(number);
}

/** The keys of the errors that a job keeps, oldest first. */
function errorKeys(job: JobRecord): Key[] {
  const kept = Math.min(job.errors, queueLimits.errorsKept);
  return Array.from({ length: kept }, (_, at) => errorKey(job, job.errors - kept + at));
}
