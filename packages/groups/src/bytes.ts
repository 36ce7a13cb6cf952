import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives";

/** The input is too short or malformed. Never leaves {@link decodeTotal}. */
class Malformed extends Error {}

/** The texts that were read and written last: each message names its instance, and to compare costs least. */
let lastText = "";
let written = { text: "", bytes: encodeUtf8("") };

/**
 * A reader for the output of a `ByteWriter`. Its methods throw where the input ends too early: use
 * it within {@link decodeTotal}. It reads byte by byte, which costs less than making a `DataView`.
 */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Bytes not yet read. */
  get left(): number {
    return this.#bytes.byteLength - this.#at;
  }

  u8(): number {
    return this.#byte(this.#take(1));
  }

  u16(): number {
    const at = this.#take(2);
    return (this.#byte(at) << 8) | this.#byte(at + 1);
  }

  u32(): number {
    return this.#word(this.#take(4));
  }

  /** A safe integer that is not negative. */
  position(): number {
    const at = this.#take(8);
    const high = this.#word(at);
    if (high >= 2 ** 21) throw new Malformed();
    return high * 2 ** 32 + this.#word(at + 4);
  }

  /** A byte that must be 0 or 1. */
  flag(): boolean {
    const value = this.u8();
    if (value > 1) throw new Malformed();
    return value === 1;
  }

  /** The next `count` bytes, uncopied. */
  raw(count: number): Uint8Array {
    const at = this.#take(count);
    return this.#bytes.subarray(at, at + count);
  }

  /** A length, then that many bytes, uncopied. */
  bytes(): Uint8Array {
    return this.raw(this.u32());
  }

  /** A length, then a text of at most `bytesMax` bytes. */
  text(bytesMax: number): string {
    const length = this.u16();
    if (length > bytesMax) throw new Malformed();
    if (this.#continuesWith(lastText, length)) this.#take(length);
    else lastText = decodeUtf8(this.raw(length));
    return lastText;
  }

  /** A checked number of items: at most `most`, and no more than fit in the remaining bytes. */
  count(value: number, most: number, bytesEach: number): number {
    if (value > most || value * bytesEach > this.left) throw new Malformed();
    return value;
  }

  /** One of several items, by its index. */
  oneOf<Item>(items: readonly Item[]): Item {
    const item = items[this.u8()];
    if (item === undefined) throw new Malformed();
    return item;
  }

  /** Rejects the input as malformed. */
  refuse(): never {
    throw new Malformed();
  }

  /** True if the next bytes are those of a text in ASCII. */
  #continuesWith(text: string, length: number): boolean {
    if (text.length !== length) return false;
    for (let at = 0; at < length; at++) {
      const unit = text.charCodeAt(at);
      if (unit > 0x7f || unit !== this.#bytes[this.#at + at]) return false;
    }
    return true;
  }

  #byte(at: number): number {
    return this.#bytes[at] ?? 0; // there: `#take` says so
  }

  #word(at: number): number {
    const low = (this.#byte(at + 1) << 16) | (this.#byte(at + 2) << 8) | this.#byte(at + 3);
    return this.#byte(at) * 2 ** 24 + low;
  }

  #take(count: number): number {
    const at = this.#at;
    if (count > this.left) throw new Malformed();
    this.#at += count;
    return at;
  }
}

/**
 * The value that `read` decodes, or `undefined` where the bytes are malformed. Never throws.
 *
 * @param rest - Bytes after the value: refused, or ignored as fields of a later release.
 */
export function decodeTotal<Value>(
  bytes: Uint8Array,
  read: (reader: ByteReader) => Value | undefined,
  rest: "refused" | "ignored" = "refused",
): Value | undefined {
  try {
    const reader = new ByteReader(bytes);
    const value = read(reader);
    return reader.left === 0 || rest === "ignored" ? value : undefined;
  } catch {
    return undefined;
  }
}

/**
 * A writer of numbers, texts and bytes, big-endian. It writes byte by byte, which costs less than
 * making a `DataView`.
 */
export class ByteWriter {
  #bytes: Uint8Array;
  #length = 0;

  /** @param room - initial capacity, bytes, or memory to write into as far as it suffices. */
  constructor(room: number | Uint8Array = 256) {
    this.#bytes = typeof room === "number" ? new Uint8Array(room) : room;
  }

  /** Bytes written so far. */
  get length(): number {
    return this.#length;
  }

  /** An integer from 0 to 255. */
  u8(value: number): this {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }

  /** An integer from 0 to 65535. */
  u16(value: number): this {
    const at = this.#reserve(2);
    this.#bytes[at] = value >>> 8;
    this.#bytes[at + 1] = value;
    return this;
  }

  /** An integer of 32 bits. */
  u32(value: number): this {
    this.#word(this.#reserve(4), value);
    return this;
  }

  /** A safe integer that is not negative: eight bytes. */
  position(value: number): this {
    const at = this.#reserve(8);
    this.#word(at, Math.floor(value / 2 ** 32));
    this.#word(at + 4, value);
    return this;
  }

  /** Bytes as they are. */
  raw(bytes: Uint8Array): this {
    const at = this.#reserve(bytes.byteLength);
    this.#bytes.set(bytes, at);
    return this;
  }

  /** A length, then the bytes. */
  bytes(bytes: Uint8Array): this {
    return this.u32(bytes.byteLength).raw(bytes);
  }

  /** A length, then a text of at most 65535 bytes. */
  text(text: string): this {
    if (text !== written.text) written = { text, bytes: encodeUtf8(text) };
    const { bytes } = written;
    return this.u16(bytes.byteLength).raw(bytes);
  }

  /** The written bytes, uncopied. Nothing may be written afterwards. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  #word(at: number, value: number): void {
    this.#bytes[at] = value >>> 24;
    this.#bytes[at + 1] = value >>> 16;
    this.#bytes[at + 2] = value >>> 8;
    this.#bytes[at + 3] = value;
  }

  #reserve(count: number): number {
    const at = this.#length;
    this.#length += count;
    if (this.#length <= this.#bytes.byteLength) return at;
    const grown = new Uint8Array(Math.max(this.#length, this.#bytes.byteLength * 2));
    grown.set(this.#bytes);
    this.#bytes = grown;
    return at;
  }
}
