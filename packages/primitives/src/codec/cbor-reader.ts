import { decodeUtf8 } from "../bytes.ts";
import { MosaikError } from "../error.ts";
import { follows, major, simple } from "./cbor-format.ts";
import { codecDepthMax, forbiddenKey, isExactText, isForbiddenKey, tooDeep } from "./codec.ts";

/**
 * Decodes one value of the types that the writer knows. Whatever it returns can be encoded again. Time and memory are
 * proportional to the number of bytes, whatever lengths they claim.
 *
 * @throws `INVALID_VALUE`, or a `TypeError` for a text that is not UTF-8.
 */
export function readCbor(bytes: Uint8Array): unknown {
  // The `slice` of a Node.js Buffer does not copy, so a subclass is read through a plain view.
  const isPlain = bytes.constructor === Uint8Array;
  const reader = new CborReader(
    isPlain ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength),
  );
  const value = reader.value(codecDepthMax);
  if (!reader.isAtEnd) throw malformed("has bytes after its end");
  return value;
}

/** A power of two. */
const recentTextsCount = 1_024;
const recentTextLengthMax = 32;
/**
 * Short ASCII texts that were decoded recently, by a hash of their bytes. Names of fields, operations and collections
 * recur in every message. Finding one here spares creating the string, and hashing it again for every lookup.
 */
const recentTexts = new Array<string>(recentTextsCount).fill("");

/** A `DataView` of the input would cost more than decoding a small message does, so floats are copied here. */
const floatView = new DataView(new ArrayBuffer(8));

class CborReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  value(depthLeft: number): unknown {
    const first = this.#byte();
    switch (first & 0xe0) {
      case major.unsigned:
        return this.#argument(first);
      case major.negative:
        return safeInteger(-1 - this.#argument(first));
      case major.bytes: {
        const start = this.#skip(this.#argument(first));
        return this.#bytes.slice(start, this.#at);
      }
      case major.text:
        return this.#text(this.#argument(first));
      case major.array:
        return this.#array(this.#argument(first), depthLeft);
      case major.map:
        return this.#map(this.#argument(first), depthLeft);
      default:
        return this.#simple(first);
    }
  }

  #array(length: number, depthLeft: number): unknown[] {
    if (depthLeft === 0) throw tooDeep();
    // The length is only a claim, so the array grows with the items that are really there.
    const items: unknown[] = [];
    while (items.length < length) items.push(this.value(depthLeft - 1));
    return items;
  }

  #map(size: number, depthLeft: number): Record<string, unknown> {
    if (depthLeft === 0) throw tooDeep();
    const object: Record<string, unknown> = {};
    for (let index = 0; index < size; index++) {
      const first = this.#byte();
      if ((first & 0xe0) !== major.text) throw malformed("has a key that is not a string");
      const key = this.#text(this.#argument(first));
      if (isForbiddenKey(key)) throw forbiddenKey(key);
      if (Object.hasOwn(object, key)) throw malformed("has a key twice");
      object[key] = this.value(depthLeft - 1);
    }
    return object;
  }

  #text(length: number): string {
    const start = this.#skip(length);
    const short = length <= recentTextLengthMax ? asciiText(this.#bytes, start, length) : undefined;
    if (short !== undefined) return short;
    const text = decodeUtf8(this.#bytes.subarray(start, this.#at));
    if (!isExactText(text)) throw malformed("has a string that begins with a byte order mark");
    return text;
  }

  #simple(first: number): boolean | number | null {
    switch (first) {
      case simple.false:
        return false;
      case simple.true:
        return true;
      case simple.null:
        return null;
      case simple.float16:
        return finite(numberOfFloat16(this.#unsigned(2)));
      case simple.float32:
        floatView.setUint32(0, this.#unsigned(4));
        return finite(floatView.getFloat32(0));
      case simple.float64:
        floatView.setUint32(0, this.#unsigned(4));
        floatView.setUint32(4, this.#unsigned(4));
        return finite(floatView.getFloat64(0));
      default:
        throw malformed("has a kind of value that is not allowed");
    }
  }

  /** Reads the number or length of the item that begins with the byte `first`. It must have its shortest form. */
  #argument(first: number): number {
    const size = first & 0x1f;
    if (size < follows.oneByte) return size;
    if (size > follows.eightBytes) throw malformed("has an item without a length");
    const count = 1 << (size - follows.oneByte);
    const argument = safeInteger(this.#unsigned(count));
    const least = count === 1 ? follows.oneByte : count === 8 ? 2 ** 32 : 1 << (4 * count);
    if (argument < least) throw malformed("has a number that is not in its shortest form");
    return argument;
  }

  /** Reads a big-endian integer. One of 53 bits or more may be rounded, but never to a safe integer. */
  #unsigned(count: number): number {
    let value = 0;
    for (let index = 0; index < count; index++) value = value * 256 + this.#byte();
    return value;
  }

  #byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw malformed("ends within a value");
    return byte;
  }

  /** Moves past `count` bytes, and returns the offset of the first. */
  #skip(count: number): number {
    const start = this.#at;
    if (count > this.#bytes.length - start) throw malformed("ends within a value");
    this.#at += count;
    return start;
  }
}

/** The text of some bytes, or `undefined` if they are not all ASCII. */
function asciiText(bytes: Uint8Array, start: number, length: number): string | undefined {
  let hash = length;
  for (let index = 0; index < length; index++) {
    const byte = bytes[start + index] ?? 0;
    if (byte > 0x7f) return undefined;
    hash = (hash * 31 + byte) & (recentTextsCount - 1);
  }
  const recent = recentTexts[hash] ?? "";
  if (recent.length === length) {
    let same = 0;
    while (same < length && recent.charCodeAt(same) === bytes[start + same]) same++;
    if (same === length) return recent;
  }
  const codes = new Array<number>(length);
  for (let index = 0; index < length; index++) codes[index] = bytes[start + index] ?? 0;
  const text = String.fromCharCode(...codes);
  recentTexts[hash] = text;
  return text;
}

function numberOfFloat16(bits: number): number {
  const exponent = (bits >> 10) & 0x1f;
  const fraction = bits & 0x3ff;
  if (exponent === 0x1f) return Number.NaN; // or an infinity, which is refused alike
  const steps = exponent === 0 ? fraction : (fraction + 0x400) * (1 << (exponent - 1));
  return (bits & 0x8000 ? -steps : steps) / 2 ** 24;
}

function finite(value: number): number {
  if (!Number.isFinite(value)) throw malformed("has a number that is not finite");
  return value;
}

function safeInteger(value: number): number {
  if (!Number.isSafeInteger(value)) throw malformed("has an integer of more than 53 bits");
  return value;
}

function malformed(what: string): MosaikError<"INVALID_VALUE"> {
  return new MosaikError("INVALID_VALUE", `the CBOR ${what}`, { detail: "malformed" });
}
