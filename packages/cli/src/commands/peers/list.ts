import type { PeerEntry } from "@mosaik/discovery";
import type { Infer, PeerId } from "@mosaik/primitives";
import { isNameTag } from "@mosaik/primitives/internal";
import { NodeSection } from "@mosaik/transport";
import { formatAddress } from "@mosaik/transport/internal";
import { assessNetwork, formatDuration, type ObservedNode } from "mosaik/internal";
import type { InspectFlags, ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import {
  type InspectResult,
  inspectNodes,
  readKeyOf,
  warnOfSilence,
} from "../../network/inspect.ts";
import type { CliNode, NodeSession } from "../../network/join.ts";
import { showListing } from "../../network/listing.ts";
import { chooseStream, readDisappeared } from "../../network/names.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, notice, shortenId } from "../../output/printer.ts";

/** A row of `peers ls`. Some fields need the peer to allow inspection. */
interface PeerRow {
  readonly [name: string]: unknown;
  readonly peer: PeerId;
  readonly name: string;
  readonly tags: readonly string[];
  readonly addresses: readonly string[];
  /** Number of streams it produces and groups it is a member of. */
  readonly produces: number;
  readonly groups: number;
  /** When its catalog entry was signed on its own clock. */
  readonly signedAt: Date;
  readonly rttMs?: number;
  /** Estimated by network coordinates, while there is no connection. */
  readonly estimatedRttMs?: number;
  readonly path?: "direct" | "relay";
  readonly uptimeMs?: number;
  /** When it disappeared without leaving gracefully. */
  readonly missingSince?: Date;
  /** The version of its transport package. Consecutive releases are compatible. */
  readonly version?: string | undefined;
}

/** Entries older than this are stale, ms: by default peers renew them every 15 s. */
const staleMs = 30_000;

/** Filters of `peers ls`. */
export interface PeerFilter {
  readonly withTag?: readonly string[] | undefined;
  readonly stream?: string | undefined;
  readonly stale?: true | undefined;
}

/** The peers that pass a filter, sorted by id. */
async function peerRows(
  environment: Environment,
  options: InspectFlags & PeerFilter,
  session: NodeSession<CliNode>,
): Promise<PeerRow[]> {
  const { node, deadline } = session;
  const entries = [...node.discovery.catalog.value.peers.values()]
    .filter((entry) => passes(entry, options))
    .sort((a, b) => (a.peer < b.peer ? -1 : 1));
  const readKey = await readKeyOf(environment, options);
  const peers = entries.map(({ peer }) => peer);
  // The catalog has enough for the row of a node that does not answer.
  const init = { readKey, signal: deadline, isNeeded: () => false };
  const results = await inspectNodes(node, peers, init, (inspection, signal) =>
    inspection.read(NodeSection, { signal }),
  );
  warnOfSilence(environment, options, results);
  const present = entries.map((entry) => {
    const result = results.get(entry.peer);
    return {
      ...peerRow(entry),
      ...connectionOf(node, entry.peer),
      ...(result?.ok && inside(result.value)),
    };
  });
  return [...present, ...(await missingRows(environment, options, session, results))];
}

/** The peers that disappeared in the last hour, and neither returned nor were replaced or dismissed. */
async function missingRows(
  environment: Environment,
  options: InspectFlags & PeerFilter,
  session: NodeSession<CliNode>,
  inspected: ReadonlyMap<PeerId, InspectResult<Infer<typeof NodeSection.value>>>,
): Promise<PeerRow[]> {
  const { me, peers } = session.node.discovery.catalog.value;
  const gone = await readDisappeared(environment, options, session);
  const disappeared = Object.fromEntries(gone.map((one) => [one.peer, one]));
  const nodes = [me, ...peers.values()].map(({ peer, tags }): ObservedNode => {
    const result = inspected.get(peer);
    const inside = result?.ok && { node: result.value, readAt: new Date() };
    return { peer, tags: [...tags], offers: {}, access: "open", disappeared, ...inside };
  });
  return assessNetwork({ at: Date.now(), nodes }).missing.flatMap((one): PeerRow[] => {
    const offers = Object.entries(one.offers).map(([kind, ids]) => [kind, new Set(ids)] as const);
    const entry = {
      peer: one.peer as PeerId, // the reports have peer ids
      at: one.at,
      addresses: [],
      tags: new Set(one.tags),
      offers: new Map(offers),
    };
    return passes(entry, options) ? [{ ...peerRow(entry), missingSince: one.at }] : [];
  });
}

/** The part of an entry that is listed. Offers are only counted and compared. */
type ListedEntry = Pick<PeerEntry, "peer" | "tags" | "addresses" | "at"> & {
  readonly offers: ReadonlyMap<string, ReadonlySet<string>>;
};

function inside(node: Infer<typeof NodeSection.value>): Pick<PeerRow, "uptimeMs" | "version"> {
  return { uptimeMs: node.now - node.startedAt, version: node.packages["@mosaik/transport"] };
}

function passes(
  { tags, offers, at }: ListedEntry,
  { withTag = [], stream, stale }: PeerFilter,
): boolean {
  const produced = offers.get("stream.producer") ?? new Set();
  return (
    withTag.every((tag) => tags.has(tag)) &&
    (stream === undefined || produced.has(chooseStream(produced, stream))) &&
    (stale === undefined || Date.now() - at.getTime() > staleMs)
  );
}

function peerRow({ peer, tags, addresses, offers, at }: ListedEntry): PeerRow {
  return {
    peer,
    name: peerLabel(peer),
    tags: [...tags].sort(),
    addresses,
    produces: offers.get("stream.producer")?.size ?? 0,
    groups: offers.get("group.member")?.size ?? 0,
    signedAt: at,
  };
}

function connectionOf(
  node: CliNode,
  peer: PeerId,
): Pick<PeerRow, "rttMs" | "estimatedRttMs" | "path"> {
  const connection = node.connections.value.get(peer);
  const { estimatedRttMs } = node.discovery.info(peer) ?? {};
  if (connection === undefined) return estimatedRttMs === undefined ? {} : { estimatedRttMs };
  const { address, rttMs } = connection;
  return { rttMs, path: address.includes("/p2p-circuit") ? "relay" : "direct" };
}

/** Lists the peers of the network. */
export async function listPeers(
  environment: Environment,
  options: ListFlags & PeerFilter,
): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    const rows = await peerRows(environment, options, session);
    printer.list("peers", rows, peerColumns);
    if (rows.length === 0 && options.stream !== undefined)
      notice(environment, options, `no selected peer produces the stream '${options.stream}'`);
  });
}

const peerColumns: readonly Column<PeerRow>[] = [
  { title: "NAME", of: ({ name }) => name, full: ({ peer }) => peer, style: () => "cyan" },
  { title: "ID", importance: 3, of: ({ peer }) => shortenId(peer) },
  {
    title: "TAGS",
    importance: 3,
    holds: "prose",
    of: ({ tags }) => tags.filter((tag) => !isNameTag(tag)).join(" "),
  },
  { title: "ADDRESS", importance: 2, of: ({ addresses }) => formatAddress(addresses[0] ?? "") },
  {
    title: "RTT",
    importance: 2,
    of: ({ rttMs, estimatedRttMs }) =>
      rttMs === undefined && estimatedRttMs !== undefined
        ? `~${formatDuration(estimatedRttMs)}`
        : formatDuration(rttMs),
    align: "right",
  },
  { title: "PATH", importance: 1, of: ({ path }) => path ?? "" },
  { title: "PRODUCES", importance: 1, of: ({ produces }) => String(produces), align: "right" },
  { title: "GROUPS", importance: 1, of: ({ groups }) => String(groups), align: "right" },
  {
    title: "SEEN",
    of: ({ signedAt, missingSince }) => {
      const ago = formatDuration(Math.max(0, Date.now() - signedAt.getTime()));
      return missingSince === undefined ? ago : `missing for ${ago}`;
    },
    style: ({ missingSince }) => (missingSince === undefined ? undefined : "red"),
    align: "right",
  },
  { title: "VERSION", importance: 2, of: ({ version }) => version ?? "" },
  { title: "UP", importance: 2, of: ({ uptimeMs }) => formatDuration(uptimeMs), align: "right" },
];
