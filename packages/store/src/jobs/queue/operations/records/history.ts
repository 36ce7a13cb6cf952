// The past of a queue, minute by minute. The first write of a minute stores the counters as it finds them. Nothing has
// changed since the write before it, so that sample is exact for the start of every minute in between, and an idle queue
// needs no timer and no write.

import { type Layout, layout } from "@mosaik/primitives/internal";
import type { WriteContext } from "../../../../engine/operation.ts";
import {
  counterKey,
  type Key,
  prefixRange,
  type ReadonlyTable,
  type Table,
} from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { queueLimits } from "../limits.ts";
import { type QueueHead, type QueueTotals, readQueueHead, totalsFields } from "./queue-head.ts";
import { queueKeys } from "./queue-keys.ts";
import { readOldestAge } from "./waiting-ages.ts";

/** A minute in the life of a queue. The fields of {@link QueueTotals} count what has happened within that minute. */
export interface QueueMinute extends QueueTotals {
  /** When the minute began. */
  readonly at: Date;
  /** The numbers of waiting and of running jobs at its end. */
  readonly waiting: number;
  readonly running: number;
  /** How long the oldest waiting job had been waiting at its end, in milliseconds. */
  readonly oldestWaitingMs: number;
}

/** A {@link QueueMinute} as the data nodes have it, with times in milliseconds since 1970. */
export interface RawQueueMinute extends Omit<QueueMinute, "at"> {
  readonly atMs: number;
}

/** The counters of a queue at the start of each minute after `afterMinute`, up to and including `minute`. */
interface Sample extends QueueTotals {
  readonly afterMinute: number;
  readonly minute: number;
  readonly waiting: number;
  readonly running: number;
  /** Since when the oldest waiting job has been waiting, if any job is waiting. */
  readonly oldestSinceMs: number;
}

const minuteMs = 60_000;
const sharedFields = { ...totalsFields, waiting: counterLayout, running: counterLayout };

/** The layout of a {@link RawQueueMinute}. */
export const queueMinuteLayout: Layout<RawQueueMinute> = layout.struct({
  atMs: counterLayout,
  ...sharedFields,
  oldestWaitingMs: counterLayout,
});

const sampleLayout: Layout<Sample> = layout.struct({
  afterMinute: counterLayout,
  minute: counterLayout,
  ...sharedFields,
  oldestSinceMs: counterLayout,
});

/**
 * Stores a sample if this is the first write of its minute. It must be called before the write changes anything. While
 * there is no room for a sample, all that happens counts towards the last minute that has one.
 */
export function sampleQueue(
  table: Table,
  head: QueueHead,
  context: Pick<WriteContext, "now" | "hasSpareRoom">,
): void {
  const { now } = context;
  const minute = Math.floor(now / minuteMs);
  if (minute <= head.minute) return;
  // A new queue has no past.
  if (head.minute > 0) {
    if (!context.hasSpareRoom()) return;
    const sample = layout.encode(sampleLayout, sampleOf(table, head, minute, now));
    // It expires so that its payer gets the room back, even if the queue is never used again.
    table.put(sampleKey(minute), sample, (minute + queueLimits.historyMinutes) * minuteMs);
  }
  head.minute = minute;
}

/** Reads the latest minutes, oldest first. The last of them has not ended yet. */
export function readHistory(table: ReadonlyTable, minutes: number, now: number): RawQueueMinute[] {
  const present = Math.floor(now / minuteMs);
  const first = Math.max(0, present - minutes + 1);
  const samples = [sampleOf(table, readQueueHead(table), present + 1, now)];
  for (const [, { value }] of table.scan(prefixRange(queueKeys.sample)))
    samples.push(layout.decode(sampleLayout, value));
  const atStartOf = new Map<number, Sample>();
  for (const sample of samples) {
    for (let at = Math.max(first, sample.afterMinute + 1); at <= sample.minute; at++)
      atStartOf.set(at, sample);
  }
  // No sample covers the time before the queue existed.
  const none = { completed: 0, failedAttempts: 0, failed: 0, waiting: 0, running: 0 };
  return Array.from({ length: present - first + 1 }, (_, index) => {
    const atMs = (first + index) * minuteMs;
    const before = atStartOf.get(first + index) ?? none;
    const after = atStartOf.get(first + index + 1) ?? { ...none, oldestSinceMs: 0 };
    const endMs = Math.min(atMs + minuteMs, now);
    return {
      atMs,
      completed: after.completed - before.completed,
      failedAttempts: after.failedAttempts - before.failedAttempts,
      failed: after.failed - before.failed,
      waiting: after.waiting,
      running: after.running,
      oldestWaitingMs: after.waiting === 0 ? 0 : Math.max(0, endMs - after.oldestSinceMs),
    };
  });
}

function sampleOf(table: ReadonlyTable, head: QueueHead, minute: number, now: number): Sample {
  const { waiting, running } = head.counts;
  const oldestSinceMs = now - readOldestAge(table, now);
  return { afterMinute: head.minute, minute, ...head.totals, waiting, running, oldestSinceMs };
}

/** The samples form a ring, in which each overwrites one that is too old to be read. */
function sampleKey(minute: number): Key {
  return queueKeys.sample + counterKey(minute % queueLimits.historyMinutes);
}
