import type { Transaction, TransactionOptions } from "@mosaik/keyspace";
import type { StepKind } from "@mosaik/keyspace/queue";
import type { QueueDefinition } from "./define-queue.ts";
import type { SignalDefinition } from "./define-signal.ts";
import type { JobOptions, JobRetry } from "./job.ts";

/** One attempt of a step, as its function sees it. */
export interface Step {
  /** The number of this attempt, from 1. An attempt that was lost with its worker is not counted. */
  readonly attempt: number;
  /**
   * A text that is the same for every attempt of this step, and differs from that of every other step and job. Pass it
   * to other systems, such as a payment provider, so that they can ignore a repeated request. It contains the names of
   * the queue and the step, and the id of the job.
   */
  readonly idempotencyKey: string;
  /** Aborts when the run has ended, so that the result of the step can no longer be stored. */
  readonly signal: AbortSignal;
  /**
   * Runs a transaction that commits together with the record of this step, so its writes take effect **exactly once**.
   * What the callback returns is the result of the step. The commit completes the step, so make it the last thing that
   * the step does.
   *
   * @throws `LEASE_LOST` if the run has lost its job, and `ALREADY_EXISTS` if the step has committed a transaction
   * already; nothing is written then. Otherwise as `node.transaction`.
   * @example
   * ```ts
   * import { createNode, defineMap, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * const Stock = defineMap("stock", { schema: z.number() });
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const deliveries = await node.open(defineQueue("deliveries", { schema: z.string() }));
   * deliveries.work((item, run) =>
   *   run.step("count", (step) => step.transaction((tx) => tx.open(Stock).increment(item, 12))),
   * );
   * console.log(await deliveries.waitFor(await deliveries.add("tea"))); // 12
   * ```
   */
  transaction<Value>(
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options?: TransactionOptions,
  ): Promise<Value>;
}

/** Options of `run.step()`. */
export interface StepOptions<Value = unknown> {
  /** The attempts and the backoff of this step. What it leaves out is taken from the job. */
  readonly retry?: JobRetry | undefined;
  /**
   * Undoes the step if its job fails for good or is cancelled. Compensations run one at a time, starting with the step
   * that ended last. Each is a step with the name `undo:NAME` and the same `retry`. If it fails for good, the others
   * still run, and the job becomes a dead letter.
   *
   * Take the result from the first argument: the code after the step may not have run in the run that compensates.
   *
   * @example
   * ```ts
   * import { createNode, defineQueue, PermanentError } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const orders = await node.open(defineQueue("orders", { schema: z.number() }));
   * orders.work(async (price, run) => {
   *   await run.step("charge", () => ({ price }), {
   *     compensate: (payment) => console.log(`refunded ${payment.price}`),
   *   });
   *   throw new PermanentError("out of stock");
   * });
   * await orders.waitFor(await orders.add(30)).catch(() => {}); // refunded 30
   * ```
   */
  readonly compensate?: ((result: Value, step: Step) => unknown) | undefined;
}

/** Options of `run.startChild()`: those of `queue.add()`, except `replace`. */
export type ChildOptions = Omit<JobOptions, "replace">;

declare const childResult: unique symbol;

/** A job that `run.startChild()` has started. */
export interface ChildJob<Result = unknown> {
  readonly id: string;
  /** The name of its queue. */
  readonly queue: string;
  /** It exists only as a type. */
  readonly [childResult]?: Result;
}

/** Options of `run.waitForSignal()`. */
export interface SignalWaitOptions {
  /** How long to wait, in milliseconds, counted from the first run that gets here. Default: for ever. */
  readonly timeoutMs?: number | undefined;
  /** The name of this wait. Set it to wait for the same signal again. Default: the name of the signal. */
  readonly name?: string | undefined;
}

/** How a wait for a signal has ended. */
export type SignalOutcome<Value> =
  | { readonly timedOut: false; readonly value: Value }
  | { readonly timedOut: true; readonly value?: undefined };

/**
 * What makes a job a durable workflow. Whenever the job resumes, its handler runs again from the start, and the steps
 * and waits that have ended return their recorded outcomes. So **every side effect belongs in a step**.
 *
 * Each step and wait needs a name of 1 to 200 characters that is unique within its job. A job may have 10,000 of them,
 * with 16 MiB of results. A name that is used twice, or one step too many, makes the job a dead letter.
 */
export interface JobSteps {
  /**
   * Runs a function and stores its result. Later runs of the job get that result without calling the function. The
   * function runs **at least once**, because its worker may crash before the result is stored. If it throws, it is
   * retried by itself, and the job sleeps meanwhile. Steps may run in parallel.
   *
   * @returns A copy of the result, as superjson decodes it. A result that cannot be encoded, or has more than 256 KiB,
   * makes the job a dead letter.
   * @throws `STEP_FAILED` once the function has used up its attempts or thrown a `PermanentError`. Unless the handler
   * catches it, the job becomes a dead letter at once. The reason of `run.signal` if the run has lost its job.
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const orders = await node.open(defineQueue("orders", { schema: z.number() }));
   * orders.work(async (price, run) => {
   *   const tax = await run.step("tax", () => price * 0.2, { retry: { attempts: 3 } });
   *   return run.step("invoice", () => `total: ${price + tax}`);
   * });
   * console.log(await orders.waitFor(await orders.add(100))); // total: 120
   * ```
   */
  step<Value>(
    name: string,
    run: (step: Step) => Value | PromiseLike<Value>,
    options?: StepOptions<NoInfer<Value>>,
  ): Promise<Value>;
  /**
   * Waits for a time, counted from the first run that gets here. Meanwhile the job is `sleeping`, and holds no worker.
   *
   * @param ms - up to 100 years. A negative number counts as 0.
   * @throws The reason of `run.signal` if the run has lost its job.
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const trials = await node.open(defineQueue("trials", { schema: z.string() }));
   * trials.work(async (user, run) => {
   *   await run.sleep("trial", 30 * 86_400_000);
   *   await run.step("remind", () => console.log(`${user}, your trial has ended`));
   * });
   * ```
   */
  sleep(name: string, ms: number): Promise<void>;
  /**
   * Waits for a signal that `queue.signal()` sends to this job. Meanwhile the job is `sleeping`, and holds no worker. A
   * signal that has arrived earlier is kept, and each signal ends one wait. A value that does not fit the schema is
   * dropped with a warning, and the wait goes on. {@link defineSignal} has an example.
   *
   * @throws The reason of `run.signal` if the run has lost its job.
   */
  waitForSignal<Value, Input>(
    signal: SignalDefinition<Value, Input>,
    options?: SignalWaitOptions,
  ): Promise<SignalOutcome<Value>>;
  /**
   * Adds a job to any queue as a child of this job, once, however often this job resumes. The child is cancelled if this
   * job fails for good or is cancelled, removed or replaced. It goes on if this job is completed.
   *
   * @throws `ALREADY_EXISTS` if the queue has a job with the given `id`. `REJECTED` while it is draining or full.
   * `INVALID_VALUE` or `TOO_LARGE` for the value, and `INVALID_VALUE` for this job's `key` in this job's queue.
   * `NOT_ALLOWED` without the grant to add to the queue. No child was started then.
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * const Labels = defineQueue("labels", { schema: z.string(), result: z.string() });
   * await using node = await createNode({ network: "shop", data: "memory" });
   * (await node.open(Labels)).work((address) => `label for ${address}`);
   * const orders = await node.open(defineQueue("orders", { schema: z.string() }));
   * orders.work(async (address, run) => {
   *   const child = await run.startChild("label", Labels, address, { priority: 1 });
   *   return run.waitForChild(child);
   * });
   * console.log(await orders.waitFor(await orders.add("Main Street 1"))); // label for Main Street 1
   * ```
   */
  startChild<Value, Result, Input, Returned>(
    name: string,
    queue: QueueDefinition<Value, Result, Input, Returned>,
    value: NoInfer<Input>,
    options?: ChildOptions,
  ): Promise<ChildJob<Result>>;
  /**
   * Waits until a child has ended, and returns its result. Meanwhile this job is `sleeping`, and holds no worker. The
   * outcome is stored with this job, so it does not depend on the retention of the child's queue.
   *
   * @throws `JOB_FAILED` if the child has become a dead letter, with its error in `data.error`. `JOB_CANCELLED` if it
   * was cancelled or replaced. `NOT_FOUND` if it was removed, or its queue was dropped. `TOO_LARGE` if this job has no
   * room for its result. Unless the handler catches these, this job becomes a dead letter at once, and retrying it also
   * retries the child. `UNREADABLE_VALUE` if the result does not fit this node's schema.
   */
  waitForChild<Result>(child: ChildJob<Result>): Promise<Result>;
}

/** A step or a wait of a job, as `queue.steps()` lists it. */
export interface JobStep {
  readonly name: string;
  readonly kind: StepKind;
  /**
   * `waiting`: for its time, its signal, its child or its next attempt. `timed-out`: no signal came in time.
   * `abandoned`: it was still waiting when the job ended.
   */
  readonly state: "waiting" | "completed" | "failed" | "timed-out" | "abandoned";
  /** When it began and ended, in milliseconds since 1970. */
  readonly startedAt: number;
  readonly endedAt: number | undefined;
  /** While it is waiting: when the sleep ends, the wait times out, or the next attempt is due. */
  readonly dueAt: number | undefined;
  /** The attempts of a step that have ended; 0 for a wait. */
  readonly attempts: number;
  /** The result of a step, or the value of a signal. */
  readonly result: unknown;
  /** The last error, with its stack and its causes. */
  readonly error: string | undefined;
  /** For a wait for a signal: the name of the signal. */
  readonly signal?: string;
  /** For a child: the job. Its result is missing here if its queue has a codec of its own. */
  readonly child?: ChildJob;
  /** Present if this node cannot decode the result, which is then `undefined`. It says why. */
  readonly unreadable?: string;
}
