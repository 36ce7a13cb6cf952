import { encodeUtf8, MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/binary";
import { cronLengthMax, lockNameBytesMax } from "../../config.ts";
import {
  type CollectionRef,
  collectionLayout,
  defineWrite,
  keyLayout,
  type Requirement,
  type WriteContext,
  type WriteOperation,
} from "../../engine/operation.ts";
import { need, needToHold, needToKeep } from "../../engine/rights.ts";
import { type Entry, type Key, prefixRange, type Table, take } from "../../engine/table.ts";
import { counterLayout, jobValueLayout, priorityLayout } from "../queue/operations/fields.ts";
import { queueLimits } from "../queue/operations/limits.ts";

/**
 * The records of all schedules, those of `node.schedule` and those of queues.
 *
 * Time zone data differs between machines, so no operation here evaluates a cron expression. The node that runs a
 * schedule works out its next step, and commits it on the condition that the record has not changed since.
 */
export const schedulesCollection: CollectionRef = {
  name: "mosaik/schedules",
  kind: "schedule",
  codec: "",
};

/** The definition of a schedule, as the user gave it. */
export interface ScheduleTerms {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly missed: "once" | "skip";
}

/**
 * The progress of a schedule. Its times are agreed wall-clock times, in milliseconds since 1970.
 */
export interface ScheduleProgress {
  /** Every time up to this one has been started or skipped. */
  readonly doneMs: number;
  /** The time of the last run that was started. */
  readonly lastMs: number | null;
  /** How often that run has been started, if it is unfinished and may be repeated; otherwise 0. */
  readonly attempts: number;
}

/** The record of a schedule. */
export interface ScheduleRecord extends ScheduleTerms, ScheduleProgress {
  /** The queue to which the data nodes add its jobs. It is empty if an elected node runs a function. */
  readonly queue: string;
}

/** A record with the version of its entry. */
export interface StoredSchedule extends ScheduleRecord {
  readonly version: number;
}

/** The job that the data nodes add at each time of a schedule. */
export interface ScheduledJob {
  readonly queue: CollectionRef;
  readonly value: Uint8Array;
  readonly priority: number;
  readonly capacity?: number | undefined;
}

const nameLayout = layout.text(lockNameBytesMax);
/** A time that a `Date` can hold. */
export const scheduleTimeLayout: Layout<number> = layout.uint(0, 8.64e15);
const termsFields = {
  name: nameLayout,
  cron: layout.text(cronLengthMax),
  timeZone: layout.text(cronLengthMax),
  missed: layout.oneOf(["once", "skip"]),
};
const progressFields = {
  doneMs: scheduleTimeLayout,
  lastMs: layout.nullable(scheduleTimeLayout),
  attempts: counterLayout,
};
const recordFields = { ...termsFields, ...progressFields, queue: layout.text() };
const recordLayout: Layout<ScheduleRecord> = layout.struct(recordFields);
const storedLayout: Layout<StoredSchedule> = layout.struct({
  ...recordFields,
  version: counterLayout,
});
export const scheduledJobLayout: Layout<ScheduledJob> = layout.struct({
  queue: layout.checked(collectionLayout, ({ kind }) => kind === "queue"),
  value: jobValueLayout,
  priority: priorityLayout,
  capacity: layout.optional(counterLayout),
});

/** All keys of records begin with this. A job has a key of its own, so that a step does not rewrite its value. */
export const recordPrefix: Key = "r";

/** The key of a schedule's record. Without a name, it is the prefix of the keys of all schedules of that queue. */
export function scheduleKey(queue: string, name = ""): Key {
  const bytes = (text: string): Key => String.fromCharCode(...encodeUtf8(text));
  return `${recordPrefix}${bytes(queue)}\xff${bytes(name)}`; // UTF-8 never contains 0xff
}

export function scheduledJobKey(record: Key): Key {
  return `a${record.slice(recordPrefix.length)}`;
}

/**
 * The requirement for storing or deleting a schedule of a queue or, if `queue` is empty, a schedule
 * of `node.schedule`.
 */
export function needToChange(queue: string, name: string): Requirement {
  if (queue === "") return { anyOf: [`hold:schedule:${name}`] };
  return need({ kind: "queue", name: queue }, "manage");
}

/**
 * The requirement for the record under a key, if the key belongs to a schedule of `node.schedule`.
 */
export function needToRun(key: Key): Requirement | undefined {
  const prefix = scheduleKey("");
  return key.startsWith(prefix) ? needToHold("schedule", key.slice(prefix.length)) : undefined;
}

/** Decodes the entry under a {@link scheduleKey}. */
export function readSchedule({ value, version }: Entry): StoredSchedule {
  return { ...layout.decode(recordLayout, value), version };
}

/** The input of {@link storeSchedule}. */
export interface ScheduleUpdate {
  readonly terms: ScheduleTerms;
  readonly job: ScheduledJob | null;
  /**
   * The next time according to the currently stored expression, as computed for the record with
   * this version.
   */
  readonly pending: { readonly version: number; readonly atMs: number } | null;
  /** What this node knows from its own runs. The record is behind if it was restored, or a write has failed. */
  readonly known: { readonly doneMs: number; readonly finishedMs: number } | null;
}

/** Creates a schedule, or changes its terms and keeps its progress. */
export const storeSchedule: WriteOperation<ScheduleUpdate, StoredSchedule> = defineWrite({
  name: "schedule.store",
  // The jobs are added later, when the author may be gone, so the right to add them is checked now.
  needs: ({ terms, job }) =>
    job === null
      ? [needToChange("", terms.name)]
      : [needToChange(job.queue.name, terms.name), need(job.queue, "add")],
  allowance: "reserve",
  input: layout.checked<ScheduleUpdate>(
    layout.struct({
      terms: layout.struct(termsFields),
      job: layout.nullable(scheduledJobLayout),
      pending: layout.nullable(layout.struct({ version: counterLayout, atMs: scheduleTimeLayout })),
      known: layout.nullable(
        layout.struct({ doneMs: scheduleTimeLayout, finishedMs: scheduleTimeLayout }),
      ),
    }),
    // The name becomes a part of the id of each job.
    ({ terms, job }) => job === null || terms.name.length <= queueLimits.scheduleNameLength,
  ),
  output: storedLayout,
  run: (table, update, context) => {
    const { terms, job } = update;
    const queue = job?.queue.name ?? "";
    const key = scheduleKey(queue, terms.name);
    if (job !== null) {
      context.table(job.queue); // refuses a name that no queue can have
      // Only a collection in the catalog can be dropped, which is what ends its schedules.
      context.create(job.queue);
      table.put(scheduledJobKey(key), layout.encode(scheduledJobLayout, job));
    }
    const entry = table.get(key);
    const progress = continuedProgress(entry && readSchedule(entry), update, context.wallMs);
    return storeScheduleRecord(table, key, { ...terms, queue, ...progress }, context);
  },
});

function continuedProgress(
  stored: StoredSchedule | undefined,
  { terms, pending, known }: ScheduleUpdate,
  wallMs: number,
): ScheduleProgress {
  // A time that a node remembers from a clock that was ahead must not keep the schedule from
  // running.
  const knownMs = known !== null && known.doneMs <= wallMs ? known.doneMs : undefined;
  if (stored === undefined) return { doneMs: knownMs ?? wallMs, lastMs: null, attempts: 0 };
  let doneMs = Math.max(stored.doneMs, knownMs ?? 0);
  if (stored.cron !== terms.cron || stored.timeZone !== terms.timeZone) {
    // The past times of a new expression were never missed, unless the former expression has a run outstanding too.
    const pendingMs = pending?.version === stored.version ? pending.atMs - 1 : wallMs;
    doneMs = Math.max(doneMs, Math.min(wallMs, pendingMs));
  }
  const { lastMs } = stored;
  const isFinished = knownMs !== undefined && (lastMs ?? 0) <= (known?.finishedMs ?? 0);
  return { doneMs, lastMs, attempts: isFinished ? 0 : stored.attempts };
}

/**
 * Sets the progress of a schedule if its record still has the given version. Returns the new
 * record, or `null`.
 */
export const advanceSchedule: WriteOperation<
  { readonly key: Key; readonly version: number; readonly progress: ScheduleProgress },
  StoredSchedule | null
> = defineWrite({
  name: "schedule.advance",
  needs: ({ key }) => [needToRun(key) ?? needToKeep],
  allowance: "always",
  input: layout.struct({
    key: keyLayout,
    version: counterLayout,
    progress: layout.struct(progressFields),
  }),
  output: layout.nullable(storedLayout),
  run: (table, { key, version, progress }, context) => {
    const stored = findScheduleRecord(table, key);
    if (stored?.version !== version) return null;
    if (stored.queue !== "") checkDataNode(context);
    return storeScheduleRecord(table, key, { ...stored, ...progress }, context);
  },
});

/** Notes that the run for a time has ended. It needs no lease, because that stays true whoever leads now. */
export const finishRun: WriteOperation<
  { readonly name: string; readonly atMs: number },
  StoredSchedule | null
> = defineWrite({
  name: "schedule.finish",
  needs: ({ name }) => [needToChange("", name)],
  allowance: "always",
  input: layout.struct({ name: nameLayout, atMs: scheduleTimeLayout }),
  output: layout.nullable(storedLayout),
  run: (table, { name, atMs }, context) => {
    const key = scheduleKey("", name);
    const stored = findScheduleRecord(table, key);
    return stored?.lastMs === atMs
      ? storeScheduleRecord(table, key, { ...stored, attempts: 0 }, context)
      : null;
  },
});

/** Removes a schedule, and returns whether there was one. */
export const deleteSchedule: WriteOperation<
  { readonly queue: string; readonly name: string },
  boolean
> = defineWrite({
  name: "schedule.delete",
  needs: ({ queue, name }) => [needToChange(queue, name)],
  input: layout.struct({ queue: nameLayout, name: nameLayout }),
  output: layout.flag,
  run: (table, { queue, name }) => remove(table, scheduleKey(queue, name)),
});

/** Removes the schedules of a queue that is being dropped. */
export function deleteSchedulesOf({ name }: CollectionRef, context: WriteContext): void {
  const table = context.table(schedulesCollection);
  const records = take(table, prefixRange(scheduleKey(name)), Number.POSITIVE_INFINITY);
  for (const [key] of records) remove(table, key);
}

export function findScheduleRecord(table: Table, key: Key): StoredSchedule | undefined {
  const entry = key.startsWith(recordPrefix) ? table.get(key) : undefined;
  return entry && readSchedule(entry);
}

export function storeScheduleRecord(
  table: Table,
  key: Key,
  record: ScheduleRecord,
  context: WriteContext,
): StoredSchedule {
  table.put(key, layout.encode(recordLayout, record));
  return { ...record, version: context.version };
}

function remove(table: Table, key: Key): boolean {
  table.delete(scheduledJobKey(key));
  return table.delete(key);
}

export function checkDataNode({ peer }: WriteContext): void {
  if (peer !== "")
    throw new MosaikError("NOT_ALLOWED", "only data nodes run the schedules of a queue");
}
