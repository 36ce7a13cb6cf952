import type { Transaction, TransactionOptions, WaitOptions } from "@mosaik/keyspace";
import type { JobSteps } from "./step-api.ts";

/** One run of a job, as its handler sees it. */
export interface JobRun extends JobSteps {
  /** The id of the job. */
  readonly id: string;
  /** The number of this run among the runs of the job, from 1. Resuming after a wait continues the same attempt. */
  readonly attempt: number;
  /**
   * A fencing token: no other run has it, even of a job with the same id, and every later run has a higher one. Pass
   * it to the resources that the job changes, and let them refuse a lower token than they have seen.
   */
  readonly token: number;
  /**
   * Aborts when the handler should stop. Whatever it returns or throws after that is ignored. The reason is a
   * `MosaikError`: `TIMEOUT` after `timeoutMs`, `JOB_CANCELLED` if the job was cancelled, replaced or removed,
   * `LEASE_LOST` if the job may be running elsewhere, and `CLOSED` if the worker or its node is closing.
   */
  readonly signal: AbortSignal;
  /**
   * Reports progress, which others see as `job.progress`. Of several reports in a short time, only the last is stored.
   *
   * @param value - anything that superjson can encode, up to 256 KiB.
   * @throws `INVALID_VALUE` or `TOO_LARGE`.
   */
  progress(value: unknown): void;
  /**
   * Runs a transaction as `node.transaction` does, but it commits only while this run still holds its job. A worker that
   * was paused or cut off therefore cannot overwrite what a later run has done. The job can still run again after the
   * commit, for example if the process then crashes, so let the transaction check whether its work is done. In a workflow
   * it runs again at every resume; `step.transaction` commits exactly once.
   *
   * @throws `LEASE_LOST`, or the reason of `signal`, if the run has lost its job; nothing is written then. `TypeError`
   * while a step is running. Otherwise as
   * `node.transaction`.
   * @example
   * ```ts
   * import { createNode, defineMap, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * const Orders = defineMap("orders", { schema: z.string() });
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const shipments = await node.open(defineQueue("shipments", { schema: z.string() }));
   * shipments.work(async (order, run) => {
   *   await run.transaction((tx) => tx.open(Orders).set(order, "shipped"));
   * });
   * await shipments.waitFor(await shipments.add("order 7"));
   * console.log(await (await node.open(Orders)).get("order 7")); // shipped
   * ```
   */
  transaction<Value>(
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options?: TransactionOptions,
  ): Promise<Value>;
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

/** Options of `worker.close()`. */
export interface CloseWorkerOptions {
  /** How long running handlers may take to finish, in milliseconds. It may be 0 or `Infinity`. Default: 25,000. */
  readonly timeoutMs?: number | undefined;
}

/** What `worker.events()` yields. Every `started` is followed by one `completed`, `suspended`, `failed` or `aborted` of its run. */
export type WorkerEvent =
  | { readonly kind: "started"; readonly id: string; readonly attempt: number }
  /** The handler has returned, or the compensations of its job have succeeded. The data nodes are about to hear of it. */
  | { readonly kind: "completed"; readonly id: string; readonly attempt: number }
  /** The handler waits for a time, a signal or a child. Its job sleeps, and another run will continue it. */
  | { readonly kind: "suspended"; readonly id: string; readonly attempt: number }
  /** The run has thrown `error`, or timed out. Without `retryInMs`, its job becomes a dead letter. */
  | {
      readonly kind: "failed";
      readonly id: string;
      readonly attempt: number;
      readonly error: unknown;
      readonly retryInMs: number | undefined;
    }
  /** The job was taken from the run. `reason` is that of its signal. */
  | {
      readonly kind: "aborted";
      readonly id: string;
      readonly attempt: number;
      readonly reason: unknown;
    }
  /** The worker has lost its lease, and with it all its runs. It registers again by itself. */
  | { readonly kind: "lease-lost"; readonly reason: unknown }
  /** `missed` events before this one were dropped, because more than 1,000 were waiting for the reader. */
  | { readonly kind: "lagged"; readonly missed: number };

/** A worker of a queue. It runs jobs until it or its node is closed, and outlasts all other failures. */
export interface JobWorker extends AsyncDisposable {
  /** The number of handlers that are running, including the stuck ones. */
  readonly running: number;
  /** The number of handlers that have not returned since their signal aborted. Each of them keeps its slot. */
  readonly stuck: number;
  /**
   * What happens to the runs of this worker, from this call on. The iteration ends when the worker is closed or the
   * signal aborts. For the jobs of all workers, use `queue.watch()`.
   *
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const mails = await node.open(defineQueue("mails", { schema: z.string() }));
   * await mails.add("ann");
   * const worker = mails.work((to) => `sent to ${to}`);
   * for await (const event of worker.events()) {
   *   if (event.kind === "failed") console.error(event.id, event.error);
   *   if (event.kind === "completed") await worker.close();
   * }
   * ```
   */
  events(options?: WaitOptions): AsyncIterableIterator<WorkerEvent>;
  /**
   * Shuts the worker down gracefully: it starts no more jobs, waits for its handlers, and stores their outcomes. After
   * `timeoutMs` it aborts the remaining runs with `CLOSED` and gives their jobs back, which costs them no attempt. It
   * does not wait for a handler whose signal has aborted.
   *
   * It resolves at most two seconds after `timeoutMs`, even if the data nodes are away. Further calls wait for the first.
   *
   * @throws `TypeError` or `RangeError` for a bad option, and nothing else.
   */
  close(options?: CloseWorkerOptions): Promise<void>;
}
