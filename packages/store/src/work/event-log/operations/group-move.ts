/**
 * How a consumer group moves to another place in its log.
 *
 * 1. The jobs from the new position on are removed, whatever their state, and the group takes their events from the log
 *    again. If they stayed, they would run before the earlier events of their keys.
 * 2. The jobs before the position stay. Only a move forward discards those that are unfinished, and says how many.
 * 3. A group may have more jobs than one write can remove. The timer continues, and no job starts until it is done.
 * 4. The offsets of the removed jobs are noted. If the retention comes to such an event before the group does, the group
 *    copies it again. A log without a retention needs the notes too, because it can be given one at any time. A note is
 *    deleted once the group has passed its event.
 * 5. The events that wait in the cursors of keys are treated like unfinished jobs.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { decodeKey } from "../../../engine/encoding/key-format.ts";
import type { WriteContext } from "../../../engine/operation.ts";
import { counterKey, type Key, prefixRange, type Table, take } from "../../../engine/table.ts";
import { change } from "../../jobs/queue/operations/change.ts";
import type { Start } from "../../jobs/queue/operations/feed-record.ts";
import { hasEnded } from "../../jobs/queue/operations/job-record.ts";
import { queueLimits } from "../../jobs/queue/operations/limits.ts";
import { queueKeys } from "../../jobs/queue/operations/queue-keys.ts";
import type { QueueWrite } from "../../jobs/queue/operations/queue-write.ts";
import type { ConsumerGroupMove } from "../event-api.ts";
import { amendGroup, givenBackNotes } from "./feed.ts";
import { feedOf } from "./group-extension.ts";
import { endOf, type KeyCursors } from "./key-cursors.ts";
import { logLimits } from "./limits.ts";
import { offsetOf, readLogHead } from "./log-layout.ts";

/** Moves the cursor of a group, and begins to remove jobs. @throws `NOT_FOUND` if there is no such group or offset. */
export function beginMove(table: Table, context: WriteContext, start: Start): ConsumerGroupMove {
  // The search for jobs reads stored records, so the loans need theirs first.
  amendGroup(table, context, (queue) => feedOf(queue)?.recall(() => true));
  return change(table, context, (queue) => {
    const { feed, counts } = queue.head;
    if (feed === null)
      throw new MosaikError("NOT_FOUND", "the event log has no consumer group with this name");
    const log = context.table(feed.log);
    const head = readLogHead(log);
    const [from, to] = [feed.cursor, offsetOf(log, head, start)];
    // "first" lies ahead of a group that the retention has overtaken, but does not ask to give up what the group has.
    const skips = start.kind === "latest" || to > Math.max(from, head.first);
    const unfinished =
      counts.waiting + counts.delayed + counts.declined + counts.running + feed.cursors.events;
    // A job has the only copy of an event that the log no longer has.
    const fromOffset = Math.max(to, head.first);
    feed.cursor = to;
    feed.missed = 0;
    // An earlier move may not be done yet.
    feed.sweep = {
      fromOffset: Math.min(fromOffset, feed.sweep?.fromOffset ?? fromOffset),
      skips: skips || feed.sweep?.skips === true,
      nextKey: "",
      next: "",
    };
    continueMove(queue);
    return { from, to, discarded: Math.max(0, to - from) + (skips ? unfinished : 0) };
  });
}

/** Removes the next batch of jobs, if the queue is a group that is being moved. */
export function continueMove(queue: QueueWrite): void {
  const { feed } = queue.head;
  const cursors = feed?.sweep ? feedOf(queue)?.cursors : undefined;
  if (!feed?.sweep || cursors === undefined) return;
  const { fromOffset, skips, next } = feed.sweep;
  const nextKey =
    feed.sweep.nextKey === null
      ? null
      : shortenCursors(queue, cursors, feed.sweep.nextKey, feed.sweep);
  feed.sweep = { fromOffset, skips, nextKey, next };
  if (nextKey !== null) return queue.wakeBy(queue.context.now);
  const range = { ...prefixRange(queueKeys.job), start: queueKeys.job + next };
  const found = take(queue.table, range, queueLimits.batchJobs + 1);
  for (const [at, [key]] of found.entries()) {
    const id = key.slice(queueKeys.job.length);
    if (at === queueLimits.batchJobs || (at > 0 && queue.context.isBudgetLow())) {
      feed.sweep = { fromOffset, skips, nextKey, next: id };
      return queue.wakeBy(queue.context.now);
    }
    // A large result has an entry among the records.
    const job = queue.job(id);
    if (job === undefined) continue;
    const offset = Number(decodeKey(id));
    if (offset >= fromOffset || (skips && !hasEnded(job.state))) queue.remove(id, job);
    if (offset >= fromOffset)
      queue.table.put(queueKeys.givenBack + counterKey(offset), givenBackNotes.job);
  }
  feed.sweep = null;
}

/** Removes waiting events from the cursors from a key on. Returns the key at which to go on, or `null` if none is left. */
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
      // The group could not save more events than these from the retention anyway.
      const eventsLeft = head.feed?.cursors.events ?? 0;
      const isWorthNoting = eventsLeft * logLimits.overheadBytes < logLimits.savedBytes;
      if (offset !== undefined && offset >= fromOffset && isWorthNoting)
        table.put(queueKeys.givenBack + counterKey(offset), givenBackNotes.waiting);
    }
  }
  return keys[queueLimits.batchJobs] ?? null;
}
