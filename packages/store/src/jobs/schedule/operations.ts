// Time zone data differs between machines, so no operation evaluates a cron expression. The node that runs a
// schedule works out its next step, and commits it on the condition that the record has not changed since.

import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { schedulesPerPage } from "../../config.ts";
import { pageOf } from "../../engine/common-operations.ts";
import {
  defineRead,
  defineWrite,
  keyLayout,
  type ReadOperation,
  type Requirement,
  type WriteContext,
  type WriteOperation,
} from "../../engine/operation.ts";
import { need, needToHold, needToKeep, needToList } from "../../engine/rights.ts";
import {
  boundsUnder,
  type Key,
  keyAfter,
  type ReadonlyTable,
  type Table,
} from "../../engine/table.ts";
import { counterLayout } from "../../items/fields.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import {
  decodeSchedule,
  findSchedule,
  isDropped,
  ownerOfSchedule,
  progressLayout,
  replaceSchedule,
  type ScheduledJob,
  type ScheduleProgress,
  type ScheduleRecord,
  type ScheduleTerms,
  type StoredSchedule,
  scheduledJobLayout,
  scheduleId,
  scheduleKeys,
  scheduleNameLayout,
  scheduleTimeLayout,
  storedScheduleLayout,
  termsLayout,
  unplannedMs,
} from "./record-operations.ts";

/**
 * The requirement for storing or deleting a schedule of a queue or, if `queue` is empty, a schedule
 * of `node.schedule`.
 */
function needToChange(queue: string, name: string): Requirement {
  if (queue === "") return { anyOf: [`hold:schedule:${name}`] };
  return need({ kind: "queue", name: queue }, "manage");
}

/** The input of {@link storeSchedule}. */
export interface ScheduleUpdate {
  readonly terms: ScheduleTerms;
  readonly job: ScheduledJob | null;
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
      terms: termsLayout,
      job: layout.nullable(scheduledJobLayout),
      known: layout.nullable(
        layout.struct({ doneMs: scheduleTimeLayout, finishedMs: scheduleTimeLayout }),
      ),
    }),
    // The name becomes a part of the id of each job.
    ({ terms, job }) => job === null || terms.name.length <= queueLimits.scheduleNameLength,
  ),
  output: storedScheduleLayout,
  run: (table, update, context) => {
    const { terms, job } = update;
    const queue = job?.queue.name ?? "";
    const id = scheduleId(queue, terms.name);
    context.checkPlace(ownerOfSchedule(queue, terms.name));
    if (job !== null) {
      context.table(job.queue); // refuses a name that no queue can have
      // Only a collection in the inventory can be dropped, which is what ends its schedules.
      context.create(job.queue);
      table.put(scheduleKeys.job + id, layout.encode(scheduledJobLayout, job));
    }
    const progress = continuedProgress(findSchedule(table, id), update, context.wallMs);
    const valueBytes = job?.value.length ?? 0;
    const quotaBytes = context.limits?.quotaBytes;
    return save(
      table,
      id,
      { ...terms, ...progress, queue, author: context.peer, quotaBytes, valueBytes },
      context,
    );
  },
});

function continuedProgress(
  stored: StoredSchedule | undefined,
  { terms, known }: ScheduleUpdate,
  wallMs: number,
): ScheduleProgress {
  // A time that a node remembers from a clock that was ahead must not keep the schedule from
  // running.
  const knownMs = known !== null && known.doneMs <= wallMs ? known.doneMs : undefined;
  if (stored === undefined)
    return { doneMs: knownMs ?? wallMs, nextMs: unplannedMs, lastMs: null, attempts: 0 };
  let doneMs = Math.max(stored.doneMs, knownMs ?? 0);
  let { nextMs } = stored;
  if (stored.times !== terms.times || stored.timeZone !== terms.timeZone) {
    // The past times of a new expression were never missed, unless the former expression has a run outstanding too.
    doneMs = Math.max(doneMs, Math.min(wallMs, nextMs - 1));
    nextMs = unplannedMs;
  }
  const { lastMs } = stored;
  const isFinished = knownMs !== undefined && (lastMs ?? 0) <= (known?.finishedMs ?? 0);
  return { doneMs, nextMs, lastMs, attempts: isFinished ? 0 : stored.attempts };
}

/** The progress that a schedule gets if its record still has a version. */
export interface ScheduleAdvance {
  readonly id: Key;
  readonly version: number;
  readonly progress: ScheduleProgress;
}

/** Sets the progress of a schedule. Returns the new record, or `null` if the record has changed. */
export const advanceSchedule: WriteOperation<ScheduleAdvance, StoredSchedule | null> = defineWrite({
  name: "schedule.advance",
  needs: ({ id }) => {
    const noQueue = scheduleId("");
    return [id.startsWith(noQueue) ? needToHold("schedule", id.slice(noQueue.length)) : needToKeep];
  },
  allowance: "always",
  input: layout.struct({ id: keyLayout, version: counterLayout, progress: progressLayout }),
  output: layout.nullable(storedScheduleLayout),
  run: (table, { id, version, progress }, context) => {
    const stored = findSchedule(table, id);
    if (stored?.version !== version) return null;
    if (stored.queue !== "") checkDataNode(context);
    context.checkPlace(ownerOfSchedule(stored.queue, stored.name));
    return save(table, id, { ...stored, ...progress }, context);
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
  input: layout.struct({ name: scheduleNameLayout, atMs: scheduleTimeLayout }),
  output: layout.nullable(storedScheduleLayout),
  run: (table, { name, atMs }, context) => {
    context.checkPlace(ownerOfSchedule("", name));
    const id = scheduleId("", name);
    const stored = findSchedule(table, id);
    return stored?.lastMs === atMs ? save(table, id, { ...stored, attempts: 0 }, context) : null;
  },
});

/** Removes a schedule, and returns whether there was one. */
export const deleteSchedule: WriteOperation<
  { readonly queue: string; readonly name: string },
  boolean
> = defineWrite({
  name: "schedule.delete",
  needs: ({ queue, name }) => [needToChange(queue, name)],
  input: layout.struct({ queue: scheduleNameLayout, name: scheduleNameLayout }),
  output: layout.flag,
  run: (table, { queue, name }, context) => {
    context.checkPlace(ownerOfSchedule(queue, name));
    const id = scheduleId(queue, name);
    if (findSchedule(table, id) === undefined) return false;
    replaceSchedule(table, id, undefined);
    return true;
  },
});

/** Asks for the schedules of one queue, or for all. `start` is the `next` of the previous page. */
interface ScheduleQuery {
  readonly queue?: string | undefined;
  readonly start?: Key | undefined;
}

/** A page of schedules, sorted by queue and name. It may be empty although more pages follow. */
interface SchedulePage {
  readonly schedules: readonly StoredSchedule[];
  readonly next?: Key | undefined;
}

/** Reads a page of schedules. */
export const readSchedules: ReadOperation<ScheduleQuery, SchedulePage> = defineRead({
  name: "schedule.page",
  needs: ({ queue }) => [queue ? need({ kind: "queue", name: queue }, "read") : needToList],
  input: layout.struct({
    queue: layout.optional(scheduleNameLayout),
    start: layout.optional(keyLayout),
  }),
  output: layout.struct({
    schedules: layout.list(storedScheduleLayout),
    next: layout.optional(keyLayout),
  }),
  run: (table, query, context) => {
    if (query.queue) context.checkPlace(ownerOfSchedule(query.queue, ""));
    return schedulePage(table, query);
  },
});

export function schedulePage(table: ReadonlyTable, { queue, start }: ScheduleQuery): SchedulePage {
  const prefix = scheduleKeys.record + (queue ? scheduleId(queue) : "");
  const { entries, isLast } = pageOf(table.scan(boundsUnder(prefix, { start })), schedulesPerPage);
  const last = isLast ? undefined : entries.at(-1);
  const schedules = entries
    .map(([, entry]) => decodeSchedule(entry))
    .filter((stored) => !isDropped(table, stored));
  return { schedules, next: last && keyAfter(last[0]).slice(prefix.length) };
}

function save(
  table: Table,
  id: Key,
  record: ScheduleRecord,
  { version }: WriteContext,
): StoredSchedule {
  replaceSchedule(table, id, record);
  return { ...record, version };
}

export function checkDataNode({ peer }: WriteContext): void {
  if (peer !== "")
    throw new MosaikError("NOT_ALLOWED", "only data nodes run the schedules of a queue");
}
