/** Options of {@link streams}. */
export interface StreamsOptions {
  /** Advanced settings. With `createNode`, pass them as `tuning.streams`. */
  readonly tuning?: StreamsTuning | undefined;
}

/** Advanced settings of the streams service. All of them have defaults. */
export interface StreamsTuning {
  /**
   * How long a closing producer waits while none of its consumers makes progress or works, in
   * milliseconds. If this is too short, a consumer that pauses loses the last items. If it is too
   * long, one stuck consumer delays the exit of the program. Running handlers, running loops and required groups get more time, see
   * {@link Producer.close}. Default: 2,000.
   */
  readonly closeTimeoutMs?: number;
  /**
   * The maximum number of bytes that all producers of this node together queue for their consumers.
   * Near this limit, the longest queues count as full before they reach `lag.maxBytes`. Default:
   * 256 MiB.
   */
  readonly maxQueuedBytes?: number;
}

/** The backoff between a consumer's attempts to subscribe to one producer, in milliseconds. */
export interface RetryTimings {
  /** The delay after the first failure. If it is too short, a struggling producer gets no rest. */
  readonly firstMs: number;
  /** The factor by which the delay grows after each failure. */
  readonly factor: number;
  /** The longest delay. If it is too long, a producer that has recovered stays unused. */
  readonly longestMs: number;
  /** The largest fraction that is taken off a wait at random, so that consumers do not all retry at once. */
  readonly jitter: number;
  /** The longest delay before the first retry after an established subscription was lost. */
  readonly afterLossMs: number;
  /** The age at which a subscription counts as stable, which resets the backoff. */
  readonly settledMs: number;
  /** The delay after a refusal that will stand until the producer or the consumer changes. */
  readonly refusedMs: number;
}

/** When consumers retry a subscription that failed or was lost. */
export const retryTimings: RetryTimings = {
  firstMs: 250,
  factor: 1.6,
  longestMs: 10_000,
  jitter: 0.5,
  afterLossMs: 50,
  settledMs: 5_000,
  refusedMs: 30_000,
};

/** The default of {@link StreamsTuning.closeTimeoutMs}. */
export const closeTimeoutMsDefault = 2_000;

/**
 * How long a closing producer waits for required groups, running handlers and running loops to finish
 * their next item, in milliseconds. It equals the default deadline of `node.close()`, and is longer than the time
 * for which the keys of a crashed worker are held.
 */
export const closingWorkMs = 25_000;

/**
 * The share of a closing node's remaining time for which it waits for such work. It needs the
 * rest to tell its peers what was lost, and that it is leaving.
 */
export const closingWorkShare = 0.95;

/**
 * How often a consumer tells a closing producer that its loop is running, in milliseconds. It must be well below
 * {@link closeTimeoutMsDefault}.
 */
export const workReportIntervalMs = 500;

/** The maximum length of a consumer group's name. */
export const groupNameLengthMax = 128;

/**
 * The timeout of an attempt to subscribe, from the dial to the producer's answer, in milliseconds.
 */
export const subscribeTimeoutMs = 10_000;

/**
 * How long a new producer waits for the other known consumers after the first has subscribed, in
 * milliseconds. If this is too short, consumers that need a new connection get a gap instead of the
 * first items. If it is too long, a consumer that never subscribes delays the first item. With
 * `recent`, it limits the wait of `flush()` and `close()` instead.
 */
export const firstConsumersMs = 1_000;

/**
 * The maximum encoded size of an item, in bytes. All nodes must agree on it, because it limits the
 * protocol's frames.
 */
export const itemBytesMax = 4 * 1024 * 1024;

/**
 * The size of the buffers in which a producer collects items for all consumers. It leaves room for
 * an item of 64 KiB, the usual size of a file's chunks. A larger item gets its own buffer, which
 * costs more to allocate than to fill.
 */
export const packBytes = 65 * 1024;

/**
 * The size of the buffer that a producer with little traffic holds on to, so that a thousand such
 * producers take 8 MB. A producer switches to full-size buffers at {@link lightTurnBytes}.
 */
export const smallPackBytes = 8 * 1024;
/**
 * A producer that sends fewer bytes than this in a turn of the event loop counts as having little
 * traffic.
 */
export const lightTurnBytes = 16 * 1024;

/** The default of `maxQueuedBytes`, which is enough for 32 full queues. */
export const maxQueuedBytesDefault = 256 * 1024 * 1024;

/** How the memory of all queues is measured. */
export const queueMemory = {
  /** The bytes that a queue may always use, so that a consumer that reads keeps making progress. */
  queueBytesMin: 64 * 1024,
  /**
   * The queues are measured after this many new bytes, so they can exceed the limit by this much.
   */
  measureBytes: 8 * 1024 * 1024,
  /** Longest time between two measurements while more than half of the memory is used. */
  measureIntervalMs: 100,
} as const;

/**
 * How many bytes of free send buffers a node keeps for each buffer size. This is about 4 MiB, which
 * is what a producer fills in one turn of the event loop.
 */
export const freeBufferBytesMax: number = 64 * packBytes;

/**
 * The number of items that a producer accepts in one turn of the event loop. It then counts as full
 * until the next turn. Without this limit, a loop that never yields would make its consumers look
 * slow. The value is half of the default send queue.
 */
export const turnItemsMax = 32_768;
/** Bytes that a producer accepts in one turn of the event loop. See {@link turnItemsMax}. */
export const turnBytesMax = 4 * 1024 * 1024;

/** Defaults of {@link LagOptions}. */
export const lagDefaults = {
  policy: "disconnect",
  maxItems: 65_536,
  maxBytes: 8 * 1024 * 1024,
} as const;

/**
 * How long a producer keeps the items of a consumer after it has noticed the loss of their connection, in milliseconds.
 * It covers an outage of 15 seconds and the longest backoff. If it is too long, crashed consumers use memory.
 */
export const absentConsumerMs = 30_000;

/**
 * How long a producer keeps the items of a recorder whose subscription has ended, in milliseconds. It covers the start
 * of a process on another machine. If it is too long, a recording that was stopped for good uses memory.
 */
export const absentRecorderMs = 10 * 60_000;

/**
 * How long a consumer waits before it confirms items that no credit has confirmed, in milliseconds. If this is too
 * short, a quiet stream needs a message for each item. If it is too long, its producer holds items that have arrived.
 */
export const confirmDelayMs = 4_000;

/**
 * The cost of the newest items that a consumer holds beyond its window, if it conflates for a producer. If this is too
 * low, a board with many keys reads a backlog. If it is too high, each such subscription can use that much memory.
 */
export const ownSelectionCostMax = 8 * 1024 * 1024;

/** The shortest time between two log lines that count missed items, in milliseconds. */
export const missedLogIntervalMs = 10_000;

/** The memory that a kept pack uses beside its buffer, in bytes. It matters if items are sent one at a time. */
export const keptPackOverheadBytes = 256;

/** Defaults of the option `recent`, which are the size of one consumer's queue. */
export const recentDefaults = { items: 65_536, bytes: 8 * 1024 * 1024 } as const;

/**
 * The maximum size of an initial state, counted as its encoded items plus 32 bytes for each. The
 * producer encodes a state in one step, and the consumer holds it until it is complete. All nodes
 * must agree on this limit.
 */
export const initialStateCostMax = 16 * 1024 * 1024;

/** The shortest time between two logged errors of an `initialState`, in milliseconds. */
export const stateErrorIntervalMs = 10_000;

/**
 * The default of `lag.maxBytes` for consumers with `latestBy`. Their queue grows with the number of
 * keys and not with their delay, so it must hold a whole table: here, 65,536 keys of 1 KiB.
 */
export const latestBytesMaxDefault = 64 * 1024 * 1024;

/**
 * An object that is used as a `latestBy` key is hashed if its encoding has more bytes than this,
 * because keys take memory in addition to their items.
 */
export const keyBytesMax = 256;

/** Longest interval that a consumer may choose with `lag.sample`, in milliseconds. */
export const sampleIntervalMaxMs = 3_600_000;

/**
 * How long the producer waits for a consumer that neither returns credit nor receives bytes, if it
 * has another consumer to send to or is online without it.
 * If this is too short, a hiccup fills the consumer's queue. If it
 * is too long, the other consumers are delayed.
 *
 * Under the policies `"wait"` and `"disconnect"`, a consumer does not count as stalled while it reads a quarter of a
 * window in this time, from all of its producers together, and a closing producer waits for it too. Under the other
 * policies, only a producer's own items count, so a consumer that has chosen to lose items holds up no shutdown with
 * the items of others.
 */
export const stallMs = 1_000;
/**
 * The shortest time between two reports of a consumer's progress to the producers that wait, in milliseconds. If this
 * is too short, a fast consumer of a thousand producers is busy with reports. It must be well below {@link stallMs}.
 */
export const progressIntervalMs = 100;
/**
 * Replaces {@link stallMs} for a producer that is online without a consumer whose link is full. A
 * link that has just turned slow shows its progress only once a ping is overdue.
 */
export const fullLinkStallMs = 2_000;
/**
 * How many more bytes a consumer's link takes once it is full. Even a fast connection is full until
 * its congestion window has grown, and a short queue must not overflow because of that.
 */
export const fullLinkSlackBytes = 256 * 1024;
/**
 * How long a producer that has to keep waiting for a stalled consumer (see {@link stallMs}) waits
 * before it logs a warning, in milliseconds. It continues to wait after the warning.
 */
export const stallWarningMs = 10_000;

/**
 * The maximum number of pending calls of `send()` and `sendMany()` per producer.
 * Further calls fail with `OVERLOADED`.
 */
export const pendingSendsMax = 65_536;

/**
 * The maximum size of the encoded items whose `send()` calls wait for room, in bytes.
 * Further calls fail with `OVERLOADED`.
 */
export const waitingSendBytesMax = 64 * 1024 * 1024;

/**
 * How long a producer keeps the items of a consumer group without members. If this is too short, a
 * group loses items when its last member restarts. If it is too long, abandoned groups use memory,
 * each up to the lag limits.
 */
export const idleGroupMs = 600_000;

/**
 * The maximum number of a stream's consumer groups that a producer coordinates at a time.
 * Each group has its own queue.
 */
export const groupsMax = 128;

/**
 * How many of a stream's consumer groups one peer may have started, so that it cannot crowd out the other peers.
 */
export const groupsPerPeerMax = 32;

/**
 * The number of items at which an `assign` message is full, so that it stays within its size limit.
 * The message may exceed this number, so that its last parcel ends with a whole batch.
 */
export const assignedItemsMax = 2_048;

/** The maximum number of ranges and parcels in one `settle` message, for the same reason. */
export const settledMax = 512;

/** Largest `concurrency` of a member of a consumer group. */
export const concurrencyMax = 65_536;

/**
 * The default `size` of `workBatches()`. If it is too small, a key waits for a round trip every few
 * items. If it is too large, a bad item takes long to find.
 */
export const batchSizeDefault = 100;

/** The largest `size` of `workBatches()`. One key must be able to fill a batch from one `assign` message. */
export const batchSizeMax = 2_048;

/** The default of `timeoutMs` of a worker's `close()`, as for the workers of jobs and event logs. */
export const workCloseTimeoutMsDefault = 25_000;

/**
 * How long an item waits after its handler has thrown, in milliseconds. If this is too short, a
 * failing database gets no rest. If it is too long, a single error outlasts the deadline of a
 * closing producer.
 */
export const redeliveryPauseMs = 1_000;

/** The shortest wait after a `RetryLaterError`, in milliseconds. A time in the past would otherwise cause a busy loop. */
export const postponedMsMin = 100;

/**
 * How long an aborted handler of a consumer group can count on keeping its key, in milliseconds. A
 * handler that runs for longer is reported.
 */
export const abortedHandlerMs = 4_000;

/**
 * How long a producer holds the keys of a member that it has lost, in milliseconds. The member may
 * notice the loss, and abort its handlers, up to 6.5 seconds later than the producer: a ping
 * interval and the longest silence of a connection with the default tuning. If this is too short,
 * two handlers work on one key. If it is too long, those keys stand still after every crash.
 */
export const lostKeysHoldMs: number = 7_000 + abortedHandlerMs;

/** A producer reports a problem once handlers have thrown on one item, or members were lost with it, this many times. */
export const failuresBeforeProblem = 5;

/**
 * Once this many members were lost while they held an item, it shares no batch with the items of other producers.
 * Two crashes may be unrelated, and should not yet force a separate call of the handler for each producer.
 */
export const lossesBeforeOwnBatch = 3;

/**
 * The longest time for which an item waits after it has taken down yet another member, in milliseconds. Its own
 * producer puts it behind the other keys, but only this pause gives a restarted member time for other producers.
 */
export const fatalItemPauseMs = 60_000;

/**
 * How long a member begins batches without letting the event loop turn, in milliseconds. Handlers that
 * compute would otherwise delay its reports, and also its pings. The longer round trip would then
 * make it ask for even more items.
 */
export const handlerTurnMs = 10;

/**
 * How much longer than usual items may wait for a handler before their member gives them back, in
 * milliseconds. If this is too short, items travel twice after every hiccup. If it is too long, a
 * stuck member delays other keys.
 */
export const prefetchWaitMs = 1_000;

/**
 * Each time that a member gives a producer's items back unhandled, their next wait may be longer by this factor.
 * With a smaller factor, large items cross their link more often before they may wait long enough for a slow call to end.
 */
export const passedOverWaitFactor = 4;

/**
 * How long a handler must be idle before its member forgets whose items it has given back, in milliseconds.
 * A handler is also idle for a moment between two items of a backlog, and that must not cost a distant producer its turn.
 */
export const passedOverIdleMs = 1_000;

/**
 * By how many milliseconds a member's round trip may exceed the shortest one, and still count as equally
 * near. It is more than the jitter within a region, and less than the distance between most regions.
 */
export const nearMemberMs = 20;

/**
 * How long a member may work on one item before it is reported as stuck, in milliseconds. The
 * member keeps the item.
 */
export const stuckMemberMs = 30_000;

/**
 * How long the items of a consumer group may have no worker before that is reported, in
 * milliseconds. An ordinary restart of the workers takes less.
 */
export const noWorkerMs = 30_000;

/** How often a group with unfinished items checks what is holding it up, in milliseconds. */
export const groupReviewMs = 5_000;

/** Shortest time between two equal warnings of a member, in milliseconds. */
export const workWarningIntervalMs = 10_000;

/** Default of `maxConsumers`. */
export const consumersMaxDefault = 1_024;

/**
 * The default of `maxConsumersPerPeer`. If it is too small, a node with many consumers of one
 * stream is refused. If it is too large, a single peer can multiply a producer's work.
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

/** How many refused consumers a producer remembers for diagnostics. */
export const refusedMax = 64;

/** How many consumers a producer reports for losing items. Only the most recent are kept, so that they bury no other problem. */
export const losingConsumersMax = 8;

/** For how many consumers a producer counts lost items separately. Each adds about 150 bytes to its diagnostics. */
export const lossAccountsMax = 64;

/**
 * The maximum number of concurrent attempts to subscribe, per consumer. A dial takes about 14 ms of
 * CPU time.
 */
export const attemptsMax = 16;

/**
 * The time between two measurements of the producers' load, in milliseconds. It varies by half at
 * random.
 */
export const loadIntervalMs = 20_000;

/** How many producers one consumer deals with. */
export const consumerLimits = {
  /** The most producers that it subscribes to. The others wait, and the node reports a problem. */
  producersMax: 1_024,
  /** With more producers, {@link loadIntervalMs} grows in proportion, so that measuring costs no more. */
  loadsPerInterval: 32,
} as const;

/**
 * How many producers a consumer remembers, including former producers. If a producer comes back,
 * its last position tells how many items were missed.
 */
export const rememberedMax = 4_096;

/**
 * The maximum number of inbound links that have not been answered yet. Further links are refused.
 * One peer may have half of them.
 */
export const pendingLinksMax = 2_048;

/** The default for the maximum number of items in a batch of `batches()`. */
export const batchItemsDefault = 1_024;

/** The limits of the item samples that a node shows in diagnostics. */
export const sampleLimits = {
  /** How many of the newest items are kept. */
  itemsMax: 32,
  /** The items sampled per second. People cannot read more. */
  itemsPerSecond: 20,
  /** The maximum length of an item's text, in characters. */
  textMax: 2_048,
  /** How many bytes of the encoded item are shown. */
  headBytes: 256,
  /** How long sampling continues after the last read, in milliseconds. */
  lapseMs: 10_000,
} as const;

/** The maximum number of earlier versions that a stream's definition can list. */
export const versionsMax = 64;

/**
 * How many filters a producer keeps evaluating after their consumers have disconnected, and for how
 * long. This lets a consumer that reconnects learn how many matching items it missed.
 */
export const lostFilters = { countMax: 16, keepMs: 60_000 } as const;

/**
 * How many stretches of items without a match a selection remembers. A consumer that continues from a position before
 * them cannot be told which of the items that it has missed it did not want.
 */
export const skippedStretchesMax = 256;

/**
 * How long a producer waits before it tells a consumer of the items that its filter has left out since the last match,
 * in milliseconds. If this is too short, a filter saves few messages. If it is too long, the consumer's position lags.
 */
export const skippedReportMs = 2_000;

/** Limits of a consumer's filter, so that a producer evaluates it quickly. */
export const filterLimits = {
  /** The maximum encoded size, in bytes. */
  bytesMax: 8 * 1024,
  /** The maximum number of fields and values. Each costs one comparison per item. */
  valuesMax: 256,
  depthMax: 8,
  /** The maximum number of fields in a path such as `venue.name`. */
  pathFieldsMax: 16,
  /** The maximum length of the filter's text in diagnostics, in characters. */
  textMax: 512,
} as const;

/**
 * A producer with a bandwidth limit may send this many milliseconds' worth of bytes at once. If
 * this is too small, it needs a timer for every few items. If it is too large, the rate is uneven
 * within a second.
 */
export const egressBurstMs = 50;
/**
 * The bytes that one consumer gets before it is the next consumer's turn, if they share a limit.
 * This is a few items, or part of a pack.
 */
export const egressChunkBytes = 16 * 1024;

/** How precise the age of an item is, in milliseconds. Items that are produced within this time share one record. */
export const ageStepMs = 100;

/** How often the gauges of ages are measured while items wait, in milliseconds. */
export const ageIntervalMs = 5_000;
