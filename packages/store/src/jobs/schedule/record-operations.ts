/**
 * How schedules are stored. A schedule is identified by its queue and its name, and a schedule
 * that was made with `node.schedule` has "" as its queue. Such a schedule has a record, but no job.
 *
 * | key | value |
 * |---|---|
 * | `r` queue, name | the {@link ScheduleRecord} |
 * | `a` queue, name | the {@link ScheduledJob}, apart from the record so that a run does not rewrite it |
 * | `n` `nextMs`, queue, name | nothing: the index in which the leader finds what is due |
 * | `d` `doneMs`, queue, name | nothing: the index in which it finds schedules that ran early because the clock was ahead |
 * | `x` queue | the {@link Sweep} of a dropped queue whose schedules are still being removed |
 *
 * @module
 */

import { encodeUtf8, formatIsoTime, type Layout, layout } from "@mosaik/primitives/internal";
import { cronLengthMax, lockNameBytesMax, scheduleEveryMs } from "../../config.ts";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import { definedCollectionLayout, type EngineRef, keyLayout } from "../../engine/operation.ts";
import type { Subject } from "../../engine/spaces/names.ts";
import {
  counterKey,
  type Entry,
  type Key,
  noValue,
  type ReadonlyTable,
  type Table,
} from "../../engine/table.ts";
import { counterLayout, itemValueLayout } from "../../items/fields.ts";
import { deadlineMsLayout, priorityLayout } from "../queue/operations/records/fields.ts";

/** The collection of all schedules, those of `node.schedule` and those of queues. */
export const schedulesCollection: EngineRef = {
  name: "mosaik/schedules",
  kind: "schedule",
  codec: "",
};

/** The key prefixes of {@link schedulesCollection}. */
export const scheduleKeys = { record: "r", job: "a", next: "n", done: "d", sweep: "x" } as const;

/** The definition of a schedule, as the user gave it. */
export interface ScheduleTerms {
  readonly name: string;
  /** A cron expression, or an interval in milliseconds. */
  readonly times: string | number;
  readonly timeZone: string;
  readonly missed: "once" | "skip";
}

/** The progress of a schedule. Its times are agreed wall-clock times, in milliseconds since 1970. */
export interface ScheduleProgress {
  /** Every time up to this one has been started or skipped. */
  readonly doneMs: number;
  /** The first time after that, or {@link unplannedMs} or {@link noNextMs}. */
  readonly nextMs: number;
  /** The time of the last run that was started. */
  readonly lastMs: number | null;
  /** How often that run has been started, if it is unfinished and may be repeated; otherwise 0. */
  readonly attempts: number;
}

/** The `nextMs` of a new or changed schedule. It makes the schedule due at once, so its real next time is soon computed. */
export const unplannedMs = 0;
/** The `nextMs` of a schedule that will never run again. It is the last time that a `Date` can hold. */
export const noNextMs = 8.64e15;

/** The record of a schedule. */
export interface ScheduleRecord extends ScheduleTerms, ScheduleProgress {
  /** The queue to which the data nodes add its jobs, or "" for `node.schedule`, whose function an elected node runs. */
  readonly queue: string;
  /** The peer that stored it last. */
  readonly author: string;
  /** The quota in the author's ticket when it stored the schedule. The schedule's jobs count against this quota. */
  readonly quotaBytes?: number | undefined;
  /** The size of its job's value. It lets the leader limit the size of a batch of jobs without reading their values. */
  readonly valueBytes: number;
}

/** A record with the version of its entry. */
export interface StoredSchedule extends ScheduleRecord {
  readonly version: number;
}

/** The job that the data nodes add at each time of a schedule. */
export interface ScheduledJob {
  readonly queue: EngineRef;
  readonly value: Uint8Array;
  readonly priority: number;
  readonly overlap: "skip" | "allow";
  readonly capacity?: number | undefined;
  readonly deadlineMs?: number | undefined;
  readonly interrupted?: "retry" | "fail" | undefined;
}

/** The removal of the schedules of a dropped queue. */
export interface Sweep {
  /** The version of the drop. Newer records belong to a new queue of the same name. */
  readonly droppedIn: number;
  /** The key of the record at which the removal continues. */
  readonly start: Key;
}

export const scheduleNameLayout: Layout<string> = layout.text(lockNameBytesMax);
export const scheduleTimeLayout: Layout<number> = layout.uint(0, noNextMs);
const termsFields = {
  name: scheduleNameLayout,
  times: layout.either(
    layout.text(cronLengthMax),
    layout.uint(scheduleEveryMs.min, scheduleEveryMs.max),
    (times) => typeof times === "string",
  ),
  timeZone: layout.text(64),
  missed: layout.oneOf(["once", "skip"]),
};
const progressFields = {
  doneMs: scheduleTimeLayout,
  nextMs: scheduleTimeLayout,
  lastMs: layout.nullable(scheduleTimeLayout),
  attempts: counterLayout,
};
const recordFields = {
  ...termsFields,
  ...progressFields,
  queue: layout.text(),
  author: layout.text(),
  quotaBytes: layout.optional(layout.uint()),
  valueBytes: counterLayout,
};
const recordLayout: Layout<ScheduleRecord> = layout.struct(recordFields);
export const termsLayout: Layout<ScheduleTerms> = layout.struct(termsFields);
export const progressLayout: Layout<ScheduleProgress> = layout.struct(progressFields);
export const storedScheduleLayout: Layout<StoredSchedule> = layout.struct({
  ...recordFields,
  version: counterLayout,
});
export const scheduledJobLayout: Layout<ScheduledJob> = layout.struct({
  queue: layout.checked(definedCollectionLayout, ({ kind }) => kind === "queue"),
  value: itemValueLayout,
  priority: priorityLayout,
  overlap: layout.oneOf(["skip", "allow"]),
  capacity: layout.optional(counterLayout),
  deadlineMs: layout.optional(deadlineMsLayout),
  interrupted: layout.optional(layout.oneOf(["retry", "fail"])),
});
export const sweepLayout: Layout<Sweep> = layout.struct({
  droppedIn: counterLayout,
  start: keyLayout,
});

/** Identifies a schedule in keys. Without a name, it is the prefix of the ids of a queue's schedules. */
export function scheduleId(queue: string, name = ""): Key {
  return encodeKey(queue) + String.fromCharCode(...encodeUtf8(name));
}

/** The id of the job that the schedule of a queue adds for a time. */
export function scheduledJobId(schedule: string, atMs: number): string {
  return `${schedule}@${formatIsoTime(atMs)}`;
}

/** The queue of a schedule, or the election that picks the node to run its function. They move between spaces together. */
export function ownerOfSchedule(queue: string, name: string): Subject {
  return queue === "" ? { sort: "schedule", name } : { sort: "collection", name: queue };
}

/** Decodes the entry of a record. */
export function decodeSchedule({ value, version }: Entry): StoredSchedule {
  return { ...layout.decode(recordLayout, value), version };
}

/** Reads a record, even if its queue has been dropped. */
export function readSchedule(table: ReadonlyTable, id: Key): StoredSchedule | undefined {
  const entry = table.get(scheduleKeys.record + id);
  return entry && decodeSchedule(entry);
}

/** Whether a record only waits for its removal, because its queue has been dropped. */
export function isDropped(table: ReadonlyTable, { queue, version }: StoredSchedule): boolean {
  const entry = table.get(scheduleKeys.sweep + scheduleId(queue));
  return entry !== undefined && version <= layout.decode(sweepLayout, entry.value).droppedIn;
}

/** Reads the record of a schedule that is in effect. */
export function findSchedule(table: ReadonlyTable, id: Key): StoredSchedule | undefined {
  const stored = readSchedule(table, id);
  return stored === undefined || isDropped(table, stored) ? undefined : stored;
}

/** Stores a record or, if none is given, removes the schedule. The indexes are kept in step. */
export function replaceSchedule(table: Table, id: Key, record: ScheduleRecord | undefined): void {
  const before = indexKeys(id, readSchedule(table, id));
  const after = indexKeys(id, record);
  for (const key of before) if (!after.includes(key)) table.delete(key);
  for (const key of after) if (!before.includes(key)) table.put(key, noValue);
  if (record === undefined) {
    table.delete(scheduleKeys.record + id);
    table.delete(scheduleKeys.job + id);
  } else table.put(scheduleKeys.record + id, layout.encode(recordLayout, record));
}

function indexKeys(id: Key, record: ScheduleRecord | undefined): Key[] {
  if (record === undefined || record.queue === "") return [];
  return [
    scheduleKeys.next + counterKey(record.nextMs) + id,
    scheduleKeys.done + counterKey(record.doneMs) + id,
  ];
}
