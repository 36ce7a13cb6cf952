import fc from "fast-check";
import { expect, it } from "vitest";
import { jsonCodec } from "./codec.ts";
import { superjsonCodec } from "./superjson.ts";

const text = fc.string({ unit: fc.constantFrom(...'a1.:#"\\\n'), maxLength: 3 });
const objectOf = (item: fc.Arbitrary<unknown>) =>
  fc.dictionary(text, item, { maxKeys: 3, noNullPrototype: true });

it.each([
  ["JSON", jsonCodec, text],
  ["superjson", superjsonCodec, fc.oneof(text, fc.date({ noInvalidDate: true }))],
])("%s keeps keys that need escapes, whatever was decoded before", (_, codec, leaf) => {
  const roundTrips = fc.property(
    objectOf(fc.oneof(leaf, fc.array(objectOf(leaf), { maxLength: 2 }))),
    (fields) => {
      const value = { id: 1, ...fields };
      expect(codec.decode(codec.encode(value))).toEqual({ ok: true, value });
    },
  );
  fc.assert(roundTrips, { numRuns: 1_000 });
});
