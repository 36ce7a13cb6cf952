/**
 * Durable job queues and workflows, with priorities, delays, retries, dead letters, rate limits and
 * cron schedules.
 *
 * Describe a queue with {@link defineQueue} and open it with `node.open`. The {@link Queue} that
 * you get adds jobs, starts workers and inspects the queue. A job runs at least once. A handler
 * that uses the methods of {@link JobSteps} is a durable workflow, which continues after a crash.
 *
 * @module
 */
export {
  type JobCounts,
  type JobError,
  type JobState,
  jobStates,
  type QueueMode,
  type QueueStatus,
} from "@mosaik/keyspace/queue";
export {
  defineQueue,
  type JobKeyLimits,
  type JobRate,
  type JobRetention,
  type QueueDefinition,
  type QueueOptions,
  type TransactionQueue,
} from "./define-queue.ts";
export { defineSignal, type SignalDefinition, type SignalOptions } from "./define-signal.ts";
export { PermanentError, RetryLaterError, type RetryLaterOptions } from "./failure.ts";
export type { AddedJob, Job, JobOptions, JobRetry, JobStatus } from "./job.ts";
export type { JobScheduleOptions, ListJobsOptions, Queue } from "./queue.ts";
export type {
  ChildJob,
  ChildOptions,
  JobStep,
  JobSteps,
  SignalOutcome,
  SignalWaitOptions,
  Step,
  StepOptions,
} from "./step-api.ts";
export type { QueueChange, QueueEvent, QueueWatchOptions } from "./watch.ts";
export type {
  CloseWorkerOptions,
  JobHandler,
  JobRun,
  JobWorker,
  WorkerEvent,
  WorkOptions,
} from "./worker-api.ts";
