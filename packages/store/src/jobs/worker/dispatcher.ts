import { MosaikError } from "@mosaik/primitives";
import { microtasks } from "@mosaik/primitives/internal";
import { queueLimits } from "../queue/operations/limits.ts";
import { findBlockingJob } from "../queue/operations/reads/stalls.ts";
import {
  type JobAssignment,
  type JobDelivery,
  mustConfirmStart,
} from "../queue/operations/records/mailbox.ts";
import type { StatedRules } from "../queue/operations/records/queue-head.ts";
import type { WorkerState } from "../queue/operations/records/workers.ts";
import type { Report } from "../queue/operations/transitions/completing.ts";
import { HeldJob } from "./held-job.ts";
import { KeyBatches } from "./key-batches.ts";
import { Pace } from "./pace.ts";
import { ParkedRuns } from "./parked-runs.ts";
import type { PendingReports } from "./pending-reports.ts";
import { Prefetch } from "./prefetch.ts";
import type { Registration, RegistrationListener } from "./registration.ts";
import { RetainedRuns } from "./retained-runs.ts";
import { type JobRunListener, type Parking, Run, type SuspensionReport } from "./run.ts";
import { ShutdownErrors } from "./shutdown-errors.ts";
import { SlotQueue, type SlotWaitEnd } from "./slot-queue.ts";
import { StallWatch } from "./stall-watch.ts";
import type { StartDeadline } from "./start-deadline.ts";
import type { StuckHandlers } from "./stuck-handlers.ts";
import type { WorkerEvent } from "./worker-api.ts";
import { WorkerCircuit } from "./worker-circuit.ts";
import type { RunInit, WorkerInit } from "./worker-init.ts";

/** What a {@link Dispatcher} needs of its worker. */
interface DispatcherHost {
  /** Identifies the worker to code that its handlers call. */
  readonly worker: object;
  readonly reports: PendingReports;
  readonly stuck: StuckHandlers;
  readonly startDeadline: StartDeadline;
  /** False once the worker has begun to close, or has stopped taking jobs. */
  isWorking(): boolean;
  /** A shutdown appears to have broken the worker, which has to stop taking jobs. */
  brokenByShutdown(): void;
  isClosed(): boolean;
  isCurrent(registrationId: number): boolean;
  emit(event: WorkerEvent): void;
  /** There may be something new to tell the queue. */
  changed(): void;
}

/** An assignment on its way to a slot. */
interface Arrival<Value> {
  readonly assignment: JobAssignment;
  readonly delivery: JobDelivery;
  readonly listener: JobRunListener<Value>;
}

/**
 * Gives the slots of a worker to the jobs that are assigned to it, and collects what their runs report.
 *
 * 1. A handler starts only soon after its job was assigned, and only while the lease of that registration is held.
 * 2. A handler keeps its slot until it returns. If it has outlived its run, it is stuck, and the worker asks for one job
 *    less. The function of a step that has timed out takes no slot, or a step that hangs would block its own retry.
 * 3. A parked run has no slot. When its job wakes, it gets the next free slot before any new job does. If none comes
 *    soon, the handlers in the slots may be waiting for something that it holds, so it is handed over. If it holds a
 *    lock, it resumes without a slot instead.
 * 4. A parked run is handed over when its job wakes if the queue prefers another worker, unless the run must stay.
 */
export class Dispatcher<Value> {
  readonly #init: WorkerInit<Value> & RunInit<Value>;
  readonly #host: DispatcherHost;
  /** The jobs by the tokens of their assignments. */
  readonly #held = new Map<number, HeldJob<Value>>();
  /** The tokens of the runs whose handlers have slots. */
  readonly #handlers = new Set<number>();
  readonly #parked = new ParkedRuns<Run<Value>>();
  readonly #retained: RetainedRuns<Run<Value>>;
  readonly #slotQueue: SlotQueue;
  /** Only the workers of consumer groups prefetch. */
  readonly #prefetch: Prefetch | undefined;
  readonly #keyBatches: KeyBatches;
  readonly #pace = new Pace();
  readonly #stallWatch: StallWatch;
  readonly #circuit: WorkerCircuit;
  readonly #shutdownErrors: ShutdownErrors;
  /** Whether the start of the latest event had to be confirmed. Another worker can change that rule at any time. */
  #wasAskedToConfirm = false;
  /** The token of the latest assignment that has asked for a receipt. */
  #receivedToken = 0;

  constructor(init: WorkerInit<Value> & RunInit<Value>, host: DispatcherHost) {
    const { client, queue, findBlocking = findBlockingJob } = init;
    const { clock, lifecycle } = client.context;
    // A closing worker needs no slot to give a job back.
    const isReady = (): boolean => !host.isWorking() || this.#hasFreeSlot;
    this.#init = init;
    this.#host = host;
    this.#retained = new RetainedRuns(clock, () => host.changed());
    this.#slotQueue = new SlotQueue(clock, isReady);
    this.#prefetch =
      init.start && new Prefetch(clock, { isReady, stalled: () => this.#pace.reset() });
    this.#keyBatches = new KeyBatches(clock, {
      holds: (token) => this.#held.has(token),
      giveBack: (token) => this.#giveBack(token),
    });
    this.#stallWatch = new StallWatch(client, queue, this.#held, findBlocking, () =>
      host.changed(),
    );
    this.#shutdownErrors = new ShutdownErrors(lifecycle, () => host.brokenByShutdown());
    this.#circuit = new WorkerCircuit(client.context, queue.name, {
      opened: () => this.#prefetch?.flush(),
      succeeded: () => this.#shutdownErrors.succeeded(),
      changed: () => host.changed(),
    });
  }

  start(): void {
    this.#stallWatch.start();
  }

  close(): void {
    this.#stallWatch.close();
    this.#circuit.close();
  }

  get holdsJobs(): boolean {
    return this.#held.size > 0;
  }

  get running(): number {
    return this.#handlers.size;
  }

  get stuck(): number {
    let stuck = 0;
    for (const token of this.#handlers) if (!this.#held.has(token)) stuck++;
    return stuck;
  }

  get parkedLockHolders(): number {
    return this.#parked.lockHolders;
  }

  get pace(): Pick<Pace, "answered"> {
    return this.#pace;
  }

  get retained(): Pick<RetainedRuns<Run<Value>>, "mustAnnounce" | "announce"> {
    return this.#retained;
  }

  /** How many handlers may run at the same time now. */
  get #slots(): number {
    return this.#init.threads?.slots ?? this.#init.concurrency;
  }

  get #hasFreeSlot(): boolean {
    return this.#handlers.size < this.#slots;
  }

  /** What the worker asks of its queue, given the queue's rule for interrupted jobs. */
  workerState(interrupted: StatedRules["interrupted"]): WorkerState {
    const { stuck } = this;
    const { hanging } = this.#stallWatch;
    const takesJobs =
      this.#host.isWorking() && this.#parked.lockHolders < queueLimits.cachedHandlers;
    // Such a worker takes no events in advance, because their starts would be confirmed without a slot.
    const confirmsStarts = this.#wasAskedToConfirm || interrupted === "fail";
    const { slots, quantumJobs } = this.#pace.demand({
      concurrency: this.#init.concurrency,
      usableSlots: takesJobs ? Math.max(0, this.#slots - stuck) : 0,
      prefetches: this.#prefetch !== undefined && !confirmsStarts && !this.#circuit.isOpen,
    });
    return {
      slots,
      trialSlots: this.#circuit.trialSlots(this.#held.size),
      isHanging: hanging > 0 && hanging + stuck >= this.#slots,
      stuck,
      longStuck: this.#host.stuck.longStuck,
      startWithinMs: this.#host.startDeadline.withinMs,
      quantumJobs,
      keyBatchSize: confirmsStarts ? 1 : this.#init.keyBatchSize,
      receivedToken: this.#receivedToken,
    };
  }

  /** Handles the mail of one registration. */
  mailListener(registrationId: number): Omit<RegistrationListener, "missed"> {
    const listener = this.#runListener(registrationId);
    return {
      delivered: (registration, delivery) => this.#receive(registration, delivery, listener),
      revoked: (token, reason) => {
        const { run, waitingRun } = this.#held.get(token) ?? {};
        run?.reportUndecided();
        waitingRun?.abort(reason);
        this.#giveBack(token);
        run?.abort(reason);
      },
      dismissed: (token) => {
        this.dismiss(token);
        this.#suspended(registrationId, dismissalReceipt(token));
      },
      touched: (token) => this.#held.get(token)?.run?.refresh(),
      recovered: () => this.#circuit.reset(),
    };
  }

  /** Ends a parked run whose job will not come back. */
  dismiss(token: number): void {
    const message = "the job has ended, or has gone on without this run";
    this.#unpark(token)?.abort(new MosaikError("JOB_CANCELLED", message));
  }

  /** Hands the workflows over, and gives back the jobs that wait for slots, because the worker has begun to close. */
  drain(): void {
    for (const { run } of this.#held.values()) run?.leave();
    for (const run of this.#parked.list()) run.leave();
    this.#retained.dropAll();
    this.#advanceWaiting();
  }

  /** Gives back the jobs whose handlers have not started: all, or only those whose starts were reported. */
  giveBackUnstarted(which: "all" | "reported"): void {
    for (const [token, { run, isStartReported }] of this.#held)
      if (run === undefined && (which === "all" || isStartReported)) this.#giveBack(token);
  }

  /** Gives up all jobs without a report, and returns their number. */
  abortAll(reason: unknown): number {
    for (const { run } of this.#held.values()) run?.reportUndecided();
    const held = [...this.#held.values()];
    const parked = this.#parked.takeAll();
    for (const token of this.#held.keys()) this.#circuit.released(token);
    this.#held.clear();
    this.#retained.dropAll();
    this.#slotQueue.clear();
    this.#prefetch?.clear();
    this.#keyBatches.clear();
    for (const { run, waitingRun } of held) (run ?? waitingRun)?.abort(reason);
    for (const run of parked) run.abort(reason);
    return held.length;
  }

  /** Takes the jobs of a delivery. Each then passes through the methods below, in their order, up to `#run`. */
  #receive(
    registration: Registration,
    delivery: JobDelivery,
    listener: JobRunListener<Value>,
  ): void {
    const { assignments, startBy, awaitedToken } = delivery;
    for (const assignment of assignments) {
      const { token, continues } = assignment;
      const parked = continues === 0 ? undefined : this.#unpark(continues);
      parked?.markWoken();
      this.#held.set(token, new HeldJob(registration, assignment, startBy, parked));
      this.#circuit.assigned(token);
      if (token === awaitedToken) {
        this.#receivedToken = token;
        this.#host.changed();
      }
    }
    // A change in the same batch may revoke an assignment, so the handlers start after the whole batch.
    microtasks.soon(() => {
      for (const assignment of assignments)
        this.#awaitPrerequisites({ assignment, delivery, listener });
    });
  }

  /** A job may have to wait for the previous event of its key or for a longer lease, and then behind prefetched events. */
  #awaitPrerequisites(arrival: Arrival<Value>): void {
    const { token, leaseMs, settings } = arrival.assignment;
    this.#wasAskedToConfirm = this.#prefetch !== undefined && mustConfirmStart(settings);
    const proceed = (): void => this.#checkShutdown(arrival);
    const enqueue = (): void =>
      this.#prefetch && !this.#circuit.isOpen ? this.#prefetch.add(proceed) : proceed();
    const followsInBatch = (settings?.event?.batch ?? token) < token;
    if (followsInBatch) this.#keyBatches.add(token, enqueue);
    else if (leaseMs <= this.#init.leaseMs) enqueue();
    else void this.#held.get(token)?.registration.lease.extend(token, leaseMs).then(enqueue);
  }

  /** A job that keeps throwing in a shutdown is postponed without a run, until another worker gets it. */
  #checkShutdown(arrival: Arrival<Value>): void {
    const { id, token } = arrival.assignment;
    const refusal = this.#host.isWorking() ? this.#shutdownErrors.refusalOf(id) : undefined;
    if (refusal === undefined) this.#confirmStart(arrival);
    else this.#giveBack(token, { kind: "postponed", id, token, ...refusal });
  }

  /** With `interrupted: "fail"`, the queue has to store the start before the handler is called. */
  #confirmStart(arrival: Arrival<Value>): void {
    const { id, token, settings } = arrival.assignment;
    // A closing worker will only give the job back.
    if (!mustConfirmStart(settings) || !this.#host.isWorking()) return this.#claimSlot(arrival);
    const held = this.#heldUnderLease(token);
    if (held === undefined) return;
    if (this.#prefetch && this.#countReportedStarts() >= this.#slots) return this.#giveBack(token);
    held.isStartReported = true;
    arrival.listener.step({ id, token, change: undefined }, ({ outcome }) => {
      if (outcome === "stale") this.#giveBack(token);
      else microtasks.soon(() => this.#claimSlot(arrival));
    });
  }

  /** The lease and the deadline are checked for each job, because the previous handler may have blocked the process. */
  #claimSlot(arrival: Arrival<Value>): void {
    const { token } = arrival.assignment;
    const held = this.#heldUnderLease(token);
    if (held === undefined) return;
    const isInTime = this.#host.startDeadline.allows(arrival.delivery);
    if (!isInTime || !this.#host.isWorking()) return this.#giveBack(token);
    if (arrival.assignment.shouldHandOver && !held.waitingRun?.mustStay)
      return this.#giveBack(token);
    if (this.#hasFreeSlot) return this.#run(held, arrival);
    if (held.waitingRun === undefined) return this.#giveBack(token);
    // The queue assigns the job of a parked run even if there is no free slot.
    this.#slotQueue.add((how) => this.#claimSlotAfterWait(arrival, how));
  }

  #claimSlotAfterWait(arrival: Arrival<Value>, how: SlotWaitEnd): void {
    const { token, isRateLimited } = arrival.assignment;
    const held = this.#heldUnderLease(token);
    if (held === undefined) return;
    const holdsLock = held.waitingRun?.holdsLock === true;
    const hasRoom = this.#hasFreeSlot || (how === "timed-out" && holdsLock);
    // The assignment has arrived in time. Only a rate limit cares how long it has waited since.
    const isInTime =
      !isRateLimited || holdsLock || this.#host.startDeadline.allows(arrival.delivery);
    if (hasRoom && isInTime && this.#host.isWorking()) this.#run(held, arrival);
    else this.#giveBack(token);
  }

  /** Resumes the job's previous run if that is still in memory, and starts a new run otherwise. */
  #run(held: HeldJob<Value>, { assignment, listener }: Arrival<Value>): void {
    const previous = held.waitingRun ?? this.#retained.take(assignment.continues);
    if (previous !== undefined) {
      held.start(previous);
      this.#occupySlot(held, assignment);
      return previous.resume(assignment);
    }
    const run = new Run(this.#init, listener, assignment);
    held.start(run);
    const read = run.read(held.startBy);
    if (read === undefined) return; // the run has declined the job
    this.#occupySlot(held, assignment);
    void run.start(read.value);
  }

  #occupySlot({ startBy }: HeldJob<Value>, { token, isRateLimited }: JobAssignment): void {
    if (isRateLimited) {
      this.#host.reports.addStart([token, startBy]);
      this.#host.changed();
    }
    this.#handlers.add(token);
  }

  #freeSlot(token: number, tookMs: number): void {
    this.#pace.observe(tookMs);
    this.#handlers.delete(token);
    this.#host.stuck.returned(token);
    if (this.#prefetch || !this.#slotQueue.isEmpty) microtasks.soon(() => this.#advanceWaiting());
    this.#host.changed();
  }

  #advanceWaiting(): void {
    this.#prefetch?.advance();
    this.#slotQueue.advance();
  }

  #heldUnderLease(token: number): HeldJob<Value> | undefined {
    const held = this.#held.get(token);
    return held?.registration.lease.isHeld ? held : undefined;
  }

  #countReportedStarts(): number {
    return [...this.#held.values()].filter((held) => held.isStartReported).length;
  }

  /** The listener that all runs of one registration share. */
  #runListener(registrationId: number): JobRunListener<Value> {
    const host = this.#host;
    const mayKeepRuns = (): boolean => host.isWorking() && host.isCurrent(registrationId);
    return {
      worker: host.worker,
      circuit: this.#circuit,
      shutdownErrors: this.#shutdownErrors,
      mayPark: (reason) => mayKeepRuns() && (reason !== "wait" || this.#parked.hasRoomForWait),
      retain: (token, run, dueInMs, graceMs) => {
        if (mayKeepRuns()) this.#retained.add(token, run, dueInMs, graceMs);
      },
      suspended: (report, parking) => this.#suspended(registrationId, report, parking),
      report: (report, thrown) => this.#report(report, thrown),
      step: (step, confirmed) => {
        if (step.change !== undefined) this.#stallWatch.progressed(step.token);
        host.reports.addStep({ registrationId, step, confirmed });
        host.changed();
      },
      logged: (log) => {
        host.reports.addLog(registrationId, log);
        host.changed();
      },
      emit: (event) => host.emit(event),
      outlived: (token, id) => {
        if (this.#handlers.has(token)) host.stuck.add({ registrationId, token, id });
      },
      stepTimedOut: (token, id, step, returned) =>
        host.stuck.addStep({ registrationId, token, id }, step, returned),
      freedSlot: (token, tookMs) => this.#freeSlot(token, tookMs),
    };
  }

  #suspended(registrationId: number, report: SuspensionReport, parking?: Parking<Value>): void {
    const { token } = report;
    const held = this.#held.get(token);
    if (held !== undefined) this.#release(token, held);
    this.#unpark(token);
    this.#retained.take(token);
    if (this.#host.isClosed()) return;
    this.#host.reports.addSuspension(registrationId, report);
    // If there is no room, this may hand the same run over, and that report has to replace the report above.
    if (parking !== undefined) this.#parked.add(token, parking.run, parking.reason);
    this.#host.changed();
  }

  #unpark(token: number): Run<Value> | undefined {
    const run = this.#parked.take(token);
    if (run !== undefined) this.#host.changed();
    return run;
  }

  /** Releases a job that has not started. Without a report of its own, the job can be assigned again at once. */
  #giveBack(token: number, report?: Report): void {
    const held = this.#held.get(token);
    if (held === undefined) return;
    held.waitingRun?.abort(
      new MosaikError("CLOSED", "the job was given back, and another run will continue it"),
    );
    this.#report(report ?? { kind: "returned", id: held.key, token, startBy: held.startBy });
  }

  /** Queues a report about a job, if the worker still holds it. Every report except progress releases the job. */
  #report(report: Report, thrown?: unknown): void {
    const { token, kind } = report;
    const held = this.#held.get(token);
    if (held === undefined) return;
    this.#host.reports.add({
      registrationId: held.registration.id,
      report,
      attempt: held.attempt,
      value: held.run?.eventValue,
      thrown,
      sends: 0,
    });
    if (kind === "progress") this.#stallWatch.progressed(token);
    else {
      this.#release(token, held);
      this.#keyBatches.ended(token, kind === "completed");
    }
    this.#host.changed();
  }

  #release(token: number, held: HeldJob<Value>): void {
    this.#held.delete(token);
    this.#circuit.released(token);
    held.release();
    held.registration.lease.forget(token);
  }
}

/** Any report about a dismissed run deletes its notice from the mailbox. This report changes nothing else. */
function dismissalReceipt(token: number): SuspensionReport {
  return {
    kind: "suspended",
    id: "",
    token,
    sequence: 0,
    isParked: false,
    holdsLock: false,
    wakeInMs: null,
  };
}
