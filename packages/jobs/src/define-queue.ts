import {
  type CollectionDefinition,
  call,
  checkCollectionName,
  type KeyspaceClient,
} from "@mosaik/keyspace";
import { addJobs, defaultQueueRules, queueLimits } from "@mosaik/keyspace/queue";
import {
  type Codec,
  checkDefineArguments,
  checkInteger,
  checkOptions,
  checkSchemas,
  checkType,
  inSpan,
  type OptionNames,
  type Schema,
  type SchemaOption,
} from "@mosaik/primitives";
import type { JobOptions, JobRetry } from "./job.ts";
import { decodeJobId, JobFormat, jobOptions, queueFormats } from "./job-format.ts";
import { Queue, type WorkerRules } from "./queue.ts";
import { orEndless, readSettings } from "./settings.ts";
import { jobIdAttribute, tracedJob } from "./spans.ts";

/** A rate limit: within any period of `perMs` milliseconds, at most `jobs` runs start on all workers together. */
export interface JobRate {
  readonly jobs: number;
  readonly perMs: number;
}

/** The limits that hold for each `key` of a queue, on all workers together. Jobs without a key have none of them. */
export interface JobKeyLimits {
  /**
   * The most jobs of one key that have started and not ended, including those that wait for a retry or sleep. With
   * `Infinity`, keys only take turns. Default: 1.
   */
  readonly concurrency?: number | undefined;
  /** The rate limit of each key. Every run counts, including retries. Default: no rate limit. */
  readonly rate?: JobRate | undefined;
}

/** Which ended jobs a queue keeps. A job is removed as soon as it exceeds either limit. Each may be `Infinity`. */
export interface JobRetention {
  /** How many of the latest jobs are kept. */
  readonly jobs?: number | undefined;
  /** How long a job is kept after it has ended, in milliseconds. */
  readonly forMs?: number | undefined;
}

/** Options of {@link defineQueue}. */
export interface QueueOptions<Value, Result, Input = Value, Returned = Result> {
  /** The schema of the jobs' values, from any Standard Schema library. */
  readonly schema: SchemaOption<Value, Input>;
  /** The schema of what handlers return. Default: anything that the codec can encode. */
  readonly result?: SchemaOption<Result, Returned> | undefined;
  /** The codec of values and results. All nodes must use the same. Default: superjson. */
  readonly codec?: Codec | undefined;
  readonly retry?: JobRetry | undefined;
  /**
   * How long a run may take, in milliseconds. After that its signal aborts and the attempt has failed. A handler that
   * ignores the signal keeps its worker's slot until it returns. No timer can interrupt code that blocks the event loop:
   * a handler that blocks past this time and then returns has succeeded, and its work is not repeated. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
  /** Default: no rate limit. */
  readonly rate?: JobRate | undefined;
  /**
   * The most jobs that are running on all workers together. A run stops counting when it ends, times out, is cancelled
   * or loses its lease, even if its handler ignores its signal. Default: no limit.
   */
  readonly globalConcurrency?: number | undefined;
  /** The limits for the jobs that share a `key`. Default: one at a time, without a rate limit. */
  readonly perKey?: JobKeyLimits | undefined;
  /**
   * The most unfinished jobs: waiting, delayed, running and sleeping. Adding or retrying another fails with `REJECTED`, whose
   * `data.reason` is `full`. Default: no limit.
   */
  readonly capacity?: number | undefined;
  /** The retention of completed jobs, and separately of cancelled jobs. Default: 1,000 jobs, for 24 hours. */
  readonly retain?: JobRetention | undefined;
  /** The retention of dead letters. **Beyond it they are removed for good.** Default: 100,000 jobs, for 30 days. */
  readonly retainFailed?: JobRetention | undefined;
}

/** A queue inside a transaction, from `tx.open`. */
export interface TransactionQueue<Input> {
  /**
   * Adds a job if, and only if, the transaction commits. It never causes a conflict. If the id is taken, the transaction
   * commits without adding the job; if the queue is draining or full, the transaction fails with `REJECTED`.
   *
   * @returns the id of the job.
   * @throws as `Queue.add` does for a bad value or option.
   */
  add(value: Input, options?: JobOptions): Promise<{ readonly id: string }>;
}

/** The definition of a job queue, for `node.open` and `tx.open`. */
export type QueueDefinition<
  Value,
  Result = unknown,
  Input = Value,
  Returned = Result,
> = CollectionDefinition<Queue<Value, Result, Input, Returned>, TransactionQueue<Input>>;

const queueOptions: OptionNames<QueueOptions<never, never>> = {
  schema: true,
  result: true,
  codec: true,
  retry: true,
  timeoutMs: true,
  rate: true,
  globalConcurrency: true,
  perKey: true,
  capacity: true,
  retain: true,
  retainFailed: true,
};

/**
 * Defines a job queue. Any node can add jobs to it, and each job runs on one worker at a time until it is completed or
 * becomes a dead letter.
 *
 * A queue is identified by its name alone, and releases may differ in every option but `codec`. `retry` and `timeoutMs`
 * are those of the worker that runs the job. `rate`, `globalConcurrency`, `perKey` and the retention are those of the
 * worker that was started last. `capacity` is that of the node that adds the job.
 *
 * @throws `TypeError` for an unknown option, and `RangeError` for an option that is out of range.
 * @example
 * ```ts
 * import { createNode, defineQueue } from "mosaik";
 * import { z } from "zod";
 *
 * const Mails = defineQueue("mails", {
 *   schema: z.object({ to: z.string() }),
 *   result: z.string(),
 *   retry: { attempts: 8 },
 *   timeoutMs: 30_000,
 * });
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * const mails = await node.open(Mails);
 * mails.work(({ to }) => `sent to ${to}`);
 * const job = await mails.add({ to: "ann@example.com" });
 * console.log(await mails.waitFor(job)); // sent to ann@example.com
 * ```
 */
export function defineQueue<Value, Result = unknown, Input = Value, Returned = Result>(
  name: string,
  options: QueueOptions<Value, Result, Input, Returned>,
): QueueDefinition<Value, Result, Input, Returned> {
  checkDefineArguments("defineQueue", name, options, queueOptions);
  checkCollectionName(name);
  const owner = `defineQueue("${name}")`;
  const { schema, result, codec, capacity } = options;
  checkType(`schema of ${owner}`, "a schema", schema, schema !== undefined);
  checkSchemas(owner, options, ["schema", "result"]);
  const rules = readRules(options);
  if (capacity !== undefined) checkInteger("capacity", capacity, 1);
  const format = new JobFormat(
    name,
    schema as Schema<Value>, // only the type of its input is forgotten
    result as Schema<Result> | undefined,
    codec,
    capacity,
  );
  const queue = { name, kind: "queue", codec: format.codecId };
  const definition: QueueDefinition<Value, Result, Input, Returned> = {
    ...queue,
    schemas: { value: schema, result },
    createHandle: (client: KeyspaceClient) => new Queue(client, queue, format, rules),
    createTransactionHandle: (transaction, client) => ({
      add: async (value, job) => {
        checkOptions("add()", job, jobOptions);
        const added = format.newJob(value, job, client.context);
        const id = decodeJobId(added.id);
        const span = client.context.tracer?.start(format.spans.addInTransaction);
        span?.set(jobIdAttribute, id);
        inSpan(span, () => transaction.defer(call(queue, addJobs, [tracedJob(added, span)])));
        return { id };
      },
    }),
  };
  queueFormats.set(definition, format);
  return definition;
}

function readRules(options: Omit<QueueOptions<never, never>, "schema" | "result">): WorkerRules {
  const { rate, globalConcurrency, perKey } = options;
  const defaults = defaultQueueRules;
  const retain = readRetention("retain", options.retain, defaults.retainJobs, defaults.retainMs);
  const retainFailed = readRetention(
    "retainFailed",
    options.retainFailed,
    defaults.retainFailedJobs,
    defaults.retainFailedMs,
  );
  checkRate("rate", rate);
  checkOptions("perKey", perKey, { concurrency: true, rate: true });
  checkRate("perKey.rate", perKey?.rate);
  const keyConcurrency = orEndless(
    perKey?.concurrency ?? defaults.keyConcurrency,
    Number.MAX_SAFE_INTEGER,
  );
  checkInteger("perKey.concurrency", keyConcurrency, 1);
  if (globalConcurrency !== undefined) checkInteger("globalConcurrency", globalConcurrency, 1);
  return {
    settings: readSettings(options) ?? {},
    rules: {
      retainJobs: retain.jobs,
      retainMs: retain.forMs,
      retainFailedJobs: retainFailed.jobs,
      retainFailedMs: retainFailed.forMs,
      rateJobs: rate?.jobs ?? 0,
      rateMs: rate?.perMs ?? 0,
      concurrency: globalConcurrency ?? 0,
      keyConcurrency,
      keyRateJobs: perKey?.rate?.jobs ?? 0,
      keyRateMs: perKey?.rate?.perMs ?? 0,
    },
  };
}

function checkRate(name: string, rate: JobRate | undefined): void {
  checkOptions(name, rate, { jobs: true, perMs: true });
  if (rate === undefined) return;
  checkInteger(`${name}.jobs`, rate.jobs, 1);
  checkInteger(`${name}.perMs`, rate.perMs, 1, queueLimits.durationMs);
}

function readRetention(
  name: string,
  given: JobRetention | undefined,
  defaultJobs: number,
  defaultMs: number,
): { readonly jobs: number; readonly forMs: number } {
  checkOptions(name, given, { jobs: true, forMs: true });
  const jobs = orEndless(given?.jobs ?? defaultJobs, Number.MAX_SAFE_INTEGER);
  const forMs = orEndless(given?.forMs ?? defaultMs, queueLimits.durationMs);
  checkInteger(`${name}.jobs`, jobs, 0);
  checkInteger(`${name}.forMs`, forMs, 0, queueLimits.durationMs);
  return { jobs, forMs };
}
