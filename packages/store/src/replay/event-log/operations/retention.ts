import { budgets, costs } from "../../../config.ts";
import type { EngineRef, WriteContext } from "../../../engine/operation.ts";
import { type Entry, type Key, noValue, type Table, valueLength } from "../../../engine/table.ts";
import { letGroupsCopy } from "../../consumer-groups/operations/log-hooks.ts";
import { logLimits } from "./limits.ts";
import {
  blocksFrom,
  endOfBlock,
  type LogHead,
  logKeys,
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
  log: EngineRef,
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

function removeBlock(table: Table, head: LogHead, [key, block]: readonly [Key, Entry]): void {
  head.first = endOfBlock(key);
  head.bytes -= valueLength(block);
  head.trimmedAtMs = timeOfBlock(block);
  head.trimmedVersion = block.version;
  table.delete(key);
}
