import { SortedTree } from "../../../engine/sorted-tree.ts";
import {
  compareKeys,
  counterKey,
  type Entry,
  hasExpired,
  type Key,
  type Range,
  type ReadonlyTable,
} from "../../../engine/table.ts";
import type { Change } from "../../../engine/wire.ts";

/** A copy of the entries of a collection in this process. Like every table, it hides entries that have expired. */
export class ReplicaTable implements ReadonlyTable {
  /** The version up to which it has all changes. */
  version = 0;
  readonly #time: () => number;
  #latestTime = 0;
  #entries = new SortedTree<Key, Entry>(compareKeys);
  /** The entries with a TTL, by the time of their expiry and their key. Counting needs it. */
  #expiries = new SortedTree<Key, null>(compareKeys);

  /** @param time - estimates the time of the key space. */
  constructor(time: () => number) {
    this.#time = time;
  }

  /** A replica removes nothing by itself. It learns from the data nodes what they have evicted. */
  bound(): number {
    return Number.POSITIVE_INFINITY;
  }

  /** The time of the key space. An estimate may be corrected backwards, which must not bring an entry back. */
  get now(): number {
    this.#latestTime = Math.max(this.#latestTime, this.#time());
    return this.#latestTime;
  }

  get(key: Key): Entry | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined || entry.expiresAt === 0) return entry;
    return hasExpired(entry, this.now) ? undefined : entry;
  }

  /** The entries as they are at the call. The table may change during the iteration. */
  scan({ start, end, reverse }: Range): Iterable<readonly [Key, Entry]> {
    return unexpired(this.#entries.entries({ start, end, reverse }), this.now);
  }

  count(): number {
    let count = this.#entries.size;
    for (const _expired of this.#expiries.scan({ end: counterKey(this.now + 1) })) count--;
    return count;
  }

  /** A copy that later changes and the passing of time do not affect. It takes constant time. */
  snapshot(): ReplicaTable {
    const { now } = this;
    const copy = new ReplicaTable(() => now);
    copy.version = this.version;
    copy.#entries = this.#entries.clone();
    copy.#expiries = this.#expiries.clone();
    return copy;
  }

  apply(change: Change): void {
    if (change.kind !== "cleared") {
      this.replace(change.key, change.kind === "put" ? change.entry : undefined);
      return;
    }
    this.#entries.clear();
    this.#expiries.clear();
  }

  /** Stores or removes an entry. */
  replace(key: Key, entry: Entry | undefined): void {
    const expiredAt = this.#entries.get(key)?.expiresAt ?? 0;
    if (expiredAt !== 0) this.#expiries.delete(counterKey(expiredAt) + key);
    if (entry === undefined) {
      this.#entries.delete(key);
      return;
    }
    this.#entries.set(key, entry);
    if (entry.expiresAt !== 0) this.#expiries.set(counterKey(entry.expiresAt) + key, null);
  }
}

function* unexpired(entries: Iterable<[Key, Entry]>, now: number): Generator<[Key, Entry]> {
  for (const item of entries) if (!hasExpired(item[1], now)) yield item;
}

/** Yields the result of `read` for each of the first `limit` entries. */
export function* firstItems<Item>(
  entries: Iterable<readonly [Key, Entry]>,
  limit: number,
  read: (key: Key, entry: Entry) => Item,
): Generator<Item, void> {
  let left = limit;
  for (const [key, entry] of entries) {
    if (left-- === 0) return;
    yield read(key, entry);
  }
}
