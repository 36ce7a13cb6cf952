import { formatIsoTime, invariant, MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/binary";
import * as v from "valibot";
import { pageBytesMax } from "../../../config.ts";
import { encodeKey } from "../../../encoding/key-format.ts";
import {
  anyOutput,
  bySchema,
  type CollectionRef,
  counterSchema,
  defineRead,
  defineWrite,
  type Kind,
  keySchema,
  type ReadOperation,
  type WriteOperation,
} from "../../../engine/operation.ts";
import { need, type Requirement } from "../../../engine/rights.ts";
import {
  isWithin,
  type Key,
  keyAfter,
  prefixRange,
  type ReadonlyTable,
} from "../../../engine/table.ts";
import { findOwnLease, leasesCollection } from "../../../lock/lease-operations.ts";
import { startChild, tellRelatives } from "../../workflow/operations/family-operations.ts";
import type { StepReceipt, StepReport } from "../../workflow/operations/journals.ts";
import {
  commitStep,
  listSteps,
  readSteps,
  signalJob,
} from "../../workflow/operations/step-operations.ts";
import {
  checkWorker,
  decodeJob,
  encodeJob,
  heldJob,
  idInIndex,
  indexPrefixes,
  type JobError,
  type JobState,
  jobStates,
  type QueueMode,
  type QueueRules,
  type QueueStatus,
  queueKeys,
  readErrors,
  readQueueStatus,
} from "./layout.ts";
import { queueLimits } from "./limits.ts";
import {
  change,
  type NewJob,
  type QueueWrite,
  type Report,
  type StartedRun,
  type WorkerState,
} from "./queue-write.ts";
import {
  durationSchema,
  errorSchema,
  newJobSchema,
  outputSchema,
  positiveSchema,
  prioritySchema,
  runEntries,
  stepChangeSchema,
  stepNameSchema,
  timeSchema,
  upTo,
  valueSchema,
} from "./schemas.ts";

/** A job as it travels to a client. */
export interface StoredJob {
  readonly id: Key;
  /** Its encoded record, and the version at which that last changed. */
  readonly record: Uint8Array;
  readonly version: number;
  readonly value: Uint8Array;
}

const batchOf = <Item>(item: v.GenericSchema<unknown, Item>) =>
  v.pipe(v.array(item), v.maxLength(queueLimits.batchJobs));

const workerStateSchema = v.object({
  slots: upTo(queueLimits.concurrency),
  stuck: upTo(queueLimits.concurrency),
  longStuck: upTo(queueLimits.concurrency),
  turnJobs: v.pipe(positiveSchema, v.maxValue(queueLimits.concurrency)),
  startWithinMs: durationSchema,
  receivedToken: counterSchema,
});
const reportSchema = v.variant("kind", [
  v.object({ kind: v.literal("completed"), ...runEntries, output: v.nullable(outputSchema) }),
  v.object({ kind: v.literal("progress"), ...runEntries, output: outputSchema }),
  v.object({ kind: v.literal("declined"), ...runEntries }),
  v.object({ kind: v.literal("suspended"), ...runEntries, sequence: counterSchema }),
  v.object({
    kind: v.literal("failed"),
    ...runEntries,
    error: errorSchema,
    blamed: v.optional(v.pipe(v.array(stepNameSchema), v.maxLength(queueLimits.blamedSteps))),
    retryInMs: v.nullable(durationSchema),
  }),
]);

/** The job that {@link addJob} has added or found. The value of a new job is not sent back. */
export type AddOutput = Omit<StoredJob, "id" | "value"> & { readonly existingValue?: Uint8Array };

/** Replacing a job removes it, and it may be the job of another node, so that takes more than the right to add. */
function needsToAdd(jobs: readonly NewJob[], queue: CollectionRef): Requirement[] {
  return [need(queue, jobs.some(({ replace }) => replace) ? "manage" : "add")];
}

/** Adds a job, unless its id is taken and it replaces nothing. */
export const addJob: WriteOperation<NewJob, AddOutput> = defineWrite({
  name: "queue.add",
  needs: (job, { collection }) => [
    ...needsToAdd([job], collection),
    { ...need(collection, "read"), isOnlyForOutput: true },
  ],
  input: bySchema(newJobSchema),
  output: anyOutput(),
  run: (table, job, context): AddOutput => {
    const isNew = change(table, context, (queue) => queue.add(job));
    const output = readAdded(table, job.id);
    if (!isNew && !context.mayRead) {
      // A node that may only add could otherwise read any job by adding one with the same id.
      const blank = {
        ...decodeJob(output.record),
        error: "",
        output: null,
        trace: null,
        key: null,
      };
      return { ...output, record: encodeJob(blank), existingValue: job.value };
    }
    const existingValue = isNew ? undefined : table.get(queueKeys.value + job.id)?.value;
    return existingValue ? { ...output, existingValue } : output;
  },
});

/** Adds jobs. It returns the record of each, or `null` if its id was taken. */
export const addJobs: WriteOperation<readonly NewJob[], (AddOutput | null)[]> = defineWrite({
  name: "queue.add-many",
  needs: (jobs, { collection }) => needsToAdd(jobs, collection),
  input: bySchema(batchOf(newJobSchema)),
  output: anyOutput(),
  run: (table, jobs: readonly NewJob[], context) => {
    const areNew = change(table, context, (queue) => jobs.map((job) => queue.add(job)));
    return jobs.map(({ id }, at) => (areNew[at] ? readAdded(table, id) : null));
  },
});

/** Adds the job of a schedule for one of its times, which the scheduler puts into `atMs`. */
export const addScheduledJob: WriteOperation<
  {
    readonly name: string;
    readonly atMs: number;
    readonly value: Uint8Array;
    readonly priority: number;
    readonly capacity?: number | undefined;
  },
  void
> = defineWrite({
  name: "queue.add-scheduled",
  needs: "add",
  input: bySchema(
    v.object({
      name: v.pipe(v.string(), v.maxLength(queueLimits.scheduleNameLength)),
      atMs: timeSchema,
      value: valueSchema,
      priority: prioritySchema,
      capacity: v.optional(counterSchema),
    }),
  ),
  output: layout.nothing,
  run: (table, { name, atMs, value, priority, capacity }, context) => {
    const id = encodeKey(`${name}@${formatIsoTime(atMs)}`);
    change(table, context, (queue) => queue.add({ id, value, priority, capacity }));
  },
});

/** The jobs to change. A change that adds to the unfinished jobs is refused if there would be more than `capacity`. */
export interface JobSelection {
  readonly ids: readonly Key[];
  readonly capacity?: number | undefined;
  /** Whether cancelling or removing leaves out the jobs whose end would let other jobs start. */
  readonly sparesBlocking?: boolean | undefined;
}

const selectionSchema = v.object({
  ids: batchOf(keySchema),
  capacity: v.optional(counterSchema),
  sparesBlocking: v.optional(v.boolean()),
});

function idsToEnd(queue: QueueWrite, { ids, sparesBlocking }: JobSelection): readonly Key[] {
  return sparesBlocking ? ids.filter((id) => !queue.blocksOthers(id)) : ids;
}

/** Lets dead letters and cancelled jobs wait again, and returns their number. */
export const retryJobs: WriteOperation<JobSelection, number> = defineWrite({
  name: "queue.retry",
  needs: "manage",
  allowance: "always",
  input: bySchema(selectionSchema),
  output: anyOutput(),
  run: (table, { ids, capacity }: JobSelection, context) =>
    change(table, context, (queue) => ids.filter((id) => queue.retry(id, capacity)).length),
});

/** Ends the delay of jobs, and returns the number of those that were delayed. */
export const promoteJobs: WriteOperation<JobSelection, number> = defineWrite({
  name: "queue.promote",
  needs: "manage",
  allowance: "always",
  input: bySchema(selectionSchema),
  output: anyOutput(),
  run: (table, { ids }: JobSelection, context) =>
    change(table, context, (queue) => ids.filter((id) => queue.promote(id)).length),
});

/** Cancels jobs, and returns the number of those that had not ended. */
export const cancelJobs: WriteOperation<JobSelection, number> = defineWrite({
  name: "queue.cancel",
  needs: "manage",
  allowance: "always",
  input: bySchema(selectionSchema),
  output: anyOutput(),
  run: (table, jobs: JobSelection, context) =>
    change(
      table,
      context,
      (queue) => idsToEnd(queue, jobs).filter((id) => queue.cancel(id)).length,
    ),
});

/** Removes jobs, and returns the number of those that existed. */
export const removeJobs: WriteOperation<JobSelection, number> = defineWrite({
  name: "queue.remove",
  needs: "manage",
  allowance: "always",
  input: bySchema(selectionSchema),
  output: anyOutput(),
  run: (table, jobs: JobSelection, context) =>
    change(
      table,
      context,
      (queue) => idsToEnd(queue, jobs).filter((id) => queue.remove(id)).length,
    ),
});

/** Changes the mode, and returns false if the queue was in it already. */
export const setQueueMode: WriteOperation<QueueMode, boolean> = defineWrite({
  name: "queue.set-mode",
  needs: "manage",
  allowance: "always",
  input: bySchema(v.picklist(["running", "paused", "draining"])),
  output: anyOutput(),
  run: (table, mode, context) => change(table, context, (queue) => queue.setMode(mode)),
});

/**
 * Registers a worker under its lease, and returns the time and its number, which is the version of this write. Its
 * rules replace the stored ones only if it `isNew`: a worker of an old release that renews its registration must not undo a rollout.
 */
export const registerWorker: WriteOperation<
  {
    readonly lease: string;
    readonly state: WorkerState;
    readonly rules: QueueRules;
    readonly isNew: boolean;
  },
  { readonly worker: number; readonly now: number }
> = defineWrite({
  name: "queue.register",
  needs: "work",
  allowance: "always",
  input: bySchema(
    v.object({
      lease: v.pipe(keySchema, v.maxLength(96)),
      state: workerStateSchema,
      rules: v.object({
        retainJobs: counterSchema,
        retainMs: durationSchema,
        retainFailedJobs: counterSchema,
        retainFailedMs: durationSchema,
        rateJobs: counterSchema,
        rateMs: durationSchema,
        concurrency: counterSchema,
        keyConcurrency: positiveSchema,
        keyRateJobs: counterSchema,
        keyRateMs: durationSchema,
      }),
      isNew: v.boolean(),
    }),
  ),
  output: anyOutput(),
  run: (table, { lease, state, rules, isNew }, context, collection) => {
    // Without a lease for this very queue, nothing would ever remove the worker.
    const leases = context.table(leasesCollection);
    if (findOwnLease(leases, { id: lease, collection, key: "" }, context) === undefined) {
      throw new MosaikError("LEASE_LOST", "a worker needs a lease for its queue");
    }
    return change(table, context, (queue) => {
      queue.setRules(rules, isNew);
      return { worker: queue.join(lease, state), now: context.now };
    });
  },
});

/** Applies the reports of a worker. Returns the time, whether the worker is still registered, and a receipt for each step. */
export const reportRuns: WriteOperation<
  {
    readonly worker: number;
    readonly state: WorkerState;
    readonly started: readonly StartedRun[];
    readonly reports: readonly Report[];
    readonly steps?: readonly StepReport[] | undefined;
  },
  {
    readonly isRegistered: boolean;
    readonly now: number;
    readonly receipts?: readonly StepReceipt[];
  }
> = defineWrite({
  name: "queue.report",
  needs: "work",
  allowance: "always",
  input: bySchema(
    v.object({
      worker: counterSchema,
      state: workerStateSchema,
      started: batchOf(v.tuple([counterSchema, counterSchema])),
      reports: batchOf(reportSchema),
      steps: v.optional(batchOf(v.object({ ...runEntries, change: v.optional(stepChangeSchema) }))),
    }),
  ),
  output: anyOutput(),
  run: (table, { worker, state, started, reports, steps }, context) =>
    change(table, context, (queue) => {
      checkWorker(table, worker, context.peer);
      for (const run of started) queue.started(run);
      const receipts = steps && queue.journals.report(worker, steps);
      for (const report of reports) queue.report(worker, report);
      const output = { isRegistered: queue.update(worker, state), now: context.now };
      return receipts === undefined ? output : { ...output, receipts };
    }),
});

/** Fails with `LEASE_LOST` unless a run still holds its job. As a part of a write, it fences the whole write. */
export const checkRun: ReadOperation<{ readonly id: Key; readonly token: number }, void> =
  defineRead({
    name: "queue.check-run",
    needs: "work",
    input: bySchema(v.object(runEntries)),
    output: layout.nothing,
    run: (table, run, { peer }) => {
      PLANTED: if (globalThis.plantedBug === "unfenced-transaction") return;
      heldJob(table, run, peer);
    },
  });

/** Reads one job. */
export const getJob: ReadOperation<Key, StoredJob | undefined> = defineRead({
  name: "queue.get",
  needs: "read",
  input: bySchema(keySchema),
  output: anyOutput(),
  run: readJob,
});

/** Reads the errors that a job keeps, oldest first. A job that does not exist has none. */
export const getJobErrors: ReadOperation<Key, JobError[]> = defineRead({
  name: "queue.errors",
  needs: "read",
  input: bySchema(keySchema),
  output: anyOutput(),
  run: (table, id) => {
    const entry = table.get(queueKeys.job + id);
    return entry === undefined ? [] : readErrors(table, decodeJob(entry.value));
  },
});

/** Reads the mode and the counts. */
export const getQueueStatus: ReadOperation<null, QueueStatus> = defineRead({
  name: "queue.status",
  needs: "read",
  input: bySchema(v.null()),
  output: anyOutput(),
  run: (table, _input, { now }) => readQueueStatus(table, now),
});

/** Some of the jobs in a state. If more may follow, `next` is the `start` of the next page. */
export interface JobPage {
  readonly jobs: readonly StoredJob[];
  readonly next?: Key;
}

/** Reads a page of the jobs in a state, in the order of its index. */
export const readJobPage: ReadOperation<
  { readonly state: JobState; readonly start?: Key | undefined; readonly limit: number },
  JobPage
> = defineRead({
  name: "queue.list",
  needs: "read",
  input: bySchema(
    v.object({ state: v.picklist(jobStates), start: v.optional(keySchema), limit: counterSchema }),
  ),
  output: anyOutput(),
  run: (table, { state, start = "", limit }): JobPage => {
    const prefix = indexPrefixes[state];
    const jobs: StoredJob[] = [];
    let bytes = 0;
    let left = Math.min(limit, queueLimits.batchJobs);
    for (const [key, entry] of table.scan({ ...prefixRange(prefix), start: prefix + start })) {
      const isRevoked = state === "running" && entry.value.byteLength === 0;
      const job = isRevoked ? undefined : readJob(table, idInIndex(key));
      if (job !== undefined) {
        jobs.push(job);
        bytes += key.length + job.record.byteLength + job.value.byteLength;
      }
      if (--left <= 0 || bytes >= pageBytesMax) {
        return { jobs, next: keyAfter(key.slice(prefix.length)) };
      }
    }
    return { jobs };
  },
});

/** A job queue. It has no plain writes, because its entries only make sense together. */
export const queueKind: Kind = {
  name: "queue",
  operations: [
    addJob,
    addJobs,
    addScheduledJob,
    retryJobs,
    promoteJobs,
    cancelJobs,
    removeJobs,
    setQueueMode,
    registerWorker,
    reportRuns,
    checkRun,
    getJob,
    getJobErrors,
    getQueueStatus,
    readJobPage,
    commitStep,
    signalJob,
    readSteps,
    listSteps,
    startChild,
  ],
  // A worker follows its assignments. It may see those of other workers too, whose jobs it could have been given.
  needToRead: (range, queue) =>
    isWithin(range, prefixRange(queueKeys.assignment)) ? need(queue, "work") : undefined,
  // The timer is the only entry that expires.
  expired: (table, _key, _entry, context) => change(table, context, (queue) => queue.wake()),
  dropping: tellRelatives,
  leaseEnded: (table, { id, reason }, context) =>
    change(table, context, (queue) => queue.leave(id, reason === "lost")),
};

function readAdded(table: ReadonlyTable, id: Key): AddOutput {
  const entry = table.get(queueKeys.job + id);
  invariant(entry !== undefined, "a job that was added or found is stored");
  return { record: entry.value, version: entry.version };
}

/** Reads a job with its value. */
export function readJob(table: ReadonlyTable, id: Key): StoredJob | undefined {
  const record = table.get(queueKeys.job + id);
  const value = table.get(queueKeys.value + id);
  if (record === undefined || value === undefined) return undefined;
  return { id, record: record.value, version: record.version, value: value.value };
}
