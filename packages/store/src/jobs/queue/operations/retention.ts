import { prefixRange } from "../../../engine/table.ts";
import { idInIndex, indexPrefixes } from "./job-index.ts";
import { endStates } from "./job-record.ts";
import { queueLimits } from "./limits.ts";
import type { QueueWrite } from "./queue-write.ts";

/** Removes the jobs that have ended longer ago than the retention allows. */
export function expireEndedJobs(queue: QueueWrite): void {
  for (const state of endStates) {
    for (const id of queue.dueJobs(state, queue.retention(state).forMs)) queue.remove(id);
  }
}

/** Removes the oldest jobs in each end state beyond the number that the retention allows. */
export function trimEndedJobs(queue: QueueWrite): void {
  for (const state of endStates) {
    const excess = queue.head.counts[state] - queue.retention(state).jobs;
    if (excess <= 0) continue;
    const range = prefixRange(indexPrefixes[state]);
    const oldest = queue.index.read(range, Math.min(excess, queueLimits.batchJobs));
    for (const key of queue.withinBudget(oldest)) queue.remove(idInIndex(key));
    if (excess > queueLimits.batchJobs) queue.wakeBy(queue.context.now);
  }
}
