import { MosaikError, type Span, type Timer } from "@mosaik/primitives";
import {
  checkType,
  detached,
  inspectable,
  interrupt,
  isPermanent,
  type Postponement,
  requestedPostponement,
} from "@mosaik/primitives/internal";
import { callAs, currentCaller, RunScope } from "../../client/run-scope.ts";
import {
  runTransaction,
  type Transaction,
  type TransactionOptions,
} from "../../client/transaction/transaction.ts";
import { call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { retryDefaults } from "../config.ts";
import { describeFailure, isThreadCrash } from "../failure.ts";
import { withIdempotencyKey } from "../idempotency-key.ts";
import { queueMetrics } from "../metrics.ts";
import { decodeJobId } from "../queue/job-format.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { JobSettings } from "../queue/operations/records/job-record.ts";
import type { JobAssignment } from "../queue/operations/records/mailbox.ts";
import { checkRun, type Report } from "../queue/operations/transitions/completing.ts";
import { mergeSettings } from "../queue/settings.ts";
import { jobIdAttribute } from "../spans.ts";
import type { StepReceipt, StepReport } from "../workflow/operations/step-report.ts";
import type { SuspendReason } from "../workflow/step-log.ts";
import { handlerEnded } from "../workflow/steps/steps.ts";
import type { ParkReason } from "./parked-runs.ts";
import { ReplayedLines } from "./replayed-lines.ts";
import {
  decideRetry,
  lastAttempt,
  type RetryBudget,
  type RetryDecision,
  type Severity,
} from "./retry-policy.ts";
import { formatLine, RunLog } from "./run-log.ts";
import { RunProgress } from "./run-progress.ts";
import { RunWorkflow } from "./run-workflow.ts";
import { lateWrite, RunWrites, unlessAborted } from "./run-writes.ts";
import { afterThrow, type ShutdownErrors } from "./shutdown-errors.ts";
import { isTimeLimitError, timeLimitError } from "./time-limit.ts";
import type { JobRun, WorkerEvent } from "./worker-api.ts";
import type { WorkerCircuit } from "./worker-circuit.ts";
import type { RunInit } from "./worker-init.ts";

/** It is shared, because capturing a stack is slow. */
const handedOver = new MosaikError(
  "CLOSED",
  "the job was handed over, and another run will continue it",
);

/** The phases of a run. They are drawn in docs/images/run-states.svg. */
type Phase =
  | { readonly state: "new" }
  | { readonly state: "running"; readonly timeout: Timer | undefined }
  /** Its job sleeps. A run that is parked for a wait is dropped when the timer expires. */
  | { readonly state: "suspended"; readonly dropTimer?: Timer }
  /** It was parked, and its job has woken. */
  | { readonly state: "waiting-for-slot" }
  /** Any steps that the handler still awaits or begins are rejected with the reason. */
  | { readonly state: "ended"; readonly reason: unknown; readonly wasSuspended: boolean };

/** Tells the data nodes how the job of a suspended run sleeps. */
export type SuspensionReport = Report & { readonly kind: "suspended" };

/** When a sleeping job wakes at the latest. With `null`, it sleeps until one of its waits or backoffs ends. */
type WakeUp = Pick<SuspensionReport, "wakeInMs">;

/** Asks the worker to park a run. */
export interface Parking<Value> {
  readonly run: Run<Value>;
  readonly reason: ParkReason;
}

/** What a {@link Run} asks and tells its worker. */
export interface JobRunListener<Value> {
  /** Identifies the worker in the {@link RunScope}. */
  readonly worker: object;
  readonly circuit: Pick<
    WorkerCircuit,
    "succeeded" | "passed" | "failed" | "excused" | "isFailing" | "untilVerdict"
  >;
  readonly shutdownErrors: Pick<ShutdownErrors, "excuses" | "count">;
  mayPark(reason: ParkReason): boolean;
  /** Retains a run until `graceMs` after the end of its short sleep, if the worker can. */
  retain(token: number, run: Run<Value>, dueInMs: number, graceMs: number): void;
  /** The run was suspended, or changes how its job sleeps. The worker forgets the run, unless it is to park it. */
  suspended(report: SuspensionReport, parking: Parking<Value> | undefined): void;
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
  freedSlot(token: number, tookMs: number): void;
}

/**
 * One call of the handler. It ends once: with the outcome of the handler, with its timeout, or when it is aborted. A
 * function cannot be stopped, so the handler may outlive its run, and keeps its slot until it returns.
 *
 * The run of a workflow is suspended while its job sleeps. If it is parked or retained, it resumes under a new
 * assignment. If it is dropped, it is collected as garbage, unless its handler is still busy.
 */
export class Run<Value> {
  /** The `value` of the events about this run. It is `undefined` until the handler is called. */
  eventValue: unknown;
  readonly #init: RunInit<Value>;
  readonly #listener: JobRunListener<Value>;
  /** The id of the job, and its encoded form. */
  readonly #id: string;
  readonly #key: Key;
  readonly #settings: JobSettings;
  readonly #scope: RunScope;
  readonly #controller = new AbortController();
  readonly #replayedLines: ReplayedLines;

  #phase: Phase = { state: "new" };
  /** The latest assignment. Each has a new token. */
  #assignment: JobAssignment;
  /** The handler's argument. Its token is updated in place, because a getter in every run would burden the garbage collector. */
  #jobRun: { token: number } | undefined;
  /** When the handler took its slot, or `undefined` if it has none. */
  #slotTakenMs: number | undefined;
  /** The span of the latest `running` phase. */
  #span: Span | undefined;
  #parkReason: ParkReason | undefined;
  /** What has ended the run, until it is decided whether that counts as a failure. */
  #undecided: { readonly thrown: unknown } | undefined;
  // Both can become true in any phase, and a workflow that is opened later has to learn of them.
  #isLeaving = false;
  #hasHandlerReturned = false;

  // Most jobs use none of these parts, so each is created when it is first needed.
  #workflow: RunWorkflow | undefined;
  #writes: RunWrites | undefined;
  #progress: RunProgress | undefined;
  #log: RunLog | undefined;

  constructor(init: RunInit<Value>, listener: JobRunListener<Value>, assignment: JobAssignment) {
    this.#init = init;
    this.#listener = listener;
    this.#scope = new RunScope(init.owned);
    this.#key = assignment.id;
    this.#id = decodeJobId(assignment.id);
    this.#assignment = assignment;
    this.#replayedLines = new ReplayedLines(assignment.loggedLines);
    this.#settings = mergeSettings(init.settings, assignment.settings);
  }

  /** The size of its job's value and records. What else its handler refers to cannot be measured. */
  get bytes(): number {
    return this.#assignment.value.length + (this.#workflow?.stepLog.bytes ?? 0);
  }

  /** Whether its handler holds a lock outside its steps. */
  get holdsLock(): boolean {
    return this.#scope.lock !== undefined;
  }

  /** Whether this parked run has to resume on its worker, because its lock would end, or a replay would get no further. */
  get mustStay(): boolean {
    return this.holdsLock || this.#parkReason === "wake";
  }

  /** Whether a `timeoutMs` says how long the handler may take for what it is doing. */
  get hasTimeLimit(): boolean {
    return this.#settings.timeoutMs !== undefined || this.#workflow?.steps.isInTimedStep === true;
  }

  /** If the handler is a workflow that is outside its steps and waits, the number of outcomes that it has got. */
  get outsideStepsAfter(): number | undefined {
    if (this.#init.stepNames === undefined || this.#phase.state !== "running") return undefined;
    const stepLog = this.#workflow?.stepLog;
    if (stepLog === undefined) return 0;
    return stepLog.isOutsideSteps ? stepLog.deliveredCount : undefined;
  }

  get #token(): number {
    return this.#assignment.token;
  }

  get #hasEnded(): boolean {
    return this.#phase.state === "ended";
  }

  /** Whether the run was suspended, and has neither resumed nor ended since. */
  get #awaitsResume(): boolean {
    return this.#phase.state === "suspended" || this.#phase.state === "waiting-for-slot";
  }

  get #isCompensating(): boolean {
    return this.#workflow?.isCompensating === true;
  }

  get #failsIfInterrupted(): boolean {
    return this.#assignment.settings?.interrupted === "fail";
  }

  get #retryBudget(): RetryBudget {
    return {
      settings: this.#settings,
      used: this.#assignment,
      isCompensating: this.#isCompensating,
    };
  }

  /** The fields that all events about this run have. */
  get #eventFields(): { id: string; value: unknown; attempt: number } {
    return { id: this.#id, value: this.eventValue, attempt: this.#assignment.attempt };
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

  /** Calls the handler, and reports its outcome. It never rejects. */
  async start(value: Value): Promise<void> {
    const { format } = this.#init;
    this.eventValue = format.eventValue === undefined ? value : format.eventValue(value);
    this.#enterRunning();
    const span = this.#span;
    const handle = () => this.#callHandler(value);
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
      const severity = this.#severityOf(thrown);
      if (this.#workflow !== undefined) {
        const { steps } = this.#workflow;
        await steps.finish("threw");
        const attempts = this.#settings.attempts ?? retryDefaults.attempts;
        const isFinal = severity !== "transient" || this.#assignment.failures + 1 >= attempts;
        if (isFinal) await steps.failures.storeThrown(thrown);
      }
      if (this.#writes !== undefined) await this.#writes.settled();
      if (severity !== "transient") this.#fail(thrown, severity);
      else if (this.#end({ error: thrown })) {
        this.#undecided = { thrown };
        await this.#listener.circuit.untilVerdict();
        this.reportUndecided();
      }
    }
    this.#freeSlot();
  }

  /** Reports the handler's error, if the run still waits to learn of a shutdown. Call it before its job is taken away. */
  reportUndecided(): void {
    if (this.#undecided === undefined) return;
    const { thrown } = this.#undecided;
    this.#undecided = undefined;
    this.#reportFailure(thrown, "transient");
  }

  /** Notes that the job of this parked run has been assigned to its worker again. */
  markWoken(): void {
    this.#enter({ state: "waiting-for-slot" });
  }

  /** Resumes the run under a new assignment, and sends what the handler has logged or reported meanwhile. */
  resume(assignment: JobAssignment): void {
    this.#assignment = assignment;
    if (this.#jobRun !== undefined) this.#jobRun.token = assignment.token;
    if (this.#log !== undefined) this.#log.token = assignment.token;
    if (this.#log?.bytes) this.#listener.logged(this.#log);
    this.#reportProgress();
    this.#enterRunning();
    this.#scope.handlerScope?.awaitAgain();
    this.#workflow?.stepLog.resume();
  }

  /** Reads what has happened to the job's step log, because a signal has arrived or a child has ended. */
  refresh(): void {
    void this.#workflow?.stepLog.refresh();
  }

  /** Tells the run that its job has to leave this worker. A workflow is then handed over at the next boundary between its steps. */
  leave(): void {
    this.#isLeaving = true;
    this.#workflow?.stepLog.leave();
    // The handler of a parked run may be busy, so its job is replayed at once.
    if (this.#phase.state === "suspended") this.#handOver({ wakeInMs: 0 });
  }

  /** Ends a parked run to make room. Its job sleeps on, and is replayed when the next attempt of its step is due. */
  handOverAfterBackoff(): void {
    this.#handOver({ wakeInMs: null });
  }

  /** Ends the run without a report, unless it has ended already. */
  abort(reason: unknown): void {
    const wasSuspended = this.#awaitsResume;
    if (!this.#end({ error: reason })) return;
    if (wasSuspended) return interrupt(this.#controller, reason);
    this.#listener.emit({ kind: "aborted", ...this.#eventFields, reason });
    this.#abortHandler(reason);
  }

  // Phases and the slot

  /** Changes the phase, and cancels the timer of the previous phase. A run that has ended stays ended. */
  #enter(next: Phase): void {
    const phase = this.#phase;
    if (phase.state === "ended") return;
    if (phase.state === "running") phase.timeout?.cancel();
    if (phase.state === "suspended") phase.dropTimer?.cancel();
    this.#phase = next;
  }

  #enterRunning(): void {
    const { client, queue, format, meter } = this.#init;
    const { clock, tracer } = client.context;
    const { attempt, waitedMs, trace } = this.#assignment;
    const { timeoutMs } = this.#settings;
    const timeout =
      timeoutMs === undefined ? undefined : clock.after(timeoutMs, () => this.#timedOut(timeoutMs));
    this.#enter({ state: "running", timeout });
    meter.histogram(queueMetrics.waitTime, queue.name).observe(waitedMs / 1_000);
    this.#listener.emit({ kind: "started", id: this.#id, value: this.eventValue, attempt });
    this.#span = tracer?.resume(format.spans.process, trace ?? undefined);
    this.#span?.set(jobIdAttribute, this.#id);
    this.#span?.set("mosaik.job.attempt", attempt);
    this.#scope.worker = this.#listener.worker;
    this.#slotTakenMs = clock.monotonic();
  }

  /** Frees the slot of the handler, if it has one. */
  #freeSlot(): void {
    if (this.#slotTakenMs === undefined) return;
    const { client, queue, meter } = this.#init;
    const tookMs = client.context.clock.monotonic() - this.#slotTakenMs;
    this.#slotTakenMs = undefined;
    this.#scope.worker = undefined;
    this.#listener.freedSlot(this.#token, tookMs);
    meter.histogram(queueMetrics.runTime, queue.name).observe(tookMs / 1_000);
  }

  /** Ends the run. Returns false if it had already ended. */
  #end(failure?: { readonly error: unknown }): boolean {
    if (this.#hasEnded) return false;
    const reason = failure === undefined ? handlerEnded : failure.error;
    const ended = { state: "ended", reason, wasSuspended: this.#awaitsResume } as const;
    this.#enter(ended);
    this.#workflow?.close(ended);
    if (failure !== undefined) this.#span?.fail(failure.error);
    this.#span?.end();
    return true;
  }

  #abortHandler(reason: unknown): void {
    this.#listener.outlived(this.#token, this.#id);
    interrupt(this.#controller, reason);
  }

  // Suspension

  #suspend(reason: SuspendReason): void {
    this.#enter({ state: "suspended" });
    this.#replayedLines.markStored();
    this.#span?.end();
    this.#span = undefined;
    this.#listener.emit({ kind: "suspended", ...this.#eventFields });
    if (reason === "sleep" || reason === "wait") this.#listener.circuit.passed(undefined);
    switch (reason) {
      case "sleep":
        this.#retainOrDrop();
        break;
      case "wait":
        this.#parkForWait();
        break;
      case "backoff":
        this.#parkOrHandOver("backoff", { wakeInMs: null });
        break;
      case "hand-over":
        this.#handOver({ wakeInMs: 0 });
        break;
    }
    this.#freeSlot();
  }

  #retainOrDrop(): void {
    const { stepLog, keepForMs } = this.#openWorkflow();
    // To the data nodes, a retained run looks like a dropped run.
    this.#drop();
    const { dueInMs } = stepLog;
    if (dueInMs <= keepForMs && !this.#init.replaysEveryStep)
      this.#listener.retain(this.#token, this, dueInMs, keepForMs);
  }

  #parkForWait(): void {
    if (this.#listener.mayPark("wait")) {
      const { keepForMs } = this.#openWorkflow();
      // If the worker is lost before it drops the run, nobody knows whether the handler was busy, so the job has to wake.
      this.#reportSuspension({ wakeInMs: 2 * keepForMs }, { run: this, reason: "wait" });
      const dropTimer = this.#init.client.context.clock.after(keepForMs, () => this.#drop());
      this.#enter({ state: "suspended", dropTimer });
    } else if (this.#isLeaving) {
      // The handler may be busy, and cannot wake its job once its worker has closed.
      this.#handOver({ wakeInMs: 0 });
    } else this.#drop();
  }

  /** The handler has gone on while its run was suspended. The run is parked, because a replay would get no further. */
  #askToWake(): void {
    if (this.#phase.state === "waiting-for-slot") return;
    this.#enter({ state: "suspended" }); // without a timer that would drop it
    this.#parkOrHandOver("wake", { wakeInMs: 0 });
  }

  /** A handler that awaits a step may hold something around it, so its run is never dropped. */
  #parkOrHandOver(reason: ParkReason, wakeUp: WakeUp): void {
    if (this.#listener.mayPark(reason)) this.#reportSuspension(wakeUp, { run: this, reason });
    else this.#handOver(wakeUp);
  }

  /** Leaves the job to any worker. The handler's waits never settle. */
  #drop(): void {
    const { stepLog, recheckInMs } = this.#openWorkflow();
    this.#progress?.settle(stepLog);
    this.#scope.handlerScope?.excuse();
    this.#reportSuspension({ wakeInMs: recheckInMs });
  }

  /** Leaves the job to any worker, and rejects the handler's steps, so that its `finally` blocks run. */
  #handOver(wakeUp: WakeUp): void {
    this.#reportSuspension(wakeUp);
    this.abort(handedOver);
  }

  #reportSuspension({ wakeInMs }: WakeUp, parking?: Parking<Value>): void {
    const report: SuspensionReport = {
      kind: "suspended",
      id: this.#key,
      token: this.#token,
      loggedLines: this.#replayedLines.stored,
      progress: this.#progress?.latest,
      sequence: this.#openWorkflow().stepLog.sequence,
      isParked: parking !== undefined,
      holdsLock: this.holdsLock,
      wakeInMs,
    };
    this.#parkReason = parking?.reason;
    this.#listener.suspended(report, parking);
  }

  // The handler, and what it can call

  #callHandler(value: Value): unknown {
    const { handler } = this.#init;
    const handle = (run: JobRun<string>) =>
      callAs({ scope: this.#scope }, () => handler(value, run));
    const compensations = this.#workflow?.createCompensations(this.#failsIfInterrupted);
    const jobRun = this.#createJobRun();
    return compensations === undefined ? handle(jobRun) : compensations.run(handle, jobRun);
  }

  #createJobRun(): JobRun<string> {
    const { client } = this.#init;
    const { signal } = this.#controller;
    const scheduledMs = this.#assignment.settings?.scheduledMs;
    const jobRun: Omit<JobRun<string>, "idempotencyKey"> = {
      id: this.#id,
      scheduledAt: scheduledMs === undefined ? undefined : new Date(scheduledMs),
      addedAt: new Date(this.#assignment.addedAtMs),
      attempt: this.#assignment.attempt,
      maxAttempts: lastAttempt(this.#retryBudget),
      token: this.#token,
      signal,
      progress: (value) => this.#setProgress(value),
      log: (...values) => this.#addLine(values),
      has: (name) => this.#openWorkflow().stepLog.list.has(name),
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

  /** What the idempotency key is derived from. */
  #identity(): readonly unknown[] {
    const { client, queue } = this.#init;
    const { settings, stepLog } = this.#assignment;
    // After a restore, a schedule may add the job for the same time again.
    const origin = settings?.scheduledMs ?? stepLog;
    // A job that was restarted has a step log, which is loaded before its handler is called.
    const generation = this.#workflow?.stepLog.generation ?? 0;
    return [client.context.networkId, queue.name, this.#id, origin, generation];
  }

  #openWorkflow(): RunWorkflow {
    if (this.#workflow !== undefined) return this.#workflow;
    const { client, queue, meter, replaysEveryStep, stepNames } = this.#init;
    const { circuit } = this.#listener;
    const workflow = new RunWorkflow({
      client,
      queue,
      meter,
      replaysEveryStep,
      stepNames,
      id: this.#id,
      key: this.#key,
      scope: this.#scope,
      settings: this.#settings,
      stepLogNumber: this.#assignment.stepLog,
      token: () => this.#token,
      span: () => this.#span,
      send: (change, confirmed) =>
        this.#listener.step({ id: this.#key, token: this.#token, change }, confirmed),
      suspend: (reason) => this.#suspend(reason),
      wake: () => this.#askToWake(),
      fail: (error) => this.#failAndAbort(error, "final"),
      failWithoutCompensation: (error) => this.#failAndAbort(error, "final-without-compensation"),
      decline: (reason) => this.#decline(reason),
      postponementFor: (thrown, step) => this.#decidePostponement(thrown, step),
      attemptSucceeded: (step) => circuit.passed(step),
      attemptFailed: (step, isRetry, thrown) => circuit.failed(thrown, isRetry, step),
      isWorkerFailing: () => circuit.isFailing,
      untilVerdict: () => circuit.untilVerdict(),
      timedOut: (step, returned) =>
        this.#listener.stepTimedOut(this.#token, this.#id, step, returned),
    });
    this.#workflow = workflow;
    // The job must not sleep during a transaction that has begun before its first step or wait.
    if (this.#writes?.isBusy) void workflow.stepLog.busy(this.#writes.settled());
    if (this.#isLeaving) workflow.stepLog.leave();
    // The first step of a function that was not awaited may come this late. No step is open, so nothing can throw.
    if (this.#hasHandlerReturned) void workflow.steps.finish("returned");
    if (this.#phase.state === "ended") workflow.close(this.#phase);
    return workflow;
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
    if (this.#awaitsResume) await this.#workflow?.stepLog.awake();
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
    if (this.#progress.set(encoded, this.#workflow?.stepLog, isInStep) && !this.#awaitsResume)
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
    if (this.#hasEnded) return;
    if (!this.#isCalledInStep()) {
      const line = this.#replayedLines.count();
      if (line === "replayed" || this.#isCompensating) return;
    }
    const { attempt } = this.#assignment;
    this.#log ??= new RunLog(this.#key, this.#token);
    this.#log.add({
      atMs: this.#init.client.at(this.#init.queue).time().now,
      attempt,
      text: formatLine(values),
    });
    // A suspended run may have lost its token already. Its lines wait until it resumes, or else a replay logs them.
    if (!this.#awaitsResume) this.#listener.logged(this.#log);
  }

  // Outcomes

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
    this.#workflow?.warnOfStepsLeftBehind();
    this.#end();
    if (!this.#isCompensating) this.#listener.circuit.succeeded();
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

  #timedOut(timeoutMs: number): void {
    this.#failAndAbort(timeLimitError("the job", timeoutMs), "transient");
  }

  #failAndAbort(error: Error, severity: Severity): void {
    if (this.#hasEnded) return;
    this.#fail(error, severity);
    this.#abortHandler(error);
  }

  #severityOf(thrown: unknown): Severity {
    if (this.#workflow?.children.skipsCompensation(thrown)) return "final-without-compensation";
    if (isPermanent(thrown) || this.#isFinalCrash(thrown)) return "final";
    // A step that has failed has used up its own attempts.
    return this.#workflow?.steps.failures.has(thrown) ? "final" : "transient";
  }

  #isFinalCrash(thrown: unknown): boolean {
    return this.#failsIfInterrupted && isThreadCrash(thrown);
  }

  #fail(thrown: unknown, severity: Severity): void {
    if (this.#end({ error: thrown })) this.#reportFailure(thrown, severity);
  }

  #reportFailure(thrown: unknown, severity: Severity): void {
    const decision = this.#decideRetry(thrown, severity);
    if (decision.kind === "postponed") return this.#postpone(thrown, decision.postponement);
    const { retryInMs, pauseMs } = decision;
    const error =
      retryInMs === undefined && this.#workflow !== undefined
        ? this.#workflow.describeFinalFailure(thrown)
        : describeFailure(thrown);
    if (severity !== "transient") this.#progress?.settle(this.#workflow?.stepLog);
    const { circuit } = this.#listener;
    if (severity === "transient") circuit.failed(thrown, this.#assignment.failures > 0);
    const report: Report = {
      kind: "failed",
      id: this.#key,
      token: this.#token,
      error,
      progress: this.#progress?.latest,
      retryInMs: retryInMs ?? null,
      isRetryLast: lastAttempt(this.#retryBudget) === this.#assignment.attempt + 1,
      isWorkerFailing: circuit.isFailing,
      pauseMs,
      skipsCompensation: severity === "final-without-compensation",
      isInterrupted: this.#isFinalCrash(thrown) || undefined,
    };
    this.#listener.report(report, thrown);
    this.#init.meter.counter(queueMetrics.failures, this.#init.queue.name).add();
    this.#logFailure(thrown, severity, retryInMs);
  }

  #decideRetry(thrown: unknown, severity: Severity): RetryDecision {
    if (severity !== "transient") return { kind: "failed" };
    const { random } = this.#init.client.context;
    return decideRetry(this.#retryBudget, this.#decidePostponement(thrown), random);
  }

  /** Decides whether an error of the handler or of a step is free, and counts it if a shutdown may have caused it. */
  #decidePostponement(thrown: unknown, step?: string): Postponement | undefined {
    const { client, queue } = this.#init;
    const { circuit, shutdownErrors } = this.#listener;
    const requested = requestedPostponement(thrown, client.at(queue).time().wallMs);
    if (requested !== undefined) return requested;
    if (!shutdownErrors.excuses(this.#scope) || isPermanent(thrown) || isTimeLimitError(thrown))
      return undefined;
    const costsAttempt = this.#failsIfInterrupted;
    circuit.excused(step);
    // While another step is running, a step is retried without a new assignment that the worker could refuse.
    if (!shutdownErrors.count(this.#key, thrown, costsAttempt)) this.leave();
    return costsAttempt ? undefined : afterThrow;
  }

  #logFailure(thrown: unknown, severity: Severity, retryInMs: number | undefined): void {
    const { log } = this.#init.client.context;
    const traceId = this.#span?.traceId;
    const facts = {
      queue: this.#init.queue.name,
      id: this.#id,
      attempt: this.#assignment.attempt,
      error: inspectable(thrown),
      ...(traceId !== undefined && { traceId }),
    };
    if (retryInMs !== undefined)
      log.warn("a job has failed, and will be retried", { ...facts, retryInMs });
    else if (severity !== "final-without-compensation" && this.#workflow?.hasStepsToUndo)
      log.warn("a job has failed for good, and will undo its steps", facts);
    else log.warn("a job has failed, and is a dead letter now", facts);
  }

  #postpone(thrown: unknown, postponement: Postponement): void {
    const { client, queue } = this.#init;
    this.#listener.report({
      kind: "postponed",
      id: this.#key,
      token: this.#token,
      error: describeFailure(thrown),
      progress: this.#progress?.latest,
      ...postponement,
    });
    const retryInMs = postponement.delayMs;
    this.#listener.emit({ kind: "postponed", ...this.#eventFields, error: thrown, retryInMs });
    const facts = { queue: queue.name, id: this.#id, ...postponement, error: inspectable(thrown) };
    client.context.log.info("a job was postponed", facts);
  }

  /**
   * Ends the run, because this release cannot run the job. The job waits for another worker, and
   * loses nothing. Steps that were reported before this call are recorded.
   *
   * @param startBy - the deadline of the assignment, if the handler was never called.
   */
  #decline(reason: Error, startBy?: number): void {
    if (!this.#end({ error: reason })) return;
    this.#listener.emit({ kind: "declined", ...this.#eventFields, reason });
    this.#listener.report({
      kind: "declined",
      id: this.#key,
      token: this.#token,
      reason: reason.message.slice(0, queueLimits.reasonLength).toWellFormed(),
      startBy,
      progress: this.#progress?.latest,
    });
    if (this.#slotTakenMs !== undefined) this.#abortHandler(reason);
  }
}
