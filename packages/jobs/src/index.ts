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
