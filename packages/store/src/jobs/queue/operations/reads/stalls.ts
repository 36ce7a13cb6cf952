// Tells a backlog that makes no progress from a backlog that waits on purpose: for a pause, a delay, a rate limit, or
// a key whose job sleeps.
import { layout } from "@mosaik/primitives/internal";
import {
  defineRead,
  keyLayout,
  type ReadContext,
  type ReadOperation,
} from "../../../../engine/operation.ts";
import type { Key, ReadonlyTable } from "../../../../engine/table.ts";
import { stallMs } from "../../../config.ts";
import { queueLimits } from "../limits.ts";
import { readJobRecord } from "../records/job-record.ts";
import { keyRecordLayout } from "../records/key-record.ts";
import { decodeMode, type QueueHead, readQueueHead, rulesOf } from "../records/queue-head.ts";
import { queueKeys } from "../records/queue-keys.ts";
import { rateLimitedUntil } from "../records/rate-limit.ts";

/** What holds up the backlog of a queue. */
interface Blocking {
  /** The first of the given jobs for whose key or slot the backlog is waiting, if there is one. */
  readonly job?: Key | undefined;
  /** True if there is a backlog, but nothing runs and nothing has started for long. */
  readonly isIdle: boolean;
}

/** Finds out whether a backlog waits for one of some running jobs, or for nothing. */
export type BlockingRead = ReadOperation<readonly Key[], Blocking>;

/** The {@link BlockingRead} of an ordinary queue. */
export const findBlockingJob: BlockingRead = defineBlockingRead(
  "queue.blocking",
  () => false,
  () => false,
);

/**
 * @param hasSupply - whether the queue has a backlog beside its jobs that could start.
 * @param holdsUpSupply - whether a part of that backlog waits for the key of a run.
 */
export function defineBlockingRead(
  name: string,
  hasSupply: (head: QueueHead, context: ReadContext) => boolean,
  holdsUpSupply: (table: ReadonlyTable, head: QueueHead, id: Key) => boolean,
): BlockingRead {
  return defineRead({
    name,
    keysOf: () => [],
    needs: "work",
    input: layout.list(keyLayout, queueLimits.batchJobs),
    output: layout.struct({ job: layout.optional(keyLayout), isIdle: layout.flag }),
    run: (table, ids, context) => {
      const head = readQueueHead(table);
      if (isPaused(table, head, context.now)) return { job: undefined, isIdle: false };
      const isStopped = startsNothing(table, head, context.now);
      if (isStopped && (hasReadyJobs(head) || hasSupply(head, context)))
        return { job: ids[0], isIdle: head.counts.running + head.stuck === 0 };
      // If several jobs may hold a key, its line can move past a job that hangs.
      const canBlockKey = isStopped || rulesOf(head.rules).keyConcurrency === 1;
      const job = canBlockKey
        ? ids.find((id) => isKeyAwaited(table, id) || holdsUpSupply(table, head, id))
        : undefined;
      return { job, isIdle: false };
    },
  });
}

/**
 * Why a queue gets nowhere, as far as the data nodes can tell. `failing`: its attempts only fail. `idle`: it has
 * workers and a backlog, but starts nothing. Only a worker knows whether a running handler is taking too long.
 *
 * @param backlog - for how long its oldest work has waited, and whether it has work that is not a job yet.
 */
export function readStall(
  table: ReadonlyTable,
  now: number,
  backlog: { readonly waitedMs: number; readonly hasSupply: boolean },
): "failing" | "idle" | undefined {
  const head = readQueueHead(table);
  if (isPaused(table, head, now)) return undefined;
  const { failing, stuck } = head;
  const { running } = head.counts;
  const isFailing =
    failing !== null && failing.lastAt - failing.firstAt >= stallMs && now < failing.endsAt;
  // A deploy must not end the report. But `endsAt` allows for the next attempt, which cannot run without a worker.
  if (head.workers === 0)
    return isFailing && now < failing.lastAt + stallMs ? "failing" : undefined;
  if (isFailing) return "failing";
  const isOverdue = backlog.waitedMs >= stallMs && (hasReadyJobs(head) || backlog.hasSupply);
  return isOverdue && running + stuck === 0 && startsNothing(table, head, now) ? "idle" : undefined;
}

function isPaused(table: ReadonlyTable, { pausedUntil }: QueueHead, now: number): boolean {
  return pausedUntil > now || decodeMode(table.get(queueKeys.mode)?.value) === "paused";
}

/** Whether the queue has long been free to start a job, and has started none. */
function startsNothing(table: ReadonlyTable, head: QueueHead, now: number): boolean {
  const limitedUntil = rateLimitedUntil({ table, head, rules: rulesOf(head.rules) });
  return now - Math.max(head.assignedAt, head.pausedUntil, limitedUntil ?? 0) >= stallMs;
}

/** Whether a job is waiting that no key holds back. */
function hasReadyJobs({ counts, keys }: QueueHead): boolean {
  return counts.waiting > keys.waiting || keys.ready > 0;
}

function isKeyAwaited(table: ReadonlyTable, id: Key): boolean {
  const key = readJobRecord(table, id)?.key ?? null;
  const line = key === null ? undefined : table.get(queueKeys.keyRecord + key);
  return line !== undefined && layout.decode(keyRecordLayout, line.value).waiting > 0;
}
