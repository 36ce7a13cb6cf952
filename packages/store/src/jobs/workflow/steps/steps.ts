import { MosaikError } from "@mosaik/primitives";
import { checkType, ignoreRejectionsWith } from "@mosaik/primitives/internal";
import type { Key } from "../../../engine/table.ts";
import { firstLine } from "../../failure.ts";
import { checkStepName } from "../define-signal.ts";
import type { StepKind } from "../operations/step-layout.ts";
import { hasOnlyBegun, isInDoubt, type SeenRecord } from "../outcomes.ts";
import type { Step, StepOptions } from "../step-api.ts";
import type { StepLog } from "../step-log.ts";
import { StepPromise } from "../step-promise.ts";
import { decodeStepError } from "../stored-error.ts";
import { AttemptRecorder } from "./attempt-recorder.ts";
import { AttemptRunner } from "./attempt-runner.ts";
import { InnerNames } from "./inner-names.ts";
import { type HandlerCall, isWait, OpenCalls } from "./open-calls.ts";
import { type AttemptFailure, OpenStep } from "./open-step.ts";
import { type HandlerEnd, OpenSteps } from "./open-steps.ts";
import { RefusedChildren } from "./refused-children.ts";
import { SeenFailures } from "./seen-failures.ts";
import { readStepOptions } from "./step-options.ts";
import type { StepsInit } from "./steps-init.ts";
import { UnawaitedSteps } from "./unawaited-steps.ts";

/** Rejects the steps that a handler has left behind. All runs share this error, because capturing a stack is slow. */
export const handlerEnded: MosaikError = new MosaikError(
  "CLOSED",
  "the handler of the job has ended",
);

/** A call that has its own record in the step log. */
type RecordedCall = HandlerCall & { readonly kind: StepKind };

/**
 * The steps of one run. A call of `run.step()` passes through four stages. Waits and children share the first two.
 *
 * 1. {@link follow} registers the call, and gives the handler a promise that notices when it is listened to.
 * 2. `#start` claims the name in the step log.
 * 3. `#runStep` makes attempts until the record has a final outcome. In a replay, it may have one already.
 * 4. `#settle` turns that record into the step's result or error.
 *
 * When the handler has ended, {@link finish} waits for the steps that it has left open, and fails the job if
 * a function that it has not awaited loses one.
 *
 * All stages up to the step's function run synchronously unless they have to wait. That is why several methods in this
 * folder return `undefined` instead of a resolved promise.
 */
export class Steps {
  readonly failures: SeenFailures;
  readonly refusedChildren: RefusedChildren;
  readonly #init: StepsInit;
  readonly #stepLog: StepLog;
  readonly #openSteps: OpenSteps;
  readonly #openCalls: OpenCalls;
  readonly #unawaited: UnawaitedSteps;
  readonly #innerNames: InnerNames;
  readonly #recorder: AttemptRecorder;
  readonly #runner: AttemptRunner;

  constructor(init: StepsInit) {
    const { stepLog } = init;
    this.failures = new SeenFailures(stepLog);
    this.refusedChildren = new RefusedChildren(stepLog, this.failures);
    this.#init = init;
    this.#stepLog = stepLog;
    this.#openSteps = new OpenSteps(init);
    this.#openCalls = new OpenCalls(stepLog, this.#openSteps);
    this.#unawaited = new UnawaitedSteps(init.client.context.clock, stepLog);
    this.#innerNames = new InnerNames(stepLog);
    this.#recorder = new AttemptRecorder(init);
    this.#runner = new AttemptRunner(init, this.#openSteps, this.#recorder);
  }

  /** Whether the function of a step is running. */
  get isInStep(): boolean {
    return this.#runner.isInStep;
  }

  /** Whether the function of a step with a `timeoutMs` is running. */
  get isInTimedStep(): boolean {
    return this.#runner.isInTimedStep;
  }

  get hasHandlerEnded(): boolean {
    return this.#openSteps.handlerState !== "running";
  }

  /** The name of the running step whose function has led to the calling code, if there is one. */
  get callingStep(): string | undefined {
    return this.#runner.callingStep;
  }

  /** `run.step()`. */
  step<Value>(
    name: string,
    run: (step: Step) => Value | PromiseLike<Value>,
    options: StepOptions<Value> | undefined,
    kind: "step" | "compensation" = "step",
  ): Promise<Value> {
    if (kind === "step") checkStepName("a step", name);
    checkType(`the function of the step "${name}"`, "a function", run, typeof run === "function");
    const settings = readStepOptions(options, this.#init.settings);
    const outer = this.#runner.callingAttempt;
    const after = this.#stepLog.deliveredSequence;
    const step = new OpenStep({ name, kind, run, settings, after, outer });
    const onListen = () => this.#openSteps.listenedTo(step);
    const call = { name, kind, outer, onListen, released: step.released };
    // The result is a decoded copy of what `run` has returned.
    return this.begin(call, (key) => this.#runStep(step, key) as Promise<Value>);
  }

  /** Fails the job if the function of a step begins a wait. The step would keep the slot that a child may need. */
  refuseInStep(wait: string): void {
    const step = this.callingStep;
    if (step === undefined) return;
    this.#stepLog.failWithoutCompensation(
      `${wait} was called inside the step "${step}", but a job cannot sleep while a step is running; call it ` +
        "in the handler, between two steps, and do the same with run.startChild()",
    );
  }

  /** Claims a name, and does the work for it. `listening` resolves when the handler first listens to the result. */
  begin<Value>(
    call: RecordedCall,
    work: (key: Key, listening: Promise<void>) => Promise<Value>,
  ): Promise<Value> {
    return this.follow(call, (listening) => {
      const start = () => this.#start(call, (key) => work(key, listening));
      const startAwake = () => this.#stepLog.awake()?.then(start) ?? start();
      const drained = call.kind === "signal" ? this.#openCalls.drained() : undefined;
      return drained?.then(startAwake) ?? startAwake();
    });
  }

  /** Gives the handler a promise of some work, and notes whenever the handler listens to it. */
  follow<Value>(
    call: HandlerCall,
    work: (listening: Promise<void>) => Promise<Value>,
  ): Promise<Value> {
    const openCalls = this.#openCalls;
    const listening = Promise.withResolvers<void>();
    this.#stepLog.noteActivity();
    // Register the call first, because a step's function starts synchronously and may make further calls.
    const conflict = openCalls.add(call, this.callingStep);
    const close = () => openCalls.delete(call);
    let outcome: Promise<Value>;
    try {
      outcome = conflict ? openCalls.refuseConflict(call, conflict) : work(listening.promise);
    } catch (error) {
      close();
      throw error;
    }
    const closed = outcome.then(close, close);
    this.#runner.callingAttempt?.addInnerCall(closed, call.released);
    const promise = StepPromise.of(outcome, () => {
      this.#stepLog.noteActivity();
      listening.resolve();
      call.onListen?.();
      openCalls.listenedTo(call);
    });
    this.#unawaited.add(call, outcome, promise);
    return promise;
  }

  /**
   * Call this when the handler has returned or thrown. It resolves when the job may end.
   *
   * @throws only if the handler has returned: `STEP_FAILED` if a step has failed that nobody has listened to, or the
   * error that ends the run if a wait for a signal was still open, or if a function that the handler has not awaited
   * has lost a step.
   */
  async finish(how: HandlerEnd): Promise<void> {
    const stepLog = this.#stepLog;
    // A wait that is still active has lost a race against a timer or a request, and may be taking a signal right now.
    const lostWait = this.#openCalls.activeSignalWait;
    // The steps that the handler has begun while the run was suspended start first.
    const waking = stepLog.awake()?.catch(() => {});
    if (waking !== undefined) await waking;
    this.#openSteps.handlerEnded(how);
    ignoreRejectionsWith(handlerEnded);
    // A run that has ended has lost its job already, and only keeps its slot for its steps.
    if (!stepLog.hasEnded) stepLog.dropWaits();
    if (how === "returned" && lostWait !== undefined) this.#openCalls.refuseReturn(lostWait);
    const waitForSteps = async (): Promise<void> => {
      while (this.#openSteps.hasStepsToWaitFor) await this.#openSteps.nextProgress();
      stepLog.declineIfDue();
      if (how === "returned") this.#openSteps.throwIfUnhandled();
    };
    // A job that undoes its steps has replayed its handler only to find them.
    const mayLoseSteps =
      how === "returned" && stepLog.ending === undefined && this.#unawaited.hasOpenSteps;
    await (mayLoseSteps ? this.#unawaited.check(waitForSteps) : waitForSteps());
  }

  /** Tells the functions of the steps that the run has ended. */
  abort(reason: unknown): void {
    this.#runner.abort(reason);
  }

  /** Decodes the recorded result of a step. */
  decodeResult(output: Uint8Array | null): unknown {
    return this.#recorder.decodeResult(output);
  }

  /**
   * The names of the steps that were still open when the handler ended, and whose last attempt has failed as `how`
   * says. They do not fail the job if they have lost a race, or if their errors are caught.
   */
  leftBehind(how: AttemptFailure): string[] {
    return this.#openSteps.leftBehind(how);
  }

  #start<Value>({ name, kind }: RecordedCall, work: (key: Key) => Promise<Value>): Promise<Value> {
    const stepLog = this.#stepLog;
    const outer = this.callingStep;
    const isInner = outer !== undefined;
    if (!isInner && this.#openSteps.handlerState === "returned" && !isWait(kind)) {
      const { client, queue, id } = this.#init;
      client.context.log.warn(
        "a step or a child was not started, because the handler of its job had returned; await the function that starts it",
        { queue: queue.name, id, name },
      );
    }
    // A running step may still begin inner steps when the handler may not, because it needs them to finish.
    const isHandlerStopped = this.hasHandlerEnded || stepLog.isAtBoundary;
    if (stepLog.hasEnded || (isHandlerStopped && !isInner))
      return stepLog.afterEnd(isWait(kind) ? "wait" : "step");
    if (this.#runner.callingAttempt?.committed !== undefined) {
      stepLog.fail(
        `"${name}" was begun inside the step "${outer}" after its transaction had completed it; begin it in the handler, after that step`,
      );
    }
    const key = stepLog.claim(name, kind);
    if (key instanceof Error) {
      // An outer step cannot end without its inner step, so it would be waited for in vain.
      return this.isInStep && !isInner
        ? stepLog.declineAtBoundary(key)
        : stepLog.decline(key.message);
    }
    this.failures.callBegan(key, kind);
    if (isInner) this.#innerNames.add(outer, key);
    const working = this.refusedChildren.store()?.then(() => work(key)) ?? work(key);
    if (kind === "child") this.#unawaited.addStart(working);
    return working;
  }

  async #runStep(step: OpenStep, key: Key): Promise<unknown> {
    const stepLog = this.#stepLog;
    // A run never stops at an inner step, because the outer step would be left half done.
    const mayStopHere = this.callingStep === undefined;
    let record = stepLog.get(key);
    step.isInDoubt = step.settings.hasCompensation && record !== undefined && isInDoubt(record);
    this.#openSteps.add(step);
    try {
      // Replay a recorded outcome, or wait out a recorded backoff. An interrupted attempt is repeated at once.
      if (record !== undefined && !hasOnlyBegun(record)) record = await stepLog.stepOutcome(key);
      while (record === undefined || record.state === "waiting") {
        // Neither promise resolves. Both reject when the run ends.
        if (mayStopHere && !this.#openSteps.mayAttempt(step)) await stepLog.untilEnded();
        if (mayStopHere && stepLog.mustHandOver) await stepLog.handOver();
        stepLog.forget(key);
        // Ask for the outcome before the attempt starts, so that no later outcome can be delivered first.
        const outcome = stepLog.stepOutcome(key);
        outcome.catch(() => {});
        this.#innerNames.unclaim(step.name);
        await stepLog.busy(this.#runner.run(step, key, record));
        record = await outcome;
        if (mayStopHere && this.#init.replaysEveryStep) stepLog.leave();
      }
      return this.#settle(step, key, record);
    } finally {
      this.#openSteps.delete(step);
    }
  }

  /** Returns the recorded result, or throws the recorded error. The first run decodes them too, so it behaves like a replay. */
  #settle(step: OpenStep, key: Key, record: SeenRecord): unknown {
    const { state, output, error, attempts } = record;
    if (state === "completed") {
      this.failures.stepCompleted(step.after);
      return this.decodeResult(output);
    }
    const cause = output === null ? undefined : decodeStepError(output);
    if (record.isInDoubt && this.#stepLog.ending === undefined) {
      // A fallback could have the same effect a second time, and nobody would undo the first.
      const message = `the step "${step.name}" has failed, but may have had an effect that must be undone: ${firstLine(error)}`;
      this.#stepLog.fail(message, cause);
    }
    const message = `the step "${step.name}" has failed: ${firstLine(error)}`;
    const data = { step: step.name, attempts };
    const failure = new MosaikError("STEP_FAILED", message, { cause, data });
    this.failures.add(failure, key);
    this.#openCalls.drainBeside(step);
    this.#openSteps.failed(step, failure);
    // In a function that nobody awaits any more, this error would be an unhandled rejection and crash the process.
    if (this.hasHandlerEnded || step.outer?.hasReturned) ignoreRejectionsWith(failure);
    throw failure;
  }
}
