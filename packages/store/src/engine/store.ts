import { MosaikError } from "@mosaik/primitives";
import { formatBytes, invariant } from "@mosaik/primitives/internal";
import { choreUnitBytes, costs, largeValueBytes, replacedBytesMax } from "../config.ts";
import { Accounts, type Charge, chargeValueBytes } from "./accounts.ts";
import { type BoundName, type Bounds, limitIn, type StoredBounds } from "./bounds.ts";
import { Budget, costOfBytes } from "./budget.ts";
import { ChangeLog, type LoggedChange } from "./change-log.ts";
import type { Engine } from "./engine.ts";
import { enginePrefixes, indexMark } from "./indexes.ts";
import { CollectionInventory } from "./inventory.ts";
import type { CollectionInfo, EngineRef, InventoryQuery } from "./operation.ts";
import {
  type AgeIndex,
  emptyCollection,
  type Footprint,
  inventoryFootprint,
  isOverLimit,
  type StoredCollection,
} from "./stored-collection.ts";
import {
  checkEntrySize,
  counterKey,
  counterKeyBytes,
  type Entry,
  hasExpired,
  joinKeys,
  type Key,
  keyAfter,
  prefixRange,
  type Range,
  readCounter,
  valueLength,
} from "./table.ts";

/** A change of the inventory that watchers do not see. The other fields are what the collection had before. */
type InventoryChange =
  | { readonly kind: "created"; readonly collection: StoredCollection }
  | {
      readonly kind: "bounded";
      readonly collection: StoredCollection;
      readonly bounds: Bounds | undefined;
      readonly configured: readonly BoundName[];
      readonly ages: AgeIndex | undefined;
    };

/** The write that evicts an entry. */
interface Eviction {
  readonly version: number;
  readonly now: number;
  /** Whether the entries that this very write has stored must stay. */
  readonly sparesOwn: boolean;
}

/** An entry that has expired. Its collection may have been cleared or dropped meanwhile. */
export interface DueEntry {
  readonly collectionId: number;
  readonly key: Key;
  readonly engineKey: Key;
  readonly expiresAt: number;
}

/** Which collections a move has frozen, and which of those belong to another space. See `Moves`. */
interface MovingCollections {
  isFrozen(name: string): boolean;
  isHidden(name: string): boolean;
  /** Throws if the current write may not create a collection, because its name may belong to another space. */
  checkNew?(name: string): void;
}

const noMoves: MovingCollections = { isFrozen: () => false, isHidden: () => false };
const expiryPrefix = enginePrefixes.expiries;

/**
 * The collections of the key space in one engine, with their inventory and the index of expiries.
 *
 * Every change belongs to a write, which ends with either `commit` or `rollback`. A write changes the engine at once,
 * and lists each change with the entry that it replaced. The change log needs that list anyway, and `rollback` reads
 * it backwards, so a write that succeeds pays nothing for being atomic.
 *
 * The store does not hide expired entries; the tables above it do.
 */
export class Store {
  readonly log: ChangeLog = new ChangeLog();
  readonly inventory: CollectionInventory;
  /** The budget of writes and chores. Each read has its own. */
  readonly budget: Budget = new Budget();
  readonly accounts: Accounts;
  readonly #engine: Engine;
  readonly #moves: MovingCollections;
  #work = 0;
  /** The changes of the current write, in order. */
  #changes: (LoggedChange | InventoryChange)[] = [];
  /** The earliest time in the index of expiries; `undefined` if it has to be looked up again. */
  #nextExpiry: number | undefined;

  constructor(engine: Engine, moves: MovingCollections = noMoves) {
    this.#moves = moves;
    this.inventory = new CollectionInventory(engine);
    this.accounts = new Accounts(engine, this.inventory.totals, this.budget);
    this.#engine = engine;
  }

  /** The earliest time at which an entry expires; infinite if none does. */
  get nextExpiry(): number {
    if (this.#nextExpiry === undefined) {
      const [first] = this.#engine.scan({ start: this.inventory.totals.timersFrom }, expiryPrefix);
      this.#nextExpiry = first ? readCounter(first[0]) : Number.POSITIVE_INFINITY;
    }
    return this.#nextExpiry;
  }

  get hasGarbage(): boolean {
    return this.inventory.totals.garbage > 0;
  }

  get hasUntidyCache(): boolean {
    return this.inventory.totals.untidyCaches > 0;
  }

  /** Whether there are chores other than expiry: garbage, or a cache that has to be tidied. */
  get hasChores(): boolean {
    return this.hasGarbage || this.hasUntidyCache;
  }

  /** The number and the size of the records of all collections. Garbage is not included. */
  get footprint(): Footprint {
    return this.inventory.totals;
  }

  /**
   * A counter of the work that changes have caused, in the units of chores. Its value differs between data nodes, but
   * its growth during a command does not.
   */
  get work(): number {
    return this.#work;
  }

  /** What the current write has changed so far. */
  get uncommitted(): readonly LoggedChange[] {
    return this.#changes.filter(isLogged);
  }

  /** Whether a collection exists with exactly this name, kind and codec. */
  has({ name, kind, codec }: EngineRef): boolean {
    const stored = this.inventory.peek(name);
    return stored?.kind === kind && stored.codec === codec;
  }

  /** A page of the application's collections, without the copies that a move has left here or is still filling. */
  list(query: InventoryQuery, budget: Budget = this.budget): CollectionInfo[] {
    const page = this.inventory.list(query, (name) => this.#moves.isHidden(name));
    budget.charge(costs.lookup + page.length * costs.collection);
    return page;
  }

  /**
   * The collection with a name, if it exists. A write may change it until the end of the current command.
   *
   * @throws `INCOMPATIBLE` if it is of another kind or has another codec.
   */
  find(ref: EngineRef): StoredCollection | undefined {
    return checkMatch(ref, this.inventory.open(ref.name));
  }

  /** Like {@link find}, but only for reading. The result is valid until the next write. */
  peek(ref: EngineRef): StoredCollection | undefined {
    return checkMatch(ref, this.inventory.peek(ref.name));
  }

  /** The bounds of a collection, or `undefined` if no definition has created it. */
  boundsOf(ref: EngineRef): StoredBounds | undefined {
    const { bounds, configured = [] } = this.peek(ref) ?? {};
    return bounds && { bounds, configured };
  }

  /** The collection with a name, which is created if it does not exist. It gets the bounds of `ref` only if it has none yet. */
  create(ref: EngineRef): StoredCollection {
    let collection = this.find(ref);
    if (collection === undefined) {
      this.#moves.checkNew?.(ref.name);
      collection = this.#add(ref);
    }
    if (collection.bounds === undefined && ref.bounds !== undefined)
      this.setBounds(collection, { bounds: ref.bounds, configured: [] });
    return collection;
  }

  /** Creates a collection that continues another: one that was cleared, or that is moved here from another space. */
  recreate(
    former: EngineRef & Pick<StoredCollection, "configured" | "affinities">,
  ): StoredCollection {
    const { configured, affinities } = former;
    // Its name is not new, so it needs no check.
    if (this.find(former) === undefined) this.#add(former);
    return Object.assign(this.create(former), { configured, affinities });
  }

  /** Replaces the bounds of a collection. If a cache is too large for them, the chores evict its surplus. */
  setBounds(collection: StoredCollection, next: StoredBounds): void {
    const { bounds, configured, ages } = collection;
    this.#changes.push({ kind: "bounded", collection, bounds, configured, ages });
    collection.bounds = next.bounds;
    collection.configured = next.configured;
    collection.limit = limitIn(next.bounds);
    // A collection that stops evicting keeps its index until it is cleared, which avoids a second
    // kind of garbage.
    if (collection.limit?.evicts && ages === undefined) {
      const missingFrom = collection.entries > 0 ? "" : undefined;
      collection.ages = { id: ++this.inventory.totals.lastId, missingFrom };
    }
  }

  #add(ref: EngineRef): StoredCollection {
    this.budget.add(costs.collection);
    const collection = emptyCollection(ref, ++this.inventory.totals.lastId);
    this.inventory.add(collection);
    this.#changes.push({ kind: "created", collection });
    return collection;
  }

  /** Removes a collection from the inventory. Its entries become garbage. */
  drop(collection: StoredCollection, version: number): void {
    this.budget.add(costs.collection);
    this.inventory.remove(collection);
    for (const id of garbageOf(collection)) this.inventory.addGarbage(id);
    this.#changes.push({ collection, change: { kind: "cleared", version }, before: undefined });
  }

  get(collection: StoredCollection, key: Key): Entry | undefined {
    return this.#engine.get(joinKeys(collection.prefix, key));
  }

  scan(collection: StoredCollection, range: Range): Iterable<readonly [Key, Entry]> {
    return this.#engine.scan(range, collection.prefix);
  }

  /** @throws `TOO_LARGE` if the key or the value exceeds its limit; `QUOTA_EXCEEDED` if no eviction can make room. */
  put(collection: StoredCollection, key: Key, entry: Entry): void {
    checkEntrySize(key, entry.value);
    if (collection.limit?.evicts) checkFitsCache(collection, sizeOf(key, entry));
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

  /** Removes the entry of a cache that was written longest ago, and returns false if there is none. */
  evictOldest(cache: StoredCollection, { version, now, sparesOwn }: Eviction): boolean {
    const { ages } = cache;
    // An incomplete index does not know the oldest entry yet.
    if (ages === undefined || ages.missingFrom !== undefined) return false;
    const [oldest] = this.#engine.scan({}, counterKey(ages.id));
    if (oldest === undefined) return false;
    if (sparesOwn && readCounter(oldest[0]) === version) return false;
    const key = oldest[0].slice(counterKeyBytes);
    const before = this.#replace(cache, key, undefined);
    invariant(before !== undefined, "the index of a cache lists stored entries");
    const kind = hasExpired(before, now) ? "expired" : "evicted";
    this.#changes.push({ collection: cache, change: { kind, version, key }, before });
    return true;
  }

  /**
   * Completes the index of a cache, or evicts entries from an oversized cache, until `work` reaches
   * `workMax`.
   */
  tidyCache(version: number, now: number, workMax: number): void {
    const cache = this.inventory.openUntidyCache();
    if (cache.ages?.missingFrom !== undefined)
      return this.#completeAges(cache, cache.ages, workMax);
    while (this.#work < workMax && isOverLimit(cache)) {
      const hasEvicted = this.evictOldest(cache, { version, now, sparesOwn: false });
      invariant(hasEvicted, "a cache that is too large has entries");
    }
  }

  /** Ends the current write, and returns its changes. `payer` is the peer that made the write, if it has a quota. */
  commit(payer?: string): readonly LoggedChange[] {
    if (payer !== undefined || !this.accounts.isEmpty)
      for (const one of this.#changes) this.#account(one, payer);
    const changes = this.#changes.filter(isLogged);
    const loaded = this.#loadReplacedValues(changes);
    for (const logged of changes)
      this.log.append(logged, !replacesLargeValue(logged) || loaded?.has(logged) === true);
    this.#endWrite();
    return changes;
  }

  /**
   * Loads the large values that the first changes have replaced, if a transaction may still read them, and returns those
   * changes. It comes before the first append, because the engine may fail, and watchers must never see a part of a write.
   */
  #loadReplacedValues(changes: readonly LoggedChange[]): ReadonlySet<LoggedChange> | undefined {
    let loaded: Set<LoggedChange> | undefined;
    let bytes = 0;
    for (const logged of changes) {
      if (!replacesLargeValue(logged)) continue;
      if (bytes >= replacedBytesMax) break;
      const length = valueLength(logged.before);
      bytes += length;
      // Each data node knows only its own readers, but a write must cost the same on all of them.
      this.budget.add(costs.lookup + costOfBytes(length));
      if (!this.log.isInSnapshot(logged.before)) continue;
      void logged.before.value;
      loaded ??= new Set();
      loaded.add(logged);
    }
    return loaded;
  }

  /** Charges what a change has stored, or refunds what it has removed. At the commit, this never has to be undone. */
  #account(one: LoggedChange | InventoryChange, payer: string | undefined): void {
    const { collection } = one;
    if (!isLogged(one)) {
      if (one.kind === "created" && payer !== undefined)
        this.#setCharge(collection, undefined, { peer: payer, ...inventoryFootprint(collection) });
      return;
    }
    const { change } = one;
    // The entries of a cleared collection are refunded when they are discarded as garbage.
    if (change.kind === "cleared") this.#setCharge(collection, undefined, undefined);
    else if (change.kind !== "put") this.#setCharge(collection, change.key, undefined);
    else if (payer !== undefined) {
      const { key, entry } = change;
      const indexes = Number(entry.expiresAt !== 0) + Number(collection.ages !== undefined);
      const recordBytes = sizeOf(key, entry) + indexes * key.length;
      this.#setCharge(collection, key, { peer: payer, records: 1 + indexes, recordBytes });
    }
  }

  /** Sets the charge for an entry, or without a key for the collection itself. The charge is a record that counts too. */
  #setCharge(collection: StoredCollection, key: Key | undefined, cost: Charge | undefined): void {
    const { prefix } = collection;
    const ownBytes = (key?.length ?? 0) + chargeValueBytes;
    const added = this.accounts.set(
      key === undefined ? enginePrefixes.names + prefix : prefix + key,
      cost && { ...cost, records: cost.records + 1, recordBytes: cost.recordBytes + ownBytes },
    );
    if (this.inventory.holds(collection)) this.#count(collection, added, added * ownBytes);
  }

  /** Undoes the current write. */
  rollback(): void {
    for (const one of this.#changes.toReversed()) {
      if (isLogged(one)) this.#revert(one);
      else this.#revertInventory(one);
    }
    this.#endWrite();
  }

  #endWrite(): void {
    // A full cache is too large for a moment in each of its writes, which the inventory need not store.
    for (const { collection } of this.#changes) this.inventory.reviewCache(collection);
    this.#changes = [];
  }

  #revert({ collection, change, before }: LoggedChange): void {
    if (change.kind === "cleared") {
      for (const id of garbageOf(collection)) this.inventory.removeGarbage(id);
      this.inventory.add(collection);
    } else this.#replace(collection, change.key, before);
  }

  #revertInventory(change: InventoryChange): void {
    const { collection } = change;
    switch (change.kind) {
      case "created":
        this.inventory.totals.lastId--;
        return this.inventory.remove(collection);
      case "bounded":
        if (collection.ages !== change.ages) this.inventory.totals.lastId--; // the new index has taken an id
        collection.bounds = change.bounds;
        collection.configured = change.configured;
        collection.limit = limitIn(change.bounds);
        collection.ages = change.ages;
    }
  }

  /**
   * The entries that have expired at a time but are still stored, in the order of their expiry. Those that
   * {@link skipTimer} has passed are left out, unless the caller wants those of a `collection` that a move has frozen.
   */
  *due(now: number, collection?: string): Generator<DueEntry> {
    const isFrozen = collection !== undefined && this.#moves.isFrozen(collection);
    if (!isFrozen && this.nextExpiry > now) return;
    const start = isFrozen ? "" : this.inventory.totals.timersFrom;
    for (const [indexKey] of this.#engine.scan({ start, end: counterKey(now + 1) }, expiryPrefix)) {
      const engineKey = indexKey.slice(counterKeyBytes);
      const collectionId = readCounter(engineKey);
      const expiresAt = readCounter(indexKey);
      yield { collectionId, key: engineKey.slice(counterKeyBytes), engineKey, expiresAt };
    }
  }

  /** Leaves the first due entry as it is, because a move has frozen it, and goes on with the next. */
  skipTimer({ expiresAt, engineKey }: DueEntry): void {
    this.#work++;
    this.#setTimersFrom(keyAfter(counterKey(expiresAt) + engineKey));
  }

  /** Makes the entries due again that {@link skipTimer} has passed. */
  rewindTimers(): void {
    this.#setTimersFrom("");
  }

  #setTimersFrom(indexKey: Key): void {
    this.inventory.totals.timersFrom = indexKey;
    this.#nextExpiry = undefined;
  }

  /** Stores an entry that arrives from another space. Nobody can see it yet, so it is neither logged nor ever undone. */
  adopt(collection: StoredCollection, key: Key, entry: Entry, payer: string | undefined): void {
    const { timersFrom } = this.inventory.totals;
    const before = this.#replace(collection, key, entry);
    // Its timer has to wait like the others of its collection.
    if (this.inventory.totals.timersFrom !== timersFrom) this.#setTimersFrom(timersFrom);
    const change = { kind: "put", version: entry.version, key, entry } as const;
    if (payer !== undefined) this.#account({ collection, change, before }, payer);
  }

  /** The peer against whose quota an entry counts, or without a key the collection itself. */
  payerOf({ prefix }: StoredCollection, key: Key | undefined): string | undefined {
    return this.accounts.payerOf(key === undefined ? enginePrefixes.names + prefix : prefix + key);
  }

  /** Removes an entry of a collection that was cleared or dropped. Nobody can see this, so it is never undone. */
  discard(engineKey: Key): void {
    this.#write(engineKey, undefined);
    this.accounts.set(engineKey, undefined);
  }

  /** Removes records of collections that were cleared or dropped, for about this many units of work. */
  collectGarbage(work: number): void {
    const workMax = this.#work + work;
    while (this.hasGarbage && this.#work < workMax) {
      const id = this.inventory.firstGarbage();
      const found: (readonly [Key, Entry])[] = [];
      let left = workMax - ++this.#work;
      let isLast = true;
      for (const item of this.#engine.scan(prefixRange(counterKey(id)))) {
        found.push(item);
        left -= workOf(item[1]) + Number(item[1].expiresAt !== 0);
        isLast = left > 0;
        if (!isLast) break;
      }
      for (const [key] of found) this.discard(key);
      if (isLast) this.inventory.removeGarbage(id);
    }
  }

  /** Loads a part of a snapshot of the engine into a new store. */
  load(entries: Iterable<readonly [Key, Entry]>): void {
    for (const [key, entry] of entries) this.#engine.set(key, entry);
    this.#nextExpiry = undefined;
  }

  /**
   * Indexes some of the entries that are older than the index of their cache. This has no visible
   * effect.
   */
  #completeAges(cache: StoredCollection, { id, missingFrom }: AgeIndex, workMax: number): void {
    const found: (readonly [Key, Entry])[] = [];
    let next: Key | undefined;
    for (const item of this.scan(cache, { start: missingFrom })) {
      found.push(item);
      this.#work += workOf(item[1]);
      if (this.#work < workMax) continue;
      next = keyAfter(item[0]);
      break;
    }
    for (const [key, entry] of found) this.#moveAge(cache, id, key, undefined, entry);
    cache.ages = { id, missingFrom: next };
    this.inventory.reviewCache(cache);
  }

  /** Keeps the index of a cache in step with a change of an entry. */
  #moveAge(
    cache: StoredCollection,
    id: number,
    key: Key,
    from: Entry | undefined,
    to: Entry | undefined,
  ): void {
    const prefix = counterKey(id);
    if (from !== undefined) {
      this.#engine.delete(prefix + counterKey(from.version) + key);
      this.#count(cache, -1, -key.length);
    }
    if (to !== undefined) {
      this.#engine.set(prefix + counterKey(to.version) + key, indexMark);
      this.#count(cache, 1, key.length);
    }
  }

  #count(collection: StoredCollection, records: number, recordBytes: number): void {
    collection.records += records;
    collection.recordBytes += recordBytes;
    this.inventory.totals.records += records;
    this.inventory.totals.recordBytes += recordBytes;
  }

  /** Replaces or removes an entry, keeps the sizes and the indexes in step, and returns the former entry. */
  #replace(collection: StoredCollection, key: Key, after: Entry | undefined): Entry | undefined {
    const before = this.#write(joinKeys(collection.prefix, key), after);
    const entries = Number(after !== undefined) - Number(before !== undefined);
    const bytes = sizeOf(key, after) - sizeOf(key, before);
    collection.entries += entries;
    collection.bytes += bytes;
    this.inventory.totals.entries += entries;
    this.inventory.totals.bytes += bytes;
    const expiring = Number((after?.expiresAt ?? 0) !== 0) - Number((before?.expiresAt ?? 0) !== 0);
    collection.expiring += expiring;
    this.#count(collection, entries + expiring, bytes + expiring * key.length);
    const { ages } = collection;
    if (ages === undefined) return before;
    const isIndexed = ages.missingFrom === undefined || key < ages.missingFrom;
    if (isIndexed) this.#moveAge(collection, ages.id, key, before, after);
    return before;
  }

  /** Changes one entry of the engine, keeps the index of expiries in step, and returns the former entry. */
  #write(engineKey: Key, after: Entry | undefined): Entry | undefined {
    const before =
      after === undefined ? this.#engine.delete(engineKey) : this.#engine.set(engineKey, after);
    if (before === undefined && after === undefined) return undefined;
    this.#work += workOf(after ?? before);
    this.budget.add(costs.change);
    this.#moveExpiry(engineKey, before?.expiresAt ?? 0, after?.expiresAt ?? 0);
    return before;
  }

  #moveExpiry(engineKey: Key, expired: number, expires: number): void {
    if (expired === expires) return;
    this.#work++;
    this.budget.add(costs.change);
    if (expired !== 0) this.#engine.delete(expiryPrefix + counterKey(expired) + engineKey);
    if (expires !== 0) {
      const indexKey = counterKey(expires) + engineKey;
      this.#engine.set(expiryPrefix + indexKey, indexMark);
      if (indexKey < this.inventory.totals.timersFrom) this.#setTimersFrom(indexKey);
    }
    if (expired === this.#nextExpiry) this.#nextExpiry = undefined;
    else if (expires !== 0 && this.#nextExpiry !== undefined) {
      this.#nextExpiry = Math.min(this.#nextExpiry, expires);
    }
  }
}

function checkMatch(
  { kind, codec }: EngineRef,
  stored: StoredCollection | undefined,
): StoredCollection | undefined {
  if (stored === undefined || (stored.kind === kind && stored.codec === codec)) return stored;
  throw new MosaikError(
    "INCOMPATIBLE",
    `it is stored with kind "${stored.kind}" and codec "${stored.codec}", but was opened with kind "${kind}" and ` +
      `codec "${codec}"; all kinds share one namespace, so choose another name, use the definition that created it, or drop it with node.data.drop()`,
    { detail: "collection", data: { kind: stored.kind, codec: stored.codec } },
  );
}

function isLogged(change: LoggedChange | InventoryChange): change is LoggedChange {
  return "change" in change;
}

/** The ids whose records stay in the engine when a collection is dropped. */
function garbageOf({ id, ages, entries }: StoredCollection): number[] {
  if (entries === 0) return [];
  return ages === undefined ? [id] : [id, ages.id];
}

function replacesLargeValue(logged: LoggedChange): logged is LoggedChange & { before: Entry } {
  return logged.before !== undefined && valueLength(logged.before) > largeValueBytes;
}

function sizeOf(key: Key, entry: Entry | undefined): number {
  return entry === undefined ? 0 : key.length + valueLength(entry);
}

/** The units of work for reading or writing one record. */
function workOf(entry: Entry | undefined): number {
  return 1 + Math.floor((entry === undefined ? 0 : valueLength(entry)) / choreUnitBytes);
}

/** An entry that is larger than its whole cache would evict everything, and then itself. */
function checkFitsCache({ limit, bytes: size }: StoredCollection, bytes: number): void {
  if (limit?.bytes === undefined || bytes <= limit.bytes) return;
  const message =
    `an entry of ${formatBytes(bytes)} is larger than its limit of ${formatBytes(limit.bytes)}, so nothing was ` +
    'written; raise "limit" in its definition, or with configure()';
  const data = { measure: "bytes", limit: limit.bytes, size };
  throw new MosaikError("QUOTA_EXCEEDED", message, { detail: "collection-limit", data });
}
