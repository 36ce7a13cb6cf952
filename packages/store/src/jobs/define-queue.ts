import type { Codec, Schema, SchemaOption } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkInteger,
  checkOptions,
  checkSchemas,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { boundsIn } from "../client/bounds.ts";
import type { KeyspaceClient } from "../client/client.ts";
import { type CollectionDefinition, checkCollectionName } from "../client/definition.ts";
import { checkNoSeparator, checkSpace, type SpaceOptions } from "../engine/spaces/names.ts";
import type { JobRetry, QueueSettings } from "./queue/job.ts";
import { JobFormat, queueFormats } from "./queue/job-format.ts";
import { queueLimits } from "./queue/operations/limits.ts";
import { orEndless, readDeadlineMs, readSettings } from "./queue/settings.ts";
import { Queue, type WorkerRules } from "./queue-handle.ts";
import { createTransactionQueue, type TransactionQueue } from "./transaction-queue.ts";

/** A rate limit: within any period of `perMs` milliseconds, at most `jobs` runs start on all workers together. */
export interface JobRate {
  /** The maximum number of runs that start in one period. An integer of at least 1. */
  readonly jobs: number;
  /** The length of the period, in milliseconds. */
  readonly perMs: number;
}

/**
 * The limits for each `key` of a queue, across all workers. They do not apply to jobs without a
 * key.
 */
export interface JobKeyLimits {
  /**
   * The maximum number of jobs with the same key that have started and not ended, including jobs
   * that sleep or wait for a retry. With `Infinity` there is no limit, but keys still take turns.
   * Default: 1.
   */
  readonly concurrency?: number | undefined;
  /** The rate limit of each key. Every run counts, including retries. Default: no rate limit. */
  readonly rate?: JobRate | undefined;
}

/** Options of {@link defineQueue}. */
export interface QueueOptions<Value, Result, Input = Value, Returned = Result>
  extends SpaceOptions,
    QueueSettings {
  /**
   * The schema of the jobs' values, from any Standard Schema library. Use `z.void()` for jobs without a value.
   * Then call `add()`, and pass `undefined` where a value is expected, as in `addMany` or before options.
   */
  readonly schema: SchemaOption<Value, Input>;
  /**
   * The schema of the handler's result. A result that does not match it or cannot be stored makes the
   * job a dead letter. Default: any result completes the job. If it cannot be stored, such as a
   * `Response`, `waitFor` rejects with `UNREADABLE_VALUE`, and `data.reason` is `not-stored`.
   */
  readonly result?: SchemaOption<Result, Returned> | undefined;
  /** The codec for values and results. All nodes must use the same codec. Default: superjson. */
  readonly codec?: Codec | undefined;
  /**
   * How often and when a failed job runs again. Default: 45 attempts in a little over an hour, with
   * a backoff that grows from 1 second to 2 minutes.
   */
  readonly retry?: JobRetry | undefined;
  /**
   * What becomes of a job whose run loses its worker or its thread, or is aborted by a shutdown. With
   * `"retry"`, it starts again. With `"fail"`, it becomes a dead letter that names the cause, and each
   * start costs one more write. Thrown errors and timeouts still follow `retry`.
   *
   * `"fail"` applies if the node that adds the job or the worker that runs it says so. Default: what
   * a worker of the queue has stated last, and `"retry"` for a new queue.
   *
   * The option of a job comes first. Calling `schedule` or `sendFailuresTo` counts as adding. To turn `"fail"` off,
   * state `"retry"`, because omitting the option keeps it. A job that was only assigned to a dead worker, or that is
   * declined, is not interrupted.
   */
  readonly interrupted?: "retry" | "fail" | undefined;
  /**
   * How long a run may take, in milliseconds. After that, `run.signal` aborts and the attempt has
   * failed. A handler that ignores the signal keeps its worker's slot until it returns.
   *
   * A timer cannot interrupt code that blocks the event loop. If a handler blocks past this time
   * and then returns, it has succeeded, and its work is not repeated. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long a job may take in all, in milliseconds, counted from when it is first due. That includes
   * its time in the queue, all attempts, backoffs and sleeps. At the deadline the job fails without
   * further attempts, even if the queue has no worker, and `run.signal` aborts with `TIMEOUT`. Its
   * children are cancelled, and its compensations run without a deadline. `retry` gives the job the
   * same time again. It is at most 30 years, or `Infinity`. Default: no deadline.
   */
  readonly totalTimeoutMs?: number | undefined;
  /**
   * The rate limit of the queue, across all workers. `null` removes it. Default: the stored limit,
   * and none for a new queue.
   */
  readonly rate?: JobRate | null | undefined;
  /**
   * The maximum number of running jobs, across all workers. A run stops counting when it ends,
   * times out, is cancelled or loses its lease, even if its handler ignores `run.signal`. Only a
   * handler that holds a lock around a step can exceed the limit: if the step's retry has waited for
   * five seconds, it runs anyway, because the running jobs may want that lock. `null` removes the
   * limit. Default: the stored limit, and none for a new queue.
   */
  readonly globalConcurrency?: number | null | undefined;
  /**
   * The limits for jobs that share a `key`. They replace the stored `perKey` as a whole. With `null`,
   * as in a new queue, each key runs one job at a time, without a rate limit. Default: the stored limits.
   */
  readonly perKey?: JobKeyLimits | null | undefined;
  /**
   * The maximum number of unfinished jobs (waiting, delayed, running, sleeping or declined).
   * Adding or retrying a job beyond that fails with `REJECTED`, and `data.reason` is `full`.
   * Default: no limit.
   */
  readonly capacity?: number | undefined;
}

/**
 * The definition of a job queue, as returned by {@link defineQueue}. Pass it to `node.open` or
 * `tx.open`.
 */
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
  interrupted: true,
  timeoutMs: true,
  totalTimeoutMs: true,
  rate: true,
  globalConcurrency: true,
  perKey: true,
  capacity: true,
  duplicateWindowMs: true,
  retain: true,
  retainFailed: true,
  space: true,
};

/**
 * Defines a job queue. Any node can add jobs to the queue, and each job runs on one worker at a
 * time until it is completed or becomes a dead letter.
 *
 * A queue is identified by its name alone, so releases of your application may differ in every
 * option except `codec`. `retry` and `timeoutMs` come from the worker that runs the job. `capacity` and
 * `totalTimeoutMs` come from the node that adds the job. The {@link QueueSettings} are stored with the
 * queue, and so are `rate`, `globalConcurrency` and `perKey`. A worker that starts replaces those of
 * these three limits that its definition states, and logs a warning if that changes them.
 *
 * @throws `TypeError` for an unknown option, or if a retention keeps no jobs and `duplicateWindowMs` is
 * omitted. `RangeError` for an option that is out of range.
 * @example
 * ```ts
 * const Mails = defineQueue("mails", {
 *   schema: z.object({ to: z.string() }),
 *   retry: { attempts: 8 },
 *   timeoutMs: 30_000,
 * });
 *
 * const mails = await node.open(Mails);
 * mails.work(({ to }) => sendMail(to));
 * await mails.add({ to: "ann@example.com" });
 * ```
 */
export function defineQueue<Value, Result = unknown, Input = Value, Returned = Result>(
  name: string,
  options: QueueOptions<Value, Result, Input, Returned>,
): QueueDefinition<Value, Result, Input, Returned> {
  checkDefineArguments("defineQueue", name, options, queueOptions);
  checkCollectionName(name);
  checkNoSeparator("a queue", name);
  return queueDefinition(name, options);
}

/** Like {@link defineQueue}, for a name that was checked. It may be the name of a consumer group. */
export function queueDefinition<Value, Result, Input, Returned>(
  name: string,
  options: QueueOptions<Value, Result, Input, Returned>,
): QueueDefinition<Value, Result, Input, Returned> {
  const owner = `defineQueue("${name}")`;
  const { schema, result, codec, capacity, totalTimeoutMs } = options;
  checkType(`schema of ${owner}`, "a schema", schema, schema !== undefined);
  checkSchemas(owner, options, ["schema", "result"]);
  const rules = readRules(options);
  if (capacity !== undefined) checkInteger("capacity", capacity, 1);
  const bounds = boundsIn(owner, "queue", options);
  const format = new JobFormat(name, {
    schema: schema as Schema<Value>, // only the type of its input is forgotten
    result: result as Schema<Result> | undefined,
    codec,
    capacity,
    interrupted: options.interrupted,
    deadlineMs: totalTimeoutMs === Number.POSITIVE_INFINITY ? null : readDeadlineMs(totalTimeoutMs),
  });
  const queue = {
    name,
    kind: "queue",
    codec: format.codecId,
    space: checkSpace(options?.space),
    ...bounds,
  };
  const definition: QueueDefinition<Value, Result, Input, Returned> = {
    ...queue,
    schemas: { value: schema, result },
    createHandle: (client: KeyspaceClient) => new Queue(client, queue, format, rules),
    createTransactionHandle: (transaction, client) =>
      createTransactionQueue(transaction, client, queue, format),
  };
  queueFormats.set(definition, format);
  return definition;
}

function readRules(options: Omit<QueueOptions<never, never>, "schema" | "result">): WorkerRules {
  const { rate, globalConcurrency, perKey, interrupted } = options;
  checkRate("rate", rate ?? undefined);
  checkOptions("perKey", perKey ?? undefined, { concurrency: true, rate: true });
  checkRate("perKey.rate", perKey?.rate);
  const keyConcurrency = orEndless(perKey?.concurrency ?? 1, Number.MAX_SAFE_INTEGER);
  checkInteger("perKey.concurrency", keyConcurrency, 1);
  if (globalConcurrency != null) checkInteger("globalConcurrency", globalConcurrency, 1);
  return {
    settings: readSettings(options) ?? {},
    rules: {
      ...(interrupted !== undefined && { interrupted }),
      ...(rate !== undefined && { rateJobs: rate?.jobs ?? 0, rateMs: rate?.perMs ?? 0 }),
      ...(globalConcurrency !== undefined && { concurrency: globalConcurrency ?? 0 }),
      ...(perKey !== undefined && {
        keyConcurrency,
        keyRateJobs: perKey?.rate?.jobs ?? 0,
        keyRateMs: perKey?.rate?.perMs ?? 0,
      }),
    },
  };
}

function checkRate(name: string, rate: JobRate | undefined): void {
  checkOptions(name, rate, { jobs: true, perMs: true });
  if (rate === undefined) return;
  checkInteger(`${name}.jobs`, rate.jobs, 1);
  checkInteger(`${name}.perMs`, rate.perMs, 1, queueLimits.durationMs);
}
