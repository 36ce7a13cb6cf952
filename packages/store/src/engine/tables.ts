import { MosaikError } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import { costs, expiredStepsMax } from "../config.ts";
import { type BoundName, boundOf } from "./bounds.ts";
import { Budget, costOfBytes } from "./budget.ts";
import { type LoggedChange, outdated } from "./change-log.ts";
import type { EngineRef } from "./operation.ts";
import type { ReadPoint } from "./requests.ts";
import type { Store } from "./store.ts";
import type { StoredCollection } from "./stored-collection.ts";
import {
  compareKeys,
  type Entry,
  hasExpired,
  isInRange,
  type Key,
  overlaid,
  type Range,
  type ReadonlyTable,
  type Table,
} from "./table.ts";

/** A collection as a read sees it at one version and time. It is valid until the store changes. */
export class TableView implements ReadonlyTable {
  /** Whether the result depends on an entry that is still there in the committed time, but has expired by `readAt`. */
  hasReadExpired = false;
  /**
   * Whether too many expired entries that are not removed yet were in the way. A scan has then thrown `OVERLOADED`, and
   * a count may be too high.
   */
  isBlocked = false;
  #expiredSteps = 0;
  readonly #store: Store;
  readonly #budget: Budget;
  readonly #collection: StoredCollection | undefined;
  readonly #now: number;
  readonly #readAt: number;
  readonly #name: string;
  readonly #kind: string;
  readonly #version: number;
  #earlier: Map<Key, Entry | undefined> | undefined;
  /** The results of `#earlierEntry`, because an operation may ask for one busy key many times. */
  #lookedUp: Map<Key, Entry | undefined> | undefined;
  #hasScanned = false;

  /** @throws `CONFLICT` if the version cannot be reconstructed any more. The methods may throw it too. */
  constructor(
    store: Store,
    ref: EngineRef,
    { version, committedAt, readAt }: ReadPoint,
    budget: Budget = new Budget(),
  ) {
    this.#budget = budget;
    this.#store = store;
    this.#collection = store.peek(ref);
    this.#now = committedAt;
    this.#readAt = readAt;
    this.#name = ref.name;
    this.#kind = ref.kind;
    this.#version = version;
    if (!store.log.covers(version)) throw outdated();
  }

  get(key: Key): Entry | undefined {
    this.#budget.charge(costs.lookup);
    let entry = this.#collection && this.#store.get(this.#collection, key);
    // An entry that is not newer than the version was there at the version, so most reads need no change log.
    if (entry === undefined || entry.version > this.#version) entry = this.#earlierEntry(key);
    return entry !== undefined && this.#isVisible(entry) ? this.#budget.metered(entry) : undefined;
  }

  *scan(range: Range): Generator<readonly [Key, Entry]> {
    // Most reads scan once, and decode only the changes in their range. Further scans share one pass over the log.
    const earlier = this.#hasScanned
      ? this.#earlierEntries()
      : this.#entriesBefore(this.#store.log.inRangeAfter(this.#version, this.#name, range));
    this.#hasScanned = true;
    if (this.#collection === undefined) return;
    this.#budget.charge(costs.lookup + earlier.size * costs.step);
    const reverse = range.reverse === true;
    const replacements = [...earlier]
      .filter(([key]) => isInRange(key, range))
      .sort(([a], [b]) => (reverse ? compareKeys(b, a) : compareKeys(a, b)));
    for (const [key, entry] of overlaid(
      this.#store.scan(this.#collection, range),
      replacements,
      reverse,
    )) {
      this.#budget.step(key);
      if (this.#isVisible(entry)) yield [key, this.#budget.metered(entry)];
      else if (this.#mustWait()) throw tooManyExpired();
    }
  }

  count(): number {
    const earlierEntries = this.#earlierEntries();
    const collection = this.#collection;
    if (collection === undefined) return 0;
    let count = collection.entries;
    for (const due of collection.expiring > 0
      ? this.#store.due(this.#readAt, collection.name)
      : []) {
      this.#budget.step(due.key);
      if (this.#mustWait()) break;
      if (due.collectionId !== collection.id) continue;
      if (due.expiresAt > this.#now) this.hasReadExpired = true;
      else count--;
    }
    for (const [key, earlier] of earlierEntries) {
      this.#budget.charge(costs.lookup);
      const present = this.#store.get(collection, key);
      if (present !== undefined && !hasExpired(present, this.#now)) count--;
      if (earlier !== undefined && this.#isVisible(earlier)) count++;
    }
    return count;
  }

  bound(name: BoundName): number {
    return boundOf(this.#kind, this.#collection?.bounds, name);
  }

  /** The entry that a key had at the version, if the key has changed since. */
  #earlierEntry(key: Key): Entry | undefined {
    const { log } = this.#store;
    if (log.latest <= this.#version) return undefined;
    if (this.#lookedUp === undefined) {
      const cleared = log.firstAfter(this.#version, this.#name, undefined, this.#budget);
      if (cleared !== undefined) throw outdated();
      this.#lookedUp = new Map();
    }
    if (!this.#lookedUp.has(key))
      this.#lookedUp.set(key, log.firstAfter(this.#version, this.#name, key, this.#budget)?.before);
    return this.#lookedUp.get(key);
  }

  /** For each key that has changed since the version, the entry that it had then. */
  #earlierEntries(): ReadonlyMap<Key, Entry | undefined> {
    this.#earlier ??= this.#entriesBefore(this.#store.log.after(this.#version, this.#name));
    return this.#earlier;
  }

  #entriesBefore(changes: Iterable<LoggedChange>): Map<Key, Entry | undefined> {
    const earlier = new Map<Key, Entry | undefined>();
    for (const { change, before } of changes) {
      this.#budget.charge(costs.step);
      if (change.kind === "cleared") throw outdated();
      if (!earlier.has(change.key)) earlier.set(change.key, before);
    }
    return earlier;
  }

  /** Counts a step over an expired entry, and returns true if the read has to give up for now. */
  #mustWait(): boolean {
    this.isBlocked = ++this.#expiredSteps > expiredStepsMax;
    return this.isBlocked;
  }

  #isVisible(entry: Entry): boolean {
    if (hasExpired(entry, this.#now)) return false;
    if (hasExpired(entry, this.#readAt)) this.hasReadExpired = true;
    return true;
  }
}

/**
 * A collection as one write sees and changes it. An operation has no other way to the stored entries, so it
 * cannot avoid the charges to its budget.
 */
export class WritableTable implements Table {
  readonly isLeaving: boolean;
  readonly #store: Store;
  readonly #ref: EngineRef;
  readonly #version: number;
  readonly #now: number;

  /** @throws `INCOMPATIBLE` if the name belongs to a collection of another kind or codec. */
  constructor(store: Store, ref: EngineRef, version: number, now: number, isLeaving = false) {
    store.find(ref);
    this.isLeaving = isLeaving;
    this.#store = store;
    this.#ref = ref;
    this.#version = version;
    this.#now = now;
  }

  /** The name of its collection. */
  get name(): string {
    return this.#ref.name;
  }

  get(key: Key): Entry | undefined {
    const { budget } = this.#store;
    budget.charge(costs.lookup);
    const collection = this.#store.find(this.#ref);
    const entry = collection && this.#store.get(collection, key);
    return entry === undefined || hasExpired(entry, this.#now) ? undefined : budget.metered(entry);
  }

  *scan(range: Range): Generator<readonly [Key, Entry]> {
    const collection = this.#store.find(this.#ref);
    if (collection === undefined) return;
    const { budget } = this.#store;
    budget.charge(costs.lookup);
    let steps = 0;
    for (const [key, entry] of this.#store.scan(collection, range)) {
      budget.step(key);
      if (!hasExpired(entry, this.#now)) yield [key, budget.metered(entry)];
      else if (++steps > expiredStepsMax) throw tooManyExpired();
    }
  }

  count(): number {
    const collection = this.#store.find(this.#ref);
    return collection === undefined ? 0 : countLive(this.#store, collection, this.#now);
  }

  bound(name: BoundName): number {
    const ref = this.#ref;
    // If the collection is new, this write is about to create it with the bounds of its definition.
    return boundOf(ref.kind, this.#store.find(ref)?.bounds ?? ref.bounds, name);
  }

  put(key: Key, value: Uint8Array, expiresAt = 0): void {
    invariant(Number.isSafeInteger(expiresAt) && expiresAt >= 0, "an expiry is a whole time");
    this.#store.budget.charge(costs.lookup + costOfBytes(key.length + value.length));
    const entry = { value, version: this.#version, expiresAt };
    this.#store.put(this.#store.create(this.#ref), key, entry);
  }

  delete(key: Key): boolean {
    this.#store.budget.charge(costs.lookup + costOfBytes(key.length));
    const collection = this.#store.find(this.#ref);
    const before = collection && this.#store.delete(collection, key, this.#version, this.#now);
    return before !== undefined && !hasExpired(before, this.#now);
  }

  clear(): void {
    const collection = this.#store.find(this.#ref);
    if (collection === undefined || collection.entries === 0) return;
    this.#store.drop(collection, this.#version);
    this.#store.recreate(collection);
  }
}

/** Counts the entries of a collection, without those that have expired but are not removed yet. */
function countLive(store: Store, collection: StoredCollection, now: number): number {
  let count = collection.entries;
  let steps = 0;
  for (const due of collection.expiring > 0 ? store.due(now) : []) {
    if (++steps > expiredStepsMax) throw tooManyExpired();
    store.budget.step(due.key);
    if (due.collectionId === collection.id) count--;
  }
  return count;
}

/** Only the reads of clients wait instead. A write cannot, because it has its place in the log. */
function tooManyExpired(): MosaikError {
  const message =
    "many entries have just expired, and the data nodes are still removing them; nothing has changed, so try again";
  return new MosaikError("OVERLOADED", message);
}
