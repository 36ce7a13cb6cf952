import { compareBytes, encodeUtf8 } from "../bytes.ts";
import { MosaikError } from "../error.ts";
import { follows, major, simple } from "./cbor-format.ts";
import {
  codecDepthMax,
  forbiddenKey,
  isExactText,
  isForbiddenKey,
  isPlainObject,
  tooDeep,
} from "./codec.ts";

/** A writer is used again unless a large value has made its buffer grow beyond this many bytes. */
const keptBytesMax = 256 * 1_024;
/** Up to this length, a loop encodes a text faster than the platform's encoder does. */
const shortTextMax = 64;

let idleWriter: CborWriter | undefined;

/** Encodes a value as canonical CBOR. @throws `INVALID_VALUE` unless it is plain data. */
export function writeCbor(value: unknown): Uint8Array {
  // A getter of the value may encode something itself, and must then get another writer.
  const writer = idleWriter ?? new CborWriter();
  idleWriter = undefined;
  writer.value(value, codecDepthMax);
  const bytes = writer.take();
  if (bytes.byteLength <= keptBytesMax) idleWriter = writer;
  return bytes;
}

class CborWriter {
  #bytes = new Uint8Array(1_024);
  #view = new DataView(this.#bytes.buffer);
  #at = 0;

  /** Returns a copy of what was written, and starts again. */
  take(): Uint8Array {
    const bytes = this.#bytes.slice(0, this.#at);
    this.#at = 0;
    return bytes;
  }

  value(value: unknown, depthLeft: number): void {
    if (typeof value === "string") this.#text(value);
    else if (typeof value === "number") this.#number(value);
    else if (typeof value === "boolean") this.#byte(value ? simple.true : simple.false);
    else if (value === null) this.#byte(simple.null);
    else if (typeof value !== "object") throw unencodable(value);
    else if (value instanceof Uint8Array) this.#string(major.bytes, value);
    else if (depthLeft === 0) throw tooDeep();
    else if (Array.isArray(value)) this.#array(value, depthLeft - 1);
    else if (isPlainObject(value)) this.#map(value, depthLeft - 1);
    else throw unencodable(value);
  }

  #array(items: readonly unknown[], depthLeft: number): void {
    const { length } = items;
    this.#head(major.array, length);
    for (let index = 0; index < length; index++) this.value(items[index], depthLeft);
  }

  #map(object: Readonly<Record<string, unknown>>, depthLeft: number): void {
    const keys: string[] = [];
    let areAscii = true;
    for (const key of Object.keys(object)) {
      if (isForbiddenKey(key)) throw forbiddenKey(key);
      if (object[key] === undefined) continue;
      keys.push(key);
      areAscii &&= shortUtf8Length(key) === key.length;
    }
    keys.sort(areAscii ? compareAsciiKeys : compareKeys);
    this.#head(major.map, keys.length);
    for (const key of keys) {
      this.#text(key);
      this.value(object[key], depthLeft);
    }
  }

  #text(text: string): void {
    const length = shortUtf8Length(text);
    if (length !== undefined) {
      this.#head(major.text, length);
      let at = this.#reserve(length);
      const bytes = this.#bytes;
      for (let index = 0; index < text.length; index++) {
        const code = text.charCodeAt(index);
        if (code < 0x80) bytes[at++] = code;
        else {
          bytes[at++] = 0xc0 | (code >> 6);
          bytes[at++] = 0x80 | (code & 0x3f);
        }
      }
    } else if (isExactText(text)) this.#string(major.text, encodeUtf8(text));
    else throw unencodable(text);
  }

  #string(type: number, bytes: Uint8Array): void {
    this.#head(type, bytes.length);
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
  }

  #number(value: number): void {
    if (Number.isSafeInteger(value)) {
      if (value >= 0) this.#head(major.unsigned, value);
      else this.#head(major.negative, -1 - value);
    } else if (!Number.isFinite(value)) throw unencodable(value);
    else if (Math.fround(value) !== value) {
      const at = this.#begin(simple.float64, 8);
      this.#view.setFloat64(at, value);
    } else {
      const half = float16Of(value);
      const at =
        half === undefined ? this.#begin(simple.float32, 4) : this.#begin(simple.float16, 2);
      if (half === undefined) this.#view.setFloat32(at, value);
      else this.#view.setUint16(at, half);
    }
  }

  /** Writes the type of an item, with its argument in the shortest form. */
  #head(type: number, argument: number): void {
    if (argument < follows.oneByte) this.#byte(type | argument);
    else if (argument < 2 ** 8) {
      const at = this.#begin(type | follows.oneByte, 1);
      this.#view.setUint8(at, argument);
    } else if (argument < 2 ** 16) {
      const at = this.#begin(type | follows.twoBytes, 2);
      this.#view.setUint16(at, argument);
    } else if (argument < 2 ** 32) {
      const at = this.#begin(type | follows.fourBytes, 4);
      this.#view.setUint32(at, argument);
    } else {
      const at = this.#begin(type | follows.eightBytes, 8);
      this.#view.setUint32(at, Math.floor(argument / 2 ** 32));
      this.#view.setUint32(at + 4, argument >>> 0);
    }
  }

  #byte(byte: number): void {
    this.#begin(byte, 0);
  }

  /** Writes the first byte of an item, and returns the offset of the `count` bytes that follow it. */
  #begin(first: number, count: number): number {
    const at = this.#reserve(1 + count);
    this.#bytes[at] = first;
    return at + 1;
  }

  /** Returns the offset of the next `count` bytes. It may replace the buffer, so call it before reading that field. */
  #reserve(count: number): number {
    const at = this.#at;
    this.#at += count;
    if (this.#at > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(2 * this.#bytes.length, this.#at + 1_024));
      grown.set(this.#bytes);
      this.#bytes = grown;
      this.#view = new DataView(grown.buffer);
    }
    return at;
  }
}

/**
 * The length in UTF-8 of a short text whose characters take one or two bytes each, as names and the keys of the key
 * space do. It is `undefined` for other texts.
 */
function shortUtf8Length(text: string): number | undefined {
  let { length } = text;
  if (length > shortTextMax) return undefined;
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code >= 0x800) return undefined;
    if (code >= 0x80) length++;
  }
  return length;
}

/** The order of the keys of a map: by their length in UTF-8, and then by their bytes. */
function compareKeys(left: string, right: string): number {
  const [leftBytes, rightBytes] = [encodeUtf8(left), encodeUtf8(right)];
  return leftBytes.length - rightBytes.length || compareBytes(leftBytes, rightBytes);
}

function compareAsciiKeys(left: string, right: string): number {
  return left.length - right.length || (left < right ? -1 : 1);
}

/** The 16 bits of a number other than zero in half precision, or `undefined` if that cannot hold it exactly. */
function float16Of(value: number): number | undefined {
  // The number is `steps` times two to the power of -24, doubled `scale` times. Bit 10 of `steps` is the implicit
  // leading bit, so adding it raises the exponent field by one. That also gives subnormal numbers their right form.
  let steps = Math.abs(value) * 2 ** 24;
  let scale = 0;
  for (; steps >= 2 ** 11; scale++) steps /= 2;
  if (scale > 29 || !Number.isInteger(steps)) return undefined;
  return (value < 0 ? 0x8000 : 0) + (scale << 10) + steps;
}

function unencodable(value: unknown): MosaikError<"INVALID_VALUE"> {
  const kind = typeof value === "object" ? value?.constructor.name : typeof value;
  return new MosaikError("INVALID_VALUE", `CBOR cannot encode a value of type ${kind}`, {
    detail: "unencodable",
  });
}
