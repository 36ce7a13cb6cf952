import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { summarizeValue } from "./summarize-value.ts";

describe("an item as text", () => {
  it("is JSON", () => {
    fc.assert(
      fc.property(fc.jsonValue(), (item) => {
        expect(summarizeValue(item, 1e6)).toBe(JSON.stringify(item));
      }),
    );
  });

  it("describes what JSON cannot express", () => {
    const item = { big: 5n, map: new Map([["a", 1]]), set: new Set([2]), bytes: new Uint8Array(3) };
    expect(JSON.parse(summarizeValue(item, 1e6))).toEqual({
      big: "5n",
      map: { map: [["a", 1]] },
      set: { set: [2] },
      bytes: { bytes: 3 },
    });
    expect(summarizeValue([Int8Array.of(1), new ArrayBuffer(2)], 100)).toBe(
      '[{"bytes":1},{"bytes":2}]',
    );
    expect(summarizeValue(undefined, 100)).toBe("undefined");
  });

  it("is cut, and never throws", () => {
    expect(summarizeValue("x".repeat(1_000), 10)).toHaveLength(10);
    const itself: { self?: unknown } = {};
    itself.self = itself;
    expect(summarizeValue(itself, 100)).toBe("(cannot be displayed)");
    const ownField = Object.assign(new Error("again"), { self: {} });
    ownField.self = ownField;
    expect(summarizeValue({ ownField }, 100)).toBe(
      '{"ownField":{"self":"[omitted]","message":"Error: again"}}',
    );
  });

  it("shows an error within an object with its message, its fields and its cause", () => {
    const socket: { self?: unknown } = {};
    socket.self = socket;
    const cause = new Error("refused", { cause: socket });
    const failure = Object.assign(new TypeError("fetch failed", { cause }), { error: "E1" });
    expect(summarizeValue({ order: 7, failure }, 200)).toBe(
      '{"order":7,"failure":{"error":"E1","message":"TypeError: fetch failed, caused by Error: refused, caused by (object)"}}',
    );
    fc.assert(
      fc.property(fc.anything({ withBigInt: true, withDate: true, withMap: true }), (item) => {
        expect(summarizeValue(item, 64).length).toBeLessThanOrEqual(64);
      }),
    );
  });
});
