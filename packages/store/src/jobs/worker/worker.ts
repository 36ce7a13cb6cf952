import { condition, isMosaikError, MosaikError, WatchSource } from "@mosaik/primitives";
import {
  adoptWork,
  checkInteger,
  checkOptions,
  closeOnAbort,
  detached,
  onAbort,
  shortenNames,
  waitAtMost,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { ProblemReporter } from "@mosaik/transport";
import type { WaitOptions } from "../../client/client.ts";
import { currentCaller } from "../../client/run-scope.ts";
import { closeTimeoutMsDefault } from "../../config.ts";
import { call } from "../../engine/operation.ts";
import { closeInFlightMs, closeReleaseMs, closeReportsMs } from "../config.ts";
import { queueMetrics } from "../metrics.ts";
import { describeQueue, WorkerFull, WorkerStopped } from "../problems.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { WorkerState } from "../queue/operations/records/workers.ts";
import { registerWorker } from "../queue/operations/transitions/registering.ts";
import { orEndless } from "../queue/settings.ts";
import { logLeftovers } from "../workflow/signals.ts";
import { answeredEvent, isOutcome, unconfirmedEvent } from "./completion-events.ts";
import { Dispatcher } from "./dispatcher.ts";
import { reportRuns } from "./operations.ts";
import { PendingReports } from "./pending-reports.ts";
import { Registration } from "./registration.ts";
import { RegistrationHistory } from "./registration-history.ts";
import { RequestLoop } from "./request-loop.ts";
import { jobsToStopWorker } from "./shutdown-errors.ts";
import { StartDeadline } from "./start-deadline.ts";
import { StuckHandlers } from "./stuck-handlers.ts";
import type { CloseWorkerOptions, JobWorker, WorkerEvent } from "./worker-api.ts";
import { WorkerEvents } from "./worker-events.ts";
import type { RunInit, WorkerInit } from "./worker-init.ts";
import { WorkerLease } from "./worker-lease.ts";

/** A worker is `draining` while it starts nothing and its runs may finish, and `aborting` if they have not finished in time. */
type Phase = "working" | "draining" | "aborting" | "closed";

type Membership =
  | { readonly state: "unregistered" }
  /** It lasts until an attempt succeeds. */
  | { readonly state: "registering"; readonly latestAttempt: Promise<void> }
  | {
      readonly state: "registered";
      readonly registration: Registration;
      /** What the queue has stored about the worker, if that is known. */
      storedState: WorkerState | undefined;
    };

/**
 * A worker registers with its queue, sends it reports, and registers again if it loses its lease. The data nodes push
 * assignments to its {@link Registration}, its {@link Dispatcher} runs them, and their outcomes wait in
 * {@link PendingReports} for the next request.
 */
export class Worker<Value, EventValue = Value> implements JobWorker<EventValue> {
  readonly #init: WorkerInit<Value> & RunInit<Value>;
  readonly #dispatcher: Dispatcher<Value>;
  readonly #reports = new PendingReports();
  readonly #stuck: StuckHandlers;
  readonly #requests: RequestLoop;
  readonly #history: RegistrationHistory;
  readonly #startDeadline: StartDeadline;
  readonly #events: WorkerEvents<EventValue>;
  readonly #problems: ProblemReporter;
  /** The hooks through which the node and the `signal` option close the worker, and its place in the diagnostics. */
  readonly #closeHooks: Disposable[] = [];
  /** Changes whenever `close()` may be able to continue. */
  readonly #closeProgress = new WatchSource(0);
  #phase: Phase = "working";
  #membership: Membership = { state: "unregistered" };
  #closing: Promise<void> | undefined;
  /** True if a terminating node has closed the worker. The loops over its events must then not end. */
  #isTerminated = false;

  /** Creates a worker, which registers in the next turn of the event loop. */
  static start<Value, EventValue = Value>(init: WorkerInit<Value>): JobWorker<EventValue> {
    const worker = new Worker<Value, EventValue>(init);
    worker.#start();
    return worker;
  }

  private constructor(init: WorkerInit<Value>) {
    const { context } = init.client;
    const { clock, log, random } = context;
    const { leaseMs } = init;
    const queue = init.queue.name;
    const owned = adoptWork({
      name: `the worker of the queue "${queue}"`,
      hasOwnLease: true,
      signal: init.signal,
      close: (stopMs) => this.close({ timeoutMs: Math.max(stopMs, closeTimeoutMsDefault) }),
    });
    this.#init = { ...init, meter: context.meter.scope(), owned };
    this.#problems = context.diagnostics.problems();
    this.#events = new WorkerEvents(context, queue);
    this.#history = new RegistrationHistory(init.start);
    this.#startDeadline = new StartDeadline(clock, leaseMs, () =>
      log.warn(
        "jobs keep reaching this worker too late to start, so it returns them; raise leaseMs, lower concurrency, or check its link",
        { queue, leaseMs },
      ),
    );
    this.#stuck = new StuckHandlers({
      clock,
      log,
      queue,
      leaseMs,
      changed: () => (this.#phase === "closed" ? this.#freeKeysAfterClose() : this.#changed()),
    });
    this.#requests = new RequestLoop(clock, random, {
      next: () => this.#nextRequest(),
      failed: (error, failures) => this.#requestFailed(error, failures),
      changed: () => this.#changed(),
    });
    this.#dispatcher = new Dispatcher(this.#init, {
      worker: this,
      reports: this.#reports,
      stuck: this.#stuck,
      startDeadline: this.#startDeadline,
      isWorking: () => this.#phase === "working",
      brokenByShutdown: () => this.#stopForErrors(),
      isClosed: () => this.#phase === "closed",
      isCurrent: (registrationId) => this.#registration?.id === registrationId,
      emit: (event) => this.#events.emit(event),
      changed: () => this.#changed(),
    });
  }

  get running(): number {
    return this.#dispatcher.running;
  }

  get stuck(): number {
    return this.#dispatcher.stuck;
  }

  events(options?: WaitOptions): AsyncIterableIterator<WorkerEvent<EventValue>> {
    checkOptions("events()", options, waitOptions);
    return this.#events.read(options?.signal);
  }

  async close(options?: CloseWorkerOptions): Promise<void> {
    checkOptions("close()", options, { timeoutMs: true });
    const timeoutMs = orEndless(options?.timeoutMs ?? closeTimeoutMsDefault, queueLimits.timeoutMs);
    checkInteger("timeoutMs", timeoutMs, 0, queueLimits.timeoutMs);
    this.#init.owned?.closeCalled(options?.timeoutMs === undefined ? undefined : timeoutMs);
    this.#closing ??= this.#close(timeoutMs);
    // Closing waits for the handlers, so a handler that waited for it would deadlock.
    if (!this.#isCalledByHandler()) await this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #registration(): Registration | undefined {
    return this.#membership.state === "registered" ? this.#membership.registration : undefined;
  }

  #start(): void {
    const { client, queue, threads, signal } = this.#init;
    const { lifecycle, log } = client.context;
    this.#dispatcher.start();
    this.#requests.schedule();
    threads?.start(() => this.#changed());
    // With hot reloads, a handler may cause this call. It is detached, so that the node still waits for the worker.
    const finish = (withinMs: number): Promise<void> => {
      this.#isTerminated = lifecycle.isTerminating && this.#closing === undefined;
      return detached(() => this.close({ timeoutMs: Math.min(withinMs, queueLimits.timeoutMs) }));
    };
    this.#closeHooks.push(
      lifecycle.addWork(finish, `queue ${queue.name}`, () => this.#isCalledByHandler()),
      lifecycle.onCloseCall(() => {
        const scope = currentCaller()?.scope;
        if (scope?.worker === this) scope.hasClosedNode = true;
      }),
      closeOnAbort(signal, this, log),
      client.usage.addWorker(queue),
    );
  }

  #isCalledByHandler(): boolean {
    return currentCaller()?.scope.worker === this;
  }

  /** Is called after every change that the queue or a pending `close()` may have to learn of. */
  #changed(): void {
    if (this.#dispatcher.parkedLockHolders > 0 || this.#problems.has(WorkerFull))
      this.#updateFullProblem();
    this.#requests.schedule();
    if (this.#phase !== "working") this.#closeProgress.set(this.#closeProgress.value + 1);
  }

  /** The problem lasts until half of the runs have resumed, so that it does not come and go with each of them. */
  #updateFullProblem(): void {
    const { queue } = this.#init;
    const { parkedLockHolders } = this.#dispatcher;
    const { cachedHandlers } = queueLimits;
    if (parkedLockHolders <= cachedHandlers / 2 || this.#phase === "closed") {
      this.#problems.clear(WorkerFull);
    } else if (parkedLockHolders >= cachedHandlers) {
      const message =
        `a worker of the queue "${queue.name}" takes no new jobs while ${cachedHandlers} of its handlers hold locks and ` +
        "wait for the next attempt of a step; fix what those steps call, or start more workers";
      this.#problems.set(WorkerFull, { queue: queue.name }, message);
    }
  }

  /** Reports go before a new registration, so that a finished job is not assigned again. */
  #nextRequest(): Promise<void> | undefined {
    const [unreportedId] = this.#stuck.unreported;
    const registrationId = this.#reports.nextRegistrationId ?? unreportedId;
    if (registrationId !== undefined) return this.#report(registrationId);
    if (this.#registration !== undefined)
      return this.#hasNews() ? this.#report(this.#registration.id) : undefined;
    if (this.#phase !== "working") return undefined;
    const latestAttempt = this.#register();
    this.#membership = { state: "registering", latestAttempt };
    return latestAttempt;
  }

  #requestFailed(error: unknown, failures: number): void {
    const { client, queue } = this.#init;
    if (this.#phase === "closed" || isMosaikError(error, "CLOSED")) {
      this.#dispatcher.abortAll(error);
      return this.#end();
    }
    if (isMosaikError(error, "QUOTA_EXCEEDED", "ticket")) {
      // The quota may stay exhausted, so the jobs go to workers that can store their outcomes.
      this.#registration?.lease.lose(error.message, error);
      this.#discardReports(error);
    }
    if (failures > 1) return;
    const facts = { queue: queue.name, error };
    client.context.log.warn("a worker cannot use its queue, and keeps trying", facts);
  }

  async #register(): Promise<void> {
    const { client, queue, leaseMs, rules, concurrency } = this.#init;
    const { names, peer } = client.context;
    const { workerNameLength } = queueLimits;
    // A long name keeps its end, in which the hosts of a cloud differ.
    const [shortened = ""] = shortenNames([names.of(peer)], workerNameLength).values();
    const name = shortened.slice(0, workerNameLength).toWellFormed();
    const profile = { name, concurrency };
    const { isEmpty: isNew, groupStart: start } = this.#history;
    const state = this.#currentState();
    let answered = (_now: number): void => {};
    const { lease: granted, output } = await client.grant(
      { leaseMs, collection: queue, key: "", isExclusive: false },
      (id) => {
        // The request leaves only now, after the search for a data node.
        answered = this.#startDeadline.beginRequest();
        return call(queue, registerWorker, { lease: id, state, rules, isNew, start, profile });
      },
    );
    answered(output.now);
    const registrationId = output.worker;
    this.#history.add(registrationId, output.after);
    if (this.#phase === "closed") return granted.release();

    const lease = new WorkerLease(client, queue, granted, leaseMs);
    const registration = new Registration(client, queue, lease, registrationId, {
      ...this.#dispatcher.mailListener(registrationId),
      missed: () => {
        this.#setStoredState(undefined);
        this.#changed();
      },
    });
    registration.start();
    this.#membership = { state: "registered", registration, storedState: state };
    onAbort(lease.signal, (reason) => this.#leaseEnded(registration, reason));
    // A lease that is lost from the start counts as a failure, so that the next attempt comes after a backoff.
    lease.signal.throwIfAborted();
  }

  #leaseEnded({ id, isMoving }: Registration, reason: unknown): void {
    const { client, queue } = this.#init;
    this.#membership = { state: "unregistered" };
    // If these reports arrive before the lease ends in the queue, the jobs do not become dead letters.
    this.#dispatcher.giveBackUnstarted("reported");
    const abortedRuns = this.#dispatcher.abortAll(reason);
    // A lease is released only when the worker or its node closes, and a closed worker does not register again.
    if (isMosaikError(reason, "CLOSED") || this.#phase === "closed") return this.#end();
    // The queue holds the keys of all jobs that it has assigned, even of those that never arrived here.
    this.#stuck.markUnreported(id);
    if (!isMoving || abortedRuns > 0) {
      this.#events.emit({ kind: "lease-lost", reason });
      const facts = { queue: queue.name, abortedRuns, error: reason };
      client.context.log.warn("a worker has lost its lease, and will register again", facts);
    }
    this.#changed();
  }

  /** Sends the state of the worker, and one batch of the reports of a registration. */
  async #report(registrationId: number): Promise<void> {
    const { client, queue, meter } = this.#init;
    const batch = this.#reports.nextBatch(registrationId);
    const input = {
      worker: registrationId,
      state: this.#currentState(),
      started: batch.started,
      reports: batch.runs.map(({ report }) => report),
      steps: batch.steps.map(({ step }) => step),
      logs: [...batch.logs.values()],
      stopping: this.#stuck.toReport(registrationId),
      hasLeft: this.#hasLeft(registrationId),
      hasRetainedRuns: this.#dispatcher.retained.announce(),
    };
    // If the request fails, it may have been applied or not.
    this.#setStoredState(undefined);
    const answered = this.#startDeadline.beginRequest();
    const sentMs = client.context.clock.monotonic();
    const { isRegistered, now, receipts, refused, leftovers } = await client.run(
      call(queue, reportRuns, input),
      { isInternal: true },
    );
    answered(now);
    this.#dispatcher.pace.answered({
      dataNode: client.at(queue).dataNode,
      tookMs: client.context.clock.monotonic() - sentMs,
      completed: input.reports.filter(({ kind }) => kind === "completed").length,
    });

    if (input.hasLeft === this.#hasLeft(registrationId))
      this.#stuck.confirm(registrationId, input.stopping);
    for (const left of leftovers) {
      logLeftovers(client.context.log, queue.name, left);
      if (left.isDeadLetter) meter.counter(queueMetrics.failures, queue.name).add();
    }
    for (const pending of this.#reports.confirm(batch, receipts)) {
      const { token, kind } = pending.report;
      if (kind === "suspended" && refused.includes(token)) this.#dispatcher.dismiss(token);
      if (isOutcome(pending.report) && this.#events.hasReaders)
        this.#events.emit(answeredEvent(pending, refused.includes(token), leftovers));
    }
    if (this.#registration?.id !== registrationId) return;
    if (isRegistered) this.#setStoredState(input.state);
    else this.#registration.lease.lose("the queue no longer knows this worker");
  }

  #currentState(): WorkerState {
    const interrupted = this.#init.rules.interrupted ?? this.#history.storedRules?.interrupted;
    return this.#dispatcher.workerState(interrupted);
  }

  #setStoredState(state: WorkerState | undefined): void {
    if (this.#membership.state === "registered") this.#membership.storedState = state;
  }

  /** Whether the current registration needs a request, even if no run has anything to report. */
  #hasNews(): boolean {
    if (this.#membership.state !== "registered") return false;
    if (this.#reports.hasStarts || this.#dispatcher.retained.mustAnnounce) return true;
    const { storedState } = this.#membership;
    const { slots, trialSlots, isHanging, stuck, longStuck, receivedToken } = this.#currentState();
    return (
      storedState?.slots !== slots ||
      storedState.trialSlots !== trialSlots ||
      storedState.isHanging !== isHanging ||
      storedState.stuck !== stuck ||
      storedState.longStuck !== longStuck ||
      storedState.receivedToken !== receivedToken
    );
  }

  /** Whether all runs of a registration were aborted, and no more will start. */
  #hasLeft(registrationId: number): boolean {
    return this.#phase === "aborting" || this.#registration?.id !== registrationId;
  }

  #discardReports(cause?: unknown): void {
    for (const pending of this.#reports.discard())
      if (isOutcome(pending.report)) this.#events.emit(unconfirmedEvent(pending, cause));
  }

  #stopForErrors(): void {
    if (this.#phase !== "working") return;
    const { client, queue } = this.#init;
    this.#stopTakingJobs();
    if (client.context.lifecycle.isStopping) return;
    // Nobody may ever close this node, so the process could stay for good without taking jobs.
    const message =
      `a worker of the ${describeQueue(queue.name)} has stopped, because ${jobsToStopWorker} jobs in a row have thrown after ` +
      "a SIGTERM that was left to another listener, such as Playwright's: pass closeOnSignals: true, or await node.close() in a listener of your own";
    this.#problems.set(WorkerStopped, { queue: queue.name }, message);
  }

  #stopTakingJobs(): void {
    if (this.#phase === "working") this.#phase = "draining";
    this.#dispatcher.drain();
    this.#changed();
  }

  /** Lets the runs finish, stores their outcomes, and releases the lease. Each of the three has a time limit. */
  async #close(timeoutMs: number): Promise<void> {
    const { client, queue, threads, owned } = this.#init;
    const { clock, log } = client.context;
    owned?.closing();
    const endMs = clock.monotonic() + timeoutMs;
    this.#stopTakingJobs();
    const isIdle = (): boolean => !this.#dispatcher.holdsJobs;
    if (owned !== undefined) {
      const idle = Promise.resolve(condition(this.#closeProgress, isIdle));
      const expiredMs = await owned.drain(clock, timeoutMs, idle);
      if (expiredMs !== undefined) this.#abortUnfinished(expiredMs);
    } else if (!(await this.#until(timeoutMs, isIdle))) this.#abortUnfinished(timeoutMs);

    const { least, most } = closeReportsMs;
    const reportsMs = Math.min(Math.max(endMs - clock.monotonic(), least), most);
    const givingBack = this.#awaitAssignmentsInFlight(reportsMs);
    await this.#until(reportsMs, () => this.#hasReportedAll());
    const reportedMs = clock.monotonic();
    await givingBack;
    if (this.#reports.runCount > 0) {
      log.warn(
        "a worker has closed before its last outcomes were stored, so those jobs may run again",
        { queue: queue.name, jobs: this.#reports.runCount },
      );
    }

    const releaseMs = closeReleaseMs - Math.min(clock.monotonic() - reportedMs, closeInFlightMs);
    const releasing = this.#endLease();
    this.#end();
    await waitAtMost(clock, releaseMs, Promise.all([releasing, threads?.close()]));
  }

  /** Waits for a condition while the worker closes. Resolves to false if the time runs out. */
  #until(timeoutMs: number, holds: () => boolean): Promise<boolean> {
    const { clock } = this.#init.client.context;
    return waitAtMost(clock, timeoutMs, Promise.resolve(condition(this.#closeProgress, holds)));
  }

  #abortUnfinished(timeoutMs: number): void {
    const { client, queue } = this.#init;
    this.#dispatcher.giveBackUnstarted("all");
    // The other jobs need no reports, because the queue takes them back when the worker leaves.
    const jobs = this.#dispatcher.abortAll(
      new MosaikError("CLOSED", "the worker was closed before the job had finished"),
    );
    if (this.#phase === "draining") this.#phase = "aborting";
    if (this.#registration !== undefined) {
      this.#stuck.markUnreported(this.#registration.id);
      // A closing node releases all leases as soon as no write is pending, so this cannot wait for its turn.
      if (this.#requests.isSending) this.#reportLeaving(this.#registration.id);
    }
    this.#changed();
    client.context.log.warn(
      "a worker has closed before its jobs had finished, so their runs were aborted",
      { queue: queue.name, jobs, timeoutMs },
    );
  }

  /** An assignment that is still in flight counts as an aborted run, unless the worker stays to give it back. */
  #awaitAssignmentsInFlight(longestMs: number): Promise<boolean> {
    const { rateJobs = 0, keyRateJobs = 0 } = this.#history.storedRules ?? this.#init.rules;
    // With a rate limit, the worker waits longer for assignments in flight, because each would use up a start.
    const timeoutMs = rateJobs + keyRateJobs > 0 ? longestMs : closeInFlightMs;
    const mayGetMore = (): boolean =>
      this.#requests.isSending || this.#hasNews() || this.#registration?.isReading === true;
    return this.#until(timeoutMs, () => this.#hasReportedAll() && !mayGetMore());
  }

  #hasReportedAll(): boolean {
    if (this.#phase === "aborting" && this.#stuck.unreported.size > 0) return false;
    return this.#reports.isAllConfirmed && !this.#dispatcher.holdsJobs;
  }

  #endLease(): Promise<void> | undefined {
    switch (this.#membership.state) {
      case "unregistered":
        return undefined;
      case "registering":
        // An attempt that succeeds releases its own lease when it finds the worker closed.
        return this.#membership.latestAttempt.catch(() => {});
      case "registered": {
        const { id, lease } = this.#membership.registration;
        // A release frees the keys of all handlers that the queue has not been told of. A lost lease keeps them.
        if (!this.#hasReportedAll() && this.#stuck.toReport(id).length > 0) {
          this.#phase = "closed";
          lease.lose("its worker has closed before it could report its running handlers");
        }
        return lease.release();
      }
    }
  }

  /** Frees all resources, at the end of `close()` or because the node has closed. It may be called again. */
  #end(): void {
    const { meter, threads, onEnd, owned } = this.#init;
    this.#phase = "closed";
    owned?.closed();
    meter[Symbol.dispose]();
    for (const hook of this.#closeHooks) hook[Symbol.dispose]();
    onEnd?.();
    this.#problems.clear(WorkerStopped);
    this.#requests.close();
    this.#dispatcher.close();
    void threads?.close();
    this.#stuck.close();
    this.#discardReports();
    this.#freeKeysAfterClose();
    if (!this.#isTerminated) this.#events.close();
    this.#changed();
  }

  /** A closed worker tries only once to free the keys of its handlers. If that fails, they are free after a lease period. */
  #freeKeysAfterClose(): void {
    for (const registrationId of this.#stuck.takeUnreported()) this.#reportLeaving(registrationId);
  }

  /** Names the handlers that still run under a registration whose runs were all aborted. Nobody waits for the answer. */
  #reportLeaving(registrationId: number): void {
    const { client, queue } = this.#init;
    const report = call(queue, reportRuns, {
      worker: registrationId,
      state: this.#currentState(),
      started: [],
      reports: [],
      steps: [],
      stopping: this.#stuck.toReport(registrationId),
      hasLeft: true,
    });
    client.run(report, { isInternal: true }).catch(() => {});
  }
}
