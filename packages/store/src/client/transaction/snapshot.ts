import { MosaikError } from "@mosaik/primitives";
import { inBatches } from "@mosaik/primitives/internal";
import {
  bookkeepingBytes,
  firstFetchEntries,
  pageEntriesMax,
  readBytesMax,
  transactionFetchBytesMax,
  transactionReadBytesMax,
} from "../../config.ts";
import { getBounds } from "../../engine/bound-operations.ts";
import { type Bounds, noBounds } from "../../engine/bounds.ts";
import { countEntries, readPage } from "../../engine/common-operations.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import type { ReadPoint } from "../../engine/requests.ts";
import { SortedTree } from "../../engine/sorted-tree.ts";
import { afterAllKeys, compareKeys, type Entry, type Key, keyAfter } from "../../engine/table.ts";
import { fetchEntries } from "../../engine/transaction/operations.ts";
import { allKeys, type KeySpan, RangeSet, spanOf } from "../../engine/transaction/range-set.ts";
import type { KeyspaceClient } from "../client.ts";
import { waitOutOutage } from "../patience.ts";

/**
 * Limits the keys of one read request. A key takes up to three more bytes for its length. The keys may fill half of a
 * request, which leaves ample room for its other fields.
 */
export const requestLimits = {
  itemsMax: pageEntriesMax as number,
  bytesMax: (readBytesMax / 2) as number,
  bytesOf: (key: Key): number => key.length + 3,
};

/** The collection that an attempt has read first, and the space that has answered. */
interface FirstRead {
  readonly collection: CollectionRef;
  readonly space: string;
}

/** An entry, or its absence, that needs no fetch. */
export interface KnownEntry {
  readonly entry: Entry | undefined;
  /** The mark of the commit that is going to write it, unless it is stored. */
  readonly writer?: number;
}

/** What an attempt shares with the others of its round. Its methods throw `CONFLICT` for what cannot be read yet. */
export interface SharedView {
  readonly base: Snapshot;
  lookUp(collection: CollectionRef, key: Key): KnownEntry | undefined;
  checkUnwritten(collection: CollectionRef, span: KeySpan): void;
}

/** The key space at one version, as an attempt of a transaction reads it. The first read chooses the version. */
export class Snapshot {
  /**
   * The expiry times of all fetched entries. A write with one of these times keeps a TTL, and any
   * other write sets a new TTL.
   */
  readonly expiries: Set<number> = new Set();
  readonly shared: SharedView | undefined;
  readonly #client: KeyspaceClient;
  readonly #signal: AbortSignal;
  readonly #startedAt: number;
  #point: ReadPoint | undefined;
  #firstRead: Promise<unknown> | undefined;
  #origin: FirstRead | undefined;
  #bytes = 0;

  constructor(client: KeyspaceClient, signal: AbortSignal, shared?: SharedView) {
    this.shared = shared;
    if (shared !== undefined) {
      this.#point = shared.base.#point;
      this.#origin = shared.base.#origin;
    }
    this.#client = client;
    this.#signal = signal;
    this.#startedAt = client.inSpace().time().now;
  }

  /** The version, once something has been read. */
  get version(): number | undefined {
    return this.#point?.version;
  }

  /** The time of the key space, which stands still during an attempt. It is an estimate until the first read. */
  get now(): number {
    return this.#point?.readAt ?? this.#startedAt;
  }

  /** @throws the errors of a client's read, and `CONFLICT` if the version can no longer be read. */
  async read<Output>(request: Call<Output>): Promise<Output> {
    // If the first read fails, the reads that have waited for it share its error. They belong to
    // the same collection, because an attempt fetches from a single collection until it has a
    // version.
    if (this.#point === undefined && this.#firstRead !== undefined) await this.#firstRead;
    this.#signal.throwIfAborted();
    const origin = this.#origin;
    if (origin !== undefined)
      return waitOutOutage(this.#client, this.#signal, () => this.#readAgain(request, origin));
    // This call awaits the read before any other does, so the others find the point set.
    const reading = waitOutOutage(this.#client, this.#signal, () => this.#readFirst(request));
    this.#firstRead = reading;
    try {
      return await reading;
    } finally {
      this.#firstRead = undefined;
    }
  }

  async #readFirst<Output>(request: Call<Output>): Promise<Output> {
    const { collection } = request;
    const locating = this.#client.together([collection]);
    if (locating !== undefined) await locating;
    const options = { point: "new-snapshot", isUnordered: true } as const;
    const { output, point, space } = await this.#client.read(request, options);
    this.#point = point;
    this.#origin = { collection, space };
    return output;
  }

  async #readAgain<Output>(request: Call<Output>, origin: FirstRead): Promise<Output> {
    const locating = this.#client.together([origin.collection, request.collection]);
    if (locating !== undefined) await locating;
    const options = { point: this.#point, isUnordered: true };
    const { output, space } = await this.#client.read(request, options);
    // A version means nothing in another space.
    if (space === origin.space) return output;
    throw new MosaikError(
      "CONFLICT",
      "a collection was moved to another space during the transaction",
    );
  }

  /** Accounts for a key that was fetched. @throws `TOO_LARGE` if the attempt holds too much. */
  hold({ name }: CollectionRef, key: Key, entry: Entry | undefined): void {
    this.#bytes += bookkeepingBytes + key.length + (entry?.value.byteLength ?? 0);
    if (this.#bytes > transactionReadBytesMax) {
      const message =
        `collection "${name}": the transaction has read more than ${transactionReadBytesMax} bytes; ` +
        "split it, or read outside a transaction";
      throw new MosaikError("TOO_LARGE", message, { data: { collection: name } });
    }
    if (entry !== undefined) this.expiries.add(entry.expiresAt);
  }
}

/** Something that an operation needs, and that has not been fetched yet. */
export type Need =
  | { readonly kind: "key"; readonly key: Key }
  | ({ readonly kind: "range"; readonly reverse: boolean } & KeySpan)
  | { readonly kind: "count" }
  | { readonly kind: "bounds" };

/** The part of one collection that has been fetched from a {@link Snapshot}. */
export class Fetched {
  readonly entries: SortedTree<Key, Entry> = new SortedTree(compareKeys);
  /** The keys that are known to be either present or absent. */
  readonly known: RangeSet = new RangeSet();
  /** The keys that have come from earlier attempts of the round, with the marks of their commits. */
  readonly inherited: [key: Key, writer: number][] = [];
  count: number | undefined;
  bounds: Bounds | undefined;
  readonly #collection: CollectionRef;
  readonly #snapshot: Snapshot;
  readonly #added: (key: Key, entry: Entry) => void;
  /** For each key at which the fetch of a range has stopped, the number of entries that it had fetched. */
  readonly #stops = new Map<Key, number>();

  constructor(
    collection: CollectionRef,
    snapshot: Snapshot,
    added: (key: Key, entry: Entry) => void,
  ) {
    this.#collection = collection;
    this.#snapshot = snapshot;
    this.#added = added;
  }

  /** Fetches keys completely, and at least the beginning of each range. It settles when all its reads have ended. */
  async fetch(needs: readonly Need[]): Promise<void> {
    const keys = new Set<Key>();
    const others = new Map<string, Exclude<Need, { kind: "key" }>>();
    for (const need of needs) {
      if (this.#takeShared(need)) continue;
      if (need.kind === "key") keys.add(need.key);
      else others.set(JSON.stringify(need), need);
    }
    const reads = Array.from(inBatches(keys, requestLimits), (part) => this.#fetchKeys(part));
    for (const need of others.values()) {
      if (need.kind === "range") reads.push(this.#fetchRange(need, need.reverse));
      else reads.push(need.kind === "count" ? this.#fetchCount() : this.#fetchBounds());
    }
    for (const result of await Promise.allSettled(reads))
      if (result.status === "rejected") throw result.reason;
  }

  /** Meets a need from the view of the round, if there is one, and returns whether it could. */
  #takeShared(need: Need): boolean {
    const { shared } = this.#snapshot;
    if (shared === undefined || need.kind === "bounds") return false;
    if (need.kind !== "key") {
      shared.checkUnwritten(this.#collection, need.kind === "range" ? need : allKeys);
      return false;
    }
    const { key } = need;
    if (this.known.has(key)) return true;
    const found = shared.lookUp(this.#collection, key);
    if (found === undefined) return false;
    if (found.writer !== undefined) this.inherited.push([key, found.writer]);
    this.#add(key, found.entry);
    this.known.add(spanOf(key));
    return true;
  }

  async #fetchCount(): Promise<void> {
    this.count = await this.#snapshot.read(call(this.#collection, countEntries, null));
  }

  async #fetchBounds(): Promise<void> {
    const stored = await this.#snapshot.read(call(this.#collection, getBounds, null));
    // If the collection does not exist, the commit creates it with the bounds of its definition.
    this.bounds = stored?.bounds ?? this.#collection.bounds ?? noBounds;
  }

  async #fetchKeys(keys: readonly Key[]): Promise<void> {
    for (let left = keys; left.length > 0; ) {
      const entries = await this.#snapshot.read(call(this.#collection, fetchEntries, left));
      for (const [at, key] of left.slice(0, entries.length).entries()) {
        this.#add(key, entries[at] ?? undefined);
        this.known.add(spanOf(key));
      }
      left = left.slice(entries.length);
    }
  }

  /**
   * Most scans want only their first entry, so a range begins with one small page. An operation starts again after each
   * fetch, so a scan that goes on gets three times as much each time, which keeps its total cost linear.
   */
  async #fetchRange({ start, end }: KeySpan, reverse: boolean): Promise<void> {
    const before = this.#stops.get(reverse ? end : start);
    const wanted = before === undefined ? firstFetchEntries : 3 * before;
    let left = { start, end };
    let entries = 0;
    let bytes = 0;
    do {
      const page = await this.#snapshot.read(
        call(this.#collection, readPage, {
          start: left.start,
          end: left.end === afterAllKeys ? undefined : left.end,
          reverse,
          limit: wanted - entries,
        }),
      );
      for (const [key, entry] of page.entries) {
        this.#add(key, entry);
        bytes += entry.value.byteLength;
      }
      entries += page.entries.length;
      const last = page.entries.at(-1)?.[0];
      if (page.isLast || last === undefined) return this.known.add({ start, end });
      left = reverse ? { start, end: last } : { start: keyAfter(last), end };
      this.known.add(reverse ? { start: last, end } : { start, end: left.start });
    } while (before !== undefined && entries < wanted && bytes < transactionFetchBytesMax);
    this.#stops.set(reverse ? left.end : left.start, entries);
  }

  #add(key: Key, entry: Entry | undefined): void {
    if (this.entries.has(key)) return;
    this.#snapshot.hold(this.#collection, key, entry);
    if (entry === undefined) return;
    this.entries.set(key, entry);
    this.#added(key, entry);
  }
}
