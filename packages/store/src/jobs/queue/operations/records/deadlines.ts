/**
 * The overall deadlines of jobs. While a deadline applies, its job is in an index by time, whatever its state is.
 *
 * @module
 */
import { counterKey, type Key } from "../../../../engine/table.ts";
import type { JobIndex } from "./job-index.ts";
import { hasEnded, isCompensating, type JobDeadline, type JobRecord } from "./job-record.ts";
import { queueKeys } from "./queue-keys.ts";

/** The deadline of a job that may take `ms`, and is due at a time. */
export function deadlineFrom(dueMs: number, ms: number | undefined): JobDeadline | null {
  return ms === undefined ? null : { ms, atMs: dueMs + ms };
}

/** When a job fails unless it has ended; `undefined` if never. Undoing its steps must not be cut short. */
export function deadlineOf(job: JobRecord): number | undefined {
  if (job.deadline === null || hasEnded(job.state) || isCompensating(job)) return undefined;
  return job.deadline.atMs;
}

/** Whether the deadline of a job has come. */
export function isOverdue(job: JobRecord, now: number): boolean {
  const atMs = deadlineOf(job);
  return atMs !== undefined && atMs <= now;
}

/** Keeps the index of deadlines in step with a change of a job. Most changes leave the index alone. */
export function indexDeadline(
  queue: { readonly index: JobIndex; wakeBy(atMs: number): void },
  id: Key,
  before: JobRecord | undefined,
  after: JobRecord | undefined,
): void {
  const oldMs = before && deadlineOf(before);
  const newMs = after && deadlineOf(after);
  if (oldMs === newMs) return;
  if (oldMs !== undefined) queue.index.remove(deadlineKey(oldMs, id));
  if (newMs === undefined) return;
  queue.index.add(deadlineKey(newMs, id));
  queue.wakeBy(newMs);
}

/** The keys of all indexes have two numbers before the id. This index needs only the first. */
function deadlineKey(atMs: number, id: Key): Key {
  return queueKeys.deadline + counterKey(atMs) + counterKey(0) + id;
}
