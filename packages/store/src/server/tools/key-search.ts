import {
  type CollectionKey,
  encodeKey,
  encodeKeyPrefix,
} from "../../engine/encoding/key-format.ts";
import { parseKey } from "../../engine/encoding/text.ts";
import type { Key } from "../../engine/table.ts";

/** The most tuples that a typed text may leave open. */
const openTuplesMax = 16;

/**
 * The prefixes of the stored keys that a typed text may mean, in their order and without overlaps. The text is the
 * start of a key as `formatKey` writes it, such as `"cust-1` or `["ann",`, or the start of a string without quotes. It
 * also finds the tuples whose first element begins like that. A number matches only as a whole.
 */
export function prefixesOfSearch(typed: string): Key[] {
  const text = typed.trim();
  if (text === "") return [""];
  const own = [encodeKeyPrefix(text), printedPrefix(text) ?? []].flat();
  const all = new Set([...own, ...own.map((prefix) => encodeKeyPrefix([]) + prefix)]);
  return [...all]
    .filter((prefix) => ![...all].some((other) => other !== prefix && prefix.startsWith(other)))
    .sort();
}

/** Takes off an escape that is still being typed, such as `\` or `\u00`. */
function withoutOpenEscape(text: string): string {
  return text.replace(/\\(?:u[\da-fA-F]{0,3})?$|(\\.)/g, "$1");
}

/** Closes what the text has left open, and takes the byte of each added quote and bracket off the encoded key again. */
function printedPrefix(text: string): Key | undefined {
  for (let tuples = 0; tuples <= openTuplesMax; tuples++) {
    for (const quote of ["", '"']) {
      const inner = tuples > 0 ? text.replace(/,$/, "") : text;
      const start = quote === "" ? inner : withoutOpenEscape(text);
      const closed = start + quote + "]".repeat(tuples);
      let key: CollectionKey;
      try {
        key = parseKey(closed);
      } catch {
        return undefined; // No key has such a number, but a string may begin with its digits.
      }
      if (key === closed) continue; // It was not understood, and was taken as a string.
      const encoded = encodeKey(key);
      return encoded.slice(0, encoded.length - quote.length - tuples);
    }
  }
  return undefined;
}
