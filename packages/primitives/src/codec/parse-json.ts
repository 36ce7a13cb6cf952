/** The end of a key that has an escape. A false match only costs time. */
const escapedKey = /\\.[^"\\]*"\s*:/;

/**
 * `JSON.parse`, without a fault that it has in Node.js 24 and 26: it may return a key with an escape as a similar key of an
 * earlier object. Such keys are rare, so they are parsed on their own, as strings.
 *
 * @throws `SyntaxError`, or `RangeError` if a text with such keys is far too deep.
 */
export function parseJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (!text.includes("\\") || !escapedKey.test(text)) return value;
  // The text is valid, so this meets each string exactly once.
  const keys: string[] = [];
  const numbered = text.replace(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g, (all, string, colon) =>
    colon === undefined ? all : `"#${keys.push(JSON.parse(string)) - 1}":`,
  );
  return JSON.parse(numbered, (_, item: unknown) => {
    if (typeof item !== "object" || item === null || Array.isArray(item)) return item;
    const fields = Object.entries(item);
    return Object.fromEntries(fields.map(([name, field]) => [keys[Number(name.slice(1))], field]));
  });
}
