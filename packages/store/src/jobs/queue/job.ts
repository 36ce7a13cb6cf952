import type { JobState } from "./operations/records/job-record.ts";

/**
 * A snapshot of a job without its value. It is a plain object, and does not change when the job
 * does.
 */
export interface JobStatus<Result = unknown> {
  /**
   * The id of the job. It is unique among the jobs in the queue, including completed jobs and dead
   * letters.
   */
  readonly id: string;
  /** The state of the job. A dead letter has the state `failed`. */
  readonly state: JobState;
  /** The `key` that the job was added with, if any. */
  readonly key?: string;
  /** Present if `retry` refuses the job, because its steps were undone. It can only be restarted. */
  readonly mustRestart?: true;
  /** Present while a job that was added with `replace` waits for this job to finish. */
  readonly hasSuccessor?: true;
  /**
   * True while the job is running its compensations, because it has failed permanently or was
   * cancelled.
   */
  readonly compensating: boolean;
  /** While the job is `compensating`, the state that it gets once its steps are undone. */
  readonly endingAs?: "failed" | "cancelled";
  /** How often the job was restarted. It is absent if it never was. */
  readonly restarts?: number;
  /** Jobs with a higher priority start first. */
  readonly priority: number;
  /** The number of its latest attempt. It is 0 until the job is given to a worker. */
  readonly attempt: number;
  /** The number of runs that have failed since the job was added or retried. */
  readonly failures: number;
  /**
   * The number of runs that were lost with their workers since the job was added or retried. The
   * fifth lost run makes the job a dead letter.
   */
  readonly losses: number;
  /**
   * The number of times that its handler has postponed it with a `RetryLaterError`, at no cost, since
   * the job was added or retried.
   */
  readonly postponements: number;
  /**
   * The number of signals that were sent to the job and that no wait has received. `queue.steps`
   * lists them, also after the job has ended. It is absent if there are none.
   */
  readonly unreceivedSignals?: number;
  /**
   * The name and the message of the last error and of its causes, without stacks. {@link Queue.attempts}
   * returns earlier errors. While a step is being retried, this is the error of that step.
   *
   * It stays after a later attempt has succeeded, so check `state`.
   */
  readonly error: string | undefined;
  /**
   * The `error` with its stacks, cut to 4,096 characters. It is not enumerable, so JSON and a spread
   * leave it out.
   */
  readonly errorStack?: string;
  /**
   * Why the last worker could not run the job, cut to 1,024 characters. It is set only in the state
   * `declined`.
   */
  readonly declineReason?: string;
  /**
   * The last value that the handler passed to `run.progress()`. It stays while the job sleeps or
   * waits for a retry, and after the job has ended. A restart clears it.
   */
  readonly progress: unknown;
  /** What the handler returned. It is set once the job is completed. */
  readonly result: Result | undefined;
  /** When the job was added. A replacement has its own time. */
  readonly addedAt: Date;
  /**
   * When the job entered its state. For a delayed job, this is when the
   * job is due.
   */
  readonly at: Date;
  /** The version of the key space at which the job last changed. */
  readonly version: number;
  /**
   * The reason why this node's schemas cannot read the job's value or result, or why the result
   * could not be stored. That field is then `undefined`. Absent if both are readable.
   */
  readonly unreadable?: string;
}

/** A snapshot of a job with its value. */
export interface Job<Value, Result = unknown> extends JobStatus<Result> {
  /** The value that the job was added with. */
  readonly value: Value;
  /** The job that has started this one with `run.startChild`, if any. */
  readonly parent?: { readonly queue: string; readonly id: string };
}

/** Some jobs, as {@link Queue.page} returns them. */
export interface JobsPage<Value, Result = unknown> {
  /** If this node cannot read the value of a job, its `value` is `undefined`, and `unreadable` says why. */
  readonly jobs: readonly Job<Value | undefined, Result>[];
  /** Leads to the next page, and is safe in a URL. It is `undefined` on the last page. */
  readonly cursor: string | undefined;
}

/**
 * The id of a job, or an object with that id, such as a {@link Job} or a {@link JobRun}. Both mean
 * the job that has the id now, which may be a replacement. Only reads and signals take an object.
 * The methods that remove, cancel or alter a job throw a `TypeError` for it.
 */
export type JobOrId = string | { readonly id: string };

/** Says whether a call has added a job. */
export interface AddResult {
  /** The id of the new job, or of the job that was there first. */
  readonly id: string;
  /** False if the job was not added, because its `id` or its `unique` name was taken. */
  readonly isNew: boolean;
}

/**
 * The job that {@link Queue.add} returns. For a duplicate, it is the job that was there first. If
 * the retention has removed that job, only its `id` and `state` are known: the `value` is then the
 * one that you have passed, and there is no `result`.
 */
export interface AddedJob<Value, Result = unknown> extends Job<Value, Result>, AddResult {}

/** How often, and when, a job runs again after its handler has thrown or timed out. */
export interface JobRetry {
  /**
   * The total number of attempts, including the first. If the last attempt fails, the job becomes a
   * dead letter. It may be `Infinity`. Default: 45, which outlasts an outage of an hour with the
   * default backoff.
   */
  readonly attempts?: number | undefined;
  /**
   * The delay after the first failure, in milliseconds. It doubles with each further failure, and a
   * random jitter shortens it by up to 20%. Default: 1,000.
   */
  readonly backoffMs?: number | undefined;
  /**
   * The longest delay, in milliseconds. Default: no limit if both `attempts` and `backoffMs` are given,
   * here or in the queue's definition. Otherwise 2 minutes, or `backoffMs` if that is longer.
   *
   * Set it if you give `backoffMs` together with `attempts: Infinity`.
   */
  readonly maxBackoffMs?: number | undefined;
}

/** Options of a new job. */
export interface JobOptions {
  /**
   * An id of 1 to 256 characters that deduplicates the job. Adding the id again has no effect for
   * the queue's `duplicateWindowMs` (one hour by default), and after that for as long as the queue
   * has the job. **Set an id if you may add a job twice**, for example after `UNKNOWN_OUTCOME`.
   * A duplicate with another value logs a warning. Default: a new, unique id that starts with
   * the time.
   *
   * A node that may not read the queue gets that warning only if it has itself added the original.
   */
  readonly id?: string | undefined;
  /**
   * A name of 1 to 256 characters. While an unfinished job has this name, nothing is added, and
   * that job is returned. The name is free as soon as the job ends. Only adding checks the name, so
   * a dead letter can be retried even if a newer job has its name. Default: no name.
   */
  readonly unique?: string | undefined;
  /**
   * A key of 1 to 256 characters, such as a customer or a tenant. Jobs with the same key run one at
   * a time, in the order in which they were added, unless the queue's `perKey` allows more.
   * Different keys take turns. A job holds its key from its first start until it ends, **even while
   * it sleeps or waits for a retry**. Default: no key.
   *
   * Keys need no setup, and an idle key takes no space. A key with many waiting jobs delays another key by one job at
   * most. Jobs without a key take their turns together.
   */
  readonly key?: string | undefined;
  /**
   * An integer. Jobs with a higher priority start first, and jobs with the same priority start in
   * the order in which they were added. A job never overtakes a job with the same `key`. Default:
   * 0.
   */
  readonly priority?: number | undefined;
  /** How long the job waits before it may start, in milliseconds, up to 30 years. Default: 0. */
  readonly delayMs?: number | undefined;
  /**
   * The earliest time at which the job may start, by the clocks of the data nodes. Pass either `at`
   * or `delayMs`, not both.
   */
  readonly at?: Date | undefined;
  /** The attempts and the backoff of this job. Omitted fields come from the queue's definition. */
  readonly retry?: JobRetry | undefined;
  /**
   * With `"fail"`, this job becomes a dead letter if its run loses its worker or is aborted by a
   * shutdown. With `"retry"`, it starts again. Default: the `interrupted` of the queue.
   */
  readonly interrupted?: "retry" | "fail" | undefined;
  /**
   * How long a run of this job may take, in milliseconds. Default: the `timeoutMs` of the queue's
   * definition.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long this job may take in all, in milliseconds, counted from when it is first due. It is at
   * most 30 years, or `Infinity`. Default: the `totalTimeoutMs` of the queue's definition.
   */
  readonly totalTimeoutMs?: number | undefined;
  /**
   * If true, this job replaces the job with the same `id`, and is never a duplicate. Together with
   * `delayMs`, this **debounces**: each call restarts the delay, and the last value always runs.
   *
   * A job that is running finishes first, and a workflow with recorded steps runs to its end,
   * including its compensations. The latest replacement waits until then. If the run fails or is
   * postponed, the replacement starts no earlier than the next run would have. A job that has not
   * started or waits for a retry is replaced at once, and those who wait for it get the result of
   * the new job. In all of these cases, the new job gets the signals that were not received, and
   * keeps the `key` unless it names another. A job that has ended is deleted, even a dead letter,
   * unless it has steps to undo or was `interrupted`. Default: false.
   *
   * A replacement has all of its own attempts. The leading data node logs a warning if a waiting replacement deletes
   * a dead letter, or if a `step.transaction` of the old job replaces it in turn.
   */
  readonly replace?: boolean | undefined;
  /**
   * The longest time for which a series of calls with `replace` can postpone the job, in
   * milliseconds, counted from the first call whose value has not started. Default: no limit.
   */
  readonly maxDelayMs?: number | undefined;
}

/**
 * How many finished jobs a queue keeps, and for how long. A job is removed as soon as it exceeds
 * either limit. Both limits may be `Infinity`.
 */
export interface JobRetention {
  /** The number of most recent jobs to keep. */
  readonly jobs?: number | undefined;
  /** How long a job is kept after it has ended, in milliseconds. */
  readonly forMs?: number | undefined;
}

/**
 * What a queue keeps. The data nodes store these settings when the queue is created. A later
 * definition can only raise them, and any other change takes {@link Queue.configure}.
 */
export interface QueueSettings {
  /**
   * How long after a job was added with an `id` a repetition adds nothing, in milliseconds, even if
   * the retention has removed the job. Each such id leaves a small record for this time, which
   * counts against the quota. With 0, an id is taken only while the queue has its job. The `id` of
   * a signal is remembered for the same time. Default: one hour.
   */
  readonly duplicateWindowMs?: number | undefined;
  /**
   * The retention of completed jobs. Cancelled jobs have the same limits, and are counted
   * separately. A limit of 0, here or in `retainFailed`, needs `duplicateWindowMs`, because an id stays
   * taken without its job, unlike a `unique` name. Default: 1,000 jobs, for 24 hours.
   */
  readonly retain?: JobRetention | undefined;
  /**
   * The retention of dead letters. **Dead letters beyond these limits are deleted permanently.**
   * Default: 100,000 jobs, for 30 days.
   */
  readonly retainFailed?: JobRetention | undefined;
}
