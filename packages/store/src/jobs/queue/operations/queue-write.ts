import { decodeUtf8, invariant, MosaikError } from "@mosaik/primitives";
import { reserveRetryMs } from "../../../config.ts";
import type { WriteContext } from "../../../engine/operation.ts";
import {
  compareKeys,
  counterKey,
  type Key,
  prefixRange,
  type Range,
  readCounter,
  type Table,
  take,
} from "../../../engine/table.ts";
import { leasesCollection, readLease } from "../../../lock/lease-operations.ts";
import { decodeData, encodeData } from "../../../wire.ts";
import { applyCompensations, isCompensating } from "../../workflow/operations/compensation.ts";
import { Family, type FamilyNotice, type FamilyRelay } from "../../workflow/operations/family.ts";
import { Journals } from "../../workflow/operations/journals.ts";
import { KeyLines } from "./key-lines.ts";
import {
  assignmentKey,
  assignmentPrefix,
  decodeAssignment,
  decodeJob,
  decodeMode,
  decodeWorker,
  encodeAssignment,
  encodeJob,
  encodeQueueHead,
  encodeWorker,
  endStates,
  errorKey,
  errorKeys,
  hasEnded,
  holderOf,
  idInIndex,
  indexKey,
  indexPrefixes,
  type JobError,
  type JobRecord,
  type JobSettings,
  neverMs,
  nothing,
  plainWaitingEnd,
  type QueueHead,
  type QueueMode,
  type QueueRules,
  queueKeys,
  rankOf,
  ranks,
  readQueueHead,
  tokenInAssignment,
  type WorkerRecord,
} from "./layout.ts";
import { defaultQueueRules, queueLimits } from "./limits.ts";
import { WaitingAges } from "./waiting-ages.ts";

/** A job to add. */
export interface NewJob {
  readonly id: Key;
  readonly value: Uint8Array;
  /** Jobs with the same key run in order, within the limits of that key. */
  readonly key?: Key | undefined;
  readonly priority?: number | undefined;
  readonly delayMs?: number | undefined;
  /** The calendar time at which it may start, in milliseconds since 1970. It takes the place of `delayMs`. */
  readonly atMs?: number | undefined;
  readonly settings?: JobSettings | undefined;
  /** The trace context that its runs continue. */
  readonly trace?: Uint8Array | undefined;
  /** Whether it takes the place of a job with the same id. */
  readonly replace?: boolean | undefined;
  /** The job is refused if the queue has this many unfinished jobs. */
  readonly capacity?: number | undefined;
}

/** What a worker says about itself in each of its requests. */
export interface WorkerState {
  /** The number of assignments that it wants at a time. */
  readonly slots: number;
  /** The number of its handlers that have not returned since their signal aborted. */
  readonly stuck: number;
  /** The number of those that have been stuck for a minute. */
  readonly longStuck: number;
  /** How long after an assignment it may still start the handler, in milliseconds. */
  readonly startWithinMs: number;
  /** The most jobs that it is given in a row before the next worker has its turn. */
  readonly turnJobs: number;
  /** The token of the latest assignment that has asked it for a receipt; 0 if there was none. */
  readonly receivedToken: number;
}

/** A run of a rate-limited queue whose handler has started, with the `startBy` of its assignment. */
export type StartedRun = readonly [token: number, startBy: number];

/** What a worker says about one of its runs. Every kind but `progress` ends the run and frees its slot. */
export type Report = { readonly id: Key; readonly token: number } & (
  | { readonly kind: "progress"; readonly output: Uint8Array }
  | { readonly kind: "completed"; readonly output: Uint8Array | null }
  /** Without `retryInMs`, the job becomes a dead letter. */
  | {
      readonly kind: "failed";
      readonly error: string;
      readonly retryInMs: number | null;
      /** The failed steps that have caused it, which a retry of the dead letter runs again. */
      readonly blamed?: readonly Key[] | undefined;
    }
  /** The handler only waits, and has seen the outcomes of its journal up to `sequence`. */
  | { readonly kind: "suspended"; readonly sequence: number }
  /** The handler was never called, or its job was taken away. It does not count as an attempt. */
  | { readonly kind: "declined" }
);

type EndState = (typeof endStates)[number];

/** The fields of a job that no run may report on. */
const withoutRun = { worker: 0, token: 0, output: null } as const;

/** The fields of a worker that has received all its assignments. */
const allReceived = { unconfirmedBytes: 0, awaitedToken: 0 } as const;

/**
 * One write to a queue. It keeps the records that it changes in memory, and stores each of them once in {@link finish}.
 *
 * 1. A job is in exactly one state, and in the index and the count of that state.
 * 2. Each run has a new token, and only the latest run of a job can change it. A completed job never runs again.
 * 3. A worker is never given more jobs than it has slots. A slot stays taken until the worker reports that it is free.
 * 4. After each write, either no waiting job can start, or the timer is set.
 * 5. The work of a write does not depend on the number of jobs or workers in the queue.
 */
export class QueueWrite {
  readonly #table: Table;
  readonly #context: WriteContext;
  readonly #head: QueueHead;
  readonly #changedJobs = new Map<Key, JobRecord>();
  /**
   * The keys that the index of waiting jobs has gained, with the times since which their jobs are waiting. Most of them
   * leave it again before they have to be stored.
   */
  readonly #newlyWaiting = new Map<Key, number>();
  readonly #ages: WaitingAges;
  readonly #keys: KeyLines;
  readonly #workers = new Map<number, WorkerRecord>();
  #mode: QueueMode;
  readonly #relay: FamilyRelay;
  #journals: Journals | undefined;
  #family: Family | undefined;

  constructor(table: Table, context: WriteContext, relay: FamilyRelay) {
    this.#relay = relay;
    this.#table = table;
    this.#context = context;
    this.#head = readQueueHead(table);
    this.#ages = new WaitingAges(table);
    const wakeBy = (atMs: number): void => this.#wakeBy(atMs);
    this.#keys = new KeyLines({ table, context, head: this.#head, ages: this.#ages, wakeBy });
    this.#mode = decodeMode(table.get(queueKeys.mode)?.value);
  }

  /** The steps, waits and signals of the jobs. */
  get journals(): Journals {
    this.#journals ??= new Journals(this.#table, this.#context, {
      job: (id) => this.#job(id),
      change: (id, job) => this.#changedJobs.set(id, job),
      move: (id, before, after) => this.#move(id, before, after),
      wakeBy: (atMs) => this.#wakeBy(atMs),
    });
    return this.#journals;
  }

  /** The parents and children of the jobs. */
  get family(): Family {
    this.#family ??= new Family(
      this.#table,
      this.#context,
      {
        journals: this.journals,
        job: (id) => this.#job(id),
        change: (id, job) => this.#changedJobs.set(id, job),
        cancel: (id) => this.cancel(id),
        wakeBy: (atMs) => this.#wakeBy(atMs),
      },
      this.#relay,
    );
    return this.#family;
  }

  /** A job as this write has left it so far. */
  job(id: Key): JobRecord | undefined {
    return this.#job(id);
  }

  /**
   * Adds a job, and returns false if its id is taken and it replaces nothing.
   *
   * @throws `REJECTED` while the queue is draining or full.
   */
  add(job: NewJob): boolean {
    const { id, value, priority = 0, delayMs = 0, atMs, settings = null } = job;
    const existing = this.#job(id);
    if (existing !== undefined && job.replace !== true) return false;
    const unfinished = existing === undefined || hasEnded(existing.state) ? undefined : existing;
    if (this.#mode === "draining") {
      const message = "the queue is draining, and accepts no jobs until resume() is called";
      throw new MosaikError("REJECTED", message, { data: { reason: "draining" } });
    }
    this.#checkRoom(unfinished === undefined ? job.capacity : undefined);
    if (unfinished !== undefined) {
      // The record is overwritten rather than deleted, so those who wait for the job get the result of its replacement.
      this.#revoke(id, unfinished);
      this.#deleteErrors(unfinished);
      this.journals.discard(unfinished);
    } else if (existing !== undefined) this.remove(id);
    const context = this.#context;
    const due = this.#dueIn(atMs === undefined ? delayMs : Math.ceil(atMs - context.wallMs));
    this.#table.put(queueKeys.value + id, value);
    this.#move(id, unfinished, {
      state: due.state,
      priority,
      order: context.nextToken(),
      addedIn: unfinished?.addedIn ?? context.version,
      atMs: due.atMs,
      attempt: 0,
      failures: 0,
      losses: 0,
      worker: 0,
      token: 0,
      error: "",
      errors: 0,
      settings,
      output: null,
      trace: job.trace ?? null,
      key: job.key ?? null,
      holdsKey: false,
      flow: null,
    });
    if (unfinished?.flow) this.family.gone(unfinished, "replaced");
    return true;
  }

  /**
   * Lets a dead letter or a cancelled job wait again, and returns false for any other job.
   *
   * @throws `REJECTED` if the queue is full.
   */
  retry(id: Key, capacity: number | undefined): boolean {
    const job = this.#job(id);
    if (job?.state !== "failed" && job?.state !== "cancelled") return false;
    this.#checkRoom(capacity);
    const flow = this.journals.forRetry(job);
    if (flow !== null && flow.ending === null && flow.journal === job.flow?.journal)
      this.family.keepChildren(job);
    this.#move(id, job, {
      ...job,
      ...withoutRun,
      ...this.#dueIn(0),
      failures: 0,
      losses: 0,
      holdsKey: false,
      flow,
    });
    return true;
  }

  /** Ends the delay of a job or the backoff of its steps, and resumes it if it sleeps. Returns false if none applies. */
  promote(id: Key): boolean {
    const job = this.#job(id);
    if (job === undefined || hasEnded(job.state)) return false;
    if (job.state === "sleeping") {
      // A new release may no longer have the wait in which the job sleeps, and only a run can find that out.
      if (!this.journals.endBackoffs(id)) this.journals.wake(id);
      return true;
    }
    if (job.state !== "delayed") return this.journals.endBackoffs(id);
    this.#move(id, job, { ...job, ...this.#dueIn(0) });
    return true;
  }

  /** Cancels a job, and returns false if there is none, or it has ended or is undoing its steps. */
  cancel(id: Key): boolean {
    const job = this.#job(id);
    if (job === undefined || hasEnded(job.state) || isCompensating(job)) return false;
    this.#revoke(id, job);
    this.#move(id, job, { ...job, ...withoutRun, state: "cancelled", atMs: this.#context.now });
    return true;
  }

  /** Whether a job has a slot or a key, so that its end may let another job start. */
  blocksOthers(id: Key): boolean {
    const job = this.#job(id);
    return job !== undefined && !hasEnded(job.state) && (job.state === "running" || job.holdsKey);
  }

  /** Removes a job in any state, and returns whether there was one. */
  remove(id: Key): boolean {
    const job = this.#job(id);
    if (job === undefined) return false;
    // Those who wait for the job must see how it has ended, even if retention removes it in the same write.
    if (this.#changedJobs.delete(id)) this.#table.put(queueKeys.job + id, encodeJob(job));
    this.#table.delete(queueKeys.job + id);
    this.#table.delete(queueKeys.value + id);
    this.#deleteErrors(job);
    this.journals.discard(job);
    this.#head.counts[job.state]--;
    this.#revoke(id, job);
    this.#unindex(id, job);
    PLANTED: if (globalThis.plantedBug === "removed-child") return true;
    if (job.flow !== null) this.family.gone(job, "removed");
    return true;
  }

  /** Changes the mode, and returns false if the queue was in it already. */
  setMode(mode: QueueMode): boolean {
    if (mode === this.#mode) return false;
    this.#mode = mode;
    if (mode === "running") this.#table.delete(queueKeys.mode);
    else this.#table.put(queueKeys.mode, encodeData(mode));
    return true;
  }

  /** Stores the rules of a worker. Unless `replaces` is set, rules that the queue has already stay. */
  setRules(rules: QueueRules, replaces: boolean): void {
    if (!replaces && this.#head.rules !== undefined) return;
    this.#keys.changeRules(rules);
    this.#head.rules = rules;
    this.#expireEnded();
  }

  /** Registers the worker that holds a lease, and returns its number. */
  join(lease: string, state: WorkerState): number {
    const number = this.#context.version;
    if (this.#table.get(queueKeys.lease + lease) !== undefined || this.#worker(number)) {
      throw new MosaikError("ALREADY_EXISTS", "a lease or a write can register only one worker");
    }
    this.#table.put(queueKeys.lease + lease, encodeData(number));
    this.#workers.set(number, {
      holder: holderOf(this.#context.peer),
      slots: 0,
      assigned: 0,
      suspectToken: 0,
      isReserved: false,
      ...allReceived,
      stuck: 0,
      longStuck: 0,
      startWithinMs: 0,
      turnJobs: 1,
    });
    this.#head.workers++;
    this.update(number, state);
    return number;
  }

  /** Stores what a worker says about itself, and returns false if it is not registered. */
  update(number: number, { receivedToken, ...state }: WorkerState): boolean {
    const worker = this.#worker(number);
    if (worker === undefined) return false;
    this.#head.stuck += state.stuck - worker.stuck;
    this.#head.longStuck += state.longStuck - worker.longStuck;
    const hasReceived = receivedToken > 0 && receivedToken === worker.awaitedToken;
    this.#changeWorker(number, worker, hasReceived ? { ...state, ...allReceived } : state);
    return true;
  }

  /** Removes the worker whose lease has ended, and gives its jobs back. */
  leave(lease: string, isLost: boolean): void {
    const table = this.#table;
    const entry = table.get(queueKeys.lease + lease);
    if (entry === undefined) return;
    const number = decodeData<number>(entry.value);
    const assignments = take(table, prefixRange(assignmentPrefix(number)), queueLimits.concurrency);
    for (const [key] of assignments) {
      table.delete(key);
      const id = idInIndex(key);
      const job = this.#job(id);
      if (job?.token === tokenInAssignment(key)) this.#giveBack(id, job, isLost);
    }
    const { stuck = 0, longStuck = 0 } = this.#worker(number) ?? {};
    this.#head.stuck -= stuck;
    this.#head.longStuck -= longStuck;
    table.delete(queueKeys.lease + lease);
    table.delete(queueKeys.worker + counterKey(number));
    table.delete(queueKeys.freeWorker + counterKey(number));
    this.#workers.delete(number);
    this.#head.workers--;
  }

  /** Applies a report. Repeating it has no further effect. */
  report(number: number, report: Report): void {
    const { id, token } = report;
    if (report.kind === "declined") this.#forgetDeclined(number, token, id);
    if (report.kind !== "progress") this.#freeSlot(number, token, id);
    const job = this.#job(id);
    if (job === undefined || job.token !== token || job.worker !== number) return;
    const atMs = this.#context.now;
    // A run whose lease has ended has done the work all the same. That counts until another run has started.
    if (report.kind === "completed") {
      const { output } = report;
      this.#move(id, job, { ...job, ...withoutRun, state: "completed", atMs, output });
      return;
    }
    if (job.state !== "running") return;
    switch (report.kind) {
      case "progress":
        this.#changedJobs.set(id, { ...job, output: report.output });
        break;
      case "declined":
        this.#move(id, job, { ...job, ...withoutRun, ...this.#dueIn(0), attempt: job.attempt - 1 });
        break;
      case "suspended":
        this.journals.suspend(id, report.sequence);
        break;
      case "failed": {
        const { error, retryInMs, blamed } = report;
        if (blamed !== undefined) this.journals.blame(job, blamed);
        const next =
          retryInMs === null ? ({ state: "failed", atMs } as const) : this.#dueIn(retryInMs);
        const failed = { ...this.#withError(job, error), failures: job.failures + 1 };
        this.#move(id, job, { ...failed, ...withoutRun, ...next });
      }
    }
  }

  /**
   * Notes that a handler has started. Until then, the rate limit has to assume the latest start that the assignment
   * allows. Counting from the assignment instead would let a delayed start and the next timely ones fall into one period.
   */
  started([token, startBy]: StartedRun): void {
    const startedBy = this.#context.now + 1; // the time is rounded down
    this.#keys.started(token, startBy, startedBy);
    if (startedBy < startBy && this.#table.delete(startKey(startBy, token))) {
      this.#table.put(startKey(startedBy, token), nothing);
    }
  }

  /** Does what has become due, now that the timer has expired, and sets the timer anew. */
  wake(): void {
    this.#head.wakeAt = 0;
    this.#keys.review();
    for (const id of this.#takeDue("delayed", 0)) {
      const job = this.#indexedJob(id);
      this.#move(id, job, { ...job, state: "waiting" });
    }
    for (const id of this.#takeDue("sleeping", 0)) this.journals.wake(id);
    this.journals.sweep();
    this.family.resume();
    this.#expireEnded();
  }

  /** Starts the jobs that can start, applies the retention, and stores the records. */
  finish(): void {
    const table = this.#table;
    this.#keys.forgetStarts();
    this.#startJobs();
    this.#storeNewlyWaiting();
    this.#keys.store();
    this.#ages.store();
    for (const state of endStates) this.#trim(state);
    for (const [id, job] of this.#changedJobs) table.put(queueKeys.job + id, encodeJob(job));
    for (const [number, worker] of this.#workers) {
      table.put(queueKeys.worker + counterKey(number), encodeWorker(worker));
    }
    // A late report must not bring back a queue that was dropped.
    const exists =
      this.#changedJobs.size + this.#workers.size > 0 || table.get(queueKeys.head) !== undefined;
    if (exists) table.put(queueKeys.head, encodeQueueHead(this.#head));
  }

  #job(id: Key): JobRecord | undefined {
    const changed = this.#changedJobs.get(id);
    if (changed !== undefined) return changed;
    const entry = this.#table.get(queueKeys.job + id);
    return entry && decodeJob(entry.value);
  }

  #indexedJob(id: Key): JobRecord {
    const job = this.#job(id);
    invariant(job !== undefined, "the indexes of a queue list only jobs that it has");
    return job;
  }

  /** Changes the state of a job. Every end of a job passes through here, unless it is removed or replaced. */
  #move(id: Key, before: JobRecord | undefined, after: JobRecord): void {
    if (after.flow === null || !hasEnded(after.state)) return this.#enter(id, before, after);
    const job = applyCompensations(this.#table, after, this.#context.now);
    this.#enter(id, before, job);
    if (hasEnded(job.state)) this.family.ended(job);
    if (after.state !== "completed") this.family.cancelChildren(job);
  }

  #enter(id: Key, before: JobRecord | undefined, after: JobRecord): void {
    const { counts } = this.#head;
    if (before !== undefined) {
      counts[before.state]--;
      this.#unindex(id, before);
    }
    counts[after.state]++;
    this.#index(id, after);
    this.#changedJobs.set(id, after);
    if (after.state === "delayed") this.#wakeBy(after.atMs);
    if (after.state === "sleeping" && after.flow?.wakeAt) this.#wakeBy(after.flow.wakeAt);
    if (hasEnded(after.state)) this.#wakeBy(after.atMs + this.#retention(after.state).forMs);
  }

  /** The index of running jobs consists of the assignments, which are made and removed elsewhere. */
  #index(id: Key, job: JobRecord): void {
    if (job.key !== null) {
      this.#keys.enter(job.key, id, job);
      if (job.state === "waiting") return;
    }
    if (job.state === "waiting") this.#newlyWaiting.set(indexKey(id, job), job.atMs);
    else if (job.state !== "running") this.#table.put(indexKey(id, job), nothing);
  }

  #unindex(id: Key, job: JobRecord): void {
    if (job.key !== null) {
      this.#keys.leave(job.key, id, job);
      if (job.state === "waiting") return;
    }
    if (job.state === "running") return;
    const key = indexKey(id, job);
    if (job.state === "waiting") {
      if (this.#newlyWaiting.delete(key)) return;
      this.#ages.remove(job.atMs);
    }
    this.#table.delete(key);
  }

  #storeNewlyWaiting(): void {
    for (const [key, sinceMs] of this.#newlyWaiting) {
      this.#table.put(key, nothing);
      this.#ages.add(sinceMs);
    }
    this.#newlyWaiting.clear();
  }

  /** Returns a function that reads the first waiting jobs without a key from their index, from an entry on. */
  #waitingReader(): (start: Key, limit: number) => Key[] {
    if (this.#head.counts.waiting - this.#head.keys.waiting === this.#newlyWaiting.size) {
      // The workers keep up, so no job was waiting before this write.
      const sorted = [...this.#newlyWaiting.keys()].sort(compareKeys);
      let at = 0;
      return (start, limit) => {
        const hasPassed = (key: Key): boolean => key < start || !this.#newlyWaiting.has(key);
        while (at < sorted.length && hasPassed(sorted[at] ?? "")) at++;
        return sorted.slice(at, at + limit);
      };
    }
    this.#storeNewlyWaiting();
    const end = plainWaitingEnd;
    return (start, limit) => take(this.#table, { start, end }, limit).map(([key]) => key);
  }

  #checkRoom(capacity = Number.POSITIVE_INFINITY): void {
    const { waiting, delayed, running, sleeping } = this.#head.counts;
    if (waiting + delayed + running + sleeping < capacity) return;
    PLANTED: if (globalThis.plantedBug === "no-capacity" && waiting + running < capacity) return;
    const message = `the queue is full: its capacity is ${capacity} unfinished jobs; try again later, or start more workers`;
    throw new MosaikError("REJECTED", message, { data: { reason: "full", capacity } });
  }

  /** Takes a running job from its worker. The assignment keeps its slot, because the handler may take a while to stop. */
  #revoke(id: Key, job: JobRecord): void {
    if (job.state === "running") this.#table.put(indexKey(id, job), nothing);
  }

  /** Stores the error of the latest run of a job, and returns the job with it. */
  #withError(job: JobRecord, error: string): JobRecord {
    const stored: JobError = { attempt: job.attempt, atMs: this.#context.now, error };
    this.#table.put(errorKey(job, job.errors), encodeData(stored));
    const oldest = job.errors - queueLimits.errorsKept;
    if (oldest >= 0) this.#table.delete(errorKey(job, oldest));
    return { ...job, error, errors: job.errors + 1 };
  }

  #deleteErrors(job: JobRecord): void {
    if (job.errors > 0) for (const key of errorKeys(job)) this.#table.delete(key);
  }

  #dueIn(delayMs: number): Pick<JobRecord, "state" | "atMs"> {
    const { now } = this.#context;
    return delayMs > 0
      ? { state: "delayed", atMs: now + delayMs }
      : { state: "waiting", atMs: now };
  }

  /** A job that waits again keeps the token of its run, so that a result which is on its way still counts. */
  #giveBack(id: Key, job: JobRecord, isLost: boolean): void {
    const returned = { ...job, ...this.#dueIn(0), output: null };
    if (!isLost) return this.#move(id, job, returned);
    const losses = job.losses + 1;
    if (losses < queueLimits.losses) {
      const error =
        "the run was lost, because its worker crashed, was cut off, or was blocked for longer than its leaseMs";
      return this.#move(id, job, { ...this.#withError(returned, error), losses });
    }
    const error =
      `the job has lost its worker ${losses} times. It may be crashing the process, or blocking the event loop for ` +
      `longer than the worker's leaseMs${isCompensating(job) ? ". Not all of its steps were undone" : ""}`;
    this.#move(id, job, {
      ...this.#withError(returned, error),
      ...withoutRun,
      state: "failed",
      losses,
    });
  }

  #worker(number: number): WorkerRecord | undefined {
    return this.#workers.get(number) ?? readWorker(this.#table, number);
  }

  #changeWorker(number: number, before: WorkerRecord, changes: Partial<WorkerRecord>): void {
    const after = { ...before, ...changes };
    this.#workers.set(number, after);
    const isFree = hasFreeSlot(after);
    if (isFree === hasFreeSlot(before)) return;
    const key = queueKeys.freeWorker + counterKey(number);
    if (isFree) this.#table.put(key, nothing);
    else this.#table.delete(key);
  }

  #freeSlot(number: number, token: number, id: Key): void {
    if (!this.#table.delete(assignmentKey(number, token, id))) return;
    const worker = this.#worker(number);
    invariant(worker !== undefined, "an assignment belongs to a registered worker");
    const assigned = worker.assigned - 1;
    const changes: Partial<WorkerRecord> = { assigned };
    if (worker.suspectToken === token)
      Object.assign(changes, { suspectToken: 0, isReserved: false });
    // An assignment that was revoked on its way no longer asks for a receipt, but the worker declines it.
    if (worker.awaitedToken === token || assigned === 0) Object.assign(changes, allReceived);
    this.#changeWorker(number, worker, changes);
  }

  /** Assigns waiting jobs to the workers with free slots, which take turns. */
  #startJobs(): void {
    const head = this.#head;
    if (this.#mode === "paused" || head.counts.waiting === 0 || head.workers === 0) return;
    this.#forgetStarts();
    const readWaiting = this.#waitingReader();
    const handedOut = { jobs: 0, bytes: 0 };
    let start = indexPrefixes.waiting;
    while (head.counts.waiting > 0) {
      const free = this.#nextFreeWorker(head.lastWorker);
      if (free === undefined) return;
      const { slots, assigned, turnJobs } = this.#freeWorker(free);
      const limit = Math.min(turnJobs, slots - assigned);
      const plain = readWaiting(start, limit);
      let hasFound = false;
      for (const key of head.keys.waiting === 0 ? plain : this.#keys.inTurns(plain, start, limit)) {
        hasFound = true;
        if (!this.#mayStartAnother(handedOut)) return;
        const id = idInIndex(key);
        const job = this.#indexedJob(id);
        // The timer cancels 256 more jobs every millisecond, so the jobs behind this one do not wait for long.
        if (job.flow?.hasParent && this.family.isDoomed(job))
          return this.#wakeBy(this.#context.now);
        const rank = readCounter(key, 1);
        const isSuspect = rank < ranks.firstPriority;
        const number = isSuspect ? this.#workerForSuspect(job) : free;
        // Suspects that no worker can take must not hold up the other jobs.
        if (number === undefined) start = indexPrefixes.waiting + counterKey(rank + 1);
        else {
          handedOut.bytes += this.#assign(id, job, number);
          handedOut.jobs++;
        }
        // A suspect may have taken a slot of the worker whose turn it is, or reserved all of them.
        if (isSuspect) break;
        if (this.#freeWorker(free).awaitedToken !== 0) break;
      }
      if (!hasFound) return;
    }
  }

  /** Whether the limits allow another run. If only time stands in its way, the timer is set. */
  #mayStartAnother(handedOut: { readonly jobs: number; readonly bytes: number }): boolean {
    const head = this.#head;
    const { now } = this.#context;
    const { rateJobs, rateMs, concurrency } = this.#rules();
    if (concurrency > 0 && head.counts.running >= concurrency) return false;
    if (rateJobs > 0 && head.recentStarts >= rateJobs) {
      const oldest = this.#firstKey(prefixRange(queueKeys.starts));
      invariant(oldest !== undefined, "the runs that count against the rate limit are stored");
      this.#wakeBy(readCounter(oldest, 1) + rateMs);
      return false;
    }
    if (handedOut.jobs >= queueLimits.batchJobs || handedOut.bytes >= queueLimits.startedBytes) {
      this.#wakeBy(now);
      return false;
    }
    // The result of a run is never refused. So this is what keeps results from growing a full key space without end.
    if (this.#context.isReserveSpent()) {
      this.#wakeBy(now + reserveRetryMs);
      return false;
    }
    return true;
  }

  #freeWorker(number: number): WorkerRecord {
    const worker = this.#worker(number);
    invariant(worker !== undefined, "the index of free workers lists registered workers");
    return worker;
  }

  /** Starts a run, and returns the size of the job's value. */
  #assign(id: Key, job: JobRecord, number: number): number {
    const value = this.#table.get(queueKeys.value + id)?.value;
    invariant(value !== undefined, "every job has a value");
    const worker = this.#freeWorker(number);
    const token = this.#context.nextToken();
    const attempt = job.flow?.isResuming ? job.attempt : job.attempt + 1;
    const flow = job.flow && { ...job.flow, isResuming: false };
    const atMs = this.#context.now;
    const holdsKey = job.key !== null;
    this.#move(id, job, {
      ...job,
      state: "running",
      atMs,
      attempt,
      worker: number,
      token,
      holdsKey,
      flow,
    });
    const startBy = atMs + worker.startWithinMs;
    const hasQueueRate = this.#rules().rateJobs > 0;
    const isRateLimited = this.#keys.takeTurn(job, token, startBy) || hasQueueRate;
    const { failures, settings } = job;
    const waitedMs = atMs - job.atMs;
    // Assignments that queue up on a slow link would all arrive too late to start, and be declined again and again.
    const unconfirmedBytes = worker.unconfirmedBytes + value.byteLength;
    const needsReceipt = unconfirmedBytes >= queueLimits.unconfirmedBytes;
    this.#table.put(
      assignmentKey(number, token, id),
      encodeAssignment({
        attempt,
        failures,
        settings,
        trace: job.trace,
        waitedMs,
        assignedAt: atMs,
        startBy,
        isRateLimited,
        needsReceipt,
        journal: flow?.journal ?? job.order,
        hasRecords: flow !== null && flow.records > 0,
        value,
      }),
    );
    if (hasQueueRate) {
      this.#table.put(startKey(startBy, token), nothing);
      this.#head.recentStarts++;
    }
    const changes = {
      assigned: worker.assigned + 1,
      unconfirmedBytes,
      awaitedToken: needsReceipt ? token : 0,
    };
    const rank = rankOf(job);
    if (rank >= ranks.firstPriority) this.#changeWorker(number, worker, changes);
    else
      this.#changeWorker(number, worker, {
        ...changes,
        suspectToken: token,
        isReserved: rank === ranks.lastRun,
      });
    this.#head.lastWorker = number;
    return value.byteLength;
  }

  /** The worker with a free slot whose turn comes after another worker's. */
  #nextFreeWorker(after: number): number | undefined {
    const all = prefixRange(queueKeys.freeWorker);
    const start = queueKeys.freeWorker + counterKey(after + 1);
    const key = this.#firstKey({ ...all, start }) ?? this.#firstKey(all);
    return key === undefined ? undefined : readCounter(key, 1);
  }

  /**
   * The worker for a job that may be killing its workers. Suspects run on different nodes. Before a loss would make it a
   * dead letter, a job gets an idle node, so that it is not blamed for a neighbour that nobody suspects yet.
   */
  #workerForSuspect(job: JobRecord): number | undefined {
    const { now } = this.#context;
    const keys = take(this.#table, prefixRange(queueKeys.freeWorker), queueLimits.batchJobs);
    const free = keys.map(([key]) => readCounter(key, 1));
    // The workers of a busy queue are never idle, and the job must still end.
    const isPatient =
      rankOf(job) === ranks.lastRun && now < job.atMs + queueLimits.idleWorkerWaitMs;
    const first = (suits: (worker: WorkerRecord) => boolean) =>
      free.find((number) => this.#workersOnNodeOf(number).every(suits));
    const idle =
      rankOf(job) === ranks.lastRun ? first(({ assigned }) => assigned === 0) : undefined;
    const found = idle ?? (isPatient ? undefined : first(({ suspectToken }) => suspectToken === 0));
    // This queue is not told when a job of another queue ends.
    if (found === undefined) this.#wakeBy(now + queueLimits.suspectRetryMs);
    return found;
  }

  /** A free worker, and all others in its process, which die together with it. They are found by their leases. */
  #workersOnNodeOf(number: number): WorkerRecord[] {
    const context = this.#context;
    const own = this.#freeWorker(number);
    const workers = [own];
    const range = prefixRange(decodeUtf8(own.holder));
    for (const [lease, entry] of take(
      context.table(leasesCollection),
      range,
      queueLimits.batchJobs,
    )) {
      const { collection } = readLease(entry);
      if (collection.kind !== "queue" || !context.has(collection)) continue;
      const table = context.table(collection);
      const registered = table.get(queueKeys.lease + lease);
      if (registered === undefined) continue;
      // Numbers are unique among all queues, and this write may have changed a record that it has not stored yet.
      const other = decodeData<number>(registered.value);
      const worker = this.#workers.get(other) ?? readWorker(table, other);
      if (worker !== undefined) workers.push(worker);
    }
    return workers;
  }

  /** A run that never started does not count against the rate limit. A revoked run may have started, and so still counts. */
  #forgetDeclined(number: number, token: number, id: Key): void {
    const entry = this.#table.get(assignmentKey(number, token, id));
    const assignment = entry && decodeAssignment(entry.value);
    if (!assignment?.isRateLimited) return;
    if (this.#table.delete(startKey(assignment.startBy, token))) this.#head.recentStarts--;
    this.#keys.declined(token, assignment.startBy);
  }

  /** Removes the starts that no longer count. The window slides, so the limit holds for every period of its length. */
  #forgetStarts(): void {
    if (this.#head.recentStarts === 0) return;
    const end =
      queueKeys.starts + counterKey(Math.max(0, this.#context.now - this.#rules().rateMs + 1));
    for (const [key] of take(
      this.#table,
      { start: queueKeys.starts, end },
      queueLimits.batchJobs,
    )) {
      this.#table.delete(key);
      this.#head.recentStarts--;
    }
  }

  #rules(): QueueRules {
    return this.#head.rules ?? defaultQueueRules;
  }

  #retention(state: EndState): { readonly jobs: number; readonly forMs: number } {
    const rules = this.#rules();
    return state === "failed"
      ? { jobs: rules.retainFailedJobs, forMs: rules.retainFailedMs }
      : { jobs: rules.retainJobs, forMs: rules.retainMs };
  }

  /** Removes the jobs that have ended longer ago than the retention allows. */
  #expireEnded(): void {
    for (const state of endStates) {
      for (const id of this.#takeDue(state, this.#retention(state).forMs)) this.remove(id);
    }
  }

  /** Removes the oldest jobs in a state beyond the number that the retention allows. */
  #trim(state: EndState): void {
    const excess = this.#head.counts[state] - this.#retention(state).jobs;
    if (excess <= 0) return;
    const range = prefixRange(indexPrefixes[state]);
    for (const [key] of take(this.#table, range, Math.min(excess, queueLimits.batchJobs))) {
      this.remove(idInIndex(key));
    }
    if (excess > queueLimits.batchJobs) this.#wakeBy(this.#context.now);
  }

  /** A batch of the jobs in a state whose time lies `afterMs` in the past. It sets the timer for the next such job. */
  #takeDue(state: "delayed" | "sleeping" | EndState, afterMs: number): Key[] {
    const due: Key[] = [];
    let nextAt: number | undefined;
    for (const [key] of this.#table.scan(prefixRange(indexPrefixes[state]))) {
      const dueAt = readCounter(key, 1) + afterMs;
      if (dueAt > this.#context.now || due.length >= queueLimits.batchJobs) {
        nextAt = dueAt;
        break;
      }
      due.push(idInIndex(key));
    }
    if (nextAt !== undefined && nextAt !== neverMs) this.#wakeBy(nextAt);
    return due;
  }

  /**
   * Makes sure that the timer expires at a time or earlier. The timer is never postponed: if it expires too early,
   * `wake` finds nothing to do and sets it again.
   */
  #wakeBy(atMs: number): void {
    // A timer that has expired already would run again within the same command, which would no longer be bounded.
    const wakeAt = Math.max(atMs, this.#context.now + 1);
    const head = this.#head;
    if (head.wakeAt !== 0 && head.wakeAt <= wakeAt) return;
    head.wakeAt = wakeAt;
    this.#table.put(queueKeys.timer, nothing, wakeAt);
  }

  #firstKey(range: Range): Key | undefined {
    for (const [key] of this.#table.scan(range)) return key;
    return undefined;
  }
}

/** Makes changes to a queue as one {@link QueueWrite}, and carries their effects to the queues of parents and children. */
export function change<Output>(
  table: Table,
  context: WriteContext,
  run: (queue: QueueWrite) => Output,
): Output {
  const relay: FamilyRelay = { notices: [], linksLeft: queueLimits.batchJobs };
  const queue = new QueueWrite(table, context, relay);
  const output = run(queue);
  queue.finish();
  while (relay.notices.length > 0) deliver(relay.notices.splice(0), context, relay);
  return output;
}

/** Each write is finished before the next begins, because two of them may be to the same queue. */
function deliver(
  notices: readonly FamilyNotice[],
  context: WriteContext,
  relay: FamilyRelay,
): void {
  // The name of a queue that was dropped may be in other use now.
  const deliverable = notices.filter(({ queue }) => context.has(queue));
  for (const [first, ...others] of Map.groupBy(deliverable, ({ queue }) => queue.name).values()) {
    invariant(first !== undefined, "a group has a member");
    const queue = new QueueWrite(context.table(first.queue), context, relay);
    for (const notice of [first, ...others]) notice.deliver(queue.family);
    queue.finish();
  }
}

function readWorker(table: Table, number: number): WorkerRecord | undefined {
  const entry = table.get(queueKeys.worker + counterKey(number));
  return entry && decodeWorker(entry.value);
}

function hasFreeSlot({ assigned, slots, isReserved, awaitedToken }: WorkerRecord): boolean {
  return assigned < slots && !isReserved && awaitedToken === 0;
}

function startKey(atMs: number, token: number): Key {
  return queueKeys.starts + counterKey(atMs) + counterKey(token);
}
