import { isMosaikError, PermanentError } from "@mosaik/primitives";
import { inSpan, isPermanent } from "@mosaik/primitives/internal";
import { callAs, currentCaller } from "../../../client/run-scope.ts";
import {
  runTransaction,
  type Transaction,
  type TransactionOptions,
} from "../../../client/transaction/transaction.ts";
import { call } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import { jobIdAttribute, stepSpan } from "../../spans.ts";
import { timeLimitError } from "../../worker/time-limit.ts";
import { commitStep } from "../operations/step-operations.ts";
import { hasOnlyBegun, type SeenRecord } from "../outcomes.ts";
import type { Step } from "../step-api.ts";
import { type AttemptRecorder, completionOf } from "./attempt-recorder.ts";
import type { OpenStep } from "./open-step.ts";
import type { OpenSteps } from "./open-steps.ts";
import { StepAttempt } from "./step-attempt.ts";
import { StepContext } from "./step-context.ts";
import type { StepsInit } from "./steps-init.ts";

/** Calls the functions of a run's steps, and knows which of them are running. */
export class AttemptRunner {
  readonly #init: StepsInit;
  readonly #openSteps: OpenSteps;
  readonly #recorder: AttemptRecorder;
  /** The attempts that have neither ended nor timed out. */
  readonly #running = new Set<StepAttempt>();
  /** Set while a failure waits to learn of a shutdown. */
  #pendingSignals: Promise<void> | undefined;

  constructor(init: StepsInit, openSteps: OpenSteps, recorder: AttemptRecorder) {
    this.#init = init;
    this.#openSteps = openSteps;
    this.#recorder = recorder;
  }

  get isInStep(): boolean {
    return this.#running.size > 0;
  }

  get isInTimedStep(): boolean {
    return [...this.#running].some(({ step }) => step.settings.timeoutMs !== undefined);
  }

  get callingStep(): string | undefined {
    const caller = currentCaller();
    return caller?.scope === this.#init.scope && this.isInStep ? caller.step : undefined;
  }

  get callingAttempt(): StepAttempt | undefined {
    const name = this.callingStep;
    if (name === undefined) return undefined;
    return [...this.#running].find(({ step }) => step.name === name);
  }

  /** Makes one attempt of a step, and stores its outcome. */
  async run(step: OpenStep, key: Key, before: SeenRecord | undefined): Promise<void> {
    const { stepLog } = this.#init;
    step.beginAttempt();
    try {
      const isStartStored = before !== undefined && hasOnlyBegun(before);
      if (step.settings.hasCompensation && !isStartStored)
        await this.#recorder.storeStart(step, key, before);
      else if (stepLog.list.storing !== undefined) await stepLog.list.storing;
      // The run may have ended since that write was confirmed, and nothing would then abort this attempt.
      stepLog.throwIfEnded();
      const attempt = new StepAttempt(this.#init.client.context.clock, step, key, before);
      await this.#callInSpan(attempt).then(
        (result) => this.#inOrder(() => this.#recorder.storeResult(attempt, result)),
        (thrown) => this.#storeFailure(attempt, thrown),
      );
    } finally {
      step.endAttempt();
      this.#openSteps.attemptEnded(step);
    }
  }

  abort(reason: unknown): void {
    for (const attempt of this.#running) attempt.abort(reason);
  }

  #storeFailure(attempt: StepAttempt, thrown: unknown): Promise<void> {
    // An ordinary error costs no attempt if the process has just been told to stop.
    if (!attempt.isAborted && !isPermanent(thrown)) {
      const pending = this.#init.untilVerdict();
      this.#pendingSignals = pending;
      void pending.then(() => {
        if (this.#pendingSignals === pending) this.#pendingSignals = undefined;
      });
    }
    return this.#inOrder(() => this.#recorder.storeFailure(attempt, thrown));
  }

  /** Stores an outcome behind the failures that have come before it, so that it cannot win a race against them. */
  #inOrder(store: () => Promise<void>): Promise<void> {
    return this.#pendingSignals?.then(store) ?? store();
  }

  async #callInSpan(attempt: StepAttempt): Promise<unknown> {
    const { client, queue, id, scope } = this.#init;
    const { step, number } = attempt;
    const { timeoutMs } = step.settings;
    const { tracer } = client.context;
    const span = this.#init.span()?.run(() => tracer?.start(stepSpan(queue.name, step.name)));
    span?.set(jobIdAttribute, id);
    span?.set("mosaik.step.name", step.name);
    span?.set("mosaik.step.attempt", number);
    this.#running.add(attempt);
    try {
      return await inSpan(span, () => {
        const run = () => callAs({ scope, step: step.name }, () => this.#callFunction(attempt));
        return timeoutMs === undefined ? run() : this.#withTimeout(timeoutMs, attempt, run);
      });
    } finally {
      this.#running.delete(attempt);
    }
  }

  /**
   * Fails an attempt after `timeoutMs`. If its function ignores the signal and keeps running, the worker keeps holding
   * the job's key.
   */
  #withTimeout(timeoutMs: number, attempt: StepAttempt, run: () => unknown): Promise<unknown> {
    const { step } = attempt;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const timer = this.#init.client.context.clock.after(timeoutMs, () => {
      const error = timeLimitError(`the step "${step.name}"`, timeoutMs);
      step.isInDoubt = step.settings.hasCompensation;
      this.#init.timedOut(step.name, returned);
      reject(error);
      attempt.abort(error);
    });
    const returned = new Promise((ran) => ran(run())).then(resolve, reject);
    return promise.finally(() => timer.cancel());
  }

  /** Calls the function of a step, and waits for the transactions and inner steps that it has not awaited. */
  async #callFunction(attempt: StepAttempt): Promise<unknown> {
    try {
      const result = await attempt.step.run(this.#createContext(attempt));
      this.#functionReturned(attempt);
      if (attempt.writes !== undefined) await attempt.writes.finish();
      this.#openSteps.throwIfUnhandledInside(attempt);
      return result;
    } catch (thrown) {
      this.#functionReturned(attempt);
      if (attempt.writes !== undefined) await attempt.writes.settled();
      // This attempt fails anyway, so the failures of its inner steps need no separate report.
      this.#openSteps.forgetUnhandledInside(attempt);
      throw thrown;
    } finally {
      attempt.end();
    }
  }

  #functionReturned(attempt: StepAttempt): void {
    attempt.beginFinishing();
    // Most functions begin no inner step, and need not search the open steps.
    if (attempt.writes !== undefined) this.#openSteps.releaseLeftBehind();
  }

  #createContext(attempt: StepAttempt): Step {
    const { queue, id, stepLog, stepLogNumber } = this.#init;
    const generation = attempt.before?.generation ?? stepLog.generation;
    const identity = [queue.name, id, stepLogNumber, generation, attempt.step.name];
    return new StepContext(attempt, identity, (callback, options) =>
      attempt.addTransaction(() => this.#transact(attempt, callback, options)),
    );
  }

  /** `step.transaction()`. Its commit also completes the step, so its writes take effect exactly once. */
  async #transact<Value>(
    attempt: StepAttempt,
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options: TransactionOptions | undefined,
  ): Promise<Value> {
    const { client, queue, stepLog, key: id } = this.#init;
    const throwIfOver = (): void => {
      stepLog.throwIfEnded();
      attempt.throwIfAborted();
    };
    let output: Uint8Array | undefined;
    try {
      // A replay skips this step, so it would not ask again what the step has asked with `run.has()`.
      if (stepLog.list.storing !== undefined) await stepLog.list.storing;
      throwIfOver();
      const value = await runTransaction(client, callback, options, (value) => {
        // Check again, because the data nodes would accept the commit of a timed-out attempt until its failure is
        // reported.
        throwIfOver();
        this.#refuseCommitBeforeInnerSteps(attempt);
        output = this.#recorder.encodeForCommit(attempt.step, value);
        const change = completionOf(attempt, output);
        return [call(queue, commitStep, { id, token: this.#init.token(), change })];
      });
      attempt.committed = output;
      return value;
    } catch (error) {
      if (isMosaikError(error, "TOO_LARGE") && error.data?.["field"] === "steps")
        stepLog.failAsFull();
      throw error;
    }
  }

  #refuseCommitBeforeInnerSteps(attempt: StepAttempt): void {
    const inner = this.#openSteps.findUnfinishedInside(attempt);
    if (inner === undefined) return;
    throw new PermanentError(
      `the transaction would complete the step "${attempt.step.name}" without the step "${inner.name}" inside it, so ` +
        `nothing was written; await "${inner.name}" before step.transaction()`,
    );
  }
}
