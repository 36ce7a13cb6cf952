import { expect, it } from "vitest";
import { isNearlyTheSame, looksTheSame } from "./value-tree.ts";

const [sum, third] = [0.1 + 0.2, 0.3];

it.each([
  ["fractions", sum, third],
  ["a whole number and a fraction", 1_000, 999.999_999_999_999_9],
  ["numbers that are too large to be exact", 2 ** 70, 2 ** 70 + 2 ** 18],
  ["nested fractions", { scores: [sum] }, { scores: [third] }],
  ["sets in another order", new Set([sum, 1]), new Set([1, third])],
  ["typed arrays", Float64Array.of(sum), Float64Array.of(third)],
])("%s are nearly the same if they differ only by rounding", (_, one, other) => {
  expect([isNearlyTheSame(one, other), looksTheSame(one, other)]).toEqual([true, false]);
});

it.each([
  [0.5, 0.5 + 1e-12],
  [1e15, 1e15 + 1],
  [0, 1e-300],
  [Number.POSITIVE_INFINITY, Number.MAX_VALUE],
  [Number.NaN, 0.5],
])("%d is not nearly the same as %d", (one, other) => {
  expect(isNearlyTheSame(one, other)).toBe(false);
});
