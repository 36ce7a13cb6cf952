import {
  type CollectionRef,
  call,
  type Key,
  type KeyspaceClient,
  listSchedules,
  type Operation,
  putSchedule,
  removeSchedule,
  type ScheduleInfo,
  type WaitOptions,
} from "@mosaik/keyspace";
import {
  addJob,
  addJobs,
  addScheduledJob,
  cancelJobs,
  getJob,
  getJobErrors,
  getQueueStatus,
  type JobCounts,
  type JobError,
  type JobPage,
  type JobSelection,
  type JobState,
  jobStates,
  type NewJob,
  promoteJobs,
  type QueueMode,
  type QueueStatus,
  queueLimits,
  readJobPage,
  removeJobs,
  retryJobs,
  setQueueMode,
  signalJob,
} from "@mosaik/keyspace/queue";
import {
  checkInteger,
  checkOptions,
  checkType,
  inSpan,
  type Schema,
  waitOptions,
} from "@mosaik/primitives";
import { inBatches } from "./batches.ts";
import { workerLeaseMsDefault, workerLeaseMsMax, workerLeaseMsMin } from "./config.ts";
import { checkSignal, checkStepName, type SignalDefinition, StepValues } from "./define-signal.ts";
import type { AddedJob, Job, JobOptions } from "./job.ts";
import {
  checkPriority,
  decodeJobId,
  encodeJobId,
  type JobFormat,
  jobOptions,
} from "./job-format.ts";
import { jobIdAttribute, tracedJob } from "./spans.ts";
import type { JobStep } from "./step-api.ts";
import { readTimeline } from "./timeline.ts";
import { type AwaitedJob, waitForOutput } from "./wait-for.ts";
import { type QueueEvent, QueueWatch, type QueueWatchOptions } from "./watch.ts";
import { Worker, type WorkerInit } from "./worker.ts";
import type { JobHandler, JobWorker, WorkOptions } from "./worker-api.ts";

/** The options of a definition that its workers apply. */
export type WorkerRules = Pick<WorkerInit<unknown>, "rules" | "settings">;

/** Options of `queue.jobs()`. */
export interface ListJobsOptions extends WaitOptions {
  /** The most jobs to yield. Default: all. */
  readonly limit?: number | undefined;
}

/** Options of `queue.schedule()`. */
export interface JobScheduleOptions extends WaitOptions {
  /** The time zone of the cron expression as an IANA name, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string | undefined;
  /** The priority of the jobs. Default: 0. */
  readonly priority?: number | undefined;
}

const addOptions = { ...jobOptions, ...waitOptions };
const jobWithValue = { value: true, ...jobOptions };

/**
 * A job queue, from `node.open(defineQueue(…))`. The handle holds no jobs and needs no closing.
 *
 * Reads are linearizable. Every call that asks the data nodes once can fail with `UNAVAILABLE` or `NO_QUORUM` after ten
 * seconds, in which case nothing has changed. A write can also fail with `UNKNOWN_OUTCOME`.
 */
export class Queue<Value, Result = unknown, Input = Value, Returned = Result> {
  readonly name: string;
  readonly #client: KeyspaceClient;
  readonly #queue: CollectionRef;
  readonly #format: JobFormat<Value, Result>;
  readonly #rules: WorkerRules;

  constructor(
    client: KeyspaceClient,
    queue: CollectionRef,
    format: JobFormat<Value, Result>,
    rules: WorkerRules,
  ) {
    this.name = queue.name;
    this.#client = client;
    this.#queue = queue;
    this.#format = format;
    this.#rules = rules;
  }

  /**
   * Adds a job. Resolves once a majority of the data nodes has stored it, not when it has run.
   *
   * @param value - at most 500 KiB when it is encoded.
   * @returns The job. If one with this `id` exists already, that job, unchanged and with `isNew:
   * false`, unless `replace` is set.
   * @throws `INVALID_VALUE` or `TOO_LARGE` for the value, and `REJECTED` while the queue is
   * draining or full. `NO_QUORUM`: the job was not added; try again. `UNKNOWN_OUTCOME`: it may have
   * been added; retry only with the same `id`.
   * @example
   * ```ts
   * const job = await mails.add({ to }, { id: `welcome:${to}`, delayMs: 60_000 });
   * ```
   */
  async add(value: Input, options?: JobOptions & WaitOptions): Promise<AddedJob<Value, Result>> {
    checkOptions("add()", options, addOptions);
    const job = this.#format.newJob(value, options, this.#client.context);
    // A job shares a write with others only if nothing can refuse or withdraw it alone.
    const canShare =
      options?.id === undefined && options?.signal === undefined && job.capacity === undefined;
    const span = this.#client.context.tracer?.start(this.#format.spans.add);
    span?.set(jobIdAttribute, decodeJobId(job.id));
    const sent = tracedJob(job, span);
    try {
      const shared = canShare
        ? await this.#client.runGathered(this.#queue, addJobs, sent, sizeOf(sent))
        : null;
      const { record, version, existingValue } = shared ?? (await this.#run(addJob, sent, options));
      const stored = { id: job.id, record, version, value: existingValue ?? job.value };
      return { ...this.#format.job(stored), isNew: existingValue === undefined };
    } catch (error) {
      span?.fail(error);
      throw error;
    } finally {
      span?.end();
    }
  }

  /**
   * Adds many jobs in order, and returns the number of those whose ids were new. If one of them is invalid, none is
   * added. More than 256 jobs or 64 KiB are sent as several writes: **each write is atomic, but the whole call is not.**
   * After an error only the first jobs may have been added, so give the jobs ids if you want to repeat the call. Later
   * writes of this node, including the results of its workers, wait until the call has ended.
   *
   * @throws as {@link add}.
   */
  async addMany(
    jobs: Iterable<JobOptions & { readonly value: Input }>,
    options?: WaitOptions,
  ): Promise<number> {
    checkOptions("addMany()", options, waitOptions);
    const encoded = [...jobs].map((job) => {
      checkType("a job of addMany()", "an object such as { value }", job, job !== undefined);
      checkOptions("a job of addMany()", job, jobWithValue);
      return this.#format.newJob(job.value, job, this.#client.context);
    });
    const span = this.#client.context.tracer?.start(this.#format.spans.add);
    span?.set("messaging.batch.message_count", encoded.length);
    const sent = span === undefined ? encoded : encoded.map((job) => tracedJob(job, span));
    const calls = [...inBatches(sent, sizeOf)].map((batch) => call(this.#queue, addJobs, batch));
    let added = 0;
    await inSpan(span, () =>
      this.#client.runSeries(
        calls,
        (outputs) => {
          added += outputs.filter((output) => output !== null).length;
        },
        options,
      ),
    );
    return added;
  }

  /**
   * Runs jobs on this node until the worker or the node is closed. A job runs **at least once**: it runs again if its
   * handler throws or its worker is lost, so handlers should be idempotent.
   *
   * If the handler returns something that does not fit `result`, cannot be encoded or exceeds 256 KiB, the job becomes
   * a dead letter at once, so that its work is not repeated.
   *
   * @throws `RangeError` if an option is out of range.
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const reports = await node.open(defineQueue("reports", { schema: z.string() }));
   * const worker = reports.work((month, run) => `${month}, attempt ${run.attempt}`, { concurrency: 4 });
   * console.log(await reports.waitFor(await reports.add("May"))); // May, attempt 1
   * await worker.close();
   * ```
   */
  work(handler: JobHandler<Value, Returned>, options?: WorkOptions): JobWorker {
    checkType("the handler of work()", "a function", handler, typeof handler === "function");
    checkOptions("work()", options, { concurrency: true, leaseMs: true });
    const { concurrency = 1, leaseMs = workerLeaseMsDefault } = options ?? {};
    checkInteger("concurrency", concurrency, 1, queueLimits.concurrency);
    checkInteger("leaseMs", leaseMs, workerLeaseMsMin, workerLeaseMsMax);
    return new Worker({
      ...this.#rules,
      client: this.#client,
      queue: this.#queue,
      format: this.#format,
      handler,
      concurrency,
      leaseMs,
    });
  }

  /**
   * Waits until a job is completed, and returns its result. It has no time limit, and goes on while the data nodes are
   * away; pass a `signal` to end it.
   *
   * @param job - the job, or its id. With the job that `add()` returned, the result is found even if the retention has
   * just removed it. A data node remembers only the last few thousand removed jobs, and a wait has to catch up after a
   * lost connection or a change of leader. So set `retain.jobs` above the number of jobs that are awaited at a time.
   * @throws `JOB_FAILED` if the job becomes a dead letter, with its error in `data.error`. `JOB_CANCELLED` if it is
   * cancelled. `NOT_FOUND` if the queue does not have it, or it is removed. `UNREADABLE_VALUE` if the result does not
   * fit this node's schema.
   */
  async waitFor(job: string | AwaitedJob, options?: WaitOptions): Promise<Result> {
    checkOptions("waitFor()", options, waitOptions);
    const awaited = typeof job === "object" && job !== null ? job : { id: job };
    if (awaited.version !== undefined) checkInteger("the version of a job", awaited.version, 0);
    const output = await waitForOutput(this.#client, this.#queue, awaited, options?.signal);
    return this.#format.decodeResult(output, awaited.id);
  }

  /**
   * The job as it is now, or `undefined` if the queue does not have it.
   *
   * @throws `UNREADABLE_VALUE` if its value does not fit this node's schema.
   */
  async get(id: string, options?: WaitOptions): Promise<Job<Value, Result> | undefined> {
    checkOptions("get()", options, waitOptions);
    const stored = await this.#run(getJob, encodeJobId(id), options);
    return stored && this.#format.job(stored);
  }

  /**
   * The errors of a job's failed and lost runs, oldest first. A job keeps its last 20, also after it is completed or
   * retried. The list is empty if the queue does not have the job.
   *
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const mails = await node.open(defineQueue("mails", { schema: z.string() }));
   * for (const { attempt, atMs, error } of await mails.errors("welcome:ann")) {
   *   console.log(`attempt ${attempt} at ${new Date(atMs).toISOString()}: ${error}`);
   * }
   * ```
   */
  async errors(id: string, options?: WaitOptions): Promise<JobError[]> {
    checkOptions("errors()", options, waitOptions);
    return this.#run(getJobErrors, encodeJobId(id), options);
  }

  /**
   * The steps and waits of a job, in the order in which they were first recorded. A step is listed once its first
   * attempt has ended. The list is empty if the queue does not have the job.
   *
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const orders = await node.open(defineQueue("orders", { schema: z.number() }));
   * orders.work((price, run) => run.step("tax", () => price * 0.2));
   * const job = await orders.add(100);
   * await orders.waitFor(job);
   * for (const { name, state, result } of await orders.steps(job.id)) {
   *   console.log(name, state, result); // tax completed 20
   * }
   * ```
   */
  async steps(id: string, options?: WaitOptions): Promise<JobStep[]> {
    checkOptions("steps()", options, waitOptions);
    return readTimeline(this.#client, this.#queue, id, options?.signal);
  }

  /**
   * Sends a signal to a job, and resolves once it is stored. If the job is not waiting for it yet, the signal is kept
   * until it does. It needs the right to manage the queue. `defineSignal` has an example.
   *
   * @param signal - its definition, or only its name. With a name, the value is first checked by the job's worker.
   * @returns false if the job has ended, or the queue does not have it.
   * @throws `INVALID_VALUE` or `TOO_LARGE` for the value, and `REJECTED` if the job keeps 1,000 signals already. After
   * `UNKNOWN_OUTCOME` it may have been sent, and sending it again may end a second wait.
   */
  async signal<SignalValue = unknown, SignalInput = unknown>(
    id: string,
    signal: SignalDefinition<SignalValue, SignalInput> | string,
    value: NoInfer<SignalInput>,
    options?: WaitOptions,
  ): Promise<boolean> {
    checkOptions("signal()", options, waitOptions);
    if (typeof signal === "string") checkStepName("a signal", signal);
    else checkSignal("signal()", signal);
    const { name, schema } = typeof signal === "string" ? { name: signal } : signal;
    const values = new StepValues(this.name, `signal "${name}"`, schema as Schema | undefined);
    const input = { id: encodeJobId(id), signal: name, value: values.encode(value, id) };
    return this.#run(signalJob, input, options);
  }

  /** The number of jobs in each state. The counts are stored, so this is cheap for a queue of any size. */
  async counts(options?: WaitOptions): Promise<JobCounts> {
    checkOptions("counts()", options, waitOptions);
    const { waiting, delayed, running, sleeping, completed, failed, cancelled } = (
      await this.status(options)
    ).counts;
    return { waiting, delayed, running, sleeping, completed, failed, cancelled };
  }

  /** The mode of the queue, its {@link counts}, its workers and stuck handlers, and the age of its oldest waiting job. */
  async status(options?: WaitOptions): Promise<QueueStatus> {
    checkOptions("status()", options, waitOptions);
    return this.#run(getQueueStatus, null, options);
  }

  /**
   * The jobs in a state: waiting jobs in the order in which they will start, running jobs by worker, sleeping jobs by the
   * time at which they wake, and the others by `atMs`. Waiting jobs with a `key` come last, key by key. The dead letters
   * are the jobs in the state `failed`.
   *
   * Jobs are read a page at a time, so a job that changes meanwhile may be missed or appear twice. If this node cannot
   * read the value of a job, its `value` is `undefined`, and `unreadable` says why.
   *
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const mails = await node.open(defineQueue("mails", { schema: z.string() }));
   * for await (const job of mails.jobs("failed")) {
   *   if (job.error?.includes("ECONNREFUSED")) await mails.retry(job.id);
   * }
   * ```
   */
  jobs(
    state: JobState,
    options?: ListJobsOptions,
  ): AsyncIterableIterator<Job<Value | undefined, Result>> {
    checkOptions("jobs()", options, { limit: true, ...waitOptions });
    if (!jobStates.includes(state)) {
      throw new RangeError(
        `the state must be one of ${jobStates.join(", ")}, got ${String(state)}`,
      );
    }
    const limit = options?.limit ?? Number.MAX_SAFE_INTEGER;
    checkInteger("limit", limit, 0);
    return this.#list(state, limit, options);
  }

  /**
   * Follows the changes of the queue, from this call on. The iteration ends when the signal aborts or the node closes.
   * A reader that falls behind gets a `resync` instead of the changes that it has missed.
   *
   * @throws `DATA_LOST` from the iteration, if the data nodes have lost the key space.
   */
  watch(options?: QueueWatchOptions): AsyncIterableIterator<QueueEvent<Result>> {
    checkOptions("watch()", options, { after: true, ...waitOptions });
    if (options?.after !== undefined) checkInteger("after", options.after, 0);
    return new QueueWatch(this.#client, this.#queue, this.#format, options ?? {});
  }

  /**
   * Lets a dead letter or a cancelled job wait again, with all its attempts. Returns false for any other job. A workflow
   * keeps its completed steps, and the failed steps that have ended it get all their attempts again. If its steps
   * were undone, it starts over. If compensations have failed, only those run again.
   *
   * @throws `REJECTED` if the queue has reached its `capacity`.
   */
  async retry(id: string, options?: WaitOptions): Promise<boolean> {
    return (await this.#changeJobs("retry()", retryJobs, [id], options)) === 1;
  }

  /**
   * Retries many dead letters or cancelled jobs, 256 in each write, and returns their number.
   *
   * @throws `REJECTED` if the jobs of a write would exceed the queue's `capacity`. Earlier writes stay.
   */
  retryMany(ids: Iterable<string>, options?: WaitOptions): Promise<number> {
    return this.#changeJobs("retryMany()", retryJobs, ids, options);
  }

  /** Ends the delay of a job, or the pause before its next attempt. Returns false if the job is not delayed. */
  async promote(id: string, options?: WaitOptions): Promise<boolean> {
    return (await this.#changeJobs("promote()", promoteJobs, [id], options)) === 1;
  }

  /**
   * Cancels a job that has not ended. It stays in the state `cancelled` for as long as `retain` says, and keeps
   * its id. If it is running, the signal of its run aborts with `JOB_CANCELLED`, and its result is ignored. This call
   * does not wait for the handler to stop. The job's unfinished children are cancelled too. If its steps have
   * compensations, a worker runs those first, and the job is `cancelled` only afterwards.
   *
   * @returns false if the job has ended already or is `compensating`, or the queue does not have it.
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const reminders = await node.open(defineQueue("reminders", { schema: z.string() }));
   * await reminders.add("ann", { id: "cart:ann", delayMs: 3_600_000 });
   * await reminders.cancel("cart:ann");
   * console.log((await reminders.get("cart:ann"))?.state); // cancelled
   * ```
   */
  async cancel(id: string, options?: WaitOptions): Promise<boolean> {
    return (await this.#changeJobs("cancel()", cancelJobs, [id], options)) === 1;
  }

  /** Cancels many jobs, 256 in each write, and returns the number of those that had not ended. */
  cancelMany(ids: Iterable<string>, options?: WaitOptions): Promise<number> {
    return this.#changeJobs("cancelMany()", cancelJobs, ids, options);
  }

  /**
   * Removes a job in any state without leaving a record, and returns whether there was one. If it is running, the signal
   * of its run aborts. If it has not ended, its children are cancelled, but **its compensations do not run**.
   */
  async remove(id: string, options?: WaitOptions): Promise<boolean> {
    return (await this.#changeJobs("remove()", removeJobs, [id], options)) === 1;
  }

  /** Removes many jobs, 256 in each write, and returns the number of those that existed. */
  removeMany(ids: Iterable<string>, options?: WaitOptions): Promise<number> {
    return this.#changeJobs("removeMany()", removeJobs, ids, options);
  }

  /**
   * Adds a job at each time of a cron expression, with an id such as `nightly@2030-01-31T03:00:00.000Z`. The data nodes
   * add it exactly once, even while no other node runs, until {@link unschedule} is called.
   *
   * A call replaces the schedule with the same name, so every node may make it when it starts. If the data nodes were
   * down, one job makes up for all the missed times. Times at which the queue is draining or full are skipped.
   *
   * @param name - 1 to 200 characters.
   * @param cron - five fields, or six with the seconds first.
   * @throws `RangeError` if the name, the expression or the time zone is not valid; `INVALID_VALUE` for the value.
   * @example
   * ```ts
   * import { createNode, defineQueue } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const reports = await node.open(defineQueue("reports", { schema: z.string() }));
   * await reports.schedule("nightly", "0 3 * * *", "sales", { timeZone: "Europe/Berlin" });
   * ```
   */
  async schedule(
    name: string,
    cron: string,
    value: Input,
    options?: JobScheduleOptions,
  ): Promise<void> {
    checkOptions("schedule()", options, { timeZone: true, priority: true, ...waitOptions });
    const { timeZone, priority = 0, signal } = options ?? {};
    checkType("the name of a schedule", "a string", name, typeof name === "string");
    checkInteger("the length of a schedule's name", name.length, 1, queueLimits.scheduleNameLength);
    checkPriority(priority);
    const { capacity } = this.#format;
    const job = { name, atMs: 0, value: this.#format.encodeValue(value, name), priority, capacity };
    const action = call(this.#queue, addScheduledJob, job);
    await putSchedule(this.#client, { name, cron, timeZone, action }, { signal });
  }

  /** Ends a schedule, and returns whether there was one. The jobs that it has added stay. */
  async unschedule(name: string, options?: WaitOptions): Promise<boolean> {
    checkOptions("unschedule()", options, waitOptions);
    return removeSchedule(this.#client, this.#queue, name, options);
  }

  /** The schedules of this queue, sorted by name, with their next and last times. */
  async schedules(options?: WaitOptions): Promise<ScheduleInfo[]> {
    checkOptions("schedules()", options, waitOptions);
    return listSchedules(this.#client, this.#queue, options);
  }

  /** Stops starting jobs on all workers. Running jobs go on, and new jobs are accepted. Returns false if it was paused. */
  pause(options?: WaitOptions): Promise<boolean> {
    return this.#setMode("pause()", "paused", options);
  }

  /**
   * Refuses new jobs with `REJECTED`, and runs the jobs that the queue has, even if it was paused. It does not wait for
   * them. Returns false if the queue was draining already.
   */
  drain(options?: WaitOptions): Promise<boolean> {
    return this.#setMode("drain()", "draining", options);
  }

  /** Ends `pause()` and `drain()`. Returns false if the queue was neither paused nor draining. */
  resume(options?: WaitOptions): Promise<boolean> {
    return this.#setMode("resume()", "running", options);
  }

  async *#list(
    state: JobState,
    limit: number,
    options: WaitOptions | undefined,
  ): AsyncGenerator<Job<Value | undefined, Result>> {
    let start: Key | undefined = "";
    for (let left = limit; left > 0 && start !== undefined; ) {
      const page: JobPage = await this.#run(readJobPage, { state, start, limit: left }, options);
      for (const stored of page.jobs) yield this.#format.listedJob(stored);
      left -= page.jobs.length;
      start = page.next;
    }
  }

  async #changeJobs(
    owner: string,
    operation: Operation<JobSelection, number>,
    ids: Iterable<string>,
    options: WaitOptions | undefined,
  ): Promise<number> {
    checkOptions(owner, options, waitOptions);
    // A string is iterable too, and would name a job with each of its characters.
    checkType(`the ids of ${owner}`, "a list", ids, typeof ids === "object");
    const { capacity } = this.#format;
    const batches = [...inBatches([...ids].map(encodeJobId), (id) => id.length)];
    let changed = 0;
    await this.#client.runSeries(
      batches.map((batch) => call(this.#queue, operation, { ids: batch, capacity })),
      (count) => {
        changed += count;
      },
      options,
    );
    return changed;
  }

  async #setMode(owner: string, mode: QueueMode, options?: WaitOptions): Promise<boolean> {
    checkOptions(owner, options, waitOptions);
    return this.#run(setQueueMode, mode, options);
  }

  #run<In, Out>(
    operation: Operation<In, Out>,
    input: NoInfer<In>,
    options: WaitOptions | undefined,
  ): Promise<Out> {
    return this.#client.run(call(this.#queue, operation, input), { signal: options?.signal });
  }
}

function sizeOf({ id, key, value, trace }: NewJob): number {
  return id.length + (key?.length ?? 0) + value.byteLength + (trace?.byteLength ?? 0);
}
