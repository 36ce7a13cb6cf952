import type { EngineRef, WriteContext } from "../../../engine/operation.ts";
import { counterKey, type Table } from "../../../engine/table.ts";
import { offerToGroups } from "../../consumer-groups/operations/log-hooks.ts";
import type { Block } from "./blocks.ts";
import { type LogHead, logKeys, storeLogHead } from "./log-layout.ts";
import { applyRetention, needsRetention } from "./retention.ts";

/** Stores each batch of events as a block at the end of a log, offers them to its groups, and applies its retention. */
export function appendBlocks<Event>(
  table: Table,
  head: LogHead,
  batches: Iterable<readonly Event[]>,
  encode: (block: Block<Event>) => Uint8Array,
  context: WriteContext,
  log: EngineRef,
): void {
  const bytesBefore = head.bytes;
  head.createdIn ||= context.version;
  for (const events of batches) {
    const bytes = encode({ atMs: context.now, firstOffset: head.next, events });
    head.next += events.length;
    head.bytes += bytes.length;
    table.put(logKeys.block + counterKey(head.next - 1), bytes);
  }
  storeLogHead(table, head);
  if (head.groups > 0) offerToGroups(table, context, log, head.bytes - bytesBefore);
  if (needsRetention(table, head)) applyRetention(table, head, context, log);
}
