import type { Discovery } from "@mosaik/discovery";
import type { Streams } from "@mosaik/streams";
import { keeperMemoryMs } from "@mosaik/streams/advanced";
import type { ServiceContext } from "@mosaik/transport";

/** The node on which a service runs, and its catalog. */
export interface NodeEnvironment {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
}

/** The services on which the history service depends. */
export interface HistoryEnvironment extends NodeEnvironment {
  readonly streams: Streams;
}

/** Largest number of producers per history or view in diagnostics. */
export const reportedProducersMax = 256;

/** Largest number of readers that a node serves, unidentified ones included. One peer may have half. */
export const readersMax = 2_048;

/** Time in which a reader must send its first message. */
export const openTimeoutMs = 10_000;

/** Messages of a reader that wait until it is decided whether it may read: more than a reader ever sends. */
export const earlyRequestsMax = 16;

// History: what a node retains of a stream.

/** Frame bytes of a block, which is the unit in which history is stored, sent and dropped. */
export const blockBytesMax = 65_536;

/**
 * How long a block accepts items. If this is too short, a slow stream needs a block per item. If it
 * is too long, `sinceMs` and `ageMs` become less accurate.
 */
export const blockOpenMs = 1_000;

/**
 * How long new items wait for more items before they are written and synced, unless their producer
 * waits for a confirmation. If this is too short, a steady stream needs a sync per item. If it is
 * too long, a crash loses more.
 */
export const syncDelayMs = 100;

/** Bytes of new items that are written and synced without waiting for {@link syncDelayMs}. */
export const commitBytes = 1024 * 1024;

/** Number of failed reads in a row after which a stored block counts as damaged. */
export const readAttemptsMax = 5;

/** Number of files that a history keeps open. */
export const openSegmentsMax = 8;

/** Smallest number of blocks in a full history: a block has at most an eighth of each limit. */
export const blocksMin = 8;

/** Largest number of producer runs in a history; the oldest are forgotten beyond it. */
export const producerRunsMax = 4_096;

/** Default limits of a history. */
export const retainDefaults = {
  items: 1_000_000,
  bytes: 64 * 1024 * 1024,
  ageMs: Number.POSITIVE_INFINITY,
} as const;

/** Bytes in memory that are not stored yet; producers wait beyond it. */
export const unwrittenBytesMax = 8 * 1024 * 1024;

/** Size at which a file of stored history is complete. A file is deleted when all its items are dropped. */
export const segmentBytesMax = 8 * 1024 * 1024;

/** Bytes in flight from each producer to a history, which has to hold them while it fills a gap. */
export const retainWindowBytes = 16 * 1024 * 1024;

/** Time for which a history that is closed waits for items that its own node has already sent. */
export const ownItemsWaitMs = 2_000;

/** Bytes that a history sends for one request, so that requests of other readers get their turn. */
export const fetchBytesMax = 8 * 1024 * 1024;

/** Largest number of requests that one reader may have waiting. */
export const fetchesMax = 64;

// Replay: reading history, then the live stream.

/**
 * How long a reader waits for a history to provide missing items before it reports a gap. If this
 * is too short, the reader does not wait for a node that restarts. If it is too long, the reader
 * stalls at each gap that no node can fill.
 */
export const gapTimeoutMsDefault = 2_000;

/**
 * How long a reader waits for an absent or silent keeper that may have missing items. If this is
 * too short, the reader does not wait for a keeper that restarts. If it is too long, a reader that
 * is not allowed to use any keeper stalls.
 */
export const keeperReturnMsDefault = 30_000;

/**
 * A reader waits equally long for a history that is in the catalog and does not answer, but only
 * while it holds back fewer bytes of live items than this. The producer may still be sending, and
 * must not be slowed down.
 */
export const keeperWaitBytesMax = 2 * 1024 * 1024;

/** Like {@link gapTimeoutMsDefault}, for a node that retains the stream: it must not make its producers wait. */
export const retainGapTimeoutMs = 500;

/**
 * A retaining node waits this long instead for another history that does not answer, as long as it
 * holds back so few live items that no producer waits. It never goes back for items that it has
 * skipped, so a short timeout on a busy machine would leave a permanent hole. After 5 seconds of
 * silence, a peer counts as gone.
 */
export const retainPatience = { ms: 5_000, heldBytes: retainWindowBytes / 2 } as const;

/**
 * How long a durable consumer group waits at missing items for a keeper that answers but is still
 * catching up, which normally takes a second. If this is too short, the group gets a gap for items
 * that the keeper stores a moment later. If it is too long, a keeper that can neither reach the
 * producer nor copy from others stalls the group at each gap.
 */
export const keeperCatchUpMs = 30_000;

/** For this long after its start, a reader does not conclude that nobody retains the stream. */
export const discoveryGraceMs = 1_000;

/**
 * How often a reader that lacks items asks the histories what they contain. The interval doubles
 * from `first` up to `last`, or up to `atEnd` if the reader has read everything and the producer is
 * not connected.
 */
export const pollMs = { first: 25, last: 500, atEnd: 5_000 } as const;

/**
 * Intervals at which a reader asks histories for producers that it does not know. A producer that came and went while
 * the reader was not subscribed is found only this way.
 */
export const producersPollMs = { firstMs: 250, longestMs: 5_000 } as const;

/**
 * Largest gap that is filled while the live stream waits. For a larger one the reader unsubscribes, reads
 * history to its end and subscribes again.
 */
export const liveGapItemsMax = 65_536;

/** Bytes in flight from a history to a reader. */
export const fetchWindowBytes = 4 * 1024 * 1024;

/** Time without data after which a reader replaces a history that owes items. */
export const fetchStallMs = 5_000;

/**
 * The slowest acceptable rate of a history that owes items, in bytes per millisecond. If it is too
 * low, slow nodes delay their readers. If it is too high, readers on slow links keep switching
 * between histories.
 */
export const fetchBytesPerMsMin = 16;

/** The delays before a reader reconnects to a history that failed. */
export const fetchBackoff = { firstMs: 200, longestMs: 10_000 } as const;

/** Time after which an unused connection to a history is closed. */
export const fetchIdleMs = 10_000;

// Views.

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

/** Limits of the consumer groups that a keeper coordinates. */
export const groupLimits = {
  /** Time after a group's progress until its position is stored and sent to other keepers. A crash repeats that much. */
  saveIntervalMs: 1_000,
  /** Groups of one stream whose positions are stored. Further groups are refused. */
  positionsMax: 1_024,
  /**
   * How many of those groups one peer may have started, so that it cannot crowd out the other
   * peers.
   */
  positionsPerPeerMax: 128,
  /** Time without members after which the position of a group may make room for another one. */
  unusedMs: 7 * 86_400_000,
  /** Other keepers of one stream that are remembered. */
  keepersMax: 64,
  /**
   * How long a group that is being opened waits for the positions of other keepers. If this is too
   * short, items are repeated.
   */
  answerWaitMs: 2_000,
  /** Default of `tuning.absentKeeperMs`. */
  absentKeeperMs: keeperMemoryMs,
  /** Bytes that a group reads from each history beyond what its queue has room for. */
  windowBytes: 1024 * 1024,
} as const;
