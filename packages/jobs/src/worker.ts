import { type CollectionRef, call, type Key, type KeyspaceClient } from "@mosaik/keyspace";
import {
  type JobAssignment,
  type QueueRules,
  type Report,
  registerWorker,
  reportRuns,
} from "@mosaik/keyspace/queue";
import {
  type BackoffPolicy,
  backoffMs,
  condition,
  detached,
  isMosaikError,
  MosaikError,
  OncePerTurn,
  onAbort,
  type Timer,
  WatchSource,
  waitAtMost,
} from "@mosaik/primitives";
import { inBatches } from "./batches.ts";
import { closeReleaseMs, closeReportsMs, workerBackoff } from "./config.ts";
import { describeFailure, isPermanent } from "./failure.ts";
import { decodeJobId, type JobFormat } from "./job-format.ts";
import { Registration } from "./registration.ts";

/** One run of a job, as its handler sees it. */
export interface JobRun {
  /** The id of the job. */
  readonly id: string;
  /** The number of this run among the runs of the job, from 1. */
  readonly attempt: number;
  /**
   * A fencing token: no other run has it, even of a job with the same id, and every later run has a higher one. Pass
   * it to the resources that the job changes, and let them refuse a lower token than they have seen.
   */
  readonly token: number;
  /**
   * Aborts when the handler should stop. Whatever it returns or throws after that is ignored. The reason is a
   * `MosaikError`: `TIMEOUT` after the queue's `timeoutMs`, `NOT_FOUND` if the job was removed, `LEASE_LOST` if the job
   * may be running elsewhere, and `CLOSED` if the node is closing.
   */
  readonly signal: AbortSignal;
  /**
   * Reports progress, which others see as `job.progress`. Of several reports in a short time, only the last is stored.
   *
   * @param value - anything that superjson can encode, up to 256 KiB.
   * @throws `INVALID_VALUE` or `TOO_LARGE`.
   */
  progress(value: unknown): void;
}

/** A function that runs a job and returns its result. If it throws, the attempt has failed. */
export type JobHandler<Value, Result> = (value: Value, run: JobRun) => Result | PromiseLike<Result>;

/** Options of `queue.work()`. */
export interface WorkOptions {
  /** The most handlers that run at the same time, from 1 to 1,000. Default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * How long the worker may be silent before its jobs run elsewhere, in milliseconds, from 1,000 to 24 hours. A job
   * may take longer, because the lease is renewed, but **a handler must not block the event loop for that long.** The
   * jobs of a process that has died do not wait for the lease, as long as its machine is up. Default: 15,000.
   */
  readonly leaseMs?: number | undefined;
}

/** A worker of a queue. It runs jobs until it or its node is closed, and outlasts all other failures. */
export interface JobWorker extends AsyncDisposable {
  /** The number of handlers that are running, including those that have not returned since their signal aborted. */
  readonly running: number;
  /**
   * Shuts the worker down gracefully: it starts no more jobs, waits for its handlers, and stores their outcomes. It does
   * not wait for a handler whose signal has aborted. It never rejects, and it also ends if the data nodes are away.
   */
  close(): Promise<void>;
}

/** The settings of a {@link Worker}. */
export interface WorkerInit<Value> {
  readonly client: KeyspaceClient;
  readonly queue: CollectionRef;
  readonly format: JobFormat<Value, unknown>;
  readonly handler: JobHandler<Value, unknown>;
  readonly rules: QueueRules;
  readonly attempts: number;
  readonly backoff: BackoffPolicy;
  readonly timeoutMs: number | undefined;
  readonly concurrency: number;
  readonly leaseMs: number;
}

/** An assignment whose end has not been decided yet. */
interface Run {
  readonly registration: Registration;
  readonly key: Key;
  readonly token: number;
  readonly controller: AbortController;
  timeout: Timer | undefined;
}

/** A report that the data nodes have not confirmed, with the number of the worker that was given the run. */
interface PendingReport {
  readonly worker: number;
  readonly report: Report;
}

/**
 * A worker. The data nodes push assignments to it, and it reports how each run has ended.
 *
 * 1. A handler starts only while the lease is held under which its job was assigned.
 * 2. A handler keeps its slot until it returns. If it has outlived its assignment, the worker asks for one job less.
 * 3. One request is under way at a time. Reports that arise meanwhile share the next one, and are sent until they are
 *    confirmed; the queue counts each of them once.
 */
export class Worker<Value> implements JobWorker {
  readonly #init: WorkerInit<Value>;
  readonly #runs = new Map<number, Run>();
  /** The latest report of each run, by its token. */
  readonly #reports = new Map<number, PendingReport>();
  /** The runs whose handlers have not returned. */
  readonly #handlers = new Set<Run>();
  /** Changes whenever `close()` may be able to go on. */
  readonly #progress = new WatchSource(0);
  readonly #sending: OncePerTurn;
  #registration: Registration | undefined;
  /** The slots that the queue is known to have for this worker; `undefined` if that has to be confirmed. */
  #confirmedSlots: number | undefined;
  #hasJoined = false;
  #isBusy = false;
  #failures = 0;
  #pause: Timer | undefined;
  #state: "working" | "stopping" | "closed" = "working";
  #closing: Promise<void> | undefined;

  constructor(init: WorkerInit<Value>) {
    this.#init = init;
    this.#sending = new OncePerTurn(init.client.context.clock, () => void this.#send());
    this.#sending.schedule();
  }

  get running(): number {
    return this.#handlers.size;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { clock, log } = this.#init.client.context;
    if (this.#state === "working") this.#state = "stopping";
    this.#changed();
    await condition(this.#progress, () =>
      [...this.#runs.values()].every(({ controller }) => controller.signal.aborted),
    );
    const reported = condition(this.#progress, () => this.#reports.size === 0);
    if (!(await waitAtMost(clock, closeReportsMs, Promise.resolve(reported)))) {
      log.warn(
        "a worker has closed before its last outcomes were stored, so those jobs may run again",
        {
          queue: this.#init.queue.name,
          jobs: this.#reports.size,
        },
      );
    }
    const releasing = this.#registration?.lease.release();
    this.#end();
    if (releasing !== undefined) await waitAtMost(clock, closeReleaseMs, releasing);
  }

  #end(): void {
    this.#state = "closed";
    this.#pause?.cancel();
    this.#reports.clear();
    this.#changed();
  }

  #changed(): void {
    this.#sending.schedule();
    if (this.#state !== "working") this.#progress.set(this.#progress.value + 1);
  }

  /** The number of assignments that this worker has room for. */
  #slots(): number {
    if (this.#state !== "working") return 0;
    let slots = this.#init.concurrency;
    for (const { token } of this.#handlers) if (!this.#runs.has(token)) slots--;
    return slots;
  }

  /** Makes the next request, if one is needed. Reports go first, so that a finished job is not assigned again. */
  async #send(): Promise<void> {
    if (this.#isBusy || this.#pause !== undefined || this.#state === "closed") return;
    const registration = this.#registration;
    const [first] = this.#reports.values();
    let request: Promise<void>;
    if (first !== undefined) request = this.#report(first.worker);
    else if (registration === undefined && this.#state === "working") request = this.#join();
    else if (registration !== undefined && this.#confirmedSlots !== this.#slots()) {
      request = this.#report(registration.number);
    } else return;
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
    if (this.#state === "closed" || isMosaikError(error, "CLOSED")) return this.#end();
    const { clock, log, random } = this.#init.client.context;
    const facts = { queue: this.#init.queue.name, error: String(error) };
    if (this.#failures++ === 0) log.warn("a worker cannot use its queue, and keeps trying", facts);
    this.#pause = clock.after(backoffMs(workerBackoff, this.#failures, random), () => {
      this.#pause = undefined;
      this.#changed();
    });
  }

  async #join(): Promise<void> {
    const { client, queue, leaseMs, rules } = this.#init;
    const slots = this.#slots();
    const { lease, output: number } = await client.leases.grant(
      { leaseMs, collection: queue, key: "", isExclusive: false },
      (id) => call(queue, registerWorker, { lease: id, slots, rules, isNew: !this.#hasJoined }),
    );
    this.#hasJoined = true;
    if (this.#state === "closed") return lease.release();
    const registration: Registration = new Registration(client, queue, lease, number, {
      assigned: (token, id, assignment) => this.#assigned(registration, token, id, assignment),
      revoked: (token) => {
        const reason = new MosaikError("NOT_FOUND", "the job was removed from its queue");
        const run = this.#runs.get(token);
        if (run !== undefined) abort(run, reason);
        this.#changed();
      },
      deleted: (token) => {
        if (this.#runs.has(token)) lease.lose("the data nodes have ended it");
      },
      missed: () => {
        this.#confirmedSlots = undefined;
        this.#changed();
      },
    });
    this.#registration = registration;
    this.#confirmedSlots = slots;
    onAbort(lease.signal, (reason) => this.#leaseEnded(reason));
    // A lease that is lost from the start counts as a failure, so that the next attempt comes after a pause.
    lease.signal.throwIfAborted();
  }

  #leaseEnded(reason: unknown): void {
    const runs = [...this.#runs.values()];
    this.#registration = undefined;
    this.#runs.clear();
    for (const run of runs) {
      run.timeout?.cancel();
      abort(run, reason);
    }
    // A lease is released only when the worker or its node closes.
    if (isMosaikError(reason, "CLOSED")) return this.#end();
    this.#init.client.context.log.warn("a worker has lost its lease, and will register again", {
      queue: this.#init.queue.name,
      abortedRuns: runs.length,
      reason: String(reason),
    });
    this.#changed();
  }

  async #report(worker: number): Promise<void> {
    const { client, queue } = this.#init;
    const own = [...this.#reports.values()].filter((pending) => pending.worker === worker);
    const [batch = []] = inBatches(own, ({ report }) => bytesOf(report));
    const slots = this.#slots();
    const reports = batch.map(({ report }) => report);
    this.#confirmedSlots = undefined;
    const isRegistered = await client.run(call(queue, reportRuns, { worker, slots, reports }));
    for (const pending of batch) {
      const { token } = pending.report;
      if (this.#reports.get(token) === pending) this.#reports.delete(token);
    }
    if (this.#registration?.number !== worker) return;
    if (isRegistered) this.#confirmedSlots = slots;
    else this.#registration.lease.lose("the queue no longer knows this worker");
  }

  #assigned(
    registration: Registration,
    token: number,
    key: Key,
    assignment: JobAssignment | undefined,
  ): void {
    const run = { registration, key, token, controller: new AbortController(), timeout: undefined };
    this.#runs.set(token, run);
    // The changes that have arrived with this one may revoke it, so the handler starts after all of them.
    queueMicrotask(() => {
      if (!registration.lease.isHeld) return;
      const isWanted = this.#state === "working" && this.#handlers.size < this.#init.concurrency;
      if (isWanted && assignment !== undefined && !run.controller.signal.aborted) {
        void this.#run(run, assignment);
      } else this.#decide(run, { kind: "declined", id: key, token });
    });
  }

  async #run(run: Run, { attempt, failures, value }: JobAssignment): Promise<void> {
    const { client, format, handler, timeoutMs } = this.#init;
    const { key, token, registration } = run;
    const { signal } = run.controller;
    const id = decodeJobId(key);
    const fail = (thrown: unknown, isFinal: boolean): void =>
      this.#fail(run, attempt, failures + 1, thrown, isFinal);
    const progress = (progress: unknown): void => {
      const output = format.encodeProgress(progress, id);
      if (!this.#runs.has(token)) return;
      const report = { kind: "progress", id: key, token, output } as const;
      this.#reports.set(token, { worker: registration.number, report });
      this.#changed();
    };
    if (timeoutMs !== undefined) {
      run.timeout = client.context.clock.after(timeoutMs, () => {
        const message = `the job ran for longer than its timeoutMs of ${timeoutMs} ms`;
        const error = new MosaikError("TIMEOUT", message);
        if (!signal.aborted) fail(error, false);
        abort(run, error);
      });
    }
    this.#handlers.add(run);
    let hasReturned = false;
    try {
      const result = await detached(() =>
        handler(format.decodeValue(value, id), { id, attempt, token, signal, progress }),
      );
      hasReturned = true;
      if (!signal.aborted) {
        const output = format.encodeResult(result, id);
        this.#decide(run, { kind: "completed", id: key, token, output });
      }
    } catch (thrown) {
      // The work has been done, so another attempt would repeat it and then fail in the same way.
      const message = "the handler has succeeded, but its result cannot be stored";
      if (hasReturned) fail(new Error(message, { cause: thrown }), true);
      else if (!signal.aborted) fail(thrown, isPermanent(thrown));
    }
    this.#handlers.delete(run);
    // If the run is still undecided, its job was removed, and only the slot remains to be freed.
    this.#decide(run, { kind: "declined", id: key, token });
    this.#changed();
  }

  #fail(run: Run, attempt: number, failures: number, thrown: unknown, isFinal: boolean): void {
    const { client, queue, attempts, backoff } = this.#init;
    const { log, random } = client.context;
    const error = describeFailure(thrown);
    const retryInMs =
      isFinal || failures >= attempts ? null : Math.ceil(backoffMs(backoff, failures, random));
    const inOneLine = error.replace(/\n\s*/g, " ");
    const facts = { queue: queue.name, id: decodeJobId(run.key), attempt, error: inOneLine };
    if (retryInMs === null) log.warn("a job has failed, and is a dead letter now", facts);
    else log.warn("a job has failed, and will be retried", { ...facts, retryInMs });
    this.#decide(run, { kind: "failed", id: run.key, token: run.token, error, retryInMs });
  }

  /** Ends a run with a report, unless it has ended. */
  #decide(run: Run, report: Report): void {
    if (!this.#runs.delete(run.token)) return;
    run.timeout?.cancel();
    this.#reports.set(run.token, { worker: run.registration.number, report });
    this.#changed();
  }
}

function abort({ controller }: Run, reason: unknown): void {
  detached(() => controller.abort(reason));
}

function bytesOf(report: Report): number {
  // A character takes up to three bytes in UTF-8.
  if (report.kind === "failed") return 2 * report.id.length + 3 * report.error.length;
  return 2 * report.id.length + ("output" in report ? (report.output?.byteLength ?? 0) : 0);
}
