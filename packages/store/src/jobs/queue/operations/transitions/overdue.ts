import { overdueText } from "../../../../engine/stored-texts.ts";
import { failAttempt } from "../records/attempts.ts";
import { withoutRun } from "../records/job-record.ts";
import { queueKeys } from "../records/queue-keys.ts";
import type { QueueWrite } from "./queue-write.ts";

/** Fails a batch of the jobs whose deadlines have come, and sets the timer for the next. */
export function failOverdueJobs(queue: QueueWrite): void {
  const { context } = queue;
  for (const id of queue.dueInIndex(queueKeys.deadline, 0)) {
    const job = queue.indexedJob(id);
    queue.revoke(job, "overdue");
    const error = overdueText(job.deadline?.ms, job.state);
    const failed = failAttempt(queue, job, { outcome: "failed", error, endedAtMs: context.now });
    queue.move(id, job, { ...failed, ...withoutRun, state: "failed", atMs: context.now });
  }
}
