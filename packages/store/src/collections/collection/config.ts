import type { BackoffPolicy } from "@mosaik/primitives/internal";

const KiB = 1_024;

/** Bytes of changes that wait for one watcher. A watcher that falls further behind gets a `resync`. */
export const watchBufferBytesMax: number = 8_192 * KiB;
/** The memory that a waiting change needs beside its key and value. */
export const bufferedChangeBytes = 200;
/** The pause before a page of a local copy is requested again. */
export const loadBackoff: BackoffPolicy = { firstMs: 100, longestMs: 2_000 };
/** How often `replica()` checks that the data nodes still answer while it waits for its copy, in milliseconds. */
export const loadCheckMs = 1_000;
/** `compareAndSet` sends the hash of an expected value with more bytes than this. */
export const comparedBytesMax: number = 4 * KiB;
/** Bytes of a request that are left for everything but its keys and values. */
export const requestOverheadBytes: number = 2 * KiB;
/** How many increments share one swap. It bounds the time for which their validation blocks the process. */
export const checkedIncrementsMax = 1_000;
/** The waiting updates of one entry share a commit until they reach one of these limits. The others take the next. */
export const updateBatchLimits = {
  /** A conflict runs all their callbacks again. */
  calls: 500,
  /** The size of their results, which are held until the commit. */
  bytes: 4_096 * KiB,
  /** How long the first of them waits for the callbacks of the others. It is far shorter than a reservation. */
  ms: 10,
};
