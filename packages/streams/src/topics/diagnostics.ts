import { defineMetric } from "@mosaik/primitives";
import { defineSection } from "@mosaik/transport";
import * as v from "valibot";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const identity = { name: text, kind: v.picklist(["topic", "presence"]) };

const published = v.object({
  ...identity,
  /** The messages that this node has published. */
  published: count,
  /** How often a message was dropped because the queue for a subscribing node was full. */
  dropped: count,
  /** The subscribing nodes by peer. A slow node is not waited for. */
  subscribers: v.record(
    text,
    v.object({ patterns: count, queuedBytes: count, isSlow: v.boolean() }),
  ),
});

const subscribed = v.object({
  ...identity,
  subscriptions: count,
  /** The distinct patterns of these subscriptions. */
  patterns: count,
  /** The messages that other nodes have sent. */
  received: count,
  /** The publishing nodes by peer. `lagging`: linked, but it has not confirmed the latest patterns in time. */
  publishers: v.record(text, v.picklist(["linked", "lagging", "unlinked", "not-allowed"])),
});

/** A topic to which a node publishes, as {@link TopicsSection} reports it. */
export type PublishedTopic = v.InferOutput<typeof published>;
/** A topic to which a node subscribes, as {@link TopicsSection} reports it. */
export type SubscribedTopic = v.InferOutput<typeof subscribed>;

/** The topics that a node uses, by id. It has no subjects and no values, because those may name users. */
export const TopicsSection = defineSection("topics", {
  version: 1,
  value: v.object({ published: v.record(text, published), subscribed: v.record(text, subscribed) }),
});

/** The metrics of the topics service. */
export const topicsMetrics = {
  published: defineMetric("mosaik_topic_published_total", {
    kind: "counter",
    help: "Messages that this node has published.",
    unit: "messages",
    label: "topic",
  }),
  received: defineMetric("mosaik_topic_received_total", {
    kind: "counter",
    help: "Messages that this node has received from other nodes.",
    unit: "messages",
    label: "topic",
  }),
  dropped: defineMetric("mosaik_topic_dropped_total", {
    kind: "counter",
    help: "Messages that this node did not send to a subscribing node, because the queue for that node was full.",
    unit: "messages",
    label: "topic",
  }),
  missed: defineMetric("mosaik_topic_missed_total", {
    kind: "counter",
    help: "Messages that subscriptions of this node have missed, by reason. A loss of unknown size counts as one.",
    unit: "messages",
    label: "reason",
  }),
  subscriptions: defineMetric("mosaik_topic_subscriptions", {
    kind: "gauge",
    help: "Open subscriptions of this node.",
    unit: "subscriptions",
    label: "topic",
  }),
} as const;
