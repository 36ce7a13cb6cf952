import type { WaitOptions } from "../../client/client.ts";
import type { CollectionDefinition } from "../../client/definition.ts";
import type { Transaction, TransactionOptions } from "../../client/transaction/transaction.ts";
import type { JobOptions, JobRetry } from "../queue/job.ts";
import type { SignalDefinition } from "./define-signal.ts";
import type { StepKind, StepState } from "./operations/step-layout.ts";

/** The names that the entries of {@link WorkOptions.steps} stand for: `"remind:*"` gives `` `remind:${string}` ``. */
export type StepName<Listed extends string> = Listed extends `${infer Head}*${infer Tail}`
  ? `${Head}${string}${StepName<Tail>}`
  : Listed;

/** One attempt of a step. It is passed to the step's function. */
export interface Step {
  /**
   * The number of this attempt, starting at 1. An attempt that was lost with its worker is not
   * counted.
   */
  readonly attempt: number;
  /**
   * A string that is the same for every attempt of this step, and different for every other step
   * and job. Pass it to other systems, such as a payment provider, so that they can ignore a
   * repeated request. It has 32 hexadecimal digits, so it fits into an HTTP header.
   */
  readonly idempotencyKey: string;
  /** Aborts when the attempt has exceeded its `timeoutMs`, or the run has lost its job. */
  readonly signal: AbortSignal;
  /**
   * Runs a transaction that commits together with the record of this step, so its writes take
   * effect **exactly once**. The commit completes the step, so make it the last thing that the step
   * does. If the step does not await the call, its attempt waits for it, and fails if it fails.
   *
   * @returns What the callback returns. This also becomes the result of the step.
   * @throws `LEASE_LOST` if the attempt has ended or the run has lost its job, and `ALREADY_EXISTS`
   * if the step has already committed a transaction. In these cases nothing is written. It can also
   * throw the errors of `node.transaction`.
   * @example
   * ```ts
   * orders.work(async ({ item }, run) => {
   *   await run.step("reserve", (step) =>
   *     step.transaction((tx) => tx.open(Stock).incrementAtCommit(item, -1)),
   *   );
   * }, { steps: ["reserve"] });
   * ```
   */
  transaction<Value>(
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options?: TransactionOptions,
  ): Promise<Value>;
}

/** Options of {@link JobSteps.step}. */
export interface StepOptions<Value = unknown> {
  /** The attempts and the backoff of this step. Omitted fields come from the job. */
  readonly retry?: JobRetry | undefined;
  /**
   * How long each attempt may take, in milliseconds. After that, `step.signal` aborts with `TIMEOUT`,
   * and the attempt has failed. It applies to the compensation too. Default: no limit.
   * A function that ignores the signal keeps the job's `key` until it returns, for up to the worker's `leaseMs`.
   *
   * A step with a compensation that has timed out may have had its effect. Unless a later attempt
   * returns or throws a {@link PermanentError}, its job fails, whatever the handler catches.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Undoes the step if its job fails permanently or is cancelled. Compensations run one at a time,
   * starting with the step that ended last. Each compensation is itself a step, with the name
   * `undo:NAME` and the same `retry`. If a compensation fails permanently, the others still run,
   * and the job becomes a dead letter.
   *
   * Take the step's result from the first argument, because the run that compensates may not
   * execute the code after the step.
   *
   * @example
   * ```ts
   * orders.work(async ({ price }, run) => {
   *   await run.step("charge", ({ idempotencyKey }) => payments.charge(price, { idempotencyKey }), {
   *     compensate: (payment, { idempotencyKey }) => payments.refund(payment.id, { idempotencyKey }),
   *   });
   * }, { steps: ["charge"] });
   * ```
   */
  readonly compensate?: ((result: Value, step: Step) => unknown) | undefined;
}

/** Options of {@link JobSteps.startChild}. They are the {@link JobOptions} without `replace`, `maxDelayMs` and `unique`. */
export type ChildOptions = Omit<JobOptions, "replace" | "maxDelayMs" | "unique">;

declare const childResult: unique symbol;

/** A job that {@link JobSteps.startChild} has started. Pass it to {@link JobSteps.waitForChild}. */
export interface ChildJob<Result = unknown> {
  /** The id of the child. */
  readonly id: string;
  /** The name of the child's queue. */
  readonly queue: string;
  /** Carries the type of the child's result. It does not exist at run time. */
  readonly [childResult]?: Result;
}

/** Options of {@link JobSteps.waitForSignal}. */
export interface SignalWaitOptions<Name extends string | undefined = string> {
  /**
   * How long to wait, in milliseconds, counted from when the job first reaches this wait. Default:
   * no limit.
   */
  readonly timeoutMs?: number | undefined;
  /** The name of this wait. Set it to wait for the same signal again. Default: the name of the signal. */
  readonly name?: Name | undefined;
}

/** The outcome of a wait for a signal: either the signal's value, or `timedOut: true`. */
export type SignalOutcome<Value> =
  | { readonly timedOut: false; readonly value: Value }
  | { readonly timedOut: true; readonly value?: undefined };

/** The signals and children of {@link JobSteps.race}, by the labels that name the winner. */
export type RaceMembers = Readonly<
  Record<
    string,
    (Pick<SignalDefinition<unknown>, "kind" | "name"> & { readonly schema: unknown }) | ChildJob
  >
>;

/** Options of {@link JobSteps.race}. */
export type RaceOptions = Pick<SignalWaitOptions, "timeoutMs">;

/**
 * The outcome of {@link JobSteps.race}: the label of the first member with the value of that signal
 * or the result of that child, or the winner `timeout`.
 */
export type RaceOutcome<Members extends RaceMembers> =
  | {
      [Label in keyof Members]: {
        readonly winner: Label;
        readonly value: Members[Label] extends SignalDefinition<infer Value, infer _Input>
          ? Value
          : Members[Label] extends ChildJob<infer Result>
            ? Result
            : never;
      };
    }[keyof Members]
  | { readonly winner: "timeout"; readonly value: undefined };

/** Options of {@link Queue.signal} and {@link Queue.signalOrAdd}. */
export interface SendSignalOptions extends WaitOptions {
  /**
   * Makes the call safe to repeat, such as the id of a webhook's event. It has 1 to 256 characters. A
   * signal is not sent again if one with the same name and `id` was sent to the same job id within the
   * queue's `duplicateWindowMs`, even if that job has ended or was replaced since. `remove` forgets
   * the ids of a job's signals. Default: none, so every call sends a signal.
   *
   * Repeating an `id` with another value logs a warning. Repeating it rejects with `REJECTED` if the job has lost its
   * signals since, because it was undone and restarted, or was replaced or expired after it had failed or been
   * cancelled. Use a new `id` to send the signal again.
   */
  readonly id?: string | undefined;
}

/** Options of {@link Queue.steps}. */
export interface ListStepsOptions extends WaitOptions {
  /** If true, lists the steps and waits that restarts have discarded, instead of the present ones. Default: false. */
  readonly earlier?: boolean | undefined;
}

/** Options of {@link Queue.restart}. */
export interface RestartOptions extends WaitOptions {
  /** The name of the first step or wait to discard. Those that {@link Queue.steps} lists before it are kept. Default: none is kept. */
  readonly fromStep?: string | undefined;
}

/** What {@link Queue.restart} has done. */
export interface RestartResult {
  /** The names of the steps and waits that were discarded, in the order in which they were recorded. */
  readonly discarded: readonly string[];
}

/**
 * The methods of {@link JobRun} that make a job a durable workflow. Whenever the job resumes, its
 * handler runs again from the start, and the steps and waits that have ended return their recorded
 * outcomes. So **every side effect belongs in a step**.
 *
 * Each step and wait needs a name of 1 to 200 characters that is unique within its job, and that
 * {@link WorkOptions.steps} lists. A job may have 25,000 steps and waits, with 16 MiB of results in
 * total. Its list counts as one of them, and so does each name for which {@link has} is true, or that
 * its list lacks. Using a name twice or exceeding a
 * limit makes the job a dead letter, and so does a wait inside the function of a step, or under a
 * lock from `node.lock`.
 */
export interface JobSteps<in Name extends string = never> {
  /**
   * Tells whether the list of steps with which this job began has a name. The answer never changes, so it lets old jobs
   * pass a step that a release has added. The worker has to list the name too.
   *
   * A true answer is stored before the next step begins, and counts as a record of that name. From then on, only workers
   * that list the name continue the job. Until then, a worker without the name may begin a step of the job, and the answer
   * is false after that, unless a handler runs the step without asking. To keep a job from older workers from the start,
   * ask at the top of the handler.
   *
   * @example
   * ```ts
   * orders.work(async ({ item }, run) => {
   *   if (run.has("gift")) await run.step("gift", () => "packed a sample");
   *   return run.step("ship", () => `shipped ${item}`);
   * }, { steps: ["gift", "ship"] });
   * ```
   */
  has(name: Name): boolean;
  /**
   * Runs a function and stores its result. Later runs of the job get that result without calling
   * the function. The function runs **at least once**, because its worker may crash before the
   * result is stored. If the function throws, only this step is retried. The handler stays
   * where it is during the backoff, and another job uses its slot. Steps may run in parallel, and the
   * job does not end while one of them is running. If the handler returns without awaiting a function whose next
   * step is open, as in `forEach(async …)`, the job becomes a dead letter that undoes nothing.
   *
   * The last error of a step is stored, and every run gets the same copy of it. The data of an error that a function
   * declares is kept with its text. In the copy, a date inside an object field becomes its ISO text, and an instance
   * of a class without `toJSON`, such as a socket, is missing. `JSON.stringify` shows omitted text as `"[omitted]"`.
   *
   * During a backoff, the job is `sleeping` with the step's `error`, and each failure counts among the queue's failed
   * attempts. No step starts after the handler has returned, and the worker logs each step that it refuses. Your own
   * listener for `unhandledRejection` also sees the rejection of a step that nobody awaits. Once the handler has
   * returned, a `startChild` that will never finish rejects with `CLOSED` too, but sleeps and other waits never settle.
   *
   * @returns A copy of the result, as superjson decodes it. A result that cannot be encoded or
   * exceeds 256 KiB makes the job a dead letter.
   * @throws `STEP_FAILED` once the function has used up its attempts or thrown a
   * {@link PermanentError}. Its `cause` is a copy of the last error, with its name, message, stack,
   * causes and plain fields such as `code` or `response.status`. Text inside an object field is not stored, and
   * reading it throws a `TypeError`, unless the error is a `PermanentError` or a `MosaikError`. Unless the handler
   * catches `STEP_FAILED`, the job becomes a dead letter at once. If the run has lost its job, the call throws the reason of `run.signal`.
   * @example
   * ```ts
   * orders.work(async ({ price }, run) => {
   *   const payment = await run.step(
   *     "charge",
   *     ({ idempotencyKey }) => payments.charge(price, { idempotencyKey }),
   *     { retry: { attempts: 3 } },
   *   );
   *   return payment.id;
   * }, { steps: ["charge"] });
   * ```
   */
  step<Value>(
    name: Name,
    run: (step: Step) => Value | PromiseLike<Value>,
    options?: StepOptions<NoInfer<Value>>,
  ): Promise<Value>;
  /**
   * Pauses the workflow. The time counts from when the job first reaches this sleep. Meanwhile the
   * job is `sleeping`, and occupies no slot of a worker.
   *
   * @param ms - The duration in milliseconds, up to 30 years. A negative number counts as 0.
   * @throws `RangeError` if `ms` is longer, as a point in time such as `Date.now() + 60_000` is.
   * @throws The reason of `run.signal` if the run has lost its job.
   * @example
   * ```ts
   * mails.work(async ({ to }, run) => {
   *   await run.sleep("trial", 30 * 86_400_000);
   *   await run.step("remind", () => sendMail(to));
   * }, { steps: ["trial", "remind"] });
   * ```
   */
  sleep(name: Name, ms: number): Promise<void>;
  /**
   * Waits for a signal that {@link Queue.signal} sends to this job. Meanwhile the job is
   * `sleeping`, and occupies no worker. A signal that arrives early is kept, and each signal ends
   * one wait. If this release cannot read the value, the job waits for a release that can.
   *
   * A signal that arrives after its wait has timed out is kept too. Signals end waits in the order in which they were
   * sent.
   *
   * **The wait must stand alone.** If a step, a sleep or another wait is open beside it, as in
   * `Promise.race` or `Promise.all`, the job fails at once, and so it does if the handler returns
   * while the wait is open. No step is undone. If another worker has recorded steps of the job, it is
   * declined instead. Use {@link race}, or await one after the other.
   *
   * Steps that were open when another step failed, as after a caught `Promise.all`, are allowed. The
   * wait and its `timeoutMs` start when they have ended.
   *
   * @throws The reason of `run.signal` if the run has lost its job.
   * @example
   * ```ts
   * orders.work(async (order, run) => {
   *   const approval = await run.waitForSignal(Approval, { timeoutMs: 86_400_000 });
   *   return approval.timedOut || !approval.value ? "declined" : "approved";
   * }, { steps: ["approval"] });
   * ```
   */
  waitForSignal<Value, Input, Wait extends Name | undefined = undefined>(
    signal: SignalDefinition<Value, Input, undefined extends Wait ? Name : string>,
    options?: SignalWaitOptions<Wait>,
  ): Promise<SignalOutcome<Value>>;
  /**
   * Waits for the first of several signals and children. Like {@link waitForSignal}, it must stand
   * alone. The signal that was sent first, or the child that has ended first, wins. The other signals
   * are kept for later waits, and the other children keep running.
   *
   * @param members - 1 to 32 signals and children, by labels of your choice other than `timeout`.
   * @throws The errors of {@link waitForChild} if the winner is a child without a result. The reason
   * of `run.signal` if the run has lost its job.
   * @example
   * ```ts
   * const Cancel = defineSignal("cancel", { schema: z.string() });
   *
   * orders.work(async (order, run) => {
   *   const signals = { approval: Approval, cancel: Cancel };
   *   const { winner, value } = await run.race("decision", signals, { timeoutMs: 86_400_000 });
   *   if (winner === "timeout") return "expired";
   *   return winner === "cancel" ? `cancelled: ${value}` : "decided";
   * }, { steps: ["decision"] });
   * ```
   */
  race<Members extends RaceMembers>(
    name: Name,
    members: Members,
    options?: RaceOptions,
  ): Promise<RaceOutcome<Members>>;
  /**
   * Adds a job to any queue as a child of this job. The child is added only once, no matter how
   * often this job resumes. It is cancelled if this job fails permanently or is cancelled, removed
   * or replaced. It keeps running if this job is completed.
   *
   * @throws `ALREADY_EXISTS` if the queue has a job with the given `id`, unless an earlier job with
   * this job's id has started it. `REJECTED` until such a child has ended, and while the queue
   * is draining or full. `INVALID_VALUE` or `TOO_LARGE` for a bad value. `TOO_LARGE` if the
   * child would have more than 100 unfinished ancestors. `INVALID_VALUE` if the
   * child has the same queue and `key` as this job, unless `perKey.concurrency` is `Infinity`.
   * `NOT_ALLOWED` if the node lacks the grant to add to the queue. In all of these cases, no child
   * was started. If the handler goes on to another step or wait, every later run gets the same error.
   * @example
   * ```ts
   * orders.work(async ({ item }, run) => {
   *   await run.startChild("label", Labels, item, { priority: 1 });
   * }, { steps: ["label"] });
   * ```
   */
  startChild<Input, Result>(
    name: Name,
    queue: CollectionDefinition<{
      add(value: Input): unknown;
      waitFor(id: string): Promise<Result>;
    }>,
    value: NoInfer<Input>,
    options?: ChildOptions,
  ): Promise<ChildJob<Result>>;
  /**
   * Waits until a child has ended, and returns its result. Meanwhile this job is `sleeping`, and
   * occupies no worker. The outcome is stored with this job, so it does not depend on the retention
   * of the child's queue.
   *
   * @throws `JOB_FAILED` if the child has become a dead letter, with its error in `data.error`.
   * `JOB_CANCELLED` if the child was cancelled or replaced. `NOT_FOUND` if the child was removed,
   * or its queue was dropped. `TOO_LARGE` if this job has no room for the result. Unless the
   * handler catches these errors, this job becomes a dead letter at once, and retrying it also
   * retries the child. `UNREADABLE_VALUE` if the child has completed with a result that could not be
   * stored. That ends this job in the same way, but only a restart runs the child again.
   * @example
   * ```ts
   * orders.work(async ({ item }, run) => {
   *   const child = await run.startChild("label", Labels, item);
   *   return run.waitForChild(child);
   * }, { steps: ["label"] });
   * ```
   */
  waitForChild<Result>(child: ChildJob<Result>): Promise<Result>;
}

/** A step or a wait of a workflow, as {@link Queue.steps} lists it. */
export interface JobStep {
  /** The name that the handler gave to the step or wait. */
  readonly name: string;
  /** Whether this is a step, a sleep, a wait for a signal, a child or a compensation. */
  readonly kind: StepKind;
  /**
   * `waiting` means that it waits for a time, a signal, a child or its next attempt. `timed-out`
   * means that no signal arrived in time. `abandoned` means that it was still waiting when the job
   * ended. `unreceived` is a signal that no wait has taken, and such a signal is `failed` if it was
   * dropped because it fits no schema.
   */
  readonly state: StepState;
  /** When it began. */
  readonly startedAt: Date;
  /** When it ended, or `undefined` if it has not ended. */
  readonly endedAt: Date | undefined;
  /**
   * When the sleep ends, the wait times out or the next attempt is due.
   * It is set only in the state `waiting`.
   */
  readonly dueAt: Date | undefined;
  /** The number of attempts of a step that have ended. It is 0 for a wait. */
  readonly attempts: number;
  /** The result of a step, or the value of a signal. */
  readonly result: unknown;
  /** The last error with its causes, but without stacks. */
  readonly error: string | undefined;
  /** The `error` with its stacks. It is not enumerable, so JSON and a spread leave it out. */
  readonly errorStack?: string;
  /** The names of the signals that this waits for, or the name of the one that it has received. */
  readonly signals?: readonly string[];
  /**
   * The child job, if this is a child or a race that a child has won. If the child's queue has its
   * own codec, `result` is missing.
   */
  readonly child?: ChildJob;
  /**
   * The reason why this node cannot decode the result, which is then `undefined`. Absent if the
   * result is readable.
   */
  readonly unreadable?: string;
}
