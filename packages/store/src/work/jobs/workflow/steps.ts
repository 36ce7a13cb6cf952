import { isMosaikError, type MeterScope, MosaikError, type Span } from "@mosaik/primitives";
import {
  checkOptions,
  checkType,
  detached,
  equalBytes,
  ignoreRejectionsWith,
  inSpan,
  inspectable,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../../client/client.ts";
import { callAs, currentCaller, type RunScope } from "../../../client/run-scope.ts";
import {
  runTransaction,
  type Transaction,
  type TransactionOptions,
} from "../../../client/transaction/transaction.ts";
import { decodeKey } from "../../../engine/encoding/key-format.ts";
import { type CollectionRef, call } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import {
  describeFailure,
  firstLine,
  isPermanent,
  PermanentError,
  postponementsMax,
  requestedPostponement,
} from "../failure.ts";
import { idempotencyKeyOf } from "../idempotency-key.ts";
import { queueMetrics } from "../metrics.ts";
import type { JobSettings } from "../queue/operations/job-record.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import { mergeSettings, readSettings, retryDelayMs } from "../queue/settings.ts";
import { jobIdAttribute, stepSpan } from "../spans.ts";
import { lateWrite, RunWrites } from "../worker/run-writes.ts";
import { checkStepName, StepValues } from "./define-signal.ts";
import type { StepKind } from "./operations/step-layout.ts";
import { commitStep } from "./operations/step-operations.ts";
import type { StepChange } from "./operations/step-report.ts";
import type { SeenRecord } from "./outcomes.ts";
import type { Step, StepOptions } from "./step-api.ts";
import type { StepLog } from "./step-log.ts";
import { StepPromise } from "./step-promise.ts";
import { decodeStepError, encodeStepError } from "./stored-error.ts";

/** The reason with which steps are rejected that a handler has left behind. It is shared, because capturing a stack is slow. */
export const handlerEnded: MosaikError = new MosaikError(
  "CLOSED",
  "the handler of the job has ended",
);

/** What {@link Steps} need to know of their run. */
export interface StepsInit {
  readonly client: KeyspaceClient;
  readonly meter: MeterScope;
  readonly queue: CollectionRef;
  readonly stepLog: StepLog;
  /** The id of the job, and its encoded form. */
  readonly id: string;
  readonly key: Key;
  readonly scope: RunScope;
  /** The number of the job's step log. No other job of the key space has it. */
  readonly stepLogNumber: number;
  readonly settings: JobSettings;
  /** Whether the job is handed over after each step, so that a test finds code that is unsafe to replay. */
  readonly replaysEveryStep: boolean;
  /** The token and the span of the run. They change whenever it continues after a suspension. */
  token(): number;
  span(): Span | undefined;
  /** An attempt of a step has timed out. `returned` resolves when its function has returned or thrown. */
  timedOut(step: string, returned: Promise<void>): void;
}

/** A call with which the handler begins a step, a wait or a child. */
interface HandlerCall {
  readonly name: string;
  /** `child` starts a child, and `result` waits for it. */
  readonly kind: StepKind | "result";
  /** For a step inside another step, the attempt of that step. */
  readonly outer?: StepAttempt | undefined;
  /** Is called whenever the handler listens to it. */
  readonly onListen?: () => void;
  /** Resolves once the enclosing step no longer has to wait for this call. */
  readonly released?: Promise<void> | undefined;
}

/** How error messages refer to each kind of call. */
const nouns: Record<HandlerCall["kind"], string> = {
  step: "the step",
  compensation: "the compensation",
  sleep: "the sleep",
  signal: "the wait",
  child: "the start of the child",
  result: "the wait for the child",
};

/** A step that the handler has begun. */
interface OpenStep<Value = unknown> {
  readonly name: string;
  readonly kind: "step" | "compensation";
  readonly run: (step: Step) => Value | PromiseLike<Value>;
  readonly settings: JobSettings;
  readonly timeoutMs: number | undefined;
  readonly hasCompensation: boolean;
  /** The sequence of the latest outcome that the handler had got when it began the step. */
  readonly after: number;
  /** The attempt of the enclosing step, or `undefined` if the handler has begun this step directly. */
  readonly outer: StepAttempt | undefined;
  /** Lets the enclosing attempt end without waiting for this step. It is `undefined` once it has been called. */
  release: (() => void) | undefined;
  isListenedTo: boolean;
  /** Whether an attempt is under way, or its outcome is being stored. */
  isAttempting: boolean;
  /** Whether its function has returned a result in this run. */
  hasSucceeded: boolean;
  /** Whether an attempt may have had an effect that has to be undone. */
  isInDoubt: boolean;
  /** Set if its latest attempt in this run has failed: `final` if no attempt is left. */
  failure: "retried" | "final" | undefined;
}

/** An attempt of a step that is under way. */
interface StepAttempt {
  readonly step: OpenStep;
  readonly key: Key;
  readonly before: SeenRecord | undefined;
  readonly number: number;
  readonly startedMs: number;
  /** Whether its function has returned or thrown. */
  hasReturned: boolean;
  /** It is created when it is first needed, because few steps use their signal. */
  controller: AbortController | undefined;
  /** The encoded result with which a transaction has completed the step. */
  committed: Uint8Array | undefined;
  /** It is created with the first transaction or inner step, and is `ended` once the attempt accepts no more. */
  writes: RunWrites | "ended" | undefined;
}

const stepOptions: OptionNames<StepOptions> = { retry: true, timeoutMs: true, compensate: true };

/** The steps of one run, and what they share with its waits and children. */
export class Steps {
  readonly #init: StepsInit;
  readonly #stepLog: StepLog;
  readonly #results: StepValues<unknown>;
  /** The handler's calls that have not settled yet. */
  readonly #openCalls = new Set<HandlerCall>();
  /**
   * The open steps that were open when another step failed, and the calls inside them. A `Promise.all` rejects without
   * waiting for them, so a wait for a signal lets them end before it starts.
   */
  readonly #draining = new Set<HandlerCall>();
  /** Starts the wait for a signal that those steps have held back. */
  #onDrained: (() => void) | undefined;
  /** The steps whose outcomes the handler has not got. */
  readonly #open = new Set<OpenStep>();
  /** The steps that were open when the handler ended. */
  #leftOpen: readonly OpenStep[] = [];
  /** The attempts whose functions have neither returned nor timed out. */
  readonly #running = new Set<StepAttempt>();
  /** The errors that this run has made for its failed steps and children, with their names. */
  readonly #failures = new Map<unknown, Key>();
  /** The failures that the handler has got since it last began something. */
  readonly #latestFailures: Key[] = [];
  /**
   * The children that the handler has started. A failed child is removed once the handler has seen its failure and
   * begun something else.
   */
  readonly #openChildren = new Set<Key>();
  /** The errors of the steps that failed before anybody listened to them. */
  readonly #unhandled = new Map<OpenStep, Error>();
  /** The names that the running attempts have used for steps inside them, by the names of their steps. */
  readonly #nested = new Map<string, Key[]>();
  /** The refused children that the handler has been told of since it last began a step or a wait. */
  readonly #refusals = new Map<Error, StepChange>();
  /** Defined while refusals are being stored. */
  #storingRefusals: Promise<unknown> | undefined;
  /**
   * The highest `after` of any completed step. Failures up to this sequence count as handled, so a retry keeps them.
   */
  #movedOnAfter = 0;
  /** The latest wait for a signal that the handler has listened to. No other wait takes a signal. */
  #signalWait: HandlerCall | undefined;
  #handlerEnd: "returned" | "threw" | undefined;
  /** Wakes {@link finish} when a step or one of its attempts ends. */
  #onProgress: (() => void) | undefined;

  constructor(init: StepsInit) {
    this.#init = init;
    this.#stepLog = init.stepLog;
    this.#results = new StepValues(init.queue.name, "result of a step");
  }

  /** Whether the function of a step is running. */
  get isInStep(): boolean {
    return this.#running.size > 0;
  }

  /** Whether the function of a step with a `timeoutMs` is running. */
  get isInTimedStep(): boolean {
    return [...this.#running].some(({ step }) => step.timeoutMs !== undefined);
  }

  get hasHandlerEnded(): boolean {
    return this.#handlerEnd !== undefined;
  }

  /** The name of the running step whose function has led to the calling code, if there is one. */
  get callingStep(): string | undefined {
    const caller = currentCaller();
    return caller?.scope === this.#init.scope && this.isInStep ? caller.step : undefined;
  }

  get #callingAttempt(): StepAttempt | undefined {
    const name = this.callingStep;
    if (name === undefined) return undefined;
    return [...this.#running].find(({ step }) => step.name === name);
  }

  get #isInDrainingStep(): boolean {
    const step = this.callingStep;
    return step !== undefined && [...this.#draining].some(({ name }) => name === step);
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
    checkOptions("step()", options, stepOptions);
    const own = options && readSettings(options);
    const { compensate } = options ?? {};
    const hasCompensation = compensate !== undefined;
    checkType(
      "compensate",
      "a function",
      compensate,
      !hasCompensation || typeof compensate === "function",
    );
    const outer = this.#callingAttempt;
    const released = outer && Promise.withResolvers<void>();
    const step: OpenStep<Value> = {
      name,
      kind,
      run,
      settings: mergeSettings(this.#init.settings, own ?? null),
      timeoutMs: own?.timeoutMs,
      hasCompensation,
      after: this.#stepLog.deliveredSequence,
      outer,
      release: released?.resolve,
      isListenedTo: false,
      isAttempting: false,
      hasSucceeded: false,
      isInDoubt: false,
      failure: undefined,
    };
    const onListen = (): void => {
      step.isListenedTo = true;
      this.#unhandled.delete(step);
    };
    return this.begin({ name, kind, outer, onListen, released: released?.promise }, (key) =>
      this.#runStep(step, key),
    );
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
    handlerCall: HandlerCall & { readonly kind: StepKind },
    work: (key: Key, listening: Promise<void>) => Promise<Value>,
  ): Promise<Value> {
    return this.follow(handlerCall, (listening) => {
      const start = () => this.#start(handlerCall, (key) => work(key, listening));
      const startAwake = () => this.#stepLog.awake()?.then(start) ?? start();
      if (handlerCall.kind !== "signal" || this.#draining.size === 0 || !this.#deliversSignals)
        return startAwake();
      const drained = Promise.withResolvers<void>();
      this.#onDrained = drained.resolve;
      return drained.promise.then(startAwake);
    });
  }

  /** Gives the handler a promise of some work, and notes whenever the handler listens to it. */
  follow<Value>(
    handlerCall: HandlerCall,
    work: (listening: Promise<void>) => Promise<Value>,
  ): Promise<Value> {
    const stepLog = this.#stepLog;
    const { kind, onListen } = handlerCall;
    const listening = Promise.withResolvers<void>();
    stepLog.noteActivity();
    if (this.#isInDrainingStep) this.#draining.add(handlerCall);
    const conflict = this.#findConflict(handlerCall);
    const close = (): void => {
      this.#openCalls.delete(handlerCall);
      if (this.#draining.delete(handlerCall) && this.#draining.size === 0) this.#onDrained?.();
    };
    // Register the call first, because a step's function starts synchronously and may make further calls.
    this.#openCalls.add(handlerCall);
    let outcome: Promise<Value>;
    try {
      outcome = conflict
        ? this.#refuseConcurrentWait(handlerCall, conflict)
        : work(listening.promise);
    } catch (error) {
      close();
      throw error;
    }
    this.#keepOuterStepOpen(handlerCall, outcome.then(close, close));
    return StepPromise.of(outcome, () => {
      stepLog.noteActivity();
      listening.resolve();
      onListen?.();
      if (!isWait(kind) || !this.#openCalls.has(handlerCall)) return;
      if (kind === "signal") this.#signalWait = handlerCall;
      stepLog.listened();
    });
  }

  /**
   * Makes the enclosing step wait for a call inside it. A recorded step never runs again, so no later run could finish
   * that call.
   */
  #keepOuterStepOpen({ released }: HandlerCall, ended: Promise<void>): void {
    const outer = this.#callingAttempt;
    if (outer === undefined || outer.writes === "ended") return;
    outer.writes ??= new RunWrites(this.#init.client.context.clock);
    void outer.writes.add(Promise.race([ended, released ?? ended]));
  }

  /**
   * Lets an enclosing step end without a failed inner step that may have lost a race. Like the handler, it waits for a
   * running attempt, but not for retries.
   */
  #releaseIfLeftBehind(step: OpenStep): void {
    const { outer, release, name } = step;
    if (!outer?.hasReturned || release === undefined || !mayHaveLostRace(step)) return;
    const { client, queue, id } = this.#init;
    client.context.log.warn(
      "a step ends without a failed step inside it, because that lost a race or its function was not awaited, as in forEach(async …)",
      { queue: queue.name, id, step: outer.step.name, name },
    );
    step.release = undefined;
    release();
  }

  /** Whether the run still delivers signals. Once it has stopped, its open waits never settle. */
  get #deliversSignals(): boolean {
    const { hasEnded, isAtBoundary, ending } = this.#stepLog;
    return !hasEnded && !isAtBoundary && ending === undefined && this.#handlerEnd === undefined;
  }

  /** Returns an open call that conflicts with a new call, because one of the two is a wait for a signal. */
  #findConflict(later: HandlerCall): HandlerCall | undefined {
    if (!this.#deliversSignals || this.#draining.has(later)) return undefined;
    for (const open of this.#openCalls) {
      if (this.#draining.has(open)) continue;
      // If a wait for a signal is open, all other calls are draining, so the search can end here.
      return later.kind === "signal" || open.kind === "signal" ? open : undefined;
    }
    return undefined;
  }

  #drainStepsBeside({ outer }: OpenStep): void {
    for (const open of this.#openCalls) {
      // A replay skips the inside of a recorded step, so a failure in there must not affect the steps outside.
      if (open.kind === "step" && (outer === undefined || open.outer === outer))
        this.#draining.add(open);
    }
  }

  /**
   * Ends a run that waits for a signal concurrently with another call. The run cannot tell whether the handler still
   * awaits the signal, so the signal might be consumed by a wait that has lost a race.
   */
  async #refuseConcurrentWait(later: HandlerCall, open: HandlerCall): Promise<never> {
    // A suspended run could not report its end.
    const waking = this.#stepLog.awake();
    if (waking !== undefined) await waking;
    return this.#refuseWhileOpen(`${nouns[later.kind]} "${later.name}" has begun`, open);
  }

  #refuseWhileOpen(event: string, open: HandlerCall): never {
    const stepLog = this.#stepLog;
    const message =
      `${event} while ${nouns[open.kind]} "${open.name}" was open, but a wait for a signal must stand alone; use ` +
      "run.race() to wait for the first of several signals, children and a timeout, or await one after the other, " +
      "since signals are kept until a wait takes them; to let parallel branches end first, use Promise.allSettled()";
    // If another worker has recorded steps, the mistake may be new in this release, and a rollback heals the job.
    return stepLog.hasForeignRecords
      ? stepLog.decline(message)
      : stepLog.failWithoutCompensation(message);
  }

  /**
   * Is called when the handler has returned or thrown. Begins nothing more, and resolves when the job may end.
   *
   * @throws `STEP_FAILED` if a step has failed that nobody has listened to, and the reason for which it has ended the
   * run if the handler has returned from an open wait for a signal.
   */
  async finish(handlerEnd: "returned" | "threw"): Promise<void> {
    const stepLog = this.#stepLog;
    // Such a wait has lost a race against a timer or a request, and may be taking a signal at this very moment.
    const wait = this.#signalWait;
    const isLeftOpen = wait !== undefined && this.#openCalls.has(wait) && this.#deliversSignals;
    // The steps that the handler has begun while the run was suspended start first.
    const waking = stepLog.awake()?.catch(() => {});
    if (waking !== undefined) await waking;
    if (this.#handlerEnd === undefined) this.#leftOpen = [...this.#open];
    this.#handlerEnd ??= handlerEnd;
    ignoreRejectionsWith(handlerEnded);
    // A run that has ended has lost its job already, and only keeps its slot for its steps.
    if (!stepLog.hasEnded) stepLog.dropWaits();
    if (isLeftOpen && handlerEnd === "returned")
      this.#refuseWhileOpen("the handler has returned", wait);
    while (this.#hasStepsToWaitFor()) {
      await new Promise<void>((resolve) => {
        this.#onProgress = resolve;
      });
    }
    const [unhandled] = this.#unhandled.values();
    if (unhandled !== undefined && handlerEnd === "returned") throw unhandled;
  }

  /** Tells the functions of the steps that the run has ended. */
  abort(reason: unknown): void {
    for (const attempt of this.#running) detached(() => controllerOf(attempt).abort(reason));
  }

  /** Decodes the recorded result of a step. */
  decodeResult(output: Uint8Array | null): unknown {
    return this.#results.decode(output, this.#init.id);
  }

  /** Notes that an error stands for the recorded failure of a step or a child. */
  noteFailure(error: Error, key: Key): void {
    this.#failures.set(error, key);
    this.#latestFailures.push(key);
  }

  /**
   * Notes that the handler is about to be told of a refused child. If the handler goes on to another
   * step or wait, the refusal is stored first, because every later run must then go the same way.
   * Otherwise nothing depends on it, and the next run may ask for the child again.
   */
  noteRefusal(error: Error, change: StepChange): void {
    this.#refusals.set(error, change);
  }

  /** Whether an error is the failure of a step of this run. Another attempt of the job would only get it again. */
  isStepFailure(thrown: unknown): boolean {
    return this.#failures.has(thrown);
  }

  /**
   * Marks the failures that have ended the job, so that a retry runs them again. These are the failures among the
   * causes of the thrown error, and the failed children that the handler has not dealt with.
   */
  async storeThrown(thrown: unknown): Promise<void> {
    const names = new Set([
      ...[...errorsBehind(thrown)].flatMap((error) => this.#failures.get(error) ?? []),
      ...[...this.#openChildren].filter((key) => this.#stepLog.get(key)?.state === "failed"),
    ]);
    // It is rejected only if the run has ended.
    await Promise.allSettled(
      [...names].map((name) => this.#stepLog.store({ action: "throw", name })),
    );
  }

  /** The names of the failed steps and children that a retry keeps, because the handler has gone on from them. */
  caughtFailures(thrown: unknown): string[] {
    const behind = errorsBehind(thrown);
    return [...this.#failures].flatMap(([error, key]) => {
      const { sequence = 0, kind, state } = this.#stepLog.get(key) ?? {};
      const stands =
        state !== "completed" && // no retry repeats a child whose result could not be stored
        !behind.has(error) &&
        !this.#openChildren.has(key) &&
        kind !== "compensation" &&
        sequence <= this.#movedOnAfter;
      return stands ? [String(decodeKey(key))] : [];
    });
  }

  /**
   * The names of the steps that were still open when the handler ended, and whose last attempt has failed as `how`
   * says. They cannot fail the job, because a step in a function that was not awaited looks the same as the loser of a
   * race.
   */
  leftBehind(how: "retried" | "final"): string[] {
    return this.#leftOpen.flatMap(({ name, failure }) => (failure === how ? [name] : []));
  }

  #start<Value>(
    { name, kind }: HandlerCall & { readonly kind: StepKind },
    work: (key: Key) => Promise<Value>,
  ): Promise<Value> {
    const stepLog = this.#stepLog;
    // A step that has outlived the handler may still need the steps inside it.
    const outer = this.callingStep;
    if (outer === undefined && this.#handlerEnd === "returned" && !isWait(kind)) {
      const { client, queue, id } = this.#init;
      client.context.log.warn(
        "a step or a child was not started, because the handler of its job had returned; await the function that starts it",
        { queue: queue.name, id, name },
      );
    }
    if (
      stepLog.hasEnded ||
      (outer === undefined && (this.#handlerEnd !== undefined || stepLog.isAtBoundary))
    )
      return stepLog.afterEnd(isWait(kind) ? "wait" : "step");
    if (this.#callingAttempt?.committed !== undefined) {
      stepLog.fail(
        `"${name}" was begun inside the step "${outer}" after its transaction had completed it; begin it in the handler, after that step`,
      );
    }
    const key = stepLog.claim(name, kind);
    for (const failed of this.#latestFailures.splice(0)) this.#openChildren.delete(failed);
    if (kind === "child") this.#openChildren.add(key);
    if (outer !== undefined) this.#nested.set(outer, [...(this.#nested.get(outer) ?? []), key]);
    if (this.#refusals.size > 0) this.#storeRefusals();
    return this.#storingRefusals?.then(() => work(key)) ?? work(key);
  }

  #storeRefusals(): void {
    const stores = [...this.#refusals].map(([error, change]) => {
      this.#failures.set(error, change.name);
      return this.#stepLog.store(change);
    });
    this.#refusals.clear();
    const storing = Promise.all([this.#storingRefusals, ...stores]).then(() => {
      if (this.#storingRefusals === storing) this.#storingRefusals = undefined;
    });
    this.#storingRefusals = storing;
  }

  #hasStepsToWaitFor(): boolean {
    for (const step of this.#open) {
      if (step.isAttempting || this.#mustEnd(step)) return true;
      // Deliver the result even to a function that the handler has not awaited, so that a warning is logged if it
      // begins another step.
      if (step.hasSucceeded && this.#handlerEnd === "returned") return true;
    }
    return false;
  }

  /**
   * Whether a step gets further attempts although the handler has returned. Nobody wants the result of a step that has
   * lost a race, unless the step may have had an effect. A step that nobody listens to was in no race.
   */
  #mustEnd({ isListenedTo, isInDoubt }: OpenStep): boolean {
    return this.#handlerEnd === "returned" && (!isListenedTo || isInDoubt);
  }

  async #runStep<Value>(step: OpenStep<Value>, key: Key): Promise<Value> {
    const stepLog = this.#stepLog;
    const isNested = this.callingStep !== undefined;
    let record = stepLog.get(key);
    step.isInDoubt = step.hasCompensation && record !== undefined && isInDoubt(record);
    this.#open.add(step);
    try {
      if (record !== undefined && !hasOnlyBegun(record)) record = await stepLog.stepOutcome(key);
      while (record === undefined || record.state === "waiting") {
        if (!isNested && this.#handlerEnd !== undefined && !this.#mustEnd(step))
          await stepLog.untilEnded();
        if (!isNested && stepLog.mustHandOver) await stepLog.handOver();
        stepLog.forget(key);
        // Ask for the outcome before the attempt starts, so that no later outcome can be delivered first.
        const outcome = stepLog.stepOutcome(key);
        outcome.catch(() => {});
        await stepLog.busy(this.#attempt(step, key, record));
        record = await outcome;
        if (!isNested && this.#init.replaysEveryStep) stepLog.leave();
      }
      return this.#settle(step, key, record) as Value; // it is the copy of what the function has returned
    } finally {
      this.#open.delete(step);
      this.#onProgress?.();
    }
  }

  /** The first run also gets a decoded result or error, so that it cannot behave differently from a later run. */
  #settle(step: OpenStep, key: Key, record: SeenRecord): unknown {
    const { state, output, error, attempts } = record;
    if (state === "completed") {
      this.#movedOnAfter = Math.max(this.#movedOnAfter, step.after);
      return this.decodeResult(output);
    }
    const cause = output === null ? undefined : decodeStepError(output);
    if (record.isInDoubt && this.#stepLog.ending === undefined) {
      // A fallback could have the same effect a second time, and nobody would undo the first.
      const message = `the step "${step.name}" has failed, but may have had an effect that must be undone: ${firstLine(error)}`;
      this.#stepLog.fail(message, cause);
    }
    const failure = new MosaikError(
      "STEP_FAILED",
      `the step "${step.name}" has failed: ${firstLine(error)}`,
      {
        cause,
        data: { step: step.name, attempts },
      },
    );
    this.noteFailure(failure, key);
    this.#drainStepsBeside(step);
    if (!step.isListenedTo) this.#unhandled.set(step, failure);
    // In a function that nobody awaits any more, this error would be an unhandled rejection and crash the process.
    if (this.#handlerEnd !== undefined || step.outer?.hasReturned) ignoreRejectionsWith(failure);
    throw failure;
  }

  /** Calls the function of a step, and stores the outcome. */
  async #attempt(step: OpenStep, key: Key, before: SeenRecord | undefined): Promise<void> {
    step.isAttempting = true;
    step.failure = undefined;
    this.#unclaimInside(step.name);
    try {
      if (step.hasCompensation && (before === undefined || !hasOnlyBegun(before))) {
        // If the job fails or is cancelled during the attempt, only this record shows that there may be something to undo.
        const { attempts, postponements, error } = before ?? {};
        const begun = {
          name: key,
          kind: step.kind,
          state: "waiting",
          hasCompensation: true,
        } as const;
        await this.#stepLog.store({ ...begun, attempts, postponements, error });
      }
      const attempt: StepAttempt = {
        step,
        key,
        before,
        number: (before?.attempts ?? 0) + 1,
        startedMs: this.#init.client.context.clock.monotonic(),
        hasReturned: false,
        controller: undefined,
        committed: undefined,
        writes: undefined,
      };
      await this.#call(attempt).then(
        (result) => {
          step.hasSucceeded = true;
          return this.#storeResult(attempt, result);
        },
        (thrown) => this.#storeFailure(attempt, thrown),
      );
    } finally {
      step.isAttempting = false;
      this.#releaseIfLeftBehind(step);
      this.#onProgress?.();
    }
  }

  /** Lets the next attempt of a step use the names of the steps inside it again. They return their recorded outcomes. */
  #unclaimInside(name: string): void {
    for (const key of this.#nested.get(name) ?? []) {
      this.#stepLog.unclaim(key);
      this.#unclaimInside(String(decodeKey(key)));
    }
    this.#nested.delete(name);
  }

  async #call(attempt: StepAttempt): Promise<unknown> {
    const { client, queue, id, scope } = this.#init;
    const { step, number } = attempt;
    const { tracer } = client.context;
    const span = this.#init.span()?.run(() => tracer?.start(stepSpan(queue.name, step.name)));
    span?.set(jobIdAttribute, id);
    span?.set("mosaik.step.name", step.name);
    span?.set("mosaik.step.attempt", number);
    this.#running.add(attempt);
    try {
      return await inSpan(span, () => {
        const run = () => callAs({ scope, step: step.name }, () => this.#runFunction(attempt));
        return step.timeoutMs === undefined ? run() : this.#within(step.timeoutMs, attempt, run);
      });
    } finally {
      this.#running.delete(attempt);
    }
  }

  /** Calls the function of a step, and waits for the transactions and inner steps that it has not awaited. */
  async #runFunction(attempt: StepAttempt): Promise<unknown> {
    try {
      const result = await attempt.step.run(this.#forFunction(attempt));
      this.#noteReturn(attempt);
      if (attempt.writes instanceof RunWrites) await attempt.writes.finish();
      for (const [inner, failure] of this.#unhandled) if (inner.outer === attempt) throw failure;
      return result;
    } catch (thrown) {
      this.#noteReturn(attempt);
      if (attempt.writes instanceof RunWrites) await attempt.writes.settled();
      // This attempt fails anyway, so the failures of its inner steps need no separate report.
      for (const inner of this.#unhandled.keys())
        if (inner.outer === attempt) this.#unhandled.delete(inner);
      throw thrown;
    } finally {
      attempt.writes = "ended";
    }
  }

  #noteReturn(attempt: StepAttempt): void {
    attempt.hasReturned = true;
    if (attempt.writes === undefined) return; // it has begun no step
    for (const step of this.#open) this.#releaseIfLeftBehind(step);
  }

  /**
   * Fails an attempt after `timeoutMs`. If its function ignores the signal and keeps running, the worker keeps holding
   * the job's key.
   */
  #within(timeoutMs: number, attempt: StepAttempt, run: () => unknown): Promise<unknown> {
    const { step } = attempt;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const timer = this.#init.client.context.clock.after(timeoutMs, () => {
      const message = `the step "${step.name}" ran for longer than its timeoutMs of ${timeoutMs} ms`;
      const error = new MosaikError("TIMEOUT", message);
      step.isInDoubt = step.hasCompensation;
      this.#init.timedOut(step.name, returned);
      reject(error);
      controllerOf(attempt).abort(error);
    });
    const returned = new Promise((ran) => ran(run())).then(resolve, reject);
    return promise.finally(() => timer.cancel());
  }

  async #storeResult(attempt: StepAttempt, result: unknown): Promise<void> {
    let output: Uint8Array;
    try {
      output = this.#results.encode(result, this.#init.id);
    } catch (cause) {
      return this.#refuseResult(attempt, cause);
    }
    if (attempt.committed === undefined)
      return this.#stepLog.store(this.#completion(attempt, output));
    if (result !== undefined && !equalBytes(output, attempt.committed)) {
      this.#stepLog.fail(
        `the step "${attempt.step.name}" has returned another value than its transaction, whose value is the recorded result; ` +
          "compute the result inside the transaction, or after the step",
      );
    }
    return this.#stepLog.refresh();
  }

  async #storeFailure(attempt: StepAttempt, thrown: unknown): Promise<void> {
    const { client, queue, id, meter } = this.#init;
    const { log, random } = client.context;
    const { step, number, before } = attempt;
    this.#stepLog.throwIfEnded();
    if (attempt.committed !== undefined) {
      if (attempt.controller?.signal.aborted) return this.#stepLog.refresh(); // it has timed out too late to matter
      const message = `the step "${step.name}" has thrown after its transaction had completed it; move what follows the transaction into a step of its own`;
      this.#stepLog.fail(message, thrown);
    }
    // An ordinary error says nothing about an earlier attempt that was interrupted. A permanent error is the other
    // system's final word on the request, so that attempt has had no effect either.
    if (isPermanent(thrown)) step.isInDoubt = false;
    const later = requestedPostponement(thrown, client.at(queue).time().wallMs);
    const postponements = before?.postponements ?? 0;
    const isFree = later !== undefined && postponements < postponementsMax;
    const backoffMs = isPermanent(thrown) ? undefined : retryDelayMs(step.settings, number, random);
    const dueInMs = isFree || backoffMs !== undefined ? (later?.delayMs ?? backoffMs) : undefined;
    step.failure = dueInMs === undefined ? "final" : "retried";
    const facts = {
      queue: queue.name,
      id,
      step: step.name,
      attempt: number,
      error: inspectable(thrown),
    };
    if (!isFree) meter.counter(queueMetrics.failures, queue.name).add();
    if (dueInMs === undefined) log.warn("a step has failed for good", facts);
    else if (isFree) log.info("a step was postponed", { ...facts, retryInMs: dueInMs });
    else log.warn("a step has failed, and will be retried", { ...facts, retryInMs: dueInMs });
    await this.#stepLog.store({
      ...this.#ended(attempt),
      ...(isFree && { attempts: number - 1, postponements: postponements + 1 }),
      error: describeFailure(thrown),
      isInDoubt: step.isInDoubt,
      pauseMs: later?.pausesQueue ? later.delayMs : undefined,
      ...(dueInMs === undefined
        ? { state: "failed", output: encodeStepError(thrown, log, facts) }
        : { state: "waiting", dueInMs }),
    });
  }

  #ended({ step, key, before, number, startedMs }: StepAttempt) {
    return {
      name: key,
      kind: step.kind,
      attempts: number,
      postponements: before?.postponements,
      tookMs: Math.round(this.#init.client.context.clock.monotonic() - startedMs),
      hasCompensation: step.hasCompensation,
    };
  }

  #completion(attempt: StepAttempt, output: Uint8Array): StepChange {
    return { ...this.#ended(attempt), state: "completed", output, after: attempt.step.after };
  }

  /**
   * Fails the job because a step's result cannot be stored. Another attempt would repeat the work and fail in the same
   * way.
   */
  async #refuseResult(attempt: StepAttempt, cause: unknown): Promise<void> {
    const message = unstorableResult(attempt.step.name);
    if (attempt.step.hasCompensation && attempt.committed === undefined) {
      // The step has had its effect. Without this record it would count as interrupted, and run again.
      const error = describeFailure(new PermanentError(message, { cause }));
      await this.#stepLog.store({
        ...this.#ended(attempt),
        state: "failed",
        error,
        isInDoubt: true,
      });
      // A job that is undoing its steps has to go on with the others.
      if (this.#stepLog.ending !== undefined) return;
    }
    this.#stepLog.fail(message, cause);
  }

  #refuseCommitBeforeInnerSteps(attempt: StepAttempt): void {
    const inner = [...this.#open, ...this.#unhandled.keys()].find(
      (step) => step.outer === attempt && !mayHaveLostRace(step),
    );
    if (inner === undefined) return;
    throw new PermanentError(
      `the transaction would complete the step "${attempt.step.name}" without the step "${inner.name}" inside it, so ` +
        `nothing was written; await "${inner.name}" before step.transaction()`,
    );
  }

  /** If this throws, the transaction is not committed, so the step has had no effect. */
  #encodeForCommit({ name }: OpenStep, result: unknown): Uint8Array {
    try {
      return this.#results.encode(result, this.#init.id);
    } catch (cause) {
      if (this.#stepLog.ending === undefined) this.#stepLog.fail(unstorableResult(name), cause);
      throw new PermanentError(unstorableResult(name), { cause });
    }
  }

  #forFunction(attempt: StepAttempt): Step {
    const { queue, id, stepLogNumber } = this.#init;
    const generation = attempt.before?.generation ?? this.#stepLog.generation;
    const identity = [queue.name, id, stepLogNumber, generation, attempt.step.name];
    return new StepContext(attempt, identity, (callback, options) => {
      if (attempt.writes === "ended" || attempt.writes?.hasEnded)
        return Promise.reject(lateWrite("step.transaction()", "step"));
      attempt.writes ??= new RunWrites(this.#init.client.context.clock);
      return attempt.writes.add(this.#transact(attempt, callback, options));
    });
  }

  async #transact<Value>(
    attempt: StepAttempt,
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options: TransactionOptions | undefined,
  ): Promise<Value> {
    const { client, queue, key: id } = this.#init;
    const throwIfOver = (): void => {
      this.#stepLog.throwIfEnded();
      attempt.controller?.signal.throwIfAborted();
    };
    let output: Uint8Array | undefined;
    try {
      throwIfOver();
      const value = await runTransaction(client, callback, options, (value) => {
        // Check again, because the data nodes would accept the commit of a timed-out attempt until its failure is
        // reported.
        throwIfOver();
        this.#refuseCommitBeforeInnerSteps(attempt);
        output = this.#encodeForCommit(attempt.step, value);
        const change = this.#completion(attempt, output);
        return [call(queue, commitStep, { id, token: this.#init.token(), change })];
      });
      attempt.committed = output;
      return value;
    } catch (error) {
      if (isMosaikError(error, "TOO_LARGE") && error.data?.["field"] === "steps")
        this.#stepLog.failAsFull();
      throw error;
    }
  }
}

/** What the function of a step is given. Its key and its signal are made only if the function asks for them. */
class StepContext implements Step {
  /**
   * They are own properties, so that `{ ...step }` copies them. All steps share their getters: with new getters for each
   * step, as in an object literal, a worker spends several times as long on collecting garbage.
   */
  static readonly #lazy: PropertyDescriptorMap = {
    idempotencyKey: {
      enumerable: true,
      get(this: StepContext) {
        return idempotencyKeyOf(this.#identity);
      },
    },
    signal: {
      enumerable: true,
      get(this: StepContext) {
        return controllerOf(this.#attempt).signal;
      },
    },
  };

  declare readonly idempotencyKey: string;
  declare readonly signal: AbortSignal;
  readonly attempt: number;
  readonly transaction: Step["transaction"];
  readonly #attempt: StepAttempt;
  readonly #identity: readonly unknown[];

  constructor(
    attempt: StepAttempt,
    identity: readonly unknown[],
    transaction: Step["transaction"],
  ) {
    this.attempt = attempt.number;
    this.transaction = transaction;
    this.#attempt = attempt;
    this.#identity = identity;
    Object.defineProperties(this, StepContext.#lazy);
  }
}

function isWait(kind: HandlerCall["kind"]): boolean {
  return kind === "sleep" || kind === "signal" || kind === "result";
}

/** Whether somebody has listened to a step whose latest attempt has failed without an effect. */
function mayHaveLostRace({ isListenedTo, isInDoubt, failure }: OpenStep): boolean {
  return isListenedTo && !isInDoubt && failure !== undefined;
}

function controllerOf(attempt: StepAttempt): AbortController {
  attempt.controller ??= new AbortController();
  return attempt.controller;
}

/** True if a step has begun an attempt, and has stored nothing since. */
export function hasOnlyBegun({ state, dueAt }: SeenRecord): boolean {
  return state === "waiting" && dueAt === 0;
}

/** True if a step that no run is working on may have had an effect, although it has no result. */
export function isInDoubt(record: SeenRecord): boolean {
  return record.isInDoubt || hasOnlyBegun(record);
}

function unstorableResult(step: string): string {
  return `the result of the step "${step}" cannot be stored; return plain data of at most 256 KiB, such as an id, or nothing`;
}

/** An error, its chain of causes, and the errors of each `AggregateError` among them. */
export function errorsBehind(thrown: unknown): Set<unknown> {
  const found = new Set([thrown]);
  // The loop also visits what it adds. The limit stops a getter that makes up a new cause every time.
  for (const error of found) {
    if (found.size > queueLimits.steps) break;
    try {
      if (error instanceof Error) found.add(error.cause);
      if (error instanceof AggregateError) for (const each of error.errors) found.add(each);
    } catch {
      // It is a proxy, or has a getter that throws.
    }
  }
  return found;
}
