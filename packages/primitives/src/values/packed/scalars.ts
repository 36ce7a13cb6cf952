// The parts of a packed form that contain no other parts.

import { binaryTypeOf, createBinary, viewBytes } from "../../codec/binary.ts";
import { isPlainJson, isPlainObject } from "../../codec/codec.ts";
import { parseJson } from "../../codec/parse-json.ts";
import { superjsonCodec } from "../../codec/superjson.ts";
import { isBigintText } from "../../codec/superjson-annotations.ts";
import { copyForSchema, isPlainData } from "../value-tree.ts";
import { misfit } from "./buffers.ts";
import type { Part } from "./part.ts";

/** Any string. */
export const string: Part = {
  write(writer, value) {
    if (typeof value !== "string") throw misfit;
    writer.string(value);
  },
  read: (reader) => reader.string(),
};

/** A flag. */
export const boolean: Part = {
  write(writer, value) {
    if (typeof value !== "boolean") throw misfit;
    writer.bytes.u8(value ? 1 : 0);
  },
  read: (reader) => reader.bytes.flag(),
};

/** The short form of a number has its digits, its sign and its count of decimals in one varint. */
const digitsMax = 9_999_999;
const decimalsMax = 5;
const scales = [1, 10, 100, 1_000, 10_000, 100_000] as const;

/**
 * A finite number. One whose text is short takes no more bytes than that text. In eight bytes each, a list of them
 * would fill queues and the recent items sooner than as superjson, and consumers would lose items.
 */
export const number: Part = {
  write({ bytes }, value) {
    if (typeof value !== "number" || !Number.isFinite(value)) throw misfit;
    const size = Math.abs(value);
    let [digits, decimals] = [size, 0];
    if (!Number.isInteger(size)) {
      digits = Math.round(size * scales[decimalsMax]);
      if (digits / scales[decimalsMax] !== size) digits = Number.POSITIVE_INFINITY;
      else for (decimals = decimalsMax; digits % 10 === 0; decimals--) digits /= 10;
    }
    if (digits > digitsMax || Object.is(value, -0)) bytes.u8(0).f64(value);
    else bytes.varint(1 + ((digits << 4) | (decimals << 1) | (value < 0 ? 1 : 0)));
  },
  read({ bytes }) {
    const short = bytes.varint() - 1;
    if (short >= 0) {
      const size = (short >>> 4) / (scales[(short >>> 1) & 7] ?? bytes.refuse());
      return short & 1 ? -size : size;
    }
    const value = bytes.f64();
    return Number.isFinite(value) ? value : bytes.refuse();
  },
};

const timeMsMax = 8.64e15;

/** A valid date of this realm that is not an instance of a subclass. */
export const date: Part = {
  write({ bytes }, value) {
    const timeMs = value instanceof Date && value.constructor === Date ? value.getTime() : NaN;
    if (!(Math.abs(timeMs) <= timeMsMax)) throw misfit;
    bytes.f64(timeMs);
  },
  read({ bytes }) {
    const timeMs = bytes.f64();
    return Math.abs(timeMs) <= timeMsMax ? new Date(timeMs) : bytes.refuse();
  },
};

/** A bigint, in eight bytes if it fits and otherwise as its digits. */
export const bigint: Part = {
  write(writer, value) {
    if (typeof value !== "bigint") throw misfit;
    if (BigInt.asIntN(64, value) === value) {
      writer.bytes.u8(0).i64(value);
      return;
    }
    const digits = String(value);
    if (!isBigintText(digits)) throw misfit;
    writer.bytes.u8(1);
    writer.string(digits);
  },
  read(reader) {
    const { bytes } = reader;
    if (!bytes.flag()) return bytes.i64();
    const digits = reader.string();
    return isBigintText(digits) ? BigInt(digits) : bytes.refuse();
  },
};

/** A typed array or a `Buffer`. */
export const binary: Part = {
  write(writer, value) {
    if (!ArrayBuffer.isView(value)) throw misfit;
    const bytes = viewBytes(value);
    writer.string(bytes === value ? "" : binaryTypeOf(value));
    writer.spend(bytes.length);
    writer.bytes.varint(bytes.length).raw(bytes);
  },
  read(reader) {
    const type = reader.string();
    const bytes = reader.bytes.raw(reader.bytes.varint()).slice();
    return type === "" ? bytes : (createBinary(type, bytes.buffer) ?? reader.bytes.refuse());
  },
};

/** One of some scalars, none of which is `undefined`. */
export function oneOf(values: readonly unknown[]): Part {
  const indices = new Map(values.map((value, index) => [value, index]));
  return {
    write({ bytes }, value) {
      const index = indices.get(value);
      if (index === undefined || Object.is(value, -0)) throw misfit;
      bytes.varint(index);
    },
    read({ bytes }) {
      const value = values[bytes.varint()];
      return value === undefined ? bytes.refuse() : value;
    },
  };
}

/** No annotation of superjson is shorter than this. */
const annotationBytesMin = 8;

/**
 * Any plain data but `undefined`, as JSON or as superjson. Versions of Zod disagree on whether such a field may be missing.
 *
 * @param depthLeft - How many levels the default codec allows below this place.
 * @param pathBytes - What each annotation grows by if superjson encodes the whole value.
 */
export function anything(depthLeft: number, pathBytes: number): Part {
  const growth = 2 + pathBytes / annotationBytesMin;
  return {
    write(writer, value) {
      if (value === undefined) throw misfit;
      // The schema would get a copy, which has no subclasses of arrays and no objects of another realm.
      const data = writer.walk === "output" ? value : copyForSchema(value);
      const isJson = isPlainJson(data, depthLeft);
      if (!isJson && !isPlainData(data, depthLeft)) throw misfit;
      // JSON is never empty, so an empty text says that superjson follows.
      writer.string(isJson ? JSON.stringify(data) : "");
      if (isJson) return;
      const encoded = superjsonCodec.encode(data);
      writer.bytes.bytes(encoded);
      writer.spend(encoded.length * growth);
    },
    read(reader) {
      const { bytes } = reader;
      const text = reader.string();
      if (text !== "") {
        const json = parseJson(text);
        return isPlainJson(json, depthLeft) ? json : bytes.refuse();
      }
      const encoded = bytes.bytes();
      reader.spend(encoded.length * growth);
      const decoded = superjsonCodec.decode(encoded);
      if (!decoded.ok) throw decoded.error;
      const { value } = decoded;
      if (value === undefined || !isPlainData(value, depthLeft)) bytes.refuse();
      return pathLengthOfNumbers(value, 0) <= encoded.length ? value : bytes.refuse();
    },
  };
}

/**
 * Adds up the keys that superjson repeats to annotate the numbers in some plain data. A peer can write `-0` and `1e999`
 * without annotations, so that a long key around many of them would take gigabytes when the value is encoded again.
 */
function pathLengthOfNumbers(data: unknown, prefixLength: number): number {
  if (typeof data === "number") return isPlainJson(data) ? 0 : prefixLength;
  let sum = 0;
  if (Array.isArray(data)) for (const item of data) sum += pathLengthOfNumbers(item, prefixLength);
  else if (data instanceof Map || data instanceof Set) return pathLengthOfNumbers([...data], 0);
  else if (isPlainObject(data))
    for (const key in data) sum += pathLengthOfNumbers(data[key], prefixLength + key.length);
  return sum;
}
