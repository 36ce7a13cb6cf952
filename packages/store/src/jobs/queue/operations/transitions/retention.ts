import { decodeKey } from "../../../../engine/encoding/key-format.ts";
import { type Key, prefixRange } from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { noteEndInWindow } from "../records/duplicates.ts";
import { idInIndex, indexPrefixes } from "../records/job-index.ts";
import { endStates, hasStepsInEffect } from "../records/job-record.ts";
import type { QueueWrite } from "./queue-write.ts";

/** Removes the jobs that have ended longer ago than the retention allows. */
export function expireEndedJobs(queue: QueueWrite): void {
  for (const state of endStates) {
    for (const id of queue.dueJobs(state, queue.retention(state).forMs)) expire(queue, id);
  }
}

/** Removes the oldest jobs in each end state beyond the number that the retention allows. */
export function trimEndedJobs(queue: QueueWrite): void {
  for (const state of endStates) {
    const excess = queue.head.counts[state] - queue.retention(state).jobs;
    if (excess <= 0) continue;
    const range = prefixRange(indexPrefixes[state]);
    const oldest = queue.index.read(range, Math.min(excess, queueLimits.batchJobs));
    for (const key of queue.withinBudget(oldest)) expire(queue, idInIndex(key));
    if (excess > queueLimits.batchJobs) queue.wakeBy(queue.context.now);
  }
}

function expire(queue: QueueWrite, id: Key): void {
  const job = queue.indexedJob(id);
  if (hasStepsInEffect(job)) {
    const message = "a dead letter has expired with steps that were never undone";
    queue.context.warn(queue.table, { message, facts: { id: decodeKey(id) } });
  }
  if (job.successorIn === 0) {
    noteEndInWindow(queue.table, id, job);
    queue.remove(id, job);
    return;
  }
  // Only a dead letter that is still under way keeps its successor waiting.
  queue.startSuccessor(id, job);
  queue.wakeBy(queue.context.now);
}
