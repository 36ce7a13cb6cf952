import { decodeUtf8, encodeUtf8, summarizeValue } from "@mosaik/primitives/internal";
import { storedErrorLimits } from "../config.ts";
import { isError } from "../failure.ts";

/** An error as plain data. */
interface StoredError {
  readonly name: string;
  readonly message: string;
  readonly stack?: string;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly cause?: StoredError;
  readonly errors?: readonly StoredError[];
}

/** Encodes whatever a step has thrown: its name, message, stack and causes, and its fields that are plain data. */
export function encodeStepError(thrown: unknown): Uint8Array {
  return encodeUtf8(JSON.stringify(toData(thrown, { errors: storedErrorLimits.errors })));
}

/** Makes an `Error` of an encoded error. Its class cannot be restored. */
export function decodeStepError(bytes: Uint8Array): Error {
  return fromData(JSON.parse(decodeUtf8(bytes)));
}

function toData(thrown: unknown, left: { errors: number }): StoredError {
  left.errors--;
  const { textLength } = storedErrorLimits;
  const text = (value: unknown): string => String(value).slice(0, textLength);
  try {
    // Some libraries reject with a plain object, such as `{ code, message }`.
    const error: Partial<AggregateError> = typeof thrown === "object" ? (thrown ?? {}) : {};
    const { name = "Error", stack, cause } = error;
    const { message = typeof thrown === "string" ? thrown : summarizeValue(thrown, textLength) } =
      error;
    const members = Array.isArray(error.errors) && error.errors.every(isError) ? error.errors : [];
    return {
      name: text(name),
      message: text(message),
      ...(stack !== undefined && { stack: text(stack) }),
      fields: plainFields(error),
      ...(cause !== undefined && left.errors > 0 && { cause: toData(cause, left) }),
      ...(members.length > 0 && {
        errors: members.flatMap((member) => (left.errors > 0 ? [toData(member, left)] : [])),
      }),
    };
  } catch {
    return { name: "Error", message: "a value that cannot be inspected", fields: {} };
  }
}

/** Short fields come first, so that the body of a response cannot push out its `code` and `status`. */
function plainFields(error: object): Record<string, unknown> {
  const encoded = Object.entries(error).flatMap(([key, value]) => {
    const json = ["name", "message", "stack", "cause"].includes(key) ? undefined : plainJson(value);
    return json === undefined ? [] : [{ key, json }];
  });
  let lengthLeft = storedErrorLimits.fieldsLength;
  const kept = encoded
    .sort((a, b) => a.json.length - b.json.length)
    .filter(({ key, json }) => {
      lengthLeft -= key.length + json.length;
      return lengthLeft >= 0;
    });
  return Object.fromEntries(kept.map(({ key, json }) => [key, JSON.parse(json)]));
}

/** The JSON of a value, without the instances of classes in it, such as sockets. */
function plainJson(value: unknown): string | undefined {
  const isPlain = (part: unknown): boolean =>
    typeof part !== "object" ||
    part === null ||
    Array.isArray(part) ||
    Object.getPrototypeOf(Object.getPrototypeOf(part) ?? Object.prototype) === null;
  try {
    return JSON.stringify(value, (_, part) => (isPlain(part) ? part : undefined));
  } catch {
    return undefined; // it is circular, or has a big integer
  }
}

function fromData({ name, message, stack, fields, cause, errors }: StoredError): Error {
  const error = new Error(message, cause && { cause: fromData(cause) });
  Object.defineProperty(error, "name", { value: name, configurable: true, writable: true });
  error.stack = stack ?? `${name}: ${message}`;
  // Unlike an assignment, this cannot be tricked by a field with the name `__proto__`.
  Object.defineProperties(error, Object.getOwnPropertyDescriptors(fields));
  return errors === undefined ? error : Object.assign(error, { errors: errors.map(fromData) });
}
