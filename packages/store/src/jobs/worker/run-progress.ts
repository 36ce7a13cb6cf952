import type { JobProgress } from "../queue/operations/records/job-record.ts";
import type { StepLog } from "../workflow/step-log.ts";

/**
 * The progress that one call of a handler has reported. A replay repeats the calls of earlier runs, which would set the
 * job back to "1 of 10" whenever it wakes. So each progress is stored with the sequence of the outcomes that the handler
 * had got, and a replay is ignored until it has come as far.
 */
export class RunProgress {
  /** The latest progress that counts. Every report of the run has it, because a report replaces any that is unsent. */
  latest: JobProgress | undefined;
  #ignored: Uint8Array | undefined;

  /** Takes a value, and returns false if an earlier run has come further. */
  set(value: Uint8Array, stepLog: StepLog | undefined, isInStep: boolean): boolean {
    const { deliveredSequence = 0, progressSequence = 0 } = stepLog ?? {};
    const isRepeated = !isInStep && deliveredSequence < progressSequence;
    this.#ignored = isRepeated ? value : undefined;
    if (isRepeated) return false;
    // A replay skips the function of a step, and is past this call once it has the outcome of that step.
    const sequence = Math.max(progressSequence, deliveredSequence + (isInStep ? 1 : 0));
    this.latest = { value, sequence };
    return true;
  }

  /** The handler goes no further. If it has not caught up, it has taken another course, and its last value counts. */
  settle(stepLog: StepLog | undefined): void {
    if (this.#ignored === undefined || stepLog === undefined) return;
    if (stepLog.deliveredSequence < stepLog.progressSequence)
      this.latest = { value: this.#ignored, sequence: stepLog.deliveredSequence };
  }
}
