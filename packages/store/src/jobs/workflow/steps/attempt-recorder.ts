import { PermanentError } from "@mosaik/primitives";
import { equalBytes, inspectable, isPermanent } from "@mosaik/primitives/internal";
import type { Key } from "../../../engine/table.ts";
import { retryDefaults } from "../../config.ts";
import { describeFailure, postponementsMax } from "../../failure.ts";
import { queueMetrics } from "../../metrics.ts";
import { retryDelayMs } from "../../queue/settings.ts";
import { StepValues } from "../define-signal.ts";
import type { StepChange } from "../operations/step-report.ts";
import type { SeenRecord } from "../outcomes.ts";
import type { StepLog } from "../step-log.ts";
import { encodeStepError } from "../stored-error.ts";
import type { OpenStep } from "./open-step.ts";
import type { StepAttempt } from "./step-attempt.ts";
import type { StepsInit } from "./steps-init.ts";

/** Writes the start, the result or the failure of an attempt to the step log. */
export class AttemptRecorder {
  readonly #init: StepsInit;
  readonly #stepLog: StepLog;
  readonly #results: StepValues<unknown>;

  constructor(init: StepsInit) {
    this.#init = init;
    this.#stepLog = init.stepLog;
    this.#results = new StepValues(init.queue.name, "result of a step");
  }

  decodeResult(output: Uint8Array | null): unknown {
    return this.#results.decode(output, this.#init.id);
  }

  /** Encodes the result of a step's transaction. If this throws, nothing is committed, so the step has had no effect. */
  encodeForCommit({ name }: OpenStep, result: unknown): Uint8Array {
    try {
      return this.#results.encode(result, this.#init.id);
    } catch (cause) {
      if (this.#stepLog.ending === undefined) this.#stepLog.fail(unstorableResult(name), cause);
      throw new PermanentError(unstorableResult(name), { cause });
    }
  }

  /** If the job fails or is cancelled during the attempt, only this record shows that there may be something to undo. */
  storeStart({ kind }: OpenStep, key: Key, before: SeenRecord | undefined): Promise<void> {
    const { attempts, postponements, error } = before ?? {};
    return this.#stepLog.store({
      name: key,
      kind,
      state: "waiting",
      hasCompensation: true,
      attempts,
      postponements,
      error,
    });
  }

  async storeResult(attempt: StepAttempt, result: unknown): Promise<void> {
    attempt.step.beginStoring("succeeded");
    if (!attempt.isAborted) this.#init.attemptSucceeded(attempt.step.name);
    let output: Uint8Array;
    try {
      output = this.#results.encode(result, this.#init.id);
    } catch (cause) {
      return this.#refuseResult(attempt, cause);
    }
    if (attempt.committed === undefined) return this.#stepLog.store(completionOf(attempt, output));
    if (result !== undefined && !equalBytes(output, attempt.committed)) {
      this.#stepLog.fail(
        `the step "${attempt.step.name}" has returned another value than its transaction, whose value is the recorded result; ` +
          "compute the result inside the transaction, or after the step",
      );
    }
    // The transaction has stored the record, so the run only has to read it.
    return this.#stepLog.refresh();
  }

  async storeFailure(attempt: StepAttempt, thrown: unknown): Promise<void> {
    const { step } = attempt;
    this.#stepLog.throwIfEnded();
    if (attempt.committed !== undefined) {
      // A timeout after the commit does not matter, because the step is complete.
      if (attempt.isAborted) return this.#stepLog.refresh();
      const message = `the step "${step.name}" has thrown after its transaction had completed it; move what follows the transaction into a step of its own`;
      this.#stepLog.fail(message, thrown);
    }
    // An ordinary error says nothing about an earlier attempt that was interrupted. A permanent error is the other
    // system's final word on the request, so that attempt has had no effect either.
    if (isPermanent(thrown)) step.isInDoubt = false;
    const change = this.#planAfterFailure(attempt, thrown);
    step.beginStoring(change.state === "failed" ? "final" : "retried");
    await this.#stepLog.store(change);
  }

  /** Decides whether a step is postponed, is retried or has failed for good. Logs that, and returns the change to store. */
  #planAfterFailure(attempt: StepAttempt, thrown: unknown): StepChange {
    const { client, queue, id, meter } = this.#init;
    const { log, random } = client.context;
    const { step, number, before } = attempt;
    const later = this.#init.postponementFor(thrown, step.name);
    const postponements = before?.postponements ?? 0;
    const backoffMs = isPermanent(thrown)
      ? undefined
      : retryDelayMs(step.settings.retry, number, random);
    const facts = {
      queue: queue.name,
      id,
      step: step.name,
      attempt: number,
      error: inspectable(thrown),
    };
    const failure = {
      ...endOf(attempt),
      error: describeFailure(thrown),
      isInDoubt: step.isInDoubt,
      pauseMs: later?.pausesQueue ? later.delayMs : undefined,
    };

    if (later !== undefined && postponements < postponementsMax) {
      log.info("a step was postponed", { ...facts, retryInMs: later.delayMs });
      return {
        ...failure,
        state: "waiting",
        dueInMs: later.delayMs,
        attempts: number - 1, // a postponement costs no attempt
        postponements: postponements + 1,
      };
    }

    meter.counter(queueMetrics.failures, queue.name).add();
    if (!isPermanent(thrown)) this.#init.attemptFailed(step.name, number > 1, thrown);
    if (backoffMs === undefined) {
      log.warn("a step has failed for good", facts);
      return { ...failure, state: "failed", output: encodeStepError(thrown, log, facts) };
    }

    const dueInMs = later?.delayMs ?? backoffMs;
    log.warn("a step has failed, and will be retried", { ...facts, retryInMs: dueInMs });
    const isRetryLast = number + 1 === (step.settings.retry.attempts ?? retryDefaults.attempts);
    const isWorkerFailing = this.#init.isWorkerFailing();
    return { ...failure, state: "waiting", dueInMs, isRetryLast, isWorkerFailing };
  }

  /**
   * Fails the job because a step's result cannot be stored. Another attempt would repeat the work and fail in the same
   * way.
   */
  async #refuseResult(attempt: StepAttempt, cause: unknown): Promise<void> {
    const message = unstorableResult(attempt.step.name);
    if (attempt.step.settings.hasCompensation && attempt.committed === undefined) {
      // The step has had its effect. Without this record it would count as interrupted, and run again.
      const error = describeFailure(new PermanentError(message, { cause }));
      await this.#stepLog.store({ ...endOf(attempt), state: "failed", error, isInDoubt: true });
      // A job that is undoing its steps has to go on with the others.
      if (this.#stepLog.ending !== undefined) return;
    }
    this.#stepLog.fail(message, cause);
  }
}

/** The change that completes a step with an encoded result. */
export function completionOf(attempt: StepAttempt, output: Uint8Array): StepChange {
  return { ...endOf(attempt), state: "completed", output, after: attempt.step.after };
}

/** The fields that are stored at the end of every attempt, whatever its outcome. */
function endOf({ step, key, before, number, elapsedMs }: StepAttempt) {
  return {
    name: key,
    kind: step.kind,
    attempts: number,
    postponements: before?.postponements,
    tookMs: elapsedMs,
    hasCompensation: step.settings.hasCompensation,
  };
}

function unstorableResult(step: string): string {
  return `the result of the step "${step}" cannot be stored; return plain data of at most 256 KiB, such as an id, or nothing`;
}
