import { expect, it } from "vitest";
import { shortenerOf } from "./shorten-ids.ts";

const long = "0123456789".repeat(4);

it.each([
  ["end", (at: number) => `tenant:${long}:invoice:${at}`],
  ["start", (at: number) => `${at}:${long}${long}`],
  ["middle", (at: number) => `${long}:${at}:${long}`],
])("keeps ids apart that differ at their %s", (_, idOf) => {
  const ids = Array.from({ length: 15 }, (_, at) => idOf(at));
  const shown = ids.map(shortenerOf(ids, 40));
  expect(new Set(shown).size).toBe(15);
  expect(Math.max(...shown.map(({ length }) => length))).toBe(40);
});

it("cuts nothing if no cut keeps the ids apart", () => {
  const ids = ["a", "b"].flatMap((x) => ["a", "b"].map((y) => [long, x, long, y, long].join("")));
  expect(ids.map(shortenerOf(ids, 40))).toEqual(ids);
});
