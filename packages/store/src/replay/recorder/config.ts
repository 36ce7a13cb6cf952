const KiB = 1_024;

/** A round is full at this size, in bytes. A larger round would hold up the other requests of its node for longer. */
export const roundBytesMax: number = 256 * KiB;

/**
 * No further round goes ahead while those that are under way have this many bytes. The window of the node's writes is
 * usually reached first, but it does not count the writes that wait for a move of the log.
 */
export const aheadBytesMax: number = 4 * KiB * KiB;

/** How a run waits for another recorder that may have the items which this one lacks. Times are in milliseconds. */
export const runWait = {
  /** The wait ends after this long without progress. It outlasts the longest pause of a recorder after a failed write. */
  stalledMsMax: 5_000,
  /** It also ends when the waiting runs have this many bytes together. */
  bytesMax: (16 * KiB * KiB) as number,
  /** The most that the time between two answers of the log adds to a wait. */
  stepMsMax: 1_000,
  /** The pause before the log is asked again grows with the wait, within these bounds. */
  pauseMs: { min: 10, max: 200 },
} as const;
