import { CollectionsSection, type ReportedCollection } from "@mosaik/collections";
import type { PeerId } from "@mosaik/primitives";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import type { ActFlags, InspectFlags, ListFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import {
  inspectablePeers,
  inspectNodes,
  inspectToRead,
  inspectToWrite,
  onlyMatch,
  readKeyOf,
} from "../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../network/join.ts";
import { peerLabel } from "../output/peer-label.ts";
import { type Column, Printer, shortenId } from "../output/printer.ts";
import { repeat } from "../output/repeat.ts";

/** A collection, as reported by the nodes that have it open and allow inspection. */
export interface CollectionView {
  readonly id: string;
  readonly name: string;
  readonly kind: string;
  /** The reports, by peer id. */
  readonly replicas: ReadonlyMap<PeerId, ReportedCollection>;
}

/** All collections that nodes report, sorted by name. */
export async function readCollectionViews(
  environment: Environment,
  options: InspectFlags,
  { node, deadline }: NodeSession<CliNode>,
): Promise<CollectionView[]> {
  const peers = inspectablePeers(node);
  const init = { key: await readKeyOf(environment, options), signal: deadline };
  type Told = Readonly<Record<string, ReportedCollection>>;
  const results = await inspectNodes<Told>(node, peers, init, async (inspection) =>
    inspection.sections.has(CollectionsSection.name)
      ? inspection.read(CollectionsSection, { signal: deadline })
      : {},
  );
  const collections = new Map<
    string,
    CollectionView & { readonly replicas: Map<PeerId, ReportedCollection> }
  >();
  for (const [peer, result] of results) {
    for (const [id, reported] of Object.entries(result.ok ? result.value : {})) {
      const { name, kind } = reported;
      const collection = collections.get(id) ?? { id, name, kind, replicas: new Map() };
      collection.replicas.set(peer, reported);
      collections.set(id, collection);
    }
  }
  return [...collections.values()].sort((a, b) => (a.name + a.id < b.name + b.id ? -1 : 1));
}

/**
 * Finds a collection by its name or the start of its id.
 *
 * @throws `NOT_FOUND` or `USAGE`.
 */
export function findCollection(
  collections: readonly CollectionView[],
  nameOrId: string,
): CollectionView {
  const named = collections.filter(({ name }) => name === nameOrId);
  const found = named.length > 0 ? named : collections.filter(({ id }) => id.startsWith(nameOrId));
  return onlyMatch(found, nameOrId, "collection");
}

/** Connects to the diagnostics of the leader's replica, or else of the most up-to-date one. */
export async function openToRead(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  collection: CollectionView,
): Promise<DiagnosticsClient> {
  return inspectToRead(environment, options, session, foremost(collection));
}

/** Connects to the diagnostics of a writer with permission to write. */
export async function openToWrite(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<CliNode>,
  collection: CollectionView,
): Promise<DiagnosticsClient> {
  return inspectToWrite(environment, options, session, foremost(collection));
}

function foremost({ replicas, name }: CollectionView): PeerId {
  const rank = ({ role, online, version }: ReportedCollection): number =>
    (role === "leader" ? 2e15 : 0) + (role === "reader" ? 0 : 1e15) + (online ? version : 0);
  const [first] = [...replicas].sort(([, a], [, b]) => rank(b) - rank(a));
  if (first === undefined) throw new CliError("NOT_FOUND", `no node has '${name}' open`);
  return first[0];
}

interface CollectionRow {
  readonly [name: string]: unknown;
  readonly name: string;
  readonly collection: string;
  readonly kind: string;
  readonly replicas: number;
  readonly size: number;
  readonly version: number;
  /** True if all replicas at the newest version have the same state. */
  readonly agree: boolean;
}

/** Lists the collections of the network. */
export async function listCollections(environment: Environment, options: ListFlags): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, (session) =>
    repeat(environment, printer, options.watch, async () => {
      const collections = await readCollectionViews(environment, options, session);
      printer.list("collections", collections.map(collectionRow), collectionColumns);
    }),
  );
}

function collectionRow({ id, name, kind, replicas }: CollectionView): CollectionRow {
  const all = [...replicas.values()];
  const version = Math.max(...all.map((one) => one.version));
  const newest = all.filter((one) => one.version === version);
  const agree = new Set(newest.map(({ hash }) => hash)).size === 1;
  const size = newest[0]?.size ?? 0;
  return { name, collection: id, kind, replicas: replicas.size, size, version, agree };
}

const collectionColumns: readonly Column<CollectionRow>[] = [
  { title: "NAME", of: ({ name }) => name, style: () => "cyan" },
  {
    title: "ID",
    of: ({ collection }) => shortenId(collection),
    full: ({ collection }) => collection,
  },
  { title: "KIND", of: ({ kind }) => kind },
  { title: "REPLICAS", of: ({ replicas }) => String(replicas), align: "right" },
  { title: "SIZE", of: ({ size }) => String(size), align: "right" },
  { title: "VERSION", of: ({ version }) => String(version), align: "right" },
  {
    title: "STATE",
    of: ({ agree }) => (agree ? "agree" : "DIFFER"),
    style: ({ agree }) => (agree ? "green" : "red"),
  },
];

interface ReplicaRow {
  readonly [name: string]: unknown;
  readonly peer: string;
  readonly role: string;
  readonly state: string;
  readonly online: boolean;
  readonly durability: string;
  readonly size: number;
  readonly version: number;
  readonly lag: number;
  readonly hash: string;
}

/** Prints the replicas of a collection. */
export async function collectionInfo(
  environment: Environment,
  name: string,
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const { replicas } = findCollection(
      await readCollectionViews(environment, options, session),
      name,
    );
    const rows = [...replicas].map(([peer, { role, state, online, durability, ...figures }]) => {
      const { size, version, lag, hash } = figures;
      return { peer, role, state, online, durability, size, version, lag, hash };
    });
    rows.sort((a, b) => (a.peer < b.peer ? -1 : 1));
    printer.list<ReplicaRow>("replicas", rows, replicaColumns);
  });
}

const replicaColumns: readonly Column<ReplicaRow>[] = [
  {
    title: "PEER",
    of: ({ peer }) => peerLabel(peer),
    full: ({ peer }) => peer,
    style: () => "cyan",
  },
  { title: "ROLE", of: ({ role }) => role },
  { title: "STATE", of: ({ state, online }) => (online ? state : `${state}, offline`) },
  { title: "DURABILITY", of: ({ durability }) => durability },
  { title: "SIZE", of: ({ size }) => String(size), align: "right" },
  { title: "VERSION", of: ({ version }) => String(version), align: "right" },
  { title: "LAG", of: ({ lag }) => String(lag), align: "right" },
  { title: "HASH", of: ({ hash }) => shortenId(hash), full: ({ hash }) => hash },
];
