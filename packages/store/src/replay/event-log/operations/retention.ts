import { budgets, costs } from "../../../config.ts";
import type { CollectionRef, WriteContext } from "../../../engine/operation.ts";
import {
  type Entry,
  type Key,
  noValue,
  type Table,
  take,
  valueLength,
} from "../../../engine/table.ts";
import { readQueueHead } from "../../../work/jobs/queue/operations/records/queue-head.ts";
import { groupRef } from "../group-names.ts";
import { rewindMarkersBefore, updateGroup } from "./feed.ts";
import { feedOf } from "./group-extension.ts";
import { readFirstWaiting } from "./key-cursors.ts";
import { logLimits } from "./limits.ts";
import {
  blocksFrom,
  endOfBlock,
  type LogHead,
  logKeys,
  readGroupNames,
  storeLogHead,
  timeOfBlock,
} from "./log-layout.ts";

/** One write removes blocks until it has this many, or this many bytes of them, which is more than it can append. */
const trimLimits = { blocks: 1_024, bytes: (budgets.optionalWork * costs.bytesPerUnit) / 2 };

/** Whether an append has to apply the retention. Blocks that are merely too old are left to the timer, if that is set. */
export function needsRetention(table: Table, { bytes, wakeAt }: LogHead): boolean {
  if (bytes > table.bound("retain.bytes")) return true;
  return wakeAt === 0 && Number.isFinite(table.bound("retain.forMs"));
}

/** Removes a batch of the blocks that the retention no longer covers, sets the timer for the next, and stores the head. */
export function applyRetention(
  table: Table,
  head: LogHead,
  context: WriteContext,
  log: CollectionRef,
): void {
  const { due, nextAt } = findDueBlocks(table, head, context.now);
  const mayRemove = letGroupsCopy(table, context, log, due);
  if (mayRemove) for (const block of due) removeBlock(table, head, block);
  const wakeAt = mayRemove ? nextAt : context.now + 1;
  if (wakeAt !== undefined && (head.wakeAt === 0 || wakeAt < head.wakeAt)) {
    head.wakeAt = wakeAt;
    table.put(logKeys.timer, noValue, wakeAt);
  }
  storeLogHead(table, head);
}

/** The oldest blocks that have to go, and the time at which to look again. */
function findDueBlocks(
  table: Table,
  head: LogHead,
  now: number,
): { readonly due: (readonly [Key, Entry])[]; readonly nextAt: number | undefined } {
  const [forMs, keptBytes] = [table.bound("retain.forMs"), table.bound("retain.bytes")];
  const due: (readonly [Key, Entry])[] = [];
  let bytes = 0;
  for (const block of table.scan(blocksFrom(head.first))) {
    if (due.length >= trimLimits.blocks || bytes >= trimLimits.bytes)
      return { due, nextAt: now + 1 };
    bytes += valueLength(block[1]);
    const expiresAt = Number.isFinite(forMs) ? timeOfBlock(block[1]) + forMs : undefined;
    const isKept = head.bytes - bytes < keptBytes && (expiresAt === undefined || expiresAt > now);
    if (isKept) return { due, nextAt: expiresAt && Math.max(expiresAt, now + logLimits.trimMs) };
    due.push(block);
  }
  return { due, nextAt: undefined };
}

/**
 * Lets every group copy the events that it still needs from blocks that are about to be removed. Returns false if a
 * later write has to continue.
 */
function letGroupsCopy(
  table: Table,
  context: WriteContext,
  log: CollectionRef,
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

function removeBlock(table: Table, head: LogHead, [key, block]: readonly [Key, Entry]): void {
  head.first = endOfBlock(key);
  head.bytes -= valueLength(block);
  head.trimmedAtMs = timeOfBlock(block);
  head.trimmedVersion = block.version;
  table.delete(key);
}
