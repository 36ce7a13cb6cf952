import fc from "fast-check";
import { expect, test } from "vitest";
import { encodeBorrowed, keepBorrowed } from "./borrowed.ts";
import { superjsonCodec } from "./superjson.ts";

function outcomeOf(encode: () => Uint8Array): unknown {
  try {
    return encode().join();
  } catch (error) {
    return String(error);
  }
}

test("borrowed bytes are those of the codec, also at the size where the buffer is too small", {
  tags: "slow",
}, () => {
  const examples = [21_839, 21_840, 21_841, 21_850].map((length): [unknown] => [
    "€".repeat(length),
  ]);
  fc.assert(
    fc.property(fc.anything({ withDate: true, stringUnit: "binary" }), (value) => {
      expect(outcomeOf(() => encodeBorrowed(superjsonCodec, value))).toBe(
        outcomeOf(() => superjsonCodec.encode(value)),
      );
    }),
    { examples },
  );
});

test("bytes that are kept survive the next call", () => {
  const kept = keepBorrowed(encodeBorrowed(superjsonCodec, "first"));
  encodeBorrowed(superjsonCodec, "other");
  expect(kept).toEqual(superjsonCodec.encode("first"));
});

test("a codec that wraps the default one is called", () => {
  const wrapped = { ...superjsonCodec, encode: () => Uint8Array.of(1) };
  expect(encodeBorrowed(wrapped, "secret")).toEqual(Uint8Array.of(1));
});
