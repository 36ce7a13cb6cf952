import { MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../../../../engine/encoding/key-format.ts";
import { defineWrite, keyLayout, type WriteOperation } from "../../../../engine/operation.ts";
import type { Key } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { storeAttempt } from "../records/attempts.ts";
import { deadlineFrom } from "../records/deadlines.ts";
import { closeWindow } from "../records/duplicates.ts";
import { batchOf } from "../records/fields.ts";
import {
  hasEnded,
  hasStepsInEffect,
  type JobState,
  jobStateLayout,
  mustRestart,
  wasUndone,
  withoutRun,
} from "../records/job-record.ts";
import { type QueueMode, queueModeLayout } from "../records/queue-head.ts";
import { queueKeys } from "../records/queue-keys.ts";
import { deleteSuccessor, readSuccessor } from "../records/successors.ts";
import { checkRoom } from "./adding.ts";
import { change } from "./change.ts";
import type { QueueWrite } from "./queue-write.ts";
import { endWaitForWorker } from "./retrying.ts";

/** The jobs to change. A change that adds to the unfinished jobs is refused if there would be more than `capacity`. */
export interface JobSelection {
  readonly ids: readonly Key[];
  readonly capacity?: number | undefined;
  /** Whether cancelling or removing leaves out the jobs whose end would let other jobs start. */
  readonly sparesBlocking?: boolean | undefined;
  /** The state in which the jobs were listed. Those that have left it since are left out. */
  readonly state?: JobState | undefined;
  /** The key by which the jobs were listed. Those whose ids belong to another key by now are left out. */
  readonly key?: Key | undefined;
  /** Whether a retry fails, instead of leaving out a job that cannot continue. */
  readonly isStrict?: boolean | undefined;
  /** Whether a retry also runs the failed steps again that the handler has caught and moved on from. */
  readonly includeCaught?: boolean | undefined;
}

const selectionLayout: Layout<JobSelection> = layout.struct({
  ids: batchOf(keyLayout),
  capacity: layout.optional(counterLayout),
  sparesBlocking: layout.optional(layout.flag),
  state: layout.optional(jobStateLayout),
  key: layout.optional(keyLayout),
  isStrict: layout.optional(layout.flag),
  includeCaught: layout.optional(layout.flag),
});

/**
 * Lets dead letters and cancelled jobs wait again, and returns their number. A job that cannot continue is left out, so
 * that it does not keep the others from being retried.
 */
export const retryJobs: WriteOperation<JobSelection, number> = defineWrite({
  name: "queue.retry",
  keysOf: ({ ids }) => ids,
  needs: "manage",
  allowance: "always",
  input: selectionLayout,
  output: counterLayout,
  run: (table, { ids, state, key, capacity, isStrict, includeCaught }: JobSelection, context) =>
    change(
      table,
      context,
      (queue) =>
        ids.filter(
          (id) =>
            isAsListed(queue, id, { state, key }) &&
            (isStrict || !mustRestart(queue.job(id))) &&
            retryJob(queue, id, capacity, includeCaught),
        ).length,
    ),
});

/** Ends the delay of jobs, and returns the number of those that were delayed. */
export const promoteJobs: WriteOperation<JobSelection, number> = defineWrite({
  name: "queue.promote",
  keysOf: ({ ids }) => ids,
  needs: "manage",
  allowance: "always",
  input: selectionLayout,
  output: counterLayout,
  run: (table, { ids }: JobSelection, context) =>
    change(table, context, (queue) => ids.filter((id) => promote(queue, id)).length),
});

/** Cancels jobs, and returns the number of those that had not ended. */
export const cancelJobs: WriteOperation<JobSelection, number> = defineWrite({
  name: "queue.cancel",
  keysOf: ({ ids }) => ids,
  needs: "manage",
  allowance: "always",
  input: selectionLayout,
  output: counterLayout,
  run: (table, jobs: JobSelection, context) =>
    change(
      table,
      context,
      (queue) => idsToEnd(queue, jobs).filter((id) => cancel(queue, id, jobs.key)).length,
    ),
});

/** A job that was removed, and what has gone with it. */
export interface RemovedJob {
  readonly id: string;
  /** The state in which it was. Unless that is `completed`, its work was not done. */
  readonly state: JobState;
  /** Whether a replacement was waiting for it, which was discarded too. */
  readonly hadSuccessor: boolean;
  /** The number of signals that it had accepted, and had not received. */
  readonly signals: number;
  /** Whether it had steps with compensations, which stay in effect although the job has not completed. */
  readonly hadStepsToUndo: boolean;
}

/** Removes jobs, and returns those that existed, with their encoded ids. */
export const removeJobs: WriteOperation<JobSelection, readonly RemovedJob[]> = defineWrite({
  name: "queue.remove",
  keysOf: ({ ids }) => ids,
  needs: "manage",
  allowance: "always",
  input: selectionLayout,
  output: batchOf(
    layout.struct({
      id: keyLayout,
      state: jobStateLayout,
      hadSuccessor: layout.flag,
      signals: counterLayout,
      hadStepsToUndo: layout.flag,
    }),
  ),
  run: (table, jobs: JobSelection, context) =>
    change(table, context, (queue) =>
      idsToEnd(queue, jobs).flatMap((id) => remove(queue, id, jobs.key) ?? []),
    ),
});

/** Changes the mode, and returns false if that has had no effect. `running` also ends a pause that a job has asked for. */
export const setQueueMode: WriteOperation<QueueMode, boolean> = defineWrite({
  name: "queue.set-mode",
  needs: "manage",
  allowance: "always",
  input: queueModeLayout,
  output: layout.flag,
  run: (table, mode, context) =>
    change(table, context, (queue) => {
      const hasEndedPause = mode === "running" && queue.endPause();
      return setMode(queue, mode) || hasEndedPause;
    }),
});

/**
 * Lets a dead letter or a cancelled job wait again, and returns false for any other job.
 *
 * @throws `REJECTED` if the queue is full, or if the job cannot continue.
 */
export function retryJob(
  queue: QueueWrite,
  id: Key,
  capacity: number | undefined,
  includeCaught = false,
): boolean {
  const job = queue.job(id);
  if (job?.state !== "failed" && job?.state !== "cancelled") return false;
  if (mustRestart(job)) {
    const why = wasUndone(job)
      ? "its steps were undone by their compensations"
      : "a restart of it was interrupted";
    const message = `the job cannot continue, because ${why}; call restart() to start it over`;
    throw new MosaikError("REJECTED", message, { data: { reason: "undone" } });
  }
  checkRoom(queue, capacity);
  const flow = job.flow && {
    ...job.flow,
    skipsCompensation: false,
    retriedAfter: job.flow.sequence,
    ...(includeCaught && { movedOnAfter: 0 }),
  };
  for (const extension of queue.extensions) extension.retrying(job);
  const wasInterrupted = job.state === "cancelled" && job.startedMs > 0;
  const end = { outcome: "cancelled", endedAtMs: job.atMs } as const;
  queue.move(id, job, {
    ...(wasInterrupted ? storeAttempt(queue.table, job, end) : job),
    ...withoutRun,
    ...queue.dueIn(0),
    startedMs: 0,
    isResuming: false,
    isInterrupted: undefined,
    retry: null,
    failures: 0,
    losses: 0,
    postponements: 0,
    deadline: deadlineFrom(queue.context.now, job.deadline?.ms),
    holdsKey: false,
    flow,
  });
  return true;
}

/** Ends the delay of a job, its wait for another worker or the backoff of its steps, and resumes it if it sleeps or is declined. Returns false if none applies. */
function promote(queue: QueueWrite, id: Key): boolean {
  const job = queue.job(id);
  if (job === undefined || hasEnded(job.state)) return false;
  if (job.state !== "delayed" && job.state !== "declined") {
    const isPromoted = queue.extensions.some((extension) => extension.promote?.(id, job));
    if (job.asideUntil === undefined) return isPromoted;
    endWaitForWorker(queue, id);
    return true;
  }
  // The deadline counts from when a job is first due, which is now if the job has never run.
  const deadline =
    job.attempt === 0 && job.state === "delayed"
      ? deadlineFrom(queue.context.now, job.deadline?.ms)
      : job.deadline;
  queue.move(id, job, { ...job, ...queue.dueIn(0), deadline });
  return true;
}

/** Whether the successor of a job has another key than the one that was selected, so that nobody has asked to end it. */
function isSuccessorUnselected({ table }: QueueWrite, id: Key, key: Key | undefined): boolean {
  return key !== undefined && readSuccessor(table, id).key !== key;
}

/** Cancels a job and its successor, and returns false if there was nothing to cancel. */
function cancel(queue: QueueWrite, id: Key, key: Key | undefined): boolean {
  const job = queue.job(id);
  if (job === undefined) return false;
  if (job.successorIn === 0 || isSuccessorUnselected(queue, id, key)) return queue.cancel(id, job);
  queue.dropSuccessor(id, job);
  queue.cancel(id);
  return true;
}

/** Removes a job and its successor, and frees the id. Returns `undefined` if there was no job. */
function remove(queue: QueueWrite, id: Key, key: Key | undefined): RemovedJob | undefined {
  closeWindow(queue.table, id);
  const job = queue.job(id);
  if (job === undefined) return undefined;
  const { state, flow } = job;
  const hadSuccessor = job.successorIn > 0;
  if (hadSuccessor && isSuccessorUnselected(queue, id, key)) {
    const message =
      `the job "${decodeKey(id)}" was not removed, because a replacement with another key is waiting for its id; ` +
      "cancel the jobs of the key first, or remove both by that id";
    throw new MosaikError("REJECTED", message, { data: { reason: "replacing" } });
  }
  if (hadSuccessor) deleteSuccessor(queue.table, id);
  queue.remove(id, job);
  const hadStepsToUndo = hasEnded(state) ? hasStepsInEffect(job) : (flow?.compensations ?? 0) > 0;
  return { id, state, hadSuccessor, signals: flow?.signals ?? 0, hadStepsToUndo };
}

function idsToEnd(queue: QueueWrite, selection: JobSelection): readonly Key[] {
  const { state, sparesBlocking } = selection;
  queue.materializeJobs({ ids: selection.ids });
  // Work without a record cannot have been listed in a state.
  if (state === undefined)
    for (const extension of queue.extensions) extension.ending?.(selection.ids);
  const ids = selection.ids.filter((id) => isAsListed(queue, id, selection));
  return sparesBlocking ? ids.filter((id) => !blocksOthers(queue, id)) : ids;
}

function isAsListed(
  queue: QueueWrite,
  id: Key,
  { state, key }: Pick<JobSelection, "state" | "key">,
): boolean {
  if (state === undefined && key === undefined) return true;
  const job = queue.job(id);
  return (state === undefined || job?.state === state) && (key === undefined || job?.key === key);
}

/** Whether a job has a slot or a key, so that its end may let another job start. */
function blocksOthers(queue: QueueWrite, id: Key): boolean {
  const job = queue.job(id);
  return job !== undefined && !hasEnded(job.state) && (job.state === "running" || job.holdsKey);
}

/** Changes the mode, and returns false if the queue was in it already. */
function setMode(queue: QueueWrite, mode: QueueMode): boolean {
  if (mode === queue.mode) return false;
  queue.mode = mode;
  if (mode === "running") queue.table.delete(queueKeys.mode);
  else queue.table.put(queueKeys.mode, layout.encode(queueModeLayout, mode));
  return true;
}
