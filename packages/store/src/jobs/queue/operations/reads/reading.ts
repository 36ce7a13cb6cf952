import { type Layout, layout } from "@mosaik/primitives/internal";
import {
  defineRead,
  keyLayout,
  noInput,
  type ReadOperation,
} from "../../../../engine/operation.ts";
import type { Key, ReadonlyTable } from "../../../../engine/table.ts";
import { counterLayout, itemValueLayout } from "../../../../items/fields.ts";
import { queueLimits } from "../limits.ts";
import { jobAttemptLayout, type RawJobAttempt, readAttempts } from "../records/attempts.ts";
import { readWindow } from "../records/duplicates.ts";
import {
  failureGroupLayout,
  type RawFailureGroup,
  readFailureGroups,
} from "../records/failure-groups.ts";
import { readFailureRoute } from "../records/failure-routes.ts";
import { runFields } from "../records/fields.ts";
import { queueMinuteLayout, type RawQueueMinute, readHistory } from "../records/history.ts";
import { jobLogLayout, type RawJobLog, readLog } from "../records/job-log.ts";
import { readOutput } from "../records/job-output.ts";
import {
  decodeJob,
  findJob,
  type JobRecord,
  type JobWithOutput,
  jobWithOutputLayout,
  readJobRecord,
  readJobValue,
} from "../records/job-record.ts";
import { readLink } from "../records/parent-link.ts";
import { queueStatusLayout, type RawQueueStatus, readQueueStatus } from "../records/queue-head.ts";
import { profileFields } from "../records/worker-profiles.ts";
import { heldJob, type RawWorkerInfo, readWorkers } from "../records/workers.ts";

/** A job as it travels to a client. */
export interface StoredJob {
  readonly id: Key;
  /** Its record without the value, and the version at which that last changed. */
  readonly record: JobWithOutput;
  readonly version: number;
  readonly value: Uint8Array;
  readonly parent?: { readonly queue: string; readonly id: Key } | undefined;
}

/** The layout of a {@link StoredJob}. */
export const storedJobLayout: Layout<StoredJob> = layout.struct({
  id: keyLayout,
  record: jobWithOutputLayout,
  version: counterLayout,
  value: itemValueLayout,
  parent: layout.optional(layout.struct({ queue: layout.text(), id: keyLayout })),
});

/** Reads one job. */
export const getJob: ReadOperation<Key, StoredJob | undefined> = defineRead({
  name: "queue.get",
  keysOf: (id) => [id],
  needs: "read",
  input: keyLayout,
  output: layout.optional(storedJobLayout),
  run: readJob,
});

/** A job without its id and its value. */
export type StoredStatus = Pick<StoredJob, "record" | "version">;

/** Reads one job without its value. `wasRemoved` is true if only the duplicate window is left of it. */
export const getJobStatus: ReadOperation<
  Key,
  { readonly job: StoredStatus | null; readonly wasRemoved: boolean }
> = defineRead({
  name: "queue.job-status",
  keysOf: (id) => [id],
  needs: "read",
  input: keyLayout,
  output: layout.struct({
    job: layout.nullable(layout.struct({ record: jobWithOutputLayout, version: counterLayout })),
    wasRemoved: layout.flag,
  }),
  run: (table, id) => {
    const entry = findJob(table, id);
    if (entry === undefined) return { job: null, wasRemoved: readWindow(table, id) !== undefined };
    const job = decodeJob(entry.value);
    const record = { ...job, output: readOutput(table, id, job), value: null };
    return { job: { record, version: entry.version }, wasRemoved: false };
  },
});

/** Reads the value that the delivery of a run has omitted. It fails with `LEASE_LOST` unless the run still holds its job. */
export const getRunValue: ReadOperation<{ readonly id: Key; readonly token: number }, Uint8Array> =
  defineRead({
    name: "queue.run-value",
    needs: "work",
    input: layout.struct(runFields),
    output: itemValueLayout,
    run: (table, run, { peer }) => readJobValue(table, heldJob(table, run, peer)),
  });

/** Reads the attempts of a job, oldest first. A job that does not exist has none. */
export const getJobAttempts: ReadOperation<Key, readonly RawJobAttempt[]> = defineRead({
  name: "queue.attempts",
  keysOf: (id) => [id],
  needs: "read",
  input: keyLayout,
  output: layout.list(jobAttemptLayout),
  run: (table, id) => {
    const job = readJobRecord(table, id);
    return job === undefined ? [] : readAttempts(table, job);
  },
});

/** Reads the log of a job. That of a job that does not exist is empty. */
export const getJobLog: ReadOperation<Key, RawJobLog> = defineRead({
  name: "queue.log",
  keysOf: (id) => [id],
  needs: "read",
  input: keyLayout,
  output: jobLogLayout,
  run: (table, id) => {
    const job = readJobRecord(table, id);
    return job === undefined ? { lines: [], dropped: 0 } : readLog(table, job);
  },
});

/** Reads the mode and the counts. */
export const getQueueStatus: ReadOperation<null, RawQueueStatus> = defineRead({
  name: "queue.status",
  needs: "read",
  input: noInput,
  output: queueStatusLayout,
  run: (table, _input, { now }) => ({
    ...readQueueStatus(table, now),
    sendsFailuresTo: readFailureRoute(table)?.target.name,
  }),
});

/** Reads the latest minutes of the history. */
export const getQueueHistory: ReadOperation<number, readonly RawQueueMinute[]> = defineRead({
  name: "queue.history",
  needs: "read",
  input: layout.uint(1, queueLimits.historyMinutes),
  output: layout.list(queueMinuteLayout),
  run: (table, minutes, { now }) => readHistory(table, minutes, now),
});

/** Reads the groups of dead letters. */
export const getFailureGroups: ReadOperation<null, readonly RawFailureGroup[]> = defineRead({
  name: "queue.failures",
  needs: "read",
  input: noInput,
  output: layout.list(failureGroupLayout),
  run: readFailureGroups,
});

/** Reads the registered workers. */
export const getQueueWorkers: ReadOperation<null, readonly RawWorkerInfo[]> = defineRead({
  name: "queue.workers",
  needs: "read",
  input: noInput,
  output: layout.list(
    layout.struct({ ...profileFields, running: counterLayout, stuck: counterLayout }),
  ),
  run: readWorkers,
});

/** Reads a job with its value and its output. */
export function readJob(table: ReadonlyTable, id: Key): StoredJob | undefined {
  const entry = findJob(table, id);
  if (entry === undefined) return undefined;
  const job = decodeJob(entry.value);
  const value = readJobValue(table, job);
  const record = { ...job, output: readOutput(table, id, job), value: null };
  return { id, record, version: entry.version, value, parent: readParent(table, job) };
}

/** Reads the parent of a job, if it has one. */
export function readParent(table: ReadonlyTable, job: JobRecord): StoredJob["parent"] {
  const link = readLink(table, job);
  return link && { queue: link.parent.queue.name, id: link.parent.id };
}
