import { type ObservedStream, sumOf } from "mosaik/internal";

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
  /** Items of the current subscriptions that the lag policy dropped, or that a consumer could not read. */
  readonly dropped: number;
  /** Largest number of items that wait for one consumer. */
  readonly waitingItems: number;
}

/** Sums up the figures of a stream. */
export function streamRow(stream: ObservedStream): StreamRow {
  const { id, name, codec, version, producers, consumers, subscriptions } = stream;
  return {
    name,
    stream: id,
    codec,
    version,
    producers: producers.length,
    consumers: consumers.length,
    itemsPerSecond: Math.round(sumOf(producers.map((one) => one.itemsPerSecond)) ?? 0),
    bytesPerSecond: Math.round(sumOf(subscriptions.map((one) => one.bytesPerSecond)) ?? 0),
    dropped: subscriptions.reduce((sum, { dropped, unreadable }) => sum + dropped + unreadable, 0),
    waitingItems: Math.max(0, ...subscriptions.map(({ waitingItems }) => waitingItems)),
  };
}
