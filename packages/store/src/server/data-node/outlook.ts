import { scheduleLateMs } from "../../config.ts";
import { prefixRange } from "../../engine/table.ts";
import {
  decodeSchedule,
  scheduleKeys,
  schedulesCollection,
} from "../../jobs/schedule/record-operations.ts";
import { timesOf } from "../../jobs/schedule/schedule-plan.ts";
import type { DataNode, ServedSpace } from "./data-node-api.ts";
import type { KeyspaceMember } from "./member.ts";
import type { RunningDataNode } from "./start.ts";

/** What will happen next in a key space if no client does anything. */
export interface Outlook {
  /**
   * When something is due next, in milliseconds since 1970: the end of a TTL or a retention, a delayed job, or a time of
   * a schedule. It is `Infinity` if nothing is, and may lie in the past.
   */
  readonly dueMs: number;
  /** No lease is longer than this, in milliseconds. */
  readonly longestLeaseMs: number;
}

/**
 * Looks ahead from a data node, so that a simulation can skip the time in which nothing happens. Returns an outlook for
 * each space that the node leads while it reaches a majority.
 */
export function outlooksOf(node: DataNode): Outlook[] {
  const outlooks = [...node.spaces.values()].flatMap((served) => outlookOf(served) ?? []);
  // Replicas move in simulated time only.
  const { isPlanning } = node as RunningDataNode; // as `dataNode()` creates it
  return isPlanning ? outlooks.map((outlook) => ({ ...outlook, dueMs: 0 })) : outlooks;
}

function outlookOf(served: ServedSpace): Outlook | undefined {
  const { group, clock, machine, leases } = served as ServedSpace & KeyspaceMember; // as `dataNode()` creates it
  const { role, online } = group.status.value;
  const stamp = role === "leader" && online ? clock.stamp() : undefined;
  if (stamp === undefined) return undefined;
  let dueMs = machine.store.hasChores ? stamp.now : machine.store.nextExpiry;
  for (const [, entry] of machine
    .view(schedulesCollection)
    .scan(prefixRange(scheduleKeys.record))) {
    const record = decodeSchedule(entry);
    // A schedule that no node runs stays behind for ever. Its missed times are not due any more.
    const afterMs = Math.max(record.doneMs, stamp.wallMs - scheduleLateMs);
    dueMs = Math.min(dueMs, timesOf(record).next(afterMs));
  }
  return { dueMs, longestLeaseMs: leases.longestLeaseMs };
}
