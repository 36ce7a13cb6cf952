import { type Layout, layout } from "@mosaik/primitives/internal";
import { defineRead, type ReadOperation } from "../../../../engine/operation.ts";
import type { Key } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import type { Suspension } from "../extension.ts";
import { failAttempt, noteRetry } from "../records/attempts.ts";
import {
  durationLayout,
  errorTextLayout,
  outputLayout,
  reasonLayout,
  runFields,
} from "../records/fields.ts";
import {
  type JobProgress,
  type JobRecord,
  jobProgressLayout,
  withoutAttempt,
  withoutRun,
} from "../records/job-record.ts";
import { holdKey } from "../records/key-holds.ts";
import { deleteNotice, isRunRevoked } from "../records/mailbox.ts";
import { withdrawStart } from "../records/rate-limit.ts";
import { heldJob } from "../records/workers.ts";
import { declineJob } from "./declining.ts";
import type { QueueWrite } from "./queue-write.ts";

/** What a worker says about one of its runs. Every kind but `progress` ends the run and frees its slot. */
export type Report = {
  readonly id: Key;
  readonly token: number;
  readonly progress?: JobProgress | undefined;
} & (
  | { readonly kind: "progress" }
  | { readonly kind: "completed"; readonly output: Uint8Array | null }
  /** Without `retryInMs`, the job becomes a dead letter. */
  | {
      readonly kind: "failed";
      readonly error: string;
      readonly retryInMs: number | null;
      /** Whether the retry will be the last attempt. */
      readonly isRetryLast?: boolean | undefined;
      /** Whether the worker has failed so often in a row that the retry should run elsewhere. */
      readonly isWorkerFailing?: boolean | undefined;
      /** How long the whole queue has to wait. */
      readonly pauseMs?: number | undefined;
      /** Whether a dead letter keeps its steps in effect and its children running. */
      readonly skipsCompensation?: boolean | undefined;
      /** Whether the thread of a job with `interrupted: "fail"` has crashed. */
      readonly isInterrupted?: boolean | undefined;
    }
  /** The handler was told to wait. It does not count as an attempt. */
  | {
      readonly kind: "postponed";
      readonly error: string;
      readonly delayMs: number;
      readonly pausesQueue: boolean;
    }
  /** The handler only waits. This may be reported again, for as long as no other run has started. */
  | ({ readonly kind: "suspended" } & Suspension)
  /** The handler was never called, or its job was taken away. It does not count as an attempt. */
  | { readonly kind: "returned"; readonly startBy: number }
  /** The release of this worker cannot run the job. It counts neither as an attempt nor as a failure. */
  | {
      readonly kind: "declined";
      readonly reason: string;
      /** It is set if the handler was never called, so that the run does not count against the rate limits. */
      readonly startBy?: number | undefined;
    }
);

const reportFields = { ...runFields, progress: layout.optional(jobProgressLayout) };

/** The layout of a {@link Report}. */
export const reportLayout: Layout<Report> = layout.variant("kind", {
  progress: reportFields,
  completed: { ...reportFields, output: layout.nullable(outputLayout) },
  failed: {
    ...reportFields,
    error: errorTextLayout,
    retryInMs: layout.nullable(durationLayout),
    isRetryLast: layout.optional(layout.flag),
    isWorkerFailing: layout.optional(layout.flag),
    pauseMs: layout.optional(durationLayout),
    skipsCompensation: layout.optional(layout.flag),
    isInterrupted: layout.optional(layout.flag),
  },
  postponed: {
    ...reportFields,
    error: errorTextLayout,
    delayMs: durationLayout,
    pausesQueue: layout.flag,
  },
  suspended: {
    ...reportFields,
    sequence: counterLayout,
    isParked: layout.flag,
    holdsLock: layout.flag,
    wakeInMs: layout.nullable(durationLayout),
    loggedLines: layout.optional(counterLayout),
  },
  returned: { ...reportFields, startBy: counterLayout },
  declined: { ...reportFields, reason: reasonLayout, startBy: layout.optional(counterLayout) },
});

/** Fails with `LEASE_LOST` unless a run still holds its job. As a part of a write, it fences the whole write. */
export const checkRun: ReadOperation<{ readonly id: Key; readonly token: number }, void> =
  defineRead({
    name: "queue.check-run",
    needs: "work",
    input: layout.struct(runFields),
    output: layout.nothing,
    run: (table, run, { peer }) => {
      heldJob(table, run, peer);
    },
  });

/**
 * Applies the reports of a worker, and frees their slots. Returns the tokens of the `completed`, `failed` and `suspended`
 * reports that came from runs which no longer had their jobs.
 *
 * @param stopping - the tokens of the runs whose aborted handlers or timed-out steps have not returned.
 */
export function applyReports(
  queue: QueueWrite,
  worker: number,
  reports: readonly Report[],
  stopping: ReadonlySet<number>,
): number[] {
  const freed: number[] = [];
  const refused: number[] = [];
  for (const report of reports) {
    const { id, token, kind } = report;
    if (queue.isSupplied) {
      if (kind === "completed" && completeWithoutRecord(queue, worker, token)) {
        freed.push(token);
        continue;
      }
      queue.materializeJobs({ worker, token });
    }
    const job = queue.job(id);
    const ownJob = job?.token === token && job.worker === worker ? job : undefined;
    // A run that goes on has its key anyway, and a hold from now would expire too early for whatever ends that run.
    if (ownJob?.state === "running" && kind !== "progress" && stopping.has(token))
      holdKey(queue, ownJob);
    if (applyReport(queue, worker, ownJob, report)) freed.push(token);
    if (ownJob === undefined && (kind === "completed" || kind === "suspended")) refused.push(token);
    if (kind === "failed" && ownJob?.state !== "running") refused.push(token);
  }
  queue.workers.freeSlots(worker, freed);
  return refused;
}

function completeWithoutRecord({ extensions }: QueueWrite, worker: number, token: number): boolean {
  for (const extension of extensions) if (extension.complete?.(worker, token)) return true;
  return false;
}

/**
 * Applies a report, and returns whether it frees a slot. Repeating it has no further effect.
 *
 * @param job - the job of the run, or `undefined` if the run no longer has it.
 */
function applyReport(
  queue: QueueWrite,
  worker: number,
  job: JobRecord | undefined,
  report: Report,
): boolean {
  const { token, kind } = report;
  if (job === undefined) {
    if (kind === "progress") return false;
    // A revoked run may have started, so it still counts against the rate limits.
    const hasSlot = isRunRevoked(queue.table, worker, token);
    deleteNotice(queue.table, worker, token);
    return hasSlot;
  }
  if (job.state !== "running") {
    // A run whose lease has ended has done the work all the same. That counts until another run has started.
    if (kind === "completed" || kind === "suspended") changeJob(queue, job, report);
    return false;
  }
  changeJob(queue, job, report);
  if (kind === "progress") return false;
  // Only a job with a step log can have been touched.
  if (job.flow !== null) deleteNotice(queue.table, worker, token);
  return true;
}

function changeJob(queue: QueueWrite, stored: JobRecord, report: Report): void {
  const { id, progress } = report;
  const job = progress === undefined ? stored : { ...stored, progress };
  if (progress !== undefined) queue.change(id, job);
  const atMs = queue.context.now;
  switch (report.kind) {
    case "progress":
      return;
    case "completed": {
      const { output } = report;
      return queue.move(id, job, { ...job, state: "completed", atMs, worker: 0, token: 0, output });
    }
    case "returned":
      withdrawStart(queue, report.token, report.startBy);
      return queue.move(id, job, {
        ...job,
        ...withoutRun,
        ...withoutAttempt(job),
        ...queue.dueIn(0),
      });
    case "postponed": {
      const { error, delayMs, pausesQueue } = report;
      if (pausesQueue) queue.pauseUntil(atMs + delayMs);
      // A pause holds the job back like all others, so that the job is still ahead of them if the pause ends early.
      const due = queue.dueIn(pausesQueue ? 0 : delayMs);
      return queue.move(id, job, {
        ...job,
        ...withoutRun,
        ...due,
        error,
        retry: null,
        postponements: job.postponements + 1,
        isResuming: true,
      });
    }
    case "declined":
      if (report.startBy !== undefined) withdrawStart(queue, report.token, report.startBy);
      return declineJob(queue, id, job, report.reason);
    case "suspended":
      for (const extension of queue.extensions) extension.suspend?.(id, report);
      return;
    case "failed": {
      const { error, retryInMs, isInterrupted } = report;
      if (report.pauseMs !== undefined) queue.pauseUntil(atMs + report.pauseMs);
      const next =
        retryInMs === null
          ? ({ state: "failed", atMs, isInterrupted } as const)
          : queue.dueIn(retryInMs);
      if (retryInMs !== null) noteRetry(queue.head, job, atMs);
      const failed = failAttempt(queue, job, { outcome: "failed", error, endedAtMs: atMs });
      const avoids = report.isWorkerFailing ? job.worker : null;
      // The events of a consumer group go to whichever worker is free.
      const retry =
        retryInMs === null || queue.isSupplied
          ? null
          : { avoids, mayWait: report.isRetryLast === true };
      const after: JobRecord = {
        ...failed,
        retry,
        isHandedOver: undefined,
        failures: job.failures + 1,
        ...withoutRun,
        ...next,
      };
      if (retryInMs === null && report.skipsCompensation)
        return queue.failWithoutCompensation(id, job, after);
      return queue.move(id, job, after);
    }
  }
}
