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
