import {
  checkJsonNumbers,
  clampedDate,
  durationMsMax,
  parseIsoTime,
  parseJson,
} from "@mosaik/primitives/internal";
import { type EntryEdit, type EntryReport, isCollectionKey } from "@mosaik/store/internal";
import type { Facts } from "../../output/printer.ts";
import { valueField } from "../../output/values.ts";

/**
 * An entry as JSON, as `export` prints it and `import` reads it. A key that JSON cannot represent, such as the bigint
 * `7n`, is in `keyText` instead of `key`. An entry of a priority queue also has `priority`.
 */
export function factsOf({ key, value, priority, expiresAt }: EntryReport): Facts {
  return {
    ...(key !== undefined && keyFacts(key)),
    ...valueField("value", value),
    ...(priority !== undefined && { priority }),
    ...(expiresAt !== undefined && { expiresAt: clampedDate(expiresAt) }),
  };
}

function keyFacts(text: string): Facts {
  try {
    return { key: JSON.parse(text) };
  } catch {
    return { keyText: text };
  }
}

/** The fields that `export` prints, and those that `get --json` and `watch` add. */
const knownFields: ReadonlySet<string> = new Set([
  "v",
  "key",
  "keyText",
  "value",
  "shown",
  "priority",
  "expiresAt",
  "version",
  "change",
]);

/**
 * Parses a line of `export`. The entry keeps its expiry time, and the result is `undefined` if it
 * has expired by `now`.
 *
 * @throws `RangeError` if the line is malformed, has an unknown field, or its value is opaque.
 */
export function parseLine(line: string, now: number): EntryEdit | undefined {
  const facts = fieldsOf(line);
  const { value, shown, priority, expiresAt, change = "set" } = facts;
  if (shown !== undefined) throw new RangeError("the value was not exported completely");
  if (change !== "set") throw new RangeError('only the change "set" can be imported');
  if (priority !== undefined && typeof priority !== "number")
    throw new RangeError("priority is not a number");
  const key = keyOf(facts);
  const ttlMs = expiresAt === undefined ? undefined : parseExpiry(expiresAt) - now;
  if (ttlMs !== undefined && ttlMs <= 0) return undefined;
  if (ttlMs !== undefined && ttlMs > durationMsMax)
    throw new RangeError(
      "expiresAt is more than 30 years away; leave it out if the entry never expires",
    );
  return { key, value: value === undefined ? undefined : JSON.stringify(value), priority, ttlMs };
}

function fieldsOf(line: string): Facts {
  let facts: unknown;
  try {
    facts = parseJson(line);
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    throw new RangeError(`not JSON: ${cause.message.toWellFormed()}`, { cause });
  }
  checkJsonNumbers(line);
  if (typeof facts !== "object" || facts === null || Array.isArray(facts))
    throw new RangeError('not an object such as {"key":"a","value":1}');
  const unknown = Object.keys(facts).find((field) => !knownFields.has(field));
  if (unknown === undefined) return { ...facts };
  throw new RangeError(
    `the field ${JSON.stringify(unknown.slice(0, 64))} is unknown; an entry has key, value, priority and expiresAt`,
  );
}

/** The key of a line, as `parseKey` reads it. */
function keyOf({ key, keyText }: Facts): string | undefined {
  if (key !== undefined && keyText !== undefined)
    throw new RangeError("an entry has either key or keyText, not both");
  if (keyText !== undefined && typeof keyText !== "string")
    throw new RangeError('keyText is not a string such as "7n"');
  if (key === undefined) return keyText;
  if (isCollectionKey(key)) return JSON.stringify(key);
  throw new RangeError("the key is not a string, a number, a boolean or a list of these");
}

function parseExpiry(given: unknown): number {
  const date = parseIsoTime(given);
  if (date !== undefined) return date.getTime();
  throw new RangeError('expiresAt is not a time such as "2030-01-31T12:00:00Z"');
}
