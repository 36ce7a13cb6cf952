import { deepStrictEqual } from "node:assert";
import { type Codec, cborCodec, jsonCodec, rawCodec, superjsonCodec } from "@mosaik/primitives";
import { decodeValue, encodeValue, OpaqueValue, parseKey } from "@mosaik/store/internal";
import { type AnyNode, parseExpressionAt } from "acorn";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { keyToSave, textToEdit, valueToSave } from "./conversion.ts";
import { compareKeyTypes, compareValues } from "./differences.ts";
import { typeOf, writeLiteral } from "./write-literal.ts";

const runs = {
  numRuns: Number(process.env["MOSAIK_EDIT_RUNS"] ?? 300),
  seed: Number(process.env["MOSAIK_EDIT_SEED"] ?? 1),
};

const oddTexts = [
  "7n",
  "1001",
  "null",
  "2026-01-31",
  "a\r\nb\r",
  "\0\u200b\u202e\u2028",
  '\\"',
  "json",
  "meta",
  "a.b",
  "",
];
const text = fc
  .oneof(fc.constantFrom(...oddTexts), fc.string({ unit: "binary", maxLength: 5 }))
  .filter((one) => !one.startsWith("\ufeff"));
const finite = fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => number + 0);
const jsonLeaf = fc.oneof(text, finite, fc.boolean(), fc.constant(null));
const bytes = fc.uint8Array({ maxLength: 4 });
const typedLeaf = fc.oneof(
  jsonLeaf,
  fc.bigInt(),
  fc.date({ noInvalidDate: true }),
  fc.constantFrom(
    undefined,
    Number.NaN,
    -0,
    Number.NEGATIVE_INFINITY,
    "\ud800",
    /a\/\n["]/giu,
    new URL("https://example.com/a?b#c"),
  ),
  bytes.chain((one) =>
    fc.constantFrom(one, Buffer.from(one), one.buffer, new DataView(one.buffer)),
  ),
  fc.oneof(
    fc.int16Array({ maxLength: 3 }),
    fc.float32Array({ maxLength: 3 }),
    fc.bigUint64Array({ maxLength: 3 }),
  ),
  fc.tuple(text, fc.bigInt()).map(([message, cause]) => new TypeError(message, { cause })),
);

function valuesOf(leaf: fc.Arbitrary<unknown>, hasMaps: boolean, depth = 3): fc.Arbitrary<unknown> {
  if (depth === 0) return leaf;
  const part = valuesOf(leaf, hasMaps, depth - 1);
  const list = fc.array(part, { maxLength: 4 });
  const pairs = (key: fc.Arbitrary<unknown>) => fc.array(fc.tuple(key, part), { maxLength: 4 });
  const shared = part.map((one) => [one, one]);
  const groups = hasMaps
    ? [list.map((items) => new Set(items)), pairs(leaf).map((all) => new Map(all))]
    : [];
  return fc.oneof(leaf, list, shared, pairs(text).map(Object.fromEntries), ...groups);
}

/** What a program reads after a value has been stored. */
function stored(value: unknown, codec: Codec): unknown {
  const decoded = decodeValue(codec, encodeValue(codec, value));
  if (!decoded.ok) throw decoded.error;
  return decoded.value;
}

interface Edit {
  readonly kind: "add" | "remove" | "move" | "replace";
  /** Random numbers that choose the way to a container, and the places in it. */
  readonly choices: readonly number[];
  readonly part: unknown;
}

/** Makes the same edit twice: in the text as an operator would, and in the value, which gives the expected result. */
function applyEdit(source: string, node: AnyNode, value: unknown, edit: Edit): [string, unknown] {
  const [choice = 0, target = 0, ...choices] = edit.choices;
  const cut = ({ start, end }: AnyNode) => source.slice(start, end);
  const type = typeOf(value);
  if (!["array", "object", "Map", "Set"].includes(type))
    return [writeLiteral(edit.part), edit.part];
  const isKeyed = type === "object" || type === "Map";
  const list = Reflect.get(node, "arguments")?.[0] ?? node;
  const nodes: AnyNode[] = list.elements ?? list.properties;
  const items: unknown[] = type === "object" ? Object.entries(Object(value)) : [...Object(value)];
  const parts = nodes.map((one, at) => ({ text: cut(one), item: items[at] }));
  const partOf = (key: unknown, [text, item]: [string, unknown]) => {
    if (!isKeyed) return { text, item };
    const pair =
      type === "Map" ? `[${writeLiteral(key)}, ${text}]` : `${writeLiteral(key)}: ${text}`;
    return { text: pair, item: [key, item] };
  };
  const at = choice % Math.max(1, parts.length);
  const chosen = nodes[at];
  const typed: [string, unknown] = [writeLiteral(edit.part), edit.part];
  if (chosen === undefined || (edit.kind === "add" && choices.length === 0)) {
    parts.splice(target % (parts.length + 1), 0, partOf("a new key", typed));
  } else if (choices.length > 0 || edit.kind === "replace") {
    const [key, item] = isKeyed ? Object(items[at]) : [undefined, items[at]];
    const inner = isKeyed
      ? (Reflect.get(chosen, "value") ?? Reflect.get(chosen, "elements")[1])
      : chosen;
    parts[at] = partOf(
      key,
      choices.length > 0 ? applyEdit(source, inner, item, { ...edit, choices }) : typed,
    );
  } else {
    const taken = parts.splice(at, 1);
    if (edit.kind === "move") parts.splice(target % (parts.length + 1), 0, ...taken);
  }
  const body = parts.map((part) => part.text).join(",\n");
  const edited = parts.map(({ item }) => item);
  const pairs = edited as [string, unknown][]; // The items of the keyed types are pairs.
  if (type === "array") return [`[${body}]`, edited];
  if (type === "object") return [`{${body}}`, Object.fromEntries(pairs)];
  if (type === "Map") return [`new Map([${body}])`, new Map(pairs)];
  fc.pre(new Set(edited).size === edited.length && !edited.some((item) => Object.is(item, -0)));
  return [`new Set([${body}])`, new Set(edited)];
}

describe.each([
  { codec: superjsonCodec, values: valuesOf(typedLeaf, true) },
  { codec: jsonCodec, values: valuesOf(jsonLeaf, false) },
  { codec: cborCodec, values: valuesOf(fc.oneof(jsonLeaf, bytes), false) },
  { codec: rawCodec, values: bytes },
])("with the codec $codec.id", ({ codec, values }) => {
  const edits = fc.record({
    kind: fc.constantFrom("add", "remove", "move", "replace"),
    choices: fc.array(fc.nat(11), { minLength: 2, maxLength: 6 }),
    part: values,
  });

  it("a random edit of a random value changes nothing else", {
    tags: "slow",
    timeout: 600_000,
  }, () => {
    const property = fc.property(values, edits, (written, edit) => {
      fc.pre(written !== undefined);
      const before = stored(written, codec);
      const { text = "", whyNotEditable } = textToEdit(before, codec);
      expect(whyNotEditable).toBeUndefined();
      // A text area changes carriage returns, and nobody can edit what cannot be seen.
      expect(text).not.toMatch(/[^\n\P{C}]/u);
      const root = parseExpressionAt(text, 0, { ecmaVersion: "latest" });
      const [edited, expected] = applyEdit(text, root, before, edit);
      fc.pre(expected !== undefined);
      const after = stored(valueToSave(edited, codec), codec);
      deepStrictEqual(after, stored(expected, codec));
      // The assertion above ignores the order in maps and sets.
      expect(writeLiteral(after)).toBe(writeLiteral(stored(expected, codec)));
      if (compareValues(before, after).differences.length === 0) deepStrictEqual(after, before);
    });
    fc.assert(property, runs);
  });
});

it.each([
  ['new Date("2026-02-30")', "does not exist"],
  ['new Date("2026-13-01T00:00:00Z")', "does not exist"],
  ['new Date("2026-01-01T10:00")', "with its zone"],
  ["[\n1,\n9007199254740993]", "in line 3: 9007199254740993 would lose digits"],
  ["0.10000000000000000001", "would lose digits"],
  ["1e999", "would lose digits"],
  ["new Int8Array([200])", "would become -56"],
  ['Buffer.fromHex("abc")', "two hexadecimal digits"],
  ["{ a: 1, a: 2 }", '"a" occurs twice'],
  ["new Map([[1n, 1], [1n, 2]])", "1n occurs twice"],
  ["[1,,2]", "a comma too many"],
  ['"C:\\data"', "would lose its backslash"],
  ["{ __proto__: { a: 1 } }", "__proto__"],
  ["ann", "a string needs quotes"],
  ["1 + 1", "write a literal"],
  ["1); (2", "a single value"],
  ["undefined", "delete the entry"],
])("refuses %j", (typed, reason) => {
  expect(() => valueToSave(typed, superjsonCodec)).toThrow(reason);
});

it("refuses what the codec would change, and keeps the keys that it accepts", () => {
  expect(() => valueToSave('{ at: new Date("2026-01-31") }', jsonCodec)).toThrow(
    "would change value.at",
  );
  expect(textToEdit({ constructor: 1 }, jsonCodec)).toEqual({ text: "{ constructor: 1 }" });
});

it("does not offer a value that a save would damage", () => {
  for (const value of [new OpaqueValue(Uint8Array.of(1)), "a".repeat(300_000)])
    expect(textToEdit(value, superjsonCodec)).toEqual({ whyNotEditable: expect.any(String) });
});

it("keeps the bits of a NaN in a typed array", () => {
  const floats = new Float32Array(Uint32Array.of(0x7fc0_0001).buffer);
  const { text = "" } = textToEdit(floats, superjsonCodec);
  deepStrictEqual(valueToSave(text, superjsonCodec), floats);
});

it("gives a key the chosen type, whatever it looks like", () => {
  for (const typed of ["1001", "true", "7n", "[1]", " a "])
    expect(parseKey(keyToSave(typed, "string"))).toBe(typed);
  expect(parseKey(keyToSave('"1001"', "string"))).toBe("1001");
  expect(parseKey(keyToSave("7", "bigint"))).toBe(7n);
  expect(parseKey(keyToSave('["ann",1n]', "tuple"))).toEqual(["ann", 1n]);
  expect(() => keyToSave('"7"', "number")).toThrow("not a valid number");
  expect(() => keyToSave("9007199254740993", "number")).toThrow("would lose digits");
});

it("tells insertions and moves from changes, and names types that differ", () => {
  const before = { list: [1n, "a", "b", new Date(0)], rows: [{ id: 1n }] };
  const after = { list: [new Date(0), 1, "a", "b"], rows: [{ id: "2" }, { id: 1n }] };
  expect(compareValues(before, after)).toEqual({
    differences: [
      { path: "value.list[0]", change: "moved here from [3]" },
      { path: "value.list[1]", change: "1n → 1" },
      { path: "value.rows[0]", change: 'added { id: "2" }' },
    ],
    typeChanges: [
      { path: "value.list[1]", change: "bigint → number" },
      { path: "value.rows[0].id", change: "string, where the others have bigint" },
    ],
  });
});

it.each([
  [["cy", [4, true]], []],
  [["cy", ["4", true]], ["key[1][0]: string, where the others have number"]],
  [
    ["cy", [true, 4]],
    [
      "key[1][0]: boolean, where the others have number",
      "key[1][1]: number, where the others have boolean",
    ],
  ],
  [["cy", [4]], ["key[1]: a tuple of 1, where the others have a tuple of 2"]],
  [["dan"], ["key: a tuple of 1, where the others have a tuple of 2"]],
])("the types of the key %j are compared at every depth", (key, changes) => {
  const found = compareKeyTypes(key, [["ann", [1, false]]]);
  expect(found.map(({ path, change }) => `${path}: ${change}`)).toEqual(changes);
});
