import { superjsonCodec } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8, packedFormOf } from "@mosaik/primitives/internal";
import "@mosaik/primitives/system";
import fc from "fast-check";
import { describe, expect, inject, it } from "vitest";
import * as z from "zod";
import { received, samples, shown, shownResult } from "../packed-samples.ts";

const bytesMax = 4 * 1_024 * 1_024;
const byte = fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 2, 127, 128, 255));
const damage = fc.record({
  kind: fc.constantFrom("replace", "replace", "replace", "insert", "remove", "cut"),
  position: fc.nat(),
  bytes: fc.array(byte, { minLength: 1, maxLength: 4 }),
});

const word = (value: number) => [24, 16, 8, 0].map((shift) => (value >>> shift) & 255);

/** A packed value with these numbers, and with one segment of text if there is any. */
function message(numbers: readonly number[], text = ""): Uint8Array {
  const segment = text === "" ? [] : [...word(encodeUtf8(text).length), ...encodeUtf8(text)];
  return Uint8Array.from([1, ...word(numbers.length), ...numbers, ...segment]);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}

describe("the decoder of packed values", () => {
  it("refuses damaged bytes, or returns a value that superjson could have delivered", {
    tags: "slow",
  }, () => {
    const prototypeKeys = Reflect.ownKeys(Object.prototype);
    fc.assert(
      fc.property(
        samples,
        fc.array(damage, { minLength: 12, maxLength: 12 }),
        (sample, damages) => {
          const { schema, lax, values } = sample;
          const form = packedFormOf(schema);
          for (const value of values) {
            const packed = packedFormOf(lax)?.encodeBorrowed(value, bytesMax)?.slice();
            if (form === undefined || packed === undefined) continue;
            let bytes = packed;
            for (const { kind, position, bytes: others } of damages) {
              const at = position % (bytes.length + 1);
              const added = kind === "replace" || kind === "insert" ? others : [];
              const removed = { replace: others.length, insert: 0, remove: 1, cut: Infinity }[kind];
              const damaged = Uint8Array.from([...bytes].toSpliced(at, removed, ...added));
              // Without a matching length in the header, few changes of length would reach the parts.
              if (damaged.length >= 5 && position % 2 === 0) {
                const header = new DataView(damaged.buffer);
                const length = header.getUint32(1);
                if (at >= 5 && at <= 5 + length)
                  header.setUint32(1, length + damaged.length - bytes.length);
              }
              const decoded = form.decode(damaged);
              bytes = decoded.ok ? damaged : packed;
              if (!decoded.ok) expect(decoded.error.code).toBe("INVALID_VALUE");
              else {
                const again = received(schema, superjsonCodec.encode(decoded.value));
                expect(shownResult(again)).toBe(shown(decoded.value));
              }
            }
          }
        },
      ),
      { numRuns: Math.ceil(inject("fuzzCases") / 4), seed: inject("fuzzSeed") },
    );
    expect(Reflect.ownKeys(Object.prototype)).toEqual(prototypeKeys);
  });

  const accepts = (schema: z.ZodType, bytes: Uint8Array) => packedFormOf(schema)?.decode(bytes).ok;

  it.each([
    ["an array", z.array(z.null())],
    ["a set", z.set(z.null())],
    ["a map", z.map(z.null(), z.null())],
    ["a record", z.record(z.string(), z.null())],
    ["a string", z.string()],
  ])("refuses %s that claims more than its bytes hold", (_, schema) => {
    expect(accepts(schema, message([0]))).toBe(true);
    for (const count of [3, 2 ** 31, 2 ** 52])
      expect(accepts(schema, message([...varint(count), 0, 0]))).toBe(false);
  });

  it("refuses bytes that would become more objects than 4 MiB of superjson could", () => {
    const schema = z.array(z.object({ a: z.object({ b: z.object({ c: z.null() }) }) }));
    const items = (count: number) =>
      message([...varint(count), ...new Array<number>(count).fill(0)]);
    expect(accepts(schema, items(1_000))).toBe(true);
    expect(accepts(schema, items(100_000))).toBe(false);
  });

  describe("refuses an unknown part that would multiply as superjson", () => {
    const superjson = (text: string) => [0, ...word(text.length), ...encodeUtf8(text)];

    it.each(["-0", "1e999"])("by repeating its own key for each %s", (number) => {
      const json = (item: string) => `{"${"k".repeat(1_000)}":[${Array(300).fill(item)}]}`;
      for (const [item, isAccepted] of [
        ["0", true],
        [number, false],
      ] as const) {
        expect(accepts(z.unknown(), message(varint(json(item).length), json(item)))).toBe(
          isAccepted,
        );
        expect(accepts(z.unknown(), message(superjson(`{"json":${json(item)}}`)))).toBe(isAccepted);
      }
    });

    it("by repeating the key of a record around it", () => {
      const entry = (count: number) => {
        const text = decodeUtf8(superjsonCodec.encode(Array(count).fill(undefined)));
        return message([1, ...varint(128), ...superjson(text)], "\0".repeat(128));
      };
      const schema = z.record(z.string(), z.unknown());
      expect([1_000, 6_000].map((count) => accepts(schema, entry(count)))).toEqual([true, false]);
    });
  });

  it("refuses a short string that would keep a long text in memory", () => {
    const pair = (length: number) => message([2, 20, ...varint(length - 20)], "a".repeat(length));
    expect(accepts(z.array(z.string()), pair(1_024))).toBe(true);
    expect(accepts(z.array(z.string()), pair(1_025))).toBe(false);
  });

  it.each(["__proto__", "constructor", "prototype"])("refuses the key %s", (key) => {
    const schema = z.record(z.string(), z.null());
    expect(accepts(schema, message([1, 1, 0], "a"))).toBe(true);
    expect(accepts(schema, message([1, key.length, 0], key))).toBe(false);
    const json = (text: string) => message([text.length], text);
    expect(accepts(z.unknown(), json('{"a":1}'))).toBe(true);
    expect(accepts(z.unknown(), json(`{"${key}":1}`))).toBe(false);
  });
});
