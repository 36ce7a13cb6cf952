import { isBinary } from "./codec/binary.ts";
import { type Codec, codecDepthMax, isPlainObject } from "./codec/codec.ts";
import { MosaikError, type Schema, validate } from "./error.ts";
import { copyValue, isPlainData, isSameValue, looksTheSame } from "./value-tree.ts";

/** A value that its writer has validated. Created by {@link prepareValue}. */
export interface PreparedValue<Output> {
  /** The output of the schema, which is also what readers will get. */
  readonly value: Output;
  /**
   * Set if the schema would convert `value` a second time. These bytes must then be sent in its place: they
   * hold an input that each reader converts to `value`.
   */
  readonly encodedInput: Uint8Array | undefined;
}

/**
 * Validates a value that is about to be sent or stored, and decides in which form it travels, so that a
 * reader that decodes and validates it gets exactly the output that the writer got. Works with any Standard
 * Schema, because it only observes what the schema does to this value. The schema may run several times.
 *
 * @throws `INVALID_VALUE` if the value does not fit the schema, if the schema returns a promise, or if no reader
 * could arrive at the same output.
 * @example
 * ```ts
 * import { prepareValue, superjsonCodec } from "@mosaik/primitives";
 * import { z } from "zod";
 *
 * const Cents = z.number().transform((euros) => euros * 100);
 * const { value, encodedInput } = prepareValue(Cents, superjsonCodec, 5);
 * const bytes = encodedInput ?? superjsonCodec.encode(value);
 * console.log(value, superjsonCodec.decode(bytes)); // 500 { ok: true, value: 5 }
 * ```
 */
export function prepareValue<Output>(
  schema: Schema<Output> | undefined,
  codec: Codec,
  input: unknown,
): PreparedValue<Output> {
  if (schema === undefined) return { value: input as Output, encodedInput: undefined };
  const value = outputOf(schema, input);
  const isUnchanged = isSameValue(value, input);
  return {
    value,
    encodedInput: isUnchanged ? undefined : encodeInput(schema, codec, input, value),
  };
}

/**
 * Validates a value and encodes the schema's output, for readers that do not run the schema.
 *
 * @throws `INVALID_VALUE` if the value does not fit the schema, or if the codec cannot preserve the output.
 */
export function encodeOutput(schema: Schema | undefined, codec: Codec, input: unknown): Uint8Array {
  if (schema === undefined) return codec.encode(input);
  const value = outputOf(schema, input);
  const bytes = codec.encode(value);
  if (isSameValue(value, input) || isPlainData(value)) return bytes;
  const decoded = codec.decode(bytes);
  if (decoded.ok && looksTheSame(decoded.value, value)) return bytes;
  throw new MosaikError(
    "INVALID_VALUE",
    `the schema returns an instance of a class, which the codec ${codec.id} does not restore: let the schema return plain data, and create the instance where the value is read`,
    { detail: "schema" },
  );
}

function outputOf<Output>(schema: Schema<Output>, input: unknown): Output {
  // Some validators change their argument. The copy lets us see that, and protects the caller's value.
  const result = validate(schema, copyValue(input));
  if (!result.ok) throw result.error;
  return result.value;
}

/** For a value that the schema has changed: the input to send, or `undefined` to send the output. */
function encodeInput(
  schema: Schema,
  codec: Codec,
  input: unknown,
  output: unknown,
): Uint8Array | undefined {
  // Trimming, defaults and stripping do nothing the second time. Sending their output fixes generated
  // defaults once, and keeps stripped fields in this process.
  const isStable = yields(schema, copyValue(output), output, isSameValue);
  const isPlain = isPlainData(output);
  if (isStable && isPlain) return undefined;

  let failure: unknown;
  for (const candidate of candidates(schema, input, output, isPlain)) {
    try {
      const bytes = codec.encode(candidate);
      const decoded = codec.decode(bytes);
      if (decoded.ok && yields(schema, decoded.value, output, looksTheSame)) return bytes;
    } catch (error) {
      failure = error;
    }
  }
  // The instances came with the input and the schema let them pass, so it is not a conversion.
  if (isStable) return undefined;
  throw new MosaikError(
    "INVALID_VALUE",
    `the schema converts this value, but a reader that converts it would get a different result: a transform must not depend on time, chance or other state, and the codec ${codec.id} must preserve its input; convert the value before you write it instead`,
    { detail: "schema", cause: failure },
  );
}

/** Inputs that may produce the output again, beginning with those that reveal the least. */
function* candidates(schema: Schema, input: unknown, output: unknown, isPlain: boolean) {
  // Dropping a field that the schema has read is safe only if we can compare the results completely. An
  // instance could have kept that field in private.
  if (isPlain) yield merge(input, output, "drop", codecDepthMax);
  const withDefaults = merge(input, output, "keep", codecDepthMax);
  if (!mayHoldInput(output, input, codecDepthMax)) {
    yield withoutUnreadFields(schema, withDefaults);
    yield withoutUnreadFields(schema, input);
  }
  yield withDefaults;
  yield input;
}

/**
 * True if the output has an instance that may keep an object of the input in private and read its fields
 * later. That is not so for an instance in the place of a primitive, such as a `URL` in place of a string.
 */
function mayHoldInput(output: unknown, input: unknown, depthLeft: number): boolean {
  if (isPlainData(output)) return false;
  if (depthLeft === 0 || input === undefined) return true;
  if (!Array.isArray(output) && !isPlainObject(output)) return typeof input === "object";
  return Object.entries(output).some(([key, item]) =>
    mayHoldInput(item, Reflect.get(Object(input), key), depthLeft - 1),
  );
}

/** True if the schema turns the input into the output. Avoids `validate`, whose errors are costly. */
function yields(
  schema: Schema,
  input: unknown,
  output: unknown,
  isEqual: (one: unknown, other: unknown) => boolean,
): boolean {
  try {
    const outcome = schema["~standard"].validate(input);
    if (!("then" in outcome)) return outcome.issues === undefined && isEqual(outcome.value, output);
    outcome.then(undefined, () => {}); // zod reports a check that threw as a rejected promise
    return false;
  } catch {
    return false;
  }
}

/**
 * Adds to an input the fields that only the output has, which may be generated defaults. `extra` says what
 * happens to the fields that only the input has: the schema may have stripped them, or renamed them.
 */
function merge(
  input: unknown,
  output: unknown,
  extra: "keep" | "drop",
  depthLeft: number,
): unknown {
  if (input === undefined) return isPlainData(output) ? output : undefined;
  if (depthLeft === 0 || input === output) return input;
  if (Array.isArray(input) && Array.isArray(output) && input.length === output.length) {
    return input.map((item, index) => merge(item, output[index], extra, depthLeft - 1));
  }
  if (!hasFields(input) || !hasFields(output)) return input;
  const merged = Object.entries(output)
    .map(([key, item]) => [key, merge(input[key], item, extra, depthLeft - 1)] as const)
    .filter(([, item]) => item !== undefined);
  return Object.fromEntries(extra === "keep" ? [...Object.entries(input), ...merged] : merged);
}

/** True for plain objects and instances of the application's classes. */
function hasFields(value: unknown): value is Record<string, unknown> {
  if (isPlainObject(value)) return true;
  return !isBinary(value) && Object.prototype.toString.call(value) === "[object Object]";
}

/** A copy of the input without the fields that neither the schema nor a reader of its output looks at. */
function withoutUnreadFields(schema: Schema, input: unknown): unknown {
  const { probe, whatWasRead } = observe(input, codecDepthMax);
  // The output may contain parts of the probe that the schema passed on unread. Walking it reads them.
  yields(schema, probe, undefined, (output) => readAll(output, new Set()));
  return whatWasRead();
}

function readAll(value: unknown, seen: Set<unknown>): boolean {
  if (typeof value !== "object" || value === null || isBinary(value) || seen.has(value))
    return true;
  seen.add(value);
  const isList = value instanceof Map || value instanceof Set;
  return (isList ? [...value] : Object.values(value)).every((item) => readAll(item, seen));
}

/** A copy of a value whose fields note when they are read. */
interface Observed {
  readonly probe: unknown;
  whatWasRead(): unknown;
}

function observe(value: unknown, depthLeft: number): Observed {
  if (depthLeft > 0 && Array.isArray(value)) {
    const items = value.map((item) => observe(item, depthLeft - 1));
    return {
      probe: items.map(({ probe }) => probe),
      whatWasRead: () => items.map((item) => item.whatWasRead()),
    };
  }
  if (depthLeft === 0 || !isPlainObject(value)) {
    return { probe: copyValue(value), whatWasRead: () => value };
  }
  const read = new Map<string, Observed>();
  const probe = {};
  for (const key of Object.keys(value)) {
    const settle = (item: unknown): unknown => {
      Object.defineProperty(probe, key, { value: item, writable: true });
      return item;
    };
    const get = (): unknown => {
      const field = read.get(key) ?? observe(value[key], depthLeft - 1);
      read.set(key, field);
      return field.probe;
    };
    Object.defineProperty(probe, key, { get, set: settle, enumerable: true, configurable: true });
  }
  const whatWasRead = (): unknown => {
    const keys = Object.keys(value).filter((key) => read.has(key));
    return Object.fromEntries(keys.map((key) => [key, read.get(key)?.whatWasRead()]));
  };
  return { probe, whatWasRead };
}
