import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import * as z from "zod";
import { type Schema, validate } from "../error.ts";
import { attachFields, restoreFields, traceInput } from "./carried-fields.ts";
import { findUnknownFields, type Reading } from "./unknown-fields.ts";
import { copyValue } from "./value-tree.ts";

function readingOf(schema: Schema, stored: unknown, converted: string[] = []): Reading {
  const read = validate(schema, copyValue(stored));
  if (!read.ok) throw read.error;
  return { stored, read: read.value, converted };
}

function find(schema: Schema, stored: unknown, converted?: string[]): string[] {
  return findUnknownFields(readingOf(schema, stored, converted)).map(({ path }) => path);
}

/** The value that is stored in place of another, or the fields for which the write is refused. */
function restore(schema: Schema, stored: unknown, next: unknown): unknown {
  const destination = {
    collection: "orders",
    converted: [],
    replaced: readingOf(schema, stored),
    originOf: () => undefined,
  };
  const restored = restoreFields(copyValue(next), traceInput(next, next), destination);
  return restored.ok ? restored.value : { refused: restored.error };
}

function carrying<Value>(schema: Schema<Value>, stored: unknown): Value {
  const reading = readingOf(schema, stored);
  attachFields(reading.read, reading, "orders");
  return reading.read as Value;
}

const strip = { "+": "delete" } as const;
const libraries: Record<string, { order: Schema }> = {
  zod: {
    order: z.object({
      state: z.string().default("new"),
      address: z.object({ city: z.string() }).optional(),
      stock: z.record(z.string(), z.object({ count: z.number() })),
      payment: z.union([z.object({ card: z.string() }), z.object({ iban: z.string() })]),
      lines: z.array(z.object({ sku: z.string(), count: z.number().default(1) })),
    }),
  },
  valibot: {
    order: v.object({
      state: v.optional(v.string(), "new"),
      address: v.optional(v.object({ city: v.string() })),
      stock: v.record(v.string(), v.object({ count: v.number() })),
      payment: v.union([v.object({ card: v.string() }), v.object({ iban: v.string() })]),
      lines: v.array(v.object({ sku: v.string(), count: v.optional(v.number(), 1) })),
    }),
  },
  arktype: {
    order: type({
      ...strip,
      state: "string = 'new'",
      "address?": { ...strip, city: "string" },
      stock: { "[string]": { ...strip, count: "number" } },
      payment: type({ ...strip, card: "string", "iban?": "undefined" }).or({
        ...strip,
        iban: "string",
        "card?": "undefined",
      }),
      lines: type({ ...strip, sku: "string", count: "number = 1" }).array(),
    }),
  },
};

describe.each(Object.entries(libraries))("with %s", (_, { order }) => {
  const stored = {
    currency: "USD",
    address: { city: "Boston", zip: "02101" },
    stock: { nail: { count: 1, shelf: 7 } },
    payment: { card: "visa", network: { id: 4 } },
    lines: [{ sku: "nail", isGift: true }, { sku: "pin" }],
  };
  const read = {
    state: "new",
    address: { city: "Boston" },
    stock: { nail: { count: 1 } },
    payment: { card: "visa" },
    lines: [
      { sku: "nail", count: 1 },
      { sku: "pin", count: 1 },
    ],
  };
  const [nail, pin] = read.lines;

  it("unknown fields are found in objects, records, unions and arrays", () => {
    expect(find(order, read)).toEqual([]);
    expect(find(order, stored)).toEqual([
      "currency",
      "address.zip",
      "stock.nail.shelf",
      "payment.network",
      "lines[0].isGift",
    ]);
  });

  it("they are put back beside changed fields, and into the items that carry them", () => {
    const { lines } = carrying(order, stored) as typeof read;
    const nut = { sku: "nut", count: 2 };
    const changes = { state: "paid", address: { city: "Salem" }, lines: [...lines, nut] };
    expect(restore(order, stored, { ...read, ...changes })).toEqual({
      ...stored,
      state: "paid",
      address: { city: "Salem", zip: "02101" },
      lines: [{ ...nail, isGift: true }, pin, nut],
    });
  });

  it("they go with an object or with all the items that the writer has removed", () => {
    const next = { state: "new", stock: {}, payment: read.payment, lines: [] };
    expect(restore(order, stored, next)).toEqual({
      ...next,
      currency: "USD",
      payment: stored.payment,
    });
  });

  it.each([
    ["reordered", [pin, nail]],
    ["edited", [{ ...nail, sku: "bolt" }, pin]],
  ])("rebuilt items are refused in an array that was %s", (_, lines) => {
    expect(restore(order, stored, { ...read, lines })).toEqual({ refused: ["lines[0].isGift"] });
  });
});

it("a schema that passes undeclared fields on has no unknown fields", () => {
  const loose = [type({ cents: "number" }), z.looseObject({}), v.looseObject({})];
  for (const schema of loose) expect(find(schema, { cents: 1, currency: "USD" })).toEqual([]);
});

it("a generated default does not hide an unknown field", () => {
  let last = 0;
  const schema = z.object({ id: z.number().default(() => ++last) });
  expect(restore(schema, { currency: "USD" }, { id: 9 })).toEqual({ id: 9, currency: "USD" });
});

it("the values of a Map are treated like the items of an array", () => {
  const schema = z.map(z.string(), z.object({ count: z.number() }));
  const stored = new Map([["nail", { count: 1, shelf: 7 }]]);
  expect(restore(schema, stored, carrying(schema, stored))).toEqual(stored);
  expect(restore(schema, stored, new Map([["pin", { count: 1 }]]))).toEqual({
    refused: ["[0][1].shelf"],
  });
});

const Status = z.enum(["open", "paid"]).catch("open");
const Card = z
  .object({ kind: z.literal("card"), last: z.string() })
  .catch({ kind: "card", last: "" });
const Tags = z.array(z.enum(["a", "b"]));

describe.each<[string, z.ZodType, stored: unknown, changed: unknown, path: string]>([
  ["a fallback", Status, "refunded", "paid", "field"],
  ["a fallback for a number", z.number().catch(0), "12 kg", 1, "field"],
  ["a fallback of undefined", Tags.optional().catch(undefined), ["new"], ["b"], "field"],
  ["a fallback that depends on its input", z.number().transform((n) => n % 10), 57, 8, "field"],
  ["a fallback for a whole object", Card.optional(), { kind: "voucher" }, undefined, "field.kind"],
  ["a fallback for a whole array", Tags.catch([]), ["a", "new"], ["b"], "field"],
  ["a fallback in an array", z.array(Status), ["refunded"], ["paid", "open"], "field[0]"],
  ["a fallback in an array that is emptied", z.array(Status), ["refunded"], [], "field[0]"],
  ["a fallback in a Map", z.map(z.int(), Status), new Map([[1, "x"]]), new Map(), "field[0][1]"],
  ["a fallback in a Set", z.set(Status), new Set(["open", "x"]), new Set(["paid"]), "field"],
  ["a conversion", z.string().trim(), " ann ", "bob", "field"],
])("a field that is read with %s", (_, field, stored, changed, path) => {
  const schema = z.object({ field, note: z.string() });
  const before = { field: stored, note: "" };

  it("forbids a write even if it is left as it was read", () => {
    const next = { ...schema.parse(before), note: "called" };
    expect(restore(schema, before, next)).toEqual({ refused: [path] });
  });

  it("cannot be changed, unless it is converted on purpose", () => {
    expect(restore(schema, before, { field: changed, note: "" })).toEqual({ refused: [path] });
    expect(find(schema, before, ["field"])).toEqual([]);
  });
});

it("the path of a converted field stands for every index", () => {
  const stored = { lines: [{ euros: 1 }, { euros: 2, isGift: true }] };
  const schema = z.object({ lines: z.array(z.object({})) });
  expect(find(schema, stored, ["lines[].euros"])).toEqual(["lines[1].isGift"]);
});
