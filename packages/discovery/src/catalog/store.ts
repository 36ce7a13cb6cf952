import { fail, ok, type PeerId, type Result, type Watch, WatchSource } from "@mosaik/primitives";
import { backoffMs, equalBytes } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { estimateRoundTripMs } from "@mosaik/transport/internal";
import {
  coordinateWaits,
  type DiscoveryTuning,
  duplicateForgottenMs,
  entryLimits,
  smallNetworkPeers,
} from "../config.ts";
import { discoveryMetrics } from "../diagnostics.ts";
import type {
  Catalog,
  CatalogChange,
  DuplicateNode,
  EntryRefusal,
  PeerEntry,
} from "../discovery.ts";
import type { OfferAnswer } from "../offer-queries.ts";
import { AddressesOmitted, NodeDuplicated } from "../problems.ts";
import { CatalogState, type MergeOutcome, type Moment } from "./catalog.ts";
import { DuplicateOffers } from "./duplicate-offers.ts";
import {
  claimedSigner,
  compareVersions,
  type EntryId,
  OwnEntry,
  openEntry,
  type SignedEntry,
  sameTexts,
  signEntry,
} from "./entry.ts";
import type { LookListener } from "./snapshot.ts";
import type { SyncSource } from "./sync-session.ts";

/** The outcome of a received entry. */
export interface Ingested {
  /** The id of the entry, if it could be read. */
  readonly id: EntryId | undefined;
  /** `own` means an entry of the local peer, which is not merged. */
  readonly outcome: "new" | "duplicate" | "disputed" | "own" | "forged" | "refused";
  /** True for the newer entry of a peer that was removed as unreachable. */
  readonly isBack?: boolean;
  /** True for a new entry that changed nothing in the catalog. */
  readonly isRepeated?: boolean;
  /** The merged entry, or the reason for which it was refused. */
  readonly result: Result<PeerEntry, EntryRefusal>;
}

/** The parts of an {@link Ingested} entry that the protocols need. */
export type ReceivedEntry = Pick<Ingested, "id" | "outcome" | "isBack" | "isRepeated">;

/** The view of the catalog that the replication protocols use. */
export interface ReplicatedCatalog extends SyncSource {
  readonly catalog: {
    /** The living peers. */
    readonly peers: Pick<ReadonlyMap<PeerId, unknown>, "has" | "keys" | "size">;
  };
  /** The living peers that have the full catalog. */
  fullPeers(): Iterable<PeerId>;
  /** True if a peer has a partial catalog. The peer may be this node. */
  isPartial(peer: PeerId): boolean;
  /** True for a live peer whose entry has no address, such as a browser without a relay. */
  lacksAddress(peer: PeerId): boolean;
  /** The id of the local peer, and the version of its signed entry. */
  readonly ownId: EntryId;
  /** Signs the local entry if it has changed. With `anew`, it signs the entry in any case. */
  sign(options: { readonly anew?: boolean }): unknown;
  /** Signs the leave message of the local peer. */
  signLeave(): { readonly bytes: Uint8Array };
  /** The newest known version of a peer, even if the peer has departed. */
  versionOf(peer: PeerId): EntryId["version"] | undefined;
  /** The peers that were removed as unreachable. */
  unreachable(): PeerId[];
  isUnreachable(peer: PeerId): boolean;
  /** How often the local entry is repeated while it does not change, in milliseconds. */
  readonly repeatMs: number;
  /** The peers that have not repeated their entries for a long time. */
  silent(): PeerId[];
  /** True for a peer that should have repeated its entry by now. */
  isOverdue(peer: PeerId): boolean;
  /** Merges signed entries that came from `source`. */
  ingest(all: readonly Uint8Array[], source: PeerId): readonly ReceivedEntry[];
  /** Refutes a suspicion about a version of this node's entry by announcing a newer version. */
  refute(version: EntryId["version"]): void;
  /**
   * Removes a peer that cannot be reached. Returns `false` if it has announced a newer version in
   * the meantime.
   */
  lose(peer: PeerId, version: EntryId["version"]): boolean;
  /** Notes that a peer was reached, and restores it if it had been removed as unreachable. */
  revive(peer: PeerId): void;
}

/** The callbacks of a {@link CatalogStore}. */
export interface CatalogListener {
  /** The entry of the local peer changed, and must be announced. */
  changed(): void;
  /**
   * A newer entry of the local peer was received. It comes from an earlier run, or from a second
   * node with the same key.
   */
  superseded(): void;
  /** A peer was discovered, changed or departed. */
  event(event: CatalogChange): void;
  /** A peer or this node has a newer signed entry, whether or not its content has changed. */
  renewed(peer: PeerId): void;
  /** The time by which entries are dated and judged, in milliseconds since 1970. */
  now(): number;
  /** True if the clock of this node differs too much from the clocks of most peers. */
  isClockWrong(): boolean;
  /** Somebody has looked up the peers that offer an id. */
  looked: LookListener;
}

/**
 * Stores the catalog and the local entry. All changes to either go through this class, which first
 * updates the watched catalog and then emits the events.
 */
export class CatalogStore implements ReplicatedCatalog {
  readonly #context: ServiceContext;
  readonly #listener: CatalogListener;
  readonly #options: Required<DiscoveryTuning>;
  readonly #state: CatalogState;
  readonly #own: OwnEntry;
  readonly #watch: WatchSource<Catalog>;
  /** The number of refused entries, by error reason. */
  readonly refused = new Map<EntryRefusal, number>();
  /**
   * Another running node with the same key as this node, and the monotonic time of its last entry.
   */
  readonly duplicate = new WatchSource<DuplicateNode | undefined>(undefined);
  /**
   * The `repeatMs` of the source. A partial catalog adopts it, because it cannot see the size of
   * the network.
   */
  sourceRepeatMs = 0;
  readonly #problems: ProblemReporter;
  #duplicateAtMs = 0;
  readonly #duplicateOffers = new DuplicateOffers();
  #clockSetAtMs = Number.NEGATIVE_INFINITY;
  #signed: SignedEntry | undefined;
  /**
   * The earliest time at which a new coordinate justifies an announcement, in monotonic
   * milliseconds.
   */
  #coordinateDueMs: number;
  #coordinateAnnouncements = 0;

  /**
   * @throws `RangeError` if a tag of the node is not valid. `TOO_LARGE` if there are too many tags.
   */
  constructor(
    context: ServiceContext,
    options: Required<DiscoveryTuning> & { readonly isPartial: boolean },
    listener: CatalogListener,
  ) {
    this.#context = context;
    this.#problems = context.diagnostics.problems();
    this.#coordinateDueMs = context.clock.monotonic() + coordinateWaits.firstMs;
    this.#listener = listener;
    this.#options = options;
    this.#own = new OwnEntry({
      peer: context.peer,
      network: context.networkId,
      nowMs: context.clock.now(),
      tags: context.tags,
      addresses: context.addresses.value,
      learned: context.addresses.value.filter((address) => context.isLearnedAddress(address)),
      isPartial: options.isPartial,
    });
    for (const ticket of context.tickets) this.#own.addTicket(ticket);
    this.#state = new CatalogState({
      network: context.networkId,
      me: this.#own.entry,
      ...options,
      peersMax: options.maxCatalogPeers,
      looked: listener.looked,
      isConnected: (peer) => context.connections.value.has(peer),
    });
    this.#watch = new WatchSource<Catalog>(this.#state.snapshot);
    const duplicates = context.meter.gauge(discoveryMetrics.duplicates);
    duplicates.set(0);
    this.duplicate.subscribe((other) => duplicates.set(other === undefined ? 0 : 1));
    this.sign();
  }

  get watch(): Watch<Catalog> {
    return this.#watch;
  }

  /** The current catalog. */
  get catalog(): Catalog {
    return this.#watch.value;
  }

  get summary(): SyncSource["summary"] {
    return this.#state.summary;
  }

  /** The local entry, signed. */
  get own(): Uint8Array {
    return this.sign().bytes;
  }

  get ownId(): EntryId {
    const { peer, version } = this.sign().entry;
    return { peer, version };
  }

  bytesOf(peer: PeerId): Uint8Array | undefined {
    return peer === this.#context.peer ? this.own : this.#state.bytesOf(peer);
  }

  versionOf(peer: PeerId): EntryId["version"] | undefined {
    return this.#state.versionOf(peer);
  }

  *fullPeers(): Iterable<PeerId> {
    for (const { peer, partial } of this.catalog.peers.values()) if (!partial) yield peer;
  }

  /**
   * The peers that can be the source of a partial catalog. Peers that cannot be dialled are used
   * only if there are no others.
   */
  sources(): PeerId[] {
    const full = [...this.catalog.peers.values()].filter(({ partial }) => !partial);
    const dialable = full.filter(({ addresses }) => addresses.length > 0);
    return (dialable.length > 0 ? dialable : full).map(({ peer }) => peer);
  }

  isPartial(peer: PeerId): boolean {
    const { me, peers } = this.catalog;
    return (peer === me.peer ? me : peers.get(peer))?.partial === true;
  }

  lacksAddress(peer: PeerId): boolean {
    return this.catalog.peers.get(peer)?.addresses.length === 0;
  }

  unreachable(): PeerId[] {
    return this.#state.unreachable();
  }

  /** True for a peer that was removed as unreachable. */
  isUnreachable(peer: PeerId): boolean {
    return this.#state.isUnreachable(peer);
  }

  /**
   * True if every address belongs to this node or to a peer in the catalog. One match is not
   * enough, because many peers have the same loopback address.
   */
  areKnown(addresses: readonly string[]): boolean {
    const { me, peers } = this.catalog;
    const unknown = new Set(addresses.map((address) => address.replace(/\/p2p\/[^/]+$/, "")));
    for (const entry of [me, ...peers.values()]) {
      for (const address of entry.addresses) unknown.delete(address);
      if (unknown.size === 0) return true;
    }
    return false;
  }

  /** The corrected wall clock, in milliseconds. See `OwnEntry.clockBehindMs`. */
  get wallMs(): number {
    return this.#listener.now() + this.#own.clockBehindMs;
  }

  /** Milliseconds since the last entry of a peer. */
  ageMs(peer: PeerId): number {
    const now = this.#context.clock.monotonic();
    return now - (this.#state.heardAt(peer) ?? now);
  }

  /**
   * The estimated round-trip time to a peer in milliseconds, or `undefined` while either node has
   * no coordinate.
   */
  estimatedRttMs(peer: PeerId): number | undefined {
    const [own, other] = [this.#context.coordinates.settled, this.#state.coordinateOf(peer)];
    return own && other && estimateRoundTripMs(own, other);
  }

  /** Reports the addresses of this node that do not fit into its entry. */
  reviewAddresses(): void {
    const { addresses } = this.#own.entry;
    const omitted = this.#context.addresses.value.filter((one) => !addresses.includes(one));
    if (omitted.length === 0) return this.#problems.clear(AddressesOmitted);
    const { addressesMax, addressBytesMax, bytesMax } = entryLimits;
    const message = `a catalog entry holds ${addressesMax} addresses of ${addressBytesMax} bytes, and ${bytesMax} bytes in all, so peers do not learn of ${omitted.join(", ")}`;
    this.#problems.set(AddressesOmitted, {}, message);
  }

  /**
   * Announces the network coordinate of this node if it has moved noticeably since the last entry.
   * Entries that are signed for other reasons carry the current coordinate anyway.
   */
  reviewCoordinate(): void {
    const now = this.#context.clock.monotonic();
    if (now < this.#coordinateDueMs) return;
    if (!this.#context.coordinates.isOutdated(this.#signed?.coordinate)) return;
    // The first wait began at the start of the node. Coordinates drift at different times, so they need no jitter.
    this.#coordinateAnnouncements++;
    const waits = 1 + this.#coordinateAnnouncements;
    this.#coordinateDueMs = now + backoffMs(coordinateWaits, waits, "no-jitter");
    this.#own.renew();
    this.#listener.changed();
  }

  get repeatMs(): number {
    const { announceIntervalMs } = this.#options;
    // An entry that is rarely repeated lives long, and an entry with a wrong time must not.
    const isClockNew = this.#context.clock.monotonic() < this.#clockSetAtMs + announceIntervalMs;
    if (isClockNew || this.#listener.isClockWrong()) return announceIntervalMs;
    const { size } = this.catalog.peers;
    const bySize = Math.round(announceIntervalMs * Math.max(1, size / smallNetworkPeers));
    return Math.max(bySize, this.sourceRepeatMs);
  }

  silent(): PeerId[] {
    return this.#state.silent(this.#context.clock.monotonic());
  }

  isOverdue(peer: PeerId): boolean {
    return this.#state.isOverdue(peer, this.#context.clock.monotonic());
  }

  /**
   * Signs the local entry if it has changed, or in any case with `anew`. Nothing is signed after
   * the leave message.
   */
  sign(options: { readonly anew?: boolean } = {}): SignedEntry {
    if (this.#signed?.gone === true) return this.#signed;
    if (this.#signed === undefined || this.#own.isFresh || options.anew === true) {
      const entry = this.#own.next(this.#listener.now());
      this.#signed = signEntry(entry, {
        identity: this.#context.identity,
        gone: false,
        coordinate: this.#context.coordinates.settled,
        repeatMs: this.repeatMs,
      });
      this.#state.setSignedOwn(this.#signed);
      this.#listener.renewed(entry.peer);
    }
    return this.#signed;
  }

  signLeave(): SignedEntry {
    const entry = this.#own.next(this.#listener.now());
    const repeatMs = Math.max(this.repeatMs, this.#signed?.repeatMs ?? 0);
    this.#signed = signEntry(entry, { identity: this.#context.identity, gone: true, repeatMs });
    this.#listener.renewed(entry.peer);
    return this.#signed;
  }

  /** Changes the local entry. If `change` throws, the entry stays as it is. */
  change(change: (own: OwnEntry) => boolean): void {
    if (!change(this.#own)) return;
    this.#setOwnEntry();
    this.#listener.changed();
  }

  refute(version: EntryId["version"]): void {
    if (!this.#own.refute(version)) return;
    this.#context.log.info("another node took this one for dead: announcing a newer entry", {
      version,
    });
    this.#setOwnEntry();
    this.#listener.changed();
  }

  /**
   * Replaces the local entry with an entry of a new epoch, because its time came from a wrong
   * clock. See `OwnEntry.restart`.
   */
  restart(how?: "unannounced"): void {
    this.#clockSetAtMs = this.#context.clock.monotonic();
    this.#own.restart(this.#listener.now(), how);
    this.#setOwnEntry();
    this.#listener.changed();
  }

  /**
   * Limits the clock correction that was taken from an earlier run of this node to the most that
   * any peer's clock is ahead. The earlier run may itself have had a wrong clock.
   */
  limitCorrection(maxMs: number): void {
    if (this.#own.limitCorrection(maxMs)) this.restart();
  }

  /** Merges entries that came from `source`, and updates the watched catalog once. */
  ingest(all: readonly Uint8Array[], source: PeerId): Ingested[] {
    const events: CatalogChange[] = [];
    const ingested = all.map((bytes) => this.#ingestOne(bytes, source, events));
    this.#report(events);
    return ingested;
  }

  lose(peer: PeerId, version: EntryId["version"]): boolean {
    const known = this.#state.versionOf(peer);
    if (known === undefined || compareVersions(known, version) !== 0) return false;
    const event = this.#state.depart(peer, "unreachable", this.#moment());
    if (event === undefined) return false;
    this.#report([event]);
    return true;
  }

  revive(peer: PeerId): void {
    this.#report(this.#state.revive(peer, this.#moment()));
  }

  /** Removes peers that a partial catalog no longer needs. */
  drop(peers: readonly PeerId[]): void {
    if (peers.length > 0) this.#report(peers.flatMap((peer) => this.#state.drop(peer)));
  }

  /**
   * Replaces the catalog with an equal snapshot, so that its listeners notice which questions have
   * been answered.
   */
  touch(): void {
    this.#setOwnEntry();
  }

  /** Removes expired peers, and a duplicate of this node that is gone. */
  sweep(): void {
    const silentMs = this.#context.clock.monotonic() - this.#duplicateAtMs;
    if (silentMs > duplicateForgottenMs) this.#forgetDuplicate();
    const { events, forgotten } = this.#state.sweep(this.#moment());
    for (const peer of forgotten) {
      if (!this.catalog.peers.has(peer)) this.#context.setAddresses(peer, []);
    }
    this.#report(events);
  }

  /** Records a peer's answer about the offers that do not fit into its entry. */
  setAnswer(peer: PeerId, answer: OfferAnswer): void {
    this.#state.setAnswer(peer, answer);
    this.#watch.set(this.#state.snapshot);
  }

  /** Removes revoked tickets from the entries. */
  withdrawTickets(): void {
    this.#report(this.#state.withdrawTickets((ticket) => this.#context.isRevoked(ticket)));
  }

  /** Ends the watch. */
  close(): void {
    this.duplicate.close();
    this.#watch.close();
  }

  #ingestOne(bytes: Uint8Array, source: PeerId, events: CatalogChange[]): Ingested {
    const known = this.#recognise(bytes);
    if (known !== undefined) return known;
    const opened = openEntry(Uint8Array.from(bytes), this.#context.ed25519);
    if (!opened.ok) return this.#refused(undefined, "forged", opened.error);
    const { entry } = opened.value;
    if (entry.peer === this.#context.peer) return this.#meet(opened.value);
    const tickets = entry.tickets.filter((ticket) => !this.#context.isRevoked(ticket));
    const valid = { ...opened.value, entry: { ...entry, tickets } };
    const isBack = this.#state.isUnreachable(entry.peer);
    const merged = this.#state.merge(valid, source, this.#moment());
    if (merged.kind === "refused") return this.#refusedBy(merged, entry);
    events.push(...merged.events);
    this.#listener.renewed(entry.peer);
    const isRepeated = merged.events.length === 0;
    return { id: idOf(entry), outcome: "new", isBack, isRepeated, result: ok(entry) };
  }

  /** A known entry is recognised by its bytes, without verifying the signature again. */
  #recognise(bytes: Uint8Array): Ingested | undefined {
    const signer = claimedSigner(bytes);
    if (signer === undefined) return undefined;
    const held = this.#state.bytesOf(signer);
    const version = this.#state.versionOf(signer);
    if (held === undefined || version === undefined || !equalBytes(held, bytes)) return undefined;
    const result = fail("stale" as const);
    return { id: { peer: signer, version }, outcome: "duplicate", result };
  }

  #meet({ entry, gone }: SignedEntry): Ingested {
    const { clock, log, dialsOnly } = this.#context;
    // The time of the seeds needs no correction from an earlier run.
    if (this.#own.meet(entry, dialsOnly ? entry.at.getTime() : clock.now())) {
      const message = "replacing an entry of this node that it did not sign in this run";
      log.info(message, { version: entry.version });
      this.#duplicateOffers.add(entry);
      if (this.#own.hasDuplicate) {
        if (gone) this.#forgetDuplicate();
        else this.#setDuplicate(entry.addresses);
      }
      this.#setOwnEntry();
      this.#listener.superseded();
    }
    return this.#refused(idOf(entry), "own", "stale");
  }

  #forgetDuplicate(): void {
    this.#problems.clear(NodeDuplicated);
    this.duplicate.set(undefined);
  }

  #setDuplicate(otherAddresses: readonly string[]): void {
    const { clock } = this.#context;
    const known = this.duplicate.value;
    this.#duplicateAtMs = clock.monotonic();
    const otherOffers = this.#duplicateOffers.all;
    if (known !== undefined && otherAddresses.join() === known.otherAddresses.join()) {
      if (known.otherOffers !== otherOffers) this.duplicate.set({ ...known, otherOffers });
      return;
    }
    const { addresses } = this.#own.entry;
    this.duplicate.set({ addresses, otherAddresses, otherOffers });
    const message =
      "another node runs with the secret key of this one, and groups can lose data: stop the copy, and " +
      "start it with an empty folder and a new key";
    this.#problems.set(NodeDuplicated, {}, message, { addresses, otherAddresses });
  }

  #refusedBy(merged: Extract<MergeOutcome, { kind: "refused" }>, entry: PeerEntry): Ingested {
    const outcome = merged.disputed ? "disputed" : merged.duplicate ? "duplicate" : "refused";
    return this.#refused(idOf(entry), outcome, merged.reason);
  }

  #refused(id: EntryId | undefined, outcome: Ingested["outcome"], reason: EntryRefusal): Ingested {
    this.refused.set(reason, (this.refused.get(reason) ?? 0) + 1);
    this.#context.meter.counter(discoveryMetrics.refused, reason).add();
    return { id, outcome, result: fail(reason) };
  }

  #setOwnEntry(): void {
    this.#state.setOwnEntry(this.#own.entry);
    this.#watch.set(this.#state.snapshot);
  }

  /**
   * Updates the addresses, then the catalog, and then emits the events, so that each step can rely
   * on the earlier steps.
   */
  #report(events: readonly CatalogChange[]): void {
    for (const event of events) {
      const { peer, addresses } = event.entry;
      if (event.kind === "updated" && sameTexts(addresses, event.previous.addresses)) continue;
      if (event.kind !== "departed") this.#context.setAddresses(peer, addresses);
      else if (event.reason !== "unreachable") this.#context.setAddresses(peer, []);
    }
    this.#watch.set(this.#state.snapshot);
    this.#context.meter.gauge(discoveryMetrics.peers).set(this.catalog.peers.size);
    for (const event of events) this.#listener.event(event);
  }

  #moment(): Moment {
    return { wallMs: this.wallMs, monotonicMs: this.#context.clock.monotonic() };
  }
}

function idOf({ peer, version }: PeerEntry): EntryId {
  return { peer, version };
}
