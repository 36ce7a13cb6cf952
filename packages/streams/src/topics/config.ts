import type { BackoffPolicy, BufferSize } from "@mosaik/primitives/internal";

const kib = 1024;
const mib = 1024 * kib;

/** Timings and limits of the topics service. */
export interface TopicsTuning {
  /**
   * How long `subscribe()` waits for a publisher that does not answer, and how long a publisher's
   * first messages wait for such a subscriber, in milliseconds. The first use of a topic may wait
   * this long once more, to learn which other nodes use the topic. Default: 2,000.
   */
  readonly peerWaitMs?: number | undefined;
  /**
   * Replaces `peerWaitMs` while the first link to a peer is still being set up, unless that peer
   * appears to be paused, dead or unreachable. It also applies while the entries of a large presence
   * list are still arriving. In milliseconds. Default: 15,000.
   */
  readonly connectWaitMs?: number | undefined;
  /**
   * How many bytes this node queues for each subscribing node of each topic. Further messages
   * wait for room, or are dropped for that node if it is slow. Default: 32 MiB.
   */
  readonly queueBytes?: number | undefined;
  /**
   * How many bytes of messages may wait on this node because they were published faster than their
   * subscribers take them. Each message counts once, with 256 bytes extra. Beyond it, `publish()`
   * rejects with `OVERLOADED`. Default: 512 MiB.
   */
  readonly burstBytes?: number | undefined;
  /**
   * The maximum total size of the buffers of all subscriptions on this node, in bytes. Beyond it,
   * the largest buffers drop their oldest messages. Default: 128 MiB.
   */
  readonly totalBufferBytes?: number | undefined;
}

/** Options of `topics()`. */
export interface TopicsOptions {
  /** Timings and limits that most applications need not change. */
  readonly tuning?: TopicsTuning | undefined;
}

/** The defaults of {@link TopicsTuning}. */
export const topicsDefaults: Readonly<Record<keyof TopicsTuning, number>> = {
  peerWaitMs: 2_000,
  connectWaitMs: 15_000,
  queueBytes: 32 * mib,
  burstBytes: 512 * mib,
  totalBufferBytes: 128 * mib,
};

/** The default size of a subscription's buffer, in bytes. It holds a full window of the smallest messages. */
export const bufferBytesDefault: number = 16 * mib;

/** What a waiting message counts besides its subject and value, in bytes: about the objects that hold it. */
export const bufferedOverheadBytes = 256;

/** The longest subject or pattern, in UTF-16 units. */
export const subjectLengthMax = 1_024;

/** The most tokens in a subject or pattern. It bounds the depth of a search among wildcards. */
export const subjectTokensMax = 32;

/** The cost of the messages that may be in flight on one link, in bytes. */
export const windowBytes: number = 2 * mib;

/**
 * A publisher waits once this many bytes are queued for a link. A link that then takes longer than `slowMs` to send as
 * many bytes counts as slow, and is no longer waited for.
 */
export const backlogBytes: number = 1 * mib;

/** See {@link backlogBytes}. In milliseconds. */
export const slowMs = 1_000;

/**
 * What a link gets instead of `slowMs` for the first `backlogBytes` of a wait, in milliseconds, because the windows of
 * its connection must grow first. A stalled node delays a burst for this long. With much more, its connection would
 * time out first, and it would not learn how many messages it has missed.
 */
export const slowStartMs = 3_000;

/** The steps in which `slowMs` is counted, in milliseconds. However long this process is blocked, that counts as one step. */
export const slowStepMs = 100;

/**
 * If a burst blocks this process for this long, its peers may give it up for dead. A link that breaks within as long
 * afterwards is blamed on the burst. In milliseconds.
 */
export const blockedMs = 3_000;

/** When this many bytes are queued for all links of a node together, no link queues more than twice `backlogBytes`. */
export const totalQueueBytes: number = 256 * mib;

/** A loop that awaits `publish()` lets the event loop run after this many bytes, so that readers and sockets get a turn. */
export const turnBytes: number = 256 * kib;

/** The buffers in which messages are batched. A link that sends little in a turn only takes a small buffer. */
export const batchSizes: readonly BufferSize[] = [
  { bytes: 2 * kib, freeMax: 256 },
  { bytes: 60 * kib, freeMax: 64 },
];

/** The most patterns in one protocol message. With the longest patterns, such a message has 800 kB. */
export const patternsPerMessageMax = 256;

/** How much memory the patterns of one peer may take at a publisher, in bytes: about 500,000 short subjects. */
export const interestBytesMax: number = 128 * mib;

/** The estimated memory of a pattern without its text, and of each token of a pattern with wildcards, in bytes. */
export const patternOverheadBytes = 200;

/** How many peers a node asks at its first use of a topic. Two nodes find each other if they share one of them. */
export const registrarCount = 5;

/** The delays before a registrar is asked again, and how often it is asked at most. */
export const registrarRetry: BackoffPolicy & { readonly failuresMax: number } = {
  firstMs: 20,
  longestMs: 200,
  failuresMax: 4,
};

/**
 * How often a wait for peers checks whether it should go on, and after how many failed attempts to connect a peer counts
 * as out of reach. One is too few, because a dial can time out on a busy machine.
 */
export const connectChecks = { intervalMs: 100, failuresMax: 2 } as const;

/** The delays before a subscriber links to a publisher again. */
export const relinkBackoff: BackoffPolicy = { firstMs: 50, longestMs: 5_000 };

/** How long a closing node waits for its subscribers while their links make no progress, in milliseconds. */
export const drainMs = 5_000;

/** The shortest time between two warnings about losses of the same topic and reason, in milliseconds. */
export const warningIntervalMs = 10_000;

/** How long a new link may stay without its first message, in milliseconds. A rule may take 10 seconds to decide. */
export const openWithinMs = 15_000;

/** The limits of a presence entry. Every watching node keeps a copy, and gets the whole entry with each update. */
export const presenceLimits = { keyLengthMax: 1_024, metadataBytesMax: 16_384 } as const;

/**
 * A node that sends this many bytes of presence entries within `peerWaitMs` is not silent, although its answer is still
 * outstanding. A trickle does not count, or one faulty node could hold up every list.
 */
export const transferBytes: number = 64 * kib;

/**
 * How many subjects of discarded presence entries are remembered for each owner, to notice that it gains a right.
 * Beyond that, the node reports a problem.
 */
export const deniedSubjectsMax = 64;

/**
 * How many released topics a node remembers with `allow` rules, and how many without. Each takes under 1 kB. Beyond
 * that, the oldest is forgotten, and its next use counts as the first.
 *
 * A subscriber that returns from a partition is then told of missed messages only if it already knew of this
 * publisher when it was cut off.
 */
export const releasedTopicsMax = 4_096;

/**
 * How many of the most recently listed presences keep their links for the idle time, so that the next list takes one
 * round trip. It is a small part of the channels of a connection.
 */
export const listedPresencesMax = 32;
