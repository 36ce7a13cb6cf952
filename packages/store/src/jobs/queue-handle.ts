import { isMosaikError, superjsonCodec } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkType,
  inSpan,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../client/client.ts";
import type { CollectionDefinition } from "../client/definition.ts";
import { decodeKey, encodeKey } from "../engine/encoding/key-format.ts";
import { type Call, type CollectionRef, call, type Operation } from "../engine/operation.ts";
import type { Key } from "../engine/table.ts";
import { withSpanContext } from "../items/span-context.ts";
import { threadHeapBytesMin } from "./config.ts";
import { BaseQueue } from "./queue/base-queue.ts";
import { type FailureNotice, failureNoticeSchema } from "./queue/failure-notice.ts";
import type { AddResult, JobOptions, JobOrId } from "./queue/job.ts";
import {
  commonJobOptions,
  encodeIdToChange,
  encodeJobId,
  idOfJob,
  type JobFormat,
  queueFormats,
} from "./queue/job-format.ts";
import { missingJob } from "./queue/missing-job.ts";
import { routeFailures } from "./queue/operations/records/failure-routes.ts";
import { jobIdAttribute } from "./spans.ts";
import type { ThreadWorkOptions } from "./thread/thread-api.ts";
import { ThreadPool } from "./thread/thread-pool.ts";
import { Worker } from "./worker/worker.ts";
import type { JobHandler, JobWorker, WorkOptions } from "./worker/worker-api.ts";
import { readWorkOptions, type WorkerInit } from "./worker/worker-init.ts";
import { checkStepName, encodeSignal, type SignalDefinition } from "./workflow/define-signal.ts";
import { isListRecord } from "./workflow/list-records.ts";
import { type RestartPage, restartJob } from "./workflow/operations/restarting.ts";
import { signalOrAddJob } from "./workflow/operations/signal-or-add.ts";
import { signalJob } from "./workflow/operations/step-operations.ts";
import type {
  JobStep,
  ListStepsOptions,
  RestartOptions,
  RestartResult,
  SendSignalOptions,
  StepName,
} from "./workflow/step-api.ts";
import { readStepNames } from "./workflow/step-names.ts";
import { readTimeline } from "./workflow/timeline.ts";

/** The options of a queue definition that workers apply. */
export type WorkerRules = Pick<WorkerInit<unknown>, "rules" | "settings">;

const workOptions = { concurrency: true, leaseMs: true, signal: true } as const;
const signalOptions = { id: true, ...waitOptions } as const;
const signalledJob = { value: true, ...commonJobOptions };

/**
 * A job queue, as returned by `node.open(defineQueue(…))`. The data nodes store the jobs, so this
 * handle does not need to be closed.
 *
 * Reads are linearizable. If the data nodes cannot be reached or have no quorum, a call fails after
 * ten seconds with `UNAVAILABLE` or `NO_QUORUM`, and nothing has changed. A write can also fail
 * with `UNKNOWN_OUTCOME`, which means that it may have taken effect. {@link waitFor}, {@link watch}
 * and workers wait for the data nodes instead of failing. The node's `writeTimeoutMs` lets writes
 * wait longer.
 */
export class Queue<Value, Result = unknown, Input = Value, Returned = Result> extends BaseQueue<
  Value,
  Result,
  Input
> {
  readonly #client: KeyspaceClient;
  readonly #queue: CollectionRef;
  readonly #format: JobFormat<Value, Result>;
  readonly #rules: WorkerRules;

  /** @internal */
  constructor(
    client: KeyspaceClient,
    queue: CollectionRef,
    format: JobFormat<Value, Result>,
    rules: WorkerRules,
  ) {
    super(client, queue, format);
    this.#client = client;
    this.#queue = queue;
    this.#format = format;
    this.#rules = rules;
  }

  /**
   * Starts a worker that runs jobs on this node until the worker or the node is closed. A job runs
   * **at least once**: it runs again if its handler throws or its worker is lost, so handlers
   * should be idempotent.
   *
   * If the queue has a `result` schema, and the handler's result does not match it, cannot be encoded
   * or exceeds 256 KiB, the job becomes a dead letter at once, so that its work is not repeated.
   * Without that schema, a result that cannot be stored still completes the job, and {@link waitFor}
   * rejects with `UNREADABLE_VALUE`.
   *
   * A handler with steps, waits or children lists their names in {@link WorkOptions.steps}.
   *
   * @param handler - Receives the job's value and a {@link JobRun}, and returns the job's result.
   * @throws `TypeError` for an unknown option, and `RangeError` for an option that is out of range.
   * @example
   * ```ts
   * const worker = mails.work(({ to }, run) => sendMail(to, { signal: run.signal }), {
   *   concurrency: 4,
   * });
   * ```
   */
  work<const Listed extends string = "a name that is listed in the option steps of work()">(
    handler: JobHandler<Value, Returned, NoInfer<StepName<Listed>>>,
    options?: WorkOptions<Listed>,
  ): JobWorker<Value> {
    const expected = "a function (workInThreads() takes a module)";
    checkType("the handler of work()", expected, handler, typeof handler === "function");
    checkOptions("work()", options, { ...workOptions, steps: true, replayEveryStep: "boolean" });
    return Worker.start<Value>({
      ...this.#workerInit(options),
      stepNames: readStepNames(options?.steps),
      handler,
      threads: undefined,
    });
  }

  /**
   * Starts a worker whose handler runs in worker threads, one for each unit of `concurrency`. The
   * handler may block its thread for as long as it likes. A timeout, a cancellation, a lost lease
   * and the end of `close()` terminate the thread, and a crash costs only its job an attempt.
   *
   * Values, results and progress are copied, so they must be plain data, which includes dates,
   * maps, sets and buffers. While the module cannot be loaded, the worker takes no jobs, and its
   * node reports the problem `thread.failed`.
   *
   * A `URL` in a value is refused, and an instance of your own class arrives as a plain object. Errors keep their
   * name, message, stack, cause and fields, and `PermanentError` and `RetryLaterError` work as usual.
   *
   * An uncaught error, `process.exit()` and a heap beyond `maxHeapBytes` end only the thread. The process still ends
   * if a native addon crashes or the machine runs out of memory. A synchronous native call, such as `execSync`, has
   * to return before its thread can be terminated.
   *
   * The module's file has to exist at run time, so make it an entry point of your bundle. On Node.js 22, tsx does not
   * compile the modules of threads.
   *
   * @param module - The module whose default export is the handler. The handler receives the job's
   * value and a {@link ThreadRun}.
   * @throws `TypeError` for an unknown option, and `RangeError` for an option that is out of range.
   * @example
   * ```ts
   * reports.workInThreads(new URL("./render.ts", import.meta.url), { concurrency: 4 });
   * ```
   */
  workInThreads(module: URL, options?: ThreadWorkOptions): JobWorker<Value> {
    const expected = 'a URL, such as new URL("./handler.js", import.meta.url)';
    checkType("the module of workInThreads()", expected, module, module instanceof URL);
    checkOptions("workInThreads()", options, { ...workOptions, maxHeapBytes: true });
    const init = this.#workerInit(options);
    const maxHeapBytes = options?.maxHeapBytes;
    if (maxHeapBytes !== undefined) {
      checkInteger("maxHeapBytes", maxHeapBytes, threadHeapBytesMin);
      if ("Bun" in globalThis)
        throw new TypeError("Bun cannot enforce maxHeapBytes: leave it out, or use Node.js");
    }
    const threads = new ThreadPool({
      context: this.#client.context,
      queue: this.name,
      module,
      concurrency: init.concurrency,
      maxHeapBytes,
      loadAdapter: () => import("#threads"),
    });
    return Worker.start<Value>({
      ...init,
      handler: (value, run) => threads.handle(value, run),
      threads,
    });
  }

  /**
   * From now on, adds a {@link FailureNotice} to another queue each time a job becomes a dead letter,
   * whatever the cause. The same write stores both, even if the target is full or draining.
   *
   * The data nodes remember the target until a call with `null` removes it, so it applies to all jobs
   * and workers, and every process may make this call when it starts. Meanwhile the target cannot be
   * dropped, and the two queues can only move to another space together. This node needs the grant
   * `manage:queue:NAME` for both. Workers need no grant for the target.
   *
   * The dead letter stays, and has another notice if it fails again after a retry. The notice of a workflow follows
   * its compensations. No quota refuses a notice, but notices count against the quota, so give them a worker.
   * Dropping this queue or restoring an older backup also removes the target.
   *
   * @param target - A queue in the same space, defined with {@link failureNoticeSchema} and the
   * default codec. Several queues may share it. `null` stops the notices. If it states a
   * `totalTimeoutMs`, that is stored for all further notices, and `Infinity` removes the deadline.
   * @throws `TypeError` for any other target. `REJECTED` if the target is in another space, if this
   * queue already has another target, or if a queue would both send and receive notices.
   * @example
   * ```ts
   * const Failures = defineQueue("failures", { schema: failureNoticeSchema });
   * await orders.sendFailuresTo(Failures);
   *
   * const failures = await node.open(Failures);
   * failures.work(({ id }, run) => run.transaction((tx) => tx.open(Statuses).set(id, "failed")));
   * ```
   */
  async sendFailuresTo(
    target: CollectionDefinition<Pick<Queue<FailureNotice>, "get">> | null,
    options?: WaitOptions,
  ): Promise<void> {
    checkOptions("sendFailuresTo()", options, waitOptions);
    if (target === null) return await this.#run(routeFailures, null, options);
    const format = queueFormats.get(target);
    if (format?.codecId !== superjsonCodec.id || target.schemas?.value !== failureNoticeSchema) {
      throw new TypeError(
        "the target of sendFailuresTo() must be null, or the result of defineQueue(name, { schema: failureNoticeSchema }) with the default codec",
      );
    }
    const { deadlineMs, interrupted } = format;
    const routing = call(this.#queue, routeFailures, { target, deadlineMs, interrupted });
    await this.#client.run({ ...routing, alongside: target }, { signal: options?.signal });
  }

  /**
   * Returns the steps and waits of a workflow, in the order in which they were first recorded, and
   * the signals that it has not received. A step is listed once its first attempt has ended. The
   * list is empty if the job does not exist.
   *
   * @example
   * ```ts
   * for (const { name, state, attempts } of await orders.steps("order-7")) {
   *   console.log(`${name}: ${state} after ${attempts} attempts`);
   * }
   * ```
   */
  async steps(job: JobOrId, options?: ListStepsOptions): Promise<JobStep[]> {
    checkOptions("steps()", options, { earlier: "boolean", ...waitOptions });
    return readTimeline(
      this.#client,
      this.#queue,
      idOfJob(job),
      options?.earlier ?? false,
      options?.signal,
    );
  }

  /**
   * Sends a signal to a job, and resolves once the signal is stored. If the job is not waiting for
   * the signal yet, the signal is kept until it does. The node needs the grant `manage:queue:NAME`.
   *
   * If no wait ever takes the signal, the worker logs it when the job completes. The leading data node logs it if the
   * job fails or is cancelled, and whenever a job is deleted with it.
   *
   * @param signal - The definition from {@link defineSignal}, or only its name. If you pass a name,
   * the value is not validated until the job's worker reads it, and is dropped if it does not fit.
   * @param value - At most 256 KiB when encoded.
   * @returns False if the job can no longer receive the signal, because it has ended or is
   * `compensating`. True if the signal is stored, also by an earlier call with the same `options.id`.
   * @throws `NOT_FOUND` if the queue has no such job, for example because the job is still in an
   * outbox. `INVALID_VALUE` or `TOO_LARGE` for a bad value, and `REJECTED` if the job already has
   * 1,000 unread signals or 8 MiB of signals, or if it has discarded an earlier signal with this `id`.
   * After `UNKNOWN_OUTCOME` the signal may have been sent, so repeat the
   * call only if it has an `id`.
   * @example
   * ```ts
   * await orders.add({ item: "tea", price: 12 }, { id: "order-7" });
   * const delivered = await orders.signal("order-7", Approval, true, { id: "event-31" });
   * ```
   */
  async signal<SignalValue = unknown, SignalInput = unknown>(
    job: JobOrId,
    signal: SignalDefinition<SignalValue, SignalInput> | string,
    value: NoInfer<SignalInput>,
    options?: SendSignalOptions,
  ): Promise<boolean> {
    checkOptions("signal()", options, signalOptions);
    const id = idOfJob(job);
    const encoded = encodeSignal("signal()", this.name, id, signal, value, options);
    try {
      await this.#run(signalJob, { id: encodeJobId(id), ...encoded }, options);
      return true;
    } catch (error) {
      const reason = isMosaikError(error, "REJECTED") && error.data["reason"];
      if (reason === "ended" || reason === "replacing") return false;
      throw isMosaikError(error, "NOT_FOUND") ? missingJob(this.name, id) : error;
    }
  }

  /**
   * Sends a signal to the unfinished job with an id. If there is no such job, it adds one and sends
   * the signal to that job, in the same write. A completed or cancelled job with the id is
   * replaced, even within the duplicate window. The node needs the grant `manage:queue:NAME`.
   *
   * If the job completes without receiving the signal, one successor is added, which gets all signals
   * that are left. If the successor completes without receiving any, it becomes a dead letter.
   *
   * A cancelled job starts no successor.
   *
   * @param signal - As in {@link signal}, and so is `value`.
   * @param job - The `value` and the options of the job. They are used if the job is added, and those
   * of the latest call are used for a successor.
   * @param options - With an `id`, a repeated call neither sends the signal nor adds a job.
   * @returns Whether this call has added the job. You can pass the object to {@link waitFor}.
   * @throws The errors of {@link add} and {@link signal}. `REJECTED` also if the job is a dead
   * letter or is compensating. `data.reason` is then `failed` or `compensating`, and nothing has changed.
   * @example
   * ```ts
   * const { isNew } = await orders.signalOrAdd("order-7", Approval, true, {
   *   value: { item: "book", price: 12 },
   * });
   * ```
   */
  async signalOrAdd<SignalValue = unknown, SignalInput = unknown>(
    target: JobOrId,
    signal: SignalDefinition<SignalValue, SignalInput> | string,
    value: NoInfer<SignalInput>,
    job: Omit<JobOptions, "id" | "replace" | "maxDelayMs" | "unique"> & { readonly value: Input },
    options?: SendSignalOptions,
  ): Promise<AddResult & { readonly version: number }> {
    checkOptions("signalOrAdd()", options, signalOptions);
    const id = idOfJob(target);
    checkType("the job of signalOrAdd()", "an object such as { value }", job, job !== undefined);
    checkOptions("the job of signalOrAdd()", job, signalledJob);
    const encoded = encodeSignal("signalOrAdd()", this.name, id, signal, value, options);
    const added = this.#format.newJob(job.value, { ...job, id }, this.#client.context);
    const span = this.#client.context.tracer?.start(this.#format.spans.add);
    span?.set(jobIdAttribute, id);
    const input = { job: withSpanContext(added, span), ...encoded };
    const { isNew, version } = await inSpan(span, () => this.#run(signalOrAddJob, input, options));
    return { id, isNew, version };
  }

  /**
   * Starts a dead letter or a cancelled job over. Its steps are discarded, and **run again with new
   * idempotency keys**. With `fromStep`, only that step and the later ones are. The signals that
   * discarded waits had received are kept for the waits that run again, unless the job was undone.
   * Discarded children are started anew. `steps(id, { earlier: true })` lists what was discarded.
   * Without `fromStep`, the job also takes the list of steps of its next worker, like a new job.
   *
   * A large workflow takes several writes. If the call is interrupted, repeat it.
   *
   * @returns The names of the discarded steps and waits, or `undefined` if the job does not exist or
   * is neither `failed` nor `cancelled`.
   * @throws `NOT_FOUND` if the job has no step `fromStep`. `REJECTED` if `fromStep` is given although
   * the steps were undone, if a compensation has failed or has never run, which takes a {@link retry}
   * first, or if the queue has reached its `capacity`.
   * @example
   * ```ts
   * const restarted = await orders.restart("order-7", { fromStep: "ship" });
   * if (restarted) console.log(`these steps run again: ${restarted.discarded.join(", ")}`);
   * ```
   */
  async restart(id: string, options?: RestartOptions): Promise<RestartResult | undefined> {
    checkOptions("restart()", options, { fromStep: true, ...waitOptions });
    if (options?.fromStep !== undefined) checkStepName("fromStep", options.fromStep);
    const fromStep = options?.fromStep === undefined ? undefined : encodeKey(options.fromStep);
    const input = {
      id: encodeIdToChange("restart()", id),
      fromStep,
      capacity: this.#format.capacity,
    };
    const discarded: RestartPage["discarded"][number][] = [];
    const exists = await this.#client.runSteps("write", this.#queue, [input.id], async (order) => {
      for (let start: Key | undefined = ""; start !== undefined; ) {
        const step: Call<RestartPage | null> = call(this.#queue, restartJob, { ...input, start });
        const page = await this.#client.run(step, { signal: options?.signal, order });
        if (page === null) return false;
        discarded.push(...page.discarded.filter(([, name]) => !isListRecord(name)));
        start = page.next;
      }
      return true;
    });
    if (!exists) return undefined;
    discarded.sort(([a], [b]) => a - b);
    return { discarded: discarded.map(([, name]) => String(decodeKey(name))) };
  }

  #workerInit(options: WorkOptions | undefined): Omit<WorkerInit<Value>, "handler" | "threads"> {
    return {
      ...this.#rules,
      ...readWorkOptions(options ?? {}),
      client: this.#client,
      queue: this.#queue,
      format: this.#format,
      replaysEveryStep: options?.replayEveryStep ?? false,
    };
  }

  #run<In, Out>(
    operation: Operation<In, Out>,
    input: NoInfer<In>,
    options: WaitOptions | undefined,
  ): Promise<Out> {
    return this.#client.run(call(this.#queue, operation, input), { signal: options?.signal });
  }
}
