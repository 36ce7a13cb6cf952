import type { Logger } from "@mosaik/primitives";
import {
  decodeUtf8,
  encodeUtf8,
  isDataCause,
  isError,
  isOwnError,
  isPermanent,
  redactCause,
  redactError,
  summarizeValue,
} from "@mosaik/primitives/internal";
import { storedErrorLimits } from "../config.ts";
import { guardOmitted, isOmitted, placeholder } from "./omitted-text.ts";

/** An error as plain data. */
interface StoredError {
  readonly name: string;
  readonly message: string;
  readonly stack?: string;
  readonly fields: Readonly<Record<string, unknown>>;
  /** The fields in which each empty string stands for omitted text. */
  readonly omitted?: readonly string[];
  readonly cause?: StoredError;
  readonly errors?: readonly StoredError[];
}

/** How many errors may still be kept, and the parts that have not fitted. */
interface Room {
  errors: number;
  readonly cut: Set<string>;
}

/**
 * Encodes whatever a step has thrown: its name, message, stack and causes, and its fields that are plain data. The text
 * inside object fields is omitted. It warns if the rest does not fit, because the handler may decide by them.
 */
export function encodeStepError(
  thrown: unknown,
  log: Pick<Logger, "warn">,
  facts: { readonly queue: string; readonly id: string; readonly step: string },
): Uint8Array {
  const { errors, textLength, fieldsLength } = storedErrorLimits;
  const left: Room = { errors, cut: new Set() };
  const data = toData(thrown, left);
  if (left.cut.size > 0) {
    const message =
      `the handler gets only a part of a step's error: at most ${errors} errors are kept, each with ${textLength} ` +
      `characters of its message and ${fieldsLength} of its fields; examine the error inside the step`;
    const { queue, id, step } = facts;
    log.warn(message, { queue, id, step, cut: summarizeValue([...left.cut], textLength) });
  }
  return encodeUtf8(JSON.stringify(data));
}

/** Makes an `Error` of an encoded error. Its class cannot be restored, and reading its omitted text throws. */
export function decodeStepError(bytes: Uint8Array): Error {
  return fromData(JSON.parse(decodeUtf8(bytes)));
}

/** @param isData - true for a cause that is no error, whose own text is omitted too. */
function toData(thrown: unknown, left: Room, isData = false): StoredError {
  left.errors--;
  const { textLength } = storedErrorLimits;
  const text = (value: unknown): string => String(value).slice(0, textLength);
  const fits = (part: string): boolean => {
    if (left.errors === 0) left.cut.add(part);
    return left.errors > 0;
  };
  try {
    // Some libraries reject with a plain object, such as `{ code, message }`.
    const error: Partial<AggregateError> = typeof thrown === "object" ? (thrown ?? {}) : {};
    const { name = "Error", stack, cause } = error;
    const {
      message = typeof thrown === "string"
        ? thrown
        : summarizeValue(isData ? redactCause(thrown) : redactError(thrown), textLength),
    } = error;
    const members = Array.isArray(error.errors) && error.errors.every(isError) ? error.errors : [];
    if (String(message).length > textLength) left.cut.add("message");
    return {
      name: text(name),
      message: text(message),
      ...(stack !== undefined && { stack: text(stack) }),
      ...plainFields(error, left.cut, isData),
      ...(cause !== undefined &&
        fits("cause") && { cause: toData(cause, left, isDataCause(cause)) }),
      ...(members.length > 0 && {
        errors: members.flatMap((member) => (fits("errors") ? [toData(member, left)] : [])),
      }),
    };
  } catch {
    return { name: "Error", message: "a value that cannot be inspected", fields: {} };
  }
}

/** Short fields come first, so that the body of a response cannot push out its `code` and `status`. */
function plainFields(
  error: object,
  cut: Set<string>,
  isData: boolean,
): Pick<StoredError, "fields" | "omitted"> {
  // Only the application or mosaik puts fields on these errors. Libraries attach requests, with their credentials.
  const keepsText = isOwnError(error) || isPermanent(error);
  const encoded = Object.entries(error).flatMap(([key, value]) => {
    if (["name", "message", "stack", "cause"].includes(key)) return [];
    const field = encodeField(value, keepsText || (typeof value === "string" && !isData));
    return field === undefined ? [] : [{ key, ...field }];
  });
  let lengthLeft = storedErrorLimits.fieldsLength;
  const kept = encoded
    .sort((a, b) => a.json.length - b.json.length)
    .filter(({ key, json }) => {
      lengthLeft -= key.length + json.length;
      if (lengthLeft < 0) cut.add(key);
      return lengthLeft >= 0;
    });
  const omitted = kept.filter(({ hasOmitted }) => hasOmitted).map(({ key }) => key);
  return {
    fields: Object.fromEntries(kept.map(({ key, json }) => [key, JSON.parse(json)])),
    ...(omitted.length > 0 && { omitted }),
  };
}

/** The JSON of a value, without the instances of classes in it, such as sockets, and with placeholders for omitted text. */
function encodeField(
  value: unknown,
  keepsText: boolean,
): { readonly json: string; readonly hasOmitted: boolean } | undefined {
  let hasOmitted = false;
  function replace(this: Record<string, unknown>, key: string, part: unknown): unknown {
    if (!isPlain(part)) return undefined;
    if (!isOmitted(this[key], part, keepsText)) return part;
    hasOmitted = true;
    return placeholder;
  }
  try {
    const json: string | undefined = JSON.stringify(value, replace);
    return json === undefined ? undefined : { json, hasOmitted };
  } catch {
    return undefined; // it is circular, or has a big integer
  }
}

function isPlain(part: unknown): boolean {
  if (typeof part !== "object" || part === null || Array.isArray(part)) return true;
  return Object.getPrototypeOf(Object.getPrototypeOf(part) ?? Object.prototype) === null;
}

function fromData({
  name,
  message,
  stack,
  fields,
  omitted = [],
  cause,
  errors,
}: StoredError): Error {
  const error = new Error(message, cause && { cause: fromData(cause) });
  Object.defineProperty(error, "name", { value: name, configurable: true, writable: true });
  error.stack = stack ?? `${name}: ${message}`;
  // Unlike an assignment, this cannot be tricked by a field with the name `__proto__`.
  Object.defineProperties(error, Object.getOwnPropertyDescriptors(fields));
  if (errors !== undefined) Object.assign(error, { errors: errors.map(fromData) });
  // The members of an `AggregateError` replace its field `errors`, and guard their own text.
  for (const field of omitted)
    if (field !== "errors" || errors === undefined) guardOmitted(error, field);
  return error;
}
