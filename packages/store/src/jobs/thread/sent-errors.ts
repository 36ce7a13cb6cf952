import { type ErrorCode, MosaikError, PermanentError, RetryLaterError } from "@mosaik/primitives";

/** What a handler has thrown, as its thread sends it. A structured clone would lose the name and the fields of an error. */
export type SentValue =
  | { readonly kind: "value"; readonly value: unknown }
  | {
      readonly kind: "error";
      /** The names of its class and of the classes above it, and then its own name. */
      readonly classes: readonly string[];
      readonly fields: readonly (readonly [string, SentValue])[];
      /** The `errors` of an `AggregateError`. */
      readonly members: readonly SentValue[];
    };

/** The classes that exist on both sides. Each function creates a blank error, whose fields are then replaced. */
const blanks = new Map<string, (members: unknown[]) => Error>([
  ["PermanentError", () => new PermanentError()],
  ["RetryLaterError", () => new RetryLaterError("", { delayMs: 0 })],
  ["MosaikError", () => new MosaikError<ErrorCode>("CLOSED", "")],
  ["AggregateError", (members) => new AggregateError(members)],
  ["TypeError", () => new TypeError()],
  ["RangeError", () => new RangeError()],
  ["SyntaxError", () => new SyntaxError()],
  ["ReferenceError", () => new ReferenceError()],
]);

/** Rebuilds what a handler has thrown. An error becomes an instance of its nearest class that is known here. */
export function restoreThrown(sent: SentValue): unknown {
  if (sent.kind === "value") return sent.value;
  const blank = sent.classes.map((name) => blanks.get(name)).find((found) => found !== undefined);
  const error = blank?.(sent.members.map(restoreThrown)) ?? new Error();
  for (const [key, field] of sent.fields) {
    const enumerable = !["name", "message", "stack", "cause"].includes(key);
    const value = restoreThrown(field);
    Object.defineProperty(error, key, { value, enumerable, writable: true, configurable: true });
  }
  return error;
}
