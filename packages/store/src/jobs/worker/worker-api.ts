import type { WaitOptions } from "../../client/client.ts";
import type { Transaction, TransactionOptions } from "../../client/transaction/transaction.ts";
import type { JobSteps } from "../workflow/step-api.ts";

/**
 * One run of a job. It is the second argument of the handler.
 *
 * `Name` has the names of the steps, waits and children that may be used. A helper function states those that it needs,
 * as in `run: JobRun<"charge" | "refund">`, and accepts the run of any worker that lists them.
 */
export interface JobRun<in Name extends string = never> extends JobSteps<Name> {
  /** The id of the job. */
  readonly id: string;
  /**
   * A string of 32 hexadecimal digits that is the same in every run of this job, also after
   * `queue.retry`. Pass it to other systems, such as a payment provider, so that they can ignore a
   * repeated request. Unlike `id`, it differs after `queue.restart`, for a replacement, and for a
   * later job with the same id. Each step of a workflow has a key of its own.
   */
  readonly idempotencyKey: string;
  /**
   * The time for which `queue.schedule` has added the job, however late it runs. It is `undefined`
   * for all other jobs.
   */
  readonly scheduledAt: Date | undefined;
  /** When the job was added. */
  readonly addedAt: Date;
  /**
   * The number of this attempt, starting at 1. A workflow that resumes after a wait continues the
   * same attempt, and so does a job that was postponed, or that a closing worker has given back.
   */
  readonly attempt: number;
  /**
   * The number of the last attempt: if `attempt` equals it, a failure of this run is final. It is
   * `retry.attempts`, which may be `Infinity`, plus the earlier attempts that do not count against
   * that limit, such as those that were lost with their workers.
   */
  readonly maxAttempts: number;
  /**
   * A fencing token. Every later run has a higher token, even a run of another job with the same
   * id. Pass the token to the systems that the job writes to, and have them reject any token lower
   * than the highest they have seen. It rises whenever a workflow continues after a pause.
   */
  readonly token: number;
  /**
   * Aborts when the handler should stop. Whatever the handler returns or throws after that is
   * ignored. The reason is a `MosaikError` with one of these codes:
   *
   * - `TIMEOUT`: the run took longer than `timeoutMs`, or the job has reached its `totalTimeoutMs`.
   * - `JOB_CANCELLED`: the job was cancelled, replaced or removed.
   * - `LEASE_LOST`: the job may be running elsewhere.
   * - `CLOSED`: the worker or its node is closing.
   *
   * The key of the job stays taken until the handler has returned, but at most for the worker's
   * `leaseMs`. After that the worker logs a warning, and other jobs of the key can overlap with it.
   */
  readonly signal: AbortSignal;
  /**
   * Reports progress, which other nodes see as `job.progress`. If you report several times in quick
   * succession, only the last value is stored. The job keeps it while it sleeps and after it has
   * ended, and a workflow that is replayed does not report the progress of earlier steps again.
   * Calls after the end of the run do nothing.
   *
   * @param value - Anything that superjson can encode except `undefined`, up to 4 KiB.
   * @throws `INVALID_VALUE` or `TOO_LARGE` for a bad value.
   * @example
   * ```ts
   * reports.work(async (month, run) => {
   *   run.progress({ stage: "querying", percent: 10 });
   * });
   * ```
   */
  progress(value: unknown): void;
  /**
   * Adds a line to the log of the job, which `queue.logs`, the inspector and the CLI show. It never
   * throws or waits, and the lines are stored no later than the outcome of the run.
   *
   * A job keeps up to 1,024 lines or 64 KiB, and drops its oldest lines to make room. Lines are also
   * dropped once `signal` has aborted, and while the key space is full or the worker has used half
   * of the quota in its ticket. When a workflow resumes, the lines that its replay repeats are left
   * out. A new attempt logs them again.
   *
   * @param values - They are joined by spaces, and cut to 1,000 characters. An object is written as
   * JSON, and an error with its stack and its causes.
   * @example
   * ```ts
   * mails.work(async ({ to }, run) => {
   *   run.log("sending", { to });
   *   await sendMail(to);
   * });
   * ```
   */
  log(...values: unknown[]): void;
  /**
   * Runs a transaction like `node.transaction`, but commits it only if this run still holds its
   * job. A worker that was paused or partitioned therefore cannot overwrite what a later run has
   * written.
   *
   * The job can still run again after the commit, for example if the process then crashes, so have
   * the transaction check whether its work is already done. In a workflow, this transaction runs
   * again on every resume. Use {@link Step.transaction} there, which commits exactly once.
   *
   * If the handler does not await the call, the run waits for it, and fails if it fails.
   *
   * @throws `LEASE_LOST` or the reason of `signal` if the run has ended or lost its job, in which case
   * nothing is written. `TypeError` if a step is running. It can also throw the errors of
   * `node.transaction`.
   * @example
   * ```ts
   * orders.work(async (order, run) => {
   *   await run.transaction((tx) => tx.open(Statuses).set(run.id, "shipped"));
   * });
   * ```
   */
  transaction<Value>(
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options?: TransactionOptions,
  ): Promise<Value>;
}

/**
 * A function that runs a job and returns its result. If it throws, the attempt has failed.
 *
 * An error during a shutdown postpones the job instead, unless the handler has itself closed the node.
 * `PermanentError`, `RetryLaterError` and `timeoutMs` keep their meaning then.
 */
export type JobHandler<Value, Result, Name extends string = never> = (
  value: Value,
  run: JobRun<Name>,
) => Result | PromiseLike<Result>;

/** Options of {@link Queue.work}. */
export interface WorkOptions<Listed extends string = string> {
  /**
   * The names of the handler's steps, waits and children. A `*` stands for any text, as in `"remind:*"`, and every other
   * character for itself. The names may have 10,000 characters together. Another name does not compile, and at run time
   * declines the job. Default: none.
   *
   * A job stores the list of the worker that begins its first step, and {@link JobSteps.has} asks that list. A name in
   * both the job's and the worker's list runs at any moment. A job is declined, and loses nothing, in these cases:
   *
   * - It has a record of a name that the worker does not list. So keep a removed step listed until its jobs have ended.
   * - The handler uses a name that the job's list lacks, and the worker does not list all of the job's names, or the
   *   handler has yet to reach the job's latest outcome or one of its pending waits.
   *
   * With `steps`, every job counts as a workflow: the worker reports `worker.stalled` if a job without a `timeoutMs` spends
   * five minutes outside its steps and waits, and reports no progress.
   */
  readonly steps?: readonly Listed[] | undefined;
  /**
   * The maximum number of handlers that this worker runs at the same time, from 1 to 1,000.
   * Default: 1. Only a handler that holds a lock around a step can exceed it: if the step's retry
   * gets no slot for five seconds, it runs anyway, because the other handlers may want that lock.
   */
  readonly concurrency?: number | undefined;
  /**
   * How long the worker may be unresponsive before its jobs run elsewhere, in milliseconds, from
   * 1,000 to 10 minutes. A job may take longer than this, because the worker renews its lease. If a
   * handler blocks the event loop for that long, its job runs again under a lease that is four
   * times as long, up to 10 minutes. If the process dies, and its announced TCP address then
   * refuses the data nodes, its jobs move without waiting for the lease. It is also how long an
   * aborted handler keeps its key at most, so a job with a key can take twice as long to leave a
   * worker that stays silent. Default: 15,000.
   */
  readonly leaseMs?: number | undefined;
  /**
   * If true, a workflow's handler is replayed from the start before each further step, and after
   * every sleep. Use it in tests, so that code which is unsafe to replay fails there, and not after
   * a crash. Default: false.
   */
  readonly replayEveryStep?: boolean | undefined;
  /** Begins the graceful `close()` of the worker when it aborts, so running handlers may finish. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link JobWorker.close}. */
export interface CloseWorkerOptions {
  /** How long running handlers may take to finish, in milliseconds. It may be 0 or `Infinity`. Default: 25,000. */
  readonly timeoutMs?: number | undefined;
}

/**
 * An event from {@link JobWorker.events}. Every `started` event is followed by exactly one
 * `completed`, `suspended`, `postponed`, `failed`, `declined` or `aborted` event for the same run.
 * `value` is the value of the job: the same object that the handler was given.
 */
export type WorkerEvent<Value = unknown> =
  /** The handler has been called. */
  | {
      readonly kind: "started";
      readonly id: string;
      readonly value: Value;
      readonly attempt: number;
    }
  /**
   * The handler has returned, or the job's compensations have succeeded, and the data nodes have
   * stored that outcome. The worker may have started its next job by then.
   */
  | {
      readonly kind: "completed";
      readonly id: string;
      readonly value: Value;
      readonly attempt: number;
    }
  /**
   * The handler waits for a time, a signal, a child or the next attempt of a step, or the job was
   * handed over. There is another `started` event when the job continues.
   */
  | {
      readonly kind: "suspended";
      readonly id: string;
      readonly value: Value;
      readonly attempt: number;
    }
  /** The handler has thrown `error`, a `RetryLaterError`. A later run continues the same attempt. */
  | {
      readonly kind: "postponed";
      readonly id: string;
      readonly value: Value;
      readonly attempt: number;
      readonly error: unknown;
      readonly retryInMs: number;
    }
  /**
   * The run has thrown `error` or timed out, or has returned without any of the signals for which
   * its job was started, and the data nodes have stored that failure. The next run may have started by
   * then. If `retryInMs` is `undefined`, the job is a dead letter, or first undoes its steps.
   */
  | {
      readonly kind: "failed";
      readonly id: string;
      readonly value: Value;
      readonly attempt: number;
      readonly error: unknown;
      readonly retryInMs: number | undefined;
    }
  /**
   * This worker cannot run the job, which waits for another worker at no cost. If the job's value
   * is unreadable, the handler is not called, `value` is `undefined`, and there is no `started` event.
   */
  | {
      readonly kind: "declined";
      readonly id: string;
      readonly value: Value | undefined;
      readonly attempt: number;
      readonly reason: Error;
    }
  /**
   * The run has lost its job, and `reason` is the reason of `run.signal`. If the handler had already
   * returned or failed, `reason` has the code `LEASE_LOST` if that outcome came too late, or
   * `UNKNOWN_OUTCOME` if the worker could not find out whether it was stored. The error of a failed
   * run is then the `cause` of `reason`.
   */
  | {
      readonly kind: "aborted";
      readonly id: string;
      readonly value: Value;
      readonly attempt: number;
      readonly reason: unknown;
    }
  /**
   * The worker has lost its lease, and with it all of its runs. It registers again automatically.
   */
  | { readonly kind: "lease-lost"; readonly reason: unknown }
  /** The reader fell more than 1,000 events behind, and `missed` events were dropped. */
  | { readonly kind: "lagged"; readonly missed: number };

/**
 * A worker, as returned by {@link Queue.work}. It runs jobs until it or its node is closed, and
 * recovers from all other failures automatically.
 */
export interface JobWorker<Value = unknown> extends AsyncDisposable {
  /** The number of handlers that are running, including stuck handlers. */
  readonly running: number;
  /**
   * The number of handlers that have not returned although their signal has aborted. Each stuck
   * handler keeps its slot.
   */
  readonly stuck: number;
  /**
   * Yields the start and the end of each run on this worker, starting now. The iteration ends when
   * the worker is closed or the signal aborts. To follow the jobs of all workers, use
   * {@link Queue.watch}.
   *
   * @example
   * ```ts
   * const worker = mails.work(({ to }) => sendMail(to));
   *
   * async function logFailures() {
   *   for await (const event of worker.events()) {
   *     if (event.kind === "failed") console.error(event.value.to, event.error);
   *   }
   * }
   * ```
   */
  events(options?: WaitOptions): AsyncIterableIterator<WorkerEvent<Value>>;
  /**
   * Shuts the worker down gracefully. The worker starts no more jobs, waits for its handlers, and
   * stores their outcomes. A workflow is handed over at the next boundary between its steps.
   * After `timeoutMs`, it aborts the remaining runs with `CLOSED` and gives
   * their jobs back, which does not count as an attempt. It does not wait for a handler whose
   * signal has aborted. If the data nodes cannot be told of such a handler in time, the worker's
   * runs count as lost instead, so that their keys stay held.
   *
   * The promise resolves at most two seconds after `timeoutMs`, even if the data nodes are
   * unavailable. Further calls wait for the first call. If one of the worker's own handlers calls
   * it, the promise resolves at once, and the worker closes when that handler has returned.
   *
   * @throws `TypeError` or `RangeError` for a bad option, and nothing else.
   * @example
   * ```ts
   * const worker = mails.work(({ to }) => sendMail(to));
   * await worker.close({ timeoutMs: 10_000 });
   * ```
   */
  close(options?: CloseWorkerOptions): Promise<void>;
}
