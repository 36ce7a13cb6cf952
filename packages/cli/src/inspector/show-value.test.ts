import { describe, expect, it } from "vitest";
import { showValue } from "./show-value.ts";

describe("a shown value", () => {
  it("tells dates, maps, sets, big integers and bytes from strings and arrays", () => {
    const order = {
      placed: new Date(0),
      total: 12n,
      items: new Map([["lamp", { count: 2 }]]),
      "gift tags": new Set(["a"]),
      seal: Uint8Array.of(1, 255),
      note: undefined,
    };
    expect(showValue(order, 1_000)).toEqual({
      isCut: false,
      text: `{
  placed: Date(1970-01-01T00:00:00.000Z),
  total: 12n,
  items: Map(1) { "lamp" => { count: 2 } },
  "gift tags": Set(1) { "a" },
  seal: Bytes(2) <01 ff>,
  note: undefined
}`,
    });
  });

  it("is cut at the limit, however often the value refers to the same part", () => {
    let bomb: unknown[] = [];
    for (let level = 0; level < 30; level++) bomb = [bomb, bomb, bomb];
    for (const value of [bomb, "😀".repeat(1_000), new Uint8Array(1_000)]) {
      const { text, isCut } = showValue(value, 100, "line");
      expect([text.length <= 100, text.isWellFormed(), isCut]).toEqual([true, true, true]);
    }
  });

  it("shows the bytes of every binary type", () => {
    const { buffer } = Uint8Array.of(1, 255);
    for (const value of [buffer, new DataView(buffer), new Int16Array(buffer)])
      expect(showValue(value, 100).text).toBe("Bytes(2) <01 ff>");
  });

  it("names a circle instead of following it", () => {
    const circle: unknown[] = [];
    circle.push(circle);
    expect(showValue(circle, 100).text).toBe("[[circular]]");
  });
});
