import { MosaikError } from "@mosaik/primitives";
import {
  equalBytes,
  invariant,
  type Layout,
  layout,
  traceBytesMax,
} from "@mosaik/primitives/internal";
import { decodeKey } from "../../../../engine/encoding/key-format.ts";
import {
  defineWrite,
  type EngineRef,
  keyLayout,
  type Requirement,
  type WriteContext,
  type WriteOperation,
} from "../../../../engine/operation.ts";
import { need } from "../../../../engine/rights.ts";
import { type Key, type Table, valueLength } from "../../../../engine/table.ts";
import { counterLayout, encodedText, itemValueLayout } from "../../../../items/fields.ts";
import {
  differsFrom,
  type Fingerprint,
  fingerprintOf,
  needsToCompare,
  otherValueWarning,
} from "../../../../items/fingerprints.ts";
import { itemLimits } from "../../../../items/limits.ts";
import {
  findSchedule,
  scheduleId,
  schedulesCollection,
} from "../../../schedule/record-operations.ts";
import { holderOfName, openWindow, readWindow } from "../records/duplicates.ts";
import {
  batchOf,
  deadlineMsLayout,
  durationLayout,
  priorityLayout,
  signedUpTo,
} from "../records/fields.ts";
import {
  findJobValue,
  hasEnded,
  isCompensating,
  type JobRecord,
  jobSettingsLayout,
  jobStateLayout,
  readJobRecord,
} from "../records/job-record.ts";
import { type JobContent, type JobPlace, newRecord } from "../records/new-record.ts";
import { readLink } from "../records/parent-link.ts";
import { queueKeys, valueKey } from "../records/queue-keys.ts";
import {
  deleteSuccessor,
  isUnderWay,
  readSuccessor,
  storeSuccessor,
} from "../records/successors.ts";
import { change } from "./change.ts";
import { type Original, Originals, originalFields } from "./originals.ts";
import type { QueueWrite } from "./queue-write.ts";

/** A job to add. */
export interface NewJob extends JobContent {
  readonly id: Key;
  readonly delayMs?: number | undefined;
  /** The calendar time at which it may start, in milliseconds since 1970. It takes the place of `delayMs`. */
  readonly atMs?: number | undefined;
  /** Whether it takes the place of a job with the same id. */
  readonly replace?: boolean | undefined;
  /** A series of replacements delays the start by at most this time. */
  readonly maxDelayMs?: number | undefined;
  /** Whether its id stays taken for the duplicate window. Without it, the windows of earlier jobs are ignored too. */
  readonly opensWindow?: boolean | undefined;
  /** The job is refused if the queue has this many unfinished jobs. */
  readonly capacity?: number | undefined;
}

/** The layout of a {@link NewJob}. */
export const newJobLayout: Layout<NewJob> = layout.struct({
  id: encodedText(itemLimits.idLength),
  value: itemValueLayout,
  key: layout.optional(encodedText(itemLimits.keyLength)),
  priority: layout.optional(priorityLayout),
  delayMs: layout.optional(durationLayout),
  atMs: layout.optional(signedUpTo(8.64e15)), // the range of a `Date`
  settings: layout.optional(
    layout.checked(
      jobSettingsLayout,
      ({ scheduledMs, event }) => (scheduledMs ?? event) === undefined,
    ),
  ),
  deadlineMs: layout.optional(deadlineMsLayout),
  trace: layout.optional(layout.bytes(traceBytesMax)),
  replace: layout.optional(layout.flag),
  maxDelayMs: layout.optional(durationLayout),
  unique: layout.optional(encodedText(itemLimits.idLength)),
  opensWindow: layout.optional(layout.flag),
  capacity: layout.optional(counterLayout),
});

/** What the producer of a new job does not know about it yet. */
export interface AddReceipt extends Pick<JobRecord, "state" | "atMs" | "addedAtMs"> {
  readonly version: number;
}

const receiptLayout: Layout<AddReceipt> = layout.struct({
  state: jobStateLayout,
  atMs: layout.uint64,
  addedAtMs: layout.uint64,
  version: layout.uint64,
});

/** What the producer of a duplicate is told: the id of the job that was there first. */
export interface Duplicate {
  readonly original: Key;
  /** Set if the original has the same id, but another value. */
  readonly hasOtherValue?: true | undefined;
}

const hasOtherValue = layout.optional(layout.constant(true));

/**
 * Adds the jobs of separate calls of `add`, in order. It differs from {@link addManyJobs} only in its output for a
 * duplicate, which is the job that was there first.
 */
export const addSingleJobs: WriteOperation<
  readonly NewJob[],
  readonly (AddReceipt | (Original & Omit<Duplicate, "original">))[]
> = defineWrite({
  name: "queue.add",
  keysOf: keysOfJobs,
  countAdded: (jobs) => jobs.length,
  needs: (jobs, { collection }) => [
    ...needsToAdd(jobs, collection),
    { ...need(collection, "read"), isOnlyForOutput: true },
  ],
  input: batchOf(newJobLayout),
  output: batchOf(
    layout.either(
      layout.struct({ ...originalFields, hasOtherValue }),
      receiptLayout,
      (output) => "existing" in output,
    ),
  ),
  warning: (jobs, outputs) => otherValueWarning("a job", jobs, outputs),
  run: (table, jobs, context, collection) => {
    const originals = new Originals(table, context);
    const outcomes = enqueueAll(table, jobs, context, collection, originals);
    return jobs.map((job, at) => {
      const outcome = outcomes[at];
      invariant(outcome !== undefined, "each job has an outcome");
      if (!("original" in outcome)) return outcome;
      return { ...outcome, ...originals.describe(outcome.original, job) };
    });
  },
});

/** Adds jobs in order, and returns the outcome of each. */
export const addManyJobs: WriteOperation<readonly NewJob[], readonly (AddReceipt | Duplicate)[]> =
  defineWrite({
    name: "queue.add-many",
    keysOf: keysOfJobs,
    countAdded: (jobs) => jobs.length,
    needs: (jobs, { collection }) => [
      ...needsToAdd(jobs, collection),
      ...needsToCompare(jobs, collection),
    ],
    input: batchOf(newJobLayout),
    output: batchOf(
      layout.either(
        layout.struct({ original: keyLayout, hasOtherValue }),
        receiptLayout,
        (output) => "original" in output,
      ),
    ),
    warning: (jobs, outputs) => otherValueWarning("a job", jobs, outputs),
    run: enqueueAll,
  });

function keysOfJobs(jobs: readonly NewJob[]): Key[] {
  // `flatMap` is several times slower, and this runs for every job.
  const keys: Key[] = [];
  for (const { id, unique } of jobs) {
    keys.push(id);
    if (unique !== undefined) keys.push(unique);
  }
  return keys;
}

/** Replacing a job removes it, and it may be the job of another node, so that takes more than the right to add. */
function needsToAdd(jobs: readonly NewJob[], queue: EngineRef): Requirement[] {
  return [need(queue, jobs.some(({ replace }) => replace) ? "manage" : "add")];
}

function enqueueAll(
  table: Table,
  jobs: readonly NewJob[],
  context: WriteContext,
  collection: EngineRef,
  found?: Originals,
): (AddReceipt | Duplicate)[] {
  for (const job of jobs) checkIdOwner(job, collection, context);
  const { queue, duplicates } = change(table, context, (queue) => ({
    queue,
    duplicates: jobs.map((job): Duplicate | undefined => {
      const original = enqueue(queue, job);
      if (original === undefined) return undefined;
      const record = queue.job(original);
      found?.note(original, record);
      // Jobs with one `unique` name are meant to have different values.
      const differs = job.opensWindow && original === job.id && isOtherValue(queue, job, record);
      return differs ? { original, hasOtherValue: true } : { original };
    }),
  }));
  // The states are read only now, because the end of the write may have started the jobs.
  return jobs.map(({ id }, at) => {
    const duplicate = duplicates[at];
    if (duplicate !== undefined) return duplicate;
    const job = queue.indexedJob(id);
    const { state, atMs } = job.successorIn > 0 ? readSuccessor(table, id) : job;
    return { state, atMs, addedAtMs: context.now, version: context.version };
  });
}

/** Compares a duplicate with the latest job that was added with its id, or with what the retention has left of that job. */
function isOtherValue(
  { table, context }: QueueWrite,
  { id, value }: NewJob,
  record: JobRecord | undefined,
): boolean {
  const latest = record?.successorIn ? readSuccessor(table, id) : record;
  const fingerprint = (latest ?? readWindow(table, id))?.fingerprint;
  if (fingerprint) return differsFrom(fingerprint, value, context);
  if (latest === undefined || !context.mayRead) return false;
  // The lengths come first, so that a write loads no more bytes than it has brought.
  const stored = findJobValue(table, latest);
  return valueLength(stored) !== value.length || !equalBytes(stored.value, value);
}

/** If an id has the form that a schedule gives to its jobs, returns the name of that schedule. */
export function scheduleNameIn(id: Key): string | undefined {
  if (!id.includes("@")) return undefined;
  return /^(.*)@[\d-]{10}T[\d:.]{12}Z$/s.exec(String(decodeKey(id)))?.[1];
}

/** @throws `INVALID_VALUE` if a client has chosen an id that belongs to a schedule of the queue. */
export function checkIdOwner(job: NewJob, queue: EngineRef, context: WriteContext): void {
  const name = scheduleNameIn(job.id);
  if (name === undefined || job.settings?.scheduledMs !== undefined) return;
  if (!findSchedule(context.table(schedulesCollection), scheduleId(queue.name, name))) return;
  const message = `the id "${decodeKey(job.id)}" belongs to the schedule "${name}", so nothing was added; choose another id`;
  throw new MosaikError("INVALID_VALUE", message, { data: { field: "id" } });
}

/**
 * Adds a job. If the job is a duplicate, it adds nothing and returns the id of the original.
 *
 * @throws `REJECTED` while the queue is draining or full, or if the job to replace could not undo its steps, or is a
 * child that is under way.
 */
export function enqueue(queue: QueueWrite, given: NewJob): Key | undefined {
  const { table, context } = queue;
  const { id, opensWindow } = given;
  if (queue.isSupplied) {
    const message = "it is a consumer group, which gets its events from its log; append to the log";
    throw new MosaikError("REJECTED", message, { data: { reason: "consumer-group" } });
  }
  const existing = queue.job(id);
  const job = existing === undefined ? given : withKeyOf(existing, given);
  if (job.replace !== true) {
    if (existing !== undefined) return id;
    if (opensWindow && readWindow(table, id) !== undefined) return id;
    const holder = holderOfName(table, job.unique);
    if (holder !== undefined) return holder;
  }
  if (queue.mode === "draining") {
    const message = "the queue is draining, and accepts no jobs until resume() is called";
    throw new MosaikError("REJECTED", message, { data: { reason: "draining" } });
  }
  if (existing === undefined || hasEnded(existing.state)) checkRoom(queue, job.capacity);
  const fingerprint = opensWindow ? fingerprintOf(job.value, context) : null;
  let record: JobRecord;
  if (existing === undefined) {
    record = newRecord(job, placeOf(queue, job, undefined), fingerprint);
    queue.move(id, undefined, record);
  } else if (isUnderWay(existing)) {
    record = addSuccessor(queue, job, existing, fingerprint);
  } else {
    const isPending = existing.attempt === 0 && !hasEnded(existing.state);
    record = newRecord(job, placeOf(queue, job, isPending ? existing : undefined), fingerprint);
    queue.replace(id, existing, record);
  }
  // This comes last, because the job may have the order of the one that it replaces, whose value has just been deleted.
  if (record.value === null) table.put(valueKey(record), job.value);
  if (fingerprint !== null)
    openWindow(table, id, { addedIn: context.version, atMs: context.now, fingerprint });
  return undefined;
}

/** A job that continues an unfinished job, such as its next round, must go on excluding the other jobs of its key. */
function withKeyOf({ state, key }: JobRecord, job: NewJob): NewJob {
  return job.key !== undefined || key === null || hasEnded(state) ? job : { ...job, key };
}

/** Makes a job the successor of a job that is under way, in place of any earlier successor. Returns its record. */
function addSuccessor(
  queue: QueueWrite,
  job: NewJob,
  predecessor: JobRecord,
  fingerprint: Fingerprint | null,
): JobRecord {
  const { table, context } = queue;
  const { id } = job;
  if (predecessor.isInterrupted) {
    const message =
      "the job with this id is a dead letter whose run was interrupted, so it was not replaced; " +
      "check what it has done, and retry or remove it first";
    throw new MosaikError("REJECTED", message, { data: { reason: "interrupted" } });
  }
  if (hasEnded(predecessor.state)) {
    const message =
      "the job with this id is a dead letter whose steps or children are still in effect, so it was not replaced; " +
      "retry or remove it first";
    throw new MosaikError("REJECTED", message, { data: { reason: "compensating" } });
  }
  refuseIfChild(queue, predecessor);
  const earlier = predecessor.successorIn > 0 ? readSuccessor(table, id) : undefined;
  if (earlier === undefined) queue.change(id, { ...predecessor, successorIn: context.version });
  else {
    warnIfNextRound(queue, id, predecessor);
    deleteSuccessor(table, id);
  }
  const place = placeOf(queue, job, earlier);
  // Those who wait for an earlier successor get the result of this one.
  const successor = newRecord(
    job,
    { ...place, addedIn: earlier?.addedIn ?? place.addedIn },
    fingerprint,
  );
  storeSuccessor(table, id, successor);
  return successor;
}

/** The last value wins, but a handler that adds its next round cannot know that somebody has replaced its job. */
function warnIfNextRound({ table, context }: QueueWrite, id: Key, job: JobRecord): void {
  // The transaction of a step records that step first, which writes the job.
  const isByStep = job.flow !== null && table.get(queueKeys.job + id)?.version === context.version;
  if (!isByStep || job.successorIn === context.version) return;
  const message =
    "the next round of a workflow has discarded a replacement that was waiting; send such a job a signal, or cancel it before you replace it";
  context.warn(table, { message, facts: { id: decodeKey(id) } });
}

/** A parent would take the end of a round for the end of its child, and could not cancel the later rounds. */
function refuseIfChild({ table, context }: QueueWrite, job: JobRecord): void {
  const { parent } = readLink(table, job) ?? {};
  if (parent === undefined || isCompensating(job) || !context.has(parent.queue)) return;
  const record = readJobRecord(context.table(parent.queue), parent.id);
  if (record?.order !== parent.order || record.state === "completed") return;
  const message =
    "the job with this id is a running child, whose parent could neither wait for its next round nor cancel it, so " +
    "it was not replaced; let the child return where it has stopped, and let the parent start a child for each round";
  throw new MosaikError("REJECTED", message, { data: { reason: "unfinished" } });
}

/**
 * When a new job may start, and where it stands.
 *
 * @param pending - the job that it replaces, if that job has not started. Their delays count together.
 */
export function placeOf(queue: QueueWrite, job: NewJob, pending: JobRecord | undefined): JobPlace {
  const { context } = queue;
  const { atMs, maxDelayMs } = job;
  let delayMs = atMs === undefined ? (job.delayMs ?? 0) : Math.ceil(atMs - context.wallMs);
  let dueByMs = 0;
  if (maxDelayMs !== undefined) {
    dueByMs = Math.min(context.now + maxDelayMs, pending?.dueByMs || Number.POSITIVE_INFINITY);
    delayMs = Math.min(delayMs, dueByMs - context.now);
    // An overdue job keeps its place, or steady replacements would keep it at the end of a backlog for ever. The order
    // of a job with signals cannot be used again, because it names a step log that is being deleted.
    if (pending?.flow === null && dueByMs <= context.now) {
      const atMs = Math.min(pending.atMs, context.now);
      const { order } = pending;
      // The time for which the earlier job has waited does not count against the deadline of this one.
      const countsFromMs = context.now;
      return {
        state: "waiting",
        atMs,
        order,
        addedIn: context.version,
        addedAtMs: context.now,
        dueByMs,
        countsFromMs,
      };
    }
  }
  const due = queue.dueIn(delayMs);
  return {
    state: due.state,
    atMs: due.atMs,
    order: context.nextToken(),
    addedIn: context.version,
    addedAtMs: context.now,
    dueByMs,
  };
}

/** @throws `REJECTED` if the queue has `capacity` unfinished jobs. */
export function checkRoom(queue: QueueWrite, capacity: number = Number.POSITIVE_INFINITY): void {
  const { waiting, delayed, running, sleeping, declined } = queue.head.counts;
  if (waiting + delayed + running + sleeping + declined < capacity) return;
  const message = `the queue is full: its capacity is ${capacity} unfinished jobs; try again later, or start more workers`;
  throw new MosaikError("REJECTED", message, { data: { reason: "full", capacity } });
}
