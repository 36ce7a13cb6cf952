import * as v from "valibot";
import { expect, it } from "vitest";
import { z } from "zod";
import type { Schema } from "./error.ts";
import { findFallbacks, restoreReplacedFields } from "./replaced-fields.ts";

const Status = z.enum(["open", "paid"]).catch("open");
const Card = z
  .object({ kind: z.literal("card"), last: z.string() })
  .catch({ kind: "card", last: "" });
const byHand = z.string().transform((status) => (status === "paid" ? status : "open"));
const onlyKnown = z.array(z.string()).transform((all) => all.filter((one) => one === "paid"));

/** What is stored after a writer has read `{ field, note }`, and has written `next` into the field, or left it alone. */
function write(field: Schema, stored: unknown, ...next: [] | [unknown]): unknown {
  const schema = z.object({ field: field as z.ZodType, note: z.string() });
  const before = { field: stored, note: "" };
  const after = {
    ...schema.parse(before),
    note: "called",
    ...(next.length > 0 && { field: next[0] }),
  };
  const result = restoreReplacedFields(schema, before, after);
  if (!result.ok) return { refused: result.error };
  expect(result.value).toMatchObject({ note: "called" });
  return (result.value as typeof before).field;
}

it.each<[string, Schema, unknown]>([
  ["a fallback", Status, "refunded"],
  ["a fallback of undefined", z.number().optional().catch(undefined), "12.50"],
  ["a fallback that is written by hand", byHand, "refunded"],
  ["a fallback for a whole object", Card, { kind: "voucher", code: "X" }],
  ["a fallback for a whole array", z.array(z.number()).catch([]), [1, "2"]],
  ["a fallback in an array", z.array(Status), ["paid", "refunded"]],
  ["a fallback in a Map", z.map(z.string(), Status), new Map([["a", "refunded"]])],
  ["a fallback in a Set", z.set(Status), new Set(["open", "refunded"])],
  ["a filter", onlyKnown, ["refunded", "paid"]],
  ["a conversion", z.string().trim(), " ann "],
])("a field that was left alone keeps its stored value under %s", (_, field, stored) => {
  expect(write(field, stored)).toEqual(stored);
});

it.each<[string, Schema, unknown, unknown, unknown]>([
  ["a changed value", Status, "refunded", "paid", "paid"],
  ["a removed object", z.object({ a: Status }).optional(), { a: "x" }, undefined, undefined],
  ["an emptied array", z.array(Status), ["refunded"], [], []],
  ["an appended item", z.array(Status), ["refunded"], ["open", "paid"], ["refunded", "paid"]],
  ["a converted item that has moved", z.array(z.string().trim()), [" a"], ["b", "a"], ["b", "a"]],
])("%s is written", (_, field, stored, next, expected) => {
  expect(write(field, stored, next)).toEqual(expected);
});

it.each<[string, Schema, unknown, unknown, string]>([
  ["an item that has moved", z.array(Status), ["refunded"], ["paid", "open"], "field[0]"],
  [
    "such an item of a fallback by hand",
    z.array(byHand),
    ["refunded"],
    ["paid", "open"],
    "field[0]",
  ],
  [
    "a part of an object's fallback",
    Card,
    { kind: "voucher" },
    { kind: "card", last: "1" },
    "field",
  ],
  ["an item in an array's fallback", z.array(z.number()).catch([]), ["1"], [2], "field"],
  ["an item in a filtered array", onlyKnown, ["refunded"], ["paid"], "field"],
])("%s is refused", (_, field, stored, next, path) => {
  expect(write(field, stored, next)).toEqual({ refused: [path] });
});

const orEuro = (code: string) => (code === "GBP" ? code : "EUR");

it.each<[string, z.ZodType, unknown, unknown]>([
  ["a check of the length", z.string().length(3).transform(orEuro), "USD", "GBP"],
  ["a list of all values", z.enum(["EUR", "GBP", "USD"]).transform(orEuro), "USD", "GBP"],
  ["a gap between known numbers", z.int().transform((n) => (n === 4 ? n : 0)), 3, 4],
  [
    "a check of an object",
    z
      .object({ id: z.int() })
      .nullable()
      .transform(() => null),
    { id: 1 },
    null,
  ],
])("a fallback that is written by hand is found behind %s", (_, item, stored, known) => {
  expect(findFallbacks(item, stored)).toEqual([""]);
  expect(write(z.array(item), [known, stored], [item.parse(stored)])).toEqual({
    refused: ["field[1]"],
  });
});

const Line = z.object({ version: z.literal(2), cents: z.int() });
const FormerLine = z.object({ version: z.literal(1), euros: z.int() });
const upgrade = ({ euros }: { euros: number }) => ({ version: 2, cents: 100 * euros });

it.each<[string, z.ZodType, unknown]>([
  ["trimming", z.string().trim(), "ann "],
  ["a date from a text", z.coerce.date(), "2026-01-01T00:00:00.000Z"],
  [
    "a default for null",
    z
      .int()
      .nullable()
      .transform((n) => n ?? 0),
    null,
  ],
  ["a list from a text", z.union([z.array(z.string()), z.string().transform((one) => [one])]), "a"],
  ["a new version", z.union([Line, FormerLine.transform(upgrade)]), { version: 1, euros: 9 }],
])("%s is a conversion, so an item with it can be removed", (_, item, stored) => {
  expect(findFallbacks(item, stored)).toEqual([]);
  const next = [item.parse(stored)];
  expect(write(z.array(item), [stored, stored], next)).toEqual(next);
});

it("a migration that only adds an optional field is written once that field is set", () => {
  const schema = z.union([
    z.object({ version: z.literal(2), tag: z.string().optional() }),
    z.object({ version: z.literal(1) }).transform(() => ({ version: 2 })),
  ]);
  const next = { version: 2, tag: "gift" };
  expect(write(schema, { version: 1 }, next)).toEqual(next);
});

it("a migration is written as a whole, and keeps a field with a fallback", () => {
  const Current = z.object({ version: z.literal(2), cents: z.int(), status: Status });
  const Former = z.object({ version: z.literal(1), euros: z.int(), status: Status });
  const schema = z.union([
    Current,
    Former.transform(({ euros, status }) => ({ version: 2, cents: 100 * euros, status })),
  ]);
  const stored = { version: 1, euros: 9, status: "refunded" };
  expect(findFallbacks(schema, stored)).toEqual(["status"]);
  expect(restoreReplacedFields(schema, stored, { version: 2, cents: 800, status: "open" })).toEqual(
    {
      ok: true,
      value: { version: 2, cents: 800, status: "refunded" },
    },
  );
});

it("a default is written, because it replaces nothing", () => {
  expect(write(z.string().default("EUR"), undefined)).toBe("EUR");
});

it("the whole value can have a fallback, with any library", () => {
  const schema = v.fallback(v.picklist(["open", "paid"]), "open");
  expect(findFallbacks(schema, "refunded")).toEqual([""]);
  expect(restoreReplacedFields(schema, "refunded", "open")).toEqual({
    ok: true,
    value: "refunded",
  });
});
