import { boundWrites } from "../engine/bound-operations.ts";
import { need } from "../engine/rights.ts";
import { isWithin, prefixRange } from "../engine/table.ts";
import { readJobIds, readJobPage } from "../jobs/queue/operations/reads/listing.ts";
import {
  getFailureGroups,
  getJob,
  getJobAttempts,
  getJobLog,
  getJobStatus,
  getQueueHistory,
  getQueueStatus,
  getQueueWorkers,
  getRunValue,
} from "../jobs/queue/operations/reads/reading.ts";
import { findBlockingJob } from "../jobs/queue/operations/reads/stalls.ts";
import { checkOriginals, findOriginal } from "../jobs/queue/operations/records/duplicates.ts";
import {
  dropFailureRoute,
  routeFailures,
} from "../jobs/queue/operations/records/failure-routes.ts";
import { endHold } from "../jobs/queue/operations/records/key-holds.ts";
import { readQueueHead } from "../jobs/queue/operations/records/queue-head.ts";
import { queueKeys } from "../jobs/queue/operations/records/queue-keys.ts";
import { addManyJobs, addSingleJobs } from "../jobs/queue/operations/transitions/adding.ts";
import { change } from "../jobs/queue/operations/transitions/change.ts";
import { checkRun } from "../jobs/queue/operations/transitions/completing.ts";
import { expireDeclinedJobs } from "../jobs/queue/operations/transitions/declining.ts";
import {
  cancelJobs,
  promoteJobs,
  removeJobs,
  retryJobs,
  setQueueMode,
} from "../jobs/queue/operations/transitions/managing.ts";
import { failOverdueJobs } from "../jobs/queue/operations/transitions/overdue.ts";
import type { QueueKind, QueueWrite } from "../jobs/queue/operations/transitions/queue-write.ts";
import {
  changeWorkerLease,
  registerWorker,
} from "../jobs/queue/operations/transitions/registering.ts";
import { rescueJobs } from "../jobs/queue/operations/transitions/rescuing.ts";
import { expireEndedJobs } from "../jobs/queue/operations/transitions/retention.ts";
import { endWaitsForWorkers } from "../jobs/queue/operations/transitions/retrying.ts";
import { dropSchedulesOf } from "../jobs/schedule/firing-operations.ts";
import { reportRuns } from "../jobs/worker/operations.ts";
import { startChild, tellRelatives } from "../jobs/workflow/operations/family-operations.ts";
import { restartJob } from "../jobs/workflow/operations/restarting.ts";
import { signalOrAddJob } from "../jobs/workflow/operations/signal-or-add.ts";
import {
  commitStep,
  listSteps,
  readSteps,
  signalJob,
} from "../jobs/workflow/operations/step-operations.ts";
import {
  familyOf,
  stepWriterOf,
  WorkflowExtension,
} from "../jobs/workflow/operations/workflow-extension.ts";
import { continueConversion } from "../replay/consumer-groups/operations/cursor-conversion.ts";
import { GroupExtension } from "../replay/consumer-groups/operations/group-extension.ts";
import {
  detachGroup,
  findBlockingEvent,
  groupOperations,
  statusOfGroup,
} from "../replay/consumer-groups/operations/group-operations.ts";
import { getOverview } from "../replay/consumer-groups/operations/group-overview.ts";
import { continueSeek } from "../replay/consumer-groups/operations/group-seek.ts";
import { getGroupEvent, readGroupPage } from "../replay/consumer-groups/operations/key-listing.ts";
import { removeKey } from "../replay/consumer-groups/operations/key-removal.ts";

/** A job queue, with its workflows and consumer groups. It has no plain writes, because its entries only make sense together. */
export const queueKind: QueueKind = {
  name: "queue",
  extensions: [GroupExtension, WorkflowExtension],
  // The cost of a call depends on the jobs that it starts and removes on the way, which its client cannot influence.
  boundsOwnWork: true,
  operations: [
    addSingleJobs,
    addManyJobs,
    findOriginal,
    checkOriginals,
    signalOrAddJob,
    retryJobs,
    restartJob,
    promoteJobs,
    cancelJobs,
    removeJobs,
    setQueueMode,
    routeFailures,
    registerWorker,
    changeWorkerLease,
    reportRuns,
    checkRun,
    getRunValue,
    getJob,
    getJobAttempts,
    getJobLog,
    getJobStatus,
    getQueueStatus,
    getQueueHistory,
    getQueueWorkers,
    getFailureGroups,
    readJobPage,
    readJobIds,
    commitStep,
    signalJob,
    readSteps,
    listSteps,
    startChild,
    ...groupOperations,
    getOverview,
    readGroupPage,
    getGroupEvent,
    removeKey,
    ...boundWrites,
    findBlockingJob,
    findBlockingEvent,
  ],
  // A worker follows its mailbox. It may see those of other workers too, whose jobs it could have been given.
  needToRead: (range, queue) =>
    isWithin(range, prefixRange(queueKeys.mailbox)) ? need(queue, "work") : undefined,
  // The records of duplicate windows and the samples of the history expire too, but nothing follows from that.
  isTimer: (key) => key === queueKeys.timer || key.startsWith(queueKeys.hold),
  expired: (table, key, entry, context) =>
    change(table, context, key === queueKeys.timer ? wake : (queue) => endHold(queue, entry)),
  configured: (table, context) => change(table, context, expireEndedJobs),
  contents: (queue, context) => {
    const table = context.table(queue);
    const { waiting, delayed, running, sleeping, declined, failed } = readQueueHead(table).counts;
    const unfinished = waiting + delayed + running + sleeping + declined;
    return { entries: statusOfGroup(queue, context)?.lag ?? unfinished, deadLetters: failed };
  },
  dropping: (table, context, queue) => {
    dropFailureRoute(table, context);
    detachGroup(table, context, queue);
    tellRelatives(table, context, queue);
    dropSchedulesOf(queue, context);
  },
  leaseEnded: (table, lease, context) =>
    change(table, context, (queue) => rescueJobs(queue, lease)),
};

/** Does what has become due, now that the timer has expired, and sets the timer anew. */
function wake(queue: QueueWrite): void {
  queue.head.wakeAt = 0;
  continueSeek(queue);
  continueConversion(queue);
  queue.keys.review();
  failOverdueJobs(queue);
  for (const id of queue.dueJobs("delayed", 0)) {
    const job = queue.indexedJob(id);
    queue.move(id, job, { ...job, state: "waiting" });
  }
  for (const id of queue.dueJobs("sleeping", 0)) stepWriterOf(queue).wake(id);
  endWaitsForWorkers(queue);
  expireDeclinedJobs(queue);
  stepWriterOf(queue).sweep();
  familyOf(queue).resume();
  expireEndedJobs(queue);
}
