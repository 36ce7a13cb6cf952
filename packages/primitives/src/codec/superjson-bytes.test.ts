import { runInNewContext } from "node:vm";
import fc from "fast-check";
import SuperJSON from "superjson";
import { afterEach, describe, expect, it, vi } from "vitest";
import * as z from "zod";
import { binaryValue } from "../../test/values.ts";
import { concatBytes, encodeUtf8 } from "../bytes.ts";
import { prepareValue } from "../values/prepare-value.ts";
import { superjsonCodec, superjsonText } from "./superjson.ts";

function decode<Value>(bytes: Uint8Array): Value {
  const decoded = superjsonCodec.decode(bytes);
  if (!decoded.ok) throw decoded.error;
  return decoded.value as Value;
}

const roundTrip = <Value>(value: Value): Value => decode(superjsonCodec.encode(value));

afterEach(() => void vi.unstubAllGlobals());

describe("values of another realm, as under jest", () => {
  it("arrive with their types", () => {
    const source = "[{}, { at: new Date(1) }, new Map([[1, new Set([2])]]), /a/g, new Error('e')]";
    const expected = [{}, { at: new Date(1) }, new Map([[1, new Set([2])]]), /a/g, new Error("e")];
    expect(roundTrip(runInNewContext(source))).toStrictEqual(roundTrip(expected));
  });

  it("fit a schema, which strips them", () => {
    const row = z.object({ at: z.date() });
    const input = runInNewContext("new Map([[1, { at: new Date(5), password: 'secret' }]])");
    const value = prepareValue(z.map(z.number(), row), superjsonCodec, input);
    expect(value).toEqual(new Map([[1, { at: new Date(5) }]]));
  });
});

describe("bytes in the default codec", () => {
  it("add about a hundred bytes to a value, whatever their length", () => {
    const photo = { name: "cat.jpg", data: new Uint8Array(65_536).fill(200) };
    expect(superjsonCodec.encode(photo).byteLength).toBe(65_536 + 116);
    expect(Buffer.compare(roundTrip(photo).data, photo.data)).toBe(0);
  });

  it.each([
    Uint8Array.of(1, 255),
    new Uint8Array(0),
    Buffer.from("from the pool"),
    Uint8Array.of(1, 2, 3).buffer,
    new DataView(Uint8Array.of(1, 2, 3, 4).buffer, 1, 2),
    Uint8ClampedArray.of(7),
    Int16Array.of(1, -2, 3).subarray(1),
    Float64Array.of(Number.NaN, -0, Number.POSITIVE_INFINITY),
    BigUint64Array.of(2n ** 64n - 1n),
  ])("keep their type and content in any place: %o", (bytes) => {
    const places = [bytes, { a: [1, { bytes }], 0: bytes }, new Map([[bytes, new Set([bytes])]])];
    for (const value of places) expect(roundTrip(value)).toStrictEqual(value);
  });

  it("come back from any value, as bytes and as text", { tags: "slow" }, () => {
    fc.assert(
      fc.property(binaryValue, (value) => {
        expect(roundTrip(value)).toEqual(value);
        expect(decode(encodeUtf8(superjsonText(value)))).toEqual(value);
      }),
      { numRuns: 500 },
    );
  });

  it("are recognised if another realm created them, as under jest", () => {
    const value = runInNewContext("[Uint8Array.of(1), Uint8Array.of(2).buffer]");
    expect(roundTrip([...value])).toStrictEqual([Uint8Array.of(1), Uint8Array.of(2).buffer]);
  });

  it("arrive as a Uint8Array if the platform has no Buffer", () => {
    const encoded = superjsonCodec.encode(Buffer.of(1, 2));
    vi.stubGlobal("Buffer", undefined);
    const decoded = decode(encoded);
    vi.unstubAllGlobals();
    expect(decoded).toStrictEqual(Uint8Array.of(1, 2));
  });

  it("share no memory with what was encoded or received, and keep none of it alive", () => {
    const large = Buffer.alloc(4_096, 9);
    const encoded = superjsonCodec.encode([large.subarray(8, 11), Uint8Array.of(1)]);
    expect(encoded.byteLength).toBeLessThan(150);
    large.fill(0);
    large.set(encoded, 100);
    const decoded = decode<Uint8Array[]>(large.subarray(100, 100 + encoded.byteLength));
    large.fill(0);
    expect(decoded).toStrictEqual([Buffer.of(9, 9, 9), Uint8Array.of(1)]);
    expect(decoded.map(({ buffer }) => buffer.byteLength)).toEqual([3, 1]);
  });

  it("are also read as the superjson library writes them", () => {
    const value = { bytes: Uint8Array.of(1, 2), samples: Float32Array.of(0.5) };
    expect(decode(encodeUtf8(SuperJSON.stringify(value)))).toStrictEqual(value);
  });

  it("are refused unless the references add up to the bytes that were sent", () => {
    const detailOf = (references: unknown[], type = "Uint8Array"): string => {
      const values = { ...references.map(() => [["custom", "bytes"]]) };
      const json = references.map((reference) => [type, reference].flat());
      const text = encodeUtf8(JSON.stringify({ json, meta: { values, v: 1 } }));
      const bytes = concatBytes(Uint8Array.of(0, 0, 0, 0, text.length), text, new Uint8Array(4));
      const decoded = superjsonCodec.decode(bytes);
      return decoded.ok ? "ok" : String(decoded.error.detail);
    };
    const all = [0, 4];
    expect(detailOf([all])).toBe("ok");
    expect(detailOf([all, all])).toBe("malformed");
    for (const reference of [[0, 3], [1, 4], [-4, 4], [0.5, 4], [0, 4e9], ["0", 4], 4, "0g"]) {
      expect(detailOf([reference])).toBe("malformed");
    }
    for (const type of ["Float64Array", "SharedArrayBuffer", "Function", "constructor"]) {
      expect(detailOf([all], type)).toBe("malformed");
    }
  });
});
