import { expect, it } from "vitest";
import { hashResult } from "./result-hash.ts";

it("the order of keys and undefined fields count at no depth", () => {
  const nested = (value: object) => [
    value,
    { value },
    new Map([[value, new Set([value])]]),
    new Error("", { cause: value }),
  ];
  expect(hashResult(nested({ a: 1, b: 2 }))).toBe(hashResult(nested({ b: 2, c: undefined, a: 1 })));
});

it("every other difference counts", () => {
  const results = [
    [{}, { a: null }, { a: 1, b: 2 }, { a: 2, b: 1 }, { a: { b: 1 } }, { a: {}, b: 1 }],
    [[], [undefined], [1], ["1"], [1n], [1, 2], [2, 1], [[1], 2], [[1, 2]]],
    [new Set([1, 2]), new Set([2, 1]), new Map(), new Map([[1, 2]]), new Map([[1, undefined]])],
    [new Date(1), new Date(2), /a/, /a/g, new URL("http://a"), new URL("http://b")],
    [new Error("a"), new Error("b"), Uint8Array.of(1), Uint8Array.of(2), Int8Array.of(1)],
  ].flat();
  expect(new Set(results.map(hashResult)).size).toBe(results.length);
});
