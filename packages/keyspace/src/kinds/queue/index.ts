// What `@mosaik/jobs` needs of the queue kind. It is exported as `@mosaik/keyspace/queue`.
export {
  assignmentPrefix,
  decodeAssignment,
  decodeJob,
  decodeMode,
  idInIndex,
  type JobAssignment,
  type JobCounts,
  type JobRecord,
  type JobState,
  jobStates,
  type QueueMode,
  type QueueRules,
  type QueueStatus,
  queueKeys,
  tokenInAssignment,
} from "./layout.ts";
export { queueLimits } from "./limits.ts";
export {
  addJob,
  addJobs,
  addScheduledJob,
  getJob,
  getQueueStatus,
  type JobPage,
  readJobPage,
  registerWorker,
  removeJobs,
  reportRuns,
  retryJobs,
  type StoredJob,
  setQueueMode,
} from "./operations.ts";
export type { NewJob, Report } from "./queue-write.ts";
