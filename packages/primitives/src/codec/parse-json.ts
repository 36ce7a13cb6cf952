/** The end of a key that has an escape. A false match only costs time. */
const escapedKey = /\\.[^"\\]*"\s*:/;

/**
 * `JSON.parse`, without a fault that it has in Node.js 24 and 26: it may return a key with an escape as a similar key of an
 * earlier object. Such keys are rare, so they are parsed on their own, as strings.
 *
 * @throws `SyntaxError`, or `RangeError` if a text with such keys is far too deep.
 */
export function parseJson<Value = unknown>(text: string): Value {
  const value: Value = JSON.parse(text);
  if (!text.includes("\\") || !escapedKey.test(text)) return value;
  const keys: string[] = [];
  return restoreKeys(JSON.parse(numberKeys(text, keys)), keys) as Value; // unchecked, as with `JSON.parse`
}

/** In valid JSON, replaces each key that has an escape or begins with `#` by `#` and its index in `keys`. */
function numberKeys(text: string, keys: string[]): string {
  const colon = /\s*:/y;
  let numbered = "";
  let copied = 0;
  for (let start = text.indexOf('"'); start >= 0; ) {
    let needsNumber = text[start + 1] === "#";
    let end = start + 1;
    for (; text[end] !== '"'; end++) {
      if (text[end] !== "\\") continue;
      needsNumber = true;
      end++;
    }
    colon.lastIndex = ++end;
    if (needsNumber && colon.test(text)) {
      numbered += `${text.slice(copied, start)}"#${keys.length}"`;
      keys.push(JSON.parse(text.slice(start, end)));
      copied = end;
    }
    start = text.indexOf('"', end);
  }
  return numbered + text.slice(copied);
}

function restoreKeys(value: unknown, keys: readonly string[]): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => restoreKeys(item, keys));
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [
      name.startsWith("#") ? keys[Number(name.slice(1))] : name,
      restoreKeys(field, keys),
    ]),
  );
}
