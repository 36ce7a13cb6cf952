import fc from "fast-check";
import { Packr } from "msgpackr/pack";
import { describe, expect, it, vi } from "vitest";
import { packableValue } from "../../test/values.ts";
import { decodeHex, encodeHex } from "../bytes.ts";
import { isMosaikError } from "../error.ts";
import { codecDepthMax } from "./codec.ts";
import { msgpackCodec, throwIfNotMsgpack } from "./msgpack.ts";

const roundTrip = (value: unknown): unknown => {
  const decoded = msgpackCodec.decode(Uint8Array.from(msgpackCodec.encode(value)));
  if (!decoded.ok) throw decoded.error;
  return decoded.value;
};

describe("msgpack", () => {
  it("brings back what it wrote: dates, undefined, NaN, infinities, bytes and bigints included", () => {
    fc.assert(
      fc.property(packableValue, (value) => {
        expect(roundTrip(value)).toStrictEqual(value);
      }),
    );
  });

  it("keeps dates to the millisecond, before 1970 and far ahead", () => {
    for (const ms of [0, 1, -1, 1_700_000_000_123, -62_135_596_800_000, 8.64e15, -8.64e15]) {
      expect(roundTrip(new Date(ms))).toEqual(new Date(ms));
    }
  });

  it("brings a Map with text keys back as a plain object", () => {
    expect(roundTrip(new Map([["a", new Map([["b", 1]])]]))).toEqual({ a: { b: 1 } });
  });

  it("takes objects without a prototype", () => {
    expect(roundTrip(Object.assign(Object.create(null), { a: 1 }))).toEqual({ a: 1 });
  });

  it("writes MessagePack that others read: a fixed example", () => {
    expect(encodeHex(msgpackCodec.encode([1, "a", true, null, Uint8Array.of(7)]))).toBe(
      "9501a161c3c0c40107",
    );
  });

  it("copies bytes in a value, which would keep all that arrived with them in memory", () => {
    const arrived = new Uint8Array(16_384);
    const encoded = msgpackCodec.encode({ id: Uint8Array.of(1, 2, 3) });
    arrived.set(encoded, 100);
    const decoded = msgpackCodec.decode(arrived.subarray(100, 100 + encoded.byteLength));
    const { id } = (decoded.ok ? decoded.value : {}) as { id: Uint8Array };
    expect([...id]).toEqual([1, 2, 3]);
    expect(id.buffer.byteLength).toBe(3);
  });

  it("compiles no code, which a content security policy would forbid", () => {
    const compile = vi.fn();
    vi.stubGlobal("Function", compile);
    try {
      for (let round = 0; round < 10; round++)
        roundTrip([
          { a: 1, b: 2 },
          { a: 1, b: 2 },
        ]);
    } finally {
      vi.unstubAllGlobals();
    }
    expect(compile).not.toHaveBeenCalled();
  });

  it("refuses to write what it would not read back the same", () => {
    const cycle: { self?: unknown } = {};
    cycle.self = cycle;
    expect(() => msgpackCodec.encode(cycle)).toThrow("64 levels");
    class Point {
      x = 1;
    }
    const values = [
      Symbol("s"),
      () => {},
      2n ** 64n,
      -(2n ** 63n) - 1n,
      new Date(NaN),
      new Point(),
    ];
    const objects = [new Set([1]), new Error("e"), /x/, new Float64Array(1), new ArrayBuffer(1)];
    const maps = [new Map([[1, 1]]), new Map([["\uD800", 1]]), { "\uFEFF": 1 }];
    for (const value of [...values, ...objects, ...maps, "\uD800", "\uFEFF"]) {
      for (const within of [value, [value], { value }]) {
        expect(() => msgpackCodec.encode(within)).toThrow(
          expect.toSatisfy((error: unknown) =>
            isMosaikError(error, "INVALID_VALUE", "unencodable"),
          ),
        );
      }
    }
    for (const bad of [JSON.parse('{"__proto__":1}'), new Map([["constructor", 1]])]) {
      expect(() => msgpackCodec.encode(bad)).toThrow("must not have the key");
    }
  });

  it("works on after it refused a value half way", () => {
    expect(() => msgpackCodec.encode([1, { a: "x".repeat(10_000) }, 2n ** 70n])).toThrow();
    expect(roundTrip([1, 2])).toEqual([1, 2]);
  });

  it("takes values as deep as the limit and none deeper, either way", () => {
    const at = `${"91".repeat(codecDepthMax - 1)}90`;
    const decoded = msgpackCodec.decode(decodeHex(at));
    expect(decoded.ok).toBe(true);
    const deepest = decoded.ok ? decoded.value : undefined;
    expect(encodeHex(msgpackCodec.encode(deepest))).toBe(at);
    expect(() => msgpackCodec.encode([deepest])).toThrow("64 levels");
  });
});

const detailOf = (hex: string): string => {
  try {
    throwIfNotMsgpack(decodeHex(hex));
    return "ok";
  } catch (error) {
    return isMosaikError(error) ? String(error.detail) : String(error);
  }
};
const text = (value: string): string =>
  [...value].map((char) => char.charCodeAt(0).toString(16).padStart(2, "0")).join("");

describe("throwIfNotMsgpack", () => {
  it("passes every form of the kinds that we write", () => {
    const forms = ["00", "7f", "e0", "ff", "c0", "c2", "c3", "ca00000000", "cb0000000000000000"];
    const integers = ["cc00", "cd0000", "ce00000000", "cf0000000000000000"];
    const negative = ["d000", "d10000", "d200000000", "d30000000000000000"];
    const texts = ["a0", "a161", "d90161", "da000161", "db0000000161"];
    const bins = ["c40100", "c5000100", "c60000000100"];
    const arrays = ["90", "9101", "dc000101", "dd0000000101"];
    const maps = ["80", "81a16101", "de0001a16101", "df00000001d9016101", "81da00016101"];
    const extensions = [
      "d40000",
      "d6ff00000000",
      "d7ff0000000000000000",
      `c70cff${"00".repeat(12)}`,
    ];
    const all = [forms, integers, negative, texts, bins, arrays, maps, extensions].flat();
    for (const hex of all) expect(`${hex} ${detailOf(hex)}`).toBe(`${hex} ok`);
  });

  it("refuses each of them when it is cut off anywhere, or goes on", () => {
    const whole = "df00000001d90161dc0002cb0000000000000000c70cff000000000000000000000000";
    expect(detailOf(whole)).toBe("ok");
    for (let end = 0; end < whole.length; end += 2) {
      expect(detailOf(whole.slice(0, end))).toBe("malformed");
    }
    expect(detailOf(`${whole}00`)).toBe("malformed");
  });

  it("refuses what msgpackr would revive: records, references, errors, code, sets, typed arrays", () => {
    const packr = new Packr({ structuredClone: true, moreTypes: true });
    const shared = { a: 1 };
    const revived = [
      [shared, shared],
      new Error("e"),
      /x/,
      new Set([1]),
      new Float32Array(2),
      2n ** 80n,
      { a: 1, b: 2 },
    ];
    for (const value of revived) {
      const bytes = Uint8Array.from(packr.pack(value));
      expect(`${encodeHex(bytes)} ${detailOf(encodeHex(bytes))}`).toMatch(/ malformed$/);
    }
    for (const type of ["62", "65", "69", "70", "72", "73", "74", "78"]) {
      expect(detailOf(`d4${type}00`)).toBe("malformed");
      expect(detailOf(`d5${type}0000`)).toBe("malformed");
      expect(detailOf(`c701${type}00`)).toBe("malformed");
    }
    expect(detailOf("c1")).toBe("malformed");
  });

  it("refuses keys that are not strings, and keys that reach a prototype in any form", () => {
    for (const key of ["01", "c0", "90", "80", "c40161", "d40000"]) {
      expect(detailOf(`81${key}01`)).toBe("malformed");
    }
    for (const key of ["__proto__", "prototype", "constructor"]) {
      const length = key.length.toString(16).padStart(2, "0");
      for (const head of [`a${length[1]}`, `d9${length}`, `da00${length}`, `db000000${length}`]) {
        expect(detailOf(`81${head}${text(key)}01`)).toBe("forbidden-key");
        expect(detailOf(`${head}${text(key)}`)).toBe("ok");
      }
    }
    expect(detailOf(`81aa${text("prototype_")}01`)).toBe("ok");
    expect(detailOf(`81a9${text("prototypf")}01`)).toBe("ok");
  });

  it("refuses depth and lengths that the bytes do not cover, before anything is allocated", () => {
    expect(detailOf(`${"91".repeat(codecDepthMax)}90`)).toBe("too-deep");
    expect(detailOf(`${"81a161".repeat(codecDepthMax)}80`)).toBe("too-deep");
    for (const token of ["c6", "db", "dd", "df"]) {
      expect(detailOf(`${token}ffffffff`)).toBe("malformed");
      expect(detailOf(`${token}ffffffff0000000000`)).toBe("malformed");
    }
  });

  it("passes all that the codec writes", () => {
    const value = { at: new Date(0), list: [1n, undefined, NaN], text: "x".repeat(70_000) };
    expect(() => throwIfNotMsgpack(msgpackCodec.encode(value))).not.toThrow();
  });
});
