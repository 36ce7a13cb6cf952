import {
  backoffMs,
  condition,
  Deadline,
  detached,
  encodeHex,
  inspectable,
  isMosaikError,
  MosaikError,
  sleep,
  type Timer,
  WatchSource,
} from "@mosaik/primitives";
import { chunkBytesMax, jobLimits } from "../config.ts";
import type { EncodedChange } from "../machine.ts";
import type { CollectionAccess } from "../operations.ts";
import { approximateBytes, encodeArgument, type Values } from "../values.ts";
import { execute, machineOf } from "./access.ts";
import type { StoredJob } from "./job.ts";
import type { WorkerFields } from "./job-machine.ts";

/** The run of a job, as its handler sees it. */
export interface JobRun {
  readonly key: string;
  /** Number of this run, from 1. Pass it as fencing token to the resources that the job changes. */
  readonly attempt: number;
  /**
   * Aborts when the run has lost its lease, so that the job may already run elsewhere, when the job was
   * removed, and when the queue is closed on this node.
   */
  readonly signal: AbortSignal;
  /**
   * Reports progress: any value that superjson supports. Of several reports in a short time, only the last one
   * is stored.
   */
  progress(value: unknown): void;
}

/** A function that runs a job and returns its result. If it throws, the attempt has failed. */
export type JobHandler<Value, Result> = (value: Value, run: JobRun) => Result | PromiseLike<Result>;

/** The attempts of a job whose handler throws. */
export interface JobRetry {
  /** Number of runs that may fail; the last one makes the job a dead letter. Default: 5. */
  readonly attempts?: number;
  /**
   * The delay after the first failure, in milliseconds. It doubles with each further failure, and up
   * to 20 % is taken off at random. Default: 1,000.
   */
  readonly backoffMs?: number;
  /** Longest delay, ms. Default: an hour. */
  readonly backoffMaxMs?: number;
}

/** Options of `work()`. */
export interface WorkOptions {
  /** Largest number of jobs that run at the same time, 1 to 1,000. Default: 1. */
  readonly concurrency?: number;
  /**
   * Time without a sign of life after which the jobs of this worker run elsewhere, ms, at least 1,000. The jobs
   * of a process that ended do so at once. **A handler must not block the event loop for longer.** Default:
   * 15,000.
   */
  readonly leaseMs?: number;
}

/** A worker of a queue on this node. */
export interface JobWorker extends AsyncDisposable {
  /** Number of handlers that run now. */
  readonly running: number;
  /** Starts no more jobs, waits for those that run, and ends the worker. Idempotent. */
  close(): Promise<void>;
}

/** Settings of a {@link Worker}. */
export interface WorkerInit {
  readonly access: CollectionAccess;
  readonly handler: JobHandler<unknown, unknown>;
  readonly results: Values<unknown>;
  readonly retry: Required<JobRetry>;
  /** True if the queue has a rate limit. */
  readonly isLimited: boolean;
  readonly concurrency: number;
  readonly leaseMs: number;
}

/** A run that the queue has assigned. It stays until its report is committed. */
interface Run {
  readonly attempt: number;
  /** `undefined` once the handler has ended: its signal aborts no more. */
  controller: AbortController | undefined;
}

type WorkerState = "working" | "stopping" | "closed";
type Report = readonly [kind: string, key: string, attempt: number, ...detail: unknown[]];

/**
 * A worker: registers itself in the queue, runs the jobs that the queue assigns to it, and reports the outcomes.
 *
 * 1. The committed state decides what runs here. A run that the state does not have is aborted.
 * 2. Every run ends with a report, which is repeated until it is committed, and counts once.
 * 3. Without a confirmed report for the time of the lease, all runs are aborted: the leader measures the same
 * time, but from a later moment.
 */
export class Worker implements JobWorker {
  readonly #init: WorkerInit;
  readonly #runs = new Map<string, Run>();
  readonly #handlers = new WatchSource(0);
  readonly #following: Disposable[];
  #id = "";
  /** The record of this worker in the state at the last comparison; it changes with each assignment. */
  #record: WorkerFields | undefined;
  /** The number of the last start that it was assigned. */
  #turn = 0;
  #state: WorkerState = "working";
  #reports: Report[] = [];
  #sending: Promise<void> | undefined;
  /** The time at which the last confirmed report was sent, on the monotonic clock. */
  #confirmedMs = 0;
  #renewal: Timer | undefined;
  #closing: Promise<void> | undefined;

  constructor(init: WorkerInit) {
    this.#init = init;
    const { collectionState, group } = init.access;
    const closed = (): void =>
      this.#end(new MosaikError("CLOSED", "the queue is closed on this node"));
    this.#following = [collectionState.changed.subscribe(() => this.#compare())];
    init.access.beforeClose.add(this.#release);
    this.#following.push(group.status.subscribe(() => {}, closed)); // at once if the queue is closed already
    void this.#register();
  }

  get running(): number {
    return this.#handlers.value;
  }

  close(): Promise<void> {
    this.#closing ??= this.#finish();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #isClosed(): boolean {
    return this.#state === "closed";
  }

  /** Aborts all runs, gives their jobs back, and ends the worker. */
  readonly #release = async (): Promise<void> => {
    if (this.#isClosed) return;
    this.#end(new MosaikError("CLOSED", "the queue was closed on this node"));
    const { access } = this.#init;
    using deadline = new Deadline(access.context.clock, jobLimits.releaseMs);
    await execute(access, ["leave", this.#id, null, []], { signal: deadline.signal }).catch(
      () => {},
    ); // or the lease ends
  };

  async #finish(): Promise<void> {
    if (this.#isClosed) return;
    this.#state = "stopping";
    await this.#untilSent(this.#joining(0));
    await condition(this.#handlers, (count) => count === 0);
    await this.#send();
    await this.#untilSent(["leave", this.#id, null, []]);
    this.#end(undefined);
  }

  #end(reason: unknown): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#renewal?.cancel();
    for (const each of this.#following) each[Symbol.dispose]();
    this.#init.access.beforeClose.delete(this.#release);
    this.#abort(reason);
  }

  #abort(reason: unknown): void {
    for (const { controller } of this.#runs.values()) detached(() => controller?.abort(reason));
  }

  /** Registers this worker under a new id. */
  async #register(): Promise<void> {
    const { context, process } = this.#init.access;
    this.#id = `${process}/${encodeHex(context.random.bytes(6))}`;
    this.#record = undefined;
    this.#turn = 0;
    await this.#untilSent(this.#joining(this.#init.concurrency));
    this.#compare();
  }

  #joining(slots: number): EncodedChange {
    const { access, leaseMs, isLimited } = this.#init;
    return ["join", this.#id, access.context.peer, slots, leaseMs, isLimited];
  }

  /** Starts and aborts runs as the state of the queue says. */
  #compare(): void {
    const machine = machineOf(this.#init.access);
    const record = machine.worker(this.#id);
    if (record === this.#record || this.#state === "closed") return;
    this.#record = record;
    // A member that opens its log again passes through earlier states: what they assign has run already.
    if (record !== undefined && record.turn < this.#turn) return;
    const isAssigned = record !== undefined && record.turn > this.#turn;
    this.#turn = record?.turn ?? 0;
    const assigned = new Map([...machine.runBy(this.#id)].map((job) => [job.key, job]));
    for (const [key, { attempt, controller }] of this.#runs) {
      if (assigned.get(key)?.attempt === attempt) continue;
      this.#runs.delete(key);
      detached(() => controller?.abort(leaseLost()));
    }
    for (const job of isAssigned ? assigned.values() : [])
      if (!this.#runs.has(job.key)) void this.#run(job);
    if (record === undefined && this.#state === "working") void this.#register();
  }

  async #run(job: StoredJob): Promise<void> {
    const { key, attempt } = job;
    const { handler, results, access } = this.#init;
    const controller = new AbortController();
    const { signal } = controller;
    if (this.#renewal === undefined) {
      this.#confirmedMs = access.context.clock.monotonic();
      this.#renewLater();
    }
    const run: Run = { attempt, controller };
    this.#runs.set(key, run);
    this.#handlers.set(this.#handlers.value + 1);
    const progress = (value: unknown): void => {
      const isSame = ([kind, of]: Report): boolean => kind === "progress" && of === key;
      this.#reports = this.#reports.filter((report) => !isSame(report));
      this.#report(["progress", key, attempt, 0, limited(encodeArgument(value))]);
    };
    await undefined; // not in the turn in which the change is applied
    try {
      const result = await detached(() => handler(job.value, { key, attempt, signal, progress }));
      const output = result === undefined ? undefined : limited(results.encodeInput(result));
      this.#report(["completed", key, attempt, access.context.clock.now(), output]);
    } catch (error) {
      this.#report(signal.aborted ? ["released", key, attempt] : this.#failure(job, error));
    } finally {
      run.controller = undefined;
      this.#handlers.set(this.#handlers.value - 1);
    }
  }

  #failure({ key, attempt, failures }: StoredJob, thrown: unknown): Report {
    const error = inspectable(thrown);
    const { retry, access } = this.#init;
    const { clock, random, log } = access.context;
    const isFinal = failures + 1 >= retry.attempts;
    const policy = {
      firstMs: retry.backoffMs,
      longestMs: retry.backoffMaxMs,
      jitter: jobLimits.backoffJitter,
    };
    const atMs = clock.now() + (isFinal ? 0 : backoffMs(policy, failures + 1, random));
    const text = String(error instanceof Error ? (error.stack ?? error) : error);
    if (isFinal)
      log.warn("a job failed and is a dead letter now", { queue: access.name, key, error });
    return ["failed", key, attempt, atMs, text.slice(0, jobLimits.errorLengthMax), isFinal];
  }

  #report(report: Report): void {
    this.#reports.push(report);
    void this.#send();
  }

  /** Sends the reports, one command at a time: those that come meanwhile go into the next one. */
  #send(): Promise<void> {
    this.#sending ??= this.#sendAll();
    return this.#sending;
  }

  async #sendAll(): Promise<void> {
    const { access, concurrency } = this.#init;
    await undefined; // reports of the same turn go together
    do {
      // With a free slot, no job waits for these reports: others may join them, as each command costs a sync.
      if (this.#runs.size < concurrency && this.#state === "working")
        await sleep(access.context.clock, jobLimits.reportDelayMs);
      const reports = this.#nextReports();
      const sentMs = access.context.clock.monotonic();
      await this.#untilSent(["report", this.#id, reports]);
      this.#confirmedMs = sentMs;
    } while (this.#reports.length > 0 && !this.#isClosed);
    this.#sending = undefined; // in the same turn: a later report is sent anew
  }

  #nextReports(): Report[] {
    let bytes = 0;
    let count = 0;
    for (const report of this.#reports) {
      bytes += approximateBytes(report);
      if (count > 0 && bytes > chunkBytesMax) break;
      count++;
    }
    return this.#reports.splice(0, count);
  }

  /** Renews the leases while there are runs, and aborts these if that has failed for too long. */
  #renewLater(): void {
    const { access, leaseMs } = this.#init;
    const { clock } = access.context;
    this.#renewal = clock.after(leaseMs / jobLimits.renewalsPerLease, () => {
      this.#renewal = undefined;
      if (this.#runs.size === 0 || this.#state === "closed") return;
      if (clock.monotonic() - this.#confirmedMs > leaseMs) this.#abort(leaseLost());
      void this.#send();
      this.#renewLater();
    });
  }

  /** Executes a change, as often as it takes, until it is committed or the worker has ended. */
  async #untilSent(change: EncodedChange): Promise<void> {
    const { access } = this.#init;
    const { clock, log } = access.context;
    while (!this.#isClosed) {
      try {
        await execute(access, change);
        return;
      } catch (error) {
        if (!isTemporary(error)) {
          if (!this.#isClosed && !isMosaikError(error, "CLOSED"))
            log.error("a worker has stopped", { queue: access.name, error });
          this.#end(error);
          return;
        }
        if (!this.#isClosed) await sleep(clock, jobLimits.resendMs);
      }
    }
  }
}

/** True if a change may be executed again: all changes of a worker count once. */
function isTemporary(error: unknown): boolean {
  return isMosaikError(error) && (error.retryable || error.code === "UNKNOWN_OUTCOME");
}

function leaseLost(): MosaikError {
  const message = "the run has lost its lease, and the job may run elsewhere now";
  return new MosaikError("LEASE_LOST", message);
}

/** @throws RangeError if a result or progress is too large. */
function limited(bytes: Uint8Array): Uint8Array {
  const { outputBytesMax } = jobLimits;
  if (bytes.byteLength <= outputBytesMax) return bytes;
  const message = `a result or progress may have ${outputBytesMax} bytes, got ${bytes.byteLength}`;
  throw new RangeError(`${message}: store it elsewhere and return where`);
}
