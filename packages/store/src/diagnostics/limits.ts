const KiB = 1_024;

/** The limits of what the diagnostics of a data node show. Every answer has to fit into one message of 1 MiB. */
export const browseLimits = {
  /** The most entries, jobs, locks or schedules in one answer or one edit. */
  rows: 256,
  /** The default number of entries in a page. */
  rowsDefault: 64,
  /** The most collections in one answer. */
  collections: 1_000,
  /** The most queues with a problem that a data node names. */
  troubledQueues: 16,
  /** The most queues that are examined in one turn of the event loop, for the metrics or the health check. */
  surveyedQueues: 128,
  /** The most queues, event logs and consumer groups that have gauges. */
  measuredQueues: 1_000,
  /** The most waiters of a lock that are named. */
  waiters: 8,
  /** The longest name or message, in characters. */
  textLength: 2_048,
  /** The longest text of a key, in characters. JSON needs up to six characters for one byte. */
  keyLength: 12 * KiB,
  /** In a list of entries, each value is shortened to this many characters. */
  valueLength: 4 * KiB,
  /** A value that was requested in full is shortened only if its text has more bytes than this. */
  valueBytes: 900 * KiB,
  /** A page ends before its texts exceed this many characters, each of which takes up to three bytes. */
  pageLength: 256 * KiB,
} as const;
