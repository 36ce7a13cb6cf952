// The joiners U+200C and U+200D are part of Persian words and of emoji, so they stay beside a visible character that is
// not ASCII. Anywhere else they would only make two names look the same.
const unprintable =
  /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}\p{Co}\p{Cn}](?<![^\p{ASCII}\p{C}\p{Z}]\p{Join_C}|\p{Join_C}(?=[^\p{ASCII}\p{C}\p{Z}]))/gu;
const whitespaceEscapes: Readonly<Record<string, string>> = {
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
};

/**
 * Makes text from a peer safe to display: the result is one line, without control or bidirectional
 * characters. Line breaks and tabs, which ordinary error messages have, become `\n`, `\r` and `\t`.
 */
export function sanitizeText(text: string): string {
  return text.replaceAll(unprintable, (letter) => whitespaceEscapes[letter] ?? "\u{FFFD}");
}

/**
 * Makes JSON safe to show without changing its value: characters that {@link sanitizeText} replaces
 * are escaped. Line breaks between its parts stay.
 */
export function sanitizeJson(json: string): string {
  return json.replaceAll(unprintable, (letter) => (letter === "\n" ? letter : escaped(letter)));
}

function escaped(letter: string): string {
  const units = Array.from({ length: letter.length }, (_, at) => letter.charCodeAt(at));
  return units.map((unit) => `\\u${unit.toString(16).padStart(4, "0")}`).join("");
}
