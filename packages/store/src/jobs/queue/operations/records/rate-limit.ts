import { invariant } from "@mosaik/primitives/internal";
import type { WriteContext } from "../../../../engine/operation.ts";
import {
  counterKey,
  type Key,
  noValue,
  prefixRange,
  type ReadonlyTable,
  readCounter,
  type Table,
  take,
} from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import type { KeyLines } from "./key-lines.ts";
import type { QueueHead, QueueRules } from "./queue-head.ts";
import { queueKeys } from "./queue-keys.ts";

/** What the rate limit needs of a write to its queue. */
interface RateLimitHost {
  readonly table: Table;
  readonly context: WriteContext;
  readonly head: QueueHead;
  readonly rules: QueueRules;
  readonly keys: KeyLines;
}

/** A run of a rate-limited queue whose handler has started, with the `startBy` of its assignment. */
export type StartedRun = readonly [token: number, startBy: number];

/** The time at which the rate limit of the queue allows another run, or `undefined` if it does so now. */
export function rateLimitedUntil({
  table,
  head,
  rules,
}: Pick<RateLimitHost, "head" | "rules"> & { readonly table: ReadonlyTable }): number | undefined {
  if (rules.rateJobs === 0 || head.recentStarts < rules.rateJobs) return undefined;
  const [oldest] = take(table, prefixRange(queueKeys.starts), 1);
  invariant(oldest !== undefined, "the runs that count against the rate limit are stored");
  return readCounter(oldest[0], 1) + rules.rateMs;
}

/** Counts a new run against the rate limit of the queue, and returns false if there is no such limit. */
export function countStart(
  { table, head, rules }: RateLimitHost,
  token: number,
  startBy: number,
): boolean {
  if (rules.rateJobs === 0) return false;
  table.put(startKey(startBy, token), noValue);
  head.recentStarts++;
  return true;
}

/**
 * Notes that a handler has started. Until then, the rate limit has to assume the latest start that the assignment
 * allows. Counting from the assignment instead would let a delayed start and the next timely ones fall into one period.
 */
export function confirmStart(queue: RateLimitHost, [token, startBy]: StartedRun): void {
  const startedBy = queue.context.now + 1; // the time is rounded down
  queue.keys.started(token, startBy, startedBy);
  if (startedBy < startBy && queue.table.delete(startKey(startBy, token))) {
    queue.table.put(startKey(startedBy, token), noValue);
  }
}

/** Stops counting a run that has never started. */
export function withdrawStart(
  { table, head, keys }: RateLimitHost,
  token: number,
  startBy: number,
): void {
  if (table.delete(startKey(startBy, token))) head.recentStarts--;
  keys.withdrawStart(token, startBy);
}

/** Removes the starts that no longer count. The window slides, so the limit holds for every period of its length. */
export function forgetStarts(queue: RateLimitHost): void {
  if (queue.head.recentStarts === 0) return;
  const end =
    queueKeys.starts + counterKey(Math.max(0, queue.context.now - queue.rules.rateMs + 1));
  for (const [key] of take(queue.table, { start: queueKeys.starts, end }, queueLimits.batchJobs)) {
    queue.table.delete(key);
    queue.head.recentStarts--;
  }
}

function startKey(atMs: number, token: number): Key {
  return queueKeys.starts + counterKey(atMs) + counterKey(token);
}
