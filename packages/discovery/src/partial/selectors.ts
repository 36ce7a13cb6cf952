import type { Digest, PeerId } from "@mosaik/primitives";
import type { PeerEntry } from "../discovery.ts";

/** The strings with which a node with a partial catalog says which entries it needs. */
export const selectors = {
  all: "all",
  peer: (peer: PeerId): string => `peer ${peer}`,
  tag: (tag: string): string => `tag ${tag}`,
  offer: (kind: string, id: Digest): string => `offer ${id} ${kind}`,
  /**
   * Selects the peers that have more offers of a kind than their entries list. They may offer any
   * id.
   */
  more: (kind: string): string => `more ${kind}`,
} as const;

const known = new WeakMap<PeerEntry, readonly string[]>();

/** True if any of the wanted selectors matches an entry. */
export function matchesSelectors(
  entry: PeerEntry,
  wanted: Pick<ReadonlySet<string>, "has">,
): boolean {
  const own = known.get(entry) ?? selectorsOf(entry);
  return own.some((selector) => wanted.has(selector));
}

/** Returns the peer that a selector names, if it selects a peer by id. */
export function selectedPeer(selector: string): PeerId | undefined {
  return /^peer ([0-9a-f]{64})$/.exec(selector)?.[1] as PeerId | undefined; // it has the form of an id
}

/** True for a selector whose answer can complete the search for any offer. */
export function concernsManyOffers(selector: string): boolean {
  return selector === selectors.all || selector.startsWith(selectors.more(""));
}

function selectorsOf(entry: PeerEntry): readonly string[] {
  const { peer, tags, offers, more } = entry;
  const all = [selectors.all, selectors.peer(peer), ...[...tags].map(selectors.tag)];
  for (const [kind, ids] of offers) for (const id of ids) all.push(selectors.offer(kind, id));
  for (const kind of more?.keys() ?? []) all.push(selectors.more(kind));
  known.set(entry, all);
  return all;
}
