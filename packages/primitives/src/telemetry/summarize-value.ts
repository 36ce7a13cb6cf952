import { isBinary } from "../codec/binary.ts";
import { isError } from "../handler-errors.ts";
import { redactError } from "./redact-error.ts";

/**
 * Formats any value as text for people: JSON in which values that JSON cannot express are described,
 * cut to `lengthMax` characters. The errors in it are redacted. Never throws.
 */
export function summarizeValue(value: unknown, lengthMax: number): string {
  function replace(this: Record<string, unknown>, key: string, part: unknown): unknown {
    return describe(this[key], part);
  }
  try {
    return (JSON.stringify(value, replace) ?? String(value)).slice(0, lengthMax);
  } catch {
    return "(cannot be displayed)"; // a cycle, or a toJSON that throws
  }
}

function describe(original: unknown, value: unknown): unknown {
  // `value` is the result of `toJSON`, which for a `Buffer` is a list of numbers.
  if (isBinary(original)) return { bytes: original.byteLength };
  if (isError(original)) return describeError(original);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "symbol" || typeof value === "function") return `(${typeof value})`;
  if (value instanceof Map) return { map: [...value] };
  if (value instanceof Set) return { set: [...value] };
  return isError(value) ? describeError(value) : value;
}

/** It ignores the error's `toJSON`, with which HTTP clients show the whole request. */
function describeError(error: Error): object {
  return { ...Object(redactError(error)), message: messagesOf(error) };
}

/** The most causes of an error that are shown. Causes can form a cycle. */
const causesMax = 8;

/** The message of an error with those of its causes, all of which JSON leaves out. */
function messagesOf(error: Error): string {
  const chain: unknown[] = [error];
  for (let { cause } = error; cause !== undefined && chain.length <= causesMax; ) {
    chain.push(cause instanceof Error || typeof cause !== "object" ? cause : "(object)");
    cause = cause instanceof Error ? cause.cause : undefined;
  }
  return chain.map(String).join(", caused by ");
}
