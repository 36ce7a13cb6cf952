import { type ConsumedStream, type ProducedStream, StreamsSection } from "@mosaik/streams";
import { queueCapacity } from "mosaik/internal";
import { earlierOf, type Peer, perSecond, type Snapshot, sectionOf } from "./snapshot.ts";

/** A subscription as reported by the producer, with its rates. */
export interface Subscription {
  readonly producer: string;
  readonly consumer: string;
  readonly items: number;
  readonly bytes: number;
  /** Items that the producer dropped for this consumer. */
  readonly dropped: number;
  readonly waitingItems: number;
  /** Limit of the send queue, in items like those that wait. */
  readonly waitingMax: number;
  readonly uptimeMs: number;
  /** `undefined` until two reports have arrived. */
  readonly itemsPerSecond: number | undefined;
  readonly bytesPerSecond: number | undefined;
  readonly droppedPerSecond: number | undefined;
  /** The filter, the lag policy and the consumer group that the consumer chose. */
  readonly filter?: string | undefined;
  readonly lag?: string | undefined;
  readonly group: string | undefined;
  /** Items that the filter left out. */
  readonly filtered?: number | undefined;
}

/** Consumers that share a stream, as its producers report them. */
export interface ConsumerGroup {
  readonly name: string;
  /** Items that are at each member, which has not acknowledged them, by peer. */
  readonly members: ReadonlyMap<string, number>;
  /** Items that wait for a member. */
  readonly waitingItems: number;
  readonly waitingBytes: number;
}

/** A refused subscription. */
export interface Refusal {
  readonly producer: string;
  readonly consumer: string;
  readonly reason: string;
  /** The side that reports it. */
  readonly by: "producer" | "consumer";
}

/** A stream, as reported by inspected nodes. */
export interface Stream {
  readonly id: string;
  readonly name: string;
  readonly codec: string;
  readonly producers: ReadonlyMap<string, ProducedStream>;
  readonly consumers: ReadonlyMap<string, ConsumedStream>;
  readonly subscriptions: readonly Subscription[];
  readonly refusals: readonly Refusal[];
}

type Draft = {
  id: string;
  name: string;
  codec: string;
  producers: Map<string, ProducedStream>;
  consumers: Map<string, ConsumedStream>;
  subscriptions: Subscription[];
  refusals: Refusal[];
};

/** The streams of the network, sorted by name. */
export function streamsOf(snapshot: Snapshot): Stream[] {
  const found = new Map<string, Draft>();
  const draft = (reported: ProducedStream | ConsumedStream): Draft => {
    const known = found.get(reported.stream);
    if (known !== undefined) return known;
    const { stream: id, name, codec } = reported;
    const maps = { producers: new Map(), consumers: new Map(), subscriptions: [], refusals: [] };
    const fresh: Draft = { id, name, codec, ...maps };
    found.set(id, fresh);
    return fresh;
  };
  for (const peer of snapshot.peers.values()) {
    const reported = sectionOf(peer, StreamsSection);
    if (reported === undefined) continue;
    for (const produced of Object.values(reported.produced))
      addProduced(draft(produced), peer, produced);
    for (const consumed of Object.values(reported.consumed))
      addConsumed(draft(consumed), peer, consumed);
  }
  for (const { subscriptions } of found.values())
    subscriptions.sort((a, b) => trouble(b) - trouble(a));
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
}

/** Subscriptions that lose items come first, then those with a queue that is more than half full. */
function trouble({ droppedPerSecond = 0, waitingItems, waitingMax }: Subscription): number {
  return droppedPerSecond > 0 ? 2 : waitingMax > 0 && waitingItems >= waitingMax / 2 ? 1 : 0;
}

/** The consumer groups of a stream, sorted by name. */
export function consumerGroupsOf({ producers }: Pick<Stream, "producers">): ConsumerGroup[] {
  const found = new Map<string, ConsumerGroup>();
  for (const { groups = [] } of producers.values()) {
    for (const { name, members, waitingItems, waitingBytes } of groups) {
      const known = found.get(name) ?? {
        name,
        members: new Map(),
        waitingItems: 0,
        waitingBytes: 0,
      };
      const sums = new Map(known.members);
      for (const [peer, items] of Object.entries(members)) {
        sums.set(peer, (sums.get(peer) ?? 0) + items);
      }
      found.set(name, {
        name,
        members: sums,
        waitingItems: known.waitingItems + waitingItems,
        waitingBytes: known.waitingBytes + waitingBytes,
      });
    }
  }
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Items that producers dropped in the last hour, also for consumers that have left. */
export function lostOf({ producers }: Pick<Stream, "producers">): number {
  return [...producers.values()].reduce((sum, { lost }) => sum + lost.lastHour, 0);
}

function addProduced(stream: Draft, peer: Peer, produced: ProducedStream): void {
  stream.producers.set(peer.id, produced);
  const earlier = earlierOf(peer, StreamsSection);
  const before = Object.values(earlier?.value.produced ?? {}).find(
    ({ stream: id, incarnation }) => id === produced.stream && incarnation === produced.incarnation,
  );
  const groups = produced.groups ?? [];
  for (const [consumer, figures] of Object.entries(produced.consumers)) {
    const was = before?.consumers[consumer];
    stream.subscriptions.push({
      producer: peer.id,
      consumer,
      ...figures,
      group: groups.find(({ members }) => Object.hasOwn(members, consumer))?.name,
      waitingMax: queueCapacity(produced.lag, figures),
      itemsPerSecond: perSecond(figures.items, was?.items, earlier?.elapsedMs),
      bytesPerSecond: perSecond(figures.bytes, was?.bytes, earlier?.elapsedMs),
      droppedPerSecond: perSecond(figures.dropped, was?.dropped, earlier?.elapsedMs),
    });
  }
  for (const [consumer, { reason }] of Object.entries(produced.refused)) {
    stream.refusals.push({ producer: peer.id, consumer, reason, by: "producer" });
  }
}

function addConsumed(stream: Draft, peer: Peer, consumed: ConsumedStream): void {
  stream.consumers.set(peer.id, consumed);
  for (const [producer, reason] of Object.entries(consumed.refusals)) {
    stream.refusals.push({ producer, consumer: peer.id, reason, by: "consumer" });
  }
}

/** The sum of the known rates, or `undefined` if there are none. */
export function sumOf(rates: readonly (number | undefined)[]): number | undefined {
  const known = rates.filter((rate) => rate !== undefined);
  return known.length === 0 ? undefined : known.reduce((sum, rate) => sum + rate, 0);
}
