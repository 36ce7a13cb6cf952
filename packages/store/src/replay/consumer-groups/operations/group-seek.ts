/**
 * How a consumer group seeks to another position in its log. This implements `ConsumerGroup.seek()`.
 *
 * 1. The jobs from the new position on are removed, whatever their state, and the group takes their events from the log
 *    again. If they stayed, they would run before the earlier events of their keys.
 * 2. The jobs before the position stay. Only a forward seek discards the unfinished ones, and reports their number.
 * 3. A group may have more jobs than one write can remove. The timer continues the seek, and no job starts until it is
 *    done.
 * 4. Each job that rule 1 removes leaves a rewind marker with its offset. If the retention reaches a marked event
 *    before the group does, the group copies the event again. A log without a retention needs markers too, because a
 *    retention can be set at any time. A marker is deleted once the group has passed its event.
 * 5. The events that wait in the cursors of keys are treated like unfinished jobs.
 * 6. From level 3 on, a group counts its seeks, so that a tool can tell whether somebody else has moved it.
 * 7. From level 3 on, an unfinished gap that stays is cut off where the group takes events from the log again. A gap can
 *    reach that far because the retention may need several writes to make its gaps, and removes the events only then.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../../../engine/encoding/key-format.ts";
import type { WriteContext } from "../../../engine/operation.ts";
import {
  counterKey,
  type Key,
  prefixRange,
  type ReadonlyTable,
  type Table,
  take,
} from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import type { Start } from "../../../items/log-start.ts";
import { queueLimits } from "../../../jobs/queue/operations/limits.ts";
import { hasEnded, type JobRecord } from "../../../jobs/queue/operations/records/job-record.ts";
import { queueKeys } from "../../../jobs/queue/operations/records/queue-keys.ts";
import { change } from "../../../jobs/queue/operations/transitions/change.ts";
import type { QueueWrite } from "../../../jobs/queue/operations/transitions/queue-write.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { offsetOf, readLogHead } from "../../event-log/operations/log-layout.ts";
import type { SeekResult } from "../group-api.ts";
import { rewindMarkers, updateGroup } from "./feed.ts";
import { feedOf } from "./group-extension.ts";
import { endOf, type KeyCursors } from "./key-cursors.ts";

/** The level from which a group counts its seeks. */
export const countedSeeksLevel = 3;

/** The level from which a seek cuts off gaps. */
const cutGapsLevel = 3;

/** How many seeks a group has counted. */
export function readSeeks(table: ReadonlyTable): number {
  const entry = table.get(queueKeys.seeks);
  return entry === undefined ? 0 : layout.decode(counterLayout, entry.value);
}

/** Moves the cursor of a group, and begins to remove jobs. @throws `NOT_FOUND` if there is no such group or offset. */
export function beginSeek(table: Table, context: WriteContext, start: Start): SeekResult {
  // The seek finds jobs by their stored records, so the in-flight events have to be materialized first.
  updateGroup(table, context, (queue) => feedOf(queue)?.materializeJobs(() => true));
  return change(table, context, (queue) => {
    const { feed, counts } = queue.head;
    if (feed === null)
      throw new MosaikError("NOT_FOUND", "the event log has no consumer group with this name");
    const log = context.table(feed.log);
    const head = readLogHead(log);
    const [from, to] = [feed.cursor, offsetOf(log, head, start)];
    // If the retention has overtaken the group, "first" lies ahead of its cursor. That seek must not discard unfinished
    // events.
    const skips = start.kind === "latest" || to > Math.max(from, head.first);
    const unfinished =
      counts.waiting + counts.delayed + counts.declined + counts.running + feed.cursors.events;
    // Keep the jobs whose events the log has removed, because they have the only copies.
    const fromOffset = Math.max(to, head.first);
    feed.cursor = to;
    feed.missed = 0;
    feedOf(queue)?.removedKeys.forgetNotes();
    if (context.level >= countedSeeksLevel)
      table.put(queueKeys.seeks, layout.encode(counterLayout, readSeeks(table) + 1));
    // An earlier seek may be unfinished, so this seek takes over its remaining work.
    feed.seek = {
      fromOffset: Math.min(fromOffset, feed.seek?.fromOffset ?? fromOffset),
      skips: skips || feed.seek?.skips === true,
      nextKey: "",
      next: "",
    };
    continueSeek(queue);
    return { from, to, discarded: Math.max(0, to - from) + (skips ? unfinished : 0) };
  });
}

/** Removes the next batch of jobs, if the queue is a consumer group with an unfinished seek. */
export function continueSeek(queue: QueueWrite): void {
  const { feed } = queue.head;
  const cursors = feed?.seek ? feedOf(queue)?.cursors : undefined;
  if (!feed?.seek || cursors === undefined) return;
  const { fromOffset, skips, next } = feed.seek;
  const nextKey =
    feed.seek.nextKey === null
      ? null
      : shortenCursors(queue, cursors, feed.seek.nextKey, feed.seek);
  feed.seek = { fromOffset, skips, nextKey, next };
  if (nextKey !== null) return queue.wakeBy(queue.context.now);
  const range = { ...prefixRange(queueKeys.job), start: queueKeys.job + next };
  const found = take(queue.table, range, queueLimits.batchJobs + 1);
  for (const [at, [key]] of found.entries()) {
    const id = key.slice(queueKeys.job.length);
    if (at === queueLimits.batchJobs || (at > 0 && queue.context.isBudgetLow())) {
      feed.seek = { fromOffset, skips, nextKey, next: id };
      return queue.wakeBy(queue.context.now);
    }
    // Not every key in this range is a job: large results are stored here too.
    const job = queue.job(id);
    if (job === undefined) continue;
    const offset = Number(decodeKey(id));
    if (offset >= fromOffset || (skips && !hasEnded(job.state))) queue.remove(id, job);
    else if (queue.context.level >= cutGapsLevel) cutGap(queue, id, job, fromOffset);
    if (offset >= fromOffset)
      queue.table.put(queueKeys.rewindMarker + counterKey(offset), rewindMarkers.job);
  }
  feed.seek = null;
}

/** If a job is an unfinished gap that reaches beyond an offset, lets it end there. */
function cutGap(queue: QueueWrite, id: Key, job: JobRecord, gapEnd: number): void {
  const event = job.settings?.event;
  if (event?.gapEnd === undefined || event.gapEnd <= gapEnd || hasEnded(job.state)) return;
  queue.change(id, { ...job, settings: { ...job.settings, event: { ...event, gapEnd } } });
}

/**
 * Removes waiting events from the cursors, starting at `fromKey`. Returns the key at which to continue, or `null` when
 * done.
 */
function shortenCursors(
  { table, head }: QueueWrite,
  cursors: KeyCursors,
  fromKey: Key,
  { fromOffset, skips }: { readonly fromOffset: number; readonly skips: boolean },
): Key | null {
  const keys = cursors.listFrom(fromKey, queueLimits.batchJobs + 1);
  for (const key of keys.slice(0, queueLimits.batchJobs)) {
    const cursor = cursors.get(key);
    while (endOf(cursor) > (skips ? 0 : fromOffset)) {
      if (!cursors.mayStep()) return key;
      const offset = cursors.stepBack(cursor);
      // Mark only as many events as the group could copy within `logLimits.savedBytes`.
      const eventsLeft = head.feed?.cursors.events ?? 0;
      const isWorthMarking = eventsLeft * logLimits.overheadBytes < logLimits.savedBytes;
      if (offset !== undefined && offset >= fromOffset && isWorthMarking)
        table.put(queueKeys.rewindMarker + counterKey(offset), rewindMarkers.waiting);
    }
  }
  return keys[queueLimits.batchJobs] ?? null;
}
