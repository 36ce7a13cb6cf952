import { MosaikError } from "@mosaik/primitives";
import { invariant, layout } from "@mosaik/primitives/internal";
import { scheduleBatch } from "../../config.ts";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import {
  call,
  defineWrite,
  type EngineRef,
  type Kind,
  noInput,
  type WriteContext,
  type WriteOperation,
} from "../../engine/operation.ts";
import { needToKeep } from "../../engine/rights.ts";
import { type Key, prefixRange, type ReadonlyTable, type Table, take } from "../../engine/table.ts";
import { hasEnded, readJobRecord } from "../queue/operations/records/job-record.ts";
import { addManyJobs } from "../queue/operations/transitions/adding.ts";
import {
  advanceSchedule,
  checkDataNode,
  deleteSchedule,
  finishRun,
  readSchedules,
  type ScheduleAdvance,
  storeSchedule,
} from "./operations.ts";
import {
  decodeSchedule,
  findSchedule,
  replaceSchedule,
  type ScheduleRecord,
  type Sweep,
  scheduledJobId,
  scheduledJobLayout,
  scheduleId,
  scheduleKeys,
  schedulesCollection,
  sweepLayout,
} from "./record-operations.ts";

// Only data nodes import this file, so that a page without queues need not load the code that adds jobs.

/** Advances a schedule like {@link advanceSchedule}, and adds the job for the time that it has reached. */
export const fireSchedule: WriteOperation<ScheduleAdvance, void> = defineWrite({
  name: "schedule.fire",
  needs: () => [needToKeep],
  allowance: "reserve",
  input: advanceSchedule.input,
  output: layout.nothing,
  run: (table, { id, version, progress }, context) => {
    checkDataNode(context);
    const stored = findSchedule(table, id);
    if (stored?.version !== version) return;
    const entry = table.get(scheduleKeys.job + id);
    invariant(entry !== undefined, "a schedule of a queue has a job");
    const { queue, overlap, interrupted, ...template } = layout.decode(
      scheduledJobLayout,
      entry.value,
    );
    if (overlap === "skip" && hasUnfinishedJob(context.table(queue), stored)) {
      const message = `its previous job has not ended; check the workers, or pass overlap: "allow"`;
      throw new MosaikError("REJECTED", message);
    }
    const { author, quotaBytes } = stored;
    if (quotaBytes !== undefined) context.payer = { peer: author, quotaBytes };
    replaceSchedule(table, id, { ...stored, ...progress });
    const scheduledMs = progress.doneMs;
    // Clients are refused these ids, but one may have been taken before the schedule existed.
    const job = {
      ...template,
      id: jobIdOf(stored.name, scheduledMs),
      settings: { scheduledMs, interrupted },
      replace: true,
    };
    context.call(call(queue, addManyJobs, [job]));
  },
});

function jobIdOf(schedule: string, atMs: number): Key {
  return encodeKey(scheduledJobId(schedule, atMs));
}

function hasUnfinishedJob(queue: ReadonlyTable, { name, lastMs }: ScheduleRecord): boolean {
  const job = lastMs === null ? undefined : readJobRecord(queue, jobIdOf(name, lastMs));
  return job !== undefined && !hasEnded(job.state);
}

/** Ends the schedules of a queue that is being dropped. If there are many, the leader removes the rest later. */
export function dropSchedulesOf({ name }: EngineRef, context: WriteContext): void {
  const queueId = scheduleId(name);
  const start = scheduleKeys.record + queueId;
  sweep(context.table(schedulesCollection), queueId, { droppedIn: context.version, start });
}

/** Removes the next batch of the schedules that dropped queues have left. */
export const sweepSchedules: WriteOperation<null, void> = defineWrite({
  name: "schedule.sweep",
  needs: () => [needToKeep],
  allowance: "always",
  input: noInput,
  output: layout.nothing,
  run: (table) => {
    for (const [key, { value }] of take(table, prefixRange(scheduleKeys.sweep), 1))
      sweep(table, key.slice(scheduleKeys.sweep.length), layout.decode(sweepLayout, value));
  },
});

function sweep(table: Table, queueId: Key, { droppedIn, start }: Sweep): void {
  const range = { ...prefixRange(scheduleKeys.record + queueId), start };
  let bytes = 0;
  for (const [at, [key, entry]] of take(table, range, scheduleBatch.count + 1).entries()) {
    if (at === scheduleBatch.count || bytes >= scheduleBatch.bytes) {
      table.put(
        scheduleKeys.sweep + queueId,
        layout.encode(sweepLayout, { droppedIn, start: key }),
      );
      return;
    }
    if (entry.version > droppedIn) continue;
    bytes += decodeSchedule(entry).valueBytes;
    replaceSchedule(table, key.slice(scheduleKeys.record.length), undefined);
  }
  table.delete(scheduleKeys.sweep + queueId);
}

/** The kind of {@link schedulesCollection}. */
export const scheduleKind: Kind = {
  name: "schedule",
  ownCollections: [schedulesCollection],
  stores: ({ sort, name }, context) =>
    sort === "schedule" &&
    findSchedule(context.table(schedulesCollection), scheduleId("", name)) !== undefined,
  // The entries include the values of jobs, which the right to list schedules must not reveal.
  needToRead: () => needToKeep,
  operations: [
    storeSchedule,
    advanceSchedule,
    finishRun,
    fireSchedule,
    deleteSchedule,
    sweepSchedules,
    readSchedules,
  ],
};
