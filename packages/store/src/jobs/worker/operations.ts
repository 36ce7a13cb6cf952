import { layout } from "@mosaik/primitives/internal";
import { defineWrite, type WriteOperation } from "../../engine/operation.ts";
import { counterLayout } from "../../items/fields.ts";
import { expectationMs } from "../config.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import { batchOf, runFields } from "../queue/operations/records/fields.ts";
import {
  appendLines,
  type LogReport,
  logReportLayout,
} from "../queue/operations/records/job-log.ts";
import { reviewHolds } from "../queue/operations/records/key-holds.ts";
import { confirmStart, type StartedRun } from "../queue/operations/records/rate-limit.ts";
import {
  checkWorker,
  checkWorkerQuota,
  type WorkerState,
  workerStateLayout,
} from "../queue/operations/records/workers.ts";
import { change } from "../queue/operations/transitions/change.ts";
import {
  applyReports,
  type Report,
  reportLayout,
} from "../queue/operations/transitions/completing.ts";
import type { QueueWrite } from "../queue/operations/transitions/queue-write.ts";
import { leaveRuns } from "../queue/operations/transitions/rescuing.ts";
import { type Leftovers, leftoversLayout } from "../workflow/operations/leftovers.ts";
import {
  type StepReceipt,
  type StepReport,
  stepLogChangeLayout,
  stepReceiptLayout,
} from "../workflow/operations/step-report.ts";
import { leftoversIn, stepWriterOf } from "../workflow/operations/workflow-extension.ts";

/**
 * Applies the reports of a worker. Returns the time, whether the worker is still registered, and a receipt for each step.
 * A step with the receipt `null` did not fit into the budget. The worker sends it again, with the report of its run.
 * `refused` has the tokens of the `completed`, `failed` and `suspended` reports from runs which no longer had their jobs.
 */
export const reportRuns: WriteOperation<
  {
    /** The id of the registration under which the runs were assigned. */
    readonly worker: number;
    readonly state: WorkerState;
    readonly started: readonly StartedRun[];
    readonly reports: readonly Report[];
    readonly steps: readonly StepReport[];
    readonly logs?: readonly LogReport[] | undefined;
    /** The tokens of all its runs whose aborted handlers or timed-out steps have not returned. */
    readonly stopping?: readonly number[] | undefined;
    /** Whether it has aborted all its runs, and will start no more under this registration. */
    readonly hasLeft?: boolean | undefined;
    /** Whether the worker retains runs whose jobs are in short sleeps. */
    readonly hasRetainedRuns?: boolean | undefined;
  },
  {
    readonly isRegistered: boolean;
    readonly now: number;
    readonly receipts: readonly (StepReceipt | null)[];
    readonly refused: readonly number[];
    readonly leftovers: readonly Leftovers[];
  }
> = defineWrite({
  name: "queue.report",
  keysOf: () => [],
  needs: "work",
  allowance: "always",
  input: layout.struct({
    worker: counterLayout,
    state: workerStateLayout,
    started: batchOf(layout.tuple(counterLayout, counterLayout)),
    reports: batchOf(reportLayout),
    steps: batchOf(layout.struct({ ...runFields, change: layout.optional(stepLogChangeLayout) })),
    logs: layout.optional(batchOf(logReportLayout)),
    stopping: layout.optional(layout.list(counterLayout, queueLimits.concurrency)),
    hasLeft: layout.optional(layout.flag),
    hasRetainedRuns: layout.optional(layout.flag),
  }),
  output: layout.struct({
    isRegistered: layout.flag,
    now: counterLayout,
    receipts: batchOf(layout.nullable(stepReceiptLayout)),
    refused: batchOf(counterLayout),
    leftovers: batchOf(leftoversLayout),
  }),
  run: (table, input, context) =>
    change(table, context, (queue) => {
      const { worker, state, started, reports, steps, logs = [], hasLeft = false } = input;
      const stopping = new Set(input.stopping);
      checkWorker(table, worker, context.peer);
      if (storesData(reports, steps)) checkWorkerQuota(context);
      for (const run of started) confirmStart(queue, run);
      for (const log of logs) storeLines(queue, worker, log);
      const receipts = stepWriterOf(queue).report(worker, steps);
      const deferred = deferredRuns(steps, receipts);
      const due =
        deferred.size === 0 ? reports : reports.filter(({ token }) => !deferred.has(token));
      const refused = applyReports(queue, worker, due, stopping);
      if (input.hasRetainedRuns)
        queue.workers.noteRetainedRuns(worker, context.now + expectationMs.lasts);
      if (hasLeft) leaveRuns(queue, worker, stopping);
      reviewHolds(queue, worker, (token, isExpiring) => {
        if (stopping.has(token)) return "stopping";
        // Once its lease has ended, all its holds expire, although this request may be older than the abort.
        const wasNamed = isExpiring && queue.workers.find(worker) !== undefined;
        const hasEnded = due.some((report) => report.token === token && report.kind !== "progress");
        return wasNamed || hasLeft || hasEnded ? "gone" : "unaware";
      });
      return {
        isRegistered: queue.workers.update(worker, state, context.payer),
        now: context.now,
        receipts,
        refused,
        leftovers: leftoversIn(queue),
      };
    }),
});

/** Appends lines to the log of a job, if their run still has it. */
function storeLines(queue: QueueWrite, worker: number, report: LogReport): void {
  const job = queue.job(report.id);
  if (job === undefined) return;
  const isOwn = job.token === report.token && job.worker === worker;
  // Lines must not take the room that results need.
  if (!isOwn || !queue.context.hasSpareRoom()) return;
  const logPages = appendLines(queue.table, job, report);
  if (logPages !== job.logPages) queue.change(report.id, { ...job, logPages });
}

function storesData(reports: readonly Report[], steps: readonly StepReport[]): boolean {
  return (
    steps.some(({ change }) => change !== undefined) ||
    reports.some(
      (report) => report.kind === "progress" || ("output" in report && report.output !== null),
    )
  );
}

/** The tokens of the runs whose steps were not applied. Those runs must not end yet, or the steps would be lost. */
export function deferredRuns(
  steps: readonly StepReport[],
  receipts: readonly (StepReceipt | null)[],
): Set<number> {
  return new Set(steps.filter((_, at) => receipts[at] === null).map(({ token }) => token));
}
