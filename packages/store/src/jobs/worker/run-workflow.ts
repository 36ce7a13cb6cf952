import { keepSuspendedMs, recheck, replayWaitMs } from "../config.ts";
import { describeFailure } from "../failure.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import { Children } from "../workflow/children.ts";
import { Compensations } from "../workflow/compensations.ts";
import { StepLog, type StepLogInit } from "../workflow/step-log.ts";
import { Steps } from "../workflow/steps/steps.ts";
import type { StepsInit } from "../workflow/steps/steps-init.ts";
import { Waits } from "../workflow/waits.ts";

/** What the parts of a {@link RunWorkflow} need of their run. */
type RunWorkflowInit = Omit<StepsInit, "stepLog"> & Omit<StepLogInit, "id" | "replayWaitMs">;

/** The parts of a run that only a job with steps, waits or children needs. */
export class RunWorkflow {
  readonly stepLog: StepLog;
  readonly steps: Steps;
  readonly waits: Waits;
  readonly children: Children;
  readonly #init: RunWorkflowInit;

  constructor(init: RunWorkflowInit) {
    const { client, queue, key: id, token, span } = init;
    this.#init = init;
    const stepLog = new StepLog({ ...init, id, replayWaitMs: this.#replayWaitMs });
    this.stepLog = stepLog;
    this.steps = new Steps({ ...init, stepLog });
    this.children = new Children({ client, queue, id, token, span, stepLog, steps: this.steps });
    this.waits = new Waits(queue, stepLog, this.steps, this.children);
  }

  /** Whether the job has failed for good or was cancelled, so that this run only undoes its steps. */
  get isCompensating(): boolean {
    return this.stepLog.ending !== undefined;
  }

  /** Whether compensations follow if the job fails for good now. */
  get hasStepsToUndo(): boolean {
    if (this.isCompensating) return false;
    return [...this.stepLog.records().values()].some(
      (step) => step.hasCompensation && (step.state !== "failed" || step.isInDoubt),
    );
  }

  /** How long the suspended run is worth keeping in memory. It grows with the cost of a replay. */
  get keepForMs(): number {
    return keepSuspendedMs.least + keepSuspendedMs.perRecord * this.stepLog.records().size;
  }

  /** When the job of a dropped run wakes, in case its handler was still busy. It is `null` if there is no need. */
  get recheckInMs(): number | null {
    const { unsureForMs } = this.stepLog;
    if (unsureForMs === undefined) return null;
    const inMs = Math.max(recheck.leastMs, recheck.factor * unsureForMs);
    return inMs > queueLimits.durationMs ? null : inMs;
  }

  /** A replay gets only half of the timeout, so that there is time left for the steps that it finds. */
  get #replayWaitMs(): number {
    return Math.min(replayWaitMs, (this.#init.settings.timeoutMs ?? Number.POSITIVE_INFINITY) / 2);
  }

  /** Returns `undefined` unless the run is compensating. */
  createCompensations(failsIfInterrupted: boolean): Compensations | undefined {
    const { stepLog, steps, children } = this;
    if (stepLog.ending === undefined) return undefined;
    return new Compensations({
      clock: this.#init.client.context.clock,
      stepLog,
      steps,
      children,
      ending: stepLog.ending,
      waitMs: this.#replayWaitMs,
      failsIfInterrupted,
    });
  }

  /** Describes the error with which the job has failed for good, and tells an operator what a retry would do. */
  describeFinalFailure(thrown: unknown): string {
    if (this.isCompensating) {
      // Compensations that have run to their end describe their failures themselves.
      if (this.steps.failures.has(thrown)) return describeFailure(thrown);
      const message =
        "not all steps of the job were undone; retrying it continues its compensations";
      return describeFailure(new Error(message, { cause: thrown }));
    }
    const error = describeFailure(thrown);
    const [name, ...others] = this.steps.failures.caught(thrown);
    if (name === undefined) return error;
    const more = others.length > 0 ? ` and ${others.length} more` : "";
    const hint = `\nThe handler has caught the failure of "${name}"${more} and gone on, so only a retry with includeCaught runs that again.`;
    return error.slice(0, queueLimits.errorLength - hint.length).toWellFormed() + hint;
  }

  warnOfStepsLeftBehind(): void {
    const { client, queue, id } = this.#init;
    for (const [how, what] of [
      ["retried", "were waiting for another attempt"],
      ["final", "have failed for good"],
    ] as const) {
      const names = this.steps.leftBehind(how);
      if (names.length === 0) continue;
      client.context.log.warn(
        `a job has completed without its steps that ${what}, because they lost a race, or their function was not awaited and its errors are caught`,
        { queue: queue.name, id, names },
      );
    }
  }

  /** Rejects and aborts the open steps, because the run has ended. */
  close({
    reason,
    wasSuspended,
  }: {
    readonly reason: unknown;
    readonly wasSuspended: boolean;
  }): void {
    // If the handler still has its slot, its waits have to be rejected too, or it would be stuck.
    const dropsWaits = wasSuspended || this.steps.hasHandlerEnded;
    this.stepLog.close(reason, dropsWaits);
    this.steps.abort(reason);
  }
}
