import {
  longestQueueOf,
  lossesOf,
  type ObservedStream,
  type ObservedSubscription,
  sentPerSecond,
  sumOf,
} from "mosaik/internal";

/** A stream of the network. */
export interface StreamRow {
  readonly [name: string]: unknown;
  readonly name: string;
  readonly stream: string;
  readonly codec: string;
  readonly version: number;
  readonly producers: number;
  readonly consumers: number;
  /** Rate of all producers in the last few seconds. */
  readonly itemsPerSecond: number;
  /** Rate of all subscriptions. */
  readonly bytesPerSecond: number;
  /** Items that consumers and consumer groups have lost. */
  readonly dropped: number;
  /** Largest number of items that wait for one consumer or consumer group. */
  readonly waitingItems: number;
  /** Calls of `trySend()` that did not send their item. */
  readonly refusedSends: number;
}

/** Sums up the figures of a stream. */
export function streamRow(stream: ObservedStream): StreamRow {
  const { id, name, codec, version, producers, consumers } = stream;
  return {
    name,
    stream: id,
    codec,
    version,
    producers: producers.length,
    consumers: consumers.length,
    itemsPerSecond: Math.round(sumOf(producers.map((one) => one.recentPerSecond)) ?? 0),
    bytesPerSecond: Math.round(byteRateOf(stream)),
    dropped: lossesOf(stream).total,
    waitingItems: longestQueueOf(stream),
    refusedSends: producers.reduce((sum, { refusedSends }) => sum + refusedSends, 0),
  };
}

/** Below this many items per second, too few items fall between two samples to tell a rate. */
const sampledRateMin = 20;

/** The bytes per second of all subscriptions. */
function byteRateOf(stream: ObservedStream): number {
  const estimates = stream.subscriptions.map((one) => slowByteRateOf(one, stream));
  const sampled = stream.subscriptions.filter((_, at) => estimates[at] === undefined);
  return sumOf([...estimates, sentPerSecond(sampled, "bytes")]) ?? 0;
}

/** The bytes per second of a subscription to a slow producer. They follow from its rate and the bytes that an item has cost. */
function slowByteRateOf(
  { id, producer, group, bytes }: ObservedSubscription,
  { producers, subscriptions }: ObservedStream,
): number | undefined {
  const rate = producers.find(({ peer }) => peer === producer)?.recentPerSecond;
  if (rate === undefined || rate >= sampledRateMin) return undefined;
  // The members of a consumer group share the items.
  const sharing = subscriptions.filter(
    (one) =>
      one.producer === producer && (group === undefined ? one.id === id : one.group === group),
  );
  const offered = sharing.reduce((sum, { items, filtered }) => sum + items + filtered, 0);
  return offered === 0 ? 0 : (rate * bytes) / offered;
}
