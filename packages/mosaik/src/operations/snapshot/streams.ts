import type { ConsumedStream, ProducedStream } from "@mosaik/streams/internal";
import { type Counter, counterOf, flowRate } from "./flow-rate.ts";
import type { ComparedReport } from "./rates.ts";
import { totalRate } from "./total-rate.ts";

/** A stream, as its producers and consumers report it. Rates are `undefined` until enough reports have arrived. */
export interface ObservedStream {
  readonly id: string;
  readonly name: string;
  /** The codec and version of its first producer, or of its first consumer if it has no producer. */
  readonly codec: string;
  readonly version: number;
  readonly producers: readonly ObservedProducer[];
  /** A node may have several consumers of a stream. */
  readonly consumers: readonly ObservedConsumer[];
  readonly subscriptions: readonly ObservedSubscription[];
  /** The subscriptions that only look. They are kept apart, so that they enter no total and cause no problem. */
  readonly passiveSubscriptions: readonly ObservedSubscription[];
  readonly refusals: readonly ObservedRefusal[];
}

/** A producer of a stream. */
export interface ObservedProducer extends ProducedStream {
  readonly peer: string;
  /** The rate at which it produces. An item counts once, however many consumers receive it. */
  readonly itemsPerSecond: number | undefined;
  readonly counter: Counter;
}

/** A consumer of a stream, as it reports itself. */
export interface ObservedConsumer extends ConsumedStream {
  readonly peer: string;
  /** Tells it from the other consumers on its node. */
  readonly id: string;
  /** The rate at which its program takes items, whether it is subscribed or not. */
  readonly readPerSecond: number | undefined;
  readonly counter: Counter;
}

type ReportedSubscription = Omit<ProducedStream["consumers"][string], "peer">;

/** A subscription, as its producer reports it. */
export interface ObservedSubscription extends ReportedSubscription {
  /** Tells it from the other subscriptions of its producer. */
  readonly id: string;
  readonly producer: string;
  readonly consumer: string;
  /** Tells its consumer from the others on the same node, if that node has reported it. */
  readonly consumerId: string | undefined;
  /** The lag policy that applies: the one that the consumer chose, or else the producer's. */
  readonly policy: string;
  /** The items that the consumer has skipped because it cannot read them. They are not in `dropped`, which shows lag. */
  readonly unreadable: number;
  /** The age of the oldest item of this producer that the consumer has not read, or 0 if it has read all. */
  readonly unreadAgeMs: number | undefined;
  /** How many items fit into the send queue. */
  readonly waitingMax: number;
  readonly itemsPerSecond: number | undefined;
  readonly counters: Readonly<Record<"items" | "bytes" | "dropped", Counter>>;
  /** True if it has lost items in the last few seconds. Its rate of losses takes longer to fall to zero. */
  readonly isDropping: boolean;
}

/** A subscription that was refused. */
export interface ObservedRefusal {
  readonly producer: string;
  readonly consumer: string;
  /** Tells the consumer from the others on its node. A producer does not know it. */
  readonly consumerId?: string;
  readonly reason: string;
  /** The side that reports it. */
  readonly by: "producer" | "consumer";
}

type NodeWithStreams = Pick<ComparedReport, "peer" | "streams" | "earlier">;

/** The streams that nodes report, sorted by name. */
export function streamsOf(nodes: readonly NodeWithStreams[]): ObservedStream[] {
  const streams = new Map<string, StreamDraft>();
  const draftOf = (reported: ProducedStream | ConsumedStream): StreamDraft => {
    const draft = streams.get(reported.stream) ?? emptyDraft(reported);
    streams.set(draft.id, draft);
    return draft;
  };
  const byPeer = new Map(nodes.map((node) => [node.peer, node]));
  for (const node of nodes) {
    for (const produced of Object.values(node.streams?.produced ?? {})) {
      addProducer(draftOf(produced), node, produced, byPeer);
    }
  }
  for (const node of nodes) {
    for (const [id, consumed] of Object.entries(node.streams?.consumed ?? {})) {
      if (!consumed.passive) addConsumer(draftOf(consumed), node, id, consumed);
    }
  }
  return [...streams.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The rate at which some subscriptions together are sent items or bytes. */
export function sentPerSecond(
  subscriptions: readonly ObservedSubscription[],
  unit: "items" | "bytes",
): number | undefined {
  const rateOf = (name: typeof unit) => totalRate(subscriptions.map((one) => one.counters[name]));
  const items = rateOf("items");
  // The many bytes of a lone item tell no rate either.
  return items === undefined || unit === "items" ? items : rateOf(unit);
}

/**
 * The counters of what some consumers read. Their own counts outlast their subscriptions. The producers speak for
 * consumers that cannot be inspected.
 */
export function readCountersOf(
  consumers: readonly ObservedConsumer[],
  subscriptions: readonly ObservedSubscription[],
): Counter[] {
  return consumers.some(({ readPerSecond }) => readPerSecond !== undefined)
    ? consumers.map(({ counter }) => counter)
    : subscriptions.map(({ counters }) => counters.items);
}

/** The largest number of items that wait at one producer for one consumer or consumer group. */
export function longestQueueOf({ producers, subscriptions }: ObservedStream): number {
  const queues = [...subscriptions, ...producers.flatMap(({ groups = [] }) => groups)];
  return Math.max(0, ...queues.map(({ waitingItems }) => waitingItems));
}

/**
 * The age of the oldest item that a consumer has not read, or `undefined` if that is unknown.
 *
 * @param arrivedAgesMs - the ages in the consumer's buffer, if it has reported them. Without them, the items that still
 * wait at its producers show only that it is at least so far behind.
 */
export function unreadAgeOf(
  arrivedAgesMs: readonly number[] | undefined,
  subscriptions: readonly Pick<ReportedSubscription, "unsentAgeMs">[],
): number | undefined {
  const unsentAgesMs = subscriptions.map(({ unsentAgeMs = 0 }) => unsentAgeMs);
  const ageMs = Math.max(0, ...(arrivedAgesMs ?? []), ...unsentAgesMs);
  return arrivedAgesMs === undefined && ageMs === 0 ? undefined : ageMs;
}

interface StreamDraft extends ObservedStream {
  readonly producers: ObservedProducer[];
  readonly consumers: ObservedConsumer[];
  readonly subscriptions: ObservedSubscription[];
  readonly passiveSubscriptions: ObservedSubscription[];
  readonly refusals: ObservedRefusal[];
}

function emptyDraft({
  stream: id,
  name,
  codec,
  version,
}: ProducedStream | ConsumedStream): StreamDraft {
  return {
    id,
    name,
    codec,
    version,
    producers: [],
    consumers: [],
    subscriptions: [],
    passiveSubscriptions: [],
    refusals: [],
  };
}

function addProducer(
  stream: StreamDraft,
  { peer, earlier }: NodeWithStreams,
  produced: ProducedStream,
  byPeer: ReadonlyMap<string, NodeWithStreams>,
): void {
  const sameIn = ({ produced: all }: NonNullable<ComparedReport["streams"]>) => {
    const then = all[produced.stream];
    // A producer that has restarted counts from zero again.
    return then?.incarnation === produced.incarnation ? then : undefined;
  };
  const past = earlier?.streams;
  const counter = counterOf(produced.sequence, past, (then) => sameIn(then)?.sequence);
  stream.producers.push({ ...produced, peer, itemsPerSecond: flowRate(counter), counter });
  for (const [id, { peer: consumer, ...reported }] of Object.entries(produced.consumers)) {
    const isHeldUp = reported.waitingItems > 0;
    const count = (name: "items" | "bytes" | "dropped"): Counter =>
      counterOf(reported[name], past, (then) => sameIn(then)?.consumers[id]?.[name], isHeldUp);
    const counters = { items: count("items"), bytes: count("bytes"), dropped: count("dropped") };
    const was = past && sameIn(past.value)?.consumers[id];
    const [consumerId, consumed] =
      Object.entries(byPeer.get(consumer)?.streams?.consumed ?? {}).find(
        ([, one]) => one.stream === stream.id && one.producers[peer]?.subscription === id,
      ) ?? [];
    const subscriptions = reported.passive ? stream.passiveSubscriptions : stream.subscriptions;
    subscriptions.push({
      ...reported,
      id,
      producer: peer,
      consumer,
      consumerId,
      policy: reported.lag ?? produced.lag.policy,
      unreadable: consumed?.producers[peer]?.unreadable ?? 0,
      unreadAgeMs: unreadAgeOf(consumed?.unreadAgesMs && [consumed.unreadAgesMs[peer] ?? 0], [
        reported,
      ]),
      waitingMax: queueCapacity(produced.lag, reported),
      itemsPerSecond: flowRate(counters.items),
      counters,
      isDropping: was !== undefined && reported.dropped > was.dropped,
    });
  }
  for (const [consumer, { reason }] of Object.entries(produced.refused)) {
    stream.refusals.push({ producer: peer, consumer, reason, by: "producer" });
  }
}

function addConsumer(
  stream: StreamDraft,
  { peer, earlier }: NodeWithStreams,
  consumerId: string,
  consumed: ConsumedStream,
): void {
  const isHeldUp = Object.values(consumed.refusals).includes("too-slow");
  const counter = counterOf(
    consumed.taken,
    earlier?.streams,
    (past) => {
      const then = past.consumed[consumerId];
      const isSame = then?.stream === consumed.stream && then.key === consumed.key;
      return isSame ? then.taken : undefined;
    },
    isHeldUp,
  );
  stream.consumers.push({
    ...consumed,
    peer,
    id: consumerId,
    readPerSecond: flowRate(counter),
    counter,
  });
  for (const [producer, reason] of Object.entries(consumed.refusals)) {
    stream.refusals.push({ producer, consumer: peer, consumerId, reason, by: "consumer" });
  }
}

/**
 * Estimates how many items fit into a send queue, assuming that they are as large as the items
 * already in it.
 */
function queueCapacity(
  { maxItems, maxBytes }: ProducedStream["lag"],
  { waitingItems, waitingBytes }: ReportedSubscription,
): number {
  return Math.min(maxItems, Math.ceil((maxBytes * waitingItems) / waitingBytes) || maxItems);
}
