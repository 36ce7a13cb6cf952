import fc from "fast-check";
import SuperJSON from "superjson";
import { expect, it } from "vitest";
import { collectionValue, richValue } from "../../test/values.ts";
import { decodeHex, decodeUtf8, encodeHex, encodeUtf8 } from "../bytes.ts";
import { encodeBorrowed } from "./borrowed.ts";
import { parseJson } from "./parse-json.ts";
import { superjsonCodec } from "./superjson.ts";
import { writeDirectly } from "./superjson-direct.ts";
import { missesPerEntry } from "./superjson-meta.ts";

/** The library as another program would set it up for our text. */
const library = new SuperJSON();
library.registerCustom<Uint8Array, [string, string]>(
  {
    isApplicable: (value) => value instanceof Uint8Array,
    serialize: (bytes) => ["Uint8Array", encodeHex(bytes)],
    deserialize: ([, hex]) => decodeHex(hex),
  },
  "bytes",
);

it("common values are written byte for byte as the library writes them, and each reads the other", {
  tags: "slow",
}, () => {
  fc.assert(
    fc.property(richValue, richValue, (one, other) => {
      const value = { 7: [one, 1n], 4294967294: 2n, 4294967295: 3n, "08": 4n, other };
      const text = String(writeDirectly(value, { add: (bytes) => [encodeHex(bytes)] }));
      const { json, meta } = library.serialize(value);
      expect(text).toBe(JSON.stringify({ json, meta: { values: meta?.values, v: 1 } }));
      expect(library.deserialize(parseJson(text))).toStrictEqual(value);
      const ours = superjsonCodec.encode(value);
      const theirs = [library.stringify(value), SuperJSON.stringify(value)].map(encodeUtf8);
      for (const bytes of [ours, ...theirs])
        expect(superjsonCodec.decode(bytes)).toStrictEqual({ ok: true, value });
      expect(encodeBorrowed(superjsonCodec, value).join()).toBe(ours.join());
    }),
    { numRuns: 300 },
  );
});

it("values with maps and sets have the library's bytes, and both read them alike, also from the cache", {
  tags: "slow",
}, () => {
  fc.assert(
    fc.property(collectionValue, (part) => {
      for (const value of [part, { part, again: new Map([[part, part]]) }]) {
        const { json, meta } = SuperJSON.serialize(value);
        const text = decodeUtf8(superjsonCodec.encode(value));
        expect(text).toBe(
          JSON.stringify({ json, meta: meta?.values && { values: meta.values, v: 1 } }),
        );
        const expected = { ok: true, value: SuperJSON.deserialize(parseJson(text)) };
        const theirs = encodeUtf8(JSON.stringify({ json, meta }));
        const reads = Array.from({ length: missesPerEntry + 1 }, () =>
          superjsonCodec.decode(theirs),
        );
        for (const read of [reads[0], reads.at(-1)]) {
          expect(read).toStrictEqual(expected);
          // Equality ignores the order of entries, but the text does not.
          expect(read?.ok && decodeUtf8(superjsonCodec.encode(read.value))).toBe(text);
        }
      }
    }),
    { numRuns: 300 },
  );
});

it("maps and sets do not need the library", () => {
  const map = new Map([[{ at: new Date(0) }, new Set([1n])]]);
  for (const value of [map, { map }])
    expect(writeDirectly(value, { add: () => [""] })).toBe(SuperJSON.stringify(value));
});

it("a cycle through a map or a set is refused", () => {
  const [byKey, byValue, set] = [new Map(), new Map(), new Set()];
  for (const value of [byKey.set(byKey, 1), byValue.set(1, byValue), set.add([set, set])])
    expect(() => superjsonCodec.encode({ value })).toThrow("64 levels");
});

it("a value that turns out to need the library has its bytes attached once", () => {
  const value = { bytes: Uint8Array.of(1), tags: new Set([Uint8Array.of(2), /a/]) };
  expect(superjsonCodec.decode(superjsonCodec.encode(value))).toStrictEqual({ ok: true, value });
});

it("annotations that were seen before are checked against each value, and a field cannot pose as them", () => {
  const decode = (json: string) =>
    superjsonCodec.decode(encodeUtf8(`{"json":${json},"meta":{"values":{"n":["bigint"]},"v":1}}`));
  for (let count = 0; count < missesPerEntry; count++)
    expect(decode('{"n":"1"}')).toEqual({ ok: true, value: { n: 1n } });
  for (const json of ['{"n":"0x1"}', "{}", '{"n":"1","__proto__":1}', '{"n":"1"'])
    expect(decode(json).ok).toBe(false);
  expect(decode('{"n":"2","meta":{"values":1}}')).toEqual({
    ok: true,
    value: { n: 2n, meta: { values: 1 } },
  });
});

it.each([
  ["an invalid Date", new Date(Number.NaN)],
  ["an array with holes", new Array(1)],
  ["more than 16384 digits", 10n ** 16_384n],
  ["could change a prototype", { prototype: 1n }],
  ["could change a prototype", JSON.parse('{"__proto__":1}')],
  ["not in public fields", Object.create({ inherited: 1 })],
])("a refusal also holds beside common types: %s", (message, other) => {
  expect(() => superjsonCodec.encode({ count: 1n, other })).toThrow(message);
});

it("dates, bytes and sets count as a level, and bigints do not", () => {
  const nest = (levels: number, leaf: unknown): unknown =>
    levels === 0 ? leaf : [nest(levels - 1, leaf)];
  for (const leaf of [
    new Date(0),
    Uint8Array.of(1),
    [1],
    [1n],
    [undefined],
    new Set([1]),
    new Map(),
  ]) {
    const value = nest(63, leaf);
    expect(superjsonCodec.decode(superjsonCodec.encode(value))).toEqual({ ok: true, value });
    expect(() => superjsonCodec.encode([value])).toThrow("64 levels");
  }
});

it("borrowed bytes are complete at the sizes where the buffer becomes too small", () => {
  for (let length = 64_700; length < 65_600; length += 7) {
    const value = { text: "€".repeat(100), bytes: new Uint8Array(length) };
    expect(superjsonCodec.decode(encodeBorrowed(superjsonCodec, value)).ok).toBe(true);
  }
});
