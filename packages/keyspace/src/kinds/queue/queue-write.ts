import { invariant, MosaikError } from "@mosaik/primitives";
import { reserveRetryMs } from "../../config.ts";
import type { WriteContext } from "../../operation.ts";
import {
  counterKey,
  type Key,
  prefixRange,
  type Range,
  readCounter,
  type Table,
  take,
} from "../../table.ts";
import { decodeData, encodeData } from "../../wire.ts";
import {
  assignmentKey,
  assignmentPrefix,
  decodeJob,
  decodeMode,
  decodeWorker,
  encodeAssignment,
  encodeJob,
  encodeQueueHead,
  encodeWorker,
  firstUnsuspectedKey,
  idInIndex,
  indexKey,
  indexPrefixes,
  isSuspectJob,
  type JobRecord,
  nothing,
  type QueueHead,
  type QueueMode,
  type QueueRules,
  queueKeys,
  readQueueHead,
  tokenInAssignment,
  type WorkerRecord,
} from "./layout.ts";
import { queueLimits } from "./limits.ts";

/** A job to add. */
export interface NewJob {
  readonly id: Key;
  readonly value: Uint8Array;
  readonly priority?: number | undefined;
  readonly delayMs?: number | undefined;
  /** The calendar time at which it may start, in milliseconds since 1970. It takes the place of `delayMs`. */
  readonly atMs?: number | undefined;
}

/** What a worker says about one of its runs. Every kind but `progress` ends the run and frees its slot. */
export type Report = { readonly id: Key; readonly token: number } & (
  | { readonly kind: "progress"; readonly output: Uint8Array }
  | { readonly kind: "completed"; readonly output: Uint8Array | null }
  /** Without `retryInMs`, the job becomes a dead letter. */
  | { readonly kind: "failed"; readonly error: string; readonly retryInMs: number | null }
  /** The handler was never called, or its job was removed. It does not count as an attempt. */
  | { readonly kind: "declined" }
);

/** The fields of a job that no run may report on. */
const withoutRun = { worker: 0, token: 0, output: null } as const;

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
  readonly #workers = new Map<number, WorkerRecord>();
  #mode: QueueMode;

  constructor(table: Table, context: WriteContext) {
    this.#table = table;
    this.#context = context;
    this.#head = readQueueHead(table);
    this.#mode = decodeMode(table.get(queueKeys.mode)?.value);
  }

  /** Adds a job, and returns false if its id is taken. @throws `REJECTED` while the queue is draining. */
  add({ id, value, priority = 0, delayMs = 0, atMs }: NewJob): boolean {
    if (this.#job(id) !== undefined) return false;
    if (this.#mode === "draining") {
      const message = "the queue is draining, and accepts no jobs until resume() is called";
      throw new MosaikError("REJECTED", message, { data: { reason: "draining" } });
    }
    const context = this.#context;
    this.#table.put(queueKeys.value + id, value);
    this.#move(id, undefined, {
      ...withoutRun,
      ...this.#dueIn(atMs === undefined ? delayMs : Math.ceil(atMs - context.wallMs)),
      priority,
      order: context.nextToken(),
      addedIn: context.version,
      attempt: 0,
      failures: 0,
      losses: 0,
      error: "",
    });
    return true;
  }

  /** Lets a dead letter wait again, and returns false for any other job. */
  retry(id: Key): boolean {
    const job = this.#job(id);
    if (job?.state !== "failed") return false;
    this.#move(id, job, { ...job, ...withoutRun, ...this.#dueIn(0), failures: 0, losses: 0 });
    return true;
  }

  /** Removes a job in any state, and returns whether there was one. */
  remove(id: Key): boolean {
    const job = this.#job(id);
    if (job === undefined) return false;
    // Those who wait for the job must see its completion, even if retention removes it in the same write.
    if (this.#changedJobs.delete(id)) this.#table.put(queueKeys.job + id, encodeJob(job));
    this.#table.delete(queueKeys.job + id);
    this.#table.delete(queueKeys.value + id);
    this.#head.counts[job.state]--;
    // The handler may take a while to stop, so the assignment is only revoked, and keeps the worker's slot.
    if (job.state === "running") this.#table.put(indexKey(id, job), nothing);
    else this.#table.delete(indexKey(id, job));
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
    this.#head.rules = rules;
    this.#expireCompleted();
  }

  /** Registers the worker that holds a lease, and returns its number. */
  join(lease: string, slots: number): number {
    const number = this.#context.version;
    if (this.#table.get(queueKeys.lease + lease) !== undefined || this.#worker(number)) {
      throw new MosaikError("ALREADY_EXISTS", "a lease or a write can register only one worker");
    }
    this.#table.put(queueKeys.lease + lease, encodeData(number));
    this.#workers.set(number, { slots: 0, assigned: 0, suspectToken: 0 });
    this.#head.workers++;
    this.setSlots(number, slots);
    return number;
  }

  /** Changes the number of jobs that a worker wants at a time, and returns false if it is not registered. */
  setSlots(number: number, slots: number): boolean {
    const worker = this.#worker(number);
    if (worker !== undefined) this.#changeWorker(number, worker, { slots });
    return worker !== undefined;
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
    table.delete(queueKeys.lease + lease);
    table.delete(queueKeys.worker + counterKey(number));
    table.delete(queueKeys.freeWorker + counterKey(number));
    this.#workers.delete(number);
    this.#head.workers--;
  }

  /** Applies a report. Repeating it has no further effect. */
  report(number: number, report: Report): void {
    const { id, token } = report;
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
      case "failed": {
        const { error, retryInMs } = report;
        const next =
          retryInMs === null ? ({ state: "failed", atMs } as const) : this.#dueIn(retryInMs);
        this.#move(id, job, { ...job, ...withoutRun, ...next, error, failures: job.failures + 1 });
      }
    }
  }

  /** Does what has become due, now that the timer has expired, and sets the timer anew. */
  wake(): void {
    this.#head.wakeAt = 0;
    for (const id of this.#takeDue("delayed", 0)) {
      const job = this.#indexedJob(id);
      this.#move(id, job, { ...job, state: "waiting" });
    }
    this.#expireCompleted();
  }

  /** Starts the jobs that can start, applies the retention, and stores the records. */
  finish(): void {
    const table = this.#table;
    this.#startJobs();
    this.#trimCompleted();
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

  /** Changes the state of a job. The index of running jobs consists of the assignments, which the callers maintain. */
  #move(id: Key, before: JobRecord | undefined, after: JobRecord): void {
    const { counts, rules } = this.#head;
    if (before !== undefined) {
      counts[before.state]--;
      if (before.state !== "running") this.#table.delete(indexKey(id, before));
    }
    counts[after.state]++;
    if (after.state !== "running") this.#table.put(indexKey(id, after), nothing);
    this.#changedJobs.set(id, after);
    if (after.state === "delayed") this.#wakeBy(after.atMs);
    if (after.state === "completed" && rules) this.#wakeBy(after.atMs + rules.retainMs);
  }

  #dueIn(delayMs: number): Pick<JobRecord, "state" | "atMs"> {
    const { now } = this.#context;
    return delayMs > 0
      ? { state: "delayed", atMs: now + delayMs }
      : { state: "waiting", atMs: now };
  }

  /** The job keeps the token of its run, so that a result which is on its way still counts. */
  #giveBack(id: Key, job: JobRecord, isLost: boolean): void {
    const losses = job.losses + Number(isLost);
    const returned = { ...job, ...this.#dueIn(0), losses, output: null };
    if (losses < queueLimits.losses) return this.#move(id, job, returned);
    const error =
      `the job has lost its worker ${losses} times. It may be crashing the process, or blocking the event loop for ` +
      "longer than the worker's leaseMs";
    this.#move(id, job, { ...returned, state: "failed", error });
  }

  #worker(number: number): WorkerRecord | undefined {
    const known = this.#workers.get(number);
    if (known !== undefined) return known;
    const entry = this.#table.get(queueKeys.worker + counterKey(number));
    return entry && decodeWorker(entry.value);
  }

  #changeWorker(number: number, before: WorkerRecord, changes: Partial<WorkerRecord>): void {
    const after = { ...before, ...changes };
    this.#workers.set(number, after);
    const isFree = after.assigned < after.slots;
    if (isFree === before.assigned < before.slots) return;
    const key = queueKeys.freeWorker + counterKey(number);
    if (isFree) this.#table.put(key, nothing);
    else this.#table.delete(key);
  }

  #freeSlot(number: number, token: number, id: Key): void {
    if (!this.#table.delete(assignmentKey(number, token, id))) return;
    const worker = this.#worker(number);
    invariant(worker !== undefined, "an assignment belongs to a registered worker");
    const suspectToken = worker.suspectToken === token ? 0 : worker.suspectToken;
    this.#changeWorker(number, worker, { assigned: worker.assigned - 1, suspectToken });
  }

  /** Assigns waiting jobs to the workers with free slots. */
  #startJobs(): void {
    const head = this.#head;
    if (this.#mode === "paused" || head.counts.waiting === 0 || head.workers === 0) return;
    const permits = this.#permits();
    let range = prefixRange(indexPrefixes.waiting);
    let started = 0;
    let bytes = 0;
    let isOutOfPermits = false;
    while (head.counts.waiting > 0) {
      let number = this.#nextFreeWorker(head.lastWorker);
      const key = number === undefined ? undefined : this.#firstKey(range);
      if (key === undefined) break;
      isOutOfPermits = started >= permits;
      if (isOutOfPermits) break;
      if (started >= queueLimits.batchJobs || bytes >= queueLimits.startedBytes) {
        this.#wakeBy(this.#context.now);
        break;
      }
      // The result of a run is never refused. So this is what keeps results from growing a full key space without end.
      if (this.#context.isReserveSpent()) {
        this.#wakeBy(this.#context.now + reserveRetryMs);
        break;
      }
      if (key < firstUnsuspectedKey) number = this.#nextWorkerWithoutSuspect();
      // Suspects that no worker can take must not hold up the other jobs.
      if (number === undefined) range = { ...range, start: firstUnsuspectedKey };
      else {
        bytes += this.#assign(idInIndex(key), number);
        started++;
      }
    }
    this.#countStarts(started, isOutOfPermits);
  }

  /** Starts a run, and returns the size of the job's value. */
  #assign(id: Key, number: number): number {
    const job = this.#indexedJob(id);
    const value = this.#table.get(queueKeys.value + id)?.value;
    const worker = this.#worker(number);
    invariant(value !== undefined, "every job has a value");
    invariant(worker !== undefined, "the index of free workers lists registered workers");
    const token = this.#context.nextToken();
    const attempt = job.attempt + 1;
    const atMs = this.#context.now;
    this.#move(id, job, { ...job, state: "running", atMs, attempt, worker: number, token });
    this.#table.put(
      assignmentKey(number, token, id),
      encodeAssignment({ attempt, failures: job.failures, value }),
    );
    const suspectToken = isSuspectJob(job) ? token : worker.suspectToken;
    this.#changeWorker(number, worker, { assigned: worker.assigned + 1, suspectToken });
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

  #nextWorkerWithoutSuspect(): number | undefined {
    const free = take(this.#table, prefixRange(queueKeys.freeWorker), queueLimits.batchJobs);
    return free
      .map(([key]) => readCounter(key, 1))
      .find((number) => this.#worker(number)?.suspectToken === 0);
  }

  /** The number of jobs that may start now. The window slides, so the limit holds for every period of its length. */
  #permits(): number {
    const head = this.#head;
    const { rateJobs = 0, rateMs = 0 } = head.rules ?? {};
    if (head.recentStarts > 0) {
      const end = queueKeys.starts + counterKey(Math.max(0, this.#context.now - rateMs + 1));
      const over = take(this.#table, { start: queueKeys.starts, end }, queueLimits.batchJobs);
      for (const [key, { value }] of over) {
        this.#table.delete(key);
        head.recentStarts -= decodeData<number>(value);
      }
    }
    return rateJobs === 0 ? Number.POSITIVE_INFINITY : rateJobs - head.recentStarts;
  }

  #countStarts(started: number, isOutOfPermits: boolean): void {
    const { rules } = this.#head;
    if (rules === undefined || rules.rateJobs === 0) return;
    if (started > 0) {
      const key = queueKeys.starts + counterKey(this.#context.now);
      const earlier = this.#table.get(key);
      this.#table.put(key, encodeData(started + (earlier ? decodeData<number>(earlier.value) : 0)));
      this.#head.recentStarts += started;
    }
    const oldest = isOutOfPermits ? this.#firstKey(prefixRange(queueKeys.starts)) : undefined;
    if (oldest !== undefined) this.#wakeBy(readCounter(oldest, 1) + rules.rateMs);
  }

  /** Removes the completed jobs that are older than the retention allows. */
  #expireCompleted(): void {
    const { rules } = this.#head;
    if (rules === undefined) return;
    for (const id of this.#takeDue("completed", rules.retainMs)) this.remove(id);
  }

  /** Removes the oldest completed jobs beyond the number that the retention allows. */
  #trimCompleted(): void {
    const { counts, rules } = this.#head;
    const excess = rules === undefined ? 0 : counts.completed - rules.retainJobs;
    if (excess <= 0) return;
    const range = prefixRange(indexPrefixes.completed);
    for (const [key] of take(this.#table, range, Math.min(excess, queueLimits.batchJobs))) {
      this.remove(idInIndex(key));
    }
    if (excess > queueLimits.batchJobs) this.#wakeBy(this.#context.now);
  }

  /** A batch of the jobs in a state whose time lies `afterMs` in the past. It sets the timer for the next such job. */
  #takeDue(state: "delayed" | "completed", afterMs: number): Key[] {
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
    if (nextAt !== undefined) this.#wakeBy(nextAt);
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
