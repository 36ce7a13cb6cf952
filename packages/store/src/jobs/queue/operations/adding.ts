import { invariant, MosaikError, traceBytesMax } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/binary";
import { decodeKey } from "../../../encoding/key-format.ts";
import {
  type CollectionRef,
  defineWrite,
  type Requirement,
  type WriteContext,
  type WriteOperation,
} from "../../../engine/operation.ts";
import { need } from "../../../engine/rights.ts";
import type { Key, Table } from "../../../engine/table.ts";
import { findSchedule, scheduleId, schedulesCollection } from "../../schedule/record-operations.ts";
import { change } from "./change.ts";
import { deadlineFrom } from "./deadlines.ts";
import {
  batchOf,
  counterLayout,
  deadlineMsLayout,
  durationLayout,
  encodedText,
  jobValueLayout,
  priorityLayout,
  signedUpTo,
} from "./fields.ts";
import {
  hasEnded,
  type JobRecord,
  type JobSettings,
  jobSettingsLayout,
  jobStateLayout,
} from "./job-record.ts";
import { queueLimits } from "./limits.ts";
import { queueKeys } from "./queue-keys.ts";
import type { QueueWrite } from "./queue-write.ts";
import { readJob, type StoredJob, storedJobLayout } from "./reading.ts";

/** A job to add. */
export interface NewJob {
  readonly id: Key;
  readonly value: Uint8Array;
  /** Jobs with the same key run in order, within the limits of that key. */
  readonly key?: Key | undefined;
  readonly priority?: number | undefined;
  readonly delayMs?: number | undefined;
  /** The calendar time at which it may start, in milliseconds since 1970. It takes the place of `delayMs`. */
  readonly atMs?: number | undefined;
  readonly settings?: JobSettings | undefined;
  /** How long after it is due it fails, unless it has ended. */
  readonly deadlineMs?: number | undefined;
  /** The trace context that its runs continue. */
  readonly trace?: Uint8Array | undefined;
  /** Whether it takes the place of a job with the same id. */
  readonly replace?: boolean | undefined;
  /** The job is refused if the queue has this many unfinished jobs. */
  readonly capacity?: number | undefined;
}

/** The layout of a {@link NewJob}. */
export const newJobLayout: Layout<NewJob> = layout.struct({
  id: encodedText(queueLimits.idLength),
  value: jobValueLayout,
  key: layout.optional(encodedText(queueLimits.keyLength)),
  priority: layout.optional(priorityLayout),
  delayMs: layout.optional(durationLayout),
  atMs: layout.optional(signedUpTo(8.64e15)), // the range of a `Date`
  settings: layout.optional(
    layout.checked(jobSettingsLayout, ({ scheduledMs }) => scheduledMs === undefined),
  ),
  deadlineMs: layout.optional(deadlineMsLayout),
  trace: layout.optional(layout.bytes(traceBytesMax)),
  replace: layout.optional(layout.flag),
  capacity: layout.optional(counterLayout),
});

/** What the producer of a new job does not know about it yet. */
export interface AddReceipt extends Pick<JobRecord, "state" | "atMs"> {
  readonly version: number;
}

const receiptLayout: Layout<AddReceipt> = layout.struct({
  state: jobStateLayout,
  atMs: layout.uint64,
  version: layout.uint64,
});

/** Adds a job. If its id is taken and it replaces nothing, the output is the job that has the id. */
export const addJob: WriteOperation<NewJob, AddReceipt | StoredJob> = defineWrite({
  name: "queue.add",
  needs: (job, { collection }) => [
    ...needsToAdd([job], collection),
    { ...need(collection, "read"), isOnlyForOutput: true },
  ],
  input: newJobLayout,
  output: layout.either(storedJobLayout, receiptLayout, (output) => "record" in output),
  run: (table, job, context, collection) => {
    const [receipt] = enqueueAll(table, [job], context, collection);
    if (receipt) return receipt;
    const existing = readJob(table, job.id);
    invariant(existing !== undefined, "an id that is taken belongs to a job");
    if (context.mayRead) return existing;
    // A node that may only add could otherwise read any job by adding one with the same id.
    const record = {
      ...existing.record,
      error: "",
      output: null,
      trace: null,
      key: null,
    };
    return { ...existing, record, value: job.value };
  },
});

/** Adds jobs. It returns a receipt for each job, or `null` if its id was taken. */
export const addJobs: WriteOperation<readonly NewJob[], readonly (AddReceipt | null)[]> =
  defineWrite({
    name: "queue.add-many",
    needs: (jobs, { collection }) => needsToAdd(jobs, collection),
    input: batchOf(newJobLayout),
    output: batchOf(layout.nullable(receiptLayout)),
    run: enqueueAll,
  });

/** Replacing a job removes it, and it may be the job of another node, so that takes more than the right to add. */
function needsToAdd(jobs: readonly NewJob[], queue: CollectionRef): Requirement[] {
  return [need(queue, jobs.some(({ replace }) => replace) ? "manage" : "add")];
}

function enqueueAll(
  table: Table,
  jobs: readonly NewJob[],
  context: WriteContext,
  collection: CollectionRef,
): (AddReceipt | null)[] {
  for (const job of jobs) checkIdOwner(job, collection, context);
  const { queue, areNew } = change(table, context, (queue) => ({
    queue,
    areNew: jobs.map((job) => enqueue(queue, job)),
  }));
  // The states are read only now, because the end of the write may have started the jobs.
  return jobs.map(({ id }, at) => {
    if (!areNew[at]) return null;
    const { state, atMs } = queue.indexedJob(id);
    return { state, atMs, version: context.version };
  });
}

/** @throws `INVALID_VALUE` if a client has chosen an id that belongs to a schedule of the queue. */
export function checkIdOwner(job: NewJob, queue: CollectionRef, context: WriteContext): void {
  if (!job.id.includes("@") || job.settings?.scheduledMs !== undefined) return;
  const id = String(decodeKey(job.id));
  const name = /^(.*)@[\d-]{10}T[\d:.]{12}Z$/s.exec(id)?.[1];
  if (name === undefined) return;
  if (!findSchedule(context.table(schedulesCollection), scheduleId(queue.name, name))) return;
  const message = `the id "${id}" belongs to the schedule "${name}", so nothing was added; choose another id`;
  throw new MosaikError("INVALID_VALUE", message, { data: { field: "id" } });
}

/**
 * Adds a job, and returns false if its id is taken and it replaces nothing.
 *
 * @throws `REJECTED` while the queue is draining or full.
 */
export function enqueue(queue: QueueWrite, job: NewJob): boolean {
  const { id, value, priority = 0, delayMs = 0, atMs, settings = null } = job;
  const existing = queue.job(id);
  if (existing !== undefined && job.replace !== true) return false;
  const unfinished = existing === undefined || hasEnded(existing.state) ? undefined : existing;
  if (queue.mode === "draining") {
    const message = "the queue is draining, and accepts no jobs until resume() is called";
    throw new MosaikError("REJECTED", message, { data: { reason: "draining" } });
  }
  checkRoom(queue, unfinished === undefined ? job.capacity : undefined);
  if (unfinished !== undefined) {
    // The record is overwritten rather than deleted, so those who wait for the job get the result of its replacement.
    queue.discard(id, unfinished);
  } else if (existing !== undefined) queue.remove(id);
  const { context } = queue;
  const due = queue.dueIn(atMs === undefined ? delayMs : Math.ceil(atMs - context.wallMs));
  const isInline = value.length <= queueLimits.inlineValueBytes;
  if (!isInline) queue.table.put(queueKeys.value + id, value);
  queue.move(id, unfinished, {
    state: due.state,
    priority,
    order: context.nextToken(),
    addedIn: unfinished?.addedIn ?? context.version,
    atMs: due.atMs,
    attempt: 0,
    isResuming: false,
    failures: 0,
    losses: 0,
    postponements: 0,
    worker: 0,
    token: 0,
    error: "",
    errors: 0,
    settings,
    deadline: deadlineFrom(due.atMs, job.deadlineMs),
    output: null,
    trace: job.trace ?? null,
    key: job.key ?? null,
    holdsKey: false,
    flow: null,
    value: isInline ? value : null,
  });
  if (unfinished?.flow) queue.family.gone(unfinished, "replaced");
  return true;
}

/** @throws `REJECTED` if the queue has `capacity` unfinished jobs. */
export function checkRoom(queue: QueueWrite, capacity: number = Number.POSITIVE_INFINITY): void {
  const { waiting, delayed, running, sleeping } = queue.head.counts;
  if (waiting + delayed + running + sleeping < capacity) return;
  PLANTED: if (globalThis.plantedBug === "no-capacity" && waiting + running < capacity) return;
  const message = `the queue is full: its capacity is ${capacity} unfinished jobs; try again later, or start more workers`;
  throw new MosaikError("REJECTED", message, { data: { reason: "full", capacity } });
}
