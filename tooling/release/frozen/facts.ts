import assert from "node:assert/strict";
import type { Part } from "./subject.ts";

/** What the writer has seen of one network. */
export interface NetworkFacts {
  /** The peer ids of the data nodes. */
  readonly peers: readonly string[];
  /** The facts of each subject, by its name. */
  readonly parts: Partial<Record<Part, Readonly<Record<string, unknown>>>>;
}

/** Formats facts as JSON, including the values that JSON does not have. */
export function formatFacts(facts: unknown): string {
  return JSON.stringify(facts, (_, value: unknown) => {
    if (value === undefined) return null;
    if (typeof value === "bigint") return `${value}n`;
    // The stored text of an error includes its stack, which JSON would leave out.
    if (isObject(value) && value["errorStack"] !== undefined)
      return { ...value, error: value["errorStack"] };
    const isList = value instanceof Map || value instanceof Set || value instanceof Uint8Array;
    return isList ? [...value] : value;
  });
}

/** Asserts that a value has everything that the writer has seen. Later releases may have added properties to it. */
export function assertAsWritten(value: unknown, written: unknown): void {
  assert.deepEqual(withoutAdditions(JSON.parse(formatFacts(value)), written), written);
}

function withoutAdditions(value: unknown, written: unknown): unknown {
  if (!isObject(value) || !isObject(written)) return value;
  if (Array.isArray(value)) return value.map((item, at) => withoutAdditions(item, written[at]));
  const keys = Object.keys(written);
  return Object.fromEntries(
    keys.map((key) => [key, withoutAdditions(value[key] ?? null, written[key])]),
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
