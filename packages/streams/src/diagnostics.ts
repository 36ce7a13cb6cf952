import { defineMetric } from "@mosaik/primitives";
import { defineAction, defineSection } from "@mosaik/transport";
import * as v from "valibot";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const figures = {
  items: count,
  bytes: count,
  dropped: count,
  /** Items that the consumer's filter left out. */
  filtered: count,
  uptimeMs: v.number(),
};
/** What a consumer chose. */
const choices = {
  filter: v.optional(text),
  lag: v.optional(text),
  /** True if the consumer only looks. What it misses is no loss. */
  passive: v.optional(v.boolean()),
};
const losses = v.object({ total: count, lastHour: count });
const identity = {
  name: text,
  stream: text,
  codec: text,
  version: count,
  /** True if the content of items is hidden from diagnostics. */
  sensitive: v.boolean(),
  /** True while the online condition is met. */
  online: v.boolean(),
};

const produced = v.object({
  ...identity,
  /** Id of this run of the producer, and the number of items that it has sent. */
  incarnation: text,
  sequence: count,
  /** The items per second in the last few seconds. */
  recentPerSecond: v.pipe(v.number(), v.finite(), v.minValue(0)),
  lag: v.object({ policy: text, maxItems: count, maxBytes: count }),
  /** The bandwidth limits, in total and for each consumer. */
  egress: v.optional(
    v.object({
      bytesPerSecond: v.optional(count),
      bytesPerSecondEach: v.optional(count),
    }),
  ),
  /**
   * The subscriptions by a number that is unique in this run, because a peer may have several. The
   * `waiting…` fields describe each consumer's send queue.
   */
  consumers: v.record(
    text,
    v.object({
      peer: text,
      /** The `key` of the consumer, unless it is a member of a group. */
      consumerKey: v.optional(text),
      ...figures,
      ...choices,
      waitingItems: count,
      waitingBytes: count,
      /** The age of the oldest item that has not been sent to the consumer. Missing for a member of a group. */
      unsentAgeMs: v.optional(count),
      /** The consumer's consumer group, and how many items the consumer has not acknowledged. */
      group: v.optional(text),
      unacknowledged: v.optional(count),
    }),
  ),
  /**
   * The items dropped for slow consumers and groups, including those that have left: in total, and
   * in the last hour.
   */
  lost: losses,
  /**
   * The part of `lost` that belongs to each of the most recent consumers outside groups. `untold` is the part of it that
   * the consumer will hear of when it subscribes again.
   */
  losses: v.array(v.object({ peer: text, consumerKey: text, ...losses.entries, untold: count })),
  /** The calls of `trySend()` that did not send their item. */
  refusedSends: count,
  /** The most recently refused consumers by peer, and the reasons. */
  refused: v.record(text, v.object({ at: v.number(), reason: text })),
  /**
   * The consumer groups. This is a list because peers choose the names, and some names, such as
   * `constructor`, cannot be keys. `members` holds the number of unacknowledged items of all
   * members on a node, by peer.
   */
  groups: v.optional(
    v.array(
      v.object({
        name: text,
        /** True if it is one of the producer's `requiredGroups`. */
        required: v.boolean(),
        /** The items that the producer has dropped from the group's queue. */
        lost: count,
        lostLastHour: count,
        /** The items that its workers have passed to `onDeadLetter`. Default: 0. */
        deadLetters: v.optional(count),
        waitingItems: count,
        waitingBytes: count,
        unacknowledged: count,
        /** The age of the oldest item that the group has not finished. */
        unfinishedAgeMs: count,
        members: v.record(text, count),
      }),
    ),
  ),
});

const consumed = v.object({
  ...identity,
  ...choices,
  /**
   * The totals over all producers, including former producers. `gaps` counts the items that are
   * known to be lost.
   */
  items: count,
  bytes: count,
  gaps: count,
  filtered: count,
  /** Identifies the consumer to its producers. */
  key: text,
  /** The part of `items` that the program has taken. */
  taken: count,
  /**
   * The age of the oldest item that has arrived and is unread, for each producer that has such items. It includes the
   * time that the item has waited at its producer. Missing for a member of a group.
   */
  unreadAgesMs: v.optional(v.record(text, count)),
  gapsLastHour: count,
  /** The part of `gaps` that belongs to each producer that the consumer remembers, unless it is 0. */
  gapsFrom: v.record(text, count),
  /** The part of `gaps` that has arrived, but does not fit the schema. No producer knows of these items. */
  unreadable: losses,
  /** The consumer group that it is a member of. */
  group: v.optional(text),
  /** Subscriptions by peer. `offline` marks a producer that does not count towards `best`. */
  producers: v.record(
    text,
    v.object({
      ...figures,
      /** Its key in the producer's `consumers`. */
      subscription: v.optional(text),
      unreadable: count,
      offline: v.optional(v.boolean()),
    }),
  ),
  /** The producers in the catalog that it is not subscribed to, by peer, each with the reason. */
  refusals: v.record(text, text),
});

/** A producer as {@link StreamsSection} reports it. */
export type ProducedStream = v.InferOutput<typeof produced>;
/** A consumer as {@link StreamsSection} reports it. */
export type ConsumedStream = v.InferOutput<typeof consumed>;

/**
 * The diagnostics section that lists a node's producers by stream id, and its consumers by a number
 * that is unique on the node.
 */
export const StreamsSection = defineSection("streams", {
  version: 1,
  value: v.object({ produced: v.record(text, produced), consumed: v.record(text, consumed) }),
});

const bytes = v.custom<Uint8Array>((it) => it instanceof Uint8Array);

const sampled = v.object({
  /** When the node handled the item, in Unix milliseconds. */
  at: v.number(),
  /** The peer that sent the item. Missing if this node sent it. */
  producer: v.optional(text),
  sequence: count,
  /** The encoded size, in bytes. */
  bytes: count,
  /**
   * The content as JSON, truncated. Missing if the stream is sensitive or the node cannot decode
   * the item.
   */
  text: v.optional(v.string()),
  /** First encoded bytes. Missing if the stream is sensitive. */
  head: v.optional(bytes),
});

/** An item as {@link StreamSampleSection} reports it. */
export type SampledItem = v.InferOutput<typeof sampled>;

/**
 * The diagnostics section with samples of the newest items of a stream that the node produces or
 * consumes. The samples are numbered in order. Sampling starts when the section is first read, and
 * stops ten seconds after the last read.
 */
export const StreamSampleSection = defineSection("streams.sample", {
  version: 1,
  isContent: true,
  value: v.object({
    sensitive: v.boolean(),
    /** The number of items since sampling started. */
    seen: count,
    items: v.record(text, sampled),
  }),
  query: v.object({ stream: text }),
});

/**
 * The diagnostics action that sends an item to a stream that the node produces. The item is either
 * JSON or encoded with the stream's codec, and must match the stream's schema.
 */
export const PublishAction = defineAction("streams.publish", {
  version: 1,
  input: v.object({
    stream: text,
    item: v.union([v.object({ json: v.string() }), v.object({ encoded: bytes })]),
  }),
  output: v.object({ outcome: v.picklist(["sent", "full", "offline", "closed"]) }),
});

/** The metrics of the streams service. */
export const streamsMetrics = {
  itemsProduced: defineMetric("mosaik_stream_items_produced_total", {
    kind: "counter",
    help: "Items produced. An item counts once, whatever the number of consumers.",
    unit: "items",
    label: "stream",
  }),
  bytesProduced: defineMetric("mosaik_stream_produced_bytes_total", {
    kind: "counter",
    help: "Encoded bytes of the items produced while there was a consumer.",
    unit: "bytes",
    label: "stream",
  }),
  itemsConsumed: defineMetric("mosaik_stream_items_consumed_total", {
    kind: "counter",
    help: "Items received.",
    unit: "items",
    label: "stream",
  }),
  bytesConsumed: defineMetric("mosaik_stream_consumed_bytes_total", {
    kind: "counter",
    help: "Encoded bytes of the items received.",
    unit: "bytes",
    label: "stream",
  }),
  itemsMissed: defineMetric("mosaik_stream_items_missed_total", {
    kind: "counter",
    help: "Items known to be lost: dropped by the producer, or impossible to decode.",
    unit: "items",
    label: "stream",
  }),
  unreadAge: defineMetric("mosaik_stream_unread_age_seconds", {
    kind: "gauge",
    help: "Time since the oldest item was produced that has reached a consumer on this node and is unread, measured every five seconds.",
    unit: "seconds",
    label: "stream",
  }),
  waitingAge: defineMetric("mosaik_stream_waiting_age_seconds", {
    kind: "gauge",
    help: "Age of the oldest item that this producer has not sent to a consumer, or that a consumer group has not finished, measured every five seconds.",
    unit: "seconds",
    label: "stream",
  }),
  consumers: defineMetric("mosaik_stream_consumers", {
    kind: "gauge",
    help: "Consumers subscribed to this node.",
    unit: "subscriptions",
    label: "stream",
  }),
  producers: defineMetric("mosaik_stream_producers", {
    kind: "gauge",
    help: "Producers that this node is subscribed to, summed over its consumers.",
    unit: "subscriptions",
    label: "stream",
  }),
  itemsReturned: defineMetric("mosaik_stream_items_returned_total", {
    kind: "counter",
    help: "Items that a member of a consumer group did not acknowledge, and that went to others.",
    unit: "items",
    label: "stream",
  }),
  itemsUnacknowledged: defineMetric("mosaik_stream_items_unacknowledged", {
    kind: "gauge",
    help: "Items at members of consumer groups that they have not acknowledged.",
    unit: "items",
    label: "stream",
  }),
  groupWaiting: defineMetric("mosaik_stream_group_items_waiting", {
    kind: "gauge",
    help: "Items that wait at this producer for a worker of the consumer group STREAM#GROUP, measured every five seconds.",
    unit: "items",
    label: "group",
  }),
  groupLost: defineMetric("mosaik_stream_group_items_lost_total", {
    kind: "counter",
    help: "Items that this producer has dropped before the consumer group STREAM#GROUP had handled them.",
    unit: "items",
    label: "group",
  }),
  groupDeadLetters: defineMetric("mosaik_stream_group_dead_letters_total", {
    kind: "counter",
    help: "Items of this producer that workers of the consumer group STREAM#GROUP have passed to onDeadLetter.",
    unit: "items",
    label: "group",
  }),
  groupNotBegun: defineMetric("mosaik_stream_group_items_not_begun_total", {
    kind: "counter",
    help: "Items of this producer that workers of the consumer group STREAM#GROUP have given back unbegun, because they had waited too long or the worker was closing. Each is sent again.",
    unit: "items",
    label: "group",
  }),
  sendsRefused: defineMetric("mosaik_stream_sends_refused_total", {
    kind: "counter",
    help: "Calls of trySend() that did not send their item.",
    unit: "calls",
    label: "stream",
  }),
  refusals: defineMetric("mosaik_stream_refusals_total", {
    kind: "counter",
    help: "Refused consumers, by reason.",
    unit: "consumers",
    label: "reason",
  }),
  tooSlow: defineMetric("mosaik_stream_too_slow_total", {
    kind: "counter",
    help: "Consumers disconnected because they fell too far behind.",
    unit: "consumers",
    label: "stream",
  }),
} as const;
