import fc from "fast-check";
import * as v from "valibot";
import { expect, test } from "vitest";
import {
  type CollectionKey,
  formatKey,
  formatValue,
  normalKey,
  parseKey,
  parseValue,
} from "./values.ts";

const anything = v.custom<CollectionKey>(() => true);

const keys = fc.letrec<{ key: CollectionKey }>((tie) => ({
  key: fc.oneof(
    { depthSize: "small" },
    fc.string({ unit: "binary" }),
    fc.double({ noNaN: true }),
    fc.bigInt(-(2n ** 63n), 2n ** 64n - 1n),
    fc.boolean(),
    fc.array(tie("key"), { maxLength: 3 }),
  ),
})).key;

test("a formatted key is parsed as the same key", () => {
  fc.assert(
    fc.property(keys, (key) => {
      expect(parseKey(formatKey(key), anything)).toStrictEqual(normalKey(key));
    }),
    { numRuns: 500 },
  );
});

test("text is a string if the schema expects one, even if it looks like another type", () => {
  const texts = v.string();
  expect(["nail", "7", "7n", '"7"', "[1]"].map((text) => parseKey(text, texts))).toEqual([
    "nail",
    "7",
    "7n",
    "7",
    "[1]",
  ]);
  expect(parseKey("7", v.number())).toBe(7);
  expect(parseKey("seven", v.number())).toBeUndefined();
});

test("values are formatted as JSON or superjson, and parsed from both", () => {
  const dated = { at: new Date(5), parts: new Set([1n]) };
  for (const value of [1, "a", null, [1, { b: true }], { json: 1 }, { json: 1, meta: 2 }, dated]) {
    expect(parseValue(formatValue(value) ?? "")).toEqual(value);
  }
  const file = { data: Buffer.of(1, 255) };
  expect(formatValue(file)).toContain('{"data":"01ff"}');
  expect(parseValue(formatValue(file) ?? "")).toStrictEqual(file);
  expect(formatValue({ price: 3 })).toBe('{"price":3}');
  expect(formatValue(new Date(5))).toBe(
    '{"json":"1970-01-01T00:00:00.005Z","meta":{"values":["Date"],"v":1}}',
  );
  expect(formatValue(() => {})).toBeUndefined();
  expect(() => parseValue("{")).toThrow(SyntaxError);
});
