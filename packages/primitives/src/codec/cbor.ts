import { readCbor } from "./cbor-reader.ts";
import { writeCbor } from "./cbor-writer.ts";
import { attemptDecode, attemptEncode, type Codec } from "./codec.ts";

/**
 * Canonical CBOR (RFC 8949, section 4.2): one value, one sequence of bytes. What is signed or hashed
 * is encoded with it. Finite numbers, texts, bytes, booleans, null, arrays and plain objects, whose
 * undefined properties are left out.
 *
 * Encoded and decoded bytes have memory of their own, so keeping them keeps nothing else alive.
 */
export const cborCodec: Codec = {
  id: "cbor/1",
  encode: (value) => attemptEncode("CBOR", () => writeCbor(value)),
  decode: (bytes) => attemptDecode("CBOR", () => readCbor(bytes)),
};
