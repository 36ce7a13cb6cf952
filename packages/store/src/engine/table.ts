import { MosaikError } from "@mosaik/primitives";
import { ByteReader, encodeUtf8 } from "@mosaik/primitives/internal";
import { encodedKeyBytesMax, writeBytesMax } from "../config.ts";
import type { BoundName } from "./bounds.ts";

/**
 * A key of the key space: a sequence of bytes, held as a string with one character from U+0000 to U+00FF for each
 * byte. Such strings sort like their bytes, and cost far less to compare and to keep than a `Uint8Array`.
 */
export type Key = string;

/** A bound that sorts after every key, because no key has a character above U+00FF. */
export const afterAllKeys: Key = "\u0100";

/** What is stored under a key. */
export interface Entry {
  readonly value: Uint8Array;
  /** The version of the write that stored it. */
  readonly version: number;
  /** When it expires, in the time of the key space (milliseconds since 1970); 0 if it never does. */
  readonly expiresAt: number;
}

/**
 * An entry whose value is loaded when it is first read. That must happen during the read or the write that has found the
 * entry, but may follow a change of its key.
 */
export class LazyEntry implements Entry {
  readonly version: number;
  readonly expiresAt: number;
  readonly valueLength: number;
  readonly leadingNumber: number;
  readonly #load: () => Uint8Array;
  #value: Uint8Array | undefined;

  constructor(
    { version, expiresAt }: Omit<Entry, "value">,
    valueLength: number,
    leadingNumber: number,
    load: () => Uint8Array,
  ) {
    this.version = version;
    this.expiresAt = expiresAt;
    this.valueLength = valueLength;
    this.leadingNumber = leadingNumber;
    this.#load = load;
  }

  get value(): Uint8Array {
    this.#value ??= this.#load();
    return this.#value;
  }
}

/** The size of an entry's value, without loading it. */
export function valueLength(entry: Entry): number {
  return entry instanceof LazyEntry ? entry.valueLength : entry.value.length;
}

/**
 * The first eight bytes of an entry's value as a float, without loading the value. A kind can store there what it needs
 * to remove the entry from its index, such as a priority.
 */
export function leadingNumber(entry: Entry): number {
  return entry instanceof LazyEntry ? entry.leadingNumber : new ByteReader(entry.value).f64();
}

/** A range of keys. */
export interface Range {
  /** The lowest key, which is included. Default: the first key. */
  readonly start?: Key | undefined;
  /** The end of the range, which is excluded. Default: after the last key. */
  readonly end?: Key | undefined;
  /** Whether the range is read from its highest key to its lowest. */
  readonly reverse?: boolean | undefined;
}

/** The entries of one collection, sorted by key. Expired entries are never visible. */
export interface ReadonlyTable {
  /** The entry with this key, or `undefined` if there is none or it has expired. */
  get(key: Key): Entry | undefined;
  /** Iterates over a range. The table must not be changed until the iteration has ended. */
  scan(range: Range): Iterable<readonly [Key, Entry]>;
  /** The number of entries. */
  count(): number;
  /** A bound of the collection, or `Infinity` if it has none. */
  bound(name: BoundName): number;
}

/** The entries of one collection, as a write sees them. */
export interface Table extends ReadonlyTable {
  /** True if the collection is about to be moved to another space, so that no new work should start in it. */
  readonly isLeaving?: boolean;
  /**
   * Stores a value, which must not change afterwards.
   *
   * @param expiresAt - when the entry expires, in the time of the key space. Default: never.
   * @throws `TOO_LARGE` if the key or the value exceeds its limit.
   */
  put(key: Key, value: Uint8Array, expiresAt?: number): void;
  /** Removes an entry, and returns whether there was one. */
  delete(key: Key): boolean;
  /** Removes all entries. This takes constant time; their space is reclaimed in the background. */
  clear(): void;
}

/** @throws `TOO_LARGE` if the key or the value of an entry exceeds its limit. */
export function checkEntrySize(key: Key, { length }: Uint8Array): void {
  if (key.length > encodedKeyBytesMax) throw tooLarge("key", key.length, encodedKeyBytesMax);
  if (length > writeBytesMax) throw tooLarge("value", length, writeBytesMax);
}

function tooLarge(field: "key" | "value", bytes: number, bytesMax: number): MosaikError {
  const message = `the ${field} has ${bytes} bytes, but at most ${bytesMax} are allowed`;
  return new MosaikError("TOO_LARGE", message, { data: { field, bytes } });
}

/** Compares two keys by their bytes. */
export function compareKeys(a: Key, b: Key): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Writes the bytes of a key at an offset. */
export function writeKey(key: Key, bytes: Uint8Array, offset: number): void {
  for (let at = 0; at < key.length; at++) bytes[offset + at] = key.charCodeAt(at);
}

/** Reads the key that {@link writeKey} has written. */
export function readKey(bytes: Uint8Array, offset: number, length: number): Key {
  // Arguments are taken from a plain array several times faster than from a typed array.
  const codes = new Array<number>(length);
  for (let at = 0; at < length; at++) codes[at] = bytes[offset + at] ?? 0;
  return String.fromCharCode.apply(null, codes);
}

/**
 * Returns `prefix + key`. For a long result, the operator only links its two parts, and V8 then compares the string and
 * reads its characters several times more slowly.
 */
export function joinKeys(prefix: Key, key: Key): Key {
  // A request may ask for a key that is too long to be stored, and to be passed as arguments.
  if (key.length > encodedKeyBytesMax) return prefix + key;
  const codes = new Array<number>(prefix.length + key.length);
  for (let at = 0; at < prefix.length; at++) codes[at] = prefix.charCodeAt(at);
  for (let at = 0; at < key.length; at++) codes[prefix.length + at] = key.charCodeAt(at);
  return String.fromCharCode.apply(null, codes);
}

/** The lowest key that sorts after the given key. */
export function keyAfter(key: Key): Key {
  return `${key}\0`;
}

/** Returns the range that contains only this key. */
export function keyRange(key: Key): Range {
  return { start: key, end: keyAfter(key) };
}

/** True if a range lies completely inside another range. */
export function isWithin({ start = "", end }: Range, outer: Range): boolean {
  if (start < (outer.start ?? "")) return false;
  return outer.end === undefined || (end !== undefined && end <= outer.end);
}

/** The range of all keys that begin with a prefix. */
export function prefixRange(prefix: Key): Range {
  // The end is the prefix with its last byte raised by one, after any bytes that cannot be raised are cut off.
  let length = prefix.length;
  while (length > 0 && prefix.charCodeAt(length - 1) === 0xff) length--;
  if (length === 0) return { start: prefix };
  const raised = String.fromCharCode(prefix.charCodeAt(length - 1) + 1);
  return { start: prefix, end: prefix.slice(0, length - 1) + raised };
}

/** The bounds of a range whose keys all get a prefix. */
export function boundsUnder(prefix: Key, { start = "", end }: Range): { start: Key; end: Key } {
  return {
    start: prefix + start,
    end: end === undefined ? (prefixRange(prefix).end ?? afterAllKeys) : prefix + end,
  };
}

/** Whether a key lies in a range. */
export function isInRange(key: Key, { start, end }: Range): boolean {
  return (start === undefined || key >= start) && (end === undefined || key < end);
}

/** The length of a key made by {@link counterKey}, in bytes. */
export const counterKeyBytes = 7;

/** Encodes a safe integer that is not negative, such as a version or a time, as a key that sorts like the number. */
export function counterKey(value: number): Key {
  const high = Math.floor(value / 2 ** 32);
  const low = value >>> 0;
  return String.fromCharCode(
    high >>> 16,
    (high >>> 8) & 0xff,
    high & 0xff,
    low >>> 24,
    (low >>> 16) & 0xff,
    (low >>> 8) & 0xff,
    low & 0xff,
  );
}

/** Reads the number that {@link counterKey} has encoded at an offset of a key. */
export function readCounter(key: Key, offset = 0): number {
  let value = 0;
  for (let at = offset; at < offset + counterKeyBytes; at++)
    value = value * 256 + key.charCodeAt(at);
  return value;
}

/**
 * Returns the first entries of a range. Unlike `scan`, it lets the caller change the table while
 * iterating over them.
 */
export function take(table: ReadonlyTable, range: Range, limit: number): (readonly [Key, Entry])[] {
  const taken: (readonly [Key, Entry])[] = [];
  if (limit <= 0) return taken;
  for (const item of table.scan(range)) if (taken.push(item) >= limit) break;
  return taken;
}

/** Whether an entry has expired at a time. */
export function hasExpired({ expiresAt }: Pick<Entry, "expiresAt">, now: number): boolean {
  return expiresAt !== 0 && expiresAt <= now;
}

/**
 * Merges a sorted sequence of entries with sorted replacements. A replacement without an entry hides its key.
 * Both must be sorted in the direction of `reverse`.
 */
export function* overlaid(
  entries: Iterable<readonly [Key, Entry]>,
  replacements: readonly (readonly [Key, Entry | undefined])[],
  reverse: boolean,
): Generator<readonly [Key, Entry]> {
  let at = 0;
  for (const item of entries) {
    let isReplaced = false;
    for (let next = replacements[at]; next !== undefined; next = replacements[++at]) {
      const [key, entry] = next;
      if (reverse ? key < item[0] : key > item[0]) break;
      isReplaced = key === item[0];
      if (entry !== undefined) yield [key, entry];
    }
    if (!isReplaced) yield item;
  }
  for (const [key, entry] of replacements.slice(at)) if (entry !== undefined) yield [key, entry];
}

/** The bytes of a name in UTF-8, as a key. */
export function textKey(name: string): Key {
  const bytes = encodeUtf8(name);
  return readKey(bytes, 0, bytes.length);
}

/** The value of the entries that consist of their key alone. */
export const noValue: Uint8Array = new Uint8Array(0);
