// answers.jsonl has items, and filters with the answers of a real MongoDB: one character for each item, "x" for a
// match. Values that JSON lacks are in MongoDB's Extended JSON. record.sh asks MongoDB again.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { encodeFilter, readFilter } from "../../src/items/filter.ts";

interface Row {
  readonly item?: object;
  readonly filter?: object;
  readonly matches?: string;
}

function fromExtendedJson(_: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if ("$date" in value) return new Date(String(value.$date));
  if ("$numberLong" in value) return BigInt(String(value.$numberLong));
  if ("$numberDouble" in value) return Number(value.$numberDouble);
  return value;
}

const lines = readFileSync(new URL("answers.jsonl", import.meta.url), "utf8")
  .trim()
  .split("\n");
const rows = lines.map((line) => ({ line, ...(JSON.parse(line, fromExtendedJson) as Row) }));

test("filters match the items that MongoDB finds with them", () => {
  const items = rows.flatMap(({ item }) => item ?? []);
  const queries = rows.filter(({ filter }) => filter !== undefined);
  const wrong = queries.flatMap(({ line, filter, matches }) => {
    const test = readFilter(encodeFilter(filter))?.matches;
    const ours = items.map((item) => (test?.(item) ? "x" : ".")).join("");
    return test !== undefined && ours === matches ? [] : { line, ours };
  });
  expect(wrong).toEqual([]);
  expect(queries.length).toBeGreaterThan(500);
});
