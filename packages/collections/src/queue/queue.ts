import {
  abortable,
  type Codec,
  checkDefineArguments,
  checkInteger,
  checkOptions,
  encodeHex,
  type OptionNames,
  type Schema,
  type SchemaOption,
  superjsonCodec,
  waitOptions,
} from "@mosaik/primitives";
import { nextCronTime } from "@mosaik/primitives/cron";
import * as v from "valibot";
import type { BulkOutcome, Collection, WaitOptions, WriteOutcome } from "../collection.ts";
import { CollectionHandle } from "../collection-handle.ts";
import { chunkBytesMax, chunkItemsMax, jobLimits } from "../config.ts";
import {
  type CollectionDefinition,
  type CollectionOptions,
  createDefinition,
  readBy,
  sharedOptions,
} from "../definition.ts";
import type { ChangeOutcome, EncodedChange, Machine } from "../machine.ts";
import {
  type CollectionAccess,
  CollectionOperation,
  countOutcome,
  encoding,
  plainOutcome,
  type WriteArguments,
  type WriteReturn,
  type WriteVariant,
  withValue,
} from "../operations.ts";
import type { CollectionResult } from "../state.ts";
import { type CollectionKey, Values } from "../values.ts";
import { machineOf } from "./access.ts";
import { describeQueue } from "./diagnostics.ts";
import type { Job, JobState, JobValues } from "./job.ts";
import { type JobEvent, JobMachine, type QueueMode } from "./job-machine.ts";
import { JobWaiters } from "./job-waiters.ts";
import { LeaderDuties, type Retention, type StartRate } from "./leader-duties.ts";
import {
  type JobHandler,
  type JobRetry,
  type JobWorker,
  Worker,
  type WorkOptions,
} from "./worker.ts";

/** The content of a job queue. */
export interface QueueView<Value, Result> {
  /** Number of jobs, finished ones included. */
  readonly size: number;
  readonly mode: QueueMode;
  get(key: string): Job<Value, Result> | undefined;
  has(key: string): boolean;
  /** Number of jobs in a state. */
  count(state: JobState): number;
  /**
   * The jobs in a state: waiting ones in the order in which they will start, delayed and finished ones by time.
   * Dead letters are those in the state `failed`.
   */
  jobs(state: JobState): IterableIterator<Job<Value, Result>>;
}

/** Options of a new job. */
export interface JobOptions {
  /**
   * A key that makes the job unique: while the queue has a job with this key, also a finished one, adding another
   * has no effect. **Set it if you may add a job twice**, for example after `UNKNOWN_OUTCOME`. Default: a
   * new one.
   */
  readonly key?: string;
  /** Jobs with a higher priority start first; those with the same one in order. Default: 0. */
  readonly priority?: number;
  /** The job starts after this time at the earliest, ms. */
  readonly delayMs?: number;
  /** The job starts at this time at the earliest, by the clock of the queue's leader. */
  readonly at?: Date;
}

const jobOptions: OptionNames<JobOptions> = { key: true, priority: true, delayMs: true, at: true };

const jobWithValue: OptionNames<JobOptions & { readonly value: unknown }> = {
  value: true,
  ...jobOptions,
};

/** Options of `schedule()`. */
export interface ScheduleOptions {
  /** The time zone of the expression as an IANA name, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string;
  /** As in {@link JobOptions}. */
  readonly priority?: number;
}

/** The result of adding a job. */
export interface AddedJob {
  readonly key: string;
  /** False if the queue had a job with this key. */
  readonly applied: boolean;
  /** As in {@link WriteOutcome}. */
  readonly version: number;
}

/** The write methods of a queue, for immediate use or in a batch. */
export interface QueueWrites<Value, Mode extends WriteVariant> {
  /** Adds a job. */
  add(
    value: Value,
    job?: JobOptions,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, AddedJob>;
  /**
   * Adds many jobs. Returns the number of those whose keys were new. More than about 64 KiB or 256 jobs are sent
   * as several commands: **each command is atomic, the whole call is not.**
   */
  addMany(
    jobs: Iterable<JobOptions & { readonly value: Value }>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /** Sends a dead letter back: it waits again, with all its attempts. Not applied to other jobs. */
  retry(key: string, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
  /** The same for many dead letters. */
  retryMany(
    keys: Iterable<string>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /** Removes a job in any state. If it is running, its run is aborted. */
  remove(key: string, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
  /** The same for many jobs. */
  removeMany(
    keys: Iterable<string>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, BulkOutcome>;
  /**
   * Adds a job at each time of a cron expression, once on all nodes together, with the key `name@time`. The same
   * call again changes nothing, so each node may make it at its start. Times that pass without a leader are made
   * up for by one job.
   *
   * @throws `RangeError` if the expression or the time zone is not valid.
   */
  schedule(
    name: string,
    cron: string,
    value: Value,
    schedule?: ScheduleOptions,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<never>>;
  /** Ends a schedule. Jobs that it has added stay. */
  unschedule(
    name: string,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<never>>;
  /** Stops starting jobs. Running ones continue, and new ones are accepted. */
  pause(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
  /** Refuses new jobs with `REJECTED`. Those that the queue has are still run. */
  drain(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
  /** Ends `pause` and `drain`. */
  resume(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<never>>;
}

/** A queue that can be read. */
export interface QueueReader<Value, Result>
  extends Collection<QueueView<Value, Result>, JobEvent<Job<Value, Result>>>,
    QueueView<Value, Result> {
  /**
   * Waits until a job is completed, and returns its result.
   *
   * @throws `JOB_FAILED` if it becomes a dead letter, `NOT_FOUND` if the queue does
   * not have it (any more), or `CLOSED`; the reason of `signal` if it aborts.
   */
  waitFor(job: string | Pick<AddedJob, "key" | "version">, options?: WaitOptions): Promise<Result>;
}

/** A queue that can be read and written, and whose jobs can be run. */
export interface QueueWriter<Value, Result, Input = Value, Returned = Result>
  extends QueueReader<Value, Result>,
    QueueWrites<Input, "now"> {
  /**
   * Runs jobs on this node, until the worker or the queue is closed. A job runs **at least once**: again if its
   * handler throws, or if its worker is lost.
   *
   * @throws `RangeError` if an option is out of range.
   */
  work(handler: JobHandler<Value, Returned>, options?: WorkOptions): JobWorker;
}

/** Options of {@link defineQueue}. Those below the line may differ between members and versions of a program. */
export interface QueueInit<Value, Result, Input = Value, Returned = Result>
  extends CollectionOptions {
  /** The schema of jobs, from any Standard Schema library. */
  readonly schema: SchemaOption<Value, Input>;
  /** Schema of what handlers return. Default: anything that the codec supports. */
  readonly result?: SchemaOption<Result, Returned>;
  /** Codec for values and results. Default: superjson. */
  readonly codec?: Codec<unknown>;

  readonly retry?: JobRetry;
  /** Largest number of jobs that start in a time, on all nodes together. Default: no limit. */
  readonly rate?: StartRate;
  /** The completed jobs that the queue keeps. Dead letters stay until they are sent back or removed. */
  readonly retain?: Retention;
}

const queueOptions: OptionNames<QueueInit<never, never>> = {
  schema: true,
  ...sharedOptions,
  result: true,
  codec: true,
  retry: true,
  rate: true,
  retain: true,
};

/**
 * Defines a job queue: jobs that nodes add, and that run on one worker at a time until one has completed them.
 * All members use the same name, version, durability and codec.
 *
 * @throws `RangeError` if an option is out of range.
 * @example
 * ```ts
 * import { defineQueue } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const Mails = defineQueue("mails", {
 *   durability: "fsync",
 *   schema: z.object({ to: z.string() }),
 *   retry: { attempts: 8 },
 * });
 * console.log(Mails.kind); // queue
 * ```
 */
export function defineQueue<Value, Result = unknown, Input = Value, Returned = Result>(
  name: string,
  options: QueueInit<Value, Result, Input, Returned>,
): CollectionDefinition<
  QueueReader<Value, Result>,
  QueueWriter<Value, Result, Input, Returned>,
  QueueWrites<Input, "batch">
> {
  checkDefineArguments("defineQueue", name, options, queueOptions);
  checkOptions("retry", options.retry, { attempts: true, backoffMs: true, backoffMaxMs: true });
  checkOptions("rate", options.rate, { jobs: true, perMs: true });
  checkOptions("retain", options.retain, { jobs: true, forMs: true });
  const codec = options.codec ?? superjsonCodec;
  const anything = v.any() as Schema<unknown>;
  const rules: QueueRules = {
    keys: v.string() as Schema<CollectionKey>,
    values: new Values(codec, options.schema as Schema<unknown>), // only used with values of this type
    results: new Values(codec, options.result ?? anything),
    retry: { attempts: 5, backoffMs: 1_000, backoffMaxMs: 3_600_000, ...options.retry },
    rate: options.rate,
    retain: { jobs: 1_000, forMs: 86_400_000, ...options.retain },
  };
  checkRules(rules);
  const definition = createDefinition<
    QueueReader<Value, Result>,
    QueueWriter<Value, Result, Input, Returned>,
    QueueWrites<Input, "batch">
  >("queue", name, options, [codec.id], {
    machine: (latest) => new JobMachine(readBy(rules, latest)),
    reader: (access) => new QueueHandle<Value, Result>(access, rules),
    batch: (collection) => new QueueOperations<Input>(collection, rules.values),
  });
  return {
    ...definition,
    writer: (access) => {
      new LeaderDuties({ access, ...rules });
      const adder = new JobAdder<Value>(access, rules.values);
      const add: typeof adder.add = (...job) => adder.add(...job);
      return Object.defineProperty(definition.writer(access), "add", { value: add });
    },
  };
}

interface QueueRules extends JobValues {
  readonly retry: Required<JobRetry>;
  readonly rate: StartRate | undefined;
  readonly retain: Required<Retention>;
}

function checkRules({ retry, rate, retain }: QueueRules): void {
  checkInteger("retry.attempts", retry.attempts, 1, Number.MAX_SAFE_INTEGER);
  checkInteger("retain.jobs", retain.jobs, 0, Number.MAX_SAFE_INTEGER);
  if (rate === undefined) return;
  checkInteger("rate.jobs", rate.jobs, 1, Number.MAX_SAFE_INTEGER);
  checkInteger("rate.perMs", rate.perMs, 1, Number.MAX_SAFE_INTEGER);
}

/** Creates the operations of a queue. */
class QueueOperations<Value> implements QueueWrites<Value, "batch"> {
  readonly #collection: number;
  readonly #values: Values<unknown>;

  constructor(collection: number, values: Values<unknown>) {
    this.#collection = collection;
    this.#values = values;
  }

  add(value: Value, job: JobOptions | undefined): CollectionOperation<AddedJob> {
    checkOptions("add()", job, jobOptions);
    let key = "";
    const encoded = encoding(value, () => this.#values.encodeInput(value));
    const complete = (access: CollectionAccess): EncodedChange => {
      const parts = newJob(access, encoded, job);
      [key] = parts;
      return ["add", [parts]];
    };
    const read = ({ applied }: ChangeOutcome, version: number): AddedJob => ({
      key,
      applied,
      version,
    });
    return new CollectionOperation(this.#collection, ["add", [encoded]], value, read, complete);
  }

  addMany(
    jobs: Iterable<JobOptions & { readonly value: Value }>,
  ): CollectionOperation<BulkOutcome> {
    const all = [...jobs];
    for (const job of all) checkOptions("a job of addMany()", job, jobWithValue);
    const encoded = encoding(all, () => all.map(({ value }) => this.#values.encodeInput(value)));
    const complete = (access: CollectionAccess): EncodedChange => [
      "add",
      encoded.map((bytes, at) => newJob(access, bytes, all[at])),
    ];
    return new CollectionOperation(this.#collection, ["add", encoded], all, countOutcome, complete);
  }

  retry(key: string): CollectionOperation<WriteOutcome<never>> {
    return this.#plain("retry", [key]);
  }

  retryMany(keys: Iterable<string>): CollectionOperation<BulkOutcome> {
    return new CollectionOperation(this.#collection, ["retry", [...keys]], undefined, countOutcome);
  }

  remove(key: string): CollectionOperation<WriteOutcome<never>> {
    return this.#plain("remove", [key]);
  }

  removeMany(keys: Iterable<string>): CollectionOperation<BulkOutcome> {
    return new CollectionOperation(
      this.#collection,
      ["remove", [...keys]],
      undefined,
      countOutcome,
    );
  }

  schedule(
    name: string,
    cron: string,
    value: Value,
    schedule: ScheduleOptions | undefined,
  ): CollectionOperation<WriteOutcome<never>> {
    checkOptions("schedule()", schedule, { timeZone: true, priority: true });
    const { timeZone = "UTC", priority = 0 } = schedule ?? {};
    const encoded = encoding(value, () => this.#values.encodeInput(value));
    const complete = ({ context }: CollectionAccess): EncodedChange => {
      const nextMs = nextCronTime(cron, timeZone, context.clock.now());
      if (nextMs === undefined)
        throw new RangeError(`the cron expression "${cron}" has no next time`);
      return ["schedule", name, cron, timeZone, priority, nextMs, encoded];
    };
    const change: EncodedChange = ["schedule", name, cron, timeZone, priority, 0, encoded];
    return new CollectionOperation(this.#collection, change, value, plainOutcome, complete);
  }

  unschedule(name: string): CollectionOperation<WriteOutcome<never>> {
    return this.#plain("unschedule", name);
  }

  pause(): CollectionOperation<WriteOutcome<never>> {
    return this.#plain("mode", "paused");
  }

  drain(): CollectionOperation<WriteOutcome<never>> {
    return this.#plain("mode", "draining");
  }

  resume(): CollectionOperation<WriteOutcome<never>> {
    return this.#plain("mode", "running");
  }

  #plain(name: string, part: unknown): CollectionOperation<WriteOutcome<never>> {
    return new CollectionOperation(this.#collection, [name, part], undefined, plainOutcome);
  }
}

/** A job in a change, with the time and the key that only the node that adds it knows. */
type NewJob = readonly [
  key: string,
  priority: number,
  atMs: number,
  isDelayed: boolean,
  value: Uint8Array,
];

/** The jobs of one command that is still to be sent. */
interface JobBatch {
  readonly jobs: NewJob[];
  bytes: number;
  readonly result: PromiseWithResolvers<CollectionResult>;
}

/** The `add` method of a queue: sends the jobs of one turn of the event loop together, up to a size. */
class JobAdder<Value> {
  readonly #access: CollectionAccess;
  readonly #values: Values<unknown>;
  /** The start of the default keys, and the number of the last one. */
  readonly #prefix: string;
  #count = 0;
  #batch: JobBatch | undefined;

  constructor(access: CollectionAccess, values: Values<unknown>) {
    this.#access = access;
    this.#values = values;
    this.#prefix = encodeHex(access.context.random.bytes(8));
  }

  async add(value: Value, job?: JobOptions, options?: WaitOptions): Promise<AddedJob> {
    checkOptions("add()", job, jobOptions);
    checkOptions("the third argument of add()", options, waitOptions);
    const signal = options?.signal;
    signal?.throwIfAborted();
    const encoded = encoding(value, () => this.#values.encodeInput(value));
    const key = job?.key ?? `${this.#prefix}${(++this.#count).toString(36)}`;
    const parts = newJob(this.#access, encoded, { ...job, key });
    const { jobs, result } = this.#next(encoded.byteLength + key.length);
    const at = jobs.push(parts) - 1;
    try {
      const { promise } = result;
      const { version, outcomes } = await (signal ? abortable(promise, signal) : promise);
      const [, ...known] = outcomes[0]?.more ?? [];
      return { key, applied: !known.includes(at), version };
    } catch (error) {
      throw withValue(error, value, signal);
    }
  }

  /** The batch for a job of this size. */
  #next(bytes: number): JobBatch {
    const { jobs, bytes: before } = this.#batch ?? { jobs: [], bytes: 0 };
    const isFull = jobs.length >= chunkItemsMax || before + bytes > chunkBytesMax;
    if (isFull && jobs.length > 0) this.#send();
    if (this.#batch === undefined) {
      this.#batch = { jobs: [], bytes: 0, result: Promise.withResolvers() };
      this.#access.beforeWrite.add(this.#send);
      void Promise.resolve().then(this.#send);
    }
    this.#batch.bytes += bytes;
    return this.#batch;
  }

  readonly #send = (): void => {
    const { group, collection, beforeWrite } = this.#access;
    const { jobs, result } = this.#batch ?? {};
    this.#batch = undefined;
    beforeWrite.delete(this.#send);
    if (jobs !== undefined)
      group.execute([[collection, "add", jobs]]).then(result?.resolve, result?.reject);
  };
}

function newJob(
  { context: { clock, random } }: CollectionAccess,
  value: Uint8Array,
  { key, priority = 0, delayMs = 0, at }: JobOptions = {},
): NewJob {
  if (!Number.isFinite(priority))
    throw new RangeError(`the priority must be a finite number, got ${priority}`);
  const nowMs = clock.now();
  const atMs = at?.getTime() ?? nowMs + delayMs;
  if (!Number.isFinite(atMs))
    throw new RangeError(`the delay or time of a job must be valid, got ${delayMs} ms and ${at}`);
  return [key ?? encodeHex(random.bytes(8)), priority, atMs, atMs > nowMs, value];
}

/** The handle of a queue. */
class QueueHandle<Value, Result>
  extends CollectionHandle<
    Machine<JobEvent<Job<Value, Result>>>,
    QueueView<Value, Result>,
    JobEvent<Job<Value, Result>>
  >
  implements QueueReader<Value, Result>
{
  readonly #rules: QueueRules;
  readonly #waiters: JobWaiters;

  constructor(access: CollectionAccess, rules: QueueRules) {
    super(access);
    describeQueue(access);
    this.#rules = rules;
    this.#waiters = new JobWaiters(this);
  }

  get #jobs(): JobMachine {
    return machineOf(this.access);
  }

  get size(): number {
    return this.#jobs.size;
  }

  get mode(): QueueMode {
    return this.#jobs.mode;
  }

  get(key: string): Job<Value, Result> | undefined {
    return this.#jobs.get(key) as Job<Value, Result> | undefined; // decoded with the codec of the definition
  }

  has(key: string): boolean {
    return this.#jobs.has(key);
  }

  count(state: JobState): number {
    return this.#jobs.count(state);
  }

  jobs(state: JobState): IterableIterator<Job<Value, Result>> {
    return this.#jobs.jobs(state) as IterableIterator<Job<Value, Result>>; // as above
  }

  async waitFor(
    job: string | Pick<AddedJob, "key" | "version">,
    options?: WaitOptions,
  ): Promise<Result> {
    checkOptions("waitFor()", options, waitOptions);
    const signal = options?.signal;
    signal?.throwIfAborted();
    if (typeof job === "object")
      await this.when.reaches(job.version, { ...(signal && { signal }) });
    const key = typeof job === "string" ? job : job.key;
    return (await this.#waiters.wait(key, signal)) as Result; // as above
  }

  work(handler: JobHandler<Value, Result>, options: WorkOptions = {}): JobWorker {
    checkOptions("work()", options, { concurrency: true, leaseMs: true });
    const { concurrency = 1, leaseMs = 15_000 } = options;
    checkInteger("concurrency", concurrency, 1, jobLimits.concurrencyMax);
    checkInteger("leaseMs", leaseMs, jobLimits.leaseMinMs, Number.MAX_SAFE_INTEGER);
    const { access } = this;
    const { results, retry, rate } = this.#rules;
    const isLimited = rate !== undefined;
    const run = handler as JobHandler<unknown, unknown>; // it gets values of this queue only
    return new Worker({
      ...{ access, handler: run, results, retry, isLimited, concurrency, leaseMs },
    });
  }
}
