import { type MeterScope, MosaikError, type Span, type Timer } from "@mosaik/primitives";
import { checkType, detached, inspectable } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../../client/client.ts";
import { callAs, currentCaller, RunScope } from "../../../client/run-scope.ts";
import {
  runTransaction,
  type Transaction,
  type TransactionOptions,
} from "../../../client/transaction/transaction.ts";
import { type CollectionRef, call } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import {
  compensationAttemptsMin,
  keepSuspendedMs,
  recheck,
  replayWaitMs,
  retryDefaults,
} from "../config.ts";
import {
  describeFailure,
  isPermanent,
  isThreadCrash,
  type Postponement,
  postponementsMax,
  requestedPostponement,
} from "../failure.ts";
import { withIdempotencyKey } from "../idempotency-key.ts";
import { queueMetrics } from "../metrics.ts";
import { decodeJobId, type JobFormat } from "../queue/job-format.ts";
import { checkRun, type Report } from "../queue/operations/completing.ts";
import type { JobSettings } from "../queue/operations/job-record.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { JobAssignment } from "../queue/operations/mailbox.ts";
import { mergeSettings, retryDelayMs } from "../queue/settings.ts";
import { jobIdAttribute, type QueueSpans } from "../spans.ts";
import { Children } from "../workflow/children.ts";
import { Compensations } from "../workflow/compensations.ts";
import type { StepReceipt, StepReport } from "../workflow/operations/step-report.ts";
import { type Pause, StepLog } from "../workflow/step-log.ts";
import { handlerEnded, Steps } from "../workflow/steps.ts";
import { Waits } from "../workflow/waits.ts";
import { formatLine, RunLog } from "./run-log.ts";
import { RunProgress } from "./run-progress.ts";
import { lateWrite, RunWrites } from "./run-writes.ts";
import type { JobHandler, JobRun, WorkerEvent } from "./worker-api.ts";

const handedOver = new MosaikError(
  "CLOSED",
  "the job was handed over, and another run will continue it",
);

const cutShortMessage =
  "not all steps of the job were undone; retrying it continues its compensations";

/** The parts of a run that only a job with steps needs. */
interface Workflow {
  readonly stepLog: StepLog;
  readonly steps: Steps;
  readonly waits: Waits;
  readonly children: Children;
}

/** A `final` failure gets no further attempt. Neither does a `shelved` failure, which also undoes no steps. */
type Severity = "transient" | "final" | "shelved";

/** How the runs of a worker read their jobs, and encode what they report. */
export interface RunFormat<Value>
  extends Pick<JobFormat<Value, unknown>, "encodeResult" | "encodeProgress"> {
  readonly spans: Pick<QueueSpans, "process">;
  /** @throws `UNREADABLE_VALUE`. */
  decodeValue(bytes: Uint8Array, id: string, settings: JobSettings | null): Value;
  /** The part of a decoded value that the worker's events carry. Default: all of it. */
  eventValue?(value: Value): unknown;
}

/** What all runs of a worker share. */
export interface RunInit<Value> {
  readonly client: KeyspaceClient;
  /** Owns the series of the worker. */
  readonly meter: MeterScope;
  readonly queue: CollectionRef;
  readonly format: RunFormat<Value>;
  readonly handler: JobHandler<Value, unknown>;
  /** The settings of the definition. */
  readonly settings: JobSettings;
  readonly replaysEveryStep: boolean;
}

/** What a {@link Run} tells its worker. */
export interface JobRunListener<Value> {
  /** Stands for the worker in the {@link RunScope}. */
  readonly worker: object;
  /** Whether the worker can keep another handler in memory for a pause. */
  mayPark(pause: Pause): boolean;
  /** Offers a run whose job has begun a short sleep to the cache of the worker. */
  keepSleeper(token: number, run: Run<Value>, dueInMs: number, graceMs: number): void;
  /** The run has given up its slot, or says anew how its job sleeps. The worker parks it if the report says so. */
  suspended(
    run: Run<Value> | undefined,
    report: Report & { readonly kind: "suspended" },
    pause: Pause,
  ): void;
  /** The run has made progress, or has ended by itself. A `failed` report comes with what was thrown. */
  report(report: Report, thrown?: unknown): void;
  /** Sends a report about a step with the next write. */
  step(report: StepReport, confirmed: (receipt: StepReceipt) => void): void;
  /** The log has lines, which have to be sent no later than the next report of the run. */
  logged(log: RunLog): void;
  emit(event: WorkerEvent): void;
  /** The run has ended, although its handler has not returned. */
  outlived(token: number, id: string): void;
  /** A step has timed out, and `returned` resolves when its function has ended. The run goes on meanwhile. */
  stepTimedOut(token: number, id: string, step: string, returned: Promise<void>): void;
  /** The handler has returned, thrown or been suspended, which may be long after the run has ended. */
  returned(token: number, tookMs: number): void;
}

/**
 * One call of the handler. It ends once: with the outcome of the handler, with its timeout, or when it is aborted.
 *
 * While it is suspended, it has no slot, and its job sleeps. If its worker has kept it, it continues under a new
 * assignment. Otherwise nothing refers to it any more, unless its handler is still busy, and it is collected as garbage.
 */
export class Run<Value> {
  /** The `value` of the events about this run. It is `undefined` until the handler is called. */
  eventValue: unknown;
  readonly #init: RunInit<Value>;
  readonly #listener: JobRunListener<Value>;
  readonly #key: Key;
  readonly #id: string;
  readonly #scope = new RunScope();
  #assignment: JobAssignment;
  /** What the handler was given. Its token is kept current, because a getter in each of them would burden the garbage collector. */
  #jobRun: { token: number } | undefined;
  readonly #settings: JobSettings;
  readonly #controller = new AbortController();
  /** The timer of `timeoutMs`, or of the linger period while the run is suspended. */
  #timeout: Timer | undefined;
  #isSuspended = false;
  /** Whether its job has woken, so that the suspended run only waits for a slot. */
  #isWoken = false;
  #isLeaving = false;
  /** The span ends with the run, even if the handler continues. */
  #span: Span | undefined;
  #hasEnded = false;
  #hasHandlerReturned = false;
  /** Why the run has ended, unless it was completed. */
  #failure: { readonly error: unknown } | undefined;
  /** It is created when it is first needed, because most jobs have no steps. */
  #workflow: Workflow | undefined;
  /** It is created with the first transaction. */
  #writes: RunWrites | undefined;
  /** When the handler took its slot; `undefined` once the slot is free again. */
  #startedMs: number | undefined;
  /** It is created with the first progress. */
  #progress: RunProgress | undefined;
  /** It is created with the first line. */
  #log: RunLog | undefined;
  /** The number of lines that the handler has logged outside its steps, and how many of them a replay can leave out. */
  #plainLines = 0;
  #settledLines: number;

  constructor(init: RunInit<Value>, listener: JobRunListener<Value>, assignment: JobAssignment) {
    this.#init = init;
    this.#listener = listener;
    this.#key = assignment.id;
    this.#id = decodeJobId(assignment.id);
    this.#assignment = assignment;
    this.#settledLines = assignment.loggedLines;
    this.#settings = mergeSettings(init.settings, assignment.settings);
  }

  get #token(): number {
    return this.#assignment.token;
  }

  /** The size of its job's value and records. What else its handler refers to cannot be measured. */
  get bytes(): number {
    return this.#assignment.value.length + (this.#workflow?.stepLog.bytes ?? 0);
  }

  /** Whether its handler holds a lock outside its steps. */
  get holdsLock(): boolean {
    return this.#scope.lock !== undefined;
  }

  /** Whether a `timeoutMs` says how long the handler may take for what it is doing. */
  get hasTimeLimit(): boolean {
    return this.#settings.timeoutMs !== undefined || this.#workflow?.steps.isInTimedStep === true;
  }

  /** A replay gets only half of the timeout, so that there is time left for what it finds. */
  get #replayWaitMs(): number {
    return Math.min(replayWaitMs, (this.#settings.timeoutMs ?? Number.POSITIVE_INFINITY) / 2);
  }

  /** Reads the value of the job. If that fails, it declines the job and returns `undefined`. */
  read(startBy: number): { readonly value: Value } | undefined {
    try {
      const { value, settings } = this.#assignment;
      return { value: this.#init.format.decodeValue(value, this.#id, settings) };
    } catch (error) {
      this.#decline(error as Error, startBy); // it is an UNREADABLE_VALUE
      return undefined;
    }
  }

  /** Calls the handler. It never rejects. */
  async execute(value: Value): Promise<void> {
    const { handler, format } = this.#init;
    this.eventValue = format.eventValue === undefined ? value : format.eventValue(value);
    this.#takeSlot();
    const span = this.#span;
    const handleWith = (run: JobRun) => callAs({ scope: this.#scope }, () => handler(value, run));
    const handle = () => this.#compensate(handleWith) ?? handleWith(this.#forHandler());
    try {
      if (this.#assignment.hasRecords) await this.#openWorkflow().stepLog.load();
      const result = await detached(span === undefined ? handle : () => span.run(handle));
      this.#hasHandlerReturned = true;
      this.#writes?.handlerEnded();
      // A step that is under way would otherwise run again, or have an effect that is never recorded.
      if (this.#workflow !== undefined) await this.#workflow.steps.finish("returned");
      if (this.#writes !== undefined) await this.#writes.finish();
      this.#complete(result);
    } catch (thrown) {
      const { steps, children } = this.#workflow ?? {};
      const isShelved = children?.isShelvedFailure(thrown) === true;
      const isFinal =
        isShelved ||
        isPermanent(thrown) ||
        this.#isFinalCrash(thrown) ||
        steps?.isStepFailure(thrown) === true;
      if (steps !== undefined) {
        await steps.finish("threw");
        const attempts = this.#settings.attempts ?? retryDefaults.attempts;
        if (isFinal || this.#assignment.failures + 1 >= attempts) await steps.storeThrown(thrown);
      }
      if (this.#writes !== undefined) await this.#writes.settled();
      if (isShelved) this.#fail(thrown, "shelved");
      else this.#fail(thrown, isFinal ? "final" : "transient");
    }
    this.#release();
  }

  #isFinalCrash(thrown: unknown): boolean {
    return this.#assignment.settings?.interrupted === "fail" && isThreadCrash(thrown);
  }

  /** Notes that the job of a parked run has been assigned to its worker again. */
  markWoken(): void {
    this.#isWoken = true;
  }

  /** Continues a suspended run, now that there is a slot for it. */
  resume(assignment: JobAssignment): void {
    this.#assignment = assignment;
    if (this.#jobRun !== undefined) this.#jobRun.token = assignment.token;
    this.#isSuspended = false;
    this.#isWoken = false;
    this.#timeout?.cancel();
    if (this.#log !== undefined) this.#log.token = assignment.token;
    if (this.#log?.bytes) this.#listener.logged(this.#log);
    this.#reportProgress();
    this.#takeSlot();
    this.#workflow?.stepLog.resume();
  }

  /** Makes a workflow hand its job over at the next boundary between its steps. */
  leave(): void {
    this.#isLeaving = true;
    this.#workflow?.stepLog.leave();
    // A parked handler may have been busy, so its job is replayed at once.
    if (this.#isSuspended && !this.#hasEnded) this.#reportPause("hand-over", 0);
  }

  /** Unwinds a handler that waits for the next attempt of a step. Its job sleeps on, and is replayed when that is due. */
  handBack(): void {
    this.#reportPause("hand-over", null);
  }

  #takeSlot(): void {
    const { client, queue, format, meter } = this.#init;
    const { clock, tracer } = client.context;
    const { attempt, waitedMs, trace } = this.#assignment;
    const { timeoutMs } = this.#settings;
    if (timeoutMs !== undefined)
      this.#timeout = clock.after(timeoutMs, () => this.#timedOut(timeoutMs));
    meter.histogram(queueMetrics.waitTime, queue.name).observe(waitedMs / 1_000);
    this.#listener.emit({ kind: "started", id: this.#id, value: this.eventValue, attempt });
    this.#span = tracer?.resume(format.spans.process, trace ?? undefined);
    this.#span?.set(jobIdAttribute, this.#id);
    this.#span?.set("mosaik.job.attempt", attempt);
    this.#scope.worker = this.#listener.worker;
    this.#startedMs = clock.monotonic();
  }

  /** Frees the slot of the handler. Only the first call counts. */
  #release(): void {
    if (this.#startedMs === undefined) return;
    const { client, queue } = this.#init;
    const tookMs = client.context.clock.monotonic() - this.#startedMs;
    this.#startedMs = undefined;
    this.#scope.worker = undefined;
    this.#listener.returned(this.#token, tookMs);
    this.#init.meter.histogram(queueMetrics.runTime, queue.name).observe(tookMs / 1_000);
  }

  /** Reads what has happened to the job's step log, because a signal has arrived or a child has ended. */
  refresh(): void {
    void this.#workflow?.stepLog.refresh();
  }

  /**
   * Undoes the steps of a job that has failed permanently or was cancelled. Returns `undefined` for
   * any other job.
   */
  #compensate(handle: (run: JobRun) => unknown): Promise<void> | undefined {
    const ending = this.#workflow?.stepLog.ending;
    if (ending === undefined) return undefined;
    const { clock } = this.#init.client.context;
    const waitMs = this.#replayWaitMs;
    const failsIfInterrupted = this.#assignment.settings?.interrupted === "fail";
    const compensations = new Compensations({
      ...this.#openWorkflow(),
      clock,
      ending,
      waitMs,
      failsIfInterrupted,
    });
    return compensations.run(handle, this.#forHandler());
  }

  get #isCompensating(): boolean {
    return this.#workflow?.stepLog.ending !== undefined;
  }

  /** The number of failures that make the job a dead letter. */
  get #failuresMax(): number {
    const attempts = this.#settings.attempts ?? retryDefaults.attempts;
    return this.#isCompensating ? Math.max(attempts, compensationAttemptsMin) : attempts;
  }

  /** The number of the attempt whose failure is final. Lost attempts have numbers too, but are no failures. */
  get #lastAttempt(): number {
    if (this.#failuresMax === Number.MAX_SAFE_INTEGER) return Number.POSITIVE_INFINITY;
    const { attempt, failures } = this.#assignment;
    return attempt + Math.max(0, this.#failuresMax - failures - 1);
  }

  #openWorkflow(): Workflow {
    if (this.#workflow !== undefined) return this.#workflow;
    const { client, queue, replaysEveryStep } = this.#init;
    const id = this.#key;
    const scope = this.#scope;
    const shared = { client, queue, id, scope, token: () => this.#token, span: () => this.#span };
    const stepLog = new StepLog({
      ...shared,
      replayWaitMs: this.#replayWaitMs,
      replaysEveryStep,
      send: (change, confirmed) =>
        this.#listener.step({ id, token: this.#token, change }, confirmed),
      suspend: (pause) => this.#suspend(pause),
      wake: () => this.#reportPause("wake", 0),
      fail: (error) => this.#failAndAbort(error, "final"),
      shelve: (error) => this.#failAndAbort(error, "shelved"),
      decline: (reason) => this.#decline(reason),
    });
    const steps = new Steps({
      ...shared,
      meter: this.#init.meter,
      stepLog,
      id: this.#id,
      key: id,
      stepLogNumber: this.#assignment.stepLog,
      settings: this.#settings,
      replaysEveryStep,
      timedOut: (step, returned) =>
        this.#listener.stepTimedOut(this.#token, this.#id, step, returned),
    });
    const children = new Children({ ...shared, stepLog, steps });
    const waits = new Waits(queue, stepLog, steps, children);
    this.#workflow = { stepLog, steps, waits, children };
    // The job must not sleep during a transaction that has begun before its first step or wait.
    if (this.#writes?.isBusy) void stepLog.busy(this.#writes.settled());
    if (this.#isLeaving) stepLog.leave();
    // The first step of a function that was not awaited may come this late. No step is open, so nothing can throw.
    if (this.#hasHandlerReturned) void steps.finish("returned");
    if (this.#hasEnded) this.#closeWorkflow();
    return this.#workflow;
  }

  #closeWorkflow(): void {
    if (this.#workflow === undefined) return;
    const reason = this.#failure === undefined ? handlerEnded : this.#failure.error;
    // A handler that keeps its slot has to be woken from its waits, or it would be stuck.
    this.#workflow.stepLog.close(reason, this.#isSuspended || this.#workflow.steps.hasHandlerEnded);
    this.#workflow.steps.abort(reason);
  }

  #suspend(pause: Pause): void {
    const { clock } = this.#init.client.context;
    this.#isSuspended = true;
    this.#settledLines = Math.max(this.#settledLines, this.#plainLines);
    this.#timeout?.cancel();
    this.#span?.end();
    this.#span = undefined;
    this.#listener.emit({
      kind: "suspended",
      id: this.#id,
      value: this.eventValue,
      attempt: this.#assignment.attempt,
    });
    const stepLog = this.#workflow?.stepLog;
    const forMs =
      keepSuspendedMs.least + keepSuspendedMs.perRecord * (stepLog?.records().size ?? 0);
    if (pause === "linger" && this.#listener.mayPark(pause)) {
      // If the worker is lost during the linger period, nobody knows whether the handler was waiting, so the job wakes after it.
      this.#reportPause(pause, 2 * forMs);
      this.#timeout = clock.after(forMs, () => this.#drop());
    } else if (pause === "linger" && this.#isLeaving) {
      // The handler may be busy, and cannot ask for its job back once its worker has closed.
      this.#reportPause("hand-over", 0);
    } else if (pause === "linger" || pause === "wait") {
      this.#drop();
      const dueInMs = stepLog?.dueInMs ?? Number.POSITIVE_INFINITY;
      if (dueInMs <= forMs && !this.#init.replaysEveryStep && this.#listener.mayPark(pause))
        this.#listener.keepSleeper(this.#token, this, dueInMs, forMs);
    } else this.#reportPause(pause, pause === "hand-over" ? 0 : null);
    this.#release();
  }

  /** Lets the job sleep, and continue on any worker. */
  #drop(): void {
    const unsureForMs = this.#workflow?.stepLog.unsureForMs;
    const recheckInMs = Math.max(recheck.leastMs, recheck.factor * (unsureForMs ?? 0));
    const isSure = unsureForMs === undefined || recheckInMs > queueLimits.durationMs;
    this.#progress?.settle(this.#workflow?.stepLog);
    this.#reportPause("wait", isSure ? null : recheckInMs);
  }

  /** Tells the data nodes how the job sleeps. */
  #reportPause(pause: Pause, wakeInMs: number | null): void {
    if (this.#isWoken) return;
    const isParked = pause !== "wait" && pause !== "hand-over" && this.#listener.mayPark(pause);
    const sequence = this.#workflow?.stepLog.sequence ?? 0;
    const run = {
      id: this.#key,
      token: this.#token,
      loggedLines: this.#settledLines,
      progress: this.#progress?.latest,
    };
    this.#timeout?.cancel();
    this.#listener.suspended(
      this,
      { kind: "suspended", ...run, sequence, isParked, holdsLock: this.holdsLock, wakeInMs },
      pause,
    );
    // A handler that awaits a step may hold something around it, so it is not dropped in silence.
    if (!isParked && pause !== "wait" && pause !== "linger") this.abort(handedOver);
  }

  /** Takes the job from the run, unless the run has ended. Nothing is reported. */
  abort(reason: unknown): void {
    if (!this.#end({ error: reason })) return;
    if (this.#isSuspended) return detached(() => this.#controller.abort(reason));
    this.#listener.emit({
      kind: "aborted",
      id: this.#id,
      value: this.eventValue,
      attempt: this.#assignment.attempt,
      reason,
    });
    this.#abortHandler(reason);
  }

  /**
   * Ends the run, because this release cannot run the job. The job waits for another worker, and
   * loses nothing. Steps that were reported before this call are recorded.
   *
   * @param startBy - the deadline of the assignment, if the handler was never called.
   */
  #decline(reason: Error, startBy?: number): void {
    if (!this.#end({ error: reason })) return;
    const { attempt } = this.#assignment;
    this.#listener.emit({
      kind: "declined",
      id: this.#id,
      value: this.eventValue,
      attempt,
      reason,
    });
    this.#listener.report({
      kind: "declined",
      id: this.#key,
      token: this.#token,
      reason: reason.message.slice(0, queueLimits.reasonLength).toWellFormed(),
      startBy,
      progress: this.#progress?.latest,
    });
    if (this.#startedMs !== undefined) this.#abortHandler(reason);
  }

  #abortHandler(reason: unknown): void {
    this.#listener.outlived(this.#token, this.#id);
    detached(() => this.#controller.abort(reason));
  }

  #forHandler(): JobRun {
    const { client } = this.#init;
    const { signal } = this.#controller;
    const scheduledMs = this.#assignment.settings?.scheduledMs;
    const jobRun: Omit<JobRun, "idempotencyKey"> = {
      id: this.#id,
      scheduledAt: scheduledMs === undefined ? undefined : new Date(scheduledMs),
      addedAt: new Date(this.#assignment.addedAtMs),
      attempt: this.#assignment.attempt,
      maxAttempts: this.#lastAttempt,
      token: this.#token,
      signal,
      progress: (value) => this.#setProgress(value),
      log: (...values) => this.#addLine(values),
      step: (name, run, options) => this.#openWorkflow().steps.step(name, run, options),
      sleep: (name, ms) => this.#openWorkflow().waits.sleep(name, ms),
      waitForSignal: (awaited, options) =>
        this.#openWorkflow().waits.waitForSignal(awaited, options),
      race: (name, members, options) => this.#openWorkflow().waits.race(name, members, options),
      startChild: (name, queue, value, options) =>
        this.#openWorkflow().children.start(name, queue, value, options),
      waitForChild: (child) => this.#openWorkflow().children.waitFor(child),
      transaction: (callback, options) => {
        if (this.#hasEnded || this.#writes?.hasEnded)
          return Promise.reject(signal.reason ?? lateWrite("run.transaction()", "handler"));
        this.#writes ??= new RunWrites(client.context.clock);
        return this.#writes.add(this.#transact(callback, options));
      },
    };
    this.#jobRun = jobRun;
    return withIdempotencyKey(jobRun, () => this.#identity());
  }

  #identity(): readonly unknown[] {
    const { client, queue } = this.#init;
    const { settings, stepLog } = this.#assignment;
    // After a restore, a schedule may add the job for one time again.
    const origin = settings?.scheduledMs ?? stepLog;
    // A job that was restarted has a step log, which is loaded before its handler is called.
    const generation = this.#workflow?.stepLog.generation ?? 0;
    return [client.context.network, queue.name, this.#id, origin, generation];
  }

  async #transact<Result>(
    callback: (tx: Transaction) => Result | PromiseLike<Result>,
    options: TransactionOptions | undefined,
  ): Promise<Result> {
    const { client, queue } = this.#init;
    if (this.#workflow?.steps.isInStep) {
      throw new TypeError(
        "run.transaction() cannot be used while a step is running, because it would not commit together with " +
          "the step; write run.step(name, (step) => step.transaction(…))",
      );
    }
    checkType(
      "the callback of transaction()",
      "a function",
      callback,
      typeof callback === "function",
    );
    if (this.#isSuspended) await this.#workflow?.stepLog.awake();
    const fence = call(queue, checkRun, { id: this.#key, token: this.#token });
    const fenced = unlessAborted(this.#controller.signal, callback);
    const committing = runTransaction(client, fenced, options, [fence]);
    return this.#workflow?.stepLog.busy(committing) ?? committing;
  }

  #setProgress(value: unknown): void {
    const encoded = this.#init.format.encodeProgress(value, this.#id);
    const isInStep = this.#isCalledInStep();
    // A job that undoes its steps replays its handler only to find them.
    if (this.#hasEnded || (this.#isCompensating && !isInStep)) return;
    this.#progress ??= new RunProgress();
    // A suspended run has no slot, so its progress waits for its next report.
    if (this.#progress.set(encoded, this.#workflow?.stepLog, isInStep) && !this.#isSuspended)
      this.#reportProgress();
  }

  #reportProgress(): void {
    const progress = this.#progress?.latest;
    if (progress !== undefined)
      this.#listener.report({ kind: "progress", id: this.#key, token: this.#token, progress });
  }

  #isCalledInStep(): boolean {
    const caller = currentCaller();
    if (caller?.scope === this.#scope) return caller.step !== undefined;
    return this.#workflow?.steps.isInStep === true;
  }

  #addLine(values: readonly unknown[]): void {
    if (this.#hasEnded || this.#isRepeatedLine()) return;
    const { attempt } = this.#assignment;
    this.#log ??= new RunLog(this.#key, this.#token);
    this.#log.add({
      atMs: this.#init.client.at(this.#init.queue).time().now,
      attempt,
      text: formatLine(values),
    });
    // A suspended run may have lost its token already. Its lines wait until it resumes, or else a replay logs them.
    if (!this.#isSuspended) this.#listener.logged(this.#log);
  }

  /**
   * Counts a line that is being logged, and returns true if an earlier run has logged it. A replay takes the same course
   * as that run, so it begins with the same lines, except for those of its steps, whose functions it does not call.
   */
  #isRepeatedLine(): boolean {
    if (this.#isCalledInStep()) return false;
    return ++this.#plainLines <= this.#settledLines || this.#isCompensating;
  }

  #complete(result: unknown): void {
    if (this.#hasEnded) return;
    let output: Uint8Array | null;
    try {
      output = this.#isCompensating ? null : this.#init.format.encodeResult(result, this.#id);
    } catch (cause) {
      // The work has been done, so another attempt would repeat it and then fail in the same way.
      const message = "the handler has succeeded, but its result cannot be stored";
      return this.#fail(new Error(message, { cause }), "final");
    }
    if (this.#workflow !== undefined) this.#warnOfLeftovers(this.#workflow);
    this.#end();
    this.#progress?.settle(this.#workflow?.stepLog);
    // The worker emits the event, once it knows whether the outcome was stored.
    this.#listener.report({
      kind: "completed",
      id: this.#key,
      token: this.#token,
      output,
      progress: this.#progress?.latest,
    });
  }

  #warnOfLeftovers({ steps }: Workflow): void {
    const { client, queue } = this.#init;
    for (const [how, what] of [
      ["retried", "were waiting for another attempt"],
      ["final", "have failed for good"],
    ] as const) {
      const names = steps.leftBehind(how);
      if (names.length === 0) continue;
      client.context.log.warn(
        `a job has completed without its steps that ${what}, because they lost a race or their function was not awaited, as in forEach(async …)`,
        { queue: queue.name, id: this.#id, names },
      );
    }
  }

  #timedOut(timeoutMs: number): void {
    const error = new MosaikError(
      "TIMEOUT",
      `the job ran for longer than its timeoutMs of ${timeoutMs} ms`,
    );
    this.#failAndAbort(error, "transient");
  }

  #failAndAbort(error: Error, severity: Severity): void {
    if (this.#hasEnded) return;
    this.#fail(error, severity);
    this.#abortHandler(error);
  }

  #fail(thrown: unknown, severity: Severity): void {
    if (!this.#end({ error: thrown })) return;
    const isFinal = severity !== "transient";
    const isShelved = severity === "shelved";
    const { client, queue, meter } = this.#init;
    const { log, random } = client.context;
    const { attempt, failures, postponements } = this.#assignment;
    const later = isFinal
      ? undefined
      : requestedPostponement(thrown, client.at(queue).time().wallMs);
    if (later !== undefined && postponements < postponementsMax)
      return this.#postpone(thrown, later);
    const backoffMs = isFinal
      ? undefined
      : retryDelayMs(this.#settings, failures + 1, random, this.#failuresMax);
    const retryInMs = backoffMs === undefined ? undefined : (later?.delayMs ?? backoffMs);
    // Compensations that have run to their end report their failures themselves.
    const isCutShort =
      this.#isCompensating &&
      retryInMs === undefined &&
      !this.#workflow?.steps.isStepFailure(thrown);
    const reported = isCutShort ? new Error(cutShortMessage, { cause: thrown }) : thrown;
    const error =
      retryInMs === undefined ? this.#describeDeadLetter(reported) : describeFailure(reported);
    if (isFinal) this.#progress?.settle(this.#workflow?.stepLog);
    const report: Report = {
      kind: "failed",
      id: this.#key,
      token: this.#token,
      error,
      progress: this.#progress?.latest,
      retryInMs: retryInMs ?? null,
      pauseMs: later?.pausesQueue ? later.delayMs : undefined,
      isShelved,
      isInterrupted: this.#isFinalCrash(thrown) || undefined,
    };
    this.#listener.report(report, thrown);
    meter.counter(queueMetrics.failures, queue.name).add();
    const traceId = this.#span?.traceId;
    const facts = {
      queue: queue.name,
      id: this.#id,
      attempt,
      error: inspectable(thrown),
      ...(traceId !== undefined && { traceId }),
    };
    if (retryInMs === undefined && !isShelved && this.#hasStepsToUndo())
      log.warn("a job has failed for good, and will undo its steps", facts);
    else if (retryInMs === undefined) log.warn("a job has failed, and is a dead letter now", facts);
    else log.warn("a job has failed, and will be retried", { ...facts, retryInMs });
  }

  /** An operator whose retry fails in the same way has to learn that it has kept some failures. */
  #describeDeadLetter(thrown: unknown): string {
    const error = describeFailure(thrown);
    const [name, ...others] = this.#workflow?.steps.caughtFailures(thrown) ?? [];
    if (name === undefined || this.#isCompensating) return error;
    const more = others.length > 0 ? ` and ${others.length} more` : "";
    const hint = `\nThe handler has caught the failure of "${name}"${more} and gone on, so only a retry with includeCaught runs that again.`;
    return error.slice(0, queueLimits.errorLength - hint.length).toWellFormed() + hint;
  }

  #postpone(thrown: unknown, later: Postponement): void {
    const { client, queue } = this.#init;
    const { attempt } = this.#assignment;
    const id = this.#id;
    const error = describeFailure(thrown);
    this.#listener.report({
      kind: "postponed",
      id: this.#key,
      token: this.#token,
      error,
      progress: this.#progress?.latest,
      ...later,
    });
    this.#listener.emit({
      kind: "postponed",
      id,
      value: this.eventValue,
      attempt,
      error: thrown,
      retryInMs: later.delayMs,
    });
    const facts = { queue: queue.name, id, ...later, error: inspectable(thrown) };
    client.context.log.info("a job was postponed", facts);
  }

  #hasStepsToUndo(): boolean {
    const records = [...(this.#workflow?.stepLog.records().values() ?? [])];
    const isOwed = records.some(
      (step) => step.hasCompensation && (step.state !== "failed" || step.isInDoubt),
    );
    return isOwed && !this.#isCompensating;
  }

  /** Ends the run. Returns false if it had already ended. */
  #end(failure?: { readonly error: unknown }): boolean {
    if (this.#hasEnded) return false;
    this.#hasEnded = true;
    this.#failure = failure;
    this.#timeout?.cancel();
    this.#closeWorkflow();
    if (failure !== undefined) this.#span?.fail(failure.error);
    this.#span?.end();
    return true;
  }
}

/** Wraps the callback of a transaction, so that nothing is committed once the signal of its run has aborted. */
export function unlessAborted<Value>(
  signal: AbortSignal,
  callback: (tx: Transaction) => Value | PromiseLike<Value>,
): (tx: Transaction) => Promise<Value> {
  return async (tx) => {
    signal.throwIfAborted();
    const value = await callback(tx);
    // After a timeout the fence still passes, until the data nodes have heard of the failure.
    signal.throwIfAborted();
    return value;
  };
}
