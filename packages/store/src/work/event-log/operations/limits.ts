const KiB = 1_024;

/** The limits of event logs. Data nodes must agree on them. */
export const logLimits = {
  /** The most events in one write. */
  batchEvents: 256,
  /** A block is full at this size, in bytes. A larger event has a block of its own. */
  blockBytes: (32 * KiB) as number,
  /** The most consumer groups of one log. Each append offers its events to all of them. */
  groups: 128,
  /** How long a log remembers how far it has recorded a producer that sends nothing more, in milliseconds. */
  sourceMs: (90 * 86_400_000) as number,
  /** How often the retention by age runs at most, in milliseconds. */
  trimMs: 1_000,
  /** How far a loan may fall behind the cursor of its group, in events, and the largest value of a loan, in bytes. */
  loanSpan: 2_048,
  loanBytes: (4 * KiB) as number,
  /** A group takes no further event while those that it has not finished count this much, in bytes. */
  heldBytes: (64 * KiB * KiB) as number,
  /** What each of them counts beside its value, for its record, its indexes and an error. */
  overheadBytes: (4 * KiB) as number,
} as const;
