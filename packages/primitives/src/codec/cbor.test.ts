import * as cborg from "cborg";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { key, plainValue } from "../../test/values.ts";
import { decodeHex, encodeHex, equalBytes } from "../bytes.ts";
import { isMosaikError } from "../error.ts";
import { cborCodec } from "./cbor.ts";
import { codecDepthMax } from "./codec.ts";

const detailOf = (hex: string): string => {
  const decoded = cborCodec.decode(decodeHex(hex));
  return decoded.ok ? "ok" : String(decoded.error.detail);
};

describe("cbor", () => {
  it("brings back what it wrote", () => {
    fc.assert(
      fc.property(plainValue, (value) => {
        expect(cborCodec.decode(cborCodec.encode(value))).toEqual({ ok: true, value });
      }),
    );
  });

  it("writes one value as one sequence of bytes, whatever the order of its keys", () => {
    fc.assert(
      fc.property(fc.dictionary(key, fc.nat()), (object) => {
        const reversed = Object.fromEntries(Object.entries(object).reverse());
        expect(encodeHex(cborCodec.encode(reversed))).toBe(encodeHex(cborCodec.encode(object)));
      }),
    );
  });

  it("writes the shortest forms, keys by length, then by their bytes (RFC 8949, 4.2)", () => {
    const write = (value: unknown): string => encodeHex(cborCodec.encode(value));
    expect(write({ aa: 1, b: 2, a: 3 })).toBe("a3616103616202626161" + "01");
    expect(write([0, 23, 24, 255, 256, 65536, 2 ** 32, -1, 1.5, 0.1])).toBe(
      "8a00171818" +
        "18ff190100" +
        "1a00010000" +
        "1b0000000100000000" +
        "20f93e00fb3fb999999999999a",
    );
    expect(write({ gone: undefined, kept: null })).toBe("a1646b657074f6");
  });

  it("writes the same bytes as an independent implementation", () => {
    const same = (value: unknown): void => {
      expect(encodeHex(cborCodec.encode(value))).toBe(encodeHex(cborg.encode(value)));
    };
    fc.assert(fc.property(plainValue, same));
    const edges = [5, 8, 16, 32, 53].flatMap((bits) => [-1, 0, 1].map((by) => 2 ** bits + by));
    same([...edges, ...edges.map((edge) => -edge), 23, 24, -24, -25, -0, 2 ** -24, 2 ** -25]);
    same(
      [23, 24, 64, 65, 256, 300_000].flatMap((length) => ["a".repeat(length), "é".repeat(length)]),
    );
    same(["\u007f\u0080", "\u07ff", "\u0800"]);
    same({ é: 1, zz: 2, "\uFFFDa": 3, "😀": 4, z: new Uint8Array(70_000).fill(1) });
  });

  it("accepts damaged bytes only if an independent implementation reads the same value", () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });
    fc.assert(
      fc.property(plainValue, damage, (value, changes) => {
        const bytes = cborCodec.encode(value);
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        const decoded = cborCodec.decode(bytes);
        if (!decoded.ok) return;
        expect(decoded.value).toEqual(cborg.decode(bytes, { strict: true }));
        expect(() => cborCodec.encode(decoded.value)).not.toThrow();
      }),
      { numRuns: 500 },
    );
  });

  it("reads every fraction of half precision, and writes it in that form", () => {
    const wrong: number[] = [];
    for (let bits = 0; bits < 2 ** 16; bits++) {
      const bytes = Uint8Array.of(0xf9, bits >> 8, bits & 0xff);
      const value: number = cborg.decode(bytes);
      if (!Number.isFinite(value) || Number.isInteger(value)) continue;
      const decoded = cborCodec.decode(bytes);
      const isRead = decoded.ok && decoded.value === value;
      if (!isRead || !equalBytes(cborCodec.encode(value), bytes)) wrong.push(bits);
    }
    expect(wrong).toEqual([]);
  });

  it("returns bytes that keep no larger buffer alive", () => {
    const encoded = cborCodec.encode(new Uint8Array(200));
    expect(encoded.buffer.byteLength).toBe(202);
    const decoded = cborCodec.decode(Buffer.from(encoded));
    expect(decoded.ok && (decoded.value as Uint8Array).buffer.byteLength).toBe(200);
  });

  it("is not disturbed by a getter that encodes, or by a value that failed", () => {
    const nested = {
      get a() {
        return cborCodec.encode("b");
      },
    };
    expect(() => cborCodec.encode([1, undefined])).toThrow();
    expect(encodeHex(cborCodec.encode([1, nested]))).toBe("8201a16161426162");
  });

  it("refuses to read numbers in a longer form, and kinds that it does not write", () => {
    const refused = {
      "uint in two bytes": "1817",
      "bigint above 2^53": "1bffffffffffffffff",
      undefined: "f7",
      NaN: "f97e00",
      infinity: "f97c00",
      "indefinite array": "9f01ff",
      tag: "c001",
      "a map with a number for a key": "a10102",
      "a key met twice": "a2616101616102",
      "a simple value": "f0",
      "a length in a longer form": "59000100",
      "an integer below -(2^53 - 1)": "3b001fffffffffffff",
      "a string that is not UTF-8": "61ff",
      "a string that could not be written again": "66efbbbfefbbbf",
      "a float that is cut off": "fb3ff0",
      "something after the end": "0101",
      nothing: "",
    };
    for (const [what, hex] of Object.entries(refused)) {
      expect(`${what}: ${detailOf(hex)}`).toBe(`${what}: malformed`);
    }
  });

  it("refuses keys that reach a prototype, either way", () => {
    expect(detailOf("a1695f5f70726f746f5f5f01")).toBe("forbidden-key");
    expect(detailOf("a16b636f6e7374727563746f7201")).toBe("forbidden-key");
    expect(detailOf("a16970726f746f7479706501")).toBe("forbidden-key");
    expect(() => cborCodec.encode(JSON.parse('{"__proto__":1}'))).toThrow('key "__proto__"');
  });

  it("takes values as deep as the limit and none deeper, either way", () => {
    const at = `${"81".repeat(codecDepthMax - 1)}80`;
    expect(detailOf(at)).toBe("ok");
    expect(detailOf(`81${at}`)).toBe("too-deep");
    const decoded = cborCodec.decode(decodeHex(at));
    const deepest = decoded.ok ? decoded.value : undefined;
    expect(encodeHex(cborCodec.encode(deepest))).toBe(at);
    expect(() => cborCodec.encode([deepest])).toThrow("64 levels");
  });

  it("refuses to write what it would not read back the same", () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    expect(() => cborCodec.encode(cycle)).toThrow("64 levels");
    const values = [undefined, NaN, Infinity, 1n, Symbol("s"), () => {}, new Date(), new Map()];
    const texts = ["\uD800", "\uFEFFa"];
    for (const value of [...values, new Set(), /x/, new Float32Array(1), ...texts]) {
      for (const within of [[value], value]) {
        expect(() => cborCodec.encode(within)).toThrow(
          expect.toSatisfy((error: unknown) =>
            isMosaikError(error, "INVALID_VALUE", "unencodable"),
          ),
        );
      }
    }
    for (const text of texts)
      expect(() => cborCodec.encode({ [text]: 1 })).toThrow("CBOR cannot encode");
  });
});
