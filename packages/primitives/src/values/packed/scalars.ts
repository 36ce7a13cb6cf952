// The parts of a packed form that contain no other parts.

import { binaryTypeOf, createBinary, viewBytes } from "../../codec/binary.ts";
import { isPlainJson, throwIfBadShape } from "../../codec/codec.ts";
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

/** A finite number. Small counts are common, and take fewer bytes. */
export const number: Part = {
  write({ bytes }, value) {
    if (typeof value !== "number" || !Number.isFinite(value)) throw misfit;
    if (Object.is(value & 0x1fffff, value)) bytes.varint(value + 1);
    else bytes.u8(0).f64(value);
  },
  read({ bytes }) {
    const count = bytes.varint();
    if (count > 0) return count - 1;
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
  return {
    write(writer, value) {
      if (value === undefined) throw misfit;
      const { bytes } = writer;
      // The schema would get a copy, which has no subclasses of arrays and no objects of another realm.
      const data = writer.walk === "output" ? value : copyForSchema(value);
      const isJson = isPlainJson(data, depthLeft);
      if (!isJson && !isPlainData(data, depthLeft)) throw misfit;
      const mark = bytes.u8(isJson ? 1 : 0).beginBytes();
      if (isJson) bytes.utf8(JSON.stringify(data));
      else bytes.raw(superjsonCodec.encode(data));
      const length = bytes.endBytes(mark).length - mark;
      writer.spend(isJson ? length : length * (2 + pathBytes / annotationBytesMin));
    },
    read({ bytes }) {
      if (bytes.flag()) {
        const json = parseJson(bytes.utf8(bytes.u32()));
        throwIfBadShape(json, depthLeft);
        return json;
      }
      const decoded = superjsonCodec.decode(bytes.bytes());
      if (!decoded.ok) throw decoded.error;
      const { value } = decoded;
      return value !== undefined && isPlainData(value, depthLeft) ? value : bytes.refuse();
    },
  };
}
