import {
  type Codec,
  cborCodec,
  fail,
  jsonCodec,
  MosaikError,
  ok,
  type Result,
  rawCodec,
  superjsonCodec,
} from "@mosaik/primitives";
import { ByteReader, ByteWriter, writeBytes, writeSuperjson } from "@mosaik/primitives/internal";

/**
 * The first byte of a stored value says what follows: the bytes of the collection's codec, or a float of 64 bits.
 * Numbers have a form of their own so that data nodes can increment them without knowing any codec.
 *
 * Only jobs have the other two forms, which work with every codec: no value, and the reason why a result was not stored.
 */
const tags = { codec: 0, number: 1, nothing: 2, unstored: 3 } as const;
const numberBytes = 9;

/** The stored form of a finite number. */
export function encodeNumberValue(value: number): Uint8Array {
  const bytes = new Uint8Array(numberBytes);
  new ByteWriter(bytes).u8(tags.number).f64(value);
  return bytes;
}

/** The number that a stored value holds, or `undefined` if it holds anything else. */
export function decodeNumberValue(bytes: Uint8Array): number | undefined {
  if (bytes[0] !== tags.number || bytes.byteLength !== numberBytes) return undefined;
  return new ByteReader(bytes, 1).f64();
}

/** The stored form of the value of a job that has none. */
export function encodeNothing(): Uint8Array {
  return Uint8Array.of(tags.nothing);
}

/** True for what {@link encodeNothing} returns. */
export function isNothing(bytes: Uint8Array): boolean {
  return bytes[0] === tags.nothing && bytes.byteLength === 1;
}

/** What is stored in place of a result that cannot be. */
export function encodeUnstored(reason: string): Uint8Array {
  return writeBytes((writer) => writer.u8(tags.unstored).utf8(reason.toWellFormed()));
}

/** The reason that was given to {@link encodeUnstored}, or `undefined` for any other stored value. */
export function decodeUnstored(bytes: Uint8Array): string | undefined {
  return bytes[0] === tags.unstored ? new TextDecoder().decode(bytes.subarray(1)) : undefined;
}

/** The stored form of bytes that a codec has written. */
function wrapCodecBytes(encoded: Uint8Array): Uint8Array {
  return writeBytes((writer) => writer.u8(tags.codec).raw(encoded));
}

/** How many bytes a codec has written for a stored value, or `undefined` if the value was stored without a codec. */
export function codecBytesLength(stored: Uint8Array): number | undefined {
  return stored[0] === tags.codec ? stored.length - 1 : undefined;
}

/** True if a stored value consists of exactly these bytes of a codec. */
export function wrapsCodecBytes(stored: Uint8Array, encoded: Uint8Array): boolean {
  const { length } = encoded;
  if (codecBytesLength(stored) !== length) return false;
  // A view for `equalBytes` would cost more than comparing a small value.
  for (let at = 0; at < length; at++) if (stored[at + 1] !== encoded[at]) return false;
  return true;
}

/** A copy of the bytes that a codec has written, or of the whole stored value if it is malformed. */
export function unwrapCodecBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes[0] === tags.codec ? bytes.subarray(1) : bytes);
}

/** The stored form of a value, without any schema. @throws `INVALID_VALUE` if the codec cannot encode it. */
export function encodeValue(codec: Codec, value: unknown): Uint8Array {
  if (typeof value === "number" && Number.isFinite(value)) return encodeNumberValue(value);
  if (codec !== superjsonCodec) return wrapCodecBytes(codec.encode(value));
  return writeBytes((writer) => writeSuperjson(writer.u8(tags.codec), value));
}

/** Decodes a stored value without any schema. The result shares no memory with the bytes. */
export function decodeValue(codec: Codec, bytes: Uint8Array): Result<unknown, MosaikError> {
  const number = decodeNumberValue(bytes);
  if (number !== undefined) return ok(number);
  if (bytes[0] !== tags.codec) {
    const message = "the stored bytes are not an encoded value";
    return fail(new MosaikError("INVALID_VALUE", message, { detail: "malformed" }));
  }
  // Other codecs may return views of their input, through which a caller could change a replica.
  const encoded = bytes.subarray(1);
  return codec.decode(codec === superjsonCodec ? encoded : new Uint8Array(encoded));
}

/** The codec with this id, among those that mosaik always includes. */
export function findCodec(id: string): Codec | undefined {
  return [superjsonCodec, jsonCodec, cborCodec, rawCodec].find((codec) => codec.id === id);
}
