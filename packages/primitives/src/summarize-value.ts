import { isBinary } from "./codec/binary.ts";

/**
 * Formats any value as text for people: JSON in which values that JSON cannot express are described,
 * cut to `lengthMax` characters. Never throws.
 */
export function summarizeValue(value: unknown, lengthMax: number): string {
  try {
    return (JSON.stringify(value, describe) ?? String(value)).slice(0, lengthMax);
  } catch {
    return "(cannot be displayed)"; // a cycle, or a toJSON that throws
  }
}

function describe(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // `value` is the result of `toJSON`, which for a `Buffer` is a list of numbers.
  const original = this[key];
  if (isBinary(original)) return { bytes: original.byteLength };
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "symbol" || typeof value === "function") return `(${typeof value})`;
  if (value instanceof Map) return { map: [...value] };
  if (value instanceof Set) return { set: [...value] };
  // JSON leaves out the message and the cause of an error.
  if (value instanceof Error) return { error: String(value), ...value, cause: value.cause };
  return value;
}
