import type { Kind } from "../../../../engine/operation.ts";
import { need } from "../../../../engine/rights.ts";
import { isWithin, prefixRange } from "../../../../engine/table.ts";
import { detachGroup, groupOperations } from "../../../event-log/operations/group-operations.ts";
import { dropSchedulesOf } from "../../schedule/firing-operations.ts";
import { startChild, tellRelatives } from "../../workflow/operations/family-operations.ts";
import { restartJob } from "../../workflow/operations/restarting.ts";
import {
  commitStep,
  listSteps,
  readSteps,
  signalJob,
} from "../../workflow/operations/step-operations.ts";
import { addJob, addJobs } from "./adding.ts";
import { change } from "./change.ts";
import { checkRun, reportRuns } from "./completing.ts";
import { expireDeclinedJobs } from "./declining.ts";
import { checkOriginals, findOriginal } from "./duplicates.ts";
import { readJobIds, readJobPage } from "./listing.ts";
import { cancelJobs, promoteJobs, removeJobs, retryJobs, setQueueMode } from "./managing.ts";
import { failOverdueJobs } from "./overdue.ts";
import { queueKeys } from "./queue-keys.ts";
import type { QueueWrite } from "./queue-write.ts";
import {
  getFailureGroups,
  getJob,
  getJobAttempts,
  getJobLog,
  getQueueHistory,
  getQueueStatus,
  getQueueWorkers,
} from "./reading.ts";
import { changeWorkerLease, registerWorker } from "./registering.ts";
import { rescueJobs } from "./rescuing.ts";
import { expireEndedJobs } from "./retention.ts";
import { signalOrAddJob } from "./signal-or-add.ts";

/** A job queue. It has no plain writes, because its entries only make sense together. */
export const queueKind: Kind = {
  name: "queue",
  // The cost of a call depends on the jobs that it starts and removes on the way, which its client cannot influence.
  boundsOwnWork: true,
  operations: [
    addJob,
    addJobs,
    findOriginal,
    checkOriginals,
    signalOrAddJob,
    retryJobs,
    restartJob,
    promoteJobs,
    cancelJobs,
    removeJobs,
    setQueueMode,
    registerWorker,
    changeWorkerLease,
    reportRuns,
    checkRun,
    getJob,
    getJobAttempts,
    getJobLog,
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
  ],
  // A worker follows its mailbox. It may see those of other workers too, whose jobs it could have been given.
  needToRead: (range, queue) =>
    isWithin(range, prefixRange(queueKeys.mailbox)) ? need(queue, "work") : undefined,
  // The records of duplicate windows and the samples of the history expire too, but nothing follows from that.
  isTimer: (key) => key === queueKeys.timer,
  expired: (table, _key, _entry, context) => change(table, context, wake),
  dropping: (table, context, queue) => {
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
  queue.keys.review();
  failOverdueJobs(queue);
  for (const id of queue.dueJobs("delayed", 0)) {
    const job = queue.indexedJob(id);
    queue.move(id, job, { ...job, state: "waiting" });
  }
  for (const id of queue.dueJobs("sleeping", 0)) queue.journals.wake(id);
  expireDeclinedJobs(queue);
  queue.journals.sweep();
  queue.family.resume();
  expireEndedJobs(queue);
}
