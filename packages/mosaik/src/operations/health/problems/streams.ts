import { explainNoSubscription } from "../../connectivity.ts";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../../snapshot/observed-node.ts";
import { queueCapacity } from "../../snapshot/streams.ts";
import { countOf, type FoundProblem, found, listOf } from "../problem.ts";

/** A consumer is too slow if its send queue is at least this full. */
const fullShare = 0.8;
/**
 * The same limit for the `disconnect` policy, whose producers start waiting when a queue is half
 * full.
 */
const waitingShare = 0.5;

/** Time that new consumers and producers need to find each other, ms. */
const meetingMs = 2_000;

interface ConsumedStream {
  readonly id: string;
  readonly name: string;
  readonly consumers: readonly ObservedNode[];
}

/** The problems of streams: missing producers, refusals, and consumers that are too slow. */
export function streamProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  const streams = consumedStreams(snapshot).flatMap((stream) => {
    const producers = snapshot.producers.get(stream.id) ?? [];
    if (producers.length === 0) return [withoutProducer(snapshot, stream)];
    const different = incompatible(snapshot, stream);
    return different === undefined ? refusedByAll(snapshot, stream, producers) : [different];
  });
  return [...streams, ...slowConsumers(snapshot)];
}

function consumedStreams({ nodes }: NetworkSnapshot): ConsumedStream[] {
  const streams = new Map<string, { id: string; name: string; consumers: Set<ObservedNode> }>();
  for (const node of nodes) {
    for (const { stream: id, name } of Object.values(node.streams?.consumed ?? {})) {
      const known = streams.get(id) ?? { id, name, consumers: new Set() };
      known.consumers.add(node);
      streams.set(id, known);
    }
  }
  const all = [...streams.values()].map((one) => ({ ...one, consumers: [...one.consumers] }));
  return all.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function withoutProducer(
  snapshot: NetworkSnapshot,
  { id, name, consumers }: ConsumedStream,
): FoundProblem {
  const last = snapshot.gone.filter(({ offers }) => offers["stream.producer"]?.includes(id));
  const names = listOf(last.map(({ peer }) => snapshot.nameOf(peer)).sort());
  const wait = `${countOf(consumers.length, "consumer")} ${consumers.length === 1 ? "waits" : "wait"}`;
  const isKnown = last.length > 0;
  return found({
    id: `producers ${id}`,
    subject: { kind: "stream", id },
    severity: isKnown ? "error" : "warning", // it may be for commands that come rarely
    title: `${name} has no producer`,
    evidence: isKnown ? `${wait}; ${names} disappeared unexpectedly` : wait,
    remedy: isKnown ? `start ${names} again` : "start a node that produces it",
    since: isKnown ? Math.max(...last.map(({ at }) => at)) : undefined,
    causedBy: last.map(({ peer }) => peer),
    graceMs: isKnown ? 0 : meetingMs,
  });
}

/**
 * Finds consumers and producers with incompatible definitions of a stream. No items pass between
 * them.
 */
function incompatible(
  snapshot: NetworkSnapshot,
  { id, name, consumers }: ConsumedStream,
): FoundProblem | undefined {
  const known = new Map(snapshot.nodes.map((node) => [node.peer, node]));
  const pairs = consumers.flatMap((consumer) =>
    Object.values(consumer.streams?.consumed ?? {}).flatMap(({ stream, refusals }) =>
      Object.entries(refusals).flatMap(([peer, reason]) => {
        const producer = known.get(peer);
        const isIt = stream === id && reason === "incompatible" && producer !== undefined;
        return isIt ? [{ consumer, producer }] : [];
      }),
    ),
  );
  const [first] = pairs;
  if (first === undefined) return undefined;
  const names = (nodes: readonly ObservedNode[]): string =>
    listOf([...new Set(nodes.map(({ peer }) => snapshot.nameOf(peer)))].sort());
  const receivers = names(pairs.map(({ consumer }) => consumer));
  const [cause] = explainNoSubscription(first.consumer, first.producer, id);
  return found({
    id: `format ${id}`,
    severity: "error",
    subject: { kind: "stream", id },
    title: `${receivers} cannot read ${name} from ${names(pairs.map(({ producer }) => producer))}`,
    evidence: cause?.text ?? "their definitions of the stream differ",
    remedy: cause?.remedy ?? "define the stream with the same codec, version and schema on both",
    graceMs: meetingMs,
  });
}

/**
 * Finds consumers that every producer refuses. A refusal by only some producers is taken to be
 * intended.
 */
function refusedByAll(
  snapshot: NetworkSnapshot,
  { id, name, consumers }: ConsumedStream,
  producers: readonly string[],
): FoundProblem[] {
  const known = new Map(snapshot.nodes.map((node) => [node.peer, node]));
  return consumers.flatMap((consumer) => {
    const own = Object.values(consumer.streams?.consumed ?? {}).filter(
      ({ stream }) => stream === id,
    );
    if (own.some((one) => Object.keys(one.producers).length > 0)) return [];
    const others = producers.filter((peer) => peer !== consumer.peer);
    const causes = others.map((peer) =>
      explainNoSubscription(consumer, known.get(peer) ?? { peer }, id).at(0),
    );
    const [first] = causes;
    if (first === undefined || causes.includes(undefined)) return [];
    return [
      found({
        id: `refused ${id} ${consumer.peer}`,
        severity: "error",
        graceMs: meetingMs,
        subject: { kind: "stream", id },
        title: `${snapshot.nameOf(consumer.peer)} receives nothing from ${name}`,
        evidence: `no subscription to ${countOf(others.length, "producer")}: ${first.text}`,
        remedy: first.remedy,
      }),
    ];
  });
}

/** A consumer with the figures of all its subscriptions to one stream. */
interface ConsumerSum {
  readonly consumer: string;
  readonly stream: string;
  readonly name: string;
  isSlow: boolean;
  waiting: number;
  room: number;
  dropped: number;
  /** Items per second; absent without an earlier report. */
  read: number | undefined;
  lost: number | undefined;
}

/** Consumers that are too slow for one or more streams. */
function slowConsumers(snapshot: NetworkSnapshot): FoundProblem[] {
  const sums = new Map<string, ConsumerSum>();
  for (const node of snapshot.nodes) addLoads(sums, node);
  const present = new Set(snapshot.nodes.map(({ peer }) => peer));
  const slow = [...sums.values()].filter((one) => one.isSlow && present.has(one.consumer));
  const consumers = Map.groupBy(slow, ({ consumer }) => consumer);
  return [...consumers].map(([consumer, streams]) => tooSlow(snapshot, consumer, streams));
}

function addLoads(
  sums: Map<string, ConsumerSum>,
  { streams: reported, streamsBefore: before }: ObservedNode,
): void {
  for (const [key, { stream, name, incarnation, lag, consumers }] of Object.entries(
    reported?.produced ?? {},
  )) {
    const then = before?.value.produced[key];
    const earlier = then?.incarnation === incarnation ? then.consumers : {};
    const seconds = (before?.elapsedMs ?? 0) / 1_000;
    for (const [consumer, load] of Object.entries(consumers)) {
      const { items, dropped, waitingItems } = load;
      if (load.lag === "latest") continue;
      const was = earlier[consumer];
      const rate = (now: number, past: number | undefined): number | undefined =>
        past === undefined || now < past || seconds <= 0 ? undefined : (now - past) / seconds;
      const blank = { consumer, stream, name, isSlow: false, waiting: 0, room: 0, dropped: 0 };
      const place = `${stream} ${consumer}`;
      const sum = sums.get(place) ?? { ...blank, read: undefined, lost: undefined };
      const lost = rate(dropped, was?.dropped);
      const room = queueCapacity(lag, load);
      const share = (load.lag ?? lag.policy) === "disconnect" ? waitingShare : fullShare;
      sum.isSlow ||= (lost ?? 0) > 0 || (room > 0 && waitingItems >= share * room);
      sum.waiting += waitingItems;
      sum.room += room;
      sum.dropped += dropped;
      sum.read = plus(sum.read, rate(items, was?.items));
      sum.lost = plus(sum.lost, lost);
      sums.set(place, sum);
    }
  }
}

const plus = (sum: number | undefined, more: number | undefined): number | undefined =>
  more === undefined ? sum : (sum ?? 0) + more;

function tooSlow(
  snapshot: NetworkSnapshot,
  consumer: string,
  streams: readonly ConsumerSum[],
): FoundProblem {
  const name = snapshot.nameOf(consumer);
  const names = listOf(streams.map((one) => one.name).sort());
  // A slow consumer grants credit in batches, so a pause alone does not mean that it has stopped.
  const isSilent = snapshot.nodes.some(
    ({ peer, access }) => peer === consumer && access === "silent",
  );
  const hasStopped = isSilent && streams.every(({ read, waiting }) => read === 0 && waiting > 0);
  const parts = streams.map((one) => {
    const { waiting, room, dropped, read, lost } = one;
    const about = streams.length === 1 ? "" : `${one.name}: `;
    const queue = `${waiting} of at most ${room} items are queued`;
    if (read === undefined || lost === undefined)
      return `${about}${queue}, ${dropped} were dropped`;
    const total = Math.round(read + lost);
    return `${about}reads ${Math.round(read)}/s of ${total}/s, loses ${Math.round(lost)}/s; ${queue}`;
  });
  return found({
    id: `slow ${consumer}`,
    severity: "warning",
    causedBy: [consumer],
    subject: { kind: "stream", id: streams[0]?.stream ?? "" },
    title: hasStopped
      ? `${name} has stopped reading ${names}`
      : `${name} cannot keep up with ${names}`,
    evidence: parts.join("; "),
    remedy: hasStopped
      ? "it is frozen, cut off or blocked: check its log, or restart it"
      : "the consumer is slow, not the producers: add another consumer, or let it skip items",
  });
}
