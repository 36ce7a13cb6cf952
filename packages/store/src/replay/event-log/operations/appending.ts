import type { CollectionRef, WriteContext } from "../../../engine/operation.ts";
import { counterKey, prefixRange, type Table, take } from "../../../engine/table.ts";
import { queueKeys } from "../../../work/jobs/queue/operations/records/queue-keys.ts";
import { change } from "../../../work/jobs/queue/operations/transitions/change.ts";
import { groupRef } from "../group-names.ts";
import type { Block } from "./blocks.ts";
import { updateGroup } from "./feed.ts";
import { type LogHead, logKeys, readGroupNames, storeLogHead } from "./log-layout.ts";
import { applyRetention, needsRetention } from "./retention.ts";

/** Stores each batch of events as a block at the end of a log, offers them to its groups, and applies its retention. */
export function appendBlocks<Event>(
  table: Table,
  head: LogHead,
  batches: Iterable<readonly Event[]>,
  encode: (block: Block<Event>) => Uint8Array,
  context: WriteContext,
  log: CollectionRef,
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

/** Tells the groups with a free slot about new events. Any other group looks for events when it gets a slot. */
function offerToGroups(
  table: Table,
  context: WriteContext,
  log: CollectionRef,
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
