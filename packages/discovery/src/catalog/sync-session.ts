import type { PeerId } from "@mosaik/primitives";
import { syncLimits } from "../config.ts";
import type { EntryVersion } from "../discovery.ts";
import type { SyncMessage } from "../wire.ts";
import { decodeSummary } from "./catalog.ts";
import { compareVersions, decodeEntryIds, type EntryId, encodeEntryIds } from "./entry.ts";
import { bucketOf } from "./immutable-map.ts";

/** The parts of the catalog that a session reads. */
export interface SyncSource {
  /** The signed entry of the local peer. */
  readonly own: Uint8Array;
  /** See `CatalogSummary`. */
  readonly summary: { encode(): Uint8Array; list(bucket: number): EntryId[] };
  /** The signed entry of a peer. */
  bytesOf(peer: PeerId): Uint8Array | undefined;
}

/** The result of a message. */
export interface SyncStep {
  /** Signed entries to merge, unchecked. */
  readonly entries: readonly Uint8Array[];
  /** The version of this node's entry at which the other end suspects this node of being gone. */
  readonly suspected?: EntryVersion;
  /** The protocol violation that ends the session, if any. */
  readonly refuse?: string;
}

const nothing: SyncStep = { entries: [] };

/**
 * Synchronises two catalogs. Each side sends the digests of its buckets, lists the versions in the
 * buckets that differ, and sends the entries that the other side lacks. Both sides do the same,
 * concurrently.
 *
 * Invariants:
 * 1. At the end, each side has received all entries that only the other side had when the session
 *    began.
 * 2. No entry is sent that the other side has listed in the same or a newer version.
 * 3. What the other end can send is limited by the size and order of messages, and by `idsMax`.
 */
export class SyncSession {
  readonly #source: SyncSource;
  readonly #idsMax: number;
  readonly #suspected: EntryVersion | undefined;
  /** The next message that the other end must send. */
  #expected: "hello" | "listing" | "entries" | "nothing" = "hello";
  readonly #outbox: SyncMessage[] = [];
  #ownDigests: ReadonlyMap<number, bigint> | undefined;
  /** Our versions in the buckets that differ. */
  readonly #unmatched = new Map<PeerId, EntryVersion>();
  readonly #differing = new Set<number>();
  #idsLeft: number;
  #entriesLeft: number;
  /** The peers whose entries the other end lacks. They are sent from the end of the list. */
  readonly #toSend: PeerId[] = [];
  #sentLast = false;

  constructor(
    source: SyncSource,
    init: {
      readonly role: "opener" | "responder";
      /** The number of ids and of entries that the other end may send. */
      readonly idsMax: number;
      /**
       * The version at which we suspect the other end of being gone, if that is the reason for the
       * session.
       */
      readonly suspected?: EntryVersion | undefined;
    },
  ) {
    this.#source = source;
    this.#idsMax = init.idsMax;
    this.#idsLeft = init.idsMax;
    this.#entriesLeft = init.idsMax;
    this.#suspected = init.suspected;
    if (init.role === "opener") this.#sendHello();
  }

  /** True once both sides have sent everything. */
  get done(): boolean {
    return this.#expected === "nothing" && this.#sentLast;
  }

  /** True once the other end has answered. */
  get answered(): boolean {
    return this.#expected !== "hello";
  }

  /** Handles a message of the other end. */
  receive(message: SyncMessage): SyncStep {
    if (message.kind !== this.#expected) {
      return { entries: [], refuse: `${message.kind} where ${this.#expected} was due` };
    }
    switch (message.kind) {
      case "hello":
        return this.#compareSummaries(message);
      case "listing":
        return this.#compareListing(message);
      case "entries":
        return this.#receiveEntries(message);
    }
  }

  /** Returns the next message to send, or `undefined` if there is nothing to send now. */
  next(): SyncMessage | undefined {
    const queued = this.#outbox.shift();
    if (queued !== undefined) return queued;
    const isListed = this.#expected === "entries" || this.#expected === "nothing";
    return isListed && !this.#sentLast ? this.#nextEntries() : undefined;
  }

  #sendHello(): void {
    const summary = this.#source.summary.encode();
    this.#ownDigests = decodeSummary(summary);
    this.#outbox.push(hello(this.#source.own, summary, this.#suspected));
  }

  #compareSummaries(message: Extract<SyncMessage, { kind: "hello" }>): SyncStep {
    if (this.#ownDigests === undefined) this.#sendHello();
    const theirs = decodeSummary(message.summary);
    const ids: EntryId[] = [];
    // A catalog always has at least the entry of its own node, so an empty summary means that the
    // other end does not want to compare.
    for (const [bucket, own] of theirs.size === 0 ? [] : (this.#ownDigests ?? [])) {
      const other = theirs.get(bucket);
      if (other === own) continue;
      const held = this.#source.summary.list(bucket);
      if (other === undefined) for (const { peer } of held) this.#toSend.push(peer);
      else {
        this.#differing.add(bucket);
        ids.push(...held);
      }
    }
    for (const { peer, version } of ids) this.#unmatched.set(peer, version);
    this.#list(ids);
    this.#expected = "listing";
    const step = { entries: [message.entry] };
    if (message.suspected === undefined) return step;
    const [epoch, sequence] = message.suspected;
    return { ...step, suspected: { epoch, sequence } };
  }

  #list(ids: readonly EntryId[]): void {
    let from = 0;
    do {
      const part = ids.slice(from, from + syncLimits.listingIdsMax);
      from += syncLimits.listingIdsMax;
      this.#outbox.push({
        kind: "listing",
        ids: encodeEntryIds(part),
        last: from >= ids.length,
      });
    } while (from < ids.length);
  }

  #compareListing(listing: Extract<SyncMessage, { kind: "listing" }>): SyncStep {
    const ids = decodeEntryIds(listing.ids);
    this.#idsLeft -= ids.length;
    if (this.#idsLeft < 0) return { entries: [], refuse: `more than ${this.#idsMax} ids` };
    for (const { peer, version } of ids) {
      if (!this.#differing.has(bucketOf(peer))) {
        return { entries: [], refuse: "an id of a bucket that does not differ" };
      }
      const held = this.#unmatched.get(peer);
      if (held !== undefined && compareVersions(held, version) <= 0) this.#unmatched.delete(peer);
    }
    if (listing.last) {
      this.#toSend.push(...this.#unmatched.keys());
      this.#unmatched.clear();
      this.#expected = "entries";
    }
    return nothing;
  }

  #receiveEntries(message: Extract<SyncMessage, { kind: "entries" }>): SyncStep {
    this.#entriesLeft -= message.entries.length;
    if (this.#entriesLeft < 0) return { entries: [], refuse: `more than ${this.#idsMax} entries` };
    if (message.last) this.#expected = "nothing";
    return { entries: message.entries };
  }

  #nextEntries(): SyncMessage {
    const entries = takeEntries(this.#source, this.#toSend);
    this.#sentLast = this.#toSend.length === 0;
    return { kind: "entries", entries, last: this.#sentLast };
  }
}

/**
 * The first message of either side. `suspected` is the version at which the sender suspects the
 * other end of being gone.
 */
export function hello(
  entry: Uint8Array,
  summary: Uint8Array,
  suspected?: EntryVersion,
): SyncMessage {
  return {
    kind: "hello",
    entry,
    summary,
    ...(suspected && { suspected: [suspected.epoch, suspected.sequence] }),
  };
}

/**
 * A busy node's answer to the hello of a newcomer. It holds the entries of some peers that have
 * more time for the newcomer. The caller must then refuse the session.
 */
export function referral(source: SyncSource, some: readonly PeerId[]): readonly SyncMessage[] {
  return [
    hello(source.own, new Uint8Array()),
    { kind: "listing", ids: new Uint8Array(), last: true },
    { kind: "entries", entries: takeEntries(source, [...some]), last: false },
  ];
}

/**
 * Removes peers from the end of a list for as long as their entries fit into one message, and
 * returns those entries.
 */
function takeEntries(source: SyncSource, peers: PeerId[]): Uint8Array[] {
  const entries: Uint8Array[] = [];
  let bytes = 0;
  while (peers.length > 0 && entries.length < syncLimits.listingIdsMax) {
    const entry = source.bytesOf(peers[peers.length - 1] as PeerId); // not empty
    if (bytes > 0 && bytes + (entry?.byteLength ?? 0) > syncLimits.entriesBytes) break;
    peers.pop();
    if (entry === undefined) continue;
    entries.push(entry);
    bytes += entry.byteLength;
  }
  return entries;
}
