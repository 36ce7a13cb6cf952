// We use the format of superjson, but not its code. The library is not designed for untrusted input, whereas this reader
// accepts only what a writer produces, in time and memory proportional to the input. The library's writer also tracks
// every object and its ancestors, so that a single Date made encoding ten times slower. For values without bytes, a
// property test compares our text with the library's.
//
// Bytes are the one difference. The library spends 3.6 characters on each, and Base64 would cost a third more and two
// conversions, so they follow the text as they are.

import type { ByteWriter } from "../binary/writer.ts";
import { decodeHex, decodeUtf8, encodeHex, encodeUtf8 } from "../bytes.ts";
import { MosaikError } from "../error.ts";
import { type Binary, binaryTypeOf, createBinary, isBinary, viewBytes } from "./binary.ts";
import {
  attemptDecode,
  attemptEncode,
  builtInTypeOf,
  type Codec,
  codecDepthMax,
  forbiddenKey,
  isForbiddenKey,
  isPlainJson,
  isPlainObject,
  isSuspect,
  throwIfBadShape,
  throwIfOpaque,
  tooDeep,
} from "./codec.ts";

/**
 * The default codec. It writes JSON in the format of superjson 2, which also preserves dates, maps,
 * sets, bigints, `undefined`, errors, URLs, regular expressions and bytes.
 *
 * A `Uint8Array`, `Buffer`, `ArrayBuffer`, `DataView` or other typed array anywhere in a value is
 * sent as raw bytes beside the text. It arrives with the same type and in its own memory. In a
 * browser, a `Buffer` arrives as a `Uint8Array`.
 *
 * Values are copied as trees, up to 64 levels deep. An object that occurs twice arrives as two
 * objects. An instance of a class arrives as a plain object with its public fields, or as the
 * result of its `toJSON` method. Cycles are refused with `INVALID_VALUE`, and so are objects whose
 * content is not in public fields, such as a `Blob`, a promise or a stream.
 *
 * @example
 * ```ts
 * // Find out how many bytes a value takes before you send it.
 * const { byteLength } = superjsonCodec.encode({ at: new Date(), tags: new Set(["new"]) });
 * ```
 */
export const superjsonCodec: Codec = {
  id: "superjson/1",
  encode: (value) =>
    attemptEncode("superjson", () => {
      if (isPlainJson(value)) return encodeUtf8(`{"json":${JSON.stringify(value)}}`);
      const attachments = new AttachmentWriter();
      return attachments.finish(encodeUtf8(annotate(value, attachments)));
    }),
  decode: (bytes) =>
    attemptDecode("superjson", () => {
      if (bytes[0] !== attachmentsMark) return parse(decodeUtf8(bytes), noAttachments);
      const header = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
      const textEnd = headerBytes + header.getUint32(1);
      if (textEnd > bytes.byteLength) throw malformed("the text is cut off");
      const attachments = new AttachmentReader(bytes.subarray(textEnd));
      const value = parse(decodeUtf8(bytes.subarray(headerBytes, textEnd)), attachments);
      if (attachments.unreadBytes > 0) throw malformed("there are bytes that belong to no value");
      return value;
    }),
};

/**
 * Appends what {@link superjsonCodec} encodes. For plain JSON it needs no buffer of its own, which
 * would take longer to allocate than a small value takes to encode.
 *
 * @throws `INVALID_VALUE` if the codec cannot encode the value, or what a getter of the value throws.
 */
export function writeSuperjson(writer: ByteWriter, value: unknown): void {
  if (isPlainJson(value)) writer.latin1(envelopeStart).utf8(JSON.stringify(value)).latin1("}");
  else writer.raw(superjsonCodec.encode(value));
}

/**
 * Writes a value as superjson text alone, for people to read and edit. Bytes appear as hexadecimal digits.
 * {@link superjsonCodec} decodes the UTF-8 of this text to the same value.
 *
 * @throws `INVALID_VALUE` if the text would not decode to the value.
 */
export function superjsonText(value: unknown): string {
  return annotate(value, { add: encodeHex });
}

/**
 * A value with bytes begins with a header: this mark, which no JSON begins with, and the length of the text
 * in four bytes, big-endian. The text follows, and then the attachments: the bytes of all binary values, one
 * after the other. In the text, each binary value is `[offset, length]` within the attachments, and has the
 * annotation `[["bytes", type]]`. A value without bytes is only its text.
 */
const attachmentsMark = 0;
const headerBytes = 5;

/** Takes the bytes of binary values, and returns the JSON that stands for them in the text. */
interface BytesSink {
  add(bytes: Uint8Array): unknown;
}

class AttachmentWriter implements BytesSink {
  readonly #parts: Uint8Array[] = [];
  #length = 0;

  add(bytes: Uint8Array): readonly [offset: number, length: number] {
    const offset = this.#length;
    this.#parts.push(bytes);
    this.#length += bytes.byteLength;
    return [offset, bytes.byteLength];
  }

  /** The encoded value, which shares no memory with the value itself. */
  finish(text: Uint8Array): Uint8Array {
    if (this.#parts.length === 0) return text;
    const header = new Uint8Array(headerBytes);
    header[0] = attachmentsMark;
    new DataView(header.buffer).setUint32(1, text.byteLength);
    const whole = new Uint8Array(headerBytes + text.byteLength + this.#length);
    let at = 0;
    for (const part of [header, text, ...this.#parts]) {
      whole.set(part, at);
      at += part.byteLength;
    }
    return whole;
  }
}

class AttachmentReader {
  readonly #bytes: Uint8Array;
  unreadBytes: number;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.unreadBytes = bytes.byteLength;
  }

  /**
   * Copies the bytes that `[offset, length]` refers to. A view would change when the caller reuses its
   * buffer, and would keep all of that buffer in memory.
   */
  take(reference: unknown): Uint8Array<ArrayBuffer> {
    const [offset, length] = asArray(reference);
    if (!isCount(offset) || !isCount(length) || offset + length > this.#bytes.byteLength) {
      throw malformed("a value refers to bytes that are missing");
    }
    // Otherwise a peer could multiply its bytes in our memory by referring to them many times.
    if (length > this.unreadBytes) throw malformed("several values refer to the same bytes");
    this.unreadBytes -= length;
    return new Uint8Array(this.#bytes.subarray(offset, offset + length));
  }
}

const noAttachments = new AttachmentReader(new Uint8Array(0));

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0;
}

const envelopeStart = '{"json":';

/**
 * Parses a value that has no annotations without its envelope, which saves a third of the time for a small value.
 * Returns `undefined`, which JSON cannot express, if the envelope holds anything else.
 */
function parseWithoutEnvelope(text: string): unknown {
  // Our writer ends annotations with `"v":1}}`. Looking for that avoids parsing such a text twice.
  if (!text.startsWith(envelopeStart) || !text.endsWith("}") || text.endsWith('"v":1}}')) return;
  try {
    return JSON.parse(text.slice(envelopeStart.length, -1));
  } catch {
    return undefined; // Another writer may order the fields differently. The caller reports real errors.
  }
}

function parse(text: string, attachments: AttachmentReader): unknown {
  const plain = parseWithoutEnvelope(text);
  if (plain !== undefined) {
    throwIfBadShape(plain);
    return plain;
  }
  const envelope: unknown = JSON.parse(text);
  if (!isPlainObject(envelope) || !Object.hasOwn(envelope, "json")) throw missingPart("envelope");
  const { json, meta } = envelope;
  throwIfBadShape(json);
  if (meta === undefined) return json;
  const { v, values } = isPlainObject(meta) ? meta : {};
  if (v !== 1) throw missingPart("annotations");
  return values === undefined ? json : revive(json, values, attachments);
}

function missingPart(part: string): MosaikError<"INVALID_VALUE"> {
  return new MosaikError("INVALID_VALUE", `superjson: the ${part} is missing or has another type`, {
    detail: "malformed",
  });
}

/** `[kind, children?]` of a value that JSON lacks, or the annotations in a container by escaped path. */
type Annotation = readonly unknown[] | Readonly<Record<string, unknown>> | undefined;

/**
 * The text of a value in superjson 2. It equals the library's, except for binary values and the library's
 * marks for objects that occur twice. The value is read once; only containers of values that JSON lacks are copied.
 *
 * @throws `INVALID_VALUE` where the text would not decode to the value.
 */
function annotate(value: unknown, sink: BytesSink): string {
  const writer = new Writer(sink);
  const json = writer.visit(value, codecDepthMax);
  const { annotation } = writer;
  const text: string | undefined = JSON.stringify(json);
  if (text === undefined) throw unencodable("this value");
  // The writer has not seen what a `toJSON` method returns, so the text is checked instead.
  if (writer.callsToJson && isSuspect(text)) throwIfBadShape(JSON.parse(text));
  if (annotation === undefined) return `{"json":${text}}`;
  return `{"json":${text},"meta":{"values":${JSON.stringify(annotation)},"v":1}}`;
}

class Writer {
  /** The annotation of the value visited last. */
  annotation: Annotation;
  callsToJson = false;
  readonly #sink: BytesSink;

  constructor(sink: BytesSink) {
    this.#sink = sink;
  }

  /** Returns what JSON writes as the library writes the value. */
  visit(value: unknown, depthLeft: number): unknown {
    this.annotation = undefined;
    switch (typeof value) {
      case "number":
        if (Number.isFinite(value) && !Object.is(value, -0)) return value;
        return this.#as("number", Object.is(value, -0) ? "-0" : String(value));
      case "undefined":
        return this.#as("undefined", null);
      case "bigint":
        return this.#as("bigint", digitsOf(value));
      case "object":
        if (value === null) return value;
        if (depthLeft === 0) throw tooDeep();
        return this.#object(value, depthLeft - 1);
      default:
        return value; // JSON leaves functions and symbols out
    }
  }

  #object(value: object, depthLeft: number): unknown {
    if (Array.isArray(value)) return this.#items(value, depthLeft);
    if (isPlainObject(value)) return this.#fields(value, depthLeft);
    if (isBinary(value)) {
      return this.#as(["bytes", binaryTypeOf(value)], this.#sink.add(viewBytes(value)));
    }
    // A subclass of `Error`, such as `DOMException`, may have a type name of its own.
    switch (value instanceof Error ? "Error" : builtInTypeOf(value)) {
      case "Date":
        return this.#as("Date", dateText(value as Date));
      case "Map":
        return this.#inner("map", this.#items([...(value as Map<unknown, unknown>)], depthLeft));
      case "Set":
        return this.#inner("set", this.#items([...(value as Set<unknown>)], depthLeft));
      case "Error":
      case "DOMException":
        return this.#inner("Error", this.#fields(errorFields(value as Error), depthLeft));
      case "RegExp":
        return this.#as("regexp", String(value));
      case "URL":
        return this.#as("URL", String(value));
    }
    if (typeof Reflect.get(value, "toJSON") === "function") {
      this.callsToJson = true;
      return value;
    }
    throwIfOpaque("superjson", value);
    return this.#fields(value as Record<string, unknown>, depthLeft);
  }

  #items(items: readonly unknown[], depthLeft: number): unknown {
    let copy: unknown[] | undefined;
    let inner: Record<string, unknown> | undefined;
    for (let at = 0; at < items.length; at++) {
      const item = items[at];
      if (item === undefined && !(at in items)) throw unencodable("an array with holes");
      const json = this.visit(item, depthLeft);
      if (this.annotation !== undefined) inner = within(inner, `${at}`, this.annotation);
      if (json === item) continue;
      copy ??= [...items];
      copy[at] = json;
    }
    this.annotation = inner;
    return copy ?? items;
  }

  #fields(object: Readonly<Record<string, unknown>>, depthLeft: number): unknown {
    let copy: Record<string, unknown> | undefined;
    let inner: Record<string, unknown> | undefined;
    for (const key of Object.keys(object)) {
      if (isForbiddenKey(key)) throw forbiddenKey(key);
      const item = object[key];
      const json = this.visit(item, depthLeft);
      if (this.annotation !== undefined) inner = within(inner, escaped(key), this.annotation);
      if (typeof item === "function" && key === "toJSON") this.callsToJson = true;
      if (json === item) continue;
      copy ??= { ...object };
      copy[key] = json;
    }
    this.annotation = inner;
    return copy ?? object;
  }

  #as(kind: unknown, json: unknown): unknown {
    this.annotation = [kind];
    return json;
  }

  /** Adds the kind of a container to the annotations in it. */
  #inner(kind: string, json: unknown): unknown {
    this.annotation = this.annotation === undefined ? [kind] : [kind, this.annotation];
    return json;
  }
}

/** Adds the annotation of a child to those of its container, in the order of the library. */
function within(
  inner: Record<string, unknown> = {},
  key: string,
  annotation: NonNullable<Annotation>,
): Record<string, unknown> {
  if (Array.isArray(annotation)) inner[key] = annotation;
  else for (const [path, child] of Object.entries(annotation)) inner[`${key}.${path}`] = child;
  return inner;
}

function escaped(key: string): string {
  if (!key.includes(".") && !key.includes("\\")) return key;
  return key.replaceAll("\\", "\\\\").replaceAll(".", "\\.");
}

function digitsOf(value: bigint): string {
  const digits = value.toString();
  if (digits.length <= bigintDigitsMax) return digits;
  throw unencodable(`a bigint with more than ${bigintDigitsMax} digits`);
}

function dateText(value: Date): string {
  if (Number.isNaN(value.getTime())) throw unencodable("an invalid Date");
  return value.toISOString();
}

function errorFields(error: Error): Record<string, unknown> {
  const { name, message } = error;
  if (typeof name !== "string") throw unencodable("an error whose name is not a string");
  return "cause" in error ? { name, message, cause: error.cause } : { name, message };
}

function unencodable(what: string): MosaikError<"INVALID_VALUE"> {
  return new MosaikError("INVALID_VALUE", `superjson cannot encode ${what}`, {
    detail: "unencodable",
  });
}

/** The most digits of a bigint. Parsing more takes over a millisecond, and the time grows faster than their number. */
const bigintDigitsMax = 16_384;

/**
 * Turns the JSON of superjson 2 and its annotations back into values, in place. The library's own
 * reader trusts its input (it follows inherited keys, allocates what a number asks for, closes cycles);
 * this one takes only what a superjson writer writes:
 *
 * 1. An annotation names a slot by own keys of plain objects and indices of arrays that exist.
 * 2. A kind is revived from the one kind of JSON that its writer makes of it, so each slot is
 *    revived at most once and all work is linear in the bytes.
 * 3. Only the kinds of {@link revivers} and binary values are made: no class, symbol, custom type.
 *
 * @param annotation `[kind, children?]` for a value to revive, else its children by escaped path.
 * @throws `INVALID_VALUE`, or what a constructor throws.
 */
function revive(json: unknown, annotation: unknown, attachments: AttachmentReader): unknown {
  if (!Array.isArray(annotation)) {
    reviveChildren(json, annotation, attachments);
    return json;
  }
  const [kind, children] = annotation as unknown[]; // an array: checked above
  if (children !== undefined) reviveChildren(json, children, attachments);
  if (Array.isArray(kind)) return reviveBinary(json, kind, attachments);
  const reviver = revivers.get(kind);
  if (reviver === undefined) throw malformed("unknown type of value");
  return reviver(json);
}

function reviveChildren(json: unknown, children: unknown, attachments: AttachmentReader): void {
  if (!isPlainObject(children)) throw malformed("the annotations are not an object");
  for (const path of Object.keys(children)) {
    const keys = parsePath(path);
    let parent = json;
    for (let index = 0; index < keys.length - 1; index++) parent = slot(parent, keys[index])[0];
    const key = keys.at(-1);
    const [value, owner] = slot(parent, key);
    owner[key ?? ""] = revive(value, children[path], attachments);
  }
}

/** The value at an own key, and the object or array it sits in. */
function slot(parent: unknown, key: string | undefined): [unknown, Record<string, unknown>] {
  const container = isPlainObject(parent) || (Array.isArray(parent) && key !== "length");
  if (!container || key === undefined || !Object.hasOwn(parent, key)) {
    throw malformed("an annotation refers to a missing value");
  }
  const owner = parent as Record<string, unknown>; // has the key, checked above
  return [owner[key], owner];
}

/** The keys of a path: dots between them, dots and backslashes within them escaped. */
function parsePath(path: string): string[] {
  if (!path.includes("\\")) return path.split(".");
  const keys: string[] = [""];
  for (let index = 0; index < path.length; index++) {
    let char = path.charAt(index);
    if (char === ".") {
      keys.push("");
      continue;
    }
    if (char === "\\") {
      char = path.charAt(++index);
      if (char !== "." && char !== "\\") throw malformed("an annotation has an invalid path");
    }
    keys[keys.length - 1] += char;
  }
  return keys;
}

const revivers: ReadonlyMap<unknown, (json: unknown) => unknown> = new Map<
  unknown,
  (json: unknown) => unknown
>([
  ["undefined", () => undefined],
  ["bigint", reviveBigint],
  ["number", reviveNumber],
  ["Date", reviveDate],
  ["regexp", reviveRegExp],
  ["URL", (json) => new URL(asText(json))],
  ["Error", reviveError],
  ["set", (json) => new Set(asArray(json))],
  ["map", reviveMap],
]);

function reviveBigint(json: unknown): bigint {
  const digits = asText(json);
  if (digits.length > bigintDigitsMax || !/^-?\d+$/.test(digits)) throw malformed("not a bigint");
  return BigInt(digits);
}

function reviveNumber(json: unknown): number {
  if (json === "NaN" || json === "Infinity" || json === "-Infinity" || json === "-0") {
    return Number(json);
  }
  throw malformed("not a number");
}

function reviveDate(json: unknown): Date {
  const date = new Date(asText(json));
  if (Number.isNaN(date.getTime())) throw malformed("not a date");
  return date;
}

function reviveRegExp(json: unknown): RegExp {
  const text = asText(json);
  const end = text.lastIndexOf("/");
  return new RegExp(text.slice(1, end), text.slice(end + 1));
}

function reviveError(json: unknown): Error {
  if (!isPlainObject(json)) throw malformed("not an error");
  const { name, message, cause } = json;
  const error = new Error(asText(message), Object.hasOwn(json, "cause") ? { cause } : {});
  error.name = asText(name);
  error.stack = `${error.name}: ${error.message}`; // it broke elsewhere: our frames would mislead
  return error;
}

function reviveMap(json: unknown): Map<unknown, unknown> {
  const map = new Map<unknown, unknown>();
  for (const entry of asArray(json)) {
    const [key, value] = asArray(entry);
    map.set(key, value);
  }
  return map;
}

function reviveBinary(
  json: unknown,
  [kind, type]: readonly unknown[],
  attachments: AttachmentReader,
): Binary {
  if (kind === "typed-array") return reviveNumberList(json, type);
  if (kind !== "bytes") throw malformed("unknown type of value");
  const bytes = typeof json === "string" ? new Uint8Array(decodeHex(json)) : attachments.take(json);
  const value = createBinary(type, bytes.buffer);
  if (value === undefined) throw malformed("unknown type of value");
  return value;
}

const numberLists = new Map<unknown, new (items: number[]) => ArrayBufferView>(
  Object.entries({
    Int8Array,
    Uint8Array,
    Uint8ClampedArray,
    Int16Array,
    Uint16Array,
    Int32Array,
    Uint32Array,
    Float32Array,
    Float64Array,
  }),
);

/** Reads a typed array as the superjson library writes it, so that other programs can use the library. */
function reviveNumberList(json: unknown, type: unknown): ArrayBufferView {
  const TypedArray = numberLists.get(type === "Buffer" ? "Uint8Array" : type);
  if (TypedArray === undefined) throw malformed("unknown type of value");
  return new TypedArray(asArray(json).map(Number));
}

function asText(json: unknown): string {
  if (typeof json !== "string") throw malformed("not a string");
  return json;
}

function asArray(json: unknown): readonly unknown[] {
  if (!Array.isArray(json)) throw malformed("not an array");
  return json;
}

function malformed(what: string): MosaikError<"INVALID_VALUE"> {
  return new MosaikError("INVALID_VALUE", `superjson: ${what}`, { detail: "malformed" });
}
