import fc from "fast-check";
import { expect, it } from "vitest";
import { parseTrustedPattern, pattern, subject, textOfSubjects } from "./subject-tags.ts";
import { matches } from "./subjects.ts";

const plain = ["a", "b", "7", "-", ":", "/", "#", "ë", "🙂"];
const special = [".", "*", ">", " ", "\n", "\0", "\u00a0", "\ud800"];
const characters = fc.array(fc.constantFrom(...plain, ...plain, ...special), { maxLength: 3 });

it("a value is inserted as it is if it is one token, and is refused otherwise", () => {
  fc.assert(
    fc.property(characters, (parts) => {
      const name = parts.join("");
      if (parts.length > 0 && parts.every((each) => plain.includes(each))) {
        expect(subject`user.${name}.mail`).toBe(`user.${name}.mail`);
        expect(textOfSubjects(pattern`user.${name}.>`)).toBe(`user.${name}.>`);
      } else {
        expect(() => subject`user.${name}.mail`).toThrow(/must be one token/);
        expect(() => pattern`user.${name}.>`).toThrow(/must be one token/);
      }
    }),
    { numRuns: 500 },
  );
});

it("the pattern of one user never matches the subject of another", () => {
  const names = fc.string({ unit: fc.constantFrom("a", "b", ".", "*", ">"), maxLength: 3 });
  fc.assert(
    fc.property(names, fc.constantFrom("a", "b", "aa", "ab"), (reader, owner) => {
      let text: string;
      try {
        text = textOfSubjects(pattern`user.${reader}.>`);
      } catch (error) {
        expect(error).toBeInstanceOf(RangeError);
        return;
      }
      expect(matches(text, subject`user.${owner}.a.mail`)).toBe(reader === owner);
    }),
    { numRuns: 500 },
  );
});

it("inserts integers, also as a part of a token", () => {
  expect(subject`room-${42}.${-1}.${2n ** 64n}`).toBe("room-42.-1.18446744073709551616");
});

it.each([1.5, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53])("refuses the number %d", (id) => {
  expect(() => subject`user.${id}`).toThrow(/safe integer/);
});

it.each([[undefined], [null], [true], [{}], [["ann"]], [pattern`*`]])(
  "refuses %j instead of converting it to text",
  (id) => {
    expect(() => subject`user.${id as never}`).toThrow(TypeError);
    expect(() => pattern`user.${id as never}.*`).toThrow(TypeError);
  },
);

it("refuses two values in one token, which other values could spell too", () => {
  expect(() => subject`chat.${"a-b"}-${"c"}`).toThrow(/put a dot between/);
  expect(() => pattern`chat.${"a"}${"b"}.*`).toThrow(/put a dot between/);
});

it.each([["user.*"], [["user.*"]], [{ raw: ["user.*"], 0: "user.*", length: 1 }], [undefined]])(
  "a tag that is called as a function with %j throws",
  (argument) => {
    expect(() => pattern(argument as never)).toThrow(/pattern is a template tag/);
    expect(() => subject(argument as never)).toThrow(/subject is a template tag/);
  },
);

it("checks the template itself", () => {
  expect(() => subject`room.*`).toThrow(/invalid subject/);
  expect(() => subject`room.${"a".repeat(1_024)}`).toThrow(/invalid subject/);
  expect(() => pattern`room.>.${1}`).toThrow(/invalid pattern/);
  expect(() => pattern`room.${1}.\u`).toThrow(/invalid escape/);
});

it("trusted text may have wildcards, and must be a pattern", () => {
  expect(textOfSubjects(parseTrustedPattern("*.1.>"))).toBe("*.1.>");
  expect(`${parseTrustedPattern("room.*")}`).toBe("room.*");
  expect(() => parseTrustedPattern("room*")).toThrow(/invalid pattern/);
  expect(() => parseTrustedPattern(undefined as never)).toThrow(TypeError);
});

it("parsed JSON cannot pass for a pattern", () => {
  const copy = JSON.parse(JSON.stringify(pattern`>`));
  for (const data of [copy, { "mosaik.pattern-text": ">" }, [">"], null])
    expect(() => textOfSubjects(data)).toThrow(TypeError);
});
