import { MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import { encodeKey } from "../../../engine/encoding/key-format.ts";
import {
  type AnyOperation,
  defineRead,
  defineWrite,
  type EngineRef,
  noInput,
  type ReadContext,
  type ReadOperation,
  type WriteContext,
  type WriteOperation,
} from "../../../engine/operation.ts";
import { counterKey, type Key, prefixRange, type ReadonlyTable } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { type Start, startLayout } from "../../../items/log-start.ts";
import {
  type BlockingRead,
  defineBlockingRead,
} from "../../../jobs/queue/operations/reads/stalls.ts";
import { runFields } from "../../../jobs/queue/operations/records/fields.ts";
import { idInIndex, runningPrefix } from "../../../jobs/queue/operations/records/job-index.ts";
import type { JobRecord } from "../../../jobs/queue/operations/records/job-record.ts";
import { readQueueHead } from "../../../jobs/queue/operations/records/queue-head.ts";
import { heldJob } from "../../../jobs/queue/operations/records/workers.ts";
import { change } from "../../../jobs/queue/operations/transitions/change.ts";
import type { QueueWrite } from "../../../jobs/queue/operations/transitions/queue-write.ts";
import type { ConsumerGroupStatus } from "../../event-log/event-api.ts";
import { parseGroupName } from "../../event-log/group-names.ts";
import {
  type LogHead,
  logKeys,
  readLogHead,
  storeLogHead,
} from "../../event-log/operations/log-layout.ts";
import type { SeekResult } from "../group-api.ts";
import { attachGroup, hasEventsToTake, holdsUpCursor, updateGroup } from "./feed.ts";
import { feedOf } from "./group-extension.ts";
import { beginSeek } from "./group-seek.ts";
import { readRemovalSummary } from "./removed-keys.ts";

/** How far a consumer group has come, as far as that can be told without its log. */
export interface GroupProgress {
  readonly cursor: number;
  readonly missed: number;
  readonly running: number;
  readonly pending: number;
  readonly deadLetters: number;
  readonly workers: number;
}

const progressLayout: Layout<GroupProgress> = layout.struct({
  cursor: counterLayout,
  missed: counterLayout,
  running: counterLayout,
  pending: counterLayout,
  deadLetters: counterLayout,
  workers: counterLayout,
});

/** The layout of a status without its keys. */
export const statusLayout: Layout<Omit<ConsumerGroupStatus, "waitingKeys">> = layout.struct({
  name: layout.text(),
  nextOffset: counterLayout,
  lag: counterLayout,
  running: counterLayout,
  pending: counterLayout,
  deadLetters: counterLayout,
  missed: counterLayout,
  workers: counterLayout,
});

/** Reads the progress of a group, or returns `undefined` if there is no such group. */
export function readProgress(table: ReadonlyTable): GroupProgress | undefined {
  const { feed, counts, workers } = readQueueHead(table);
  if (feed === null) return undefined;
  const { waiting, delayed, declined, running, failed } = counts;
  const { cursor, missed } = feed;
  const pending = waiting + delayed + declined + feed.cursors.events;
  return { cursor, missed, running, pending, deadLetters: failed, workers };
}

/**
 * The status of a group without its keys. The head of its log may be a little older than its progress.
 *
 * @param removed - how many of the events that it has not come to were removed with their keys.
 */
export function consumerGroupStatus(
  name: string,
  progress: GroupProgress,
  log: LogHead,
  removed = 0,
): ConsumerGroupStatus {
  const { cursor, missed, running, pending, deadLetters, workers } = progress;
  const nextOffset = Math.max(cursor, log.first);
  const isOvertaken = cursor < log.first;
  // Nobody can tell how many of the removed events lie in a gap.
  const ahead = Math.max(0, log.next - nextOffset - (isOvertaken ? 0 : removed));
  // A gap counts like an event, also before it has become a job.
  const lag = ahead + running + pending + Number(isOvertaken);
  return {
    name,
    nextOffset,
    lag,
    running,
    pending,
    deadLetters,
    missed: missed + nextOffset - cursor,
    workers,
  };
}

/** Finds a running event for which the backlog of a group is waiting. Most of that backlog is still in the log. */
export const findBlockingEvent: BlockingRead = defineBlockingRead(
  "queue.blocking-event",
  hasEventsToTake,
  holdsUpCursor,
);

/** Reads the progress of a group. */
export const getProgress: ReadOperation<null, GroupProgress | undefined> = defineRead({
  name: "group.progress",
  needs: "read",
  input: noInput,
  output: layout.optional(progressLayout),
  run: readProgress,
});

/** Creates a group, unless it exists. The registration of a worker does that too. */
export const createGroup: WriteOperation<Start, void> = defineWrite({
  name: "group.create",
  needs: "work",
  allowance: "reserve",
  input: startLayout,
  output: layout.nothing,
  run: (table, start, context, group) =>
    change(table, context, (queue) => attachGroup(queue, group, start)),
});

/** Moves a group to another place in its log. @throws `NOT_FOUND` if there is no such group or offset. */
export const moveGroup: WriteOperation<Start, SeekResult> = defineWrite({
  name: "group.move",
  needs: "manage",
  allowance: "always",
  input: startLayout,
  output: layout.struct({ from: counterLayout, to: counterLayout, discarded: counterLayout }),
  run: (table, start, context) => beginSeek(table, context, start),
});

/** Deletes a group, and returns its last status if there was one. @throws `REJECTED` while it has workers. */
export const deleteGroup: WriteOperation<null, ConsumerGroupStatus | undefined> = defineWrite({
  name: "group.delete",
  needs: "manage",
  input: noInput,
  output: layout.optional(statusLayout),
  run: (_table, _input, context, group) => {
    const status = statusOfGroup(group, context);
    if (status !== undefined) context.drop(group);
    return status;
  },
});

/** The status of a queue without its keys, or `undefined` if it is not a consumer group. */
export function statusOfGroup(
  group: EngineRef,
  context: Pick<ReadContext, "level" | "table">,
): ConsumerGroupStatus | undefined {
  const table = context.table(group);
  const { feed } = readQueueHead(table);
  const progress = readProgress(table);
  const names = parseGroupName(group.name);
  if (feed === null || progress === undefined || names === undefined) return undefined;
  const log = readLogHead(context.table(feed.log));
  return consumerGroupStatus(names.group, progress, log, readRemovalSummary(table, context).events);
}

/**
 * Notes that a run has done its work, so that neither its event nor an earlier event of its batch ever runs again. As a
 * part of a write, it fences that write.
 *
 * @throws `LEASE_LOST` if the run no longer holds its event, and `ALREADY_EXISTS` if it has acknowledged it before.
 */
export const acknowledgeEvent: WriteOperation<{ readonly id: Key; readonly token: number }, void> =
  defineWrite({
    name: "group.acknowledge",
    needs: "work",
    allowance: "always",
    input: layout.struct(runFields),
    output: layout.nothing,
    run: (table, run, context) => {
      updateGroup(table, context, (queue) =>
        feedOf(queue)?.materializeJobs(({ token }) => token === run.token),
      );
      const job = heldJob(table, run, context.peer);
      const event = job.settings?.event;
      if (event === undefined || event.isAcknowledged) {
        const message = "this run has acknowledged its event already, so nothing was written";
        throw new MosaikError("ALREADY_EXISTS", message);
      }
      updateGroup(table, context, (queue) => {
        for (const id of earlierInBatch(queue, job)) acknowledge(queue, id, queue.indexedJob(id));
        acknowledge(queue, run.id, job);
      });
    },
  });

function acknowledge(queue: QueueWrite, id: Key, job: JobRecord): void {
  const event = job.settings?.event;
  if (event === undefined || event.isAcknowledged) return;
  queue.change(id, { ...job, settings: { event: { ...event, isAcknowledged: true } } });
}

/** The ids of the events before a running job in its batch. They have completed, but their reports are still on their way. */
function earlierInBatch(queue: QueueWrite, { worker, token, settings }: JobRecord): Key[] {
  const batch = settings?.event?.batch ?? token;
  if (batch === token) return [];
  const prefix = runningPrefix(worker);
  // A range must not end within a page of the index.
  const range = { ...prefixRange(prefix), start: prefix + counterKey(batch) };
  const end = prefix + counterKey(token);
  return queue.index
    .read(range, token - batch)
    .filter((key) => key < end)
    .map(idInIndex);
}

/** The operations that a queue has for being a consumer group. */
export const groupOperations: readonly AnyOperation[] = [
  getProgress,
  createGroup,
  moveGroup,
  deleteGroup,
  acknowledgeEvent,
];

/**
 * Takes a queue that is being dropped off the list of its log, if it is a consumer group.
 *
 * @throws `REJECTED` if it has workers, which would create it again and handle all events once more.
 */
export function detachGroup(table: ReadonlyTable, context: WriteContext, queue: EngineRef): void {
  const { feed, workers } = readQueueHead(table);
  const names = parseGroupName(queue.name);
  if (feed === null || names === undefined) return;
  if (workers > 0) {
    const message = `the consumer group "${names.group}" has ${workers} workers, which would create it again; close them first`;
    throw new MosaikError("REJECTED", message, { data: { reason: "workers" } });
  }
  const log = context.table(feed.log);
  log.delete(logKeys.group + encodeKey(names.group));
  const head = readLogHead(log);
  head.groups--;
  storeLogHead(log, head);
}
