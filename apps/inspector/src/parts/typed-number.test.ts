import { expect, it } from "vitest";
import { formatCount } from "./format.ts";
import { countProblem, parseCount, parseNumber } from "./typed-number.ts";

it.each([0, 999, 1_000, 12_345_678])("reads %d as the page prints it", (count) => {
  expect(parseCount(` ${formatCount(count)}\u00a0`)).toBe(count);
  expect(parseCount(String(count))).toBe(count);
});

it("reads signs and decimals, but not as a count", () => {
  expect(parseNumber("-1,200.5")).toBe(-1_200.5);
  expect(["-1", "1.000"].map(parseCount)).toEqual([undefined, undefined]);
});

it.each(["1,5", "0,500", "1,0000", "12 s", "0x10", "9007199254740993"])("refuses %s", (text) => {
  expect(parseNumber(text)).toBeUndefined();
  expect(countProblem(text)).toContain("whole number");
});

it("has no number and no problem for an empty field", () => {
  expect([parseCount(" "), countProblem(" ")]).toEqual([undefined, undefined]);
});
