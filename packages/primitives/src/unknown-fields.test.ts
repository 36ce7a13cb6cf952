import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it, vi } from "vitest";
import * as z from "zod";
import { type Schema, validate } from "./error.ts";
import { findUnknownFields, restoreUnknownFields } from "./unknown-fields.ts";
import { copyValue } from "./value-tree.ts";

function find(schema: Schema, stored: unknown, known?: Set<string>): string[] {
  const read = validate(schema, copyValue(stored));
  if (!read.ok) throw read.error;
  return findUnknownFields(schema, stored, read.value, known);
}

/** The value that is stored in the end, or the fields for which the write is refused. */
function restore(schema: Schema, stored: unknown, given: unknown): unknown {
  const next = copyValue(given);
  const restored = restoreUnknownFields(schema, copyValue(stored), next);
  return restored.ok ? next : { refused: restored.error };
}

const strip = { "+": "delete" } as const;
const libraries: Record<string, { order: Schema; renaming: Schema }> = {
  zod: {
    order: z.object({
      state: z.string().default("new"),
      address: z.object({ city: z.string() }).optional(),
      stock: z.record(z.string(), z.object({ count: z.number() })),
      payment: z.union([z.object({ card: z.string() }), z.object({ iban: z.string() })]),
      lines: z.array(z.object({ sku: z.string(), count: z.number().default(1) })),
    }),
    renaming: z
      .object({ is_paid: z.boolean().default(false), ship_to: z.object({ city: z.string() }) })
      .transform((row) => ({ isPaid: row.is_paid, shipTo: row.ship_to })),
  },
  valibot: {
    order: v.object({
      state: v.optional(v.string(), "new"),
      address: v.optional(v.object({ city: v.string() })),
      stock: v.record(v.string(), v.object({ count: v.number() })),
      payment: v.union([v.object({ card: v.string() }), v.object({ iban: v.string() })]),
      lines: v.array(v.object({ sku: v.string(), count: v.optional(v.number(), 1) })),
    }),
    renaming: v.pipe(
      v.object({
        is_paid: v.optional(v.boolean(), false),
        ship_to: v.object({ city: v.string() }),
      }),
      v.transform((row) => ({ isPaid: row.is_paid, shipTo: row.ship_to })),
    ),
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
    renaming: type({
      ...strip,
      is_paid: "boolean = false",
      ship_to: { ...strip, city: "string" },
    }).pipe((row) => ({ isPaid: row.is_paid, shipTo: row.ship_to })),
  },
};

describe.each(Object.entries(libraries))("with %s", (_, { order, renaming }) => {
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
  const lines = [{ ...nail, isGift: true }, pin];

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

  it("they are put back beside changed fields, and into an array that has only grown", () => {
    const nut = { sku: "nut", count: 2 };
    const changes = { state: "paid", address: { city: "Salem" }, lines: [nail, pin, nut] };
    expect(restore(order, stored, { ...read, ...changes })).toEqual({
      ...stored,
      state: "paid",
      address: { city: "Salem", zip: "02101" },
      lines: [...lines, nut],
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
    ["shortened", [pin]],
    ["edited", [{ ...nail, sku: "bolt" }, pin]],
  ])("they have no place in an array that was %s", (_, changed) => {
    expect(restore(order, stored, { ...read, lines: changed })).toEqual({
      refused: ["lines[0].isGift"],
    });
  });

  it("a field that a transform renames is known, even if it holds its default", () => {
    const row = { is_paid: false, ship_to: { city: "Boston" } };
    const newer = { ...row, currency: "USD", ship_to: { city: "Boston", zip: "02101" } };
    expect(find(renaming, row)).toEqual([]);
    expect(find(renaming, newer)).toEqual(["currency", "ship_to.zip"]);
    expect(restore(renaming, newer, { ...row, is_paid: true })).toEqual({
      ...newer,
      is_paid: true,
    });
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

it("a field that a migration has consumed is not put back, and one that it has moved is refused", () => {
  const Current = z.object({ address: z.object({ city: z.string() }) });
  const Former = z.object({ place: Current.shape.address });
  const schema = z.union([Current, Former.transform(({ place }) => ({ address: place }))]);
  const next = { address: { city: "Salem" } };
  expect(restore(schema, { place: { city: "Boston" }, vat: 7 }, next)).toEqual({ ...next, vat: 7 });
  expect(restore(schema, { place: { city: "Boston", zip: "02101" } }, next)).toEqual({
    refused: ["place.zip"],
  });
});

it("a field is not put into an alternative of a union to which its name means something", () => {
  const schema = z.discriminatedUnion("kind", [
    z.object({ kind: z.literal("card") }),
    z.object({ kind: z.literal("bank"), fee: z.number().optional() }),
  ]);
  const stored = { kind: "card", fee: 3 };
  expect(restore(schema, stored, { kind: "bank" })).toEqual({ refused: ["fee"] });
  expect(restore(schema, stored, { kind: "bank", fee: 1 })).toEqual({ kind: "bank", fee: 1 });
});

it("the values of a Map are treated like the items of an array", () => {
  const schema = z.map(z.string(), z.object({ count: z.number() }));
  const stored = new Map([["nail", { count: 1, shelf: 7 }]]);
  expect(restore(schema, stored, new Map([["nail", { count: 1 }]]))).toEqual(stored);
  expect(restore(schema, stored, new Map([["pin", { count: 1 }]]))).toHaveProperty("refused");
});

it("a schema that renames fields is examined once for each name, however long the array is", () => {
  const inner = z.array(z.object({ a_b: z.number() }).transform((row) => ({ aB: row.a_b })));
  const runs = vi.fn(inner["~standard"].validate);
  const schema: Schema = { "~standard": { version: 1, vendor: "test", validate: runs } };
  const rows = Array.from({ length: 1_000 }, (_, index) => ({ a_b: index }));
  const known = new Set<string>();
  expect([find(schema, rows, known), find(schema, rows, known)]).toEqual([[], []]);
  expect(runs).toHaveBeenCalledTimes(3); // two reads and one experiment
});
