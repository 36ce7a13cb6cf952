import { runInNewContext } from "node:vm";
import { type } from "arktype";
import fc from "fast-check";
import * as v from "valibot";
import { describe, expect, inject, it, vi } from "vitest";
import * as z from "zod";
import * as mini from "zod/mini";
import { z as z3 } from "zod/v3";
import { jsonCodec } from "../codec/codec.ts";
import { superjsonCodec } from "../codec/superjson.ts";
import { isMosaikError, type Schema } from "../error.ts";
import { onlyChecks } from "./checking-schema.ts";
import { encodeOutput, prepareValue } from "./prepare-value.ts";
import { readValue } from "./read-value.ts";
import { carrierKey, containedItems } from "./value-tree.ts";

/** A schema, and values that mostly fit it. */
type Kind = readonly [schema: z.ZodType, values: fc.Arbitrary<unknown>];

class Day extends Date {}
class Row {}
const ForeignDate: DateConstructor = runInNewContext("Date");
const ForeignMap: MapConstructor = runInNewContext("Map");
const sharedDefault = { tags: [["new"]] };

const text = fc.constantFrom("", "a", " a ", "0xab", "ab", "a@example.com", " https://a.example/ ");
const number = fc.constantFrom(0, -0, 1, 2.5, 1e21);
const date = fc
  .tuple(fc.constantFrom<new (ms: number) => Date>(Date, Date, Date, Day, ForeignDate), fc.nat())
  .map(([Type, ms]) => new Type(ms));
const bytes = fc.uint8Array({ minLength: 1, maxLength: 3 });
const point = fc.record({ x: number, y: number });
const nothing = fc.constant(undefined);
const Point = z.object({ x: z.number() });

const harmless: Record<string, Kind> = {
  "a string": [z.string().max(20), text],
  "an email address": [z.email(), text],
  "a custom format": [z.hex(), text],
  "a refined string": [z.string().refine((value) => value !== ""), text],
  "a template": [z.templateLiteral(["0x", z.string()]), text],
  "a number": [z.number().nonnegative(), number],
  "an integer": [z.int(), number],
  "a bigint": [z.bigint(), fc.bigInt()],
  "a union of scalars": [z.union([z.enum(["a", "ab"]), z.number()]), fc.oneof(text, number)],
  "a date": [z.date(), date],
  "a date with a bound": [z.date().min(new Date(5)), date],
  bytes: [z.instanceof(Uint8Array), bytes],
  "a Buffer": [z.instanceof(Buffer), bytes.map((value) => Buffer.from(value))],
};

const overlapping = [z.strictObject({ x: z.number() }).transform(() => ({})), Point] as const;
const harmful: Record<string, Kind> = {
  "a default": [z.object({ tags: z.array(z.array(z.string())) }).default(sharedDefault), nothing],
  "a fallback": [z.number().min(1).catch(0), number],
  "a transform": [z.number().transform((value) => value + 1), number],
  "a trimmed string": [z.string().trim(), text],
  "an overwrite": [z.string().overwrite((value) => `${value}!`), text],
  "a URL": [z.url(), text],
  "a coercion": [z.coerce.date(), number],
  "a check that writes": [z.number().check((payload) => void payload.value++), number],
  "a condition that writes": [
    z
      .number()
      .refine(() => true, { when: (payload) => Reflect.set(payload, "value", `${payload.value}`) }),
    number,
  ],
  "a transform under a symbol": [z.object({ [Symbol()]: z.unknown().transform(String) }), point],
  "a refined object": [Point.refine((value) => ++value.x), point],
  "a refined date": [z.date().refine((value) => value.setTime(+value + 1)), date],
  "refined bytes": [z.instanceof(Uint8Array).refine((value) => value.reverse()), bytes],
  "an unknown value": [z.unknown(), point],
  "a loose object": [z.looseObject({}), fc.record({ point })],
  "a loose record": [z.looseRecord(z.email(), z.number()), fc.record({ point })],
  "numeric keys": [z.record(z.number(), z.number()), fc.record({ "0.0000001": number })],
  "a frozen object": [Point.readonly(), point],
  "an instance": [z.instanceof(Row), nothing.map(() => new Row())],
  "a custom schema": [z.custom(() => true), point],
  "a union that converts": [z.union(overlapping), point],
  "a union that strips twice": [z.union([z.object({ y: z.string().optional() }), Point]), point],
};

const few = { maxLength: 3 };
const containers: ((one: Kind, other: Kind) => Kind)[] = [
  ([A, a], [B, b]) => [z.object({ a: A, b: B }), fc.record({ b, a, stripped: point })],
  ([A, a], [B, b]) => [z.strictObject({ a: A, b: B }), fc.record({ a, b })],
  ([A, a], [B, b]) => [z.object({ a: A }).catchall(B), fc.record({ a, b })],
  ([A, a]) => [z.object({ a: A }).partial(), fc.record({ a }, { requiredKeys: [] })],
  ([A, a]) => [z.object({ a: A.optional() }).required(), fc.record({ a })],
  ([A, a]) => [z.object({ a: A }), a.map((value) => Object.assign(new Row(), { a: value }))],
  ([A, a]) => [z.object({ a: A, b: A }), a.map((value) => Object.freeze({ a: value, b: value }))],
  ([A, a]) => [z.array(A).max(2), fc.array(a, few)],
  ([A, a], [B, b]) => [z.tuple([A], B), fc.tuple(a, b, b)],
  ([A, a]) => [A.nullish(), fc.oneof(a, fc.constantFrom(null, undefined))],
  ([A, a]) => [z.set(A), fc.array(a, few).map((items) => new Set(items))],
  ([A, a], [B, b]) => [z.map(A, B), fc.array(fc.tuple(a, b), few).map((all) => new Map(all))],
  ([A, a], [B, b]) => [z.map(A, B), fc.tuple(a, b).map((entry) => new ForeignMap([entry]))],
  ([A, a]) => [z.record(z.string(), A), fc.dictionary(text, a, { maxKeys: 2 })],
  ([A, a]) => [z.record(z.string(), A), a.map((value) => ({ a: value, [carrierKey]: {} }))],
  ([A, a], [B, b]) => [
    z.discriminatedUnion("is", [
      z.object({ is: z.literal("a"), a: A }),
      z.object({ is: z.literal("b"), b: B }),
    ]),
    fc.record({ is: fc.constantFrom("a", "b"), a, b }),
  ],
  ([A, a], [, b]) => [A, fc.oneof(a, b)],
  ([A, a]) => [z.compile(A), a],
];

function kinds(depth: number): fc.Arbitrary<Kind> {
  const leaf = fc.oneof(
    { weight: 5, arbitrary: fc.constantFrom(...Object.values(harmless)) },
    { weight: 1, arbitrary: fc.constantFrom(...Object.values(harmful)) },
  );
  if (depth === 0) return leaf;
  const inner = fc.oneof(leaf, kinds(depth - 1));
  return fc
    .tuple(fc.constantFrom(...containers), inner, inner)
    .map(([contain, one, other]) => contain(one, other));
}

/** A schema, and two equal values that share nothing. */
const samples = kinds(3).chain(([schema, values]) =>
  fc.clone(values, 2).map(([value, twin]) => ({ schema, value, twin })),
);
const leastRuns = Math.min(2_000, Math.ceil(inject("fuzzCases") / 2));
const runs = { numRuns: Math.max(leastRuns, fc.readConfigureGlobal().numRuns ?? 0) };

/** The same schema, with nothing to show that it comes from Zod. */
const guarded = (schema: Schema): Schema => ({ "~standard": schema["~standard"] });

function outcomeOf(run: () => unknown) {
  try {
    return { value: run() };
  } catch (error) {
    if (!isMosaikError(error)) throw error;
    return { error: [error.code, error.detail, error.message, error.data] };
  }
}

function objectsIn(value: unknown): object[] {
  if (typeof value !== "object" || value === null) return [];
  return [value, ...(containedItems(value) ?? Object.values(value)).flatMap(objectsIn)];
}

/** The positions of the objects in `output` through which a change of `other` would show. */
function sharedPositions(output: unknown, other: unknown): number[] {
  const others = new Set(objectsIn(other));
  return objectsIn(output).flatMap((object, at) => (others.has(object) ? [at] : []));
}

describe("a schema is known to only check", () => {
  it.each(Object.entries(harmless))("if it has %s", (_, [schema]) => {
    expect(onlyChecks(z.object({ rows: z.array(schema.optional()) }))).toBe(true);
  });

  it.each(Object.entries(harmful))("unless it has %s", (_, [schema]) => {
    expect(onlyChecks(z.object({ rows: z.array(schema.optional()) }))).toBe(false);
  });

  it("only if it comes from Zod 4", () => {
    const wrapped = Object.create(Point, { "~standard": { value: z.any()["~standard"] } });
    expect(onlyChecks(mini.object({ at: mini.date() }))).toBe(true);
    expect([z3.string(), v.string(), type("string"), wrapped].filter(onlyChecks)).toEqual([]);
  });

  it("unless it is recursive", () => {
    const tree = (): z.ZodType =>
      z.object({
        get left() {
          return tree().optional();
        },
        get right() {
          return tree().optional();
        },
      });
    expect(onlyChecks(tree())).toBe(false);
  });

  it("after one visit to each part, however often it uses that part", () => {
    let schema: z.ZodType = z.date();
    for (let level = 0; level < 30; level++) schema = z.tuple([schema, schema, schema]);
    expect(onlyChecks(schema)).toBe(true);
  });
});

it("a schema that only checks runs once, even if it strips a field", () => {
  const isName = vi.fn(() => true);
  const User = z.object({ name: z.string().refine(isName) });
  expect(prepareValue(User, superjsonCodec, { name: "ann", age: 3 })).toEqual({ name: "ann" });
  expect(isName).toHaveBeenCalledOnce();
});

it("a parser that returns its input does not get the caller's object sent", () => {
  const Visit = z.withParser(z.object({ at: z.date() }), (value) => value as { at: Date });
  const visit = Object.freeze({ at: new Date(0) });
  expect(sharedPositions(prepareValue(Visit, superjsonCodec, visit), visit)).toEqual([]);
});

describe("with and without the guards", () => {
  const codecs = fc.constantFrom(superjsonCodec, jsonCodec);
  const writers = Object.entries({ prepareValue, encodeOutput });

  it.each(writers)("%s gives the same values and errors", { tags: "slow" }, (_, write) => {
    let unguarded = 0;
    fc.assert(
      fc.property(samples, codecs, ({ schema, value, twin }, codec) => {
        const outcome = outcomeOf(() => write(schema, codec, value));
        expect(outcome).toStrictEqual(outcomeOf(() => write(guarded(schema), codec, twin)));
        expect(value).toStrictEqual(twin);
        if (onlyChecks(schema) && outcome.error === undefined) unguarded++;
      }),
      runs,
    );
    expect(unguarded).toBeGreaterThan(runs.numRuns / 5);
  });

  it("a writer can change its value afterwards as safely", { tags: "slow" }, () => {
    fc.assert(
      fc.property(samples, ({ schema, value, twin }) => {
        const sharedBy = (schema: Schema, input: unknown) =>
          sharedPositions(
            outcomeOf(() => prepareValue(schema, superjsonCodec, input)),
            input,
          );
        expect(sharedBy(guarded(schema), twin)).toEqual(
          expect.arrayContaining(sharedBy(schema, value)),
        );
      }),
      runs,
    );
  });

  it("a reader gets the same values and errors, and shares nothing with another reader", {
    tags: "slow",
  }, () => {
    const read = (schema: Schema, value: unknown) =>
      outcomeOf(() => {
        const decoded = superjsonCodec.decode(superjsonCodec.encode(value));
        const result = decoded.ok ? readValue(schema, decoded.value) : decoded;
        if (!result.ok) throw result.error;
        return result.value;
      });
    fc.assert(
      fc.property(samples, ({ schema, value }) => {
        const outcome = read(schema, value);
        expect(outcome).toStrictEqual(read(guarded(schema), value));
        expect(sharedPositions(outcome.value, read(schema, value).value)).toEqual([]);
      }),
      runs,
    );
  });
});
