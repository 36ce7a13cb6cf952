import type { ProblemPages } from "./page.ts";

/** The problems of streams and topics. */
export const streamPages: ProblemPages = {
  "stream.no-producer": {
    text: [
      "Consumers wait for it, so start a node that produces it. It is an error if a producer has disappeared. Otherwise it is a warning, because some streams are produced rarely.",
    ],
  },
  "stream.refused": {
    text: ["Every producer refuses it: compare its tags and keys with what they accept."],
  },
  "stream.format-differs": {
    text: ["Define the stream with the same codec, version and schema on both."],
    see: ["Schemas"],
  },
  "stream.incompatible": {
    text: ["Use the same codec and version on both nodes."],
    see: ["Schemas"],
  },
  "schema.mismatch": {
    text: [
      "**Data loss:** a consumer of the stream or a subscriber of the topic skips values that do not fit its schema. Its log has the error. The problem ends five minutes after the last such value. Use compatible schemas on all nodes.",
    ],
    see: ["Schemas"],
  },
  "stream.too-many-consumers": {
    text: [
      "A producer refuses a consumer because of its limit for one node. Close or share consumers, use smaller filters, or increase `maxConsumersPerPeer`.",
    ],
  },
  "stream.slow-consumer": {
    text: [
      "If it sends to a next stage, look at that stage first. Otherwise share the work with `streams.work()`, or let it skip items. A second `consume()` loop does not help, because it gets every item too.",
      "If it has stopped reading, it is frozen, cut off or blocked. Read its log, or restart it.",
    ],
    see: ["Streams"],
  },
  "stream.consumer-losing": {
    text: [
      '**Data loss:** a producer has disconnected its consumer for lag, and the evidence says how many items it has lost. If it sends to a next stage, look at that stage first. Otherwise share the work with `streams.work()`, let it skip items, or use the lag policy `"wait"`.',
      "The problem ends five minutes after the last loss. A producer names the eight most recent nodes.",
    ],
    see: ["Lost items of streams"],
  },
  "stream.items-missed": {
    text: [
      "**Data loss:** a consumer was away for too long or too slow, and its program reads no gaps. Its log has the count. Handle gaps with `deliveries()`, let the producer keep more with `lag` or `recent`, or use an event log. The problem ends five minutes after the last loss.",
    ],
    see: ["Lost items of streams"],
  },
  "stream.keys-lost": {
    text: [
      "It reads with `latestBy`, and more keys wait than its queue holds: increase `lag.maxItems` or `lag.maxBytes` of the producer.",
    ],
  },
  "stream.no-worker": {
    text: [
      "Its items have had no worker for 30 seconds. Start a worker. If one is running, check its group against `requiredGroups` and `allow.work` of the producer.",
    ],
  },
  "stream.group-losing": {
    text: [
      "**Data loss:** its workers were too slow or away, and the producer did not wait. If they send to a next stage, look at that stage first. Otherwise add workers, or name the group in `requiredGroups`. The problem ends five minutes after the last loss.",
    ],
    see: ["Lost items of streams"],
  },
  "stream.member-stuck": {
    text: [
      "A handler hangs, or waits long after a `RetryLaterError`. If it sends to a next stage, look at that stage first, because it may only be waiting. Otherwise give the handler a time limit.",
    ],
    see: ["Workers and pipelines"],
  },
  "stream.item-failing": {
    text: [
      "A handler keeps throwing, or workers keep crashing or blocking while they have the item. Read the logs of the producer and the workers, and fix the cause, catch the error, or set the item aside as a dead letter. If the evidence counts `losses` of workers, look for an item or a batch that takes too much memory or time.",
    ],
    see: ["Workers and pipelines"],
  },
  "stream.unreadable": {
    text: [
      "The workers cannot read the item. Start a worker with the producer's definition of the stream.",
    ],
    see: ["Schemas"],
  },
};
