import { type Layout, layout } from "@mosaik/primitives/binary";
import {
  defineRead,
  defineWrite,
  type ReadOperation,
  type WriteOperation,
} from "../../../../engine/operation.ts";
import type { Key } from "../../../../engine/table.ts";
import { feedOf } from "../../../event-log/operations/feed.ts";
import type { Suspension } from "../../workflow/operations/journals.ts";
import {
  journalChangeLayout,
  type StepReceipt,
  type StepReport,
  stepReceiptLayout,
} from "../../workflow/operations/step-report.ts";
import { failAttempt } from "./attempts.ts";
import { change } from "./change.ts";
import { declineJob } from "./declining.ts";
import {
  batchOf,
  counterLayout,
  durationLayout,
  errorTextLayout,
  outputLayout,
  reasonLayout,
  runFields,
} from "./fields.ts";
import { appendLines, type LogReport, logReportLayout } from "./job-log.ts";
import { deleteOutput } from "./job-output.ts";
import { type JobRecord, withoutAttempt, withoutRun } from "./job-record.ts";
import { deleteNotice, isRunRevoked } from "./mailbox.ts";
import type { QueueWrite } from "./queue-write.ts";
import { confirmStart, type StartedRun, withdrawStart } from "./rate-limit.ts";
import {
  checkWorker,
  checkWorkerQuota,
  heldJob,
  type WorkerState,
  workerStateLayout,
} from "./workers.ts";

/** What a worker says about one of its runs. Every kind but `progress` ends the run and frees its slot. */
export type Report = { readonly id: Key; readonly token: number } & (
  | { readonly kind: "progress"; readonly output: Uint8Array }
  | { readonly kind: "completed"; readonly output: Uint8Array | null }
  /** Without `retryInMs`, the job becomes a dead letter. */
  | {
      readonly kind: "failed";
      readonly error: string;
      readonly retryInMs: number | null;
      /** How long the whole queue has to wait. */
      readonly pauseMs?: number | undefined;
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

const reportLayout: Layout<Report> = layout.variant("kind", {
  progress: { ...runFields, output: outputLayout },
  completed: { ...runFields, output: layout.nullable(outputLayout) },
  failed: {
    ...runFields,
    error: errorTextLayout,
    retryInMs: layout.nullable(durationLayout),
    pauseMs: layout.optional(durationLayout),
  },
  postponed: {
    ...runFields,
    error: errorTextLayout,
    delayMs: durationLayout,
    pausesQueue: layout.flag,
  },
  suspended: {
    ...runFields,
    sequence: counterLayout,
    isParked: layout.flag,
    holdsLock: layout.flag,
    wakeInMs: layout.nullable(durationLayout),
    loggedLines: layout.optional(counterLayout),
  },
  returned: { ...runFields, startBy: counterLayout },
  declined: { ...runFields, reason: reasonLayout, startBy: layout.optional(counterLayout) },
});

/**
 * Applies the reports of a worker. Returns the time, whether the worker is still registered, and a receipt for each step.
 * A step with the receipt `null` did not fit into the budget. The worker sends it again, with the report of its run.
 * `refused` has the tokens of the `completed` and `suspended` reports that came from runs which no longer had their jobs.
 */
export const reportRuns: WriteOperation<
  {
    readonly worker: number;
    readonly state: WorkerState;
    readonly started: readonly StartedRun[];
    readonly reports: readonly Report[];
    readonly steps: readonly StepReport[];
    readonly logs?: readonly LogReport[] | undefined;
  },
  {
    readonly isRegistered: boolean;
    readonly now: number;
    readonly receipts: readonly (StepReceipt | null)[];
    readonly refused: readonly number[];
  }
> = defineWrite({
  name: "queue.report",
  needs: "work",
  allowance: "always",
  input: layout.struct({
    worker: counterLayout,
    state: workerStateLayout,
    started: batchOf(layout.tuple(counterLayout, counterLayout)),
    reports: batchOf(reportLayout),
    steps: batchOf(layout.struct({ ...runFields, change: layout.optional(journalChangeLayout) })),
    logs: layout.optional(batchOf(logReportLayout)),
  }),
  output: layout.struct({
    isRegistered: layout.flag,
    now: counterLayout,
    receipts: batchOf(layout.nullable(stepReceiptLayout)),
    refused: batchOf(counterLayout),
  }),
  run: (table, { worker, state, started, reports, steps, logs = [] }, context) =>
    change(table, context, (queue) => {
      checkWorker(table, worker, context.peer);
      if (storesData(reports, steps)) checkWorkerQuota(context);
      for (const run of started) confirmStart(queue, run);
      for (const log of logs) storeLines(queue, worker, log);
      const receipts = queue.journals.report(worker, steps);
      const deferred = deferredRuns(steps, receipts);
      const freed: number[] = [];
      const refused: number[] = [];
      const feed = feedOf(queue);
      for (const report of reports) {
        const { id, token, kind } = report;
        if (deferred.has(token)) continue;
        if (kind === "completed" && feed?.complete(worker, token)) {
          freed.push(token);
          continue;
        }
        feed?.recall((loan) => loan.token === token && loan.worker === worker);
        const job = queue.job(id);
        const ownJob = job?.token === token && job.worker === worker ? job : undefined;
        if (applyReport(queue, worker, ownJob, report)) freed.push(token);
        PLANTED: if (globalThis.plantedBug === "stale-run-completes") continue;
        if (ownJob === undefined && (kind === "completed" || kind === "suspended"))
          refused.push(token);
      }
      queue.workers.freeSlots(worker, freed);
      return {
        isRegistered: queue.workers.update(worker, state, context.payer),
        now: context.now,
        receipts,
        refused,
      };
    }),
});

/** Appends lines to the log of a job, if their run still has it. */
function storeLines(queue: QueueWrite, worker: number, report: LogReport): void {
  const job = queue.job(report.id);
  if (job === undefined) return;
  let isOwn = job.token === report.token && job.worker === worker;
  PLANTED: if (globalThis.plantedBug === "log-unfenced") isOwn = true;
  // Lines must not take the room that results need.
  if (!isOwn || !queue.context.hasSpareRoom()) return;
  const logPages = appendLines(queue.table, job, report);
  if (logPages !== job.logPages) queue.change(report.id, { ...job, logPages });
}

function storesData(reports: readonly Report[], steps: readonly StepReport[]): boolean {
  return (
    steps.some(({ change }) => change !== undefined) ||
    reports.some((report) => "output" in report && report.output !== null)
  );
}

/** The tokens of the runs whose steps were not applied. Those runs must not end yet, or the steps would be lost. */
export function deferredRuns(
  steps: readonly StepReport[],
  receipts: readonly (StepReceipt | null)[],
): Set<number> {
  return new Set(steps.filter((_, at) => receipts[at] === null).map(({ token }) => token));
}

/** Fails with `LEASE_LOST` unless a run still holds its job. As a part of a write, it fences the whole write. */
export const checkRun: ReadOperation<{ readonly id: Key; readonly token: number }, void> =
  defineRead({
    name: "queue.check-run",
    needs: "work",
    input: layout.struct(runFields),
    output: layout.nothing,
    run: (table, run, { peer }) => {
      PLANTED: if (globalThis.plantedBug === "unfenced-transaction") return;
      heldJob(table, run, peer);
    },
  });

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
  // Only a job with a journal can have been touched.
  if (job.flow !== null) deleteNotice(queue.table, worker, token);
  return true;
}

function changeJob(queue: QueueWrite, job: JobRecord, report: Report): void {
  const { id } = report;
  const atMs = queue.context.now;
  switch (report.kind) {
    case "progress":
      deleteOutput(queue.table, id, job);
      return queue.change(id, { ...job, output: report.output });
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
      const postponed = {
        ...job,
        ...withoutRun,
        ...due,
        error,
        postponements: job.postponements + 1,
      };
      PLANTED: if (globalThis.plantedBug === "postponing-counts")
        return queue.move(id, job, postponed);
      return queue.move(id, job, { ...postponed, isResuming: true });
    }
    case "declined":
      if (report.startBy !== undefined) withdrawStart(queue, report.token, report.startBy);
      return declineJob(queue, id, job, report.reason);
    case "suspended":
      return queue.journals.suspend(id, report);
    case "failed": {
      const { error, retryInMs } = report;
      if (report.pauseMs !== undefined) queue.pauseUntil(atMs + report.pauseMs);
      const next =
        retryInMs === null ? ({ state: "failed", atMs } as const) : queue.dueIn(retryInMs);
      const failed = failAttempt(queue, job, { outcome: "failed", error, endedAtMs: atMs });
      return queue.move(id, job, { ...failed, failures: job.failures + 1, ...withoutRun, ...next });
    }
  }
}
