import { invariant } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/binary";
import { pageBytesMax } from "../../../config.ts";
import { defineRead, keyLayout, noInput, type ReadOperation } from "../../../engine/operation.ts";
import {
  type Key,
  keyAfter,
  prefixRange,
  type ReadonlyTable,
  take,
} from "../../../engine/table.ts";
import { counterLayout, jobValueLayout } from "./fields.ts";
import { type JobError, jobErrorLayout, readErrors } from "./job-errors.ts";
import { idInIndex, indexPrefixes, readIndex } from "./job-index.ts";
import { readOutput } from "./job-output.ts";
import {
  decodeJob,
  findJob,
  type JobState,
  type JobWithOutput,
  jobStateLayout,
  jobWithOutputLayout,
  readJobRecord,
  readJobValue,
} from "./job-record.ts";
import { plainWaitingEnd } from "./key-record.ts";
import { queueLimits } from "./limits.ts";
import { type QueueStatus, queueStatusLayout, readQueueStatus } from "./queue-head.ts";

/** A job as it travels to a client. */
export interface StoredJob {
  readonly id: Key;
  /** Its record without the value, and the version at which that last changed. */
  readonly record: JobWithOutput;
  readonly version: number;
  readonly value: Uint8Array;
}

/** The layout of a {@link StoredJob}. */
export const storedJobLayout: Layout<StoredJob> = layout.struct({
  id: keyLayout,
  record: jobWithOutputLayout,
  version: counterLayout,
  value: jobValueLayout,
});

/** Reads one job. */
export const getJob: ReadOperation<Key, StoredJob | undefined> = defineRead({
  name: "queue.get",
  needs: "read",
  input: keyLayout,
  output: layout.optional(storedJobLayout),
  run: readJob,
});

/** Reads the errors that a job keeps, oldest first. A job that does not exist has none. */
export const getJobErrors: ReadOperation<Key, readonly JobError[]> = defineRead({
  name: "queue.errors",
  needs: "read",
  input: keyLayout,
  output: layout.list(jobErrorLayout),
  run: (table, id) => {
    const job = readJobRecord(table, id);
    return job === undefined ? [] : readErrors(table, job);
  },
});

/** Reads the mode and the counts. */
export const getQueueStatus: ReadOperation<null, QueueStatus> = defineRead({
  name: "queue.status",
  needs: "read",
  input: noInput,
  output: queueStatusLayout,
  run: (table, _input, { now }) => readQueueStatus(table, now),
});

/** Some of the jobs in a state. If more may follow, `next` is the `start` of the next page. */
export interface JobPage {
  readonly jobs: readonly StoredJob[];
  readonly next?: Key | undefined;
}

/** Reads a page of the jobs in a state, in the order of its index. */
export const readJobPage: ReadOperation<
  { readonly state: JobState; readonly start?: Key | undefined; readonly limit: number },
  JobPage
> = defineRead({
  name: "queue.list",
  needs: "read",
  input: layout.struct({
    state: jobStateLayout,
    start: layout.optional(keyLayout),
    limit: counterLayout,
  }),
  output: layout.struct({ jobs: layout.list(storedJobLayout), next: layout.optional(keyLayout) }),
  run: (table, { state, start = "", limit }): JobPage => {
    const prefix = indexPrefixes[state];
    const jobsMax = Math.min(limit, queueLimits.batchJobs);
    const jobs: StoredJob[] = [];
    let bytes = 0;
    for (const key of listIndex(table, state, prefix + start, jobsMax)) {
      const job = readJob(table, idInIndex(key));
      invariant(job !== undefined, "the indexes of a queue list only jobs that it has");
      jobs.push(job);
      bytes +=
        key.length + layout.encode(jobWithOutputLayout, job.record).length + job.value.length;
      if (jobs.length === jobsMax || bytes >= pageBytesMax) {
        return { jobs, next: keyAfter(key.slice(prefix.length)) };
      }
    }
    return { jobs };
  },
});

/** The first keys in the index of a state, from `start` on. */
export function listIndex(table: ReadonlyTable, state: JobState, start: Key, limit: number): Key[] {
  const { end } = prefixRange(indexPrefixes[state]);
  if (state !== "waiting") return readIndex(table, { start, end }, limit);
  // The waiting jobs with keys follow the others, and each has an entry of its own.
  const isInLines = start >= plainWaitingEnd;
  const plain = isInLines ? [] : readIndex(table, { start, end: plainWaitingEnd }, limit);
  const lines = { start: isInLines ? start : plainWaitingEnd, end };
  return [...plain, ...take(table, lines, limit - plain.length).map(([key]) => key)];
}

/** Reads a job with its value and its output. */
export function readJob(table: ReadonlyTable, id: Key): StoredJob | undefined {
  const entry = findJob(table, id);
  if (entry === undefined) return undefined;
  const job = decodeJob(entry.value);
  const value = readJobValue(table, job);
  const record = { ...job, output: readOutput(table, id, job), value: null };
  return { id, record, version: entry.version, value };
}
