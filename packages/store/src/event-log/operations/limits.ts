const KiB = 1_024;

/** The limits of event logs. Data nodes must agree on them. */
export const logLimits = {
  /** The most events in one write. */
  batchEvents: 256,
  /** A block is full at this size, in bytes. A larger event has a block of its own. */
  blockBytes: (32 * KiB) as number,
  /** The most consumer groups of one log. Each append offers its events to all of them. */
  groups: 128,
  /** How often the retention by age runs at most, in milliseconds. */
  trimMs: 1_000,
  /** How far a loan may fall behind the cursor of its group, in events, and the largest value of a loan, in bytes. */
  loanSpan: 2_048,
  loanBytes: (4 * KiB) as number,
  /** A group takes no further event while this many wait for a retry, for their key or for another release. */
  pendingEvents: 10_000,
  /** It stops earlier if so many events of the size of the next one would have this many bytes. */
  pendingBytes: (64 * KiB * KiB) as number,
} as const;
