/** Longest name of a collection, in characters. */
export const collectionNameMax = 128;
/** Largest number of collections in one group. */
export const sharedCollectionsMax = 64;

/**
 * Largest size of one command of `setMany` and similar methods, in bytes of the values. Longer changes are
 * sent as several commands, each of which is atomic. Well below the limit of a group, 512 KiB.
 */
export const chunkBytesMax: number = 64 * 1_024;
/** Largest number of items in such a command. */
export const chunkItemsMax = 256;
/**
 * Number of such commands in flight. Members may apply all of them without a pause: 1,024 items take some
 * tens of milliseconds on a busy processor, well below an election timeout. Too large: `setMany` causes
 * elections. Too small: it takes longer.
 */
export const chunksInFlightMax = 4;

/**
 * Number of changes that a member keeps for watchers. A watcher that is further behind gets a `resync` with
 * the full state. Too small: short pauses cause a resync. Too large: memory.
 */
export const watchChangesMax = 65_536;

/** Size of a snapshot chunk in bytes, unless a single item is larger. */
export const snapshotChunkBytes: number = 16 * 1_024;

/** Limits for items in diagnostics. A response has at most 1 MiB. */
export const browseLimits = {
  /** The latest changes in which the writers of items are looked up. */
  changesMax: 1_024,
  itemsDefault: 64,
  itemsMax: 256,
  /** Characters of all keys and values in one response. */
  textMax: 256 * 1_024,
  /** Characters of a value in a list of items. The value of a single requested item may have `textMax`. */
  valueMax: 4_096,
  keyLengthMax: 4_096,
  /** Characters of a value that is written: about the limit of a group's command. */
  valueLengthMax: 512 * 1_024,
} as const;

/** Limits of job queues. */
export const jobLimits = {
  /** Jobs that diagnostics change in one command. */
  changedMax: 1_000,
  /** Jobs of one worker at a time. */
  concurrencyMax: 1_000,
  /** Shortest lease, ms: several round trips, and pauses of a busy process. */
  leaseMinMs: 1_000,
  /** Renewals during a lease. With fewer, one that is late ends it. */
  renewalsPerLease: 3,
  /**
   * Time for which the reports of a worker with free slots wait for further ones, ms. Longer: results arrive
   * later; shorter: new jobs wait for more writes of reports.
   */
  reportDelayMs: 1,
  /** Pause before a report that could not be committed is sent again, ms. */
  resendMs: 500,
  /** Longest time for which a queue that closes waits until its jobs are given back, ms. */
  releaseMs: 1_000,
  /** The largest fraction that is taken off a retry delay, so that jobs that failed together do not return together. */
  backoffJitter: 0.2,
  /** Characters of an error that are stored. */
  errorLengthMax: 4_096,
  /** Bytes of a result or of progress: half of what a command may have. */
  outputBytesMax: 256 * 1_024,
  /**
   * Time for which the node of a worker may be missing before it counts as gone, ms: that of a new one may be
   * found after its first command, and one that seemed lost on a busy machine returns.
   */
  missingMs: 1_000,
  /** Shortest time between two reviews of the leader, ms. */
  reviewGapMs: 20,
  /**
   * The leader forgets completed jobs beyond the number to keep when there are this many, or after this time, ms.
   * With smaller ones, new jobs wait for its commands more often.
   */
  forgetJobs: 1_000,
  forgetAfterMs: 1_000,
  /** Longest time between them while it waits for something, ms: the wall clock may be set. */
  reviewMaxMs: 60_000,
  /**
   * Delay of a job that has lost its worker for the second time, ms; doubled for each further loss, up to the
   * maximum. A job that crashes its process takes down one worker each time.
   */
  lossBackoff: { firstMs: 1_000, longestMs: 600_000 },
} as const;
