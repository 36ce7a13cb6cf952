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
  defineQueue,
  type JobKeyLimits,
  type JobRate,
  type QueueDefinition,
  type QueueOptions,
} from "./define-queue.ts";
export type {
  JobScheduleOptions,
  JobsPageOptions,
  ListJobsOptions,
  QueueHistoryOptions,
  RetryOptions,
} from "./queue/base-queue.ts";
export { type FailureNotice, failureNoticeSchema } from "./queue/failure-notice.ts";
export type {
  AddedJob,
  AddResult,
  Job,
  JobOptions,
  JobOrId,
  JobRetention,
  JobRetry,
  JobStatus,
  JobsPage,
  QueueSettings,
} from "./queue/job.ts";
export type { JobFilter } from "./queue/job-filter.ts";
export type { JobAttempt } from "./queue/operations/records/attempts.ts";
export type { FailureGroup } from "./queue/operations/records/failure-groups.ts";
export type { QueueMinute } from "./queue/operations/records/history.ts";
export type { JobLog, JobLogLine } from "./queue/operations/records/job-log.ts";
export type { JobState } from "./queue/operations/records/job-record.ts";
export type {
  JobCounts,
  QueueMode,
  QueueStatus,
  QueueTotals,
} from "./queue/operations/records/queue-head.ts";
export type { WorkerInfo } from "./queue/operations/records/workers.ts";
export type { RemovedJob } from "./queue/operations/transitions/managing.ts";
export type { QueueChange, QueueEvent, QueueWatchOptions } from "./queue/watch.ts";
export type { Queue } from "./queue-handle.ts";
export type { ThreadRun, ThreadWorkOptions } from "./thread/thread-api.ts";
export type { TransactionQueue } from "./transaction-queue.ts";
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
export type { StepKind, StepState } from "./workflow/operations/step-layout.ts";
export type {
  ChildJob,
  ChildOptions,
  JobStep,
  JobSteps,
  ListStepsOptions,
  RaceMembers,
  RaceOptions,
  RaceOutcome,
  RestartOptions,
  RestartResult,
  SendSignalOptions,
  SignalOutcome,
  SignalWaitOptions,
  Step,
  StepName,
  StepOptions,
} from "./workflow/step-api.ts";
