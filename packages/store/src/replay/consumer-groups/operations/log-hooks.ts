/**
 * What the operations of a log ask of its consumer groups. They use nothing else of them, and know nothing of queues.
 *
 * @module
 */

import type { EngineRef, ReadContext, WriteContext } from "../../../engine/operation.ts";
import {
  type Entry,
  type Key,
  prefixRange,
  type Table,
  take,
  valueLength,
} from "../../../engine/table.ts";
import { readQueueHead } from "../../../jobs/queue/operations/records/queue-head.ts";
import { queueKeys } from "../../../jobs/queue/operations/records/queue-keys.ts";
import { change } from "../../../jobs/queue/operations/transitions/change.ts";
import { groupRef } from "../../event-log/group-names.ts";
import { endOfBlock, readGroupNames } from "../../event-log/operations/log-layout.ts";
import { rewindMarkersBefore, updateGroup } from "./feed.ts";
import { feedOf } from "./group-extension.ts";
import { readFirstWaiting } from "./key-cursors.ts";

/** Tells the groups with a free slot about new events. Any other group looks for events when it gets a slot. */
export function offerToGroups(
  table: Table,
  context: WriteContext,
  log: EngineRef,
  bytes: number,
): void {
  // Dispatching copies the events for each group. If the copies could make the append exceed a quota, the groups'
  // timers dispatch instead.
  const names = readGroupNames(table);
  const dispatchesNow = context.payer === undefined && context.hasRoom(3 * bytes * names.length);
  for (const name of names) {
    const group = context.table(groupRef(log, name));
    if (take(group, prefixRange(queueKeys.freeWorker), 1).length === 0) continue;
    if (dispatchesNow) change(group, context, () => {});
    else updateGroup(group, context, (queue) => queue.wakeBy(context.now));
  }
}

/**
 * Lets every group copy the events that it still needs from blocks that are about to be removed. Returns false if a
 * later write has to continue.
 */
export function letGroupsCopy(
  table: Table,
  context: WriteContext,
  log: EngineRef,
  blocks: readonly (readonly [Key, Entry])[],
): boolean {
  const last = blocks.at(-1);
  if (last === undefined) return true;
  const end = endOfBlock(last[0]);
  const freedBytes = blocks.reduce((sum, [, block]) => sum + valueLength(block), 0);
  let hasCopied = false;
  for (const name of readGroupNames(table)) {
    const group = context.table(groupRef(log, name));
    const { feed } = readQueueHead(group);
    // An unfinished seek may still add rewind markers for these blocks.
    if (feed?.seek) return false;
    const hasInFlight = feed?.inFlight.some(({ offset }) => offset < end) === true;
    // A cursor still has to scan its range of the log if all of its events were discarded.
    const hasWaiting = Boolean(feed?.cursors.keys) && readFirstWaiting(group) < end;
    // Leave the waiting events to the timer. They may be so many that copying them would make a client's append exceed
    // its quota.
    if (hasWaiting && context.peer !== "") return false;
    if (!hasInFlight && !hasWaiting && take(group, rewindMarkersBefore(end), 1).length === 0)
      continue;
    if (hasCopied && context.isBudgetLow()) return false;
    // Do not dispatch here, because that would put more events of these blocks in flight.
    let isDone = true;
    updateGroup(group, context, (queue) => {
      isDone = feedOf(queue)?.copyBefore(end, freedBytes) ?? true;
    });
    if (!isDone) return false;
    hasCopied = true;
  }
  return true;
}

/** The number of dead letters in all groups of a log. */
export function countDeadLetters(log: EngineRef, context: Pick<ReadContext, "table">): number {
  let deadLetters = 0;
  for (const name of readGroupNames(context.table(log)))
    deadLetters += readQueueHead(context.table(groupRef(log, name))).counts.failed;
  return deadLetters;
}

/** Drops the groups of a log that is being dropped. */
export function dropGroups(table: Table, context: WriteContext, log: EngineRef): void {
  for (const name of readGroupNames(table)) context.drop(groupRef(log, name));
}
