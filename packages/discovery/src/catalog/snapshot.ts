import type { Digest, PeerId } from "@mosaik/primitives";
import type { Catalog, PeerEntry } from "../discovery.ts";
import { ImmutableMap } from "./immutable-map.ts";
import type { OfferNotes } from "./offer-notes.ts";

/** Called when somebody looks up the peers that offer an id. */
export type LookListener = (kind: string, id: Digest) => void;

/** An immutable {@link Catalog}. Changed copies share everything else with it. */
export class CatalogSnapshot implements Catalog {
  readonly me: PeerEntry;
  readonly peers: ImmutableMap<PeerId, PeerEntry>;
  /** The peers that offer an id of a kind, in ascending order. */
  readonly #offers: ImmutableMap<string, readonly PeerId[]>;
  /**
   * The same for offers that are not listed in the entries, which this node has learned by asking
   * the peers.
   */
  readonly #answers: ImmutableMap<string, readonly PeerId[]>;
  /** The notes in those answers, by `noteKey`. */
  readonly #notes: ImmutableMap<string, string>;
  readonly #looked: LookListener;

  private constructor(
    me: PeerEntry,
    peers: ImmutableMap<PeerId, PeerEntry>,
    offers: ImmutableMap<string, readonly PeerId[]>,
    answers: ImmutableMap<string, readonly PeerId[]>,
    notes: ImmutableMap<string, string>,
    looked: LookListener,
  ) {
    this.me = me;
    this.peers = peers;
    this.#offers = offers;
    this.#answers = answers;
    this.#notes = notes;
    this.#looked = looked;
  }

  /**
   * Creates the catalog of a node that knows no other node. `looked` is called for each id that is
   * looked up.
   */
  static of(me: PeerEntry, looked: LookListener = () => {}): CatalogSnapshot {
    const none = ImmutableMap.empty<string, readonly PeerId[]>();
    return new CatalogSnapshot(me, ImmutableMap.empty(), none, none, ImmutableMap.empty(), looked);
  }

  offering(kind: string, id: Digest): readonly PeerEntry[] {
    this.#looked(kind, id);
    const key = offerKey(kind, id);
    const announced = this.#offers.get(key) ?? [];
    const told = this.#answers.get(key) ?? [];
    const peers = told.length === 0 ? announced : [...new Set([...announced, ...told])].sort();
    return peers.flatMap((peer) => this.peers.get(peer) ?? []);
  }

  noteOf({ peer, notes }: PeerEntry, kind: string, id: Digest): string | undefined {
    return notes?.get(kind)?.get(id) ?? this.#notes.get(noteKey(peer, kind, id));
  }

  /**
   * Returns a copy with a peer's answer about which of the requested ids it offers. The result is a
   * new snapshot even if the peer offers none of them.
   */
  answered(
    peer: PeerId,
    kind: string,
    asked: readonly Digest[],
    offered: ReadonlySet<Digest>,
    offeredNotes?: OfferNotes,
  ): CatalogSnapshot {
    let answers = this.#answers;
    let notes = this.#notes;
    for (const id of asked) {
      const note = offeredNotes?.get(id);
      if (note === undefined) notes = notes.without(noteKey(peer, kind, id));
      else notes = notes.with(noteKey(peer, kind, id), note);
      const key = offerKey(kind, id);
      const known = answers.get(key) ?? [];
      if (known.includes(peer) === offered.has(id)) continue;
      if (offered.has(id)) answers = answers.with(key, inserted(known, peer));
      else answers = withdrawn(answers, key, peer);
    }
    return new CatalogSnapshot(this.me, this.peers, this.#offers, answers, notes, this.#looked);
  }

  /** Returns a copy with another entry for the local peer. The result is always a new snapshot. */
  withMe(me: PeerEntry): CatalogSnapshot {
    return new CatalogSnapshot(
      me,
      this.peers,
      this.#offers,
      this.#answers,
      this.#notes,
      this.#looked,
    );
  }

  /** Returns a copy with this entry, which replaces any earlier entry of the peer. */
  with(entry: PeerEntry): CatalogSnapshot {
    const { peer } = entry;
    const before = offerKeys(this.peers.get(peer));
    const after = offerKeys(entry);
    let offers = this.#offers;
    for (const key of before) if (!after.has(key)) offers = withdrawn(offers, key, peer);
    for (const key of after) {
      if (!before.has(key)) offers = offers.with(key, inserted(offers.get(key) ?? [], peer));
    }
    const peers = this.peers.with(peer, entry);
    return new CatalogSnapshot(this.me, peers, offers, this.#answers, this.#notes, this.#looked);
  }

  /** Returns a copy without a peer. */
  without(peer: PeerId): CatalogSnapshot {
    let offers = this.#offers;
    for (const key of offerKeys(this.peers.get(peer))) offers = withdrawn(offers, key, peer);
    const peers = this.peers.without(peer);
    return new CatalogSnapshot(this.me, peers, offers, this.#answers, this.#notes, this.#looked);
  }
}

function offerKey(kind: string, id: Digest): string {
  return `${id} ${kind}`;
}

function noteKey(peer: PeerId, kind: string, id: Digest): string {
  return `${offerKey(kind, id)} ${peer}`;
}

function offerKeys(entry: PeerEntry | undefined): Set<string> {
  const keys = new Set<string>();
  for (const [kind, ids] of entry?.offers ?? []) for (const id of ids) keys.add(offerKey(kind, id));
  return keys;
}

function inserted(peers: readonly PeerId[], peer: PeerId): readonly PeerId[] {
  return [...peers, peer].sort();
}

function withdrawn(
  offers: ImmutableMap<string, readonly PeerId[]>,
  key: string,
  peer: PeerId,
): ImmutableMap<string, readonly PeerId[]> {
  const left = (offers.get(key) ?? []).filter((other) => other !== peer);
  return left.length === 0 ? offers.without(key) : offers.with(key, left);
}

/** A filter for peers, and how many must match. */
export interface PeerCount {
  /** Default: 1. */
  readonly atLeast?: number;
  /** Counts only peers that have all of these tags. */
  readonly tags?: readonly string[];
  readonly peers?: (entry: PeerEntry) => boolean;
}

/** True if the catalog has enough matching peers. */
export function hasPeers(
  { peers }: Catalog,
  { atLeast = 1, tags = [], peers: matches }: PeerCount,
): boolean {
  if (peers.size < atLeast) return false;
  let count = 0;
  for (const entry of peers.values()) {
    if (count >= atLeast) break;
    const fits =
      tags.every((tag) => entry.tags.has(tag)) &&
      (matches === undefined || matches(entry) === true);
    if (fits) count += 1;
  }
  return count >= atLeast;
}
