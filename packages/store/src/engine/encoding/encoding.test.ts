import { jsonCodec, rawCodec } from "@mosaik/primitives";
import fc from "fast-check";
import { expect, test } from "vitest";
import { z } from "zod";
import { compareKeys, isInRange } from "../table.ts";
import { type CollectionKey, decodeKey, encodeKey } from "./key-format.ts";
import { Keys } from "./keys.ts";
import { formatKey, formatValue, parseKey, parseValue } from "./text.ts";
import { decodeNumberValue } from "./value-format.ts";
import { Values } from "./values.ts";

const units = fc.constantFrom(..."\0\x01\x02a\x7f\x80\u07ff\u0800\ufeff\uffff", "\ud83d", "\ude00");
const texts = fc.string({ unit: units, maxLength: 3 });
const keys = fc.letrec<{ key: CollectionKey }>((tie) => ({
  key: fc.oneof(
    { depthSize: "small" },
    texts,
    fc.double({ noNaN: true }).map((value) => value + 0),
    fc.bigInt(-(2n ** 63n), 2n ** 64n - 1n),
    fc.boolean(),
    fc.array(tie("key"), { maxLength: 3 }),
  ),
})).key;

/** The order that the documentation promises. */
function compare(a: CollectionKey, b: CollectionKey): number {
  const types = ["boolean", "number", "bigint", "string", "object"];
  if (typeof a !== typeof b) return Math.sign(types.indexOf(typeof a) - types.indexOf(typeof b));
  if (typeof a !== "object" || typeof b !== "object") return Number(a > b) - Number(a < b);
  const orders = a.slice(0, b.length).map((part, at) => compare(part, b[at] ?? false));
  return orders.find((order) => order !== 0) ?? Math.sign(a.length - b.length);
}

test("keys keep their identity and their order, as bytes and as text", () => {
  fc.assert(
    fc.property(keys, keys, (a, b) => {
      expect(encodeKey(a)).not.toMatch(/[\u0100-\uffff]/);
      expect(decodeKey(encodeKey(a))).toStrictEqual(a);
      expect(parseKey(formatKey(a))).toStrictEqual(a);
      expect(compareKeys(encodeKey(a), encodeKey(b))).toBe(compare(a, b));
    }),
    { numRuns: 1_000 },
  );
  expect(encodeKey(-0)).toBe(encodeKey(0));
  expect(parseKey("nail")).toBe("nail");
});

test("a range selects exactly the keys with its prefix and within its bounds", () => {
  const strings = new Keys<string>("words", undefined);
  fc.assert(
    fc.property(texts, texts, texts, texts, (prefix, start, end, rest) => {
      for (const key of [rest, prefix + rest]) {
        expect(isInRange(encodeKey(key), strings.range({ prefix, start, end }))).toBe(
          key.startsWith(prefix) && key >= start && key < end,
        );
      }
    }),
    { numRuns: 500 },
  );
  const range = new Keys("seats", z.array(z.string())).range({ prefix: ["a"] });
  const all = [[], ["a"], ["a", "b"], ["a\0"], ["ab"]];
  expect(all.filter((key) => isInRange(encodeKey(key), range))).toEqual([["a"], ["a", "b"]]);
});

test("a key may be normalized but not converted, and errors name the collection", () => {
  expect(new Keys("users", z.string().trim()).encode(" ann ")).toBe(encodeKey("ann"));
  const marked = new Keys(
    "users",
    z.string().transform((name) => `@${name}`),
  );
  expect(() => marked.encode("ann")).toThrow(
    'the key in "users" is invalid: the schema changes its own output',
  );
  const plain = new Keys<string>("users", undefined);
  expect(() => plain.encode(7 as never)).toThrow("expected a string, got number");
  expect(() => plain.encode("x".repeat(2_000))).toThrow('the key in "users" has 2002 bytes');
  expect(() => plain.decode(encodeKey(7))).toThrow('cannot read the key 7 in "users"');
});

test("a number is stored so that it can be incremented, whatever the codec", () => {
  const bytes = new Values("prices", z.number(), jsonCodec).encode(5);
  expect(decodeNumberValue(bytes)).toBe(5);
});

test("errors about values name the collection, the key and the field", () => {
  const users = new Values("users", z.object({ age: z.number() }));
  expect(() => users.encode({ age: "old" }, "ann")).toThrow(
    /the value for "ann" in "users" is invalid: .*age/,
  );
  const older = new Values("users", z.string()).encode("Ann");
  expect(() => users.decode(older, "ann")).toThrow(
    expect.objectContaining({
      code: "UNREADABLE_VALUE",
      data: { collection: "users", field: "value", key: "ann" },
    }),
  );
});

test("the error of an unreadable value names both causes", () => {
  const stored = new Values("reminders", z.date()).encode(new Date(0));
  const later = new Values("reminders", z.date().min(new Date(1)));
  expect(() => later.decode(stored)).toThrow(/another schema.*depends on the time/);
});

test("readers share no part of a default", () => {
  const empty = () => ({ to: [], flags: Uint8Array.of(0) });
  const mail = z
    .object({ to: z.array(z.string()), flags: z.instanceof(Uint8Array) })
    .default(empty());
  const stored = new Values("mails", undefined).encode({});
  for (const read of [
    () => new Values("mails", z.object({ mail })).decode(stored).mail,
    () => new Values("mails", mail).decodeNothing(),
  ]) {
    read().to.push("ann");
    read().flags.fill(1);
    expect(read()).toEqual(empty());
  }
});

test("a comparison matches an instance that the schema rebuilds", () => {
  const hooks = new Values(
    "hooks",
    z.union([z.url(), z.instanceof(URL)]).transform((it) => new URL(it)),
  );
  const stored = hooks.encode("https://example.com/a");
  const { matches } = hooks.expect(hooks.decode(stored));
  expect(matches(stored)).toBe(true);
  expect(matches(hooks.encode("https://example.com/b"))).toBe(false);
});

test("decoded bytes share no memory with the stored bytes", () => {
  const files = new Values("files", z.instanceof(Uint8Array), rawCodec);
  const stored = files.encode(Uint8Array.of(1, 2));
  files.decode(stored).fill(9);
  expect([...files.decode(stored)]).toEqual([1, 2]);
});

test("values are formatted as JSON or superjson, and parsed from both", () => {
  const dated = { at: new Date(5), parts: new Set([1n]) };
  for (const value of [1, "a", null, [1, { b: true }], { json: 1 }, { json: 1, meta: 2 }, dated]) {
    expect(parseValue(formatValue(value) ?? "")).toEqual(value);
  }
  expect(() => parseValue('{"json":{"a":1}}')).toThrow("plain JSON or superjson");
  expect(formatValue({ price: 3 })).toBe('{"price":3}');
  expect(formatValue(() => {})).toBeUndefined();
  expect(() => parseValue("{")).toThrow(SyntaxError);
});

test.each(["{}", '{"id":7}', '{"number":"7"}', '[{"id":7}]'])(
  "the text %s is parsed as a string, because no key is an object",
  (text) => {
    expect(parseKey(text)).toBe(text);
    expect(parseKey(formatKey([text, 7n]))).toEqual([text, 7n]);
  },
);

test("a number that parsing would change is refused, and every printed number is read", () => {
  for (const text of ["1234567890123456789", "[1,1e400]"]) {
    expect(() => parseKey(text)).toThrow("too large for JavaScript");
    expect(() => parseValue(`{"id":${text}}`)).toThrow("too large for JavaScript");
  }
  for (const value of [2 ** 63, 1e20, 1e308, 0.1 + 0.2, 2n ** 63n, "1234567890123456789"]) {
    expect(parseKey(formatKey(value))).toBe(value);
    expect(parseValue(formatValue(value) ?? "")).toBe(value);
  }
});
