import fc from "fast-check";

/** A key that every codec takes: none that could reach a prototype. */
export const key = fc
  .string({ unit: "grapheme" })
  .filter((text) => !["__proto__", "constructor", "prototype"].includes(text) && isExact(text));
const text = fc.string({ unit: "grapheme" }).filter(isExact);
const number = fc
  .oneof(fc.integer(), fc.maxSafeInteger(), fc.double({ noNaN: true, noDefaultInfinity: true }))
  .map((value) => value + 0); // no -0, which is 0 in most formats

function isExact(value: string): boolean {
  return value.isWellFormed() && !value.startsWith("\uFEFF");
}

/** Values that JSON keeps. */
export const jsonValue = treeOf(fc.oneof(text, number, fc.boolean(), fc.constant(null)));

/** Values that every typed codec keeps: those of JSON, and bytes. */
export const plainValue = treeOf(
  fc.oneof(text, number, fc.boolean(), fc.constant(null), fc.uint8Array()),
);

const awkwardKey = fc.oneof(
  key,
  fc.constantFrom("a.b", "\\", "a\\.b", '"', "\n", "\ud800", "", "0", "12", "01", "4294967295"),
);

/** Values of JSON with dates, bigints, bytes and `undefined` anywhere in them, and with keys that need escapes. */
export const richValue = treeOf(
  fc.oneof(
    text,
    number,
    fc.date({ noInvalidDate: true }),
    fc.bigInt(),
    fc.uint8Array(),
    fc.constantFrom(null, undefined),
  ),
  awkwardKey,
);

class OwnDate extends Date {}
class OwnMap extends Map<unknown, unknown> {}
class OwnSet extends Set<unknown> {}

/** Nested maps and sets without bytes. Subclasses and special numbers are rare, so that most values have none. */
export const collectionValue = fc.letrec<{ value: unknown }>((tie) => {
  const date = fc.oneof(
    fc.date({ noInvalidDate: true }),
    fc.date({ noInvalidDate: true, min: new Date("1900"), max: new Date("2200") }),
  );
  const items = fc.array(tie("value"), { maxLength: 3 });
  const entries = fc.array(fc.tuple(tie("value"), tie("value")), { maxLength: 3 });
  return {
    value: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(text, number, date, fc.bigInt(), fc.constantFrom(null, undefined)),
      items,
      fc.dictionary(awkwardKey, tie("value"), { maxKeys: 4 }),
      items.map((list) => new Set(list)),
      entries.map((list) => new Map(list)),
      fc.oneof(
        fc.constantFrom(-0, Number.NaN, Number.NEGATIVE_INFINITY),
        date.map((at) => new OwnDate(at)),
        items.map((list) => new OwnSet(list)),
        entries.map((list) => new OwnMap(list)),
      ),
    ),
  };
}).value;

const url = fc.webUrl().map((address) => new URL(address));
const error = fc
  .record({ name: fc.constantFrom("Error", "TypeError", "Own"), message: fc.string() })
  .map(({ name, message }) => Object.assign(new Error(message), { name }));

/** Values without bytes that superjson keeps, Maps and Sets of anything included. */
export const superValue = superTreeOf(fc.constant(null));

/** The same with binary values of several types anywhere in them. */
export const binaryValue = superTreeOf(
  fc.oneof(
    fc.uint8Array(),
    fc.uint8Array().map((bytes) => bytes.subarray(1, -1)),
    fc.uint8Array().map((bytes) => bytes.buffer),
    fc.float64Array(),
    fc.bigInt64Array(),
  ),
);

function superTreeOf(binary: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
  return fc.letrec<{ value: unknown }>((tie) => ({
    value: fc.oneof(
      { depthSize: "small", withCrossShrink: true },
      fc.oneof(
        fc.string({ unit: "binary" }),
        fc.double(),
        fc.boolean(),
        fc.constantFrom(null, undefined),
        fc.bigInt(),
        fc.date({ noInvalidDate: true }),
        fc.constantFrom("a", "[.\\\\/]+", "").map((source) => new RegExp(source, "giu")),
        url,
        error,
      ),
      binary,
      fc.array(tie("value"), { maxLength: 4 }),
      fc.dictionary(fc.oneof(key, fc.constantFrom("a.b", "\\", "a\\.b", "", "0")), tie("value"), {
        maxKeys: 4,
      }),
      fc.array(tie("value"), { maxLength: 3 }).map((items) => new Set(items)),
      fc
        .array(fc.tuple(tie("value"), tie("value")), { maxLength: 3 })
        .map((entries) => new Map(entries)),
      tie("value").map((cause) => Object.assign(new Error("outer", { cause }), { name: "Error" })),
    ),
  })).value;
}

function treeOf(leaf: fc.Arbitrary<unknown>, keys = key): fc.Arbitrary<unknown> {
  return fc.letrec<{ value: unknown }>((tie) => ({
    value: fc.oneof(
      { depthSize: "small", withCrossShrink: true },
      leaf,
      fc.array(tie("value"), { maxLength: 4 }),
      fc.dictionary(keys, tie("value"), { maxKeys: 4, noNullPrototype: true }),
    ),
  })).value;
}
