import { jsonCodec, superjsonCodec } from "@mosaik/primitives";
import {
  checkJsonNumbers,
  encodeUtf8,
  isSameValue,
  parseJson,
  superjsonText,
} from "@mosaik/primitives/internal";
import { type CollectionKey, isCollectionKey } from "./key-format.ts";

/** Formats a key for people, as JSON. A bigint is written as in JavaScript, such as `7n`. */
export function formatKey(key: CollectionKey): string {
  if (typeof key === "bigint") return `${key}n`;
  if (typeof key === "object") return `[${key.map(formatKey).join(",")}]`;
  return Number.isFinite(key) || typeof key !== "number" ? JSON.stringify(key) : String(key);
}

/**
 * Parses a key as {@link formatKey} writes it. Any other text is taken as a string, so `ann` needs no quotes.
 *
 * @throws RangeError if the key has a number that parsing would change.
 */
export function parseKey(text: string): CollectionKey {
  const key = keyFromJson(text);
  return isCollectionKey(key) ? key : text;
}

/**
 * Formats a value for people, as JSON if possible and as superjson (`{"json":…,"meta":…}`) otherwise. Returns
 * `undefined` if superjson cannot represent it either.
 */
export function formatValue(value: unknown): string | undefined {
  try {
    const text = superjsonText(value);
    const isPlain = text.startsWith(head) && Object.keys(JSON.parse(text)).length === 1;
    return isPlain && !isEnvelope(value) ? text.slice(head.length, -1) : text;
  } catch {
    if (!isExactJson(value)) return undefined;
    return JSON.stringify(isEnvelope(value) ? { json: value } : value);
  }
}

/**
 * Parses a value from JSON or superjson.
 *
 * @throws SyntaxError if the text is neither, or could be both. RangeError if it has a number that parsing would change.
 */
export function parseValue(text: string): unknown {
  const value: unknown = parseJson(text);
  checkJsonNumbers(text);
  // Without `meta`, an envelope is only ever printed around a value that looks like one.
  const isWrapped = isEnvelope(value);
  if (isWrapped && !("meta" in value) && !isEnvelope(value.json))
    throw new SyntaxError("an object with only the field json could be plain JSON or superjson");
  const decoded = superjsonCodec.decode(encodeUtf8(isWrapped ? text : `${head}${text}}`));
  if (decoded.ok) return decoded.value;
  if (decoded.error.detail === "forbidden-key") {
    const { json, meta } = isWrapped ? value : { json: value, meta: undefined };
    if (meta === undefined && isExactJson(json)) return json;
  }
  throw new SyntaxError(decoded.error.message);
}

/** True if `jsonCodec` restores the value. It accepts some keys that superjson refuses, such as `constructor`. */
function isExactJson(value: unknown): boolean {
  try {
    const decoded = jsonCodec.decode(jsonCodec.encode(value));
    return decoded.ok && isSameValue(decoded.value, value);
  } catch {
    return false;
  }
}

/** The start of every value in superjson. */
const head = '{"json":';

/** True if a value looks like superjson: an object with `json`, and at most `meta` in addition. */
function isEnvelope(value: unknown): value is { json: unknown; meta?: unknown } {
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, "json")) return false;
  return Object.keys(value).every((name) => name === "json" || name === "meta");
}

function keyFromJson(text: string): CollectionKey | undefined {
  // No key is an object, and an object in the text would pass for one of the numbers that are wrapped below.
  if (text.replace(/"(?:[^"\\]|\\.)*"/g, "").includes("{")) return undefined;
  // Numbers without a JSON form are wrapped in an object.
  const marked = text.replace(/"(?:[^"\\]|\\.)*"|-?(?:\d+n|Infinity)/g, (part) =>
    part.startsWith('"') ? part : `{"number":"${part}"}`,
  );
  let key: CollectionKey | undefined;
  try {
    key = keyIn(JSON.parse(marked));
  } catch {
    return undefined;
  }
  if (key !== undefined) checkJsonNumbers(marked);
  return key;
}

function keyIn(value: unknown): CollectionKey | undefined {
  if (Array.isArray(value)) {
    const parts = value.map(keyIn);
    return parts.every((part) => part !== undefined) ? parts : undefined;
  }
  if (typeof value !== "object" || value === null)
    return isCollectionKey(value) ? value : undefined;
  const number = "number" in value ? String(value.number) : "";
  return number.endsWith("n") ? BigInt(number.slice(0, -1)) : Number(number);
}
