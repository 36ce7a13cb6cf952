import { expect, test } from "vitest";
import { type CollectionKey, encodeKey } from "../../engine/encoding/key-format.ts";
import { formatKey } from "../../engine/encoding/text.ts";
import { prefixesOfSearch } from "./key-search.ts";

const finds = (text: string, key: CollectionKey): boolean =>
  prefixesOfSearch(text).some((prefix) => encodeKey(key).startsWith(prefix));

const keys: CollectionKey[] = [7, "7a", "[x", "ann", "anna", "a, b", ["ann", 1], ["anna", 2], [7]];

test.each<[string, CollectionKey[]]>([
  [" ann ", ["ann", "anna", ["ann", 1], ["anna", 2]]],
  ['"anna', ["anna", ["anna", 2]]],
  ['"ann"', ["ann", ["ann", 1]]],
  ['"a,', ["a, b"]],
  [
    '["an',
    [
      ["ann", 1],
      ["anna", 2],
    ],
  ],
  ['["ann"', [["ann", 1]]],
  ['["ann", ', [["ann", 1]]],
  ['["ann",1]', [["ann", 1]]],
  ["[", ["[x", ["ann", 1], ["anna", 2], [7]]],
  ["7", [7, "7a", [7]]],
  ["bob", []],
  [" ", keys],
])("%j finds each of its keys once", (text, expected) => {
  const prefixes = prefixesOfSearch(text);
  const found = keys.flatMap((key) =>
    prefixes.filter((prefix) => encodeKey(key).startsWith(prefix)).map(() => key),
  );
  expect(found).toEqual(expected);
});

test.each(["C:\\dir", 'say "hi"', "a\n\u0001b", ["C:\\dir", 1]].map((key) => ({ key })))(
  "every start of $key as it is shown finds it",
  ({ key }) => {
    const shown = formatKey(key);
    const starts = Array.from(shown, (_, at) => shown.slice(0, at + 1));
    expect(starts.filter((text) => !finds(text, key))).toEqual([]);
  },
);

test("only a text in quotes has escapes", () => {
  const texts = ["C:\\d", "C:\\", "C:\\\\d", '"C:\\\\d', '"C:\\\\x', '"D:\\'];
  expect(texts.filter((text) => finds(text, "C:\\dir"))).toEqual(["C:\\d", "C:\\", '"C:\\\\d']);
});

test("digits that no number can hold still find the strings that begin with them", () => {
  expect(prefixesOfSearch("1234567890123456789")).toHaveLength(2);
});
