import { digest, type NetworkId, type PeerId } from "@mosaik/primitives";
import { compareBytes, concatBytes, decodeHex } from "@mosaik/primitives/internal";
import type { NetworkCoordinate } from "@mosaik/transport/internal";
import {
  announceTimings,
  bucketCount,
  failureDetectorLimits,
  lifeIntervals,
  summaryRowBytes,
} from "../config.ts";
import type {
  CatalogChange,
  DepartureReason,
  EntryRefusal,
  EntryVersion,
  PeerEntry,
} from "../discovery.ts";
import type { OfferAnswer } from "../offer-queries.ts";
import { compareVersions, type EntryId, type SignedEntry, sameContent } from "./entry.ts";
import { bucketOf } from "./immutable-map.ts";
import { CatalogSnapshot, type LookListener } from "./snapshot.ts";

/** A moment on both the wall clock and the monotonic clock, in milliseconds. */
export interface Moment {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** The outcome of merging an entry. */
export type MergeOutcome =
  /** The entry was newer. If there are no events, its content was unchanged. */
  | { readonly kind: "merged"; readonly events: readonly CatalogChange[] }
  | {
      readonly kind: "refused";
      readonly reason: EntryRefusal;
      /** True if the catalog already has this exact entry. */
      readonly duplicate: boolean;
      /**
       * True if another node still has an entry that we removed as unreachable, so we should check
       * the peer again.
       */
      readonly disputed: boolean;
    };

/** The newest entry of a peer, whether the peer is alive or has departed. */
interface CatalogRecord {
  /** The last entry that had new content. Later versions only repeated it. */
  readonly entry: PeerEntry;
  readonly version: EntryVersion;
  /** The newest signed entry, or the leave message. */
  readonly bytes: Uint8Array;
  /** The peer's network coordinate in the newest signed entry. */
  readonly coordinate?: NetworkCoordinate | undefined;
  /** When the entry expires, in monotonic milliseconds. */
  readonly expiresAtMs: number;
  /** The age at which entries of this version expire, in milliseconds. */
  readonly lifeMs: number;
  /** How often the peer repeats its entry, in milliseconds. */
  readonly repeatMs: number;
}

interface Living extends CatalogRecord {
  readonly heardAtMs: number;
}

interface Departed extends CatalogRecord {
  readonly reason: DepartureReason;
  readonly forgetAtMs: number;
}

/** Options of a {@link CatalogState}. */
export interface CatalogInit {
  readonly network: NetworkId;
  readonly me: PeerEntry;
  readonly purgeMs: number;
  readonly driftMs: number;
  readonly peersMax: number;
  /** Returns true for connected peers, which are never evicted to make room for others. */
  readonly isConnected: (peer: PeerId) => boolean;
  readonly looked?: LookListener;
}

/**
 * The state of the catalog: the newest signed entry of each peer.
 *
 * Invariants:
 * 1. Merging is commutative, associative and idempotent. The newest version wins, and between two
 *    entries of the same version, the entry with the greater bytes wins. This holds below the limit
 *    of peers, and for merges at the same moment.
 * 2. A departed peer comes back only with a newer version, or because it was reached. Departures
 *    are kept for longer than entries of that version are accepted.
 * 3. An entry that is from the future, from another network, or too old changes nothing.
 * 4. The snapshot is replaced only if the content or the epoch of an entry has changed. Repeated
 *    announcements change nothing.
 */
export class CatalogState {
  readonly #init: CatalogInit;
  readonly #living = new Map<PeerId, Living>();
  readonly #departed = new Map<PeerId, Departed>();
  readonly #sources = new EntrySources();
  /**
   * The versions that may be passed on, which are the versions of live peers, of the local peer and
   * of leave messages.
   */
  readonly summary = new CatalogSummary();
  #ownBytes: Uint8Array | undefined;
  #snapshot: CatalogSnapshot;
  /** No entry expires and no peer counts as silent before these monotonic times. */
  #sweepAtMs = Number.POSITIVE_INFINITY;
  #silentAtMs = Number.POSITIVE_INFINITY;

  constructor(init: CatalogInit) {
    this.#init = init;
    this.#snapshot = CatalogSnapshot.of(init.me, init.looked);
  }

  get snapshot(): CatalogSnapshot {
    return this.#snapshot;
  }

  /** The signed entry or leave message of a peer that may be passed on. */
  bytesOf(peer: PeerId): Uint8Array | undefined {
    if (peer === this.#snapshot.me.peer) return this.#ownBytes;
    const departed = this.#departed.get(peer);
    if (departed?.reason === "left") return departed.bytes;
    return this.#living.get(peer)?.bytes;
  }

  /** The newest known version of a peer, even if the peer has departed. */
  versionOf(peer: PeerId): EntryVersion | undefined {
    if (peer === this.#snapshot.me.peer) return this.#snapshot.me.version;
    return this.#held(peer)?.version;
  }

  /** When the last entry of a live peer arrived, in monotonic milliseconds. */
  heardAt(peer: PeerId): number | undefined {
    return this.#living.get(peer)?.heardAtMs;
  }

  /** The network coordinate of a live peer, if it has announced its coordinate. */
  coordinateOf(peer: PeerId): NetworkCoordinate | undefined {
    return this.#living.get(peer)?.coordinate;
  }

  /** The live peers that have not repeated their entries for a long time. */
  silent(monotonicMs: number): PeerId[] {
    if (monotonicMs < this.#silentAtMs) return [];
    this.#silentAtMs = Number.POSITIVE_INFINITY;
    const peers: PeerId[] = [];
    for (const [peer, living] of this.#living) {
      const silentAtMs = this.#silentAt(living);
      this.#silentAtMs = Math.min(this.#silentAtMs, silentAtMs);
      if (silentAtMs < monotonicMs) peers.push(peer);
    }
    return peers.sort();
  }

  /** True for a live peer that should have repeated its entry by now, even with the largest jitter. */
  isOverdue(peer: PeerId, monotonicMs: number): boolean {
    const living = this.#living.get(peer);
    if (living === undefined) return false;
    return monotonicMs > living.heardAtMs + (1 + announceTimings.jitterFraction) * living.repeatMs;
  }

  /** The peers that were removed as unreachable. */
  unreachable(): PeerId[] {
    const peers: PeerId[] = [];
    for (const [peer, { reason }] of this.#departed) if (reason === "unreachable") peers.push(peer);
    return peers.sort();
  }

  /** True for a peer that was removed as unreachable. */
  isUnreachable(peer: PeerId): boolean {
    return this.#departed.get(peer)?.reason === "unreachable";
  }

  /** Replaces the entry of the local peer in the snapshot. */
  setOwnEntry(me: PeerEntry): void {
    this.#snapshot = this.#snapshot.withMe(me);
  }

  /** Records a peer's answer about the offers that do not fit into its entry. */
  setAnswer(peer: PeerId, { kind, asked, offered, notes }: OfferAnswer): void {
    this.#snapshot = this.#snapshot.answered(peer, kind, asked, offered, notes);
  }

  /** Sets the local peer's signed entry, which is what other nodes receive. */
  setSignedOwn(signed: SignedEntry): void {
    this.#ownBytes = signed.bytes;
    this.summary.set(signed.entry.peer, signed.entry.version);
  }

  /** Merges a signed entry of another peer that came from `source`. */
  merge(signed: SignedEntry, source: PeerId, now: Moment): MergeOutcome {
    const reason = this.#refusal(signed, now);
    if (reason !== undefined) return this.#refused(reason, signed);
    return signed.gone ? this.#mergeLeave(signed, now) : this.#mergeEntry(signed, source, now);
  }

  /** Removes a living peer that is silent or cannot be reached. */
  depart(peer: PeerId, reason: "unreachable" | "expired", now: Moment): CatalogChange | undefined {
    const living = this.#living.get(peer);
    if (living === undefined) return undefined;
    this.#remove(peer);
    this.#remember(peer, { ...living, reason }, now);
    return { kind: "departed", entry: living.entry, reason };
  }

  /**
   * Removes a living peer without recording a departure, so that the same entry would be accepted
   * again.
   */
  drop(peer: PeerId): readonly CatalogChange[] {
    const living = this.#living.get(peer);
    this.#remove(peer);
    return living === undefined
      ? []
      : [{ kind: "departed", entry: living.entry, reason: "evicted" }];
  }

  /** Notes that a peer was reached, and restores it if it had been removed as unreachable. */
  revive(peer: PeerId, now: Moment): readonly CatalogChange[] {
    const living = this.#living.get(peer);
    if (living !== undefined) this.#store({ ...living, heardAtMs: now.monotonicMs });
    const departed = this.#departed.get(peer);
    if (departed?.reason !== "unreachable" || departed.expiresAtMs <= now.monotonicMs) return [];
    const evicted = this.#makeRoom(peer);
    if (evicted === "full") return [];
    this.#departed.delete(peer);
    this.#sources.add(peer, peer);
    this.#store({ ...departed, heardAtMs: now.monotonicMs });
    this.#snapshot = this.#snapshot.with(departed.entry);
    return [...evicted, { kind: "discovered", entry: departed.entry }];
  }

  /** Removes revoked tickets from the entries of living peers. */
  withdrawTickets(isRevoked: (ticket: string) => boolean): readonly CatalogChange[] {
    const events: CatalogChange[] = [];
    for (const living of this.#living.values()) {
      const before = living.entry;
      const tickets = before.tickets.filter((ticket) => !isRevoked(ticket));
      if (tickets.length === before.tickets.length) continue;
      const entry = { ...before, tickets };
      this.#store({ ...living, entry });
      this.#snapshot = this.#snapshot.with(entry);
      events.push({ kind: "updated", entry, previous: before });
    }
    return events;
  }

  /** Removes expired peers, and departures that no acceptable entry could undo any more. */
  sweep(now: Moment): { readonly events: CatalogChange[]; readonly forgotten: PeerId[] } {
    const events: CatalogChange[] = [];
    const forgotten: PeerId[] = [];
    if (now.monotonicMs < this.#sweepAtMs) return { events, forgotten };
    this.#sweepAtMs = Number.POSITIVE_INFINITY;
    for (const [peer, { expiresAtMs }] of this.#living) {
      if (expiresAtMs > now.monotonicMs) {
        this.#sweepAtMs = Math.min(this.#sweepAtMs, expiresAtMs);
        continue;
      }
      const event = this.depart(peer, "expired", now);
      if (event !== undefined) events.push(event);
    }
    for (const [peer, { forgetAtMs }] of this.#departed) {
      if (forgetAtMs > now.monotonicMs) {
        this.#sweepAtMs = Math.min(this.#sweepAtMs, forgetAtMs);
        continue;
      }
      this.#forget(peer);
      forgotten.push(peer);
    }
    return { events, forgotten };
  }

  #refusal(signed: SignedEntry, now: Moment): EntryRefusal | undefined {
    const { entry, bytes } = signed;
    const { network, driftMs } = this.#init;
    if (entry.networkId !== network) return "foreign";
    const held = this.#held(entry.peer);
    if (held !== undefined) {
      const order = compareVersions(entry.version, held.version);
      if (order < 0) return "stale";
      if (order === 0 && (this.#isOwnVerdict(entry.peer) || compareBytes(bytes, held.bytes) <= 0))
        return "stale";
    }
    if (entry.at.getTime() > now.wallMs + driftMs) return "future";
    if (entry.at.getTime() <= now.wallMs - this.#lifeMs(signed)) return "expired";
    return undefined;
  }

  #lifeMs({ repeatMs }: SignedEntry): number {
    return Math.max(this.#init.purgeMs, lifeIntervals * repeatMs);
  }

  #silentAt({ heardAtMs, repeatMs }: Living): number {
    return heardAtMs + failureDetectorLimits.silentIntervals * repeatMs;
  }

  #refused(reason: EntryRefusal, { entry, bytes }: SignedEntry): MergeOutcome {
    const held = this.#held(entry.peer);
    const same = held !== undefined && compareVersions(entry.version, held.version) === 0;
    const disputed = same && this.isUnreachable(entry.peer);
    const duplicate = same && !disputed && compareBytes(bytes, held.bytes) === 0;
    return { kind: "refused", reason, duplicate, disputed };
  }

  #mergeLeave(signed: SignedEntry, now: Moment): MergeOutcome {
    const { peer, version } = signed.entry;
    const living = this.#living.get(peer);
    const full = this.#departed.size >= this.#init.peersMax && !this.#departed.has(peer);
    if (living === undefined && full) return this.#refused("full", signed);
    this.#remove(peer);
    const { bytes, repeatMs } = signed;
    const entry = living?.entry ?? signed.entry;
    const expiresAtMs = now.monotonicMs;
    const lifeMs = Math.max(living?.lifeMs ?? 0, this.#lifeMs(signed));
    this.#remember(
      peer,
      { entry, version, bytes, expiresAtMs, lifeMs, repeatMs, reason: "left" },
      now,
    );
    this.summary.set(peer, version);
    const events: CatalogChange[] = [{ kind: "departed", entry, reason: "left" }];
    return { kind: "merged", events: living === undefined ? [] : events };
  }

  #mergeEntry(signed: SignedEntry, source: PeerId, now: Moment): MergeOutcome {
    const { entry, bytes } = signed;
    const { peer, version } = entry;
    const before = this.#living.get(peer);
    const events = before === undefined ? this.#makeRoom(source) : [];
    if (events === "full") return this.#refused("full", signed);
    if (before === undefined) {
      this.#sources.add(peer, source);
      this.#departed.delete(peer);
    }
    const ageMs = Math.max(0, now.wallMs - entry.at.getTime());
    const lifeMs = this.#lifeMs(signed);
    const news = {
      coordinate: signed.coordinate,
      expiresAtMs: now.monotonicMs + lifeMs - ageMs,
      heardAtMs: now.monotonicMs,
      lifeMs,
      repeatMs: signed.repeatMs,
    };
    const isSameEpoch = before?.entry.version.epoch === version.epoch;
    if (before !== undefined && isSameEpoch && sameContent(before.entry, entry)) {
      this.#store({ entry: before.entry, version, bytes, ...news });
      return { kind: "merged", events };
    }
    this.#store({ entry, version, bytes, ...news });
    this.#snapshot = this.#snapshot.with(entry);
    const event: CatalogChange =
      before === undefined
        ? { kind: "discovered", entry }
        : { kind: "updated", entry, previous: before.entry };
    return { kind: "merged", events: [...events, event] };
  }

  /** Makes room for a peer that came from `source`, if necessary by evicting another. */
  #makeRoom(source: PeerId): readonly CatalogChange[] | "full" {
    if (this.#living.size < this.#init.peersMax) return [];
    const evicted = this.#sources.toEvict(source, (peer) => !this.#init.isConnected(peer));
    return evicted === undefined ? "full" : this.drop(evicted);
  }

  #held(peer: PeerId): CatalogRecord | undefined {
    return this.#living.get(peer) ?? this.#departed.get(peer);
  }

  /** True for peers that this node removed itself, without a leave message. */
  #isOwnVerdict(peer: PeerId): boolean {
    const reason = this.#departed.get(peer)?.reason;
    return reason !== undefined && reason !== "left";
  }

  #store(living: Living): void {
    this.#sweepAtMs = Math.min(this.#sweepAtMs, living.expiresAtMs);
    this.#silentAtMs = Math.min(this.#silentAtMs, this.#silentAt(living));
    this.#living.set(living.entry.peer, living);
    this.summary.set(living.entry.peer, living.version);
  }

  #remove(peer: PeerId): void {
    if (!this.#living.delete(peer)) return;
    this.#sources.delete(peer);
    this.summary.delete(peer);
    this.#snapshot = this.#snapshot.without(peer);
  }

  #remember(peer: PeerId, departed: Omit<Departed, "forgetAtMs">, now: Moment): void {
    const { driftMs, peersMax } = this.#init;
    this.#departed.delete(peer);
    const [oldest] = this.#departed.keys();
    if (this.#departed.size >= peersMax && oldest !== undefined) this.#forget(oldest);
    const forgetAtMs = now.monotonicMs + departed.lifeMs + driftMs;
    this.#sweepAtMs = Math.min(this.#sweepAtMs, forgetAtMs);
    this.#departed.set(peer, { ...departed, forgetAtMs });
  }

  #forget(peer: PeerId): void {
    if (this.#departed.delete(peer)) this.summary.delete(peer);
  }
}

/**
 * Tracks which peer has introduced which entries, and decides whom to evict when the catalog is
 * full.
 *
 * Invariant: a peer that floods a full catalog with made-up entries displaces only entries that it
 * brought itself. A source that has fewer entries than the largest source can always add an entry.
 */
export class EntrySources {
  readonly #sourceOf = new Map<PeerId, PeerId>();
  readonly #broughtBy = new Map<PeerId, Set<PeerId>>();

  /** Records that a peer's entry came from `source`, which may be the peer itself. */
  add(peer: PeerId, source: PeerId): void {
    this.delete(peer);
    this.#sourceOf.set(peer, source);
    const brought = this.#broughtBy.get(source);
    if (brought === undefined) this.#broughtBy.set(source, new Set([peer]));
    else brought.add(peer);
  }

  /** Forgets a peer. */
  delete(peer: PeerId): void {
    const source = this.#sourceOf.get(peer);
    if (source === undefined) return;
    this.#sourceOf.delete(peer);
    const brought = this.#broughtBy.get(source);
    brought?.delete(peer);
    if (brought?.size === 0) this.#broughtBy.delete(source);
  }

  /**
   * Picks the peer to evict for a new entry from `source`: the oldest evictable peer of whichever
   * source has brought the most entries. Returns `undefined` if that is `source` itself.
   */
  toEvict(source: PeerId, isEvictable: (peer: PeerId) => boolean): PeerId | undefined {
    let largest: Set<PeerId> | undefined;
    for (const brought of this.#broughtBy.values()) {
      if (brought.size > (largest?.size ?? 0)) largest = brought;
    }
    const own = this.#broughtBy.get(source)?.size ?? 0;
    if (largest === undefined || own >= largest.size) return undefined;
    for (const peer of largest) if (isEvictable(peer)) return peer;
    return undefined;
  }
}

interface SummaryBucket {
  readonly versions: Map<PeerId, EntryVersion>;
  digest: Uint8Array | undefined;
}

/**
 * A summary of the versions in a catalog, with a digest for each of 256 buckets. Comparing two
 * catalogs takes only 2 KiB, and only the buckets that differ are listed.
 *
 * Invariant: equal contents have equal digests, regardless of the order of the changes.
 */
export class CatalogSummary {
  readonly #buckets: SummaryBucket[] = Array.from({ length: bucketCount }, () => ({
    versions: new Map(),
    digest: undefined,
  }));

  /** Sets the version of a peer. */
  set(peer: PeerId, version: EntryVersion): void {
    const bucket = this.#bucket(bucketOf(peer));
    bucket.versions.set(peer, version);
    bucket.digest = undefined;
  }

  /** Removes a peer. */
  delete(peer: PeerId): void {
    const bucket = this.#bucket(bucketOf(peer));
    bucket.versions.delete(peer);
    bucket.digest = undefined;
  }

  /**
   * Encodes the buckets that are not empty, in ascending order. Each row has the bucket's number
   * and its digest.
   */
  encode(): Uint8Array {
    const rows: Uint8Array[] = [];
    this.#buckets.forEach((bucket, index) => {
      if (bucket.versions.size === 0) return;
      bucket.digest ??= digestOf(sorted(bucket));
      rows.push(Uint8Array.of(index), bucket.digest);
    });
    return concatBytes(...rows);
  }

  /** The versions in a bucket, in ascending order of the peers. */
  list(index: number): EntryId[] {
    return sorted(this.#bucket(index));
  }

  #bucket(index: number): SummaryBucket {
    return this.#buckets[index] as SummaryBucket; // made for each index of a byte
  }
}

/** The digests of a summary, as numbers, by bucket. The bytes must have passed the schema. */
export function decodeSummary(summary: Uint8Array): Map<number, bigint> {
  const view = new DataView(summary.buffer, summary.byteOffset, summary.byteLength);
  const digests = new Map<number, bigint>();
  for (let offset = 0; offset < summary.byteLength; offset += summaryRowBytes) {
    digests.set(view.getUint8(offset), view.getBigUint64(offset + 1));
  }
  return digests;
}

function sorted({ versions }: SummaryBucket): EntryId[] {
  const ids = [...versions].map(([peer, version]) => ({ peer, version }));
  return ids.sort((left, right) => (left.peer < right.peer ? -1 : 1));
}

function digestOf(ids: readonly EntryId[]): Uint8Array {
  const texts = ids.map(({ peer, version }) => `${peer} ${version.epoch} ${version.sequence}`);
  return decodeHex(digest("mosaik/discovery/bucket", texts.join("\n")).slice(0, 16));
}
