import { condition, isMosaikError, MosaikError, type Timer, WatchSource } from "@mosaik/primitives";
import {
  backoffMs,
  checkInteger,
  checkOptions,
  closeOnAbort,
  detached,
  EventStream,
  inBatches,
  microtasks,
  OncePerTurn,
  onAbort,
  waitAtMost,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { ProblemReporter } from "@mosaik/transport";
import type { WaitOptions } from "../../../client/client.ts";
import { currentCaller } from "../../../client/run-scope.ts";
import { call } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import {
  closeInFlightMs,
  closeReleaseMs,
  closeReportsMs,
  closeTimeoutMsDefault,
  expectationMs,
  jobBatchBytes,
  latestRunWeight,
  prefetchMax,
  turnMs,
  workerBackoff,
  workerEventsMax,
  workerLeaseMsDefault,
  workerLeaseMsMax,
  workerLeaseMsMin,
} from "../config.ts";
import { queueMetrics } from "../metrics.ts";
import { WorkerFull } from "../problems.ts";
import { oneWrite } from "../queue/batches.ts";
import type { Report } from "../queue/operations/completing.ts";
import type { Start } from "../queue/operations/feed-record.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import {
  type JobAssignment,
  type JobDelivery,
  mustConfirmStart,
} from "../queue/operations/mailbox.ts";
import type { StatedRules } from "../queue/operations/queue-head.ts";
import type { StartedRun } from "../queue/operations/rate-limit.ts";
import { registerWorker } from "../queue/operations/registering.ts";
import { type BlockingRead, findBlockingJob } from "../queue/operations/stalls.ts";
import type { WorkerState } from "../queue/operations/workers.ts";
import { orEndless } from "../queue/settings.ts";
import type { ThreadPool } from "../thread/thread-pool.ts";
import type { StepChange, StepReceipt, StepReport } from "../workflow/operations/step-report.ts";
import { logLeftovers } from "../workflow/signals.ts";
import {
  answeredEvent,
  isOutcome,
  type PendingReport,
  unconfirmedEvent,
} from "./completion-events.ts";
import { DeclineLog } from "./decline-log.ts";
import { HandlerCache } from "./handler-cache.ts";
import { KeyBatches } from "./key-batches.ts";
import { deferredRuns, reportRuns } from "./operations.ts";
import { Prefetch } from "./prefetch.ts";
import { Registration } from "./registration.ts";
import { type JobRunListener, Run, type RunInit } from "./run.ts";
import type { RunLog } from "./run-log.ts";
import { StallWatch } from "./stall-watch.ts";
import { StartDeadline } from "./start-deadline.ts";
import type { CloseWorkerOptions, JobWorker, WorkerEvent, WorkOptions } from "./worker-api.ts";
import { WorkerLease } from "./worker-lease.ts";

/** The settings of a {@link Worker}. */
export interface WorkerInit<Value> extends Omit<RunInit<Value>, "meter"> {
  readonly rules: StatedRules;
  readonly concurrency: number;
  readonly leaseMs: number;
  /** Closes the worker when it aborts. */
  readonly signal: AbortSignal | undefined;
  /** The threads in which the handler runs, if it is a module. The worker starts and closes them. */
  readonly threads: ThreadPool | undefined;
  /** Set if the queue is a consumer group: where that begins if it is new. Such a worker prefetches events. */
  readonly start?: Start;
  /** Set if the queue is a consumer group: the most events of one key that the worker takes together. */
  readonly keyBatchSize?: number;
  /** Set if the queue has a backlog beside its jobs, as a consumer group has. */
  readonly findBlocking?: BlockingRead;
  /** Is called when the worker has closed. */
  readonly onEnd?: () => void;
}

/** Checks the options that all workers have, and fills in their defaults. @throws `RangeError`. */
export function readWorkOptions({
  concurrency = 1,
  leaseMs = workerLeaseMsDefault,
  signal,
}: WorkOptions): Pick<WorkerInit<unknown>, "concurrency" | "leaseMs" | "signal"> {
  checkInteger("concurrency", concurrency, 1, queueLimits.concurrency);
  checkInteger("leaseMs", leaseMs, workerLeaseMsMin, workerLeaseMsMax);
  return { concurrency, leaseMs, signal };
}

/** A job that the worker holds, and whose end it has not reported yet. */
interface HeldJob<Value> {
  readonly registration: Registration;
  readonly key: Key;
  readonly attempt: number;
  /** The latest time at which its handler may start. */
  readonly startBy: number;
  /** Whether the queue may have been told that its handler starts. */
  isConfirming?: boolean;
  /** Undefined until the handler starts. */
  run: Run<Value> | undefined;
  /** The parked run that is to continue, until it does. */
  parked: Run<Value> | undefined;
}

/** What a request says about the aborted runs under one number of the worker. */
interface Stops {
  readonly stopping: readonly number[];
  readonly hasLeft: boolean;
}

/** The function of a step that has timed out less than a lease period ago, and has not returned. */
interface OverdueStep {
  readonly worker: number;
  readonly token: number;
  readonly timer: Timer | undefined;
}

/** A report about a step that the data nodes have not confirmed. */
interface PendingStep {
  readonly worker: number;
  readonly step: StepReport;
  confirmed(receipt: StepReceipt): void;
}

/**
 * A worker. The data nodes push assignments to it, and it reports how each run has ended.
 *
 * 1. A handler starts only while the lease is held under which its job was assigned, and only soon after that.
 * 2. A handler keeps its slot until it returns. If it has outlived its run, it is stuck, and the worker asks for one job
 *    less. Each request names these handlers, so that they keep their keys. It also names the runs whose steps
 *    have timed out without returning. Those functions take no slot, or a step that hangs would block its own retry.
 * 3. One request is under way at a time. Reports that arise meanwhile share the next one, and are sent until they are
 *    confirmed; the queue counts each of them once.
 * 4. A parked handler has no slot. When its job wakes, it gets the next free slot before any new job does. If none
 *    comes soon, the handlers in the slots may be waiting for something that it holds, so it is unwound and its job
 *    given back. If it holds a lock, it continues without a slot instead.
 */
export class Worker<Value, EventValue = Value> implements JobWorker<EventValue> {
  readonly #init: WorkerInit<Value> & RunInit<Value>;
  readonly #held = new Map<number, HeldJob<Value>>();
  /** The tokens of the runs whose handlers have not returned. */
  readonly #handlers = new Set<number>();
  readonly #cache: HandlerCache<Value>;
  /** When a request last said that the cache has handlers in short sleeps. */
  #sleepersReportedMs = Number.NEGATIVE_INFINITY;
  /** Whether the queue has to hear that again, because one of those sleeps is about to end. */
  #isSleeperDue = false;
  /** Whether its last event needed a confirmation. Another worker may ask for that at any time. */
  #wasAskedToConfirm = false;
  /** Starts the jobs that have woken while all slots were taken, in the order of their assignments. */
  readonly #woken = new Set<{ readonly timer: Timer; start(): void }>();
  /**
   * For each stuck handler, the number under which its run was assigned, and the timer after which its token counts
   * among those that have been stuck for long.
   */
  readonly #stuck = new Map<number, { readonly worker: number; readonly timer: Timer }>();
  readonly #longStuck = new Set<number>();
  readonly #overdueSteps = new Set<OverdueStep>();
  /** The numbers under which the queue may hold keys for handlers that are gone, or has yet to hear of stuck handlers. */
  readonly #unreportedStops = new Set<number>();
  /** Whether the closing worker has aborted its last runs. */
  #hasGivenUp = false;
  /** The latest report of each run, by its token. */
  readonly #reports = new Map<number, PendingReport>();
  /** The reports about steps, in the order in which they have arisen. */
  readonly #steps = new Set<PendingStep>();
  /** The logs with lines that the data nodes have not confirmed, and the numbers under which their runs were assigned. */
  readonly #logs = new Map<RunLog, number>();
  /** The starts that have not been reported to the rate limiter yet. */
  readonly #started: StartedRun[] = [];
  readonly #prefetch: Prefetch | undefined;
  readonly #keyBatches: KeyBatches;
  readonly #startDeadline: StartDeadline;
  readonly #declineLog: DeclineLog;
  readonly #stallWatch: StallWatch;
  readonly #streams = new Set<EventStream<WorkerEvent<EventValue>>>();
  /** Changes whenever `close()` may be able to continue. */
  readonly #progress = new WatchSource(0);
  readonly #sending: OncePerTurn;
  /** Makes a closing node wait for this worker. */
  readonly #work: Disposable;
  readonly #aborting: Disposable;
  #registration: Registration | undefined;
  /** The latest attempt to register. */
  #joining: Promise<void> | undefined;
  /** What the queue is known to have stored about this worker; `undefined` if that has to be confirmed. */
  #confirmed: WorkerState | undefined;
  /** The average duration of recent handlers. A new worker assumes that its handlers are slow. */
  #averageRunMs = turnMs;
  /** The token of the latest assignment that has asked for a receipt. */
  #receivedToken = 0;
  readonly #problems: ProblemReporter;
  #hasJoined = false;
  /** The rules of the queue when this worker last registered. They include those that its definition omits. */
  #storedRules: StatedRules | null = null;
  /** Where its consumer group begins if that does not exist when the worker registers. */
  #groupStart: Start | undefined;
  #isBusy = false;
  #isTurnOfSteps = false;
  #failures = 0;
  #pause: Timer | undefined;
  #state: "working" | "stopping" | "closed" = "working";
  #closing: Promise<void> | undefined;

  constructor(init: WorkerInit<Value>) {
    const { clock, lifecycle } = init.client.context;
    this.#init = { ...init, meter: init.client.context.meter.scope() };
    this.#problems = init.client.context.diagnostics.problems();
    this.#groupStart = init.start;
    this.#startDeadline = new StartDeadline(clock, init.leaseMs, () =>
      init.client.context.log.warn(
        "jobs keep reaching this worker too late to start, so it returns them; raise leaseMs, lower concurrency, or check its link",
        { queue: init.queue.name, leaseMs: init.leaseMs },
      ),
    );
    this.#prefetch =
      init.start &&
      new Prefetch(clock, {
        isReady: () => this.#state !== "working" || this.#handlers.size < this.#slots,
        stalled: () => {
          this.#averageRunMs = turnMs;
        },
      });
    this.#keyBatches = new KeyBatches(clock, {
      holds: (token) => this.#held.has(token),
      giveBack: (token) => this.#giveBack(token),
    });
    this.#cache = new HandlerCache(clock, () => {
      this.#isSleeperDue ||= clock.monotonic() - this.#sleepersReportedMs > expectationMs.fresh;
      this.#changed();
    });
    this.#declineLog = new DeclineLog(init.client.context, init.queue.name);
    this.#stallWatch = new StallWatch(
      init.client,
      init.queue,
      this.#held,
      init.findBlocking ?? findBlockingJob,
    );
    this.#sending = new OncePerTurn(clock, () => void this.#send());
    this.#sending.schedule();
    init.threads?.start(() => this.#changed());
    this.#work = lifecycle.addWork(
      // With hot reloads, it may be a handler that has caused this, but the node has to wait all the same.
      (withinMs) =>
        detached(() => this.close({ timeoutMs: Math.min(withinMs, queueLimits.timeoutMs) })),
      `queue ${init.queue.name}`,
      () => this.#isCalledByHandler(),
    );
    this.#aborting = closeOnAbort(init.signal, this, init.client.context.log);
  }

  get running(): number {
    return this.#handlers.size;
  }

  get stuck(): number {
    let stuck = 0;
    for (const token of this.#handlers) if (!this.#held.has(token)) stuck++;
    return stuck;
  }

  /** How many handlers may run at the same time now. */
  get #slots(): number {
    return this.#init.threads?.slots ?? this.#init.concurrency;
  }

  /** Whether it confirms each start. It then takes no events in advance, because they would be confirmed without a slot. */
  get #failsIfInterrupted(): boolean {
    return (
      this.#wasAskedToConfirm ||
      (this.#init.rules.interrupted ?? this.#storedRules?.interrupted) === "fail"
    );
  }

  /** Whether each slot has a job whose start is confirmed, or is being confirmed. */
  get #isFullyConfirmed(): boolean {
    return [...this.#held.values()].filter((held) => held.isConfirming).length >= this.#slots;
  }

  events(options?: WaitOptions): AsyncIterableIterator<WorkerEvent<EventValue>> {
    checkOptions("events()", options, waitOptions);
    const events = new EventStream<WorkerEvent<EventValue>>({
      backlogMax: workerEventsMax,
      lagged: (missed) => ({ kind: "lagged", missed }),
      onEnd: (stream) => this.#streams.delete(stream),
      signal: options?.signal,
    });
    if (this.#state === "closed") events.end();
    if (!events.ended) this.#streams.add(events);
    return events;
  }

  async close(options?: CloseWorkerOptions): Promise<void> {
    checkOptions("close()", options, { timeoutMs: true });
    const timeoutMs = orEndless(options?.timeoutMs ?? closeTimeoutMsDefault, queueLimits.timeoutMs);
    checkInteger("timeoutMs", timeoutMs, 0, queueLimits.timeoutMs);
    this.#closing ??= this.#close(timeoutMs);
    // The closing waits for the handler, so the handler cannot wait for it.
    if (!this.#isCalledByHandler()) await this.#closing;
  }

  #isCalledByHandler(): boolean {
    return currentCaller()?.scope.worker === this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(timeoutMs: number): Promise<void> {
    const { clock, log } = this.#init.client.context;
    const queue = this.#init.queue.name;
    const endMs = clock.monotonic() + timeoutMs;
    const until = (ms: number, holds: () => boolean): Promise<boolean> =>
      waitAtMost(clock, ms, Promise.resolve(condition(this.#progress, holds)));
    if (this.#state === "working") this.#state = "stopping";
    for (const { run } of this.#held.values()) run?.leave();
    for (const run of this.#cache.parked()) run.leave();
    this.#cache.dropSleepers();
    this.#startWaiting();
    this.#changed();
    if (!(await until(timeoutMs, () => this.#held.size === 0))) {
      for (const [token, { run }] of this.#held) if (run === undefined) this.#giveBack(token);
      // The release of the lease tells the queue of the other jobs.
      const jobs = this.#abortAll(
        new MosaikError("CLOSED", "the worker was closed before the job had finished"),
      );
      this.#hasGivenUp = true;
      if (this.#registration !== undefined) this.#unreportedStops.add(this.#registration.number);
      this.#changed();
      log.warn("a worker has closed before its jobs had finished, so their runs were aborted", {
        queue,
        jobs,
        timeoutMs,
      });
    }
    const { least, most } = closeReportsMs;
    const reportsMs = Math.min(Math.max(endMs - clock.monotonic(), least), most);
    const { rateJobs = 0, keyRateJobs = 0 } = this.#storedRules ?? this.#init.rules;
    // An assignment that is still on its way counts as an aborted run, unless the worker stays to return it.
    const hasHeardAll = (): boolean =>
      !this.#isBusy &&
      (this.#registration === undefined || !(this.#hasNews() || this.#registration.isReading));
    const hasReportedAll = (): boolean =>
      this.#reports.size + this.#steps.size + this.#logs.size + this.#held.size === 0 &&
      !(this.#hasGivenUp && this.#unreportedStops.size > 0);
    // It stays for long only if such a run would count against a rate limit.
    const hearingMs = rateJobs + keyRateJobs > 0 ? reportsMs : closeInFlightMs;
    const hearing = until(hearingMs, () => hasReportedAll() && hasHeardAll());
    await until(reportsMs, hasReportedAll);
    const reportedMs = clock.monotonic();
    await hearing;
    const releaseMs = closeReleaseMs - Math.min(clock.monotonic() - reportedMs, closeInFlightMs);
    if (this.#reports.size > 0) {
      const jobs = this.#reports.size;
      log.warn(
        "a worker has closed before its last outcomes were stored, so those jobs may run again",
        { queue, jobs },
      );
    }
    // A registration that is under way may be given jobs. It releases its lease when it finds the worker closed.
    const releasing = this.#registration?.lease.release() ?? this.#joining?.catch(() => {});
    this.#end();
    await waitAtMost(clock, releaseMs, Promise.all([releasing, this.#init.threads?.close()]));
  }

  #end(): void {
    this.#state = "closed";
    this.#init.meter[Symbol.dispose]();
    this.#work[Symbol.dispose]();
    this.#aborting[Symbol.dispose]();
    this.#init.onEnd?.();
    this.#pause?.cancel();
    this.#stallWatch.close();
    void this.#init.threads?.close();
    for (const { timer } of this.#stuck.values()) timer.cancel();
    for (const { timer } of this.#overdueSteps) timer?.cancel();
    this.#dropReports();
    this.#reportLastStops();
    for (const stream of [...this.#streams]) stream.end();
    this.#changed();
  }

  /** Gives up all reports that the data nodes have not confirmed. */
  #dropReports(cause?: unknown): void {
    for (const pending of this.#reports.values())
      if (isOutcome(pending.report)) this.#emit(unconfirmedEvent(pending, cause));
    this.#reports.clear();
    this.#steps.clear();
    this.#logs.clear();
  }

  #changed(): void {
    if (this.#cache.lockHolders > 0 || this.#problems.has(WorkerFull)) this.#reportIfFull();
    this.#sending.schedule();
    if (this.#state !== "working") this.#progress.set(this.#progress.value + 1);
  }

  /** The problem lasts until half of the handlers have gone on, so that it does not come and go with each of them. */
  #reportIfFull(): void {
    const { queue } = this.#init;
    const { cachedHandlers } = queueLimits;
    if (this.#cache.lockHolders <= cachedHandlers / 2 || this.#state === "closed") {
      this.#problems.clear(WorkerFull);
    } else if (this.#cache.lockHolders >= cachedHandlers) {
      const message =
        `a worker of the queue "${queue.name}" takes no new jobs while ${cachedHandlers} of its handlers hold locks and ` +
        "wait for the next attempt of a step; fix what those steps call, or start more workers";
      this.#problems.set(WorkerFull, { queue: queue.name }, message);
    }
  }

  #emit(event: WorkerEvent): void {
    if (event.kind === "declined") this.#declineLog.note(event.id, event.reason);
    for (const stream of this.#streams) stream.push(event as WorkerEvent<EventValue>); // its value is from `format.eventValue`
  }

  #ownState(): WorkerState {
    const { stuck } = this;
    const takesJobs =
      this.#state === "working" && this.#cache.lockHolders < queueLimits.cachedHandlers;
    const runsInTurn = Math.max(1, Math.floor(turnMs / Math.max(this.#averageRunMs, 0.001)));
    const free = takesJobs ? Math.max(0, this.#slots - stuck) : 0;
    const ahead =
      this.#prefetch && !this.#failsIfInterrupted
        ? Math.min(free * (runsInTurn - 1), prefetchMax)
        : 0;
    const slots = Math.min(free + ahead, queueLimits.concurrency);
    const turnJobs = Math.min(runsInTurn, Math.max(slots, this.#init.concurrency));
    const longStuck = this.#longStuck.size;
    return {
      slots,
      stuck,
      longStuck,
      startWithinMs: this.#startDeadline.withinMs,
      turnJobs,
      keyBatchSize: this.#failsIfInterrupted ? 1 : this.#init.keyBatchSize,
      receivedToken: this.#receivedToken,
    };
  }

  #hasNews(): boolean {
    const { slots, stuck, longStuck } = this.#ownState();
    return (
      this.#started.length > 0 ||
      this.#isSleeperDue ||
      this.#confirmed?.slots !== slots ||
      this.#confirmed.stuck !== stuck ||
      this.#confirmed.longStuck !== longStuck ||
      this.#confirmed.receivedToken !== this.#receivedToken
    );
  }

  /** Makes the next request, if one is needed. Reports go first, so that a finished job is not assigned again. */
  async #send(): Promise<void> {
    if (this.#isBusy || this.#pause !== undefined || this.#state === "closed") return;
    const registration = this.#registration;
    const [firstReport] = this.#reports.values();
    const [firstStep] = this.#steps;
    const [workerOfFirstLog] = this.#logs.values();
    const [workerOfFirstStop] = this.#unreportedStops;
    const reporter =
      firstReport?.worker ?? firstStep?.worker ?? workerOfFirstLog ?? workerOfFirstStop;
    let request: Promise<void>;
    if (reporter !== undefined) request = this.#report(reporter);
    else if (registration === undefined && this.#state === "working") {
      request = this.#join();
      this.#joining = request;
    } else if (registration !== undefined && this.#hasNews())
      request = this.#report(registration.number);
    else return;
    this.#isBusy = true;
    try {
      await request;
      this.#failures = 0;
    } catch (error) {
      this.#failed(error);
    }
    this.#isBusy = false;
    this.#changed();
  }

  #failed(error: unknown): void {
    if (this.#state === "closed" || isMosaikError(error, "CLOSED")) {
      this.#abortAll(error);
      return this.#end();
    }
    const { clock, log, random } = this.#init.client.context;
    const facts = { queue: this.#init.queue.name, error };
    if (isMosaikError(error, "QUOTA_EXCEEDED", "ticket")) {
      // Room may never come, so the jobs go to workers that can store their outcomes.
      this.#registration?.lease.lose(error.message, error);
      this.#dropReports(error);
    }
    if (this.#failures++ === 0) log.warn("a worker cannot use its queue, and keeps trying", facts);
    this.#pause = clock.after(backoffMs(workerBackoff, this.#failures, random), () => {
      this.#pause = undefined;
      this.#changed();
    });
  }

  async #join(): Promise<void> {
    const { client, queue, leaseMs, rules, concurrency } = this.#init;
    const start = this.#groupStart;
    const { names, peer } = client.context;
    const name = names.of(peer).slice(0, queueLimits.workerNameLength).toWellFormed();
    const profile = { name, concurrency };
    const state = this.#ownState();
    let answered = (_now: number): void => {};
    const { lease: granted, output } = await client.grant(
      { leaseMs, collection: queue, key: "", isExclusive: false },
      (id) => {
        // The request leaves only now, after the search for a data node.
        answered = this.#startDeadline.beginRequest();
        const isNew = !this.#hasJoined;
        return call(queue, registerWorker, { lease: id, state, rules, isNew, start, profile });
      },
    );
    answered(output.now);
    this.#hasJoined = true;
    this.#storedRules = output.after;
    // A restore can take the group away. It must then not skip what is appended until this worker is back.
    if (start?.kind === "latest") this.#groupStart = { kind: "version", version: output.worker };
    if (this.#state === "closed") return granted.release();
    const lease = new WorkerLease(client, queue, granted, leaseMs);
    const listener = this.#runListener(output.worker);
    const registration: Registration = new Registration(client, queue, lease, output.worker, {
      delivered: (delivery) => this.#receive(registration, delivery, listener),
      revoked: (token, reason) => {
        const { run, parked } = this.#held.get(token) ?? {};
        parked?.abort(reason);
        this.#giveBack(token);
        run?.abort(reason);
      },
      dismissed: (token) => {
        this.#unpark(token)?.abort(dismissal());
        // Any report about the run deletes the notice.
        const dropped = {
          id: "",
          token,
          sequence: 0,
          isParked: false,
          holdsLock: false,
          wakeInMs: null,
        };
        listener.suspended(undefined, { kind: "suspended", ...dropped }, "wait");
      },
      touched: (token) => this.#held.get(token)?.run?.refresh(),
      missed: () => {
        this.#confirmed = undefined;
        this.#changed();
      },
    });
    this.#registration = registration;
    this.#confirmed = state;
    onAbort(lease.signal, (reason) => this.#leaseEnded(reason));
    // A lease that is lost from the start counts as a failure, so that the next attempt comes after a pause.
    lease.signal.throwIfAborted();
  }

  #leaseEnded(reason: unknown): void {
    const isMoving = this.#registration?.isMoving;
    const worker = this.#registration?.number;
    this.#registration = undefined;
    // If these reports arrive before the lease ends in the queue, the jobs do not become dead letters.
    for (const [token, { isConfirming, run }] of this.#held)
      if (isConfirming && run === undefined) this.#giveBack(token);
    const abortedRuns = this.#abortAll(reason);
    // A lease is released only when the worker or its node closes.
    if (isMosaikError(reason, "CLOSED")) return this.#end();
    // The queue holds the keys of all jobs that it has assigned, even of those that never arrived here.
    if (worker !== undefined) this.#unreportedStops.add(worker);
    if (isMoving && abortedRuns === 0) return this.#changed();
    this.#emit({ kind: "lease-lost", reason });
    this.#init.client.context.log.warn("a worker has lost its lease, and will register again", {
      queue: this.#init.queue.name,
      abortedRuns,
      error: reason,
    });
    this.#changed();
  }

  /** Gives up all jobs without a report, and returns their number. */
  #abortAll(reason: unknown): number {
    const held = [...this.#held.values()];
    const parked = this.#cache.parked();
    this.#held.clear();
    this.#cache.clear();
    for (const { timer } of this.#woken) timer.cancel();
    this.#woken.clear();
    this.#prefetch?.clear();
    this.#keyBatches.clear();
    for (const { run, parked } of held) (run ?? parked)?.abort(reason);
    for (const run of parked) run.abort(reason);
    return held.length;
  }

  async #report(worker: number): Promise<void> {
    const { client, queue } = this.#init;
    const ownLogs = [...this.#logs.keys()].filter((log) => this.#logs.get(log) === worker);
    const [logBatch = []] = inBatches(
      ownLogs,
      oneWrite((log) => log.bytes + log.id.length),
    );
    const logs = new Map(logBatch.map((log) => [log, log.report()]));
    // A run that has ended can store nothing, so its report must not overtake its lines.
    const behindLines = new Set(ownLogs.slice(logBatch.length).map(({ token }) => token));
    const own = [...this.#reports.values()].filter(
      (pending) => pending.worker === worker && !behindLines.has(pending.report.token),
    );
    const ownSteps = [...this.#steps].filter((pending) => pending.worker === worker);
    let [batch = []] = inBatches(
      own,
      oneWrite(({ report }) => bytesOf(report)),
    );
    let [stepBatch = []] = inBatches(
      ownSteps,
      oneWrite(({ step }) => bytesOfStep(step)),
    );
    // The largest job result and the largest step result do not fit into one write together, so
    // large results take turns.
    if (batch[0] && stepBatch[0] && bytesOfStep(stepBatch[0].step) > jobBatchBytes) {
      this.#isTurnOfSteps = !this.#isTurnOfSteps;
      if (this.#isTurnOfSteps) batch = [];
      else stepBatch = [];
    }
    const reports = batch.map(({ report }) => report);
    const steps = stepBatch.map(({ step }) => step);
    // These are sent only once. If they get lost, the rate limit assumes the latest possible starts.
    const started = this.#started.splice(0, queueLimits.batchJobs);
    const answered = this.#startDeadline.beginRequest();
    const state = this.#ownState();
    this.#confirmed = undefined;
    for (const pending of batch) pending.sends++;
    const stops = this.#stopsOf(worker);
    const { hasRetainedRuns } = this.#cache;
    if (hasRetainedRuns) this.#sleepersReportedMs = client.context.clock.monotonic();
    this.#isSleeperDue = false;
    const input = {
      worker,
      state,
      started,
      hasRetainedRuns,
      reports,
      steps,
      logs: [...logs.values()],
      ...stops,
    };
    const { isRegistered, now, receipts, refused, leftovers } = await client.run(
      call(queue, reportRuns, input),
      { isInternal: true },
    );
    answered(now);
    if (this.#unreportedStops.has(worker) && areSameStops(stops, this.#stopsOf(worker)))
      this.#unreportedStops.delete(worker);
    for (const left of leftovers) {
      logLeftovers(client.context.log, queue.name, left);
      if (left.isDeadLetter) this.#init.meter.counter(queueMetrics.failures, queue.name).add();
    }
    for (const [log, report] of logs) {
      log.confirm(report);
      // A log that has grown meanwhile goes to the end of the line, so that it keeps no other log waiting.
      if (this.#logs.delete(log) && log.bytes > 0) this.#logs.set(log, worker);
    }
    for (const [at, receipt] of receipts.entries()) {
      const pending = stepBatch[at];
      if (receipt !== null && pending !== undefined && this.#steps.delete(pending))
        pending.confirmed(receipt);
    }
    const deferred = deferredRuns(steps, receipts);
    for (const pending of batch) {
      const { token, kind } = pending.report;
      if (this.#reports.get(token) !== pending || deferred.has(token)) continue;
      this.#reports.delete(token);
      if (kind === "suspended" && refused.includes(token)) this.#unpark(token)?.abort(dismissal());
      if (isOutcome(pending.report) && this.#streams.size > 0)
        this.#emit(answeredEvent(pending, refused.includes(token), leftovers));
    }
    if (this.#registration?.number !== worker) return;
    if (isRegistered) this.#confirmed = state;
    else this.#registration.lease.lose("the queue no longer knows this worker");
  }

  #stopsOf(worker: number): Stops {
    const stopping: number[] = [];
    for (const [token, stuck] of this.#stuck) if (stuck.worker === worker) stopping.push(token);
    for (const step of this.#overdueSteps) {
      // A request has no room for more, so the keys of any further steps are not held.
      if (step.worker === worker && stopping.length < queueLimits.concurrency)
        stopping.push(step.token);
    }
    return { stopping, hasLeft: this.#hasGivenUp || this.#registration?.number !== worker };
  }

  /** A closed worker tries only once to free the keys of its handlers. If that fails, they are free after a lease period. */
  #reportLastStops(): void {
    const { client, queue } = this.#init;
    for (const worker of this.#unreportedStops) {
      const nothing = { worker, state: this.#ownState(), started: [], reports: [], steps: [] };
      const { stopping } = this.#stopsOf(worker);
      const report = call(queue, reportRuns, { ...nothing, stopping, hasLeft: true });
      client.run(report, { isInternal: true }).catch(() => {});
    }
    this.#unreportedStops.clear();
  }

  #receive(
    registration: Registration,
    delivery: JobDelivery,
    listener: JobRunListener<Value>,
  ): void {
    const { assignments, startBy, awaitedToken } = delivery;
    for (const { id, token, attempt, continues } of assignments) {
      const parked = continues === 0 ? undefined : this.#unpark(continues);
      parked?.markWoken();
      this.#held.set(token, { registration, key: id, attempt, startBy, run: undefined, parked });
      if (token !== awaitedToken) continue;
      this.#receivedToken = token;
      this.#changed();
    }
    // A change in the same batch may revoke an assignment, so the handlers start after the whole batch.
    microtasks.soon(() => {
      for (const assignment of assignments) {
        const { id, token, leaseMs, settings } = assignment;
        this.#wasAskedToConfirm = this.#prefetch !== undefined && mustConfirmStart(settings);
        const start = (): void => {
          const held = mustConfirmStart(settings) ? this.#held.get(token) : undefined;
          // A closing worker only gives the job back.
          if (held === undefined || this.#state !== "working")
            return this.#start(assignment, delivery, listener);
          if (!registration.lease.isHeld) return;
          if (this.#prefetch && this.#isFullyConfirmed) return this.#giveBack(token);
          held.isConfirming = true;
          listener.step({ id, token, change: undefined }, ({ outcome }) => {
            if (outcome === "stale") this.#giveBack(token);
            else microtasks.soon(() => this.#start(assignment, delivery, listener));
          });
        };
        const startInTurn = (): void => (this.#prefetch ? this.#prefetch.add(start) : start());
        const followsInBatch = (settings?.event?.batch ?? token) < token;
        if (followsInBatch) this.#keyBatches.add(token, startInTurn);
        else if (leaseMs <= this.#init.leaseMs) startInTurn();
        else if (this.#held.has(token))
          void registration.lease.extend(token, leaseMs).then(startInTurn);
      }
    });
  }

  #start(
    assignment: JobAssignment,
    delivery: JobDelivery,
    listener: JobRunListener<Value>,
    waited?: "for a slot" | "in vain",
  ): void {
    const { token } = assignment;
    const held = this.#held.get(token);
    // The lease and the deadline are checked for each job, because the handler before it may have blocked the process.
    if (held === undefined || !held.registration.lease.isHeld) return;
    const isWorking = this.#state === "working";
    const hasSlot =
      this.#handlers.size < this.#slots ||
      (waited === "in vain" && held.parked?.holdsLock === true);
    // The queue sends a parked job even if there is no slot. Only a rate limit cares how long it then waits for one.
    const isInTime =
      (waited !== undefined && (!assignment.isRateLimited || held.parked?.holdsLock === true)) ||
      this.#startDeadline.allows(delivery);
    if (isWorking && isInTime && !hasSlot && held.parked !== undefined && waited === undefined) {
      const startAfter = (wait: "for a slot" | "in vain"): void => {
        woken.timer.cancel();
        this.#woken.delete(woken);
        this.#start(assignment, delivery, listener, wait);
      };
      const { clock } = this.#init.client.context;
      const timer = clock.after(queueLimits.slotWaitMs, () => startAfter("in vain"));
      const woken = { timer, start: () => startAfter("for a slot") };
      return void this.#woken.add(woken);
    }
    if (!isWorking || !isInTime || !hasSlot) return this.#giveBack(token);
    const kept = held.parked ?? this.#cache.takeSleeper(assignment.continues);
    const run = kept ?? new Run(this.#init, listener, assignment);
    held.parked = undefined;
    held.run = run;
    const read = kept === undefined ? run.read(held.startBy) : "is kept";
    if (read === undefined) return;
    if (assignment.isRateLimited) {
      this.#started.push([token, held.startBy]);
      this.#changed();
    }
    this.#handlers.add(token);
    if (read === "is kept") run.resume(assignment);
    else void run.execute(read.value);
  }

  #startWaiting(): void {
    this.#prefetch?.advance();
    for (const woken of this.#woken) {
      if (this.#state === "working" && this.#handlers.size >= this.#slots) return;
      woken.start();
    }
  }

  #unpark(token: number): Run<Value> | undefined {
    const run = this.#cache.unpark(token);
    if (run !== undefined) this.#changed();
    return run;
  }

  /** The listener of all runs under one registration. */
  #runListener(worker: number): JobRunListener<Value> {
    return {
      worker: this,
      mayPark: (pause) =>
        this.#state === "working" &&
        this.#registration?.number === worker &&
        (pause !== "linger" || this.#cache.hasRoomToLinger),
      keepSleeper: (...sleeper) => this.#cache.keepSleeper(...sleeper),
      suspended: (run, report, pause) => {
        const { token, isParked } = report;
        this.#held.get(token)?.registration.lease.forget(token);
        this.#held.delete(token);
        this.#unpark(token);
        this.#cache.takeSleeper(token);
        if (this.#state === "closed") return;
        this.#reports.set(token, { worker, report, attempt: 0, sends: 0 });
        // This may hand the same run back, and that report has to be the later one.
        if (run !== undefined && isParked) this.#cache.park(token, run, pause);
        this.#changed();
      },
      report: (report, thrown) => this.#addReport(report, thrown),
      step: (step, confirmed) => {
        if (step.change !== undefined) this.#stallWatch.progressed(step.token);
        this.#steps.add({ worker, step, confirmed });
        this.#changed();
      },
      logged: (log) => {
        this.#logs.set(log, worker);
        this.#changed();
      },
      emit: (event) => this.#emit(event),
      outlived: (token, id) => this.#watchStuck(worker, token, id),
      stepTimedOut: (token, id, step, returned) =>
        this.#watchStep(worker, token, { id, step }, returned),
      returned: (token, tookMs) => {
        this.#averageRunMs += latestRunWeight * (tookMs - this.#averageRunMs);
        this.#handlers.delete(token);
        if (this.#stuck.size > 0) this.#forgetStuck(token);
        if (this.#woken.size > 0 || this.#prefetch) microtasks.soon(() => this.#startWaiting());
        this.#changed();
      },
    };
  }

  /** Each handler has its own timer, because many handlers that are slow to stop may overlap without any being stuck for long. */
  #watchStuck(worker: number, token: number, id: string): void {
    if (this.#state === "closed" || !this.#handlers.has(token)) return;
    const { client, queue, leaseMs } = this.#init;
    const timer = client.context.clock.after(leaseMs, () => {
      const message =
        "a handler has not returned one lease period after its signal aborted. It can no longer commit with its run, " +
        "but other runs of its job or its key may now overlap with it; pass run.signal to what it waits for";
      client.context.log.warn(message, { queue: queue.name, id, leaseMs });
      this.#longStuck.add(token);
      this.#changed();
    });
    this.#stuck.set(token, { worker, timer });
  }

  #forgetStuck(token: number): void {
    const stuck = this.#stuck.get(token);
    if (stuck === undefined) return;
    stuck.timer.cancel();
    this.#stuck.delete(token);
    this.#longStuck.delete(token);
    this.#unreportedStops.add(stuck.worker);
    if (this.#state === "closed") this.#reportLastStops();
  }

  /** Names a run as stopping until the function of its step returns, so that it keeps its key when it ends or sleeps. */
  #watchStep(
    worker: number,
    token: number,
    facts: { readonly id: string; readonly step: string },
    returned: Promise<void>,
  ): void {
    const { client, queue, leaseMs } = this.#init;
    const forget = (): void => {
      if (!this.#overdueSteps.delete(overdue)) return;
      timer?.cancel();
      this.#unreportedStops.add(worker);
      if (this.#state === "closed") this.#reportLastStops();
      else this.#changed();
    };
    const giveUp = (): void => {
      const message =
        "a step has not returned one lease period after its timeout. It can no longer commit with its run, but its " +
        "next attempt or other jobs of its key may now overlap with it; pass step.signal to what it waits for";
      client.context.log.warn(message, { queue: queue.name, ...facts, leaseMs });
      forget();
    };
    const timer =
      this.#state === "closed" ? undefined : client.context.clock.after(leaseMs, giveUp);
    const overdue = { worker, token, timer };
    this.#overdueSteps.add(overdue);
    void returned.then(forget);
  }

  #giveBack(token: number): void {
    const held = this.#held.get(token);
    if (held === undefined) return;
    held.parked?.abort(
      new MosaikError("CLOSED", "the job was given back, and another run will continue it"),
    );
    this.#addReport({ kind: "returned", id: held.key, token, startBy: held.startBy });
  }

  /** Queues a report about a job that the worker holds. Every report but progress gives the job up. */
  #addReport(report: Report, thrown?: unknown): void {
    const held = this.#held.get(report.token);
    if (held === undefined) return;
    const value = held.run?.eventValue;
    if (report.kind === "progress") this.#stallWatch.progressed(report.token);
    else {
      this.#held.delete(report.token);
      // The tables that a `Map` has outgrown keep their entries until a full collection, and a run is large.
      held.run = undefined;
      held.registration.lease.forget(report.token);
    }
    // A new report goes to the end of the line. Frequent progress would otherwise keep every result from being sent.
    this.#reports.delete(report.token);
    const { registration, attempt } = held;
    const worker = registration.number;
    this.#reports.set(report.token, { worker, report, attempt, value, thrown, sends: 0 });
    if (report.kind !== "progress")
      this.#keyBatches.ended(report.token, report.kind === "completed");
    this.#changed();
  }
}

function areSameStops(a: Stops, b: Stops): boolean {
  return a.hasLeft === b.hasLeft && a.stopping.join() === b.stopping.join();
}

function dismissal(): MosaikError {
  return new MosaikError("JOB_CANCELLED", "the job has ended, or has gone on without this run");
}

function bytesOfStep({ id, change }: StepReport): number {
  const fields: Partial<StepChange> | undefined = change;
  const { name = "", error = "", output, signals = [] } = fields ?? {};
  return (
    2 * (id.length + name.length) +
    3 * (error.length + signals.join("").length) +
    (output?.length ?? 0)
  );
}

function bytesOf(report: Report): number {
  const common = 2 * report.id.length + (report.progress?.value.length ?? 0);
  // A character takes up to three bytes in UTF-8.
  if ("error" in report) return common + 3 * report.error.length;
  if (report.kind === "declined") return common + 3 * report.reason.length;
  return common + ("output" in report ? (report.output?.byteLength ?? 0) : 0);
}
