import {
  type CollectionDefinition,
  call,
  checkCollectionName,
  type KeyspaceClient,
} from "@mosaik/keyspace";
import { addJobs, queueLimits } from "@mosaik/keyspace/queue";
import {
  type Codec,
  checkDefineArguments,
  checkInteger,
  checkOptions,
  checkSchemas,
  checkType,
  type OptionNames,
  type Schema,
  type SchemaOption,
} from "@mosaik/primitives";
import { jobRetainDefaults, jobTimeoutMsMax, retryDefaults, retryJitter } from "./config.ts";
import type { JobOptions } from "./job.ts";
import { decodeJobId, JobFormat, jobOptions } from "./job-format.ts";
import { Queue, type WorkerRules } from "./queue.ts";

/** How often, and when, a job runs again after its handler has thrown. */
export interface JobRetry {
  /** The number of runs that may fail. The last of them makes the job a dead letter. Default: 5. */
  readonly attempts?: number | undefined;
  /**
   * The delay after the first failure, in milliseconds. It doubles with each further failure, and up to 20 % is taken
   * off at random. Default: 1,000.
   */
  readonly backoffMs?: number | undefined;
  /** The longest delay, in milliseconds. Default: one hour. */
  readonly backoffMaxMs?: number | undefined;
}

/** A rate limit: within any period of `perMs` milliseconds, at most `jobs` runs start on all workers together. */
export interface JobRate {
  readonly jobs: number;
  readonly perMs: number;
}

/** Which completed jobs a queue keeps. A job is removed as soon as it exceeds either limit. Each may be `Infinity`. */
export interface JobRetention {
  /** How many of the latest completed jobs are kept. Default: 1,000. */
  readonly jobs?: number | undefined;
  /** How long a completed job is kept, in milliseconds. Default: 24 hours. */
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
   * ignores the signal keeps its worker's slot until it returns. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
  /** Default: no rate limit. */
  readonly rate?: JobRate | undefined;
  /** Dead letters are not affected: they stay until they are retried or removed. */
  readonly retain?: JobRetention | undefined;
}

/** A queue inside a transaction, from `tx.open`. */
export interface TransactionQueue<Input> {
  /**
   * Adds a job if, and only if, the transaction commits. It never causes a conflict. If the id is taken, the transaction
   * commits without adding the job; if the queue is draining, the transaction fails with `REJECTED`.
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
  retain: true,
};

/**
 * Defines a job queue. Any node can add jobs to it, and each job runs on one worker at a time until it is completed or
 * becomes a dead letter.
 *
 * A queue is identified by its name alone, and releases may differ in every option but `codec`. `retry` and `timeoutMs`
 * are those of the worker that runs the job. `rate` and `retain` are those of the worker that was started last.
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
  const { schema, result, codec } = options;
  checkType(`schema of ${owner}`, "a schema", schema, schema !== undefined);
  checkSchemas(owner, options, ["schema", "result"]);
  const rules = readRules(options);
  const format = new JobFormat(
    name,
    schema as Schema<Value>, // only the type of its input is forgotten
    result as Schema<Result> | undefined,
    codec,
  );
  const queue = { name, kind: "queue", codec: format.codecId };
  return {
    ...queue,
    createHandle: (client: KeyspaceClient) => new Queue(client, queue, format, rules),
    createTransactionHandle: (transaction, client) => ({
      add: async (value, job) => {
        checkOptions("add()", job, jobOptions);
        const added = format.newJob(value, job, client.context.random);
        transaction.defer(call(queue, addJobs, [added]));
        return { id: decodeJobId(added.id) };
      },
    }),
  };
}

function readRules({
  retry,
  rate,
  retain,
  timeoutMs,
}: Omit<QueueOptions<never, never>, "schema" | "result">): WorkerRules {
  checkOptions("retry", retry, retryDefaults);
  checkOptions("rate", rate, { jobs: true, perMs: true });
  checkOptions("retain", retain, jobRetainDefaults);
  const { durationMs } = queueLimits;
  const attempts = orEndless(retry?.attempts ?? retryDefaults.attempts, Number.MAX_SAFE_INTEGER);
  const firstMs = retry?.backoffMs ?? retryDefaults.backoffMs;
  // A first delay of more than the default limit is meant as it is written.
  const longestMs = retry?.backoffMaxMs ?? Math.max(firstMs, retryDefaults.backoffMaxMs);
  const retainJobs = orEndless(retain?.jobs ?? jobRetainDefaults.jobs, Number.MAX_SAFE_INTEGER);
  const retainMs = orEndless(retain?.forMs ?? jobRetainDefaults.forMs, durationMs);
  checkInteger("retry.attempts", attempts, 1);
  checkInteger("retry.backoffMs", firstMs, 0, durationMs);
  checkInteger("retry.backoffMaxMs", longestMs, 0, durationMs);
  checkInteger("retain.jobs", retainJobs, 0);
  checkInteger("retain.forMs", retainMs, 0, durationMs);
  if (timeoutMs !== undefined) checkInteger("timeoutMs", timeoutMs, 1, jobTimeoutMsMax);
  if (rate !== undefined) {
    checkInteger("rate.jobs", rate.jobs, 1);
    checkInteger("rate.perMs", rate.perMs, 1, durationMs);
  }
  return {
    attempts,
    backoff: { firstMs, longestMs, jitter: retryJitter },
    timeoutMs,
    rules: { retainJobs, retainMs, rateJobs: rate?.jobs ?? 0, rateMs: rate?.perMs ?? 0 },
  };
}

/** Replaces `Infinity`, which cannot be stored, with a limit that is never reached. */
function orEndless(value: number, endless: number): number {
  return value === Number.POSITIVE_INFINITY ? endless : value;
}
