import { type Codec, MosaikError } from "mosaik";
import { Packr } from "msgpackr";

const packr = new Packr({
  moreTypes: true, // sets, typed arrays and bigints of any size
  copyBuffers: true,
  useToJSON: false,
  // msgpackr would turn a promise or a subclass of Map into {}, and rename __proto__.
  useRecords(object: object) {
    const isPlain = (Object.getPrototypeOf(object) ?? Object.prototype) === Object.prototype;
    if (isPlain && !Object.hasOwn(object, "__proto__")) return true;
    throw new TypeError("expected a plain object without the key __proto__");
  },
});

const invalid = (cause: unknown) =>
  new MosaikError("INVALID_VALUE", `the codec msgpackr/1 failed: ${cause}`, { cause });

/**
 * A codec for streams between nodes that you trust. It needs `npm install msgpackr`, and `Buffer`, which browsers lack.
 *
 * It supports JSON, bigints, `undefined`, dates, maps, sets and bytes, and refuses URLs and other instances. A subclass
 * of `Array`, `Set` or `Error` loses its class, and msgpackr 2.1.6 encodes a `Float16Array` that a consumer cannot
 * decode. `-0` becomes `0`, a function becomes `undefined`, and half of a surrogate pair becomes U+FFFD. Without
 * msgpackr's native addon, a long string loses a leading byte order mark.
 *
 * Do not add the options `structures` or `sequential`: each item must be readable on its own, because a consumer may
 * start late or skip items.
 */
export const msgpackCodec: Codec = {
  id: "msgpackr/1",
  encode(value) {
    try {
      return new Uint8Array(packr.pack(value)); // a copy, because pack() shares one large buffer
    } catch (cause) {
      throw invalid(cause);
    }
  },
  decode({ buffer, byteOffset, byteLength }) {
    try {
      // msgpackr restores a Buffer only if it reads from a Buffer.
      return { ok: true, value: packr.unpack(Buffer.from(buffer, byteOffset, byteLength)) };
    } catch (cause) {
      return { ok: false, error: invalid(cause) };
    }
  },
};
