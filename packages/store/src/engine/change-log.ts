import { changeLogLimits } from "../config.ts";
import type { Change } from "../wire.ts";
import type { StoredCollection } from "./stored-collection.ts";
import { type Entry, type Key, readKey, writeKey } from "./table.ts";

// A record:   kind u8 | length of the key u16 | key | the new entry | the former entry
// An entry:   length of the value i32 | version f64 | expiry f64 | value. A missing entry is only the length -1.
const recordHeaderBytes = 3;
const entryHeaderBytes = 20;
const missingEntryBytes = 4;
const kinds = ["put", "deleted", "expired", "evicted", "cleared"] as const;

/** A change with its collection, and with the entry that it replaced. */
export interface LoggedChange {
  readonly collection: StoredCollection;
  readonly change: Change;
  readonly before: Entry | undefined;
}

/**
 * The most recent changes of the key space, in the order of their versions. Watches resume from it, and transactions
 * use it to read an earlier version. It is not replicated: each data node remembers what it has applied itself.
 *
 * The changes are copied into one ring buffer. As objects, each would live just long enough to be moved to the old
 * generation, and under steady writes their garbage would make the heap several hundred megabytes larger.
 */
export class ChangeLog {
  readonly #limits: typeof changeLogLimits;
  /** The ring of records. It doubles until it has reached its limit. A record never wraps around its end. */
  #bytes = new Uint8Array();
  #view = new DataView(this.#bytes.buffer);
  /** The offset after the newest record. */
  #end = 0;
  /**
   * Changes are numbered from 0. The log holds the changes from `#first` up to, but not including,
   * `#next`.
   */
  #first = 0;
  #next = 0;
  /** The offset, the version and the collection of each change, at its number modulo the limit of changes. */
  readonly #offsets: number[] = [];
  readonly #versions: number[] = [];
  readonly #collections: StoredCollection[] = [];
  #completeAfter = 0;
  #latest = 0;

  constructor(limits: typeof changeLogLimits = changeLogLimits) {
    this.#limits = limits;
  }

  /** The version of the last change, or of the last reset if there is none. */
  get latest(): number {
    return this.#latest;
  }

  /** Whether the log has every change after a version. */
  covers(version: number): boolean {
    return version >= this.#completeAfter;
  }

  /** Forgets all changes. The next change will be later than `version`. */
  reset(version: number): void {
    this.#first = this.#next;
    this.#completeAfter = version;
    this.#latest = version;
  }

  append({ collection, change, before }: LoggedChange): void {
    const key = change.kind === "cleared" ? "" : change.key;
    const entry = change.kind === "put" ? change.entry : undefined;
    const at = this.#makeRoom(recordHeaderBytes + key.length + sizeOf(entry) + sizeOf(before));
    this.#view.setUint8(at, kinds.indexOf(change.kind));
    this.#view.setUint16(at + 1, key.length);
    writeKey(key, this.#bytes, at + recordHeaderBytes);
    const beforeAt = this.#writeEntry(at + recordHeaderBytes + key.length, entry);
    this.#end = this.#writeEntry(beforeAt, before);
    const slot = this.#next++ % this.#limits.changes;
    this.#offsets[slot] = at;
    this.#versions[slot] = change.version;
    this.#collections[slot] = collection;
    this.#latest = change.version;
  }

  /**
   * Yields the changes after a version that the log {@link covers}, oldest first. `name` and
   * `prefix` limit them to one collection and to the keys with that prefix. The values are views of
   * the ring, so they are valid only until the next change is appended.
   */
  *after(version: number, name?: string, prefix: Key = ""): Generator<LoggedChange> {
    // Most reads are at the present version, and need no search.
    if (this.#latest <= version) return;
    let low = this.#first;
    let high = this.#next;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.#versionOf(middle) <= version) low = middle + 1;
      else high = middle;
    }
    for (let number = low; number < this.#next; number++) {
      const collection = this.#collections[number % this.#limits.changes];
      if (collection === undefined || (name !== undefined && collection.name !== name)) continue;
      const at = this.#offsetOf(number);
      if (this.#concerns(at, prefix)) yield this.#read(at, this.#versionOf(number), collection);
    }
  }

  /** It compares the bytes in the ring, because a watch of one key would otherwise decode every change of its collection. */
  #concerns(at: number, prefix: Key): boolean {
    if (this.#view.getUint16(at + 1) < prefix.length)
      return kinds[this.#view.getUint8(at)] === "cleared";
    for (let index = 0; index < prefix.length; index++) {
      if (this.#bytes[at + recordHeaderBytes + index] !== prefix.charCodeAt(index)) return false;
    }
    return true;
  }

  #offsetOf(number: number): number {
    return this.#offsets[number % this.#limits.changes] ?? 0;
  }

  #versionOf(number: number): number {
    return this.#versions[number % this.#limits.changes] ?? 0;
  }

  /** Returns the offset for a record of this size. It lets the ring grow, or else forgets the oldest changes. */
  #makeRoom(bytes: number): number {
    if (this.#next - this.#first === this.#limits.changes) this.#forgetOldest();
    for (;;) {
      const capacity = this.#bytes.length;
      const isEmpty = this.#first === this.#next;
      if (isEmpty) this.#end = 0;
      const start = isEmpty ? capacity : this.#offsetOf(this.#first);
      const isWrapped = start >= this.#end;
      if (this.#end + bytes <= (isWrapped ? start : capacity)) return this.#end;
      if (!isWrapped && bytes <= start) return 0;
      if (isEmpty || 2 * capacity <= this.#limits.bytes) this.#grow(isWrapped);
      else this.#forgetOldest();
    }
  }

  #forgetOldest(): void {
    this.#completeAfter = this.#versionOf(this.#first++);
  }

  /** Doubles the ring. The records that had wrapped around to its beginning move to the beginning of the new half. */
  #grow(isWrapped: boolean): void {
    const capacity = this.#bytes.length;
    const bytes = new Uint8Array(Math.max(1, 2 * capacity));
    bytes.set(this.#bytes);
    if (isWrapped) {
      bytes.copyWithin(capacity, 0, this.#end);
      for (let number = this.#first; number < this.#next; number++) {
        const at = this.#offsetOf(number);
        if (at < this.#end) this.#offsets[number % this.#limits.changes] = capacity + at;
      }
      this.#end += capacity;
    }
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }

  /** Returns the offset after the entry. */
  #writeEntry(at: number, entry: Entry | undefined): number {
    this.#view.setInt32(at, entry?.value.length ?? -1);
    if (entry !== undefined) {
      this.#view.setFloat64(at + 4, entry.version);
      this.#view.setFloat64(at + 12, entry.expiresAt);
      this.#bytes.set(entry.value, at + entryHeaderBytes);
    }
    return at + sizeOf(entry);
  }

  #read(at: number, version: number, collection: StoredCollection): LoggedChange {
    const kind = kinds[this.#view.getUint8(at)] ?? "cleared";
    if (kind === "cleared") return { collection, change: { kind, version }, before: undefined };
    const key = readKey(this.#bytes, at + recordHeaderBytes, this.#view.getUint16(at + 1));
    const entryAt = at + recordHeaderBytes + key.length;
    if (kind !== "put") {
      const before = this.#readFormer(entryAt + missingEntryBytes);
      return { collection, change: { kind, version, key }, before };
    }
    const entry = this.#readEntry(entryAt);
    const before = this.#readFormer(entryAt + sizeOf(entry));
    return { collection, change: { kind, version, key, entry }, before };
  }

  #readFormer(at: number): Entry | undefined {
    return this.#view.getInt32(at) < 0 ? undefined : this.#readEntry(at);
  }

  #readEntry(at: number): Entry {
    const view = this.#view;
    const from = at + entryHeaderBytes;
    const value = this.#bytes.subarray(from, from + view.getInt32(at));
    return { value, version: view.getFloat64(at + 4), expiresAt: view.getFloat64(at + 12) };
  }
}

/** The size of a change in a message. */
export function changeBytes(change: Change): number {
  if (change.kind === "cleared") return 32;
  return 32 + 2 * change.key.length + (change.kind === "put" ? change.entry.value.length : 0);
}

/** The size of an entry in a record. */
function sizeOf(entry: Entry | undefined): number {
  return entry === undefined ? missingEntryBytes : entryHeaderBytes + entry.value.length;
}
