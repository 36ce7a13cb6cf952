import { decode, encode } from "cborg";
import { MosaikError } from "../error.ts";
import {
  attemptDecode,
  attemptEncode,
  type Codec,
  codecDepthMax,
  forbiddenKey,
  isExactText,
  isForbiddenKey,
  isPlainObject,
  tooDeep,
} from "./codec.ts";

/**
 * A codec for canonical CBOR (RFC 8949, section 4.2), in which each value has exactly one encoding.
 * mosaik uses it for everything that is signed or hashed. It supports finite numbers, strings,
 * bytes, booleans, `null`, arrays and plain objects, and leaves out properties that are `undefined`.
 */
export const cborCodec: Codec = {
  id: "cbor/1",
  encode: (value) =>
    attemptEncode("CBOR", () => {
      throwIfNotPlain(value, codecDepthMax);
      const bytes = encode(value, { ignoreUndefinedProperties: true });
      // A small result can be a view of a pool, which it would keep alive for as long as it is stored.
      return bytes.byteLength === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
    }),
  decode: (bytes) =>
    attemptDecode("CBOR", () =>
      toPlain(
        decode(bytes, {
          strict: true, // a number has one form
          allowIndefinite: false,
          allowUndefined: false,
          allowInfinity: false,
          allowNaN: false,
          allowBigInt: false,
          rejectDuplicateMapKeys: true,
          useMaps: true, // an object would let a `__proto__` key through
        }),
        codecDepthMax,
      ),
    ),
};

/** Converts the decoder's Maps to plain objects, and refuses values that our encoder never writes. */
function toPlain(value: unknown, depthLeft: number): unknown {
  if (typeof value === "string") return checkedText(value);
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
  if (depthLeft === 0) throw tooDeep();
  if (Array.isArray(value)) return value.map((item) => toPlain(item, depthLeft - 1));
  const plain: Record<string, unknown> = {};
  // The only other objects that cborg creates are Maps.
  for (const [key, item] of value as Map<unknown, unknown>) {
    if (typeof key !== "string")
      throw new MosaikError("INVALID_VALUE", "a key of the CBOR is not a string", {
        detail: "malformed",
      });
    if (isForbiddenKey(key)) throw forbiddenKey(key);
    plain[checkedText(key)] = toPlain(item, depthLeft - 1);
  }
  return plain;
}

function throwIfNotPlain(value: unknown, depthLeft: number): void {
  if (typeof value === "boolean" || value === null) return;
  if (typeof value === "number" && Number.isFinite(value)) return;
  if (typeof value === "string" && isExactText(value)) return;
  if (typeof value !== "object") throw unencodable(value);
  if (value instanceof Uint8Array) return;
  if (depthLeft === 0) throw tooDeep();
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) throwIfNotPlain(value[index], depthLeft - 1);
  } else if (isPlainObject(value)) {
    for (const key in value) {
      if (isForbiddenKey(key)) throw forbiddenKey(key);
      if (!isExactText(key)) throw unencodable(key);
      if (value[key] !== undefined) throwIfNotPlain(value[key], depthLeft - 1);
    }
  } else throw unencodable(value);
}

function unencodable(value: unknown): MosaikError<"INVALID_VALUE"> {
  const kind = typeof value === "object" ? value?.constructor.name : typeof value;
  return new MosaikError("INVALID_VALUE", `CBOR cannot encode a value of type ${kind}`, {
    detail: "unencodable",
  });
}

/** Refuses a text that could be read but not written again, and so could never be part of a snapshot. */
function checkedText(text: string): string {
  if (text.charCodeAt(0) !== 0xfeff) return text;
  throw new MosaikError("INVALID_VALUE", "a text of the CBOR begins with a byte order mark", {
    detail: "malformed",
  });
}
