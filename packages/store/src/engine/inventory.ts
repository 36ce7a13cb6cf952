import { decodeUtf8, encodeUtf8, invariant, layout } from "@mosaik/primitives/internal";
import { cachedCollectionsMax, collectionNameMax, reservedPrefix } from "../config.ts";
import { boundsLayout, configuredLayout, limitIn } from "./bounds.ts";
import type { Engine } from "./engine.ts";
import { enginePrefixes, indexEntry, indexMark, lastIndexId } from "./indexes.ts";
import { type CollectionInfo, type InventoryQuery, keyLayout } from "./operation.ts";
import {
  emptyCollection,
  isOverLimit,
  isQueueOrLog,
  type StoredCollection,
} from "./stored-collection.ts";
import { counterKey, type Key, prefixRange, readCounter, textKey } from "./table.ts";

/** The numbers that describe the whole inventory. They are kept up to date, so that nobody has to walk through it. */
interface InventoryTotals {
  /** The last id that was given to a collection or to the index of a cache. */
  lastId: number;
  /** The number of the application's collections and queues. */
  collections: number;
  /** The sums over all collections, including mosaik's own. Garbage is not included. */
  entries: number;
  bytes: number;
  records: number;
  recordBytes: number;
  /** The number of ids whose records are garbage. */
  garbage: number;
  untidyCaches: number;
  charges: number;
  /** The key of the index of expiries before which there are only entries whose timers wait for a move. */
  timersFrom: Key;
}

/** The part of the inventory that is not in the engine. Its size does not depend on the data. */
export interface InventoryHead {
  readonly totals: Readonly<InventoryTotals>;
  readonly own: readonly (readonly [name: string, record: Uint8Array])[];
}

const recordLayout = layout.struct({
  kind: layout.text(),
  codec: layout.text(),
  id: layout.uint(),
  entries: layout.uint(),
  bytes: layout.uint(),
  expiring: layout.uint(),
  records: layout.uint(),
  recordBytes: layout.uint(),
  bounds: layout.optional(boundsLayout),
  configured: configuredLayout,
  ages: layout.optional(
    layout.struct({ id: layout.uint(), missingFrom: layout.optional(keyLayout) }),
  ),
  isUntidy: layout.flag,
  affinities: layout.list(layout.text()),
});

/**
 * The records of all collections. They are stored in the engine, and a bounded number of them is cached.
 *
 * Every write changes the sizes in a record, and storing the record each time would double the cost of a write. So a
 * write {@link open}s the record and changes it in place, and the record returns to the engine when it leaves the cache
 * or the state is captured. The caches differ between data nodes, so no result may depend on them.
 */
export class CollectionInventory {
  readonly totals: InventoryTotals = {
    lastId: lastIndexId,
    collections: 0,
    entries: 0,
    bytes: 0,
    records: 0,
    recordBytes: 0,
    garbage: 0,
    untidyCaches: 0,
    charges: 0,
    timersFrom: "",
  };
  readonly #engine: Engine;
  /** mosaik's own few collections stay in memory, because the quota needs their sizes even if the engine has failed. */
  readonly #own = new Map<string, StoredCollection>();
  /** The records that may be newer than those in the engine, in the order in which they were opened. */
  readonly #opened = new Map<string, StoredCollection>();
  /** Records that were only read. None of them is in `#opened`. */
  readonly #peeked = new Map<string, StoredCollection>();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** The record of a collection, for reading. It is valid until the next write. */
  peek(name: string): StoredCollection | undefined {
    const cached = this.#opened.get(name) ?? this.#peeked.get(name);
    if (cached !== undefined) return cached;
    if (isOwn(name)) return this.#own.get(name);
    if (name.length > collectionNameMax) return undefined;
    const entry = this.#engine.get(enginePrefixes.collections + textKey(name));
    if (entry === undefined) return undefined;
    const collection = decodeRecord(name, entry.value);
    if (this.#peeked.size >= cachedCollectionsMax) this.#peeked.clear();
    this.#peeked.set(name, collection);
    return collection;
  }

  /** The record of a collection, which the caller may change until the end of the current command. */
  open(name: string): StoredCollection | undefined {
    const opened = this.#opened.get(name);
    if (opened !== undefined) return opened;
    const collection = this.peek(name);
    if (collection === undefined || isOwn(name)) return collection;
    this.#peeked.delete(name);
    this.#opened.set(name, collection);
    return collection;
  }

  /** Like {@link open}. An id has no collection once that collection was cleared or dropped. */
  openById(id: number): StoredCollection | undefined {
    const entry = this.#engine.get(enginePrefixes.names + counterKey(id));
    return entry && this.open(decodeUtf8(entry.value));
  }

  /** A page of the application's collections, sorted by name. */
  list(
    { start = "", limit, onlyQueuesAndLogs }: InventoryQuery,
    isHidden: (name: string) => boolean,
  ): CollectionInfo[] {
    const page: CollectionInfo[] = [];
    const prefix = onlyQueuesAndLogs ? enginePrefixes.queues : enginePrefixes.collections;
    for (const [key] of this.#engine.scan({ start: textKey(start) }, prefix)) {
      const collection = this.peek(nameOf(key));
      invariant(collection !== undefined, "the inventory lists stored collections");
      if (isHidden(collection.name)) continue;
      if (page.push(infoOf(collection)) >= limit) break;
    }
    return page;
  }

  /** The names that begin with a text, up to a number. */
  namesFrom(prefix: string, limit: number): string[] {
    const names: string[] = [];
    for (const [key] of this.#engine.scan(prefixRange(textKey(prefix)), enginePrefixes.collections))
      if (names.push(nameOf(key)) >= limit) break;
    return names;
  }

  /** Adds a collection whose name is free. Its record is then open. */
  add(collection: StoredCollection): void {
    const { name } = collection;
    this.#count(collection, 1);
    this.#engine.set(enginePrefixes.names + collection.prefix, indexEntry(encodeUtf8(name)));
    if (isOwn(name)) this.#own.set(name, collection);
    else {
      this.#opened.set(name, collection);
      this.#save(collection);
    }
    if (isQueueOrLog(collection))
      this.#engine.set(enginePrefixes.queues + textKey(name), indexMark);
    this.reviewCache(collection);
  }

  /** Removes a collection whose record is open. Its entries stay in the engine. */
  remove(collection: StoredCollection): void {
    const { name } = collection;
    this.#count(collection, -1);
    this.#setUntidy(collection, false);
    this.#own.delete(name);
    this.#opened.delete(name);
    this.#engine.delete(enginePrefixes.names + collection.prefix);
    this.#engine.delete(enginePrefixes.collections + textKey(name));
    if (isQueueOrLog(collection)) this.#engine.delete(enginePrefixes.queues + textKey(name));
  }

  /** Whether a record that the current command has opened is still in the inventory. */
  holds(collection: StoredCollection): boolean {
    const { name } = collection;
    return (this.#opened.get(name) ?? this.#own.get(name)) === collection;
  }

  /** Notes whether a cache has to be tidied. It ignores a cache that has been removed. */
  reviewCache(cache: StoredCollection): void {
    if (cache.ages === undefined && !cache.isUntidy) return;
    if (!this.holds(cache)) return;
    const isTooLarge = cache.limit?.evicts === true && isOverLimit(cache);
    this.#setUntidy(cache, isTooLarge || cache.ages?.missingFrom !== undefined);
  }

  /** Opens the oldest of the caches that have to be tidied. There must be one. */
  openUntidyCache(): StoredCollection {
    const cache = this.openById(this.#firstId("untidyCaches"));
    invariant(cache !== undefined, "an untidy cache is in the inventory");
    return cache;
  }

  /** The lowest id whose records are garbage. There must be one. */
  firstGarbage(): number {
    return this.#firstId("garbage");
  }

  addGarbage(id: number): void {
    this.#setListed("garbage", id, true);
  }

  removeGarbage(id: number): void {
    this.#setListed("garbage", id, false);
  }

  /** Moves open records to the engine until at most `count` are left. Call it only between two commands. */
  trim(count: number = cachedCollectionsMax): void {
    if (this.#opened.size <= count) return;
    for (const collection of this.#opened.values()) {
      this.#save(collection);
      this.#opened.delete(collection.name);
      if (this.#opened.size === count) return;
    }
  }

  /** Brings the engine up to date, and returns the rest of the inventory. Call it only between two commands. */
  capture(): InventoryHead {
    this.trim(0);
    // Sorted, because the order of the map depends on rollbacks and restores, and equal states must give equal chunks.
    const own = [...this.#own.values()]
      .sort((a, b) => a.id - b.id)
      .map((one) => [one.name, layout.encode(recordLayout, one)] as const);
    return { totals: { ...this.totals }, own };
  }

  /** Loads what {@link capture} has returned into a new inventory. */
  load({ totals, own }: InventoryHead): void {
    Object.assign(this.totals, totals);
    for (const [name, record] of own) this.#own.set(name, decodeRecord(name, record));
  }

  #save(collection: StoredCollection): void {
    const record = indexEntry(layout.encode(recordLayout, collection));
    this.#engine.set(enginePrefixes.collections + textKey(collection.name), record);
  }

  #count(collection: StoredCollection, sign: 1 | -1): void {
    if (!isOwn(collection.name)) this.totals.collections += sign;
    for (const size of ["entries", "bytes", "records", "recordBytes"] as const)
      this.totals[size] += sign * collection[size];
  }

  #setUntidy(cache: StoredCollection, isUntidy: boolean): void {
    if (cache.isUntidy === isUntidy) return;
    cache.isUntidy = isUntidy;
    this.#setListed("untidyCaches", cache.id, isUntidy);
  }

  #setListed(list: "garbage" | "untidyCaches", id: number, isListed: boolean): void {
    const key = enginePrefixes[list] + counterKey(id);
    if (isListed) this.#engine.set(key, indexMark);
    else this.#engine.delete(key);
    this.totals[list] += isListed ? 1 : -1;
  }

  #firstId(list: "garbage" | "untidyCaches"): number {
    const [first] = this.#engine.scan({}, enginePrefixes[list]);
    invariant(first !== undefined, "the totals count the ids in each list");
    return readCounter(first[0]);
  }
}

function isOwn(name: string): boolean {
  return name.startsWith(reservedPrefix);
}

function nameOf(key: Key): string {
  return decodeUtf8(Uint8Array.from(key, (byte) => byte.charCodeAt(0)));
}

function infoOf({ name, kind, codec, entries, bytes, limit }: StoredCollection): CollectionInfo {
  return { name, kind, codec, entries, bytes, ...(limit && { limit }) };
}

function decodeRecord(name: string, bytes: Uint8Array): StoredCollection {
  const record = layout.decode(recordLayout, bytes);
  // Every record gets the same shape in this way, which keeps the code that uses them fast.
  return Object.assign(emptyCollection({ ...record, name }, record.id), record, {
    limit: limitIn(record.bounds),
  });
}
