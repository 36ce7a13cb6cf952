import { clampedDate, durationMsMax, parseIsoTime, parseJson } from "@mosaik/primitives/internal";
import type { EntryEdit, EntryReport } from "@mosaik/store/internal";
import { CliError } from "../../errors.ts";
import type { Facts } from "../../output/printer.ts";
import { valueField } from "../../output/values.ts";

/**
 * An entry as JSON, as `export` prints it and `import` reads it. A key that JSON cannot represent, such as the bigint
 * `7n`, is in `keyText` instead of `key`.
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

/**
 * Parses a line of `export`. The entry keeps its expiry time, and the result is `undefined` if it
 * has expired by `now`.
 *
 * @throws `USAGE` if the line is malformed or its value is opaque.
 */
export function parseLine(line: string, number: number, now: number): EntryEdit | undefined {
  let facts: unknown;
  try {
    facts = parseJson(line);
  } catch (cause) {
    throw new CliError("USAGE", `line ${number} is not JSON`, { cause });
  }
  if (typeof facts !== "object" || facts === null || Array.isArray(facts))
    throw new CliError("USAGE", `line ${number} is not an object such as {"key":"a","value":1}`);
  const { key, keyText, value, shown, priority, expiresAt }: Facts = { ...facts };
  if (shown !== undefined)
    throw new CliError("USAGE", `the value in line ${number} was not exported completely`);
  const numberIn = (field: string, given: unknown): number => {
    if (typeof given === "number") return given;
    throw new CliError("USAGE", `${field} in line ${number} is not a number`);
  };
  const ttlMs = expiresAt === undefined ? undefined : parseExpiry(expiresAt, number) - now;
  if (ttlMs !== undefined && ttlMs <= 0) return undefined;
  if (ttlMs !== undefined && ttlMs > durationMsMax) {
    const message = `expiresAt in line ${number} is more than 30 years away; leave it out if the entry never expires`;
    throw new CliError("USAGE", message);
  }
  return {
    ...(key !== undefined && { key: JSON.stringify(key) }),
    ...(keyText !== undefined && { key: String(keyText) }),
    ...(value !== undefined && { value: JSON.stringify(value) }),
    ...(priority !== undefined && { priority: numberIn("priority", priority) }),
    ...(ttlMs !== undefined && { ttlMs }),
  };
}

function parseExpiry(given: unknown, line: number): number {
  const date = parseIsoTime(given);
  if (date !== undefined) return date.getTime();
  throw new CliError(
    "USAGE",
    `expiresAt in line ${line} is not a time such as "2030-01-31T12:00:00Z"`,
  );
}
