/** The longest name of a view, in characters. It is a part of the name of the map that holds the checkpoint. */
export const viewNameLengthMax = 100;

/** The most changed keys that wait for a watcher. Beyond that, the watcher gets a resync. */
export const watchedKeysMax = 65_536;

/** The shortest time between two checkpoints, in milliseconds. A node that starts folds the events of this time again. */
export const checkpointIntervalMs = 10_000;

/** A large view is saved less often, so that on average it costs the data nodes this many bytes per millisecond. */
export const checkpointBytesPerMs = 100;

/** The size of a chunk of a checkpoint, in bytes. A chunk is one write, and is encoded in one turn of the event loop. */
export const chunkBytes: number = 128 * 1_024;

/** How often a view that needs its whole log looks whether the log has been given a retention, in milliseconds. */
export const retentionCheckMs = 60_000;

/**
 * Both the writer lease and the pause between two attempts to save last at most this share of `retain.forMs`. Together
 * they stay below a half, and leave some time for the save itself.
 */
export const retentionShare: number = 1 / 5;

/** However short a retention is, a view pauses this long between two attempts to save, in milliseconds. */
export const checkpointIntervalMsMin = 50;

/** A closing view gives up its last checkpoint if the data nodes answer nothing for this long, in milliseconds. */
export const closingSilenceMs = 2_000;

/** How often a closing view tries to save, if running nodes keep replacing the checkpoint with one that is behind it. */
export const closingAttemptsMax = 3;

/** The lease of a save that is under way is extended to this many milliseconds, which outlasts {@link closingSilenceMs}. */
export const leaseRenewalMs = 4_000;

/** How often a view looks whether another node has converted the checkpoint of an earlier version, in milliseconds. */
export const conversionPollMs = 500;

/** The limits of the samples with which a loading view finds out whether its code has changed. */
export const sampleLimits = {
  /** The events with entries that a checkpoint has samples of. They are taken in a row, so that one page has them all. */
  events: 8,
  /** The size of all samples of a checkpoint, as they are stored. Their events may take as much again. */
  bytes: 65_536,
  /** The time between two rows of samples, in milliseconds. Each checkpoint thus gets new samples, at little cost. */
  intervalMs: 5_000,
  /** A check reads through at most this many events between two samples, and otherwise asks for another page. */
  skippedEvents: 1_000,
} as const;

/** How long a pass waits for a producer that refuses it or cannot be reached, in milliseconds. */
export const producerWaitMs = 10_000;

/** When a view of a stream leaves the producer that it folds for another of the same source. Times are in milliseconds. */
export const producerSwitch = {
  /** The producer must have been silent for this long when the other sends. */
  silentMs: 10_000,
  /**
   * It has this much more time if the other has a state. Copies of a quiet feed send at about the same moment, and each
   * switch between them would fetch all states again.
   */
  graceMs: 1_000,
} as const;

/** A view remembers the sources of this many producers that have left, and forgets the earliest beyond that. */
export const formerProducersMax = 256;
