import { formatBytes, type PeerId, streamId } from "@mosaik/primitives";
import { type ConsumedStream, type ProducedStream, StreamsSection } from "@mosaik/streams";
import type { InspectFlags, ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectablePeers, inspectNodes, readKeyOf } from "../../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../../network/join.ts";
import { showListing } from "../../network/listing.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, formatDuration, notice, Printer, shortenId } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";

/** The streams of the nodes that allow inspection. */
export interface StreamFacts {
  readonly produced: readonly (ProducedStream & { readonly by: PeerId; readonly at: number })[];
  readonly consumed: readonly (ConsumedStream & { readonly by: PeerId })[];
  /** Number of nodes that could not be inspected. */
  readonly silent: number;
}

/** Reads the streams of all nodes. */
export async function readStreams(
  environment: Environment,
  options: InspectFlags,
  { node, deadline }: NodeSession<CliNode>,
): Promise<StreamFacts> {
  const peers = inspectablePeers(node);
  const init = { key: await readKeyOf(environment, options), signal: deadline };
  const results = await inspectNodes(node, peers, init, async (inspection) => {
    if (!inspection.sections.has(StreamsSection.name)) return { produced: {}, consumed: {}, at: 0 };
    return {
      ...(await inspection.read(StreamsSection, { signal: deadline })),
      at: performance.now(),
    };
  });
  const reported = [...results].flatMap(([by, result]) =>
    result.ok ? [{ by, ...result.value }] : [],
  );
  return {
    produced: reported.flatMap(({ by, at, produced }) =>
      Object.values(produced).map((one) => ({ ...one, by, at })),
    ),
    consumed: reported.flatMap(({ by, consumed }) =>
      Object.values(consumed).map((one) => ({ ...one, by })),
    ),
    silent: results.size - reported.length,
  };
}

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
  /** Items of the current subscriptions that the lag policy dropped. */
  readonly dropped: number;
  /** Largest number of items that wait for one consumer. */
  readonly waitingItems: number;
}

/** The streams with their rates between two samples, sorted by name. */
export function streamRows(before: StreamFacts, now: StreamFacts): StreamRow[] {
  const streams = new Map<string, StreamRow>();
  for (const { stream, name, codec, version } of [...now.produced, ...now.consumed]) {
    if (streams.has(stream)) continue;
    const produced = now.produced.filter((one) => one.stream === stream);
    const subscriptions = produced.flatMap(({ consumers }) => Object.values(consumers));
    streams.set(stream, {
      name,
      stream,
      codec,
      version,
      producers: produced.length,
      consumers: now.consumed.filter((one) => one.stream === stream).length,
      itemsPerSecond: produced.reduce((sum, one) => sum + rateOf(before, one), 0),
      bytesPerSecond: produced.reduce((sum, one) => sum + bytesRateOf(before, one), 0),
      dropped: subscriptions.reduce((sum, { dropped }) => sum + dropped, 0),
      waitingItems: Math.max(0, ...subscriptions.map(({ waitingItems }) => waitingItems)),
    });
  }
  return [...streams.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

type Produced = StreamFacts["produced"][number];

function rateOf(before: StreamFacts, now: Produced): number {
  const then = earlier(before, now);
  return then === undefined ? 0 : perSecond(now.sequence - then.sequence, then, now);
}

function bytesRateOf(before: StreamFacts, now: Produced): number {
  const then = earlier(before, now);
  if (then === undefined) return 0;
  const sent = Object.entries(now.consumers).map(([consumer, { bytes }]) => {
    return Math.max(0, bytes - (then.consumers[consumer]?.bytes ?? bytes));
  });
  return perSecond(
    sent.reduce((sum, one) => sum + one, 0),
    then,
    now,
  );
}

/** The same producer in the earlier sample. */
function earlier({ produced }: StreamFacts, now: Produced): Produced | undefined {
  const then = produced.find(({ by, stream }) => by === now.by && stream === now.stream);
  return then?.incarnation === now.incarnation && now.at > then.at ? then : undefined;
}

function perSecond(count: number, then: Produced, now: Produced): number {
  return Math.round((count * 1_000) / (now.at - then.at));
}

/** Time between the two samples for a rate, ms. */
const rateOverMs = 500;

/** Lists the streams of the network. */
export async function listStreams(environment: Environment, options: ListFlags): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    const before = await readStreams(environment, options, session);
    await pause(rateOverMs, session.signal);
    const now = await readStreams(environment, options, session);
    printer.list("streams", streamRows(before, now), streamColumns);
    if (now.silent > 0) notice(environment, options, `${now.silent} nodes could not be inspected`);
  });
}

const streamColumns: readonly Column<StreamRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  { title: "ID", of: ({ stream }) => shortenId(stream), full: ({ stream }) => stream },
  { title: "CODEC", of: ({ codec, version }) => `${codec} v${version}` },
  { title: "PRODUCERS", of: ({ producers }) => String(producers), align: "right" },
  { title: "CONSUMERS", of: ({ consumers }) => String(consumers), align: "right" },
  { title: "ITEMS/S", of: ({ itemsPerSecond }) => String(itemsPerSecond), align: "right" },
  { title: "BYTES/S", of: ({ bytesPerSecond }) => formatBytes(bytesPerSecond), align: "right" },
  { title: "DROPPED", of: ({ dropped }) => String(dropped), align: "right" },
  { title: "WAITING", of: ({ waitingItems }) => String(waitingItems), align: "right" },
];

/** A producer and a consumer of a stream with their subscription. */
interface SubscriptionRow {
  readonly [name: string]: unknown;
  readonly producer: string;
  readonly consumer: string;
  /** `subscribed`, or the reason why not. */
  readonly state: string;
  /** The consumer group that shares the stream, and the items that this member has not acknowledged. */
  readonly group?: string;
  readonly unacknowledged?: number;
  /** The consumer's filter, and how many items it has left out. */
  readonly filter?: string;
  readonly lag?: string;
  readonly filtered?: number;
  readonly items?: number;
  readonly bytes?: number;
  readonly dropped?: number;
  readonly waitingItems?: number;
  readonly uptimeMs?: number;
}

/** Prints the subscriptions of a stream, including refused ones. */
export async function showStream(
  environment: Environment,
  name: string,
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const facts = await readStreams(environment, options, session);
    const stream = findStreamId(facts, name);
    const rows = subscriptionRows(facts, stream);
    const columns = subscriptionColumns.filter(
      (column) => !optionalTitles.has(column.title) || rows.some((row) => column.of(row) !== ""),
    );
    printer.list("subscriptions", rows, columns);
    if (facts.silent > 0)
      notice(environment, options, `${facts.silent} nodes could not be inspected`);
  });
}

function findStreamId({ produced, consumed }: StreamFacts, name: string): string {
  const id = streamId(name);
  const all = [...produced, ...consumed].map(({ stream }) => stream);
  const found = all.find((one) => one === id || (name.length >= 8 && one.startsWith(name)));
  if (found !== undefined) return found;
  const message = `no stream '${name}' on any node that allows inspection`;
  throw new CliError("NOT_FOUND", message, { hint: "mosaik streams ls" });
}

function subscriptionRows({ produced, consumed }: StreamFacts, stream: string): SubscriptionRow[] {
  const rows: SubscriptionRow[] = [];
  for (const { by: producer, consumers, refused, groups } of produced.filter(of(stream))) {
    for (const [consumer, subscription] of Object.entries(consumers)) {
      const { items, bytes, dropped, waitingItems, uptimeMs } = subscription;
      const figures = { items, bytes, dropped, waitingItems, uptimeMs };
      const share = shareOf(groups, consumer);
      const state = "subscribed";
      rows.push({ producer, consumer, state, ...figures, ...share, ...choiceOf(subscription) });
    }
    for (const [consumer, { reason }] of Object.entries(refused)) {
      if (!(consumer in consumers)) rows.push({ producer, consumer, state: `refused: ${reason}` });
    }
    if (rows.every((row) => row.producer !== producer)) {
      rows.push({ producer, consumer: "", state: "no consumer" });
    }
  }
  for (const { by: consumer, refusals } of consumed.filter(of(stream))) {
    for (const [producer, reason] of Object.entries(refusals)) {
      const isTold = rows.some((row) => row.producer === producer && row.consumer === consumer);
      if (!isTold) rows.push({ producer, consumer, state: reason });
    }
    if (rows.every((row) => row.consumer !== consumer)) {
      rows.push({ producer: "", consumer, state: "no producer" });
    }
  }
  return rows.sort((a, b) => (a.producer + a.consumer < b.producer + b.consumer ? -1 : 1));
}

/** The group that a consumer is a member of at a producer. */
function shareOf(
  groups: ProducedStream["groups"],
  consumer: string,
): Pick<SubscriptionRow, "group" | "unacknowledged"> {
  for (const { name: group, members } of groups ?? []) {
    const unacknowledged = members[consumer];
    if (unacknowledged !== undefined) return { group, unacknowledged };
  }
  return {};
}

/** The filter and the lag policy of a subscription. */
function choiceOf({
  filter,
  lag,
  filtered,
}: ProducedStream["consumers"][string]): Pick<SubscriptionRow, "filter" | "lag" | "filtered"> {
  return {
    ...(filter !== undefined && { filter, filtered }),
    ...(lag !== undefined && { lag }),
  };
}

function of(stream: string): (one: { readonly stream: string }) => boolean {
  return (one) => one.stream === stream;
}

/** The titles of columns that are hidden while they are empty. */
const optionalTitles: ReadonlySet<string> = new Set([
  "GROUP",
  "UNACKNOWLEDGED",
  "FILTER",
  "LAG",
  "FILTERED",
]);

const subscriptionColumns: readonly Column<SubscriptionRow>[] = [
  { title: "PRODUCER", of: ({ producer }) => shortOrNone(producer), style: () => "cyan" },
  { title: "CONSUMER", of: ({ consumer }) => shortOrNone(consumer), style: () => "cyan" },
  { title: "STATE", of: ({ state }) => state },
  { title: "GROUP", of: ({ group }) => group ?? "" },
  { title: "UNACKNOWLEDGED", of: (row) => count(row.unacknowledged), align: "right" },
  { title: "FILTER", of: ({ filter }) => filter ?? "" },
  { title: "LAG", of: ({ lag }) => lag ?? "" },
  { title: "ITEMS", of: ({ items }) => count(items), align: "right" },
  {
    title: "BYTES",
    of: (row) => (row.bytes === undefined ? "" : formatBytes(row.bytes)),
    align: "right",
  },
  { title: "FILTERED", of: ({ filtered }) => count(filtered), align: "right" },
  { title: "DROPPED", of: ({ dropped }) => count(dropped), align: "right" },
  { title: "WAITING", of: ({ waitingItems }) => count(waitingItems), align: "right" },
  { title: "SINCE", of: ({ uptimeMs }) => formatDuration(uptimeMs), align: "right" },
];

function shortOrNone(id: string): string {
  return id === "" ? "" : peerLabel(id);
}

function count(value: number | undefined): string {
  return value === undefined ? "" : String(value);
}
