import type { Discovery } from "@mosaik/discovery";
import type { BufferPool } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import type { ConsumerCounts } from "./consumer/consumer-counts.ts";
import type { QueueLimits } from "./producer/outgoing-queue.ts";

/** Options of the streams service. */
export interface StreamsOptions {
  readonly tuning?: StreamsTuning | undefined;
}

/** Settings of the streams service for experts. All have defaults. */
export interface StreamsTuning {
  /**
   * Longest time that closing a producer waits for its consumers to receive what is queued. Default:
   * 2,000 ms. Too small: the last items of a busy producer are lost. Too large: one stuck consumer
   * delays the exit of the program.
   */
  readonly closeDeadlineMs?: number;
  /**
   * Bytes that the producers of this node queue for consumers, all together. When many wait, the longest queues reach
   * their limit earlier than `lag.bytesMax` says. Default: 256 MiB.
   */
  readonly queuedBytesMax?: number;
}

/** Backoff of a consumer's attempts to subscribe to one producer, milliseconds. */
export interface RetryTimings {
  /** Wait after the first failure. Too small: a struggling producer gets no rest. */
  readonly firstMs: number;
  /** Factor by which each wait is longer than the one before. */
  readonly factor: number;
  /** Longest wait. Too large: a producer that recovered stays unused. */
  readonly longestMs: number;
  /** The largest fraction that is taken off a wait at random, so that consumers do not all retry at once. */
  readonly jitter: number;
  /** Longest wait before the first retry after an established subscription was lost. */
  readonly afterLossMs: number;
  /** Age at which a subscription counts as stable, which resets the backoff. */
  readonly settledMs: number;
  /** Wait after a refusal that only a change at one of the two ends can lift. */
  readonly refusedMs: number;
}

/** Ports and settings that the producers and consumers of a node share. */
export interface StreamsEnvironment {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly closeDeadlineMs: number;
  /** The send buffers of all producers. */
  readonly buffers: BufferPool;
  /** The memory of the queues of all producers. */
  readonly queueMemory: QueueLimits;
  /** How many consumers the node has for each stream. */
  readonly consumerCounts: ConsumerCounts;
  /** When all producers send what they collected. */
  readonly turnEnd: { add(call: () => void): void };
}

/** When consumers retry a subscription that failed or was lost. */
export const retryTimings: RetryTimings = {
  firstMs: 250,
  factor: 1.6,
  longestMs: 10_000,
  jitter: 0.5,
  afterLossMs: 50,
  settledMs: 5_000,
  refusedMs: 60_000,
};

/** Default of {@link StreamsOptions.closeDeadlineMs}. */
export const closeDeadlineMsDefault = 2_000;

/** Timeout of an attempt to subscribe, from the dial to the producer's answer. */
export const subscribeTimeoutMs = 10_000;

/**
 * How long a new producer waits for the other known consumers after the first has subscribed, in milliseconds. Too
 * small: consumers that need a new connection get a gap in place of the first items. Too large: a consumer that never
 * comes delays the first item for that long.
 */
export const firstConsumersMs = 1_000;

/** Largest item, bytes as encoded. All nodes must agree on it: it limits the frames of the protocol. */
export const itemBytesMax = 4 * 1024 * 1024;

/** The tree by which a producer feeds many consumers. */
export const treeLimits = {
  /**
   * Consumers that the producer feeds itself, and each of them. Smaller: items pass through more consumers. Larger:
   * each of them sends more.
   */
  degree: 8,
  /** Interval at which consumers get parents, and are told how far the producer is, ms. */
  reviewMs: 1_000,
  /** First and longest time that a consumer is fed by the producer after a parent failed, ms. */
  backoff: { firstMs: 2_000, longestMs: 60_000 },
  /** Time for which a consumer that passed nothing on gets no children, ms. */
  unfitMs: 60_000,
  /** Reviews in which no consumer may pass items on before the producer warns. A rule has answered by then. */
  reviewsBeforeWarning: 12,
} as const;

/**
 * Items and bytes that wait at a consumer for one that takes items from it. With more, the producer feeds that one
 * itself, by its own lag policy.
 */
export const relayQueue = { itemsMax: 32_768, bytesMax: 4 * 1024 * 1024 } as const;

/**
 * Size of the buffers in which a producer collects items for all consumers: with room for one of 64 KiB, the usual
 * size of the chunks of a file. A larger item gets a buffer of its own, which costs more than to fill it.
 */
export const batchBytes = 65 * 1024;

/**
 * Size of the buffers of a producer that sends little, which it keeps: a thousand such producers take 8 MB. They get the
 * others from {@link lightTurnBytes} on.
 */
export const smallBatchBytes = 8 * 1024;
/** Bytes in a turn of the event loop below which a producer sends little. */
export const lightTurnBytes = 16 * 1024;

/** Default of `queuedBytesMax`: 32 queues as long as one may be. */
export const queuedBytesMaxDefault = 256 * 1024 * 1024;

/** Measurement of the memory of all queues. */
export const queueMemory = {
  /** Bytes that a queue may always use: a consumer that reads must get on. */
  queueBytesMin: 64 * 1024,
  /** New bytes after which the queues are measured: so many may be too much. */
  measureBytes: 8 * 1024 * 1024,
  /** Longest time between two measurements while more than half of the memory is used. */
  measureIntervalMs: 100,
} as const;

/** The bytes of free send buffers that a node keeps for each size: what a producer fills in one turn, about 4 MiB. */
export const freeBufferBytesMax: number = 64 * batchBytes;

/**
 * Items that a producer accepts in one turn of the event loop; then it is full until the next turn.
 * Without this limit, a loop that never yields would make its consumers look slow. Half of the
 * default send queue.
 */
export const turnItemsMax = 32_768;
/** Bytes that a producer accepts in one turn of the event loop. See {@link turnItemsMax}. */
export const turnBytesMax = 4 * 1024 * 1024;

/** Defaults of {@link LagOptions}. */
export const lagDefaults = {
  policy: "disconnect",
  itemsMax: 65_536,
  bytesMax: 8 * 1024 * 1024,
} as const;

/**
 * Default of `lag.bytesMax` for consumers with `latestBy`. Their queue does not grow with their delay but with the
 * number of keys, so it must hold a whole table: here 65,536 keys of 1 KiB.
 */
export const latestBytesMaxDefault = 64 * 1024 * 1024;

/** Largest object that counts as a key of `latestBy`, in bytes as encoded. Keys take memory beside their items. */
export const keyBytesMax = 256;

/** Longest interval that a consumer may choose with `lag.sample`, in milliseconds. */
export const sampleIntervalMaxMs = 3_600_000;

/**
 * Time after which a consumer that returns no credit is not waited for, if the producer has another one to send to
 * or is online without it. Too small: a hiccup fills its queue. Too large: the others are delayed that long.
 */
export const stallMs = 1_000;
/** Time after which any other producer warns of such a consumer. It goes on waiting. */
export const stallWarningMs = 10_000;

/**
 * Times that a consumer without credit is offered new items before it is paused. Too small: consumers that read are
 * paused for a moment, which costs more than some items.
 */
export const flushesBeforePause = 32;

/** Pending `send()` calls per producer; more are rejected with `OVERLOADED`. */
export const pendingSendsMax = 65_536;

/** Bytes of encoded items whose `send()` calls may wait for keepers or for room; more are rejected with `OVERLOADED`. */
export const waitingSendBytesMax = 64 * 1024 * 1024;

/**
 * Time for which a `send()` with `confirm` waits for enough keepers before it fails without sending. Too small: sends
 * fail while a node starts. Too large: a deployment without a keeper seems to hang.
 */
export const keeperWaitMs = 10_000;

/** Time in which keepers must confirm an item that was sent. It lets a keeper restart. */
export const confirmTimeoutMs = 30_000;

/**
 * Time that a producer keeps the items of a consumer group without members. Too small: a group whose last
 * member restarts loses items. Too large: groups that were given up use memory, each up to the lag limits.
 */
export const idleGroupMs = 600_000;

/** Consumer groups of a stream without members that a keeper holds in memory. The others continue from their positions. */
export const idleKeptGroupsMax = 16;

/** Consumer groups of a stream that a producer or a keeper coordinates at a time. Each has a queue of its own. */
export const groupsMax = 128;

/** How many of those one peer may have started, so that it cannot take the room of all others. */
export const groupsPerPeerMax = 32;

/** Members of one peer that a keeper accepts for a stream: enough for one in each group that the keeper can have. */
export const keptMembersPerPeerMax: number = groupsMax;

/** Largest number of keepers of a stream that a node remembers and names to readers. */
export const namedKeepersMax = 64;

/** Time after which a keeper that has not been heard of is forgotten, and no longer named to readers. */
export const keeperMemoryMs = 600_000;

/** Items in one `assign` message. With more, the message could exceed its size limit. */
export const assignedItemsMax = 2_048;

/** Ranges and parcels in one `settle` message, for the same reason. */
export const settledMax = 512;

/** Largest `concurrency` of a member of a consumer group. */
export const concurrencyMax = 65_536;

/** Defaults of the options of `work()`. */
export const workDefaults = {
  attempts: 5,
  firstMs: 100,
  longestMs: 30_000,
  closeTimeoutMs: 30_000,
} as const;

/**
 * How long items wait at a member whose handlers are all busy before it gives them back, in milliseconds. Too small:
 * items travel twice after every hiccup. Too large: a stuck member delays other keys for that long.
 */
export const prefetchWaitMs = 1_000;

/** Time on one item after which a member is reported as stuck, in milliseconds. It keeps the item. */
export const stuckMemberMs = 30_000;

/** Interval at which a group with unfinished items looks for what holds it up, in milliseconds. */
export const groupReviewMs = 5_000;

/** Shortest time between two equal warnings of a member, in milliseconds. */
export const workWarningIntervalMs = 10_000;

/** Default of `maxConsumers`. */
export const consumersMaxDefault = 1_024;

/**
 * Default of `maxConsumersPerPeer`. Too small: a node with many consumers of one stream is refused. Too large: one peer
 * multiplies the work of a producer.
 */
export const consumersPerPeerMaxDefault = 32;

/**
 * How much a producer evaluates for the consumers of one peer, for each item. The unit is a field, an operator or a
 * value of a filter. The budget is `partsPerConsumer` for each consumer that the peer may have, and at least one filter
 * of the largest size with `latestBy`. A count is used rather than measured time, so that the same filters are accepted
 * on every machine and under any load.
 */
export const selectionCosts = { partsPerConsumer: 16, partsOfLatest: 16 } as const;

/** Default of `windowBytes`: enough for 4 GB/s at a round-trip time of 1 ms. */
export const windowBytesDefault = 4 * 1024 * 1024;
/** Smallest `windowBytes`. A smaller window would need a credit message every few items. */
export const windowBytesMin = 1_024;
/** Largest `windowBytes`. */
export const windowBytesMax = 1024 * 1024 * 1024;

/** Part of the window that an item uses in addition to its bytes: frame header and bookkeeping. */
export const itemOverheadBytes = 32;

/**
 * Runs that a producer begins because consumers know a later one than its own. Each makes all consumers
 * subscribe again, so that a hostile one could keep them from the items.
 */
export const newRunsLimit = { perSecond: 0.1, burst: 4 } as const;

/** Refused consumers that a producer remembers for diagnostics. */
export const refusedMax = 64;

/** Concurrent attempts to subscribe per consumer. A dial takes about 14 ms of CPU time. */
export const attemptsMax = 16;

/** Producers whose round-trip time a consumer measures to find the best ones. */
export const measuredProducersMax = 32;

/** Time between two measurements of the producers' load, milliseconds, varied by half at random. */
export const loadIntervalMs = 20_000;

/** Producers that one consumer subscribes to. The others wait with the reason `no-capacity`. */
export const producersMax = 1_024;

/**
 * Producers that a consumer remembers, former ones included: a producer that comes back needs its last
 * position to tell how many items were missed.
 */
export const rememberedMax = 4_096;

/** Inbound links that have not been answered yet; more are refused. One peer may have half of them. */
export const pendingLinksMax = 2_048;

/** Default of the largest batch that `batches()` yields, items. */
export const batchItemsDefault = 1_024;

/** Limits of the samples of items that a node shows in diagnostics. */
export const sampleLimits = {
  /** Newest items that are kept. */
  itemsMax: 32,
  /** Items that are added per second: people cannot read more. */
  itemsPerSecond: 20,
  /** Characters of an item's text. */
  textMax: 2_048,
  /** Bytes of an item as encoded. */
  headBytes: 256,
  /** Time after the last read until sampling stops, milliseconds. */
  lapseMs: 10_000,
} as const;

/** Earlier versions of a stream that a consumer can name. */
export const versionsMax = 64;

/**
 * Filters that a producer evaluates on after their consumers were lost, and for how long: so a consumer that comes back
 * learns how many of the items that it wants it has missed.
 */
export const lostFilters = { countMax: 16, keepMs: 60_000 } as const;

/** Limits of a consumer's filter, so that a producer evaluates it quickly. */
export const filterLimits = {
  /** Size as encoded. */
  bytesMax: 8 * 1024,
  /** Fields and values. Each costs a comparison of an item. */
  valuesMax: 256,
  depthMax: 8,
  /** Fields in a path such as `venue.name`. */
  pathFieldsMax: 16,
  /** Characters in diagnostics. */
  textMax: 512,
} as const;

/**
 * Time whose bytes a producer with a limit may send at once. Too small: a timer for every few items. Too large: a
 * limit of one second is not kept over shorter times.
 */
export const egressBurstMs = 50;
/** Bytes that one consumer gets before the next one does, if a limit is shared: few items, or a part of a batch. */
export const egressChunkBytes = 16 * 1024;

/** Limits of a producer with low priority, whose data other streams of the connection should not wait for. */
export const lowPriority = {
  /**
   * Smallest window, bytes: what is on its way to a consumer at least. Too small: the consumer returns credit every
   * few items. Too large: others wait for it on slow connections.
   */
  windowBytes: 64 * 1024,
  /**
   * Time between two measurements of the way to a consumer, which need the smallest window: so many times as long as
   * one takes, and at most so long. Too long: one from a busy moment lets a queue grow until the next.
   */
  measureIntervalFactor: 32,
  measureIntervalMaxMs: 10_000,
  /**
   * Bytes in one turn of the event loop, so that other streams have their turn soon. With four times as many, these
   * waited two to three times as long, and bulk data took a third less processor time.
   */
  turnBytesMax: 64 * 1024,
} as const;
