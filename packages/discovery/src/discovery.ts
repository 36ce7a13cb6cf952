import type { Condition, Digest, NetworkId, PeerId, Result, Watch } from "@mosaik/primitives";
import type { Service } from "@mosaik/transport";
import type { EntryRefusal } from "./catalog/entry.ts";

/** The entry of a peer: its description of itself, signed by it. */
export interface PeerEntry {
  readonly peer: PeerId;
  readonly network: NetworkId;
  /** The newest version replaces all others. */
  readonly version: EntryVersion;
  /** The time of the signature by the peer's wall clock, milliseconds. */
  readonly at: number;
  /** Addresses of the peer, as multiaddrs without its id. At most 16. */
  readonly addresses: readonly string[];
  /** Tags of the peer. **Claims, not permissions:** any peer can use any tag. At most 64. */
  readonly tags: ReadonlySet<string>;
  /**
   * Offers of the peer: ids by the kind of offer, such as `stream.producer`. At most 64 of a kind and 256
   * in all, where the peer is another one: see `more`.
   */
  readonly offers: ReadonlyMap<string, ReadonlySet<Digest>>;
  /** The kinds of which the peer has more offers than that. {@link Catalog.offering} asks for them. */
  readonly more?: ReadonlyMap<string, MoreOffers>;
  /** Bearer tokens that prove permissions of the peer. Discovery does not read them. */
  readonly tickets: readonly string[];
  /** True for a peer with a partial catalog; absent for others. */
  readonly partial?: true;
}

/** The offers of one kind that do not all fit into an entry. */
export interface MoreOffers {
  /** The number of all. */
  readonly count: number;
  /** A number that changes with them while the node runs. */
  readonly revision: number;
}

/**
 * Orders the entries of one peer: by `epoch`, then by `sequence`. A peer begins a new epoch when it
 * starts and when its clock was set: that of its wall clock, or one more than the highest epoch of its
 * own that it meets in the network. So a clock that was set back does not make a peer invisible.
 */
export interface EntryVersion {
  readonly epoch: number;
  readonly sequence: number;
}

/** An entry with measurements of this node. Predicates for peers get it. */
export interface PeerInfo extends PeerEntry {
  /** Smoothed round-trip time in milliseconds, `undefined` while there is no connection. */
  readonly rttMs: number | undefined;
  /**
   * Round-trip time in milliseconds as network coordinates estimate it, for peers without a connection too. Half of the
   * estimates are wrong by less than a fifth. `undefined` in the first minute of either node.
   */
  readonly estimatedRttMs?: number | undefined;
}

/** An immutable snapshot of the peers of the network as this node knows them. */
export interface Catalog {
  /**
   * The other peers, the local one not among them, in no particular order. A partial catalog has those that were asked
   * for, those that are connected, and a few with the full one.
   */
  readonly peers: ReadonlyMap<PeerId, PeerEntry>;
  /** The entry of the local peer. */
  readonly me: PeerEntry;
  /**
   * The other peers that offer an id. Peers with more offers than fit into an entry are asked about it first, and so
   * is the source of a partial catalog: the catalog changes when they have answered.
   */
  offering(kind: string, id: Digest): readonly PeerEntry[];
}

/** An event of a peer in the catalog. */
export type DiscoveryEvent =
  | { readonly kind: "discovered"; readonly entry: PeerEntry }
  /** The content of the entry changed, or its epoch. A repeated announcement is not an event. */
  | { readonly kind: "updated"; readonly entry: PeerEntry; readonly before: PeerEntry }
  | { readonly kind: "departed"; readonly entry: PeerEntry; readonly reason: DepartureReason }
  /** `missed` events before this one were dropped, as the reader was too slow. Read the catalog. */
  | { readonly kind: "lagged"; readonly missed: number };

/**
 * The reason why a peer was removed from the catalog: it closed (`left`), it was silent for the purge
 * time, it could not be reached, or it was evicted: the catalog has no room, or is partial and no longer needs it.
 */
export type DepartureReason = "left" | "expired" | "unreachable" | "evicted";

/** The wall clock of a node, compared with those of its connected peers. */
export interface ClockStatus {
  /**
   * Milliseconds since 1970, corrected where the clock is behind an earlier run of this node, as its peers
   * remember it.
   */
  readonly wallMs: number;
  /** How far it is ahead of theirs (behind where negative), ms: the median. `undefined` without peers. */
  readonly aheadMs: number | undefined;
  /** The number of peers that it was compared with. */
  readonly compared: number;
  /**
   * The peers whose clocks differ by more than `driftMs`, with how far they are ahead of this one, ms.
   * The node refuses their entries, or they refuse its own.
   */
  readonly differing: ReadonlyMap<PeerId, number>;
}

/** Another node that runs with the secret key of this one, as a cloned machine does. */
export interface DuplicateNode {
  /** The addresses of this node, as multiaddrs. */
  readonly addresses: readonly string[];
  /** Those of the other one. */
  readonly otherAddresses: readonly string[];
  /**
   * Everything that the other node was seen to offer, even if it has withdrawn it since: ids by the
   * kind of offer, or `"many"` if there were too many to list.
   */
  readonly otherOffers: ReadonlyMap<string, ReadonlySet<Digest> | "many">;
}

/** The discovery service of a node. */
export interface Discovery extends Service {
  /** The catalog; a new snapshot whenever the content or the epoch of an entry changes. */
  readonly catalog: Watch<Catalog>;
  /**
   * True once this node has joined its network: it has exchanged catalogs with a peer, or has no seed
   * but itself. Never becomes false again.
   */
  readonly joined: Watch<boolean>;
  /**
   * True while this node has not joined yet, but is connecting to a seed or exchanging catalogs with one. It is false
   * while all seeds refuse or do not answer, although the node keeps trying them.
   */
  readonly isJoining: boolean;
  /**
   * True once the nodes that answered the first query by mDNS are in the catalog, which takes 0.3 to 1.5 seconds.
   * Without mDNS it is true from the start. `joined` does not wait for this, so that a lone node starts at once.
   */
  readonly searched: Watch<boolean>;
  /** The clock of this node, compared with those of its peers. */
  readonly clock: ClockStatus;
  /**
   * Another running node with the same secret key; `undefined` without one. **Both fail in ways that are
   * hard to explain:** peers connect to one or the other, and groups can lose data. Found within seconds of
   * both being in the network, and forgotten a minute after the last sign of the other.
   */
  readonly duplicate: Watch<DuplicateNode | undefined>;
  /** The local entry as signed bytes, for handing to a peer. */
  readonly signedEntry: Uint8Array;
  /** The entry and measurements of a peer; `undefined` where it is not in the catalog. */
  info(peer: PeerId): PeerInfo | undefined;
  /**
   * As `info`, but a node with a partial catalog first asks for a peer that it lacks. It then follows the peer for a
   * minute, and as long as the two are connected.
   *
   * @throws `CLOSED` when the service closes first; the reason of `signal` when it aborts.
   */
  find(peer: PeerId, options?: { readonly signal?: AbortSignal }): Promise<PeerInfo | undefined>;
  /**
   * True while `offering(kind, id)` of the catalog may lack peers, as a question about the id has no answer yet. The
   * catalog changes when it has. Check it before concluding that no peer offers the id. Questions to peers for which
   * `counts` returns false are left out, so that a peer whose answer does not matter cannot keep the caller waiting.
   */
  isAsking(kind: string, id: Digest, counts?: (peer: PeerId) => boolean): boolean;
  /**
   * Follows the events from now on. A slow reader gets a `lagged` event with the number of events it
   * missed. Ends when `signal` aborts or the service closes.
   */
  events(options?: { readonly signal?: AbortSignal }): AsyncIterable<DiscoveryEvent>;
  /**
   * Conditions: `discovered` is true while at least `atLeast` (default: 1) matching peers are known. A partial catalog
   * follows the peers with the first of `tags` from then on; without `tags`, `peers` and `atLeast` make it follow all.
   */
  readonly when: {
    discovered(options?: {
      readonly atLeast?: number;
      readonly tags?: readonly string[];
      readonly peers?: (entry: PeerEntry) => boolean;
      readonly signal?: AbortSignal;
    }): Condition;
  };
  /**
   * Adds an offer to the entry of this node, until disposed of. Offers are counted: the last disposal
   * removes the id. Changes of one turn are announced together, at once. A node can offer 65,536 ids of 16
   * kinds.
   *
   * @throws `TOO_LARGE`.
   */
  offer(kind: string, id: Digest): Disposable;
  /**
   * Adds tags.
   *
   * @throws `RangeError` if a tag is not valid; `TOO_LARGE`.
   */
  addTags(...tags: readonly string[]): void;
  /** Removes tags; those it does not have are ignored. */
  removeTags(...tags: readonly string[]): void;
  /**
   * Adds a bearer token to the entry, until disposed of. A node holds at most eight tickets. If there is no room for
   * the new ticket, JWTs that have expired give up their places.
   *
   * @throws `RangeError` if the text cannot be a ticket; `TOO_LARGE`.
   */
  addTicket(ticket: string): Disposable;
  /**
   * Adds a signed entry that came in another way than gossip. Never throws: returns the reason where
   * it is refused.
   */
  addEntry(signedEntry: Uint8Array): Result<PeerEntry, EntryRefusal>;
  /**
   * Synchronises the catalog with that of a peer now. Where one of the two is partial, they only exchange their entries.
   *
   * @throws `UNAVAILABLE`; the reason of `signal` when it aborts.
   */
  sync(peer: PeerId, options?: { readonly signal?: AbortSignal }): Promise<void>;
}
