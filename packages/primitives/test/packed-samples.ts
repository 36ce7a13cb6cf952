// Draws Zod schemas and values for the tests of the packed form, and sends values as superjson for comparison.

import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { type MosaikError, type Result, type Schema, superjsonCodec } from "@mosaik/primitives";
import { prepareValue, readValue } from "@mosaik/primitives/internal";
import fc from "fast-check";
import * as z from "zod";
import * as mini from "zod/mini";

/** A schema, values that mostly fit it, and the same schema with fewer checks. */
type Kind = readonly [schema: z.ZodType, values: fc.Arbitrary<unknown>, lax?: z.ZodType];

class Day extends Date {}
class Row {}
const ForeignDate: DateConstructor = runInNewContext("Date");
const oddText = fc.constantFrom(
  "",
  "\ufeffa",
  "\ud83d",
  "\ude00",
  "😀",
  '"\\\n\0',
  "é".repeat(700),
  "a@example.com",
);
const text = fc.oneof(fc.string({ unit: "binary" }), fc.string({ size: "large" }), oddText);
const number = fc.oneof(
  fc.double(),
  fc.integer(),
  fc.constantFrom(0, -0, 127, 128, 2 ** 21 - 1, 2 ** 21),
);
const bigint = fc.oneof(
  fc.bigInt(),
  fc.constantFrom(0n, 2n ** 63n, 2n ** 63n - 1n, -(2n ** 63n), 10n ** 16_384n),
);
const date = fc.oneof(
  { weight: 8, arbitrary: fc.date() },
  fc.nat().map((ms) => new Day(ms)),
  fc.nat().map((ms) => new ForeignDate(ms)),
);
const bytes = fc.uint8Array({ maxLength: 70 });
const wrong = fc.oneof(
  text,
  number,
  bigint,
  date,
  fc.constantFrom(undefined, null, true, [], {}, Symbol(), new Error("x"), () => 1),
);
const key = fc.oneof(
  fc.string(),
  fc.constantFrom("7", "0", "a.b", '"', "toJSON", "valueOf", "constructor", "__proto__", "\u2028"),
);

const url = fc.constantFrom(
  "https://a.example/",
  "https://A.example",
  " https://a.example/x ",
  "a",
  "",
);
const orMissing = (values: fc.Arbitrary<unknown>) => fc.option(values, { nil: undefined, freq: 2 });
const nested = (depth: number): unknown => (depth === 0 ? 1n : [nested(depth - 1)]);
const anyValue = fc.oneof(
  fc.jsonValue({ maxDepth: 2 }),
  fc.anything({
    maxDepth: 2,
    maxKeys: 3,
    key,
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
    withNullPrototype: true,
    withSparseArray: true,
  }),
  fc.integer({ min: 50, max: 66 }).map(nested),
  wrong,
);

const leaves: Kind[] = [
  [z.string(), text],
  [z.string().max(20), text, z.string()],
  [z.email(), oddText, z.string()],
  [z.string().refine((value) => value.length % 5 !== 1), text],
  [z.templateLiteral(["0x", z.string()]), text.map((value) => `0x${value}`)],
  [z.number(), number],
  [z.int(), number, z.number()],
  [z.number().nonnegative(), number, z.number()],
  [z.boolean(), fc.boolean()],
  [z.null(), fc.constant(null)],
  [z.bigint(), bigint],
  [z.uint64(), bigint, z.bigint()],
  [z.enum(["a", "b"]), fc.constantFrom("a", "b", "c")],
  [z.literal([0, 1n, true, null, "0"]), fc.constantFrom(0, -0, 1n, true, null, "0")],
  [
    z.union([z.enum(["a"]), z.number(), z.bigint(), z.string().min(3)]),
    fc.oneof(text, number, bigint),
  ],
  [z.date(), date],
  [z.date().min(new Date(5)), date, z.date()],
  [
    z.instanceof(Uint8Array),
    fc.oneof(
      bytes,
      bytes.map((value) => Buffer.from(value)),
    ),
  ],
  [z.instanceof(Float32Array), fc.float32Array({ maxLength: 3 })],
  [mini.number() as never, number],
  [z.url(), url, z.string()],
  [z.url({ normalize: true }), url, z.string()],
  [z.union([z.url(), z.literal("")]), url],
  [z.unknown(), anyValue],
  [z.any(), anyValue],
  [z.string().default("none"), orMissing(text)],
  [z.string().min(5).default("bad"), orMissing(text), z.string().default("bad")],
  [z.number().optional().default(-0), orMissing(number)],
  [z.date().default(() => new Date(7)), orMissing(date)],
  [z.array(z.bigint()).default([1n]), orMissing(fc.array(bigint, { maxLength: 2 }))],
  [
    z.object({ a: z.null() }).default({ a: null, b: 1 } as never),
    orMissing(fc.constant({ a: null })),
  ],
];

const few = { maxLength: 3 };
const containers: ((one: Kind, other: Kind, name: string, isLax: boolean) => Kind)[] = [
  ([A, a], [B, b]) => [z.object({ a: A, b: B }), fc.record({ b, a, stripped: wrong })],
  ([A, a], [B, b], name) => [
    z.object({ z: A, [name]: B }),
    fc.tuple(a, b).map(([z, b]) => ({ z, [name]: b })),
  ],
  ([A, a], [B, b]) => [
    z.strictObject({ a: A, b: B }),
    fc.record({ a, b, c: a }, { requiredKeys: ["a", "b"] }),
  ],
  ([A, a], [B, b]) => [
    z.object({ a: A, b: B }).partial(),
    fc.record({ a: fc.option(a, { nil: undefined }), b }, { requiredKeys: [] }),
  ],
  ([A, a], [B, b]) => [z.object({ a: A, b: B }), fc.record({ a, b }, { requiredKeys: ["b"] })],
  ([A, a]) => [z.object({ a: z.optional(A) }).required(), fc.record({ a }, { requiredKeys: [] })],
  ([A, a]) => [z.object({ a: A }), a.map((value) => Object.assign(new Row(), { a: value }))],
  ([A, a]) => [z.object({ a: z.optional(A) }), a.map((value) => Object.create({ a: value }))],
  ([A, a]) => [z.object({ a: A, b: A }), a.map((value) => Object.freeze({ a: value, b: value }))],
  ([A, a]) => [z.array(A), fc.array(a, few)],
  ([A, a]) => [z.array(z.optional(A)), fc.sparseArray(a, few)],
  ([A, a], _, __, isLax) => [isLax ? z.array(A) : z.array(A).min(1).max(2), fc.array(a, few)],
  ([A, a], _, __, isLax) => [
    isLax ? z.set(A) : z.set(A).size(2),
    fc.array(a, few).map((items) => new Set(items)),
  ],
  ([A, a]) => [
    z.object({ a: z.optional(A) }),
    a.map((value) => Object.defineProperty({}, "a", { value })),
  ],
  ([A, a]) => [
    z.record(z.string(), A),
    a.map((value) => Object.defineProperty({}, "a", { value })),
  ],
  ([A, a], _, __, isLax) => [
    z.record(isLax ? z.string() : z.string().min(2), A),
    fc.dictionary(key, a, { maxKeys: 2 }),
  ],
  ([A, a], [B, b]) => [z.tuple([A, z.optional(B)]), fc.tuple(a, orMissing(b))],
  ([A, a], [B, b]) => [z.tuple([A, B]), fc.oneof(fc.tuple(a, b), fc.tuple(a))],
  ([A, a]) => [z.nullish(A), fc.oneof(a, fc.constantFrom(null, undefined))],
  ([A, a]) => [z.nullable(z.optional(A)), fc.oneof(a, fc.constantFrom(null, undefined))],
  // The oldest Zod 4 has neither `exactOptional` nor `compile`.
  ([A, a]) => [z.exactOptional?.(A) ?? A, fc.option(a, { nil: undefined })],
  ([A, a]) => [z.set(A), fc.array(a, few).map((items) => new Set(items))],
  ([A, a], [B, b]) => [z.map(A, B), fc.array(fc.tuple(a, b), few).map((all) => new Map(all))],
  ([A, a]) => [z.record(z.string(), A), fc.dictionary(key, a, { maxKeys: 3 })],
  ([A, a]) => [z.record(z.enum(["a", "b"]), A), fc.record({ b: a, a }, { requiredKeys: ["b"] })],
  ([A, a], [B, b]) => [
    z.discriminatedUnion("is", [
      z.object({ is: z.literal("a"), a: A }),
      z.object({ b: B, is: z.enum(["b", "c"]) }),
    ]),
    fc.record({ is: fc.constantFrom("a", "b", "c", "d"), a, b }),
  ],
  ([A, a]) => [A, fc.oneof({ weight: 3, arbitrary: a }, wrong)],
  ([A, a]) => [z.compile?.(A) ?? A, a],
];

const laxOf = ([schema, values, lax]: Kind): Kind => [lax ?? schema, values];

function kinds(depth: number): fc.Arbitrary<Kind> {
  const leaf = fc.constantFrom(...leaves);
  if (depth === 0) return leaf;
  const inner = fc.oneof(leaf, kinds(depth - 1));
  return fc
    .tuple(fc.constantFrom(...containers), inner, inner, key)
    .map(([contain, one, other, name]) => {
      const [schema, values] = contain(one, other, name, false);
      return [schema, values, contain(laxOf(one), laxOf(other), name, true)[0]];
    });
}

/** Schemas, each with several values and with a version of itself that has fewer checks. */
export const samples: fc.Arbitrary<{ schema: Schema; lax: Schema; values: unknown[] }> = fc
  .integer({ min: 1, max: 3 })
  .chain(kinds)
  .chain(([schema, values, lax = schema]) =>
    fc.array(values, { minLength: 4, maxLength: 4 }).map((all) => ({ schema, lax, values: all })),
  );

/** Shows types, the order of keys, `-0`, holes and missing fields. */
export function shown(value: unknown): string {
  return inspect(value, {
    depth: null,
    showHidden: true,
    maxArrayLength: null,
    maxStringLength: null,
  });
}

/** Shows a value, or all that an application can learn from an error. */
export function shownResult(result: Result<unknown, MosaikError>): string {
  if (result.ok) return shown(result.value);
  const { code, detail, message, data } = result.error;
  return shown({ code, detail, message, data });
}

/** What a writer sends as superjson. It throws if the writer refuses the value. */
export function sent(schema: Schema, input: unknown): Uint8Array {
  return superjsonCodec.encode(prepareValue(schema, superjsonCodec, input));
}

/** What a reader makes of superjson. */
export function received(schema: Schema, bytes: Uint8Array): Result<unknown, MosaikError> {
  const decoded = superjsonCodec.decode(bytes);
  return decoded.ok ? readValue(schema, decoded.value) : decoded;
}
