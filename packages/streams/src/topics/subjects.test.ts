import { seededRandom } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { isPattern, isSubject, matches, PatternMap } from "./subjects.ts";

it.each(["a", "room.42", "zoë.🙂", "a/b:c", `${"a.".repeat(31)}a`])(
  "accepts the subject %s",
  (text) => {
    expect([isSubject(text), isPattern(text)]).toEqual([true, true]);
  },
);

it.each(["*", ">", "a.*.c", "*.>"])("accepts %s only as a pattern", (text) => {
  expect([isSubject(text), isPattern(text)]).toEqual([false, true]);
});

it("refuses empty tokens, whitespace, misplaced wildcards, half characters and excess", () => {
  const invalid = ["", ".", "a.", ".a", "a..b", "a b", "a\n", "a\0", "a*", ">.a", "a.b>", "\ud800"];
  invalid.push(`${"a.".repeat(32)}a`, "a".repeat(1_025));
  expect(invalid.filter((text) => isSubject(text) || isPattern(text))).toEqual([]);
});

it("lets * match exactly one token, and > at least one", () => {
  const subjects = ["a", "a.b", "a.b.c", "b.b"];
  const matching = (pattern: string) => subjects.filter((subject) => matches(pattern, subject));
  expect(matching("a.*")).toEqual(["a.b"]);
  expect(matching("a.>")).toEqual(["a.b", "a.b.c"]);
  expect(matching("*.b")).toEqual(["a.b", "b.b"]);
});

it("finds exactly the patterns that match, while patterns come and go", { tags: "slow" }, () => {
  const random = seededRandom(1);
  const textOf = (tokens: string): string[] =>
    Array.from({ length: randomInteger(random, 1, 3) }, () =>
      tokens.charAt(randomInteger(random, 0, tokens.length - 1)),
    );
  const map = new PatternMap<{ pattern: string }>();
  for (let step = 0; step < 2_000; step++) {
    const pattern = [...textOf("ab*"), ...(random.next() < 0.3 ? [">"] : [])].join(".");
    if (random.next() < 0.4) map.set(pattern, { pattern });
    else map.delete(pattern);
    const subject = textOf("abc").join(".");
    const found = map.match(subject).map((each) => each.pattern);
    expect(found.sort()).toEqual([...map.keys()].filter((each) => matches(each, subject)).sort());
  }
});
