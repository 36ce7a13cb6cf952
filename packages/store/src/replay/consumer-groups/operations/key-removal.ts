/**
 * How the events of one key are removed from a consumer group. This implements `ConsumerGroup.discardKey()`.
 *
 * 1. A removal covers the events that the log has at its first write, wherever they are: in flight, in jobs, in the
 *    cursor of the key, or in the part of the log that the group has not come to (see removed-keys.ts).
 * 2. Its client repeats one write of bounded size until nothing is left, and gets each removed event from one of them.
 * 3. Between these writes, the removal holds the key as an aborted run does, so no event of that key starts, and all
 *    other keys go on. The hold expires if the client goes away.
 * 4. The earliest events go first, so what an unfinished removal leaves is still in order.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../../../engine/encoding/key-format.ts";
import { defineWrite, keyLayout, type WriteOperation } from "../../../engine/operation.ts";
import { type Key, prefixRange, take } from "../../../engine/table.ts";
import { counterLayout, encodedText } from "../../../items/fields.ts";
import { itemLimits } from "../../../items/limits.ts";
import { queueLimits } from "../../../jobs/queue/operations/limits.ts";
import type { FeedRecord } from "../../../jobs/queue/operations/records/feed-record.ts";
import {
  type JobState,
  jobStateLayout,
} from "../../../jobs/queue/operations/records/job-record.ts";
import { endClientHold, holdForClient } from "../../../jobs/queue/operations/records/key-holds.ts";
import { keyIndexPrefix } from "../../../jobs/queue/operations/records/key-index.ts";
import { change } from "../../../jobs/queue/operations/transitions/change.ts";
import type { QueueWrite } from "../../../jobs/queue/operations/transitions/queue-write.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { readLogHead } from "../../event-log/operations/log-layout.ts";
import { feedOf } from "./group-extension.ts";
import { LogEvents } from "./log-events.ts";
import {
  keyRemovalLevel,
  type RemovalSummary,
  type RemovedKeys,
  readRemovedBefore,
} from "./removed-keys.ts";

/** A removal that needs another write. */
export interface UnfinishedRemoval {
  /** The events from this offset on are spared. */
  readonly end: number;
  /** The token of its hold on the key. */
  readonly hold: number;
}

interface RemovalRequest {
  readonly key: Key;
  readonly sparesDeadLetters: boolean;
  /** What the previous write has returned, unless this is the first. */
  readonly unfinished?: UnfinishedRemoval | undefined;
}

/** An event that was removed, and the state in which it was. */
export interface RemovedEvent {
  readonly offset: number;
  readonly state: JobState;
}

/** What one write has removed. */
export interface RemovalStep {
  readonly jobs: readonly RemovedEvent[];
  /** The offsets of the events that were waiting in the log. */
  readonly waiting: readonly number[];
  readonly unfinished?: UnfinishedRemoval | undefined;
}

const unfinishedLayout = layout.optional(
  layout.struct({ end: counterLayout, hold: counterLayout }),
);

/** Removes the next events of a key. @throws `REJECTED` if the group has too many notes of removed keys. */
export const removeKey: WriteOperation<RemovalRequest, RemovalStep> = defineWrite({
  name: "group.remove-key",
  since: keyRemovalLevel,
  needs: "manage",
  allowance: "always",
  input: layout.struct({
    key: encodedText(itemLimits.keyLength),
    sparesDeadLetters: layout.flag,
    unfinished: unfinishedLayout,
  }),
  output: layout.struct({
    jobs: layout.list(layout.struct({ offset: counterLayout, state: jobStateLayout })),
    waiting: layout.list(counterLayout),
    unfinished: unfinishedLayout,
  }),
  run: (table, request: RemovalRequest, context) =>
    change(table, context, (queue) => removeNext(queue, request)),
});

function removeNext(queue: QueueWrite, request: RemovalRequest): RemovalStep {
  const { key, unfinished } = request;
  const record = queue.head.feed;
  const feed = feedOf(queue);
  if (record === null || feed === undefined) return { jobs: [], waiting: [] };
  const { next } = readLogHead(queue.context.table(record.log));
  const end = Math.min(unfinished?.end ?? next, next);
  if (unfinished === undefined && record.cursor < end) checkRoomForNote(feed.removedKeys.summary);
  feed.materializeByKey(key);
  const cursor = feed.cursors.find(key);
  // The gap that the cursor names is among the jobs.
  if (cursor !== undefined) cursor.gap = null;
  const jobs: RemovedEvent[] = [];
  const waiting: number[] = [];
  const isDone =
    // Until a seek has ended, an event may be both a job and ahead of the group.
    record.seek === null &&
    removeJobs(queue, request, end, jobs) &&
    feed.cursors.removeWaiting(key, end, waiting) &&
    removeAhead(queue, record, feed.removedKeys, key, end, waiting);
  if (isDone) {
    if (unfinished !== undefined) endClientHold(queue, unfinished.hold);
    return { jobs, waiting };
  }
  const hold = holdForClient(queue, key, unfinished?.hold, logLimits.removalHoldMs);
  return { jobs, waiting, unfinished: { end, hold } };
}

function checkRoomForNote({ keys }: RemovalSummary): void {
  if (keys < logLimits.removedKeys) return;
  const message =
    `the consumer group has yet to pass over the events of ${keys} removed keys, so nothing was removed; ` +
    "let its workers catch up first";
  throw new MosaikError("REJECTED", message, { data: { reason: "full" } });
}

/** Adds the jobs that it removes to `removed`, and returns whether none is left. */
function removeJobs(
  queue: QueueWrite,
  { key, sparesDeadLetters }: RemovalRequest,
  end: number,
  removed: RemovedEvent[],
): boolean {
  // The index has the running jobs of a key first, and its dead letters last.
  const prefix = keyIndexPrefix(key, sparesDeadLetters ? "waiting" : undefined);
  const entries = take(queue.table, prefixRange(prefix), queueLimits.batchJobs);
  for (const [, entry] of entries) {
    const id = layout.decode(keyLayout, entry.value);
    const offset = Number(decodeKey(id));
    if (offset >= end) continue;
    const job = queue.indexedJob(id);
    queue.remove(id, job);
    removed.push({ offset, state: job.state });
  }
  return entries.length < queueLimits.batchJobs || removed.length === 0;
}

/** Like {@link removeJobs}, for the events that the group has not come to. */
function removeAhead(
  { table, context }: QueueWrite,
  record: FeedRecord,
  notes: RemovedKeys,
  key: Key,
  end: number,
  removed: number[],
): boolean {
  const log = context.table(record.log);
  const events = new LogEvents(log);
  const noted = readRemovedBefore(table, notes.summary, key);
  const from = Math.max(record.cursor, readLogHead(log).first, noted);
  if (from >= end) return true;
  const last = Math.min(end, from + logLimits.scannedEvents);
  const earlier = removed.length;
  let offset = from;
  do {
    if (events.at(offset).event.key === key) removed.push(offset);
  } while (++offset < last && !context.isBudgetLow());
  const found = removed.length - earlier;
  // The note also tells the next write where to go on.
  if (found > 0 || offset < end) notes.note(key, offset, found);
  return offset === end;
}
