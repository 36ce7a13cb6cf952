import { CollectionsSection, type ReportedCollection } from "@mosaik/collections";
import { type Snapshot, sectionOf } from "./snapshot.ts";

/** A collection and its replicas by peer. */
export interface Collection {
  readonly id: string;
  readonly name: string;
  readonly kind: string;
  readonly group: string;
  readonly copies: ReadonlyMap<string, ReportedCollection>;
  /** True if replicas of one version have different content: one of them is corrupt. */
  readonly diverged: boolean;
  /** The newest version of any replica, and its number of items. */
  readonly version: number;
  readonly size: number;
}

/** The collections that inspected nodes report. */
export function collectionsOf(snapshot: Snapshot): Collection[] {
  const found = new Map<string, Map<string, ReportedCollection>>();
  for (const peer of snapshot.peers.values()) {
    for (const [id, reported] of Object.entries(sectionOf(peer, CollectionsSection) ?? {})) {
      const copies = found.get(id) ?? new Map<string, ReportedCollection>();
      found.set(id, copies.set(peer.id, reported));
    }
  }
  const all = [...found].map(([id, copies]) => collectionOf(id, copies));
  return all.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
}

function collectionOf(id: string, copies: ReadonlyMap<string, ReportedCollection>): Collection {
  const all = [...copies.values()];
  const newest = all.reduce(
    (best, copy) => (copy.version > best.version ? copy : best),
    all[0] ?? none,
  );
  const hashes = new Map<number, string>();
  let diverged = false;
  for (const { version, hash } of all) {
    const known = hashes.get(version);
    if (known !== undefined && known !== hash) diverged = true;
    hashes.set(version, hash);
  }
  const { name, kind, group, version, size } = newest;
  return { id, name, kind, group, copies, diverged, version, size };
}

const none = { name: "", kind: "", group: "", version: 0, size: 0 } as ReportedCollection; // older than every replica
