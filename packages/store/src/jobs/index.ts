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

export { PermanentError, RetryLaterError, type RetryLaterOptions } from "./failure.ts";
export {
  defineQueue,
  type JobKeyLimits,
  type JobRate,
  type JobRetention,
  type QueueDefinition,
  type QueueOptions,
} from "./queue/define-queue.ts";
export type { AddedJob, AddResult, Job, JobOptions, JobRetry, JobStatus } from "./queue/job.ts";
export type { JobError } from "./queue/operations/job-errors.ts";
export { type JobState, jobStates } from "./queue/operations/job-record.ts";
export { queueLimits } from "./queue/operations/limits.ts";
export type { JobCounts, QueueMode, QueueStatus } from "./queue/operations/queue-head.ts";
export type { JobScheduleOptions, ListJobsOptions, Queue } from "./queue/queue.ts";
export type { TransactionQueue } from "./queue/transaction-queue.ts";
export type { QueueChange, QueueEvent, QueueWatchOptions } from "./queue/watch.ts";
export type { ThreadRun, ThreadWorkOptions } from "./thread/thread-api.ts";
export type {
  CloseWorkerOptions,
  JobHandler,
  JobRun,
  JobWorker,
  WorkerEvent,
  WorkOptions,
} from "./worker/worker-api.ts";
export {
  defineSignal,
  type SignalDefinition,
  type SignalOptions,
} from "./workflow/define-signal.ts";
export type {
  ChildJob,
  ChildOptions,
  JobStep,
  JobSteps,
  ListStepsOptions,
  RacedSignals,
  RaceOptions,
  RaceOutcome,
  Restarted,
  RestartOptions,
  RetryOptions,
  SignalOutcome,
  SignalWaitOptions,
  Step,
  StepOptions,
} from "./workflow/step-api.ts";
