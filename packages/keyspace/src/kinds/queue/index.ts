/**
 * The operations and records of job queues, as data nodes run them. `@mosaik/jobs` builds its typed
 * API on them.
 *
 * @module
 */
export { type Ending, isCompensating } from "./compensation.ts";
export { type ChildFailure, decodeChild } from "./family-layout.ts";
export { type ChildStart, startChild } from "./family-operations.ts";
export type { StepChange, StepReceipt, StepReport } from "./journals.ts";
export {
  assignmentPrefix,
  decodeAssignment,
  decodeJob,
  decodeMode,
  hasEnded,
  idInIndex,
  type JobAssignment,
  type JobCounts,
  type JobError,
  type JobRecord,
  type JobSettings,
  type JobState,
  jobStates,
  type QueueMode,
  type QueueRules,
  type QueueStatus,
  queueKeys,
  tokenInAssignment,
} from "./layout.ts";
export { defaultQueueRules, queueLimits } from "./limits.ts";
export {
  addJob,
  addJobs,
  addScheduledJob,
  cancelJobs,
  checkRun,
  getJob,
  getJobErrors,
  getQueueStatus,
  type JobPage,
  type JobSelection,
  promoteJobs,
  readJobPage,
  registerWorker,
  removeJobs,
  reportRuns,
  retryJobs,
  type StoredJob,
  setQueueMode,
} from "./operations.ts";
export type { NewJob, Report, StartedRun, WorkerState } from "./queue-write.ts";
export { decodeStep, type StepKind, type StepRecord } from "./step-layout.ts";
export { commitStep, listSteps, readSteps, type StepPage, signalJob } from "./step-operations.ts";
