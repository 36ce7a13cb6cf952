const KiB = 1_024;

/** The limits of event logs. Data nodes must agree on them. */
export const logLimits = {
  /** The most events in one append, and in one block. */
  batchEvents: 256,
  /** A block is full at this size, in bytes. A larger event has a block of its own. */
  blockBytes: (32 * KiB) as number,
  /** The most usual pages that a reader may ask for as one. With the largest event, they still fit into a result. */
  pageScale: 4,
  /** The most consumer groups of one log. Each append offers its events to all of them. */
  groups: 128,
  /**
   * How long a log remembers how far it has recorded a producer that sends nothing more, in milliseconds. After that,
   * it takes the producer's run for a new one.
   */
  sourceMs: (90 * 86_400_000) as number,
  /** The most events and runs in one round of a recorder. */
  roundEvents: 8_192,
  roundRuns: 256,
  /** The most other recorders that a round names, and the most that the mark of a run remembers. */
  otherRecorders: 32,
  runWriters: 16,
  /** How long after a run's first item the recorders that have not written it yet are waited for, in milliseconds. */
  youngRunMs: 1_000,
  /** The most gaps of one recorder that the mark of a run stores. Its later gaps follow once those are passed. */
  lackedRanges: 128,
  /** How often the retention by age runs at most, in milliseconds. */
  trimMs: 1_000,
  /**
   * The most in-flight events of a group, and the largest value of such an event, in bytes. One write may have to
   * materialize them all.
   */
  inFlight: 2_048,
  inFlightValueBytes: (4 * KiB) as number,
  /** The most events of one key that are dispatched together, and the bytes of values at which such a batch is full. */
  keyBatchEvents: 256,
  keyBatchBytes: (256 * KiB) as number,
  /** A group takes no further event while this many keys have a cursor. */
  cursors: 16_384,
  /** The runs of consecutive offsets in a page of a cursor. Each change of a cursor rewrites about two pages of them. */
  pageRuns: 64,
  /** A cursor with this many events is in the index of long cursors. Healthy keys mostly have fewer, and pay nothing for it. */
  longCursorEvents: 16,
  /** The most cursors that a search for the longest examines in that index, and the most that it examines outside it. */
  examinedCursors: 1_024,
  /**
   * Below level 3, the most offsets that a cursor lists. Its further events have to be found by a scan, and a group takes
   * no further event while `cursorOverflows` cursors need one.
   */
  cursorOffsets: 512,
  cursorOverflows: 64,
  /** The bytes of blocks after which one read of a listing of a key's events stops. */
  listingScanBytes: (1_024 * KiB) as number,
  /** The number of keys with waiting events that the status of a group names. */
  namedKeys: 10,
  /** The most keys whose removed events a group may still have to pass over. Beyond that, it refuses further removals. */
  removedKeys: 16_384,
  /** How long a removal keeps its key after each of its writes, in milliseconds. It outlasts the election of a leader. */
  removalHoldMs: 30_000,
  /** The pause between two writes that convert the cursors of lower levels, in milliseconds. */
  conversionPauseMs: 100,
  /**
   * The most events that one write adds to cursors because their keys are in use, and the most that it scans in
   * overflow ranges.
   */
  passedEvents: 1_024,
  scannedEvents: 4_096,
  /** The most events that a client discards in one write, which reads each waiting event to learn its key. */
  discardedEvents: 32,
  /** The number of decoded blocks that one write keeps for a group. */
  cachedBlocks: 32,
  /** A group takes no further event while those that it has started and not finished count this much, in bytes. */
  heldBytes: (64 * KiB * KiB) as number,
  /** A group saves waiting events from the retention until its copies count this much, in bytes. The others become gaps. */
  savedBytes: (64 * KiB * KiB) as number,
  /**
   * The bytes that are charged for an event in addition to its value, for its record, its indexes and an error. A
   * cursor is charged the same.
   */
  overheadBytes: (4 * KiB) as number,
} as const;
