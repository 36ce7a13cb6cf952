import { invariant, MosaikError } from "@mosaik/primitives";
import type { CollectionInfo, CollectionRef } from "../operation.ts";
import {
  checkEntrySize,
  compareKeys,
  counterKey,
  counterKeyBytes,
  type Entry,
  hasExpired,
  type Key,
  prefixRange,
  type Range,
  readCounter,
} from "../table.ts";
import { ChangeLog, type LoggedChange } from "./change-log.ts";
import type { Engine } from "./engine.ts";

/** A collection in the catalog of the store. Clearing a collection replaces this record by one with a new `id`. */
export interface StoredCollection extends CollectionRef {
  /** The number with which the keys of its entries begin in the engine. */
  readonly id: number;
  readonly prefix: Key;
  entries: number;
  bytes: number;
}

/** What the store keeps beside the entries of its engine. */
export interface CollectionCatalog {
  readonly lastId: number;
  /** The ids of cleared and dropped collections whose entries are still in the engine. */
  readonly garbage: readonly number[];
}

/** An entry that has expired. It has no collection if that was cleared or dropped meanwhile. */
interface DueEntry {
  readonly collection: StoredCollection | undefined;
  readonly key: Key;
  readonly engineKey: Key;
  readonly expiresAt: number;
}

/** The index of expiries has the id 0. Its keys are a time, followed by the key of the entry in the engine. */
const expiryPrefix = counterKey(0);
const expiryMark: Entry = { value: new Uint8Array(), version: 0, expiresAt: 0 };

/**
 * The collections of the key space in one engine, with their catalog and the index of expiries.
 *
 * Every change belongs to a write, which ends with either `commit` or `rollback`. The store does not hide expired
 * entries; the tables above it do.
 */
export class Store {
  readonly log: ChangeLog = new ChangeLog();
  readonly #engine: Engine;
  readonly #byName = new Map<string, StoredCollection>();
  readonly #byId = new Map<number, StoredCollection>();
  /** The sums over all collections. They are kept up to date, because every fingerprint includes them. */
  #entries = 0;
  #bytes = 0;
  #lastId = 0;
  #garbage: number[] = [];
  /** The changes of the current write, and the steps that undo them. */
  #changes: LoggedChange[] = [];
  #undo: (() => void)[] = [];
  /** Counts changes of the engine, so that a scan notices one. */
  #modifications = 0;
  /** The earliest time in the index of expiries; `undefined` if it has to be looked up again. */
  #nextExpiry: number | undefined;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** The earliest time at which an entry expires; infinite if none does. */
  get nextExpiry(): number {
    if (this.#nextExpiry === undefined) {
      const [first] = this.#engine.scan(prefixRange(expiryPrefix));
      this.#nextExpiry = first ? readCounter(first[0], counterKeyBytes) : Number.POSITIVE_INFINITY;
    }
    return this.#nextExpiry;
  }

  get hasGarbage(): boolean {
    return this.#garbage.length > 0;
  }

  /** The numbers of collections, entries and bytes. */
  get totals(): readonly [collections: number, entries: number, bytes: number] {
    return [this.#byName.size, this.#entries, this.#bytes];
  }

  /** Whether a collection exists with exactly this name, kind and codec. */
  has({ name, kind, codec }: CollectionRef): boolean {
    const stored = this.#byName.get(name);
    return stored?.kind === kind && stored.codec === codec;
  }

  /** All collections, sorted by name. */
  list(): CollectionInfo[] {
    return [...this.#byName.values()]
      .map(({ name, kind, codec, entries, bytes }) => ({ name, kind, codec, entries, bytes }))
      .sort((a, b) => compareKeys(a.name, b.name));
  }

  /**
   * The collection with a name, if it exists.
   *
   * @throws `INCOMPATIBLE` if it is of another kind or has another codec.
   */
  find({ name, kind, codec }: CollectionRef): StoredCollection | undefined {
    const stored = this.#byName.get(name);
    if (stored === undefined || (stored.kind === kind && stored.codec === codec)) return stored;
    throw new MosaikError(
      "INCOMPATIBLE",
      `it is stored with kind "${stored.kind}" and codec "${stored.codec}", but was opened with kind "${kind}" and ` +
        `codec "${codec}"; use the definition that created it, choose another name, or drop it with node.data.drop()`,
      { detail: "collection", data: { kind: stored.kind, codec: stored.codec } },
    );
  }

  /** The collection with a name, which is created if it does not exist. */
  create(ref: CollectionRef): StoredCollection {
    const found = this.find(ref);
    if (found !== undefined) return found;
    const { name, kind, codec } = ref;
    const id = ++this.#lastId;
    const collection = { name, kind, codec, id, prefix: counterKey(id), entries: 0, bytes: 0 };
    this.#enter(collection);
    this.#undo.push(() => {
      this.#lastId--;
      this.#withdraw(collection);
    });
    return collection;
  }

  /** Removes a collection from the catalog. Its entries become garbage. */
  drop(collection: StoredCollection, version: number): void {
    this.#withdraw(collection);
    this.#garbage.push(collection.id);
    this.#changes.push({ collection, change: { kind: "cleared", version }, before: undefined });
    this.#undo.push(() => {
      this.#garbage.pop();
      this.#enter(collection);
    });
  }

  get(collection: StoredCollection, key: Key): Entry | undefined {
    return this.#engine.get(collection.prefix + key);
  }

  *scan({ prefix, id }: StoredCollection, range: Range): Generator<readonly [Key, Entry]> {
    const start = prefix + (range.start ?? "");
    const end = range.end === undefined ? counterKey(id + 1) : prefix + range.end;
    const modifications = this.#modifications;
    for (const [key, entry] of this.#engine.scan({ start, end, reverse: range.reverse })) {
      yield [key.slice(counterKeyBytes), entry];
      invariant(modifications === this.#modifications, "a table is not changed during a scan");
    }
  }

  /** @throws `TOO_LARGE` if the key or the value exceeds its limit. */
  put(collection: StoredCollection, key: Key, entry: Entry): void {
    checkEntrySize(key, entry.value);
    const before = this.#replace(collection, key, entry);
    const change = { kind: "put", version: entry.version, key, entry } as const;
    this.#changes.push({ collection, change, before });
  }

  /** Removes an entry, and returns it even if it has expired. */
  delete(collection: StoredCollection, key: Key, version: number, now: number): Entry | undefined {
    const before = this.#replace(collection, key, undefined);
    if (before === undefined) return undefined;
    const kind = hasExpired(before, now) ? "expired" : "deleted";
    this.#changes.push({ collection, change: { kind, version, key }, before });
    return before;
  }

  /** Ends the current write, and returns its changes. */
  commit(): readonly LoggedChange[] {
    const changes = this.#changes;
    for (const logged of changes) this.log.append(logged);
    this.#changes = [];
    this.#undo = [];
    return changes;
  }

  /** Undoes the current write. */
  rollback(): void {
    for (const undo of this.#undo.reverse()) undo();
    this.#changes = [];
    this.#undo = [];
  }

  /** The entries that have expired at a time but are still stored, in the order of their expiry. */
  *due(now: number): Generator<DueEntry> {
    if (this.nextExpiry > now) return;
    const range = { start: expiryPrefix, end: expiryPrefix + counterKey(now + 1) };
    for (const [indexKey] of this.#engine.scan(range)) {
      const engineKey = indexKey.slice(2 * counterKeyBytes);
      const collection = this.#byId.get(readCounter(engineKey));
      const expiresAt = readCounter(indexKey, counterKeyBytes);
      yield { collection, key: engineKey.slice(counterKeyBytes), engineKey, expiresAt };
    }
  }

  /** Removes an entry of a collection that was cleared or dropped. Nobody can see this, so it is never undone. */
  discard(engineKey: Key): void {
    this.#write(engineKey, this.#engine.get(engineKey), undefined);
  }

  /** Removes up to `limit` entries of collections that were cleared or dropped. */
  collectGarbage(limit: number): void {
    let left = limit;
    for (let id = this.#garbage[0]; id !== undefined && left > 0; id = this.#garbage[0]) {
      const keys: Key[] = [];
      for (const [key] of this.#engine.scan(prefixRange(counterKey(id)))) {
        if (keys.push(key) >= left) break;
      }
      for (const key of keys) this.discard(key);
      if (keys.length < left) this.#garbage.shift();
      left -= Math.max(1, keys.length);
    }
  }

  /** The whole content as it is now, to be read while the store changes. */
  capture(): {
    readonly catalog: CollectionCatalog;
    readonly collections: readonly StoredCollection[];
    readonly entries: Iterable<readonly [Key, Entry]>;
  } {
    // Sorted, because the order of the map depends on rollbacks and restores, and equal states must give equal chunks.
    const collections = [...this.#byId.values()]
      .map((one) => ({ ...one }))
      .sort((a, b) => a.id - b.id);
    const catalog = { lastId: this.#lastId, garbage: [...this.#garbage] };
    return { catalog, collections, entries: this.#engine.snapshot() };
  }

  /** Loads parts of what {@link capture} returned into a new store. */
  load({ catalog, collections = [], entries = [] }: Partial<ReturnType<Store["capture"]>>): void {
    if (catalog !== undefined) {
      this.#lastId = catalog.lastId;
      this.#garbage = [...catalog.garbage];
    }
    for (const collection of collections) this.#enter(collection);
    for (const [key, entry] of entries) this.#engine.set(key, entry);
    this.#nextExpiry = undefined;
  }

  #enter(collection: StoredCollection): void {
    this.#byName.set(collection.name, collection);
    this.#byId.set(collection.id, collection);
    this.#entries += collection.entries;
    this.#bytes += collection.bytes;
  }

  #withdraw({ name, id, entries, bytes }: StoredCollection): void {
    this.#byName.delete(name);
    this.#byId.delete(id);
    this.#entries -= entries;
    this.#bytes -= bytes;
  }

  /** Replaces or removes an entry as a part of the current write, and returns the former entry. */
  #replace(collection: StoredCollection, key: Key, after: Entry | undefined): Entry | undefined {
    const engineKey = collection.prefix + key;
    const before = this.#engine.get(engineKey);
    if (before === undefined && after === undefined) return undefined;
    const move = (from: Entry | undefined, to: Entry | undefined): void => {
      this.#write(engineKey, from, to);
      const entries = Number(to !== undefined) - Number(from !== undefined);
      const bytes = sizeOf(key, to) - sizeOf(key, from);
      collection.entries += entries;
      collection.bytes += bytes;
      this.#entries += entries;
      this.#bytes += bytes;
    };
    move(before, after);
    this.#undo.push(() => move(after, before));
    return before;
  }

  /** Changes one entry of the engine, and keeps the index of expiries in step. */
  #write(engineKey: Key, before: Entry | undefined, after: Entry | undefined): void {
    this.#modifications++;
    if (after === undefined) this.#engine.delete(engineKey);
    else this.#engine.set(engineKey, after);
    const expired = before?.expiresAt ?? 0;
    const expires = after?.expiresAt ?? 0;
    if (expired === expires) return;
    if (expired !== 0) this.#engine.delete(expiryPrefix + counterKey(expired) + engineKey);
    if (expires !== 0) this.#engine.set(expiryPrefix + counterKey(expires) + engineKey, expiryMark);
    if (expired === this.#nextExpiry) this.#nextExpiry = undefined;
    else if (expires !== 0 && this.#nextExpiry !== undefined) {
      this.#nextExpiry = Math.min(this.#nextExpiry, expires);
    }
  }
}

function sizeOf(key: Key, entry: Entry | undefined): number {
  return entry === undefined ? 0 : key.length + entry.value.byteLength;
}
