import { inBatches } from "@mosaik/primitives/internal";
import { jobBatchBytes } from "../config.ts";
import { oneWrite } from "../queue/batches.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { LogReport } from "../queue/operations/records/job-log.ts";
import type { StartedRun } from "../queue/operations/records/rate-limit.ts";
import type { Report } from "../queue/operations/transitions/completing.ts";
import type { StepChange, StepReceipt, StepReport } from "../workflow/operations/step-report.ts";
import { deferredRuns } from "./operations.ts";
import type { RunLog } from "./run-log.ts";

/** A report about a run that the data nodes have not confirmed. */
export interface PendingReport {
  readonly registrationId: number;
  readonly report: Report;
  readonly attempt: number;
  /** The value of the job, and what a failed run has thrown, for the event that follows the answer. */
  readonly value?: unknown;
  readonly thrown?: unknown;
  /** The number of requests that have carried it. */
  sends: number;
}

/** A report about a step that the data nodes have not confirmed. */
interface PendingStep {
  readonly registrationId: number;
  readonly step: StepReport;
  confirmed(receipt: StepReceipt): void;
}

/** What one request carries. */
interface ReportBatch {
  readonly registrationId: number;
  readonly runs: readonly PendingReport[];
  readonly steps: readonly PendingStep[];
  readonly logs: ReadonlyMap<RunLog, LogReport>;
  readonly started: readonly StartedRun[];
}

/** What a worker has yet to tell its queue. A report is sent until it is confirmed, and the queue counts it once. */
export class PendingReports {
  /** The latest report of each run, by its token. */
  readonly #runs = new Map<number, PendingReport>();
  readonly #steps = new Set<PendingStep>();
  /** The logs that have unconfirmed lines, with the ids of their registrations. */
  readonly #logs = new Map<RunLog, number>();
  /** Starts are sent only once. If they get lost, the rate limit assumes the latest possible starts. */
  readonly #started: StartedRun[] = [];
  /** Which reports were sent the last time that there was no room for both kinds. */
  #lastPreferred: "runs" | "steps" = "runs";

  /** The number of runs that have an unconfirmed report. */
  get runCount(): number {
    return this.#runs.size;
  }

  get isAllConfirmed(): boolean {
    return this.#runs.size + this.#steps.size + this.#logs.size === 0;
  }

  get hasStarts(): boolean {
    return this.#started.length > 0;
  }

  /** The registration whose reports are sent next. Reports outlast the registration under which their runs began. */
  get nextRegistrationId(): number | undefined {
    const [run] = this.#runs.values();
    const [step] = this.#steps;
    const [registrationIdOfLog] = this.#logs.values();
    return run?.registrationId ?? step?.registrationId ?? registrationIdOfLog;
  }

  /** Replaces the report of a run. It goes to the end of the line, or frequent progress would hold up every result. */
  add(pending: PendingReport): void {
    this.#runs.delete(pending.report.token);
    this.#runs.set(pending.report.token, pending);
  }

  /** Like {@link add}, but the run keeps its place in the line. */
  addSuspension(registrationId: number, report: Report): void {
    this.#runs.set(report.token, { registrationId, report, attempt: 0, sends: 0 });
  }

  addStep(pending: PendingStep): void {
    this.#steps.add(pending);
  }

  addLog(registrationId: number, log: RunLog): void {
    this.#logs.set(log, registrationId);
  }

  addStart(start: StartedRun): void {
    this.#started.push(start);
  }

  /** Chooses the oldest reports of a registration that fit into one write, and counts them as sent. */
  nextBatch(registrationId: number): ReportBatch {
    const allLogs = [...this.#logs.keys()].filter((log) => this.#logs.get(log) === registrationId);
    const logs = firstBatch(allLogs, (log) => log.bytes + log.id.length);
    // A run that has ended can store nothing, so its report must not overtake its lines.
    const heldBack = new Set(allLogs.slice(logs.length).map(({ token }) => token));
    const allRuns = [...this.#runs.values()].filter(
      (run) => run.registrationId === registrationId && !heldBack.has(run.report.token),
    );
    const allSteps = [...this.#steps].filter((step) => step.registrationId === registrationId);
    let runs = firstBatch(allRuns, bytesOfRun);
    let steps = firstBatch(allSteps, bytesOfStep);
    // The largest job result and the largest step result do not fit into one write together, so they take turns.
    if (runs[0] && steps[0] && bytesOfStep(steps[0]) > jobBatchBytes) {
      this.#lastPreferred = this.#lastPreferred === "runs" ? "steps" : "runs";
      if (this.#lastPreferred === "steps") runs = [];
      else steps = [];
    }
    for (const run of runs) run.sends++;
    return {
      registrationId,
      runs,
      steps,
      logs: new Map(logs.map((log) => [log, log.report()])),
      started: this.#started.splice(0, queueLimits.batchJobs),
    };
  }

  /** Forgets what the data nodes have applied of a batch, and returns the reports of runs among that. */
  confirm(batch: ReportBatch, receipts: readonly (StepReceipt | null)[]): PendingReport[] {
    for (const [log, report] of batch.logs) {
      log.confirm(report);
      // A log that has grown meanwhile goes to the end of the line, so that it keeps no other log waiting.
      if (this.#logs.delete(log) && log.bytes > 0) this.#logs.set(log, batch.registrationId);
    }
    for (const [at, pending] of batch.steps.entries()) {
      const receipt = receipts[at];
      if (receipt && this.#steps.delete(pending)) pending.confirmed(receipt);
    }
    const steps = batch.steps.map(({ step }) => step);
    const deferred = deferredRuns(steps, receipts);
    // A report that was replaced during the request no longer counts.
    const confirmed = batch.runs.filter(
      (run) => this.#runs.get(run.report.token) === run && !deferred.has(run.report.token),
    );
    for (const { report } of confirmed) this.#runs.delete(report.token);
    return confirmed;
  }

  /** Gives up everything that is unconfirmed, and returns the reports of runs among that. */
  discard(): PendingReport[] {
    const runs = [...this.#runs.values()];
    this.#runs.clear();
    this.#steps.clear();
    this.#logs.clear();
    return runs;
  }
}

function firstBatch<Item>(items: Item[], bytesOf: (item: Item) => number): Item[] {
  const [batch = []] = inBatches(items, oneWrite(bytesOf));
  return batch;
}

function bytesOfRun({ report }: PendingReport): number {
  const common = 2 * report.id.length + (report.progress?.value.length ?? 0);
  // A character takes up to three bytes in UTF-8.
  if ("error" in report) return common + 3 * report.error.length;
  if (report.kind === "declined") return common + 3 * report.reason.length;
  return common + ("output" in report ? (report.output?.byteLength ?? 0) : 0);
}

function bytesOfStep({ step }: PendingStep): number {
  const fields: Partial<StepChange> | undefined = step.change;
  const { name = "", error = "", output, signals = [] } = fields ?? {};
  return (
    2 * (step.id.length + name.length) +
    3 * (error.length + signals.join("").length) +
    (output?.length ?? 0)
  );
}
