import { digest, encodeId, type PeerId } from "@mosaik/primitives";
import type { EntryId } from "../../../packages/discovery/src/catalog/entry.ts";
import { bucketOf } from "../../../packages/discovery/src/catalog/immutable-map.ts";
import type {
  ReceivedEntry,
  ReplicatedCatalog,
} from "../../../packages/discovery/src/catalog/store.ts";
import {
  announceTimings,
  bucketCount,
  discoveryDefaults,
  failureDetectorLimits,
  smallNetworkPeers,
  summaryRowBytes,
} from "../../../packages/discovery/src/config.ts";

/** Bytes of a signed entry with an address, two tags and three offers. */
const entryBytes = 430;

/** A version of an entry that some host published, and how far it has spread. */
export interface Published {
  /** The number of the host. */
  readonly host: number;
  /** 1 for its first version. */
  readonly ordinal: number;
  readonly id: EntryId;
  readonly bytes: Uint8Array;
  /** True where only its version is new. */
  readonly isRepeated: boolean;
  /** The number of hosts that have it. */
  holders: number;
}

/** All versions that were ever published, of which the hosts hold numbers only. */
export class PublishedEntries {
  readonly peers: readonly PeerId[];
  readonly hostOf = new Map<PeerId, number>();
  readonly #versions: Published[][];
  readonly #byBytes = new WeakMap<Uint8Array, Published>();
  /** The hosts of each bucket, by ascending peer id. */
  readonly buckets: readonly number[][];
  readonly bucketOf: readonly number[];

  constructor(count: number) {
    this.peers = Array.from({ length: count }, (_, at) => digest("host", String(at)) as PeerId); // never a key
    this.#versions = this.peers.map(() => []);
    this.bucketOf = this.peers.map(bucketOf);
    const buckets: number[][] = Array.from({ length: bucketCount }, () => []);
    this.peers.forEach((peer, host) => {
      this.hostOf.set(peer, host);
      buckets[bucketOf(peer)]?.push(host);
    });
    const peerOf = (host: number): string => this.peers[host] ?? "";
    for (const bucket of buckets) bucket.sort((a, b) => (peerOf(a) < peerOf(b) ? -1 : 1));
    this.buckets = buckets;
  }

  publish(host: number, isRepeated = false): Published {
    const versions = this.#versions[host] as Published[]; // one for each host
    const peer = this.peers[host] as PeerId;
    const bytes = new Uint8Array(entryBytes);
    bytes.set(encodeId(peer));
    const id = { peer, version: { epoch: 1, sequence: versions.length } };
    const published = { host, ordinal: versions.length + 1, id, bytes, isRepeated, holders: 1 };
    versions.push(published);
    this.#byBytes.set(bytes, published);
    return published;
  }

  get(host: number, ordinal: number): Published | undefined {
    return this.#versions[host]?.[ordinal - 1];
  }

  newest(host: number): Published | undefined {
    return this.#versions[host]?.at(-1);
  }

  of(bytes: Uint8Array): Published | undefined {
    return this.#byBytes.get(bytes);
  }
}

/** Calls of a {@link CompactCatalog}. */
export interface CompactCatalogListener {
  /** True while nodes of a running network make their first links: they need not announce themselves. */
  isSettling(): boolean;
  changed(): void;
  learned(published: Published): void;
}

/**
 * A catalog that takes eight bytes for a peer, as 5,000 of 5,000 peers must fit into one process. It merges
 * as the real one does, but knows neither clocks nor limits.
 */
export class CompactCatalog implements ReplicatedCatalog {
  readonly catalog: ReplicatedCatalog["catalog"];
  readonly #all: PublishedEntries;
  readonly #host: number;
  readonly #listener: CompactCatalogListener;
  readonly #nowMs: () => number;
  /** By host: the number of its newest version here; negative for one that was removed as unreachable. */
  readonly #held: Int32Array;
  readonly #heardAtMs: Float32Array;
  readonly #unreachable = new Set<PeerId>();
  /** By bucket: two halves of a digest of what is in it. */
  readonly #digests = new Int32Array(2 * bucketCount);
  #own: Published;
  #isChanged = false;
  #isOutdated = false;
  #silentAtMs = 0;
  size = 0;

  constructor(
    all: PublishedEntries,
    host: number,
    nowMs: () => number,
    listener: CompactCatalogListener,
  ) {
    this.#all = all;
    this.#host = host;
    this.#nowMs = nowMs;
    this.#listener = listener;
    this.#held = new Int32Array(all.peers.length);
    this.#heardAtMs = new Float32Array(all.peers.length);
    this.#own = all.newest(host) ?? all.publish(host);
    this.#digest(host, this.#own.ordinal);
    const size = (): number => this.size;
    this.catalog = {
      peers: {
        has: (peer) => this.has(all.hostOf.get(peer) ?? -1),
        keys: () => this.#living() as MapIterator<PeerId>, // only iterated over
        get size() {
          return size();
        },
      },
    };
  }

  /** Learns the first entries of the first hosts, as after a long time with them. */
  learnAll(count: number): void {
    for (let host = 0; host < count; host++) if (host !== this.#host) this.#set(host, 1);
  }

  /** True for a host that is in the catalog. */
  has(host: number): boolean {
    return (this.#held[host] ?? 0) > 0;
  }

  /** Changes the local entry. */
  change(): void {
    this.#isChanged = true;
    this.#renew();
  }

  get own(): Uint8Array {
    return this.#own.bytes;
  }

  get ownId(): EntryId {
    return this.#own.id;
  }

  readonly summary: ReplicatedCatalog["summary"] = {
    encode: () => {
      const rows: number[] = [];
      const halves = new DataView(this.#digests.buffer);
      this.#all.buckets.forEach((hosts, bucket) => {
        if (!hosts.some((host) => host === this.#host || this.has(host))) return;
        rows.push(bucket);
        for (let at = 1; at < summaryRowBytes; at++)
          rows.push(halves.getUint8(bucket * 8 + at - 1));
      });
      return Uint8Array.from(rows);
    },
    list: (bucket) =>
      (this.#all.buckets[bucket] ?? []).flatMap((host) => {
        if (host === this.#host) return this.#own.id;
        return this.has(host) ? (this.#all.get(host, this.#held[host] ?? 0)?.id ?? []) : [];
      }),
  };

  sign({ anew }: { readonly anew?: boolean }): Published {
    if (!this.#isOutdated && (anew !== true || this.#listener.isSettling())) return this.#own;
    this.#digest(this.#host, this.#own.ordinal);
    this.#own = this.#all.publish(this.#host, !this.#isChanged);
    this.#isChanged = false;
    this.#isOutdated = false;
    this.#digest(this.#host, this.#own.ordinal);
    return this.#own;
  }

  signLeave(): Published {
    return this.#own;
  }

  bytesOf(peer: PeerId): Uint8Array | undefined {
    const host = this.#all.hostOf.get(peer) ?? -1;
    if (host === this.#host) return this.#listener.isSettling() ? undefined : this.#own.bytes;
    return this.has(host) ? this.#all.get(host, this.#held[host] ?? 0)?.bytes : undefined;
  }

  versionOf(peer: PeerId): EntryId["version"] | undefined {
    const host = this.#all.hostOf.get(peer) ?? -1;
    if (host === this.#host) return this.#own.id.version;
    return this.#all.get(host, Math.abs(this.#held[host] ?? 0))?.id.version;
  }

  fullPeers(): Iterable<PeerId> {
    return this.#living();
  }

  isPartial(): boolean {
    return false;
  }

  lacksAddress(): boolean {
    return false;
  }

  unreachable(): PeerId[] {
    return [...this.#unreachable];
  }

  isUnreachable(peer: PeerId): boolean {
    return this.#unreachable.has(peer);
  }

  get repeatMs(): number {
    return discoveryDefaults.announceIntervalMs * Math.max(1, this.size / smallNetworkPeers);
  }

  silent(): PeerId[] {
    const sinceMs = this.#nowMs() - failureDetectorLimits.silentIntervals * this.repeatMs;
    if (sinceMs < this.#silentAtMs) return [];
    this.#silentAtMs = sinceMs + discoveryDefaults.announceIntervalMs;
    const silent: PeerId[] = [];
    for (let host = 0; host < this.#held.length; host++) {
      const isSilent = (this.#heardAtMs[host] ?? 0) < sinceMs && this.has(host);
      if (isSilent) silent.push(this.#all.peers[host] as PeerId);
    }
    return silent;
  }

  isOverdue(peer: PeerId): boolean {
    const host = this.#all.hostOf.get(peer) ?? -1;
    const sinceMs = this.#nowMs() - (1 + announceTimings.jitterFraction) * this.repeatMs;
    return this.has(host) && (this.#heardAtMs[host] ?? 0) < sinceMs;
  }

  ingest(all: readonly Uint8Array[]): readonly ReceivedEntry[] {
    return all.map((bytes) => this.#ingestOne(this.#all.of(bytes)));
  }

  refute(version: EntryId["version"]): void {
    if (version.sequence === this.#own.id.version.sequence) this.#renew();
  }

  lose(peer: PeerId, version: EntryId["version"]): boolean {
    const host = this.#all.hostOf.get(peer) ?? -1;
    if (!this.has(host) || this.versionOf(peer)?.sequence !== version.sequence) return false;
    const ordinal = this.#held[host] ?? 0;
    this.#digest(host, ordinal);
    this.#held[host] = -ordinal;
    this.size -= 1;
    this.#unreachable.add(peer);
    return true;
  }

  revive(peer: PeerId): void {
    const host = this.#all.hostOf.get(peer) ?? -1;
    if (this.has(host)) this.#heardAtMs[host] = this.#nowMs();
    if (!this.#unreachable.delete(peer)) return;
    this.#set(host, -(this.#held[host] ?? 0));
  }

  #ingestOne(published: Published | undefined): ReceivedEntry {
    if (published === undefined) return { id: undefined, outcome: "forged" };
    const { host, ordinal, id, isRepeated } = published;
    if (host === this.#host) return { id, outcome: "own" };
    const held = this.#held[host] ?? 0;
    if (held === ordinal) return { id, outcome: "duplicate" };
    if (held === -ordinal) return { id, outcome: "disputed" };
    if (Math.abs(held) > ordinal) return { id, outcome: "refused" };
    if (held > 0) this.#digest(host, held);
    else if (held < 0) this.#unreachable.delete(id.peer);
    published.holders += 1;
    this.#set(host, ordinal);
    this.#listener.learned(published);
    return { id, outcome: "new", isBack: held < 0, isRepeated: isRepeated && held > 0 };
  }

  /** Announces a new version of the local entry. */
  #renew(): void {
    this.#isOutdated = true;
    this.#listener.changed();
  }

  #set(host: number, ordinal: number): void {
    if (!this.has(host)) this.size += 1;
    this.#held[host] = ordinal;
    this.#heardAtMs[host] = this.#nowMs();
    this.#digest(host, ordinal);
  }

  /** Adds a version to the digest of its bucket, or removes it. */
  #digest(host: number, ordinal: number): void {
    const bucket = 2 * (this.#all.bucketOf[host] ?? 0);
    const mixed = Math.imul(host + 1, 0x9e3779b1) ^ Math.imul(ordinal, 0x85ebca6b);
    this.#digests[bucket] = (this.#digests[bucket] ?? 0) ^ mixed;
    this.#digests[bucket + 1] = (this.#digests[bucket + 1] ?? 0) ^ Math.imul(mixed, 0xc2b2ae35);
  }

  *#living(): Generator<PeerId> {
    for (let host = 0; host < this.#held.length; host++) {
      if (this.has(host)) yield this.#all.peers[host] as PeerId;
    }
  }
}
