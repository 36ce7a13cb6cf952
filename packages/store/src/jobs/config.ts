/**
 * The defaults of `retry`. The attempts span 61 to 76 minutes, depending on the jitter, so they outlast an outage of an
 * hour. The longest backoff is short, because it is how long work may lie idle after the outage has ended.
 */
export const retryDefaults = { attempts: 45, backoffMs: 1_000, maxBackoffMs: 120_000 } as const;
/** However few attempts a job has, it gets this many runs to compensate, so that one timeout does not leave its steps in effect. */
export const compensationAttemptsMin = 5;
/** The largest fraction that is taken off a retry delay, so that jobs that failed together do not return together. */
export const retryJitter = 0.2;

/**
 * How long a worker's lease lasts after its last renewal, in milliseconds. It is longer than the lease of a lock:
 * handlers often block the event loop for seconds, and repeating a job costs more than starting it late.
 */
export const workerLeaseMsDefault = 15_000;
/** The range of a worker's `leaseMs`. */
export const workerLeaseMsMin = 1_000;
export const workerLeaseMsMax = 86_400_000;
/**
 * How long a worker keeps a longer lease after the last job that needed it, in milliseconds. A job that was returned
 * because the exchange took too long then finds the lease ready.
 */
export const longLeaseLingerMs = 5_000;
/**
 * How long after its assignment a handler may still start, in milliseconds. An assignment that
 * arrives later is given back, because its job may have been cancelled or reassigned in the
 * meantime.
 */
export const startWithinMsDefault = 1_000;
/**
 * How long the jobs that a worker is given in a row should keep it busy, in milliseconds. Slow jobs
 * are dealt out one by one. Quick jobs go out in larger quanta, because a message to each worker
 * would cost more than running the jobs.
 */
export const quantumMs = 20;
/**
 * The most work that a distant worker of a consumer group holds, in milliseconds. The last of those events must still
 * start in time after its journey.
 */
export const prefetchMsMax: number = startWithinMsDefault / 2;
/** A distant worker asks for fewer events if its requests take this much longer than they can, in milliseconds. */
export const prefetchDelayMs = 100;
/** The share of such a delay that still counts after the next request. */
export const delayDecay = 0.875;
/** The most events that a worker of a consumer group asks for beyond its slots. */
export const prefetchMax = 512;
/** If no handler returns for this long, the worker gives those events back, in milliseconds. */
export const prefetchStallMs = 250;
/** An event that has waited behind others in a batch of its key for this long, or at most twice as long, is given back, in milliseconds. */
export const keyBatchMs = 250;
/** The weight of the latest handler in the average duration from which a worker computes its quantum. */
export const latestRunWeight = 1 / 16;
/** The shortest time between two warnings of a worker about the jobs that it declines, in milliseconds. */
export const declineLogMs = 60_000;
/**
 * How long a run whose handler may be busy, although it has open waits, stays parked before it is dropped, in milliseconds.
 * The time grows with the records of its job, so that replays take only a small share of the life of a large workflow.
 * A sleep counts as short if it ends within this time.
 */
export const keepSuspendedMs = { least: 10_000, perRecord: 10 } as const;
/**
 * A job that wakes prefers the worker that may have retained its run only if that worker has made a request in the last `lasts`
 * milliseconds, so that it is not drawn to a worker that was lost while it slept. The worker makes one `ahead` of the end
 * of a short sleep, unless its latest request is `fresh`.
 */
export const expectationMs = { lasts: 100, ahead: 50, fresh: 25 } as const;
/**
 * When a job wakes whose open waits may all have lost their races, in case its handler was busy for longer than `keepSuspendedMs`
 * and then lost its worker: after at least five minutes, and after four times the age of its latest outcome.
 */
export const recheck = { leastMs: 300_000, factor: 4 } as const;
/** How much of an error a failed step keeps: the errors among its causes, and the characters of each text and of the fields. */
export const storedErrorLimits = { errors: 8, textLength: 2_000, fieldsLength: 2_000 } as const;
/** How long a replayed handler may take to reach the next step that its run is looking for, in milliseconds. */
export const replayWaitMs = 10_000;
/** How long a step that was interrupted may take to finish before the other steps are undone, in milliseconds. */
export const interruptedStepMs = 60_000;
/**
 * After this many lost compensation runs, we assume that an interrupted step is what kills the
 * workers.
 */
export const interruptedStepLosses = 3;
/**
 * How many events are buffered for the reader of `worker.events()`. Beyond that, the oldest events
 * are dropped.
 */
export const workerEventsMax = 1_000;
/** Work that has made no progress for this long is reported as a problem, in milliseconds. It outlasts a deploy. */
export const stallMs = 300_000;
/** How often a worker looks for handlers that make no progress, in milliseconds. */
export const stallCheckMs = 5_000;
/** How often a worker that has had no job for `stallMs` asks whether its queue has a backlog, in milliseconds. */
export const idleCheckMs = 30_000;
/** How long a closing worker waits at least, and at most, for its last outcomes to be stored, in milliseconds. */
export const closeReportsMs = { least: 1_000, most: 10_000 } as const;
/** The part of {@link closeReleaseMs} in which a closing worker may wait for jobs that are on their way to it. */
export const closeInFlightMs = 250;
/** How long a closing worker then waits for the release of its lease, in milliseconds. */
export const closeReleaseMs = 1_000;

/**
 * How long a handler in a thread may clean up after its signal has aborted, in milliseconds. It is
 * less than {@link closeReleaseMs}, so that the threads of a worker have ended when it is closed.
 */
export const threadGraceMs = 500;
/** The pause before a thread is replaced that could not load its module, or has crashed without a job. */
export const threadBackoff = { firstMs: 100, longestMs: 30_000 } as const;
/** The smallest `maxHeapBytes`, in bytes. Node.js needs most of that to start a thread. */
export const threadHeapBytesMin: number = 16 * 1_024 * 1_024;

/** The jobs on a page of `queue.page`, unless the caller asks for another number. They fill a screen. */
export const pageJobsDefault = 50;

/** The minutes that `queue.history` returns, unless the caller asks for another number. */
export const historyMinutesDefault = 60;

/** A batch of jobs or reports is full at this size, in bytes. A larger item is sent alone. */
export const jobBatchBytes: number = 64 * 1_024;
/**
 * How many bytes of changes are buffered for the reader of a watch. A reader that falls further
 * behind gets a `resync`.
 */
export const queueWatchBytesMax: number = 4 * 1_024 * 1_024;
/** The memory that a buffered change needs in addition to its key and its value, in bytes. */
export const watchedChangeBytes = 200;
