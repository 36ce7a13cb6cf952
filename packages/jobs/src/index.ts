export {
  type JobCounts,
  type JobState,
  jobStates,
  type QueueMode,
  type QueueStatus,
} from "@mosaik/keyspace/queue";
export {
  defineQueue,
  type JobRate,
  type JobRetention,
  type JobRetry,
  type QueueDefinition,
  type QueueOptions,
  type TransactionQueue,
} from "./define-queue.ts";
export { PermanentError } from "./failure.ts";
export type { AddedJob, Job, JobOptions, JobStatus } from "./job.ts";
export type { JobScheduleOptions, ListJobsOptions, Queue } from "./queue.ts";
export type { QueueChange, QueueEvent, QueueWatchOptions } from "./watch.ts";
export type { JobHandler, JobRun, JobWorker, WorkOptions } from "./worker.ts";
