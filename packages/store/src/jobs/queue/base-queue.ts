import type { ChangeStream } from "@mosaik/primitives";
import {
  changeStream,
  checkInteger,
  checkOptions,
  checkType,
  clampedDate,
  freeBytes,
  inBatches,
  inSpan,
  waitOptions,
} from "@mosaik/primitives/internal";
import { configure } from "../../client/bounds.ts";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { waitOutOutage } from "../../client/patience.ts";
import { type CollectionRef, call, type Operation } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { withSpanContext } from "../../items/span-context.ts";
import { historyMinutesDefault, pageJobsDefault } from "../config.ts";
import { hideStack } from "../error-stack.ts";
import {
  type CronOptions,
  listSchedules,
  putSchedule,
  removeSchedule,
  type ScheduleInfo,
  type ScheduleTimes,
} from "../schedule/schedule-records.ts";
import { jobIdAttribute } from "../spans.ts";
import { addOne, sizeOf } from "./add-one.ts";
import { oneWrite } from "./batches.ts";
import { followJob } from "./follow.ts";
import type {
  AddedJob,
  AddResult,
  Job,
  JobOptions,
  JobOrId,
  JobStatus,
  JobsPage,
  QueueSettings,
} from "./job.ts";
import {
  checkState,
  formatCursor,
  isOnlyStates,
  type JobFilter,
  parseCursor,
  sourceOf,
  sourcesOf,
} from "./job-filter.ts";
import {
  checkPriority,
  decodeJobId,
  encodeIdToChange,
  encodeJobId,
  idOfJob,
  type JobFormat,
  jobOptions,
} from "./job-format.ts";
import { queueLimits } from "./operations/limits.ts";
import {
  type JobPage,
  type JobSource,
  type ListingPlace,
  type PageQuery,
  readJobIds,
  readJobPage,
} from "./operations/reads/listing.ts";
import {
  getFailureGroups,
  getJob,
  getJobAttempts,
  getJobLog,
  getQueueHistory,
  getQueueStatus,
  getQueueWorkers,
} from "./operations/reads/reading.ts";
import type { JobAttempt } from "./operations/records/attempts.ts";
import type { FailureGroup } from "./operations/records/failure-groups.ts";
import type { QueueMinute } from "./operations/records/history.ts";
import type { JobLog } from "./operations/records/job-log.ts";
import type { JobState } from "./operations/records/job-record.ts";
import type { JobCounts, QueueMode, QueueStatus } from "./operations/records/queue-head.ts";
import type { WorkerInfo } from "./operations/records/workers.ts";
import { addManyJobs } from "./operations/transitions/adding.ts";
import {
  cancelJobs,
  type JobSelection,
  promoteJobs,
  type RemovedJob,
  removeJobs,
  retryJobs,
  setQueueMode,
} from "./operations/transitions/managing.ts";
import { type AwaitedJob, waitForOutput } from "./wait-for.ts";
import { type QueueEvent, QueueWatch, type QueueWatchOptions } from "./watch.ts";

/** Options of {@link Queue.jobs}. */
export interface ListJobsOptions extends WaitOptions {
  /** The maximum number of jobs to yield. Default: all jobs. */
  readonly limit?: number | undefined;
}

/** Options of {@link Queue.page}. */
export interface JobsPageOptions extends WaitOptions {
  /** The most jobs on the page, from 1 to 256. A page of large jobs has fewer. Default: 50. */
  readonly limit?: number | undefined;
  /** The `cursor` of the page before, which had the same filter. Default: the first page. */
  readonly cursor?: string | undefined;
  /** If true, the jobs come in the opposite order, so that ended jobs come newest first. Default: false. */
  readonly reverse?: boolean | undefined;
}

/** Options of {@link Queue.history}. */
export interface QueueHistoryOptions extends WaitOptions {
  /** How many minutes to return, from 1 to 1,440. Default: 60. */
  readonly minutes?: number | undefined;
}

/** Options of {@link Queue.retry}. */
export interface RetryOptions extends WaitOptions {
  /**
   * If true, even the failed steps that the handler has caught and moved on from get new attempts.
   * Use it for a handler that goes on after failed items, and throws its own error at the end.
   * Default: false.
   *
   * A caught failure that the job's error has as a `cause` is retried in any case.
   */
  readonly includeCaught?: boolean | undefined;
}

/** Options of {@link Queue.schedule}. */
export interface JobScheduleOptions extends CronOptions, WaitOptions {
  /**
   * What happens at a time when the schedule's previous job has not ended, because it is waiting,
   * running, sleeping or between attempts. `"skip"` leaves that time out, so jobs neither pile up
   * nor overlap. `"allow"` adds a job for every time. Default: `"skip"`.
   */
  readonly overlap?: "skip" | "allow" | undefined;
  /** The priority of the scheduled jobs. Higher numbers start first. Default: 0. */
  readonly priority?: number | undefined;
}

const addOptions = { ...jobOptions, ...waitOptions };
const jobWithValue = { value: true, ...jobOptions };

/** The methods of a queue that add, inspect and manage jobs. `Queue` adds those for workers and workflows. */
export class BaseQueue<Value, Result, Input> {
  /** The name that was passed to {@link defineQueue}. */
  readonly name: string;
  readonly #client: KeyspaceClient;
  readonly #queue: CollectionRef;
  readonly #format: JobFormat<Value, Result>;

  /** @internal */
  constructor(client: KeyspaceClient, queue: CollectionRef, format: JobFormat<Value, Result>) {
    this.name = queue.name;
    this.#client = client;
    this.#queue = queue;
    this.#format = format;
  }

  /**
   * Adds a job. Resolves once a majority of the data nodes has stored it, not when it has run.
   *
   * @param value - The input of the handler. It must match the schema, and be at most 500 KiB when
   * encoded.
   * @returns The new job. If its `id` or its `unique` name is taken, nothing is added, and the job
   * that was there first is returned with `isNew: false`.
   * @throws `INVALID_VALUE` or `TOO_LARGE` for a bad value, and `REJECTED` while the queue is
   * draining or full, or if `replace` meets a dead letter that was interrupted or has steps to undo, or
   * a running child whose parent has not completed.
   * `NO_QUORUM`: the job was not added; try again. `UNKNOWN_OUTCOME`: it may have
   * been added; retry only with the same `id`.
   * @example
   * ```ts
   * const job = await mails.add({ to }, { id: `welcome:${to}`, delayMs: 60_000 });
   * ```
   */
  async add(value: Input, options?: JobOptions & WaitOptions): Promise<AddedJob<Value, Result>> {
    checkOptions("add()", options, addOptions);
    const job = this.#format.newJob(value, options, this.#client.context);
    const span = this.#client.context.tracer?.start(this.#format.spans.add);
    span?.set(jobIdAttribute, decodeJobId(job.id));
    const sent = withSpanContext(job, span);
    try {
      const output = await addOne(this.#client, this.#queue, sent, options?.signal);
      if ("record" in output) return Object.assign(this.#format.job(output), { isNew: false });
      const added = this.#format.added(job, output);
      freeBytes(job.value);
      return added;
    } catch (error) {
      span?.fail(error);
      throw error;
    } finally {
      span?.end();
    }
  }

  /**
   * Adds many jobs in order. If any job is invalid, no job is added.
   *
   * More than 256 jobs or 64 KiB are sent as several writes. **Each write is atomic, but the whole
   * call is not.** After an error, only the first jobs may have been added, so give the jobs ids if
   * you want to repeat the call. Several writes are under way at once, and an abort does not stop
   * them. Later writes from this node, including the results of its workers, wait until the call
   * has finished.
   *
   * @param jobs - Objects with a `value` and any of the {@link JobOptions}.
   * @returns For each job, in the same order, its id and whether it was added.
   * @throws The same errors as {@link add}.
   * @example
   * ```ts
   * const subscribers = ["ann@example.com", "bob@example.com"];
   * await mails.addMany(subscribers.map((to) => ({ value: { to }, id: `newsletter-12:${to}` })));
   * ```
   */
  async addMany(
    jobs: Iterable<JobOptions & { readonly value: Input }>,
    options?: WaitOptions,
  ): Promise<AddResult[]> {
    checkOptions("addMany()", options, waitOptions);
    const encoded = [...jobs].map((job) => {
      checkType("a job of addMany()", "an object such as { value }", job, job !== undefined);
      checkOptions("a job of addMany()", job, jobWithValue);
      return this.#format.newJob(job.value, job, this.#client.context);
    });
    const span = this.#client.context.tracer?.start(this.#format.spans.add);
    span?.set("messaging.batch.message_count", encoded.length);
    const sent = span === undefined ? encoded : encoded.map((job) => withSpanContext(job, span));
    const calls = [...inBatches(sent, oneWrite(sizeOf))].map((batch) =>
      call(this.#queue, addManyJobs, batch),
    );
    const originals: (Key | undefined)[] = [];
    await inSpan(span, () =>
      this.#client.runSeries(
        calls,
        (outputs) => {
          for (const output of outputs)
            originals.push("original" in output ? output.original : undefined);
        },
        options,
      ),
    );
    return encoded.map(({ id }, at) => ({
      id: decodeJobId(originals[at] ?? id),
      isNew: originals[at] === undefined,
    }));
  }

  /**
   * Waits until a job is completed, and returns its result. There is no time limit, and the wait
   * continues while the data nodes are unavailable. Pass a `signal` to stop waiting.
   *
   * @param job - The job or its id. If you pass the job that {@link add} returned, the result is
   * found even if the retention has just removed the job. A data node remembers only the last few
   * thousand removed jobs, and a wait has to catch up after a lost connection or a change of
   * leader. So set `retain.jobs` higher than the number of jobs that you wait for at a time.
   * @throws `JOB_FAILED` if the job becomes a dead letter, with its error in `data.error`.
   * `JOB_CANCELLED` if the job is cancelled. `NOT_FOUND` if the job does not exist or is removed.
   * That includes a duplicate whose original the retention has removed, together with its result.
   * `UNREADABLE_VALUE` if the result does not match this node's schema, or could not be stored.
   * @example
   * ```ts
   * reports.work((month) => `sales in ${month}`);
   *
   * const job = await reports.add("May");
   * const report = await reports.waitFor(job, { signal: AbortSignal.timeout(30_000) });
   * ```
   */
  async waitFor(job: string | AwaitedJob, options?: WaitOptions): Promise<Result> {
    checkOptions("waitFor()", options, waitOptions);
    const awaited = typeof job === "object" && job !== null ? job : { id: job };
    if (awaited.version !== undefined) checkInteger("the version of a job", awaited.version, 0);
    const output = await waitForOutput(this.#client, this.#queue, awaited, options?.signal);
    return this.#format.decodeResult(output, awaited.id);
  }

  /**
   * Yields the status of one job, at once and after each change, until the job is `completed`,
   * `failed` or `cancelled`. A slow reader skips to the latest status. If a replacement waits for
   * the job, the iteration goes on with it. It outlasts outages of the data nodes, and ends early
   * when the signal aborts or the node closes.
   *
   * @param job - What `add` has returned, or an id. If the queue does not know an id, for example
   * because its job is still in an outbox, the first item is `undefined`, and the iteration waits
   * without a time limit. A job that has long been removed looks the same, so pass a signal.
   * @throws `TypeError` or `RangeError` for a bad id. The iteration throws `NOT_FOUND` if the job is
   * removed before its end was seen, or if it is gone and you have passed the job itself or an id
   * within its duplicate window. It throws `OVERLOADED` if the node has too many watches.
   * @example
   * ```ts
   * reports.work((month, run) => run.progress(`adding up ${month}`));
   *
   * for await (const job of reports.follow(await reports.add("May"))) {
   *   console.log(job?.state, job?.progress);
   * }
   * ```
   */
  follow(job: JobOrId, options?: WaitOptions): ChangeStream<JobStatus<Result> | undefined> {
    checkOptions("follow()", options, waitOptions);
    const mayComeLater = typeof job === "string";
    const target = { id: encodeJobId(idOfJob(job)), mayComeLater };
    return changeStream(
      (ended) => followJob(this.#client, this.#queue, this.#format, target, ended),
      options?.signal,
    );
  }

  /**
   * Returns a snapshot of a job, or `undefined` if the queue has no job with this id.
   *
   * An id of more than 256 characters is a `RangeError`.
   *
   * @throws `UNREADABLE_VALUE` if the job's value does not match this node's schema.
   * @example
   * ```ts
   * const job = await reports.get("sales:2030-05");
   * if (job?.state === "running") console.log(job.progress);
   * ```
   */
  async get(job: JobOrId, options?: WaitOptions): Promise<Job<Value, Result> | undefined> {
    checkOptions("get()", options, waitOptions);
    const stored = await this.#run(getJob, encodeJobId(idOfJob(job)), options);
    return stored && this.#format.job(stored);
  }

  /**
   * Returns the attempts of a job, oldest first, each with its worker, its times and its error. A
   * job keeps its latest attempt and the 20 before it, even after it is completed or retried, and
   * the last 5 runs that a shutdown has aborted. The list is empty if the job does not exist.
   *
   * @example
   * ```ts
   * for (const { attempt, worker, outcome, error } of await mails.attempts("welcome:ann")) {
   *   console.log(`attempt ${attempt} on ${worker}: ${error ?? outcome}`);
   * }
   * ```
   */
  async attempts(job: JobOrId, options?: WaitOptions): Promise<JobAttempt[]> {
    checkOptions("attempts()", options, waitOptions);
    const attempts = await this.#run(getJobAttempts, encodeJobId(idOfJob(job)), options);
    return attempts.map(({ startedAtMs, endedAtMs, ...attempt }) =>
      hideStack({
        ...attempt,
        ...(startedAtMs !== undefined && { startedAt: new Date(startedAtMs) }),
        ...(endedAtMs !== undefined && { endedAt: new Date(endedAtMs) }),
      }),
    );
  }

  /**
   * Returns the lines that the handlers of a job have passed to {@link JobRun.log}, also while the
   * job is running. There are none if the job does not exist.
   *
   * @example
   * ```ts
   * const { lines } = await mails.logs("welcome:ann");
   * for (const { attempt, text } of lines) console.log(`attempt ${attempt}: ${text}`);
   * ```
   */
  async logs(job: JobOrId, options?: WaitOptions): Promise<JobLog> {
    checkOptions("logs()", options, waitOptions);
    const { lines, dropped } = await this.#run(getJobLog, encodeJobId(idOfJob(job)), options);
    return {
      lines: lines.map(({ atMs, ...line }) => ({ at: clampedDate(atMs), ...line })),
      dropped,
    };
  }

  /**
   * Returns the number of jobs in each state. The counts are stored, so this is cheap for a queue
   * of any size.
   *
   * @example
   * ```ts
   * const { waiting, running, failed } = await mails.counts();
   * ```
   */
  async counts(options?: WaitOptions): Promise<JobCounts> {
    checkOptions("counts()", options, waitOptions);
    return (await this.status(options)).counts;
  }

  /**
   * Returns the queue's mode, its {@link counts}, the numbers of workers and stuck handlers, and
   * the age of the oldest waiting job.
   *
   * @example
   * ```ts
   * const { workers, oldestWaitingMs } = await mails.status();
   * if (oldestWaitingMs > 60_000) console.warn(`${workers} workers cannot keep up`);
   * ```
   */
  async status(options?: WaitOptions): Promise<QueueStatus> {
    checkOptions("status()", options, waitOptions);
    const { pausedUntilMs, ...status } = await this.#run(getQueueStatus, null, options);
    return pausedUntilMs === undefined
      ? status
      : { ...status, pausedUntil: new Date(pausedUntilMs) };
  }

  /**
   * Returns what has happened in each of the latest minutes, oldest first. The last minute is the
   * present one. The data nodes keep a day of history for every queue. While the key space is full,
   * or every writer has used half of the quota in its ticket, they add to an earlier minute instead.
   *
   * @throws `RangeError` for a bad `minutes`.
   * @example
   * ```ts
   * for (const { at, completed, failed, waiting } of await mails.history({ minutes: 5 })) {
   *   console.log(at, { completed, failed, waiting });
   * }
   * ```
   */
  async history(options?: QueueHistoryOptions): Promise<QueueMinute[]> {
    checkOptions("history()", options, { minutes: true, ...waitOptions });
    const minutes = options?.minutes ?? historyMinutesDefault;
    checkInteger("minutes", minutes, 1, queueLimits.historyMinutes);
    const history = await this.#run(getQueueHistory, minutes, options);
    return history.map(({ atMs, ...minute }) => ({ at: new Date(atMs), ...minute }));
  }

  /**
   * Lists the workers that hold a lease, on all nodes, up to the first 1,000.
   *
   * @example
   * ```ts
   * for (const { name, running, concurrency } of await mails.workers()) {
   *   console.log(`${name} runs ${running} of ${concurrency} jobs`);
   * }
   * ```
   */
  async workers(options?: WaitOptions): Promise<WorkerInfo[]> {
    checkOptions("workers()", options, waitOptions);
    const workers = await this.#run(getQueueWorkers, null, options);
    return workers.map(({ sinceMs, ...worker }) => ({ ...worker, since: new Date(sinceMs) }));
  }

  /**
   * Groups the dead letters by their error and its root cause, the largest group first. Stacks are
   * ignored, and so is every word with a digit or an `@`, so that ids, numbers and addresses do not
   * split a group. An HTTP status does count, as in `status 404`, `answered 404` or `failed with 404`,
   * and so do short names that end in one digit, such as `S3`.
   *
   * The groups are stored, so this is cheap for any number of jobs.
   *
   * @example
   * ```ts
   * for (const { id, cause } of await mails.failures()) {
   *   if (cause?.includes("ECONNREFUSED")) await mails.retryMany({ failure: id });
   * }
   * ```
   */
  async failures(options?: WaitOptions): Promise<FailureGroup[]> {
    checkOptions("failures()", options, waitOptions);
    const groups = await this.#run(getFailureGroups, null, options);
    return groups.map(({ lastAtMs, ...group }) => ({ ...group, lastAt: new Date(lastAtMs) }));
  }

  /**
   * Returns one page of jobs, and a cursor that leads to the next. The cursor is plain text, which
   * any node can use at any later time.
   *
   * The jobs of a state come in the order of {@link jobs}, those of a group of failures in the order
   * in which they were added, and those with an `idPrefix` by their ids. The jobs of a `key` come in the
   * order in which they were added, with its dead letters last. A page may be short although more follow,
   * and the last page may be empty.
   *
   * @throws `TypeError` or `RangeError` for a bad filter, `limit` or `cursor`.
   * @example
   * ```ts
   * const newest = await mails.page({ state: "failed" }, { reverse: true });
   * const older = await mails.page({ state: "failed" }, { reverse: true, cursor: newest.cursor });
   * const { jobs } = await mails.page({ idPrefix: "welcome:" });
   * ```
   */
  async page(
    filter: JobFilter<JobState | readonly JobState[]>,
    options?: JobsPageOptions,
  ): Promise<JobsPage<Value, Result>> {
    checkOptions("page()", options, {
      limit: true,
      cursor: true,
      reverse: "boolean",
      ...waitOptions,
    });
    const { limit = pageJobsDefault, cursor, reverse } = options ?? {};
    checkInteger("limit", limit, 1, queueLimits.batchJobs);
    const sources = sourcesOf("page()", filter);
    if (reverse) sources.reverse();
    let start = cursor === undefined ? undefined : parseCursor(cursor, sources.length);
    let jobs: Job<Value | undefined, Result>[];
    // A read examines only some of the jobs of a key, and an empty page would look like the end.
    do {
      const page = await this.readPage(
        { sources, start, reverse, limit },
        { signal: options?.signal },
      );
      jobs = page.items.map((stored) => this.#format.listedJob(stored));
      start = page.next;
    } while (jobs.length === 0 && start !== undefined);
    return { jobs, cursor: start && formatCursor(start) };
  }

  /**
   * Lists the jobs in a state, or those that match a filter. `jobs("failed")` is the dead-letter queue.
   * `jobs(["waiting", "delayed"])` lists several states, one after the other.
   *
   * Waiting jobs are listed in the order in which they will start, except that jobs with a `key`
   * come last, grouped by key. Running jobs are grouped by worker, sleeping jobs are sorted by the
   * time at which they wake, declined jobs by their first decline, and all other jobs by `at`.
   *
   * Each page, of up to 256 jobs or 256 KiB, is one consistent read across its states. A job that
   * changes during the loop may be out of date, be missed or appear twice. If this node cannot read
   * the value of a job, its `value` is `undefined`, and `unreadable` says why.
   *
   * @throws `TypeError` or `RangeError` for a bad state, filter or `limit`.
   * @example
   * ```ts
   * for await (const job of mails.jobs("failed")) {
   *   if (job.error?.includes("ECONNREFUSED") && !job.mustRestart) await mails.retry(job.id);
   * }
   * ```
   */
  jobs(
    filter: JobState | readonly JobState[] | JobFilter<JobState | readonly JobState[]>,
    options?: ListJobsOptions,
  ): AsyncIterableIterator<Job<Value | undefined, Result>> {
    checkOptions("jobs()", options, { limit: true, ...waitOptions });
    const sources = sourcesOf("jobs()", isOnlyStates(filter) ? { state: filter } : filter);
    const limit = options?.limit ?? Number.MAX_SAFE_INTEGER;
    checkInteger("limit", limit, 0);
    return this.#list(sources, limit, options);
  }

  /**
   * Yields the changes of all jobs in the queue, starting now or after the version `options.after`.
   * The iteration ends when the signal aborts or the node closes. A reader that falls behind gets a
   * `resync` event instead of the changes that it missed.
   *
   * @throws `DATA_LOST` from the iteration, if the data nodes have lost the key space.
   * @example
   * ```ts
   * async function logProgress(signal: AbortSignal) {
   *   for await (const event of reports.watch({ signal })) {
   *     if (event.kind !== "changed") continue;
   *     for (const change of event.changes) {
   *       if (change.kind === "set") console.log(change.job.id, change.job.progress);
   *     }
   *   }
   * }
   * ```
   */
  watch(options?: QueueWatchOptions): ChangeStream<QueueEvent<Result>> {
    checkOptions("watch()", options, { after: true, ...waitOptions });
    if (options?.after !== undefined) checkInteger("after", options.after, 0);
    return changeStream(
      () => new QueueWatch(this.#client, this.#queue, this.#format, options?.after),
      options?.signal,
    );
  }

  /**
   * Puts a dead letter or a cancelled job back into the queue, with all of its attempts.
   *
   * A workflow continues: it keeps its completed steps, and its failed steps and children get all of
   * their attempts again. Only a failure that the handler has caught and moved on from stands, so
   * that a step never runs after its fallback. If compensations have failed, only those run again.
   *
   * @returns False if the job does not exist, or is neither `failed` nor `cancelled`.
   * @throws `REJECTED` if the steps of the job were undone, so that it can only {@link Queue.restart}, or
   * if the queue has reached its `capacity`.
   * @example
   * ```ts
   * await mails.retry("welcome:ann");
   * ```
   */
  async retry(id: string, options?: RetryOptions): Promise<boolean> {
    checkOptions("retry()", options, { includeCaught: "boolean", ...waitOptions });
    const selection = {
      ids: [encodeIdToChange("retry()", id)],
      capacity: this.#format.capacity,
      isStrict: true,
      includeCaught: options?.includeCaught,
    };
    return (await this.#run(retryJobs, selection, options)) === 1;
  }

  /**
   * Calls {@link retry} for many jobs, with up to 256 jobs in each write.
   *
   * @param jobs - The ids of the jobs, or a {@link JobFilter}, which selects the jobs that match it now.
   * @returns The number of jobs that were put back. Jobs whose steps were undone are left out.
   * @throws `REJECTED` if a write would exceed the queue's `capacity`. Earlier writes are not
   * undone.
   * @example
   * ```ts
   * await mails.retryMany({ state: "failed", key: "customer-7" });
   * ```
   */
  async retryMany(jobs: Iterable<string> | JobFilter, options?: WaitOptions): Promise<number> {
    return sumOf(await this.#changeJobs("retryMany()", retryJobs, jobs, options));
  }

  /**
   * Makes a delayed job due now. This ends its initial delay, or the backoff before its next
   * attempt. In a workflow, it also ends the backoff of failed steps, but never a sleep or a wait.
   * A sleeping workflow resumes, so it gets past a wait that a new release has removed. A
   * declined job is offered to all workers again. A last attempt stops waiting for another worker.
   *
   * @returns False if the job is not delayed, sleeping or declined, and neither it nor a step waits for a retry.
   * @throws `TOO_LARGE` if thousands of its steps are waiting, so that one write cannot change them all.
   * @example
   * ```ts
   * await mails.add({ to }, { id: "reminder:ann", delayMs: 86_400_000 });
   * await mails.promote("reminder:ann");
   * ```
   */
  async promote(id: string, options?: WaitOptions): Promise<boolean> {
    return sumOf(await this.#changeJobs("promote()", promoteJobs, [id], options)) === 1;
  }

  /**
   * Cancels an unfinished job. The job stays in the state `cancelled`, and keeps its id, for as
   * long as `retain` says.
   *
   * If the job is running, `run.signal` aborts with `JOB_CANCELLED` and the handler's result is
   * ignored. This call does not wait for the handler to stop, but the job's key does. The job's unfinished children are
   * cancelled too. If its steps have compensations, a worker runs them first, and the job becomes
   * `cancelled` only afterwards. A replacement that waits for the job is deleted.
   *
   * A workflow can undo itself without becoming a dead letter, by calling this in a step:
   * `await run.step("cancel", () => orders.cancel(run.id))`. No later step runs.
   *
   * @returns False if there was nothing to cancel, because the job has already ended, is
   * `compensating`, or does not exist.
   * @example
   * ```ts
   * await mails.add({ to }, { id: "abandoned-cart:ann", delayMs: 3_600_000 });
   * // Ann has checked out after all.
   * await mails.cancel("abandoned-cart:ann");
   * ```
   */
  async cancel(id: string, options?: WaitOptions): Promise<boolean> {
    return sumOf(await this.#changeJobs("cancel()", cancelJobs, [id], options)) === 1;
  }

  /**
   * Calls {@link cancel} for many jobs, with up to 256 jobs in each write. The jobs that are running
   * or hold a key are cancelled last, so that none of the others starts in their place.
   *
   * @param jobs - The ids of the jobs, or a {@link JobFilter}, which selects the jobs that match it now.
   * @returns The number of jobs that were cancelled.
   * @example
   * ```ts
   * await mails.cancelMany(["reminder-1:ann", "reminder-2:ann"]);
   * ```
   */
  async cancelMany(jobs: Iterable<string> | JobFilter, options?: WaitOptions): Promise<number> {
    return sumOf(await this.#changeJobs("cancelMany()", cancelJobs, jobs, options));
  }

  /**
   * Deletes a job in any state, and any replacement that waits for it. If the job is running,
   * `run.signal` aborts. If it is unfinished, its children are cancelled, but **its compensations do
   * not run**. The duplicate window of the id ends, even if the retention has removed the job.
   *
   * @returns What was discarded, or `undefined` if the job does not exist.
   * @example
   * ```ts
   * const removed = await mails.remove("welcome:ann"); // the id can now be used again
   * if (removed?.state === "waiting") console.log("Ann gets no mail");
   * ```
   */
  async remove(id: string, options?: WaitOptions): Promise<RemovedJob | undefined> {
    return removedJobs(await this.#changeJobs("remove()", removeJobs, [id], options))[0];
  }

  /**
   * Calls {@link remove} for many jobs, with up to 256 jobs in each write. The jobs that are running
   * or hold a key are removed last, so that none of the others starts in their place.
   *
   * @param jobs - The ids of the jobs, or a {@link JobFilter}, which selects the jobs that match it now.
   * @param options - With `ifState`, a job is removed only if it is in that state at the time of the
   * write. Use it with ids that you have listed earlier.
   * @returns What was discarded, with one entry for each job that was deleted.
   * @example
   * ```ts
   * await mails.removeMany({ state: "waiting" });
   * await mails.removeMany(["welcome:ann", "welcome:bob"], { ifState: "failed" });
   * ```
   */
  async removeMany(
    jobs: Iterable<string> | JobFilter,
    options?: WaitOptions & { readonly ifState?: JobState | undefined },
  ): Promise<RemovedJob[]> {
    checkOptions("removeMany()", options, { ifState: true, ...waitOptions });
    const { ifState, signal } = options ?? {};
    if (ifState !== undefined) checkState(ifState);
    return removedJobs(
      await this.#changeJobs("removeMany()", removeJobs, jobs, { signal }, ifState),
    );
  }

  /**
   * Adds a job at each of the given times, until {@link unschedule} is called. The data nodes add
   * each job once, even if no other node is running. Its handler gets the time as `run.scheduledAt`.
   * Its id looks like `nightly@2030-01-31T03:00:00.000Z`, and {@link add} refuses the schedule's ids.
   *
   * The call replaces any schedule with the same name, so every node can safely make it at startup.
   * If the data nodes were down, a single job makes up for all missed runs. Runs are skipped while
   * the previous job has not ended (see `overlap`), and while the queue is draining or full.
   *
   * A queue can have many schedules, such as one for each customer. Those that are due together may start late, so do
   * not give them `missed: "skip"`. Jobs are also added late while the data nodes have no leader.
   *
   * @param name - 1 to 200 characters.
   * @param times - A cron expression such as `0 3 * * *`, or an interval such as `{ everyMs: 90_000 }`.
   * @param value - The value of every job that the schedule adds.
   * @throws `RangeError` for an invalid name, expression or time zone. `INVALID_VALUE` or
   * `TOO_LARGE` for a bad value.
   * @example
   * ```ts
   * await reports.schedule("nightly", "0 3 * * *", "sales", { timeZone: "Europe/Berlin" });
   * ```
   */
  async schedule(
    name: string,
    times: ScheduleTimes,
    value: Input,
    options?: JobScheduleOptions,
  ): Promise<void> {
    checkOptions("schedule()", options, {
      timeZone: true,
      missed: true,
      overlap: true,
      priority: true,
      ...waitOptions,
    });
    const { timeZone, missed, overlap = "skip", priority = 0, signal } = options ?? {};
    checkType("the name of a schedule", "a string", name, typeof name === "string");
    checkInteger("the length of a schedule's name", name.length, 1, queueLimits.scheduleNameLength);
    checkPriority(priority);
    if (overlap !== "skip" && overlap !== "allow")
      throw new RangeError(`overlap must be "skip" or "allow", got "${String(overlap)}"`);
    const { capacity, deadlineMs, interrupted } = this.#format;
    const job = {
      queue: this.#queue,
      value: this.#format.encodeValue(value, name),
      priority,
      overlap,
      capacity,
      deadlineMs: deadlineMs ?? undefined,
      interrupted: interrupted === "fail" ? interrupted : undefined,
    };
    await putSchedule(this.#client, { name, times, timeZone, missed, job }, { signal });
  }

  /**
   * Deletes a schedule. The jobs that it has already added stay in the queue.
   *
   * @returns False if the queue has no schedule with this name.
   * @example
   * ```ts
   * await reports.unschedule("nightly");
   * ```
   */
  async unschedule(name: string, options?: WaitOptions): Promise<boolean> {
    checkOptions("unschedule()", options, waitOptions);
    return removeSchedule(this.#client, this.#queue, name, options);
  }

  /**
   * Lists the schedules of this queue, sorted by name, with the times of their next and last
   * runs. They are read a page at a time.
   *
   * @example
   * ```ts
   * for await (const { name, nextAt } of reports.schedules()) console.log(name, nextAt);
   * ```
   */
  schedules(options?: WaitOptions): AsyncIterableIterator<ScheduleInfo> {
    checkOptions("schedules()", options, waitOptions);
    return listSchedules(this.#client, this.#queue, options);
  }

  /**
   * Changes the retention or the duplicate window for all nodes. **A lower retention deletes the
   * finished jobs and dead letters beyond it at once.** A new duplicate window applies to the jobs
   * that are added from now on.
   *
   * Omitted settings stay as they are, and `Infinity` removes a bound. No definition overrides
   * what was set here. The node needs the grant `manage:queue:NAME`.
   *
   * @throws `TypeError` or `RangeError` for a bad setting, such as a retention of 0 without
   * `duplicateWindowMs`. `NOT_FOUND` if the queue has been dropped.
   * @example
   * ```ts
   * await mails.configure({ retain: { jobs: 100 }, retainFailed: { forMs: Infinity } });
   * ```
   */
  configure(settings: QueueSettings, options?: WaitOptions): Promise<void> {
    return configure(this.#client, this.#queue, settings, options);
  }

  /**
   * Stops all workers from starting jobs. Running jobs continue, and the queue still accepts new
   * jobs.
   *
   * @returns False if the queue was already paused.
   * @example
   * ```ts
   * await mails.pause();
   * ```
   */
  pause(options?: WaitOptions): Promise<boolean> {
    return this.#setMode("pause()", "paused", options);
  }

  /**
   * Makes the queue refuse new jobs with `REJECTED`, and run the jobs that it has, even if it was
   * paused. This call deletes nothing, and does not wait for the jobs.
   *
   * @returns False if the queue was already draining.
   * @example
   * ```ts
   * await mails.drain();
   * ```
   */
  drain(options?: WaitOptions): Promise<boolean> {
    return this.#setMode("drain()", "draining", options);
  }

  /**
   * Returns the queue to normal operation after {@link pause} or {@link drain}. It also ends a
   * pause that a `RetryLaterError` has asked for.
   *
   * @returns False if the queue was neither paused nor draining.
   * @example
   * ```ts
   * await mails.resume();
   * ```
   */
  resume(options?: WaitOptions): Promise<boolean> {
    return this.#setMode("resume()", "running", options);
  }

  /** @internal A consumer group also lists events that have no job record. */
  protected readPage(query: PageQuery, options: WaitOptions): Promise<JobPage> {
    return this.#client.run(call(this.#queue, readJobPage, query), options);
  }

  async *#list(
    sources: readonly JobSource[],
    limit: number,
    options: WaitOptions | undefined,
  ): AsyncGenerator<Job<Value | undefined, Result>> {
    const reading = { signal: options?.signal, pageReader: {} };
    let start: ListingPlace | undefined;
    for (let left = limit; left > 0; ) {
      const { items, next } = await this.readPage({ sources, start, limit: left }, reading);
      for (const stored of items) yield this.#format.listedJob(stored);
      if (next === undefined) return;
      left -= items.length;
      start = next;
    }
  }

  async #idsToChange(source: JobSource, options: WaitOptions | undefined): Promise<Key[]> {
    const ids: Key[] = [];
    let after: Key | undefined;
    const read = () =>
      this.#run(readJobIds, { source, after, limit: Number.MAX_SAFE_INTEGER }, options);
    do {
      const { items, next } = await waitOutOutage(this.#client, options?.signal, read);
      ids.push(...items);
      after = next;
    } while (after !== undefined);
    return ids;
  }

  /** Returns the output of each write. */
  async #changeJobs<Output>(
    owner: string,
    operation: Operation<JobSelection, Output>,
    jobs: Iterable<string> | JobFilter,
    options: WaitOptions | undefined,
    ifState?: JobState,
  ): Promise<Output[]> {
    checkOptions(owner, options, waitOptions);
    // A string is iterable too, and each of its characters would be taken for an id.
    const isObject = typeof jobs === "object" && jobs !== null;
    checkType(`the ids of ${owner}`, "a list or a filter", jobs, isObject);
    let ids: Key[];
    let state = ifState;
    let key: Key | undefined;
    if (Symbol.iterator in jobs) ids = [...jobs].map((id) => encodeIdToChange(owner, id));
    else {
      const source = sourceOf(owner, jobs);
      // An empty prefix is more likely an empty search field than the wish to change every job.
      if ("idPrefix" in jobs && jobs.idPrefix === "")
        throw new RangeError(`the idPrefix of ${owner} must not be empty; select jobs by state`);
      if (source.kind !== "id") state ??= source.kind === "failure" ? "failed" : source.state;
      if (source.kind === "key") key = source.key;
      // All ids are read first, so that a job which fails again at once is not retried again and again.
      [ids] = await Promise.all([
        this.#idsToChange(source, options),
        this.#client.strayWrites.checkAhead(this.#queue),
      ]);
    }
    const { capacity } = this.#format;
    const limits = oneWrite((id: Key) => id.length);
    const batches = [...inBatches(ids, limits)];
    const selections: JobSelection[] = batches.map((batch) => ({
      ids: batch,
      state,
      key,
      capacity,
    }));
    // A job that ends frees its slot and its key, which a job of a later batch would take. So a first pass ends the
    // jobs that free nothing. It goes backwards, so that a job which starts meanwhile has skipped no earlier one.
    const needsTwoPasses =
      batches.length > 1 && [cancelJobs.name, removeJobs.name].includes(operation.name);
    const firstPass = needsTwoPasses
      ? batches.toReversed().map((batch) => ({ ids: batch, state, key, sparesBlocking: true }))
      : [];
    const outputs: Output[] = [];
    await this.#client.runSeries(
      [...firstPass, ...selections].map((selection) => call(this.#queue, operation, selection)),
      (output) => void outputs.push(output),
      options,
    );
    return outputs;
  }

  async #setMode(owner: string, mode: QueueMode, options?: WaitOptions): Promise<boolean> {
    checkOptions(owner, options, waitOptions);
    return await this.#run(setQueueMode, mode, options);
  }

  #run<In, Out>(
    operation: Operation<In, Out>,
    input: NoInfer<In>,
    options: WaitOptions | undefined,
  ): Promise<Out> {
    return this.#client.run(call(this.#queue, operation, input), { signal: options?.signal });
  }
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

function removedJobs(batches: readonly (readonly RemovedJob[])[]): RemovedJob[] {
  return batches.flat().map((job) => ({ ...job, id: decodeJobId(job.id) }));
}
