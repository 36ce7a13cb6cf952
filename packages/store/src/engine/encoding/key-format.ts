import { MosaikError } from "@mosaik/primitives";
import type { Key } from "../table.ts";

/**
 * A key of a collection, or a member of a set: a string, a number other than `NaN`, a bigint of 64 bits, a boolean, or
 * a tuple of these.
 *
 * Two keys are equal if their types and contents are, so `1` and `1n` differ, while `0` and `-0` do not. Keys sort by
 * type in this order: booleans, numbers, bigints, strings, tuples. Strings sort as `<` compares them, and tuples by
 * their first difference.
 */
export type CollectionKey = string | number | bigint | boolean | readonly CollectionKey[];

const depthMax = 16;
const bigintMin = -(2n ** 63n);
const bigintMax = 2n ** 64n - 1n;

/** Ends a string or a tuple. It is lower than every other byte, so a key sorts before the keys that continue it. */
const end = "\0";
/** Precedes the characters U+0000 and U+0001, which are raised by one so that they differ from {@link end}. */
const escapeByte = 1;
/** The first byte of each type. */
const tags = {
  false: "\x02",
  true: "\x03",
  number: "\x04",
  bigint: "\x05",
  string: "\x06",
  tuple: "\x07",
} as const;

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters that are not stored as they are
const needsEncoding = /[^\x02-\x7f]/;
const scratch = new DataView(new ArrayBuffer(8));

/** Whether a value is a {@link CollectionKey}. */
export function isCollectionKey(
  value: unknown,
  depthLeft: number = depthMax,
): value is CollectionKey {
  switch (typeof value) {
    case "string":
    case "boolean":
      return true;
    case "number":
      return !Number.isNaN(value);
    case "bigint":
      return value >= bigintMin && value <= bigintMax;
    default:
      if (!Array.isArray(value) || depthLeft === 0) return false;
      // Unlike `every`, a loop also visits the holes of a sparse array.
      for (const part of value) if (!isCollectionKey(part, depthLeft - 1)) return false;
      return true;
  }
}

/**
 * Encodes a key so that the results sort like the keys. No result is a prefix of another, so a kind may join several
 * of them into one key of an index.
 */
export function encodeKey(key: CollectionKey): Key {
  switch (typeof key) {
    case "string":
      return tags.string + encodeText(key) + end;
    case "boolean":
      return key ? tags.true : tags.false;
    case "number":
      return tags.number + encodeNumber(key);
    case "bigint":
      return tags.bigint + encodeBigint(key);
    default:
      return encodeKeyPrefix(key) + end;
  }
}

/** The bytes shared by all strings that begin with a text, or by all tuples that begin with some elements. */
export function encodeKeyPrefix(prefix: string | readonly CollectionKey[]): Key {
  if (typeof prefix === "string") return tags.string + encodeText(prefix);
  return tags.tuple + prefix.map(encodeKey).join("");
}

/** Decodes what {@link encodeKey} wrote. It needs no schema. @throws `UNREADABLE_VALUE` for other bytes. */
export function decodeKey(encoded: Key): CollectionKey {
  const { key, next } = decodeKeyAt(encoded, 0);
  if (next !== encoded.length) throw malformed();
  return key;
}

/**
 * Decodes the key that begins at an offset, and returns the offset that follows it. Tuples are frozen.
 *
 * @throws `UNREADABLE_VALUE` if no key begins there.
 */
function decodeKeyAt(encoded: Key, offset: number): { key: CollectionKey; next: number } {
  const start = offset + 1;
  switch (encoded[offset]) {
    case tags.false:
      return { key: false, next: start };
    case tags.true:
      return { key: true, next: start };
    case tags.number:
      return { key: decodeNumber(bytesAt(encoded, start, 8)), next: start + 8 };
    case tags.bigint:
      return { key: decodeBigint(bytesAt(encoded, start, 9)), next: start + 9 };
    case tags.string: {
      const endAt = encoded.indexOf(end, start);
      if (endAt < 0) throw malformed();
      return { key: decodeText(encoded.slice(start, endAt)), next: endAt + 1 };
    }
    case tags.tuple: {
      const parts: CollectionKey[] = [];
      let at = start;
      while (encoded[at] !== end) {
        const part = decodeKeyAt(encoded, at);
        parts.push(part.key);
        at = part.next;
      }
      return { key: Object.freeze(parts), next: at + 1 };
    }
    default:
      throw malformed();
  }
}

/**
 * Encodes each UTF-16 code unit by itself, as CESU-8 does. Real UTF-8 would sort emoji differently from JavaScript, and
 * cannot hold a lone surrogate.
 */
function encodeText(text: string): Key {
  if (!needsEncoding.test(text)) return text;
  let bytes = "";
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    const last = 0x80 | (unit & 0x3f);
    if (unit <= escapeByte) bytes += String.fromCharCode(escapeByte, unit + 1);
    else if (unit < 0x80) bytes += text[at];
    else if (unit < 0x800) bytes += String.fromCharCode(0xc0 | (unit >> 6), last);
    else bytes += String.fromCharCode(0xe0 | (unit >> 12), 0x80 | ((unit >> 6) & 0x3f), last);
  }
  return bytes;
}

function decodeText(bytes: Key): string {
  if (!needsEncoding.test(bytes)) return bytes;
  let text = "";
  let at = 0;
  const nextBits = (): number => bytes.charCodeAt(at++) & 0x3f;
  while (at < bytes.length) {
    const first = bytes.charCodeAt(at++);
    let unit = first;
    if (first === escapeByte) unit = nextBits() - 1;
    else if (first >= 0xe0) unit = ((first & 0x0f) << 12) | (nextBits() << 6) | nextBits();
    else if (first >= 0x80) unit = ((first & 0x1f) << 6) | nextBits();
    text += String.fromCharCode(unit);
  }
  // Two different keys of the table must never be read as the same string.
  if (encodeText(text) !== bytes) throw malformed();
  return text;
}

/**
 * The bits of a float sort like the number once the sign bit is flipped. For a negative number, all
 * other bits are flipped too.
 */
function encodeNumber(value: number): Key {
  scratch.setFloat64(0, value === 0 ? 0 : value);
  let bytes = "";
  for (let at = 0; at < 8; at++) {
    bytes += String.fromCharCode(scratch.getUint8(at) ^ flippedBits(at, value < 0));
  }
  return bytes;
}

function decodeNumber(bytes: Key): number {
  const isNegative = bytes.charCodeAt(0) < 0x80;
  for (let at = 0; at < 8; at++) {
    scratch.setUint8(at, bytes.charCodeAt(at) ^ flippedBits(at, isNegative));
  }
  return scratch.getFloat64(0);
}

function flippedBits(byteIndex: number, isNegative: boolean): number {
  if (isNegative) return 0xff;
  return byteIndex === 0 ? 0x80 : 0;
}

/** Signed and unsigned integers of 64 bits together need nine bytes. */
function encodeBigint(value: bigint): Key {
  const raised = value - bigintMin;
  let bytes = "";
  for (let shift = 64n; shift >= 0n; shift -= 8n) {
    bytes += String.fromCharCode(Number((raised >> shift) & 0xffn));
  }
  return bytes;
}

function decodeBigint(bytes: Key): bigint {
  let raised = 0n;
  for (const byte of bytes) raised = (raised << 8n) | BigInt(byte.charCodeAt(0));
  return raised + bigintMin;
}

function bytesAt(encoded: Key, start: number, length: number): Key {
  if (start + length > encoded.length) throw malformed();
  return encoded.slice(start, start + length);
}

function malformed(): MosaikError {
  return new MosaikError("UNREADABLE_VALUE", "the stored bytes are not an encoded key");
}
