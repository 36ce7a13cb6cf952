import { longestQueueOf, type ObservedStream, sumOf } from "mosaik/internal";

/** A stream of the network. */
export interface StreamRow {
  readonly [name: string]: unknown;
  readonly name: string;
  readonly stream: string;
  readonly codec: string;
  readonly version: number;
  readonly producers: number;
  readonly consumers: number;
  /** Rate of all producers between two samples. */
  readonly itemsPerSecond: number;
  /** Rate of all subscriptions that are in both samples. */
  readonly bytesPerSecond: number;
  /** Items of the current subscriptions and consumer groups that a producer dropped, or that a consumer could not read. */
  readonly dropped: number;
  /** Largest number of items that wait for one consumer or consumer group. */
  readonly waitingItems: number;
  /** Calls of `trySend()` that did not send their item. */
  readonly refusedSends: number;
}

/** Sums up the figures of a stream. */
export function streamRow(stream: ObservedStream): StreamRow {
  const { id, name, codec, version, producers, consumers, subscriptions } = stream;
  const losses = [
    ...subscriptions.map(({ dropped, unreadable }) => dropped + unreadable),
    ...producers.flatMap(({ groups = [] }) => groups.map(({ lost }) => lost)),
  ];
  return {
    name,
    stream: id,
    codec,
    version,
    producers: producers.length,
    consumers: consumers.length,
    itemsPerSecond: Math.round(sumOf(producers.map((one) => one.itemsPerSecond)) ?? 0),
    bytesPerSecond: Math.round(sumOf(subscriptions.map((one) => one.bytesPerSecond)) ?? 0),
    dropped: losses.reduce((sum, items) => sum + items, 0),
    waitingItems: longestQueueOf(stream),
    refusedSends: producers.reduce((sum, { refusedSends }) => sum + refusedSends, 0),
  };
}
