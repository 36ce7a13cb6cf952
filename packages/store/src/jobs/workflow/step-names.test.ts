import fc from "fast-check";
import { expect, it } from "vitest";
import { readStepNames, StepNames } from "./step-names.ts";

it.each([
  ["remind:*", "remind:", true],
  ["remind:*", "remind:a\nb", true],
  ["*:book:*", "hotel:book:2", true],
  ["a*a", "a", false],
  ["a.c*", "abc", false],
  ["(a|b)+", "(a|b)+", true],
  ["remind:1", "remind:*", false],
  ["re*", "remind:*", true],
])("whether %j stands for %j is %s", (entry, name, expected) => {
  expect(new StepNames([entry]).has(name)).toBe(expected);
});

it("a * stands for any text, wherever it is", () => {
  const textOf = (...characters: string[]) =>
    fc.string({ unit: fc.constantFrom(...characters), maxLength: 7 });
  fc.assert(
    fc.property(textOf("a", "b", "*"), textOf("a", "b"), (entry, name) => {
      const expected = new RegExp(`^${entry.replaceAll("*", ".*")}$`).test(name);
      expect(new StepNames([entry]).has(name)).toBe(expected);
    }),
    { numRuns: 2_000 },
  );
});

it("an entry with many stars is matched without backtracking", () => {
  expect(new StepNames([`${"*a".repeat(90)}*b*`]).has("a".repeat(200))).toBe(false);
});

it("a worker keeps the names that it was started with", () => {
  const steps = ["charge"];
  const names = readStepNames(steps);
  steps.push("ship");
  expect(names && StepNames.decode(names.encoded)?.entries).toEqual(["charge"]);
});

it.each(["", "null", '{"json":[1]}'])("the bytes of %j are no list", (text) => {
  expect(StepNames.decode(new TextEncoder().encode(text))).toBeUndefined();
});
