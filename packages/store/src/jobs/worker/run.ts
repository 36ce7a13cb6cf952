import {
  checkType,
  detached,
  inspectable,
  MosaikError,
  type Span,
  type Timer,
  waitAtMost,
} from "@mosaik/primitives";
import type { KeyspaceClient } from "../../client/client.ts";
import { queueMetrics } from "../../diagnostics/metrics.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { runTransaction } from "../../transaction/transaction.ts";
import { retryDefaults, stepsGraceMs } from "../config.ts";
import {
  describeFailure,
  isPermanent,
  type Postponement,
  postponementsMax,
  requestedPostponement,
} from "../failure.ts";
import { decodeJobId, type JobFormat } from "../queue/job-format.ts";
import { checkRun, type Report } from "../queue/operations/completing.ts";
import type { JobSettings } from "../queue/operations/job-record.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { JobAssignment } from "../queue/operations/mailbox.ts";
import { mergeSettings, retryDelayMs } from "../queue/settings.ts";
import { jobIdAttribute } from "../spans.ts";
import { Children } from "../workflow/children.ts";
import { Compensations } from "../workflow/compensations.ts";
import { Journal } from "../workflow/journal.ts";
import type { StepReceipt, StepReport } from "../workflow/operations/step-report.ts";
import { Steps } from "../workflow/steps.ts";
import type { JobHandler, JobRun, WorkerEvent } from "./worker-api.ts";

/**
 * The abort reason for the steps and waits that a handler leaves behind. It is shared, because
 * capturing a stack is slow.
 */
const handlerReturned = new MosaikError("CLOSED", "the handler of the job has returned");

const cutShortMessage =
  "not all steps of the job were undone; retrying it continues its compensations";

/** The parts of a run that only a job with steps needs. */
interface Workflow {
  readonly journal: Journal;
  readonly steps: Steps;
  readonly children: Children;
}

/** What all runs of a worker share. */
export interface RunInit<Value> {
  readonly client: KeyspaceClient;
  readonly queue: CollectionRef;
  readonly format: JobFormat<Value, unknown>;
  readonly handler: JobHandler<Value, unknown>;
  /** The settings of the definition. */
  readonly settings: JobSettings;
}

/** What a {@link Run} tells its worker. */
export interface JobRunListener {
  /** The run has made progress, or has ended by itself. */
  report(report: Report): void;
  /** Sends a report about a step with the next write. */
  step(report: StepReport, confirmed: (receipt: StepReceipt) => void): void;
  emit(event: WorkerEvent): void;
  /** The run has ended, although its handler has not returned. */
  outlived(token: number): void;
  /** The handler has returned, thrown or been suspended, which may be long after the run has ended. */
  returned(token: number, tookMs: number): void;
}

/** One call of the handler. It ends once: with the outcome of the handler, with its timeout, or when it is suspended or aborted. */
export class Run<Value> {
  readonly #init: RunInit<Value>;
  readonly #listener: JobRunListener;
  readonly #key: Key;
  readonly #id: string;
  readonly #token: number;
  readonly #assignment: JobAssignment;
  readonly #settings: JobSettings;
  readonly #controller = new AbortController();
  #timeout: Timer | undefined;
  /** The span ends with the run, even if the handler continues. */
  #span: Span | undefined;
  #hasEnded = false;
  /** Why the run has ended, unless it was completed or suspended. */
  #failure: { readonly error: unknown } | undefined;
  /** It is created when it is first needed, because most jobs have no steps. */
  #workflow: Workflow | undefined;
  /** When the handler took its slot; `undefined` once the slot is free again. */
  #startedMs: number | undefined;

  constructor(init: RunInit<Value>, listener: JobRunListener, assignment: JobAssignment) {
    this.#init = init;
    this.#listener = listener;
    this.#key = assignment.id;
    this.#id = decodeJobId(assignment.id);
    this.#token = assignment.token;
    this.#assignment = assignment;
    this.#settings = mergeSettings(init.settings, assignment.settings);
  }

  /** Calls the handler. It never rejects. */
  async execute(): Promise<void> {
    const { client, queue, format, handler } = this.#init;
    const { clock, meter, tracer } = client.context;
    const { attempt, waitedMs, trace } = this.#assignment;
    let value: Value;
    try {
      value = format.decodeValue(this.#assignment.value, this.#id);
    } catch (error) {
      this.#decline(error as Error); // it is an UNREADABLE_VALUE
      return this.#listener.returned(this.#token, 0);
    }
    const { timeoutMs } = this.#settings;
    if (timeoutMs !== undefined)
      this.#timeout = clock.after(timeoutMs, () => this.#timedOut(timeoutMs));
    PLANTED: if (globalThis.plantedBug === "no-timeout") this.#timeout?.cancel();
    meter.histogram(queueMetrics.waitTime, queue.name).observe(waitedMs / 1_000);
    this.#listener.emit({ kind: "started", id: this.#id, attempt });
    const span = tracer?.resume(format.spans.process, trace ?? undefined);
    span?.set(jobIdAttribute, this.#id);
    span?.set("mosaik.job.attempt", attempt);
    this.#span = span;
    const handleWith = (run: JobRun) => handler(value, run);
    const handle = () => this.#compensate(handleWith) ?? handleWith(this.#forHandler());
    this.#startedMs = clock.monotonic();
    try {
      if (this.#assignment.hasRecords) {
        const { journal } = this.#openWorkflow();
        await journal.load();
        journal.throwIfEnded();
      }
      this.#complete(await detached(span === undefined ? handle : () => span.run(handle)));
    } catch (thrown) {
      const { steps, journal } = this.#workflow ?? {};
      // Let parallel steps that have started finish. They would otherwise run again, or have an
      // effect that is never recorded.
      if (steps?.hasAttempts) await journal?.busy(waitAtMost(clock, stepsGraceMs, steps.finish()));
      this.#fail(thrown, isPermanent(thrown) || steps?.isStepFailure(thrown) === true);
    }
    if (this.#workflow?.journal.isSuspended) {
      client.context.log.warn(
        "a handler has ended after its job went to sleep, so its outcome is ignored and the job sleeps until its wait ends; put whatever else the handler awaits into steps",
        { queue: queue.name, id: this.#id },
      );
    }
    // A step that has lost a race keeps the slot until its function returns, as a handler does.
    if (this.#workflow !== undefined) {
      const { steps } = this.#workflow;
      if (steps.isInStep && !this.#controller.signal.aborted) this.#listener.outlived(this.#token);
      await steps.finish();
    }
    this.#release();
  }

  /** Frees the slot of the handler. Only the first call counts. */
  #release(): void {
    if (this.#startedMs === undefined) return;
    const { client, queue } = this.#init;
    const tookMs = client.context.clock.monotonic() - this.#startedMs;
    this.#startedMs = undefined;
    this.#listener.returned(this.#token, tookMs);
    client.context.meter.histogram(queueMetrics.runTime, queue.name).observe(tookMs / 1_000);
  }

  /** Reads what has happened to the job's journal, because a signal has arrived or a child has ended. */
  refresh(): void {
    this.#workflow?.journal.refresh();
  }

  /**
   * Undoes the steps of a job that has failed permanently or was cancelled. Returns `undefined` for
   * any other job.
   */
  #compensate(handle: (run: JobRun) => unknown): Promise<void> | undefined {
    const ending = this.#workflow?.journal.ending;
    if (ending === undefined) return undefined;
    const { clock } = this.#init.client.context;
    const { timeoutMs } = this.#settings;
    const compensations = new Compensations({ ...this.#openWorkflow(), clock, ending, timeoutMs });
    return compensations.run(handle, this.#forHandler());
  }

  get #isCompensating(): boolean {
    return this.#workflow?.journal.ending !== undefined;
  }

  #openWorkflow(): Workflow {
    if (this.#workflow !== undefined) return this.#workflow;
    const { client, queue } = this.#init;
    const id = this.#key;
    const token = this.#token;
    const journal = new Journal({
      client,
      queue,
      id,
      token,
      send: (change, confirmed) => this.#listener.step({ id, token, change }, confirmed),
      suspend: (sequence) => this.#suspend(sequence),
      fail: (error) => this.#failAndAbort(error, true),
    });
    const steps = new Steps({
      client,
      queue,
      journal,
      id: this.#id,
      key: id,
      token,
      journalNumber: this.#assignment.journal,
      settings: this.#settings,
      span: this.#span,
    });
    const children = new Children({ client, queue, id, token, journal, steps, span: this.#span });
    this.#workflow = { journal, steps, children };
    if (this.#hasEnded) this.#closeWorkflow();
    return this.#workflow;
  }

  #closeWorkflow(): void {
    if (this.#workflow === undefined || this.#workflow.journal.isSuspended) return;
    const reason = this.#failure === undefined ? handlerReturned : this.#failure.error;
    this.#workflow.journal.close(reason);
    this.#workflow.steps.abort(reason);
  }

  /** The promises that the handler awaits never settle. Nothing refers to them any more, so the handler is collected. */
  #suspend(sequence: number): void {
    if (!this.#end()) return;
    this.#listener.emit({ kind: "suspended", id: this.#id, attempt: this.#assignment.attempt });
    this.#listener.report({ kind: "suspended", id: this.#key, token: this.#token, sequence });
    this.#release();
  }

  /** Takes the job from the run, unless the run has ended. Nothing is reported. */
  abort(reason: unknown): void {
    if (!this.#end({ error: reason })) return;
    this.#listener.emit({
      kind: "aborted",
      id: this.#id,
      attempt: this.#assignment.attempt,
      reason,
    });
    this.#abortHandler(reason);
  }

  /**
   * Ends the run, because this release cannot run the job. The job waits for another worker, and
   * loses nothing. Steps that were reported before this call are recorded.
   */
  #decline(reason: Error): void {
    if (!this.#end({ error: reason })) return;
    const { attempt } = this.#assignment;
    this.#listener.emit({ kind: "declined", id: this.#id, attempt, reason });
    this.#listener.report({
      kind: "declined",
      id: this.#key,
      token: this.#token,
      reason: reason.message.slice(0, queueLimits.errorLength).toWellFormed(),
    });
    if (this.#startedMs !== undefined) this.#abortHandler(reason);
  }

  #abortHandler(reason: unknown): void {
    this.#listener.outlived(this.#token);
    detached(() => this.#controller.abort(reason));
  }

  #forHandler(): JobRun {
    const { client, queue, format } = this.#init;
    const id = this.#key;
    const token = this.#token;
    const { signal } = this.#controller;
    const scheduledMs = this.#assignment.settings?.scheduledMs;
    return {
      id: this.#id,
      scheduledAt: scheduledMs === undefined ? undefined : new Date(scheduledMs),
      attempt: this.#assignment.attempt,
      token,
      signal,
      progress: (value) => {
        const output = format.encodeProgress(value, this.#id);
        if (!this.#hasEnded) this.#listener.report({ kind: "progress", id, token, output });
      },
      step: (name, run, options) => this.#openWorkflow().steps.step(name, run, options),
      sleep: (name, ms) => this.#openWorkflow().steps.sleep(name, ms),
      waitForSignal: (awaited, options) =>
        this.#openWorkflow().steps.waitForSignal(awaited, options),
      startChild: (name, queue, value, options) =>
        this.#openWorkflow().children.start(name, queue, value, options),
      waitForChild: (child) => this.#openWorkflow().children.waitFor(child),
      transaction: async (callback, options) => {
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
        const committing = runTransaction(
          client,
          async (tx) => {
            signal.throwIfAborted();
            const value = await callback(tx);
            // After a timeout the fence still passes, until the data nodes have heard of the failure.
            signal.throwIfAborted();
            return value;
          },
          options,
          [call(queue, checkRun, { id, token })],
        );
        return this.#workflow?.journal.busy(committing) ?? committing;
      },
    };
  }

  #complete(result: unknown): void {
    if (this.#hasEnded) return;
    let output: Uint8Array | null;
    try {
      output = this.#isCompensating ? null : this.#init.format.encodeResult(result, this.#id);
    } catch (cause) {
      // The work has been done, so another attempt would repeat it and then fail in the same way.
      const message = "the handler has succeeded, but its result cannot be stored";
      return this.#fail(new Error(message, { cause }), true);
    }
    this.#end();
    // The worker emits the event, once it knows whether the outcome was stored.
    this.#listener.report({ kind: "completed", id: this.#key, token: this.#token, output });
  }

  #timedOut(timeoutMs: number): void {
    const error = new MosaikError(
      "TIMEOUT",
      `the job ran for longer than its timeoutMs of ${timeoutMs} ms`,
    );
    this.#failAndAbort(error, false);
  }

  #failAndAbort(error: Error, isFinal: boolean): void {
    if (this.#hasEnded) return;
    this.#fail(error, isFinal);
    this.#abortHandler(error);
  }

  #fail(thrown: unknown, isFinal: boolean): void {
    if (!this.#end({ error: thrown })) return;
    const { client, queue } = this.#init;
    const { log, meter, random } = client.context;
    const { attempt, failures, postponements } = this.#assignment;
    const later = isFinal ? undefined : requestedPostponement(thrown, client.time().wallMs);
    if (later !== undefined && postponements < postponementsMax)
      return this.#postpone(thrown, later);
    // Even a job with a single attempt gets several tries to compensate, so that one timeout does
    // not leave its steps in effect.
    const attempts = Math.max(this.#settings.attempts ?? 0, retryDefaults.attempts);
    const settings = this.#isCompensating ? { ...this.#settings, attempts } : this.#settings;
    const backoffMs = isFinal ? undefined : retryDelayMs(settings, failures + 1, random);
    const retryInMs = backoffMs === undefined ? undefined : (later?.delayMs ?? backoffMs);
    // Compensations that have run to their end report their failures themselves.
    const isCutShort =
      this.#isCompensating &&
      retryInMs === undefined &&
      !this.#workflow?.steps.isStepFailure(thrown);
    const reported = isCutShort ? new Error(cutShortMessage, { cause: thrown }) : thrown;
    const error = describeFailure(reported);
    const blamed = retryInMs === undefined ? this.#workflow?.steps.blamedFor(thrown) : undefined;
    this.#listener.report({
      kind: "failed",
      id: this.#key,
      token: this.#token,
      error,
      retryInMs: retryInMs ?? null,
      pauseMs: later?.pausesQueue ? later.delayMs : undefined,
      ...(blamed !== undefined && { blamed }),
    });
    this.#listener.emit({ kind: "failed", id: this.#id, attempt, error: thrown, retryInMs });
    meter.counter(queueMetrics.failures, queue.name).add();
    const traceId = this.#span?.traceId;
    const facts = {
      queue: queue.name,
      id: this.#id,
      attempt,
      error: inspectable(thrown),
      ...(traceId !== undefined && { traceId }),
    };
    if (retryInMs === undefined && this.#hasStepsToUndo())
      log.warn("a job has failed for good, and will undo its steps", facts);
    else if (retryInMs === undefined) log.warn("a job has failed, and is a dead letter now", facts);
    else log.warn("a job has failed, and will be retried", { ...facts, retryInMs });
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
      ...later,
    });
    this.#listener.emit({
      kind: "postponed",
      id,
      attempt,
      error: thrown,
      retryInMs: later.delayMs,
    });
    const facts = { queue: queue.name, id, ...later, error: inspectable(thrown) };
    client.context.log.info("a job was postponed", facts);
  }

  #hasStepsToUndo(): boolean {
    const records = [...(this.#workflow?.journal.records().values() ?? [])];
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
