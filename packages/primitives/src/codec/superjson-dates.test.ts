import fc from "fast-check";
import SuperJSON from "superjson";
import { expect, it } from "vitest";
import { datedValue } from "../../test/values.ts";
import { serializeDates } from "./superjson-dates.ts";

it("plain JSON with dates is written byte for byte as the library writes it", () => {
  fc.assert(
    fc.property(datedValue, (dated) => {
      const value = { "a.b\\": [dated, new Date(0)], 7: dated };
      const { json, meta } = SuperJSON.serialize(value);
      expect(JSON.stringify(serializeDates(value))).toBe(
        JSON.stringify({ json, values: meta?.values }),
      );
    }),
  );
});

it("a value with anything else is left to the library and its checks", () => {
  const at = new Date(0);
  for (const other of [
    undefined,
    1n,
    new Set(),
    new Date(Number.NaN),
    new Array(1),
    { prototype: at },
  ]) {
    expect(serializeDates({ at, other })).toBeUndefined();
  }
});
