/** Largest number of producers per view in diagnostics. */
export const reportedProducersMax = 256;

/** Largest number of producer runs in a view; the oldest are forgotten beyond it. */
export const producerRunsMax = 4_096;

/** Longest key of a view in bytes of UTF-8. */
export const viewKeyBytesMax = 1_024;

/** Size of the chunks in which a checkpoint is stored. */
export const viewChunkBytes = 64 * 1024;

/** Time after which a view is ready although its replay is not live, as happens without a producer. */
export const readyWaitMs = 2_000;

/** How long a view stops folding, so that a state with fewer missing items can catch up with it. */
export const repairPauseMs = 2_000;

/**
 * How long a view that looks for missing items waits for a node's answer. The view already has a
 * state, so it can afford to wait for slow nodes.
 */
export const repairGapTimeoutMs = 30_000;

/**
 * The time between a change to a fold and its checkpoint. After a crash, this much is folded again.
 * If it is too short, a large state is written continuously.
 */
export const checkpointDelayMs = 10_000;

/** Largest number of changed keys that wait for a watcher; beyond it, the watcher gets a resync. */
export const watchedKeysMax = 65_536;
