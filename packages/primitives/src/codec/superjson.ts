// Plain JSON needs no annotations, so it bypasses the superjson library. Bytes follow the text as they are: the library
// would spend 3.6 characters on each, and Base64 would cost a third more and two conversions.

import type { ByteWriter } from "../binary/writer.ts";
import { decodeUtf8, encodeHex, encodeUtf8 } from "../bytes.ts";
import { MosaikError } from "../error.ts";
import { viewBytes } from "./binary.ts";
import {
  attemptDecode,
  attemptEncode,
  type Codec,
  isPlainJson,
  isPlainObject,
  throwIfBadShape,
} from "./codec.ts";
import { parseJson } from "./parse-json.ts";
import { annotate, type BytesSource, malformed, revive } from "./superjson-annotations.ts";
import type { BytesSink } from "./superjson-direct.ts";
import { type Meta, RecentMeta, readMeta } from "./superjson-meta.ts";

/**
 * The default codec. It writes JSON with the superjson library, which also preserves dates, maps,
 * sets, bigints, `undefined`, errors, URLs, regular expressions and bytes.
 *
 * A `Uint8Array`, `Buffer`, `ArrayBuffer`, `DataView` or other typed array anywhere in a value is
 * sent as raw bytes beside the text. It arrives with the same type and in its own memory. In a
 * browser, a `Buffer` arrives as a `Uint8Array`.
 *
 * An error keeps only its name, its message and its cause.
 *
 * Values are copied as trees, up to 64 levels deep. An object that occurs twice arrives as two
 * objects. An instance of a class arrives as a plain object with its public fields, or as the
 * result of its `toJSON` method. Cycles are refused with `INVALID_VALUE`, and so are objects whose
 * content is not in public fields, such as a `Blob`, a promise or a stream.
 *
 * The other fields of an error are left out because they often hold requests and credentials. Registering a class
 * with superjson has no effect here. As in JSON, functions and symbols are left out of objects, and become `null` in
 * collections. Each value that JSON lacks costs about 40 bytes more, also a field that is `undefined`.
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
      return encodeAnnotated(value);
    }),
  decode: (bytes) =>
    attemptDecode("superjson", () => {
      if (bytes[0] !== attachmentsMark) return parse(decodeUtf8(bytes), noAttachments);
      let textBytes = 0;
      for (let at = 1; at < headerBytes; at++) textBytes = 256 * textBytes + (bytes[at] ?? 0);
      const textEnd = headerBytes + textBytes;
      if (textEnd > bytes.byteLength) throw malformed("the text is cut off");
      const attachments = new AttachmentReader(bytes.subarray(textEnd));
      const value = parse(decodeUtf8(bytes.subarray(headerBytes, textEnd)), attachments);
      if (attachments.unreadBytes > 0) throw malformed("there are bytes that belong to no value");
      return value;
    }),
};

/**
 * Encodes a value that is not plain JSON. The result is a part of `buffer` if it is sure to fit there.
 *
 * @throws `INVALID_VALUE` if the codec cannot encode the value, or what a getter of the value throws.
 */
export function encodeAnnotated(value: unknown, buffer?: Uint8Array): Uint8Array {
  const attachments = new AttachmentWriter();
  return attachments.finish(annotate(value, attachments), buffer);
}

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
  return annotate(value, { add: (bytes) => [encodeHex(bytes)] });
}

/**
 * A value with bytes begins with a header: this mark, which no JSON begins with, and the length of the text
 * in four bytes, big-endian. The text follows, and then the attachments: the bytes of all binary values, one
 * after the other. In the text, each binary value is `[type, offset, length]`, and has the annotation
 * `[["custom", "bytes"]]`. A value without bytes is only its text.
 */
const attachmentsMark = 0;
const headerBytes = 5;
const encoder = /* @__PURE__ */ new TextEncoder();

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
  finish(text: string, buffer: Uint8Array | undefined): Uint8Array {
    const start = this.#parts.length === 0 ? 0 : headerBytes;
    // One UTF-16 unit takes at most three bytes.
    if (buffer !== undefined && start + 3 * text.length + this.#length <= buffer.length) {
      const { written } = encoder.encodeInto(text, buffer.subarray(start));
      const whole = buffer.subarray(0, start + written + this.#length);
      return start === 0 ? whole : this.#surround(whole, written);
    }
    const encoded = encodeUtf8(text);
    if (start === 0) return encoded;
    const whole = new Uint8Array(start + encoded.length + this.#length);
    whole.set(encoded, start);
    return this.#surround(whole, encoded.length);
  }

  /** Writes the header and the attachments around a text that is already in its place. */
  #surround(whole: Uint8Array, textBytes: number): Uint8Array {
    whole[0] = attachmentsMark;
    for (let at = 1; at < headerBytes; at++) whole[at] = textBytes >>> (32 - 8 * at);
    let at = headerBytes + textBytes;
    for (const part of this.#parts) {
      whole.set(part, at);
      at += part.byteLength;
    }
    return whole;
  }
}

class AttachmentReader implements BytesSource {
  readonly #bytes: Uint8Array;
  unreadBytes: number;

  constructor(bytes: Uint8Array) {
    this.#bytes = viewBytes(bytes); // the `slice` of a `Buffer` would not copy
    this.unreadBytes = bytes.byteLength;
  }

  /**
   * Copies the bytes of one value. A view would change when the caller reuses its
   * buffer, and would keep all of that buffer in memory.
   */
  take(offset: unknown, length: unknown): Uint8Array<ArrayBuffer> {
    if (!isCount(offset) || !isCount(length) || offset + length > this.#bytes.byteLength) {
      throw malformed("a value refers to bytes that are missing");
    }
    // Otherwise a peer could multiply its bytes in our memory by referring to them many times.
    if (length > this.unreadBytes) throw malformed("several values refer to the same bytes");
    this.unreadBytes -= length;
    return this.#bytes.slice(offset, offset + length);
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
    return parseJson(text.slice(envelopeStart.length, -1));
  } catch {
    return undefined; // Another writer may order the fields differently. The caller reports real errors.
  }
}

interface Envelope {
  readonly json: unknown;
  readonly meta: Meta | undefined;
}

const metaStart = ',"meta":';
const recentMeta = /* @__PURE__ */ new RecentMeta();
/** A longer text is parsed as a whole: its `meta` is either too large to keep, or a small part of the work. */
const partedTextLengthMax = 65_536;

/**
 * Parses the two parts of an envelope separately, so that a recent `meta` need not be parsed again. If both parts are
 * JSON, the whole text can mean nothing else.
 */
function parseInParts(text: string): Envelope | undefined {
  if (text.length > partedTextLengthMax) return undefined;
  const at = text.lastIndexOf(',"meta":{"values":');
  if (at < 0 || !text.startsWith(envelopeStart) || !text.endsWith("}")) return undefined;
  try {
    const meta = recentMeta.parse(text.slice(at + metaStart.length, -1), text.length);
    return { json: parseJson(text.slice(envelopeStart.length, at)), meta };
  } catch {
    return undefined; // The value may have such a field itself. The caller reports real errors.
  }
}

function parseWhole(text: string): Envelope {
  const envelope = parseJson(text);
  if (!isPlainObject(envelope) || !Object.hasOwn(envelope, "json")) throw missingPart("envelope");
  const { json, meta } = envelope;
  return { json, meta: meta === undefined ? undefined : readMeta(meta) };
}

function parse(text: string, attachments: AttachmentReader): unknown {
  const plain = parseWithoutEnvelope(text);
  if (plain !== undefined) {
    throwIfBadShape(plain);
    return plain;
  }
  const { json, meta } = parseInParts(text) ?? parseWhole(text);
  throwIfBadShape(json);
  if (meta === undefined) return json;
  if (meta.version !== 1) throw missingPart("annotations");
  return meta.annotation === undefined ? json : revive(json, meta.annotation, attachments);
}

function missingPart(part: string): MosaikError<"INVALID_VALUE"> {
  return new MosaikError("INVALID_VALUE", `superjson: the ${part} is missing or has another type`, {
    detail: "malformed",
  });
}
