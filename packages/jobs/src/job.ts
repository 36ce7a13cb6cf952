import type { JobState } from "@mosaik/keyspace/queue";

/** What is known about a job beside its value. It is a plain object, and a snapshot that does not change. */
export interface JobStatus<Result = unknown> {
  /** Unique among the jobs that the queue has, including completed jobs and dead letters. */
  readonly id: string;
  readonly state: JobState;
  /** Present if the job was added with a `key`. */
  readonly key?: string;
  /** True while the job is undoing its steps, because it has failed for good or was cancelled. It ends after that. */
  readonly compensating: boolean;
  /** Jobs with a higher priority start first. */
  readonly priority: number;
  /** How often the job has been given to a worker; 0 before the first run. */
  readonly attempt: number;
  /** The number of runs that have failed since the job was added or retried. */
  readonly failures: number;
  /** The number of runs that were lost with their workers since then. The fifth makes the job a dead letter. */
  readonly losses: number;
  /** The last error, with its stack and its causes, cut to 4,096 characters. `queue.errors()` has earlier ones. */
  readonly error: string | undefined;
  /** What the handler last passed to `run.progress()`, while the job is running. */
  readonly progress: unknown;
  /** What the handler has returned, once the job is completed. */
  readonly result: Result | undefined;
  /** When the job entered its state or, if it is delayed, when it is due; in milliseconds since 1970. */
  readonly atMs: number;
  /** The version of the key space at which the job last changed. */
  readonly version: number;
  /** Present if this node's schemas cannot read the result or the value, which is then `undefined`. It says why. */
  readonly unreadable?: string;
}

/** A job of a queue. */
export interface Job<Value, Result = unknown> extends JobStatus<Result> {
  readonly value: Value;
}

/** What `add()` resolves with. */
export interface AddedJob<Value, Result = unknown> extends Job<Value, Result> {
  /** False if the queue had a job with this id already, and `replace` was not set. This is then that job, and nothing was changed. */
  readonly isNew: boolean;
}

/** How often, and when, a job runs again after its handler has thrown or timed out. */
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

/** Options of a new job. */
export interface JobOptions {
  /**
   * An id of 1 to 256 characters that deduplicates the job: while the queue has a job with this id, even a completed
   * one, adding another has no effect. **Set it if you may add a job twice**, for example after `UNKNOWN_OUTCOME`.
   * Default: a new, unique id that begins with the time.
   */
  readonly id?: string | undefined;
  /**
   * A key of 1 to 256 characters, such as a customer or a tenant. Jobs with the same key run one at a time and in the
   * order of adding, or within the `perKey` limits of the queue, and keys take turns. A job holds its key from its first
   * start until it ends, **also while it waits for a retry or sleeps**. Default: none.
   */
  readonly key?: string | undefined;
  /**
   * An integer. Jobs with a higher priority start first, and equal ones in the order of adding. A job never overtakes
   * a job with the same `key`. Default: 0.
   */
  readonly priority?: number | undefined;
  /** How long the job waits before it may start, in milliseconds. Default: 0. */
  readonly delayMs?: number | undefined;
  /** When the job may start, by the clocks of the data nodes. Give either this or `delayMs`. */
  readonly at?: Date | undefined;
  /** The attempts and the backoff of this job. What it leaves out is taken from the definition. */
  readonly retry?: JobRetry | undefined;
  /** How long a run of this job may take, in milliseconds. Default: the `timeoutMs` of the definition. */
  readonly timeoutMs?: number | undefined;
  /**
   * Whether this job takes the place of the job with the same `id`, in any state. If that job is running, its signal
   * aborts. Those who wait for it get the result of this job. Together with `delayMs` this **debounces**: each call
   * starts the delay again, and only the last value runs. Default: false.
   */
  readonly replace?: boolean | undefined;
}
