import { StreamIncompatible } from "@mosaik/streams/internal";
import { explainNoSubscription } from "../../connectivity.ts";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../../snapshot/observed-node.ts";
import { lossesOf, skipsItems } from "../../snapshot/stream-losses.ts";
import type { ObservedStream, ObservedSubscription } from "../../snapshot/streams.ts";
import { totalRate } from "../../snapshot/total-rate.ts";
import { checkedProblems } from "../checked-problems.ts";
import { countOf, listOf } from "../format.ts";
import { type FoundProblem, found, symptom } from "../problem.ts";
import { formatPace } from "./stream-losses.ts";

/** A consumer is too slow if its send queue is at least this full. */
const fullShare = 0.8;
/**
 * The same limit for the `disconnect` policy, whose producers start waiting when a queue is half
 * full.
 */
const waitingShare = 0.5;

/** Time that new consumers and producers need to find each other, ms. */
const meetingMs = 2_000;

/** The problems of streams: missing producers, refusals, and consumers that are too slow. */
export function streamProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  const consumed = snapshot.streams.filter(({ consumers }) => consumers.length > 0);
  const streams = consumed.flatMap((stream) => {
    const producers = snapshot.producers.get(stream.id) ?? [];
    if (producers.length === 0) return [withoutProducer(snapshot, stream)];
    const different = incompatible(snapshot, stream);
    return different === undefined ? refusedByAll(snapshot, stream, producers) : [different];
  });
  const losses = snapshot.streams.flatMap((stream) => lostKeys(snapshot, stream));
  return [...streams, ...slowConsumers(snapshot), ...losses];
}

function withoutProducer(
  snapshot: NetworkSnapshot,
  { id, name, consumers }: ObservedStream,
): FoundProblem {
  const last = snapshot.gone.filter(({ offers }) => offers["stream.producer"]?.includes(id));
  const names = listOf(last.map(({ peer }) => snapshot.nameOf(peer)).sort());
  const wait = `${countOf(consumers.length, "consumer")} ${consumers.length === 1 ? "waits" : "wait"}`;
  const isKnown = last.length > 0;
  return found({
    kind: "stream.no-producer",
    about: id,
    subject: { kind: "stream", id },
    severity: isKnown ? "error" : "warning", // it may be for commands that come rarely
    names: { STREAM: name },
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
  { id, name, refusals }: ObservedStream,
): FoundProblem | undefined {
  const known = new Map(snapshot.nodes.map((node) => [node.peer, node]));
  const pairs = refusals.flatMap((refusal) => {
    if (refusal.by !== "consumer" || refusal.reason !== "incompatible") return [];
    const [consumer, producer] = [known.get(refusal.consumer), known.get(refusal.producer)];
    return consumer === undefined || producer === undefined ? [] : [{ consumer, producer }];
  });
  const [first] = pairs;
  if (first === undefined) return undefined;
  const names = (nodes: readonly ObservedNode[]): string =>
    listOf([...new Set(nodes.map(({ peer }) => snapshot.nameOf(peer)))].sort());
  const receivers = names(pairs.map(({ consumer }) => consumer));
  const [cause] = explainNoSubscription(first.consumer, first.producer, id);
  return found({
    kind: "stream.format-differs",
    about: id,
    explains: [symptom(StreamIncompatible, { stream: name })],
    subject: { kind: "stream", id },
    names: {
      NODE: receivers,
      STREAM: name,
      PRODUCER: names(pairs.map(({ producer }) => producer)),
    },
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
  { id, name, consumers }: ObservedStream,
  producers: readonly string[],
): FoundProblem[] {
  const known = new Map(snapshot.nodes.map((node) => [node.peer, node]));
  return [...Map.groupBy(consumers, ({ peer }) => peer)].flatMap(([peer, own]) => {
    const others = producers.filter((producer) => producer !== peer);
    // Each consumer is judged alone, because another consumer on its node may be served.
    const [first] = own.flatMap((one) => {
      if (Object.keys(one.producers).length > 0) return [];
      // It subscribes again once it has read what it has. Its producers report the loss.
      if (one.readPerSecond !== 0 && Object.values(one.refusals).includes("too-slow")) return [];
      const alone = { peer, streams: { produced: {}, consumed: { one } } };
      const causes = others.map((producer) =>
        explainNoSubscription(alone, known.get(producer) ?? { peer: producer }, id).at(0),
      );
      return causes.includes(undefined) ? [] : causes;
    });
    if (first === undefined) return [];
    const node = snapshot.nameOf(peer);
    return [
      found({
        kind: "stream.refused",
        about: `${id} ${peer}`,
        graceMs: meetingMs,
        subject: { kind: "stream", id },
        names: { NODE: own.length === 1 ? node : `a consumer on ${node}`, STREAM: name },
        evidence: `no subscription to ${countOf(others.length, "producer")}: ${first.text}`,
        remedy: first.remedy,
      }),
    ];
  });
}

/**
 * Finds consumers with `latestBy` that lose the newest item of a key. The `dropped` items of a
 * subscription include those that were merely replaced. Its producer counts only real losses, but
 * for all consumers together, so the full queue shows whose they are.
 */
function lostKeys(
  snapshot: NetworkSnapshot,
  { id, name, producers, subscriptions }: ObservedStream,
): FoundProblem[] {
  const losing = new Set(producers.filter(({ lost }) => lost.lastHour > 0).map(({ peer }) => peer));
  const overflowing = subscriptions.filter(
    ({ producer, lag, waitingItems, waitingMax }) =>
      losing.has(producer) &&
      lag?.startsWith("latest by") === true &&
      waitingItems >= fullShare * waitingMax,
  );
  return [...Map.groupBy(overflowing, ({ consumer }) => consumer)].map(([consumer, own]) =>
    found({
      kind: "stream.keys-lost",
      about: `${id} ${consumer}`,
      causedBy: [consumer],
      subject: { kind: "stream", id },
      names: { NODE: snapshot.nameOf(consumer), STREAM: name },
      evidence: `more keys wait than fit into its queue at ${listOf([...new Set(own.map(({ producer }) => snapshot.nameOf(producer)))].sort())}`,
      remedy: "increase lag.maxItems or lag.maxBytes of the producer, so that all keys fit",
    }),
  );
}

/** True if a subscription loses items, or if its send queue is nearly full. */
export function isFallingBehind(subscription: ObservedSubscription): boolean {
  const { policy, isDropping, waitingItems, waitingMax } = subscription;
  if (subscription.passive || skipsItems(subscription)) return false;
  const share = policy === "disconnect" ? waitingShare : fullShare;
  return isDropping || (waitingMax > 0 && waitingItems >= share * waitingMax);
}

/** A node with the figures of all subscriptions of its slow consumers to one stream. */
interface ConsumerSum {
  readonly consumer: string;
  readonly stream: string;
  readonly name: string;
  readonly waiting: number;
  readonly room: number;
  readonly lost: number;
  /** Items per second; absent without an earlier report. */
  readonly read: number | undefined;
  readonly pace: string | undefined;
}

/** Consumers that are too slow for one or more streams. */
function slowConsumers(snapshot: NetworkSnapshot): FoundProblem[] {
  const present = new Set(snapshot.nodes.map(({ peer }) => peer));
  const slow = snapshot.streams.flatMap(slowSums).filter(({ consumer }) => present.has(consumer));
  const consumers = Map.groupBy(slow, ({ consumer }) => consumer);
  return [...consumers].map(([consumer, streams]) => tooSlow(snapshot, consumer, streams));
}

/** The consumers of a stream that fall behind at least one of its producers. */
function slowSums(stream: ObservedStream): ConsumerSum[] {
  if (!stream.subscriptions.some(isFallingBehind)) return [];
  // A consumer that keeps up must not dilute the figures of a slow consumer on the same node.
  const slow = lossesOf(stream).consumers.filter((one) => one.subscriptions.some(isFallingBehind));
  return [...Map.groupBy(slow, ({ peer }) => peer)].map(([consumer, own]) => {
    const subscriptions = own.flatMap((one) => one.subscriptions);
    return {
      consumer,
      stream: stream.id,
      name: stream.name,
      waiting: subscriptions.reduce((sum, { waitingItems }) => sum + waitingItems, 0),
      room: subscriptions.reduce((sum, { waitingMax }) => sum + waitingMax, 0),
      lost: own.reduce((sum, { lost }) => sum + lost.total, 0),
      read: totalRate(subscriptions.map(({ counters }) => counters.items)),
      pace: formatPace(stream, own),
    };
  });
}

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
    const { waiting, room, lost, pace } = one;
    const about = streams.length === 1 ? "" : `${one.name}: `;
    const queue = `${waiting} of at most ${room} items are queued`;
    return `${about}${pace === undefined ? "" : `${pace}; `}${queue}, ${lost} were lost`;
  });
  const [slow, stopped] = checkedProblems["stream.slow-consumer"].titles;
  return found({
    kind: "stream.slow-consumer",
    about: consumer,
    causedBy: [consumer],
    subject: { kind: "stream", id: streams[0]?.stream ?? "" },
    names: { NODE: name, STREAM: names },
    template: hasStopped ? stopped : slow,
    evidence: parts.join("; "),
    remedy: hasStopped
      ? "it is frozen, cut off or blocked: check its log, or restart it"
      : "look at its next stage first, if it has one; otherwise share the work with streams.work(), or let it skip items",
  });
}
