import fc from "fast-check";
import { expect, inject, test } from "vitest";
import { encodeHex, encodeUtf8 } from "../bytes.ts";
import {
  ByteReader,
  ByteWriter,
  type Layout,
  LayoutError,
  layout,
  writeBytes,
} from "../internal.ts";

const numRuns = inject("fuzzCases");
const order = layout.struct({
  id: layout.uint(),
  placedAt: layout.uint64,
  note: layout.optional(layout.text()),
  lines: layout.list(layout.tuple(layout.latin1(), layout.float), 20),
  payment: layout.variant("kind", { cash: {}, card: { token: layout.nullable(layout.bytes()) } }),
});

test("reads back what it has written, and refuses every shorter prefix", { tags: "slow" }, () => {
  const key = fc.uint8Array().map((bytes) => String.fromCharCode(...bytes));
  const orders = fc.record({
    id: fc.maxSafeNat(),
    placedAt: fc.maxSafeNat(),
    note: fc.option(fc.string({ unit: "binary" }), { nil: undefined }),
    lines: fc.array(fc.tuple(key, fc.double({ noNaN: true, noDefaultInfinity: true }))),
    payment: fc.oneof(
      fc.constant({ kind: "cash" } as const),
      fc.record({ kind: fc.constant("card" as const), token: fc.option(fc.uint8Array()) }),
    ),
  });
  const property = fc.property(orders, fc.nat(), (value, cut) => {
    const bytes = layout.encode(order, value);
    expect(layout.decode(order, bytes)).toEqual(value);
    expect(() => layout.decode(order, bytes.subarray(0, cut % bytes.length))).toThrow(LayoutError);
  });
  fc.assert(property, { numRuns });
});

test("writes integers in LEB128", () => {
  const hex = [0, 127, 128, 624_485, Number.MAX_SAFE_INTEGER].map((value) =>
    encodeHex(layout.encode(layout.uint(), value)),
  );
  expect(hex).toEqual(["00", "7f", "8001", "e58e26", "ffffffffffffff0f"]);
});

test.each<[string, Layout<unknown>, unknown, number[]]>([
  ["a number below its minimum", layout.uint(1, 9), 0, [0]],
  ["an unsafe integer", layout.uint(), 2 ** 53, [128, 128, 128, 128, 128, 128, 128, 16]],
  ["NaN", layout.float, Number.NaN, [0x7f, 0xf8, 0, 0, 0, 0, 0, 0]],
  ["a long text", layout.text(1), "ab", [2, 97, 98]],
  ["a lone surrogate", layout.text(), "\ud800", [3, 0xed, 0xa0, 0x80]],
  ["a long list", layout.list(layout.flag, 1), [true, true], [2, 1, 1]],
  ["an unknown choice", layout.oneOf(["tea"]), "milk", [1]],
])("neither writes nor reads %s", (_name, subject, value, bytes) => {
  expect(() => layout.encode(subject, value)).toThrow(LayoutError);
  expect(() => layout.decode(subject, Uint8Array.from(bytes))).toThrow(LayoutError);
});

test("reads nothing outside the range that it was given", () => {
  const bytes = new ByteWriter().u8(1).u48(0xfedc_ba98_7654).u8(2).finish();
  expect(encodeHex(bytes)).toBe("01fedcba98765402");
  const reader = new ByteReader(bytes, 1, 7);
  expect(reader.u48()).toBe(0xfedc_ba98_7654);
  expect(() => reader.u8()).toThrow(LayoutError);
});

test("names the field that is wrong", () => {
  const wrong = {
    id: 1,
    placedAt: 1,
    lines: [
      ["tea", 1],
      ["€", 2],
    ],
    payment: { kind: "cash" },
  } as const;
  expect(() => layout.encode(order, wrong)).toThrow(
    expect.objectContaining({ path: ["lines", 1, 0] }),
  );
});

test("reads a key that is longer than the arguments of a call may be", () => {
  const key = "abc".repeat(100_001);
  expect(layout.decode(layout.latin1(), layout.encode(layout.latin1(), key))).toBe(key);
});

test("writes text that outgrows the writer in the middle of a character", () => {
  const property = fc.property(fc.string({ unit: "binary" }), fc.nat(20), (text, room) => {
    expect(new ByteWriter(room).utf8(text).finish()).toEqual(encodeUtf8(text));
  });
  fc.assert(property, { numRuns });
});

test("lets one encoding start another", () => {
  const bytes = writeBytes((outer) =>
    outer
      .u8(1)
      .raw(writeBytes((inner) => inner.u8(2)))
      .u8(3),
  );
  expect([...bytes]).toEqual([1, 2, 3]);
});
