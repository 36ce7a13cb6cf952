// A writer validates a value to get the error, and a reader validates it because it does not trust its peer, but a schema
// that converts euros to cents must be applied only once. Standard Schema cannot say whether a schema transforms, and
// searching the private fields of each library misses cases. So the writer observes what the schema does to this value.
//
// If the input were always sent, each reader would generate its own default ids, and fields that the schema strips would
// leave the process. If the output were always sent, readers could not validate it.

import type { Codec } from "./codec/codec.ts";
import { MosaikError, type Schema, validate } from "./error.ts";
import { candidateInputs, outputSatisfies } from "./reduce-input.ts";
import {
  copyValue,
  isPlainData,
  isSameInOrder,
  isSamePlainData,
  isSameValue,
  looksTheSame,
} from "./value-tree.ts";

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
  const isUnchanged = isSamePlainData(value, input);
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
  if (isPlainData(value)) return bytes;
  if (isSameValue(value, input)) {
    throwIfUnreadable(schema, codec, value);
    return bytes;
  }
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

/**
 * For a value that the schema has changed or that contains instances: the input to send, or `undefined` to send
 * the output.
 */
function encodeInput(
  schema: Schema,
  codec: Codec,
  input: unknown,
  output: unknown,
): Uint8Array | undefined {
  const isPlain = isPlainData(output);
  if (!isPlain && isSameInOrder(output, input)) {
    throwIfUnreadable(schema, codec, output);
    return undefined;
  }

  // Trimming, defaults and stripping do nothing the second time. Sending their output fixes generated
  // defaults once, and keeps stripped fields in this process.
  const isStable = outputSatisfies(schema, copyValue(output), (it) => isSameInOrder(it, output));
  if (isStable && isPlain) return undefined;

  let codecError: unknown;
  for (const candidate of candidateInputs(schema, input, output)) {
    try {
      const bytes = codec.encode(candidate);
      codecError = undefined;
      const decoded = codec.decode(bytes);
      // The order of fields is not compared here, because some codecs sort them.
      if (decoded.ok && outputSatisfies(schema, decoded.value, (it) => looksTheSame(it, output))) {
        return bytes;
      }
    } catch (error) {
      codecError = error;
    }
  }
  if (isStable) {
    // The instances came with the input and the schema let them pass, so it is not a conversion.
    throwIfUnreadable(schema, codec, output);
    return undefined;
  }
  if (codecError !== undefined) throw codecError;
  throw new MosaikError(
    "INVALID_VALUE",
    `the schema converts this value, but a reader that converts it would get a different result. If a transform changes, renames or moves a generated default, such as a random id, give that field a value yourself. If a transform depends on time, chance or other state, or if the codec ${codec.id} does not preserve its input, convert the value before you write it`,
    { detail: "schema" },
  );
}

/**
 * Checks an output with instances, which the codec may turn into plain data. That is fine if the reader's schema
 * lets that data pass, or restores the instances from it.
 */
function throwIfUnreadable(schema: Schema, codec: Codec, output: unknown): void {
  const decoded = codec.decode(codec.encode(output));
  if (!decoded.ok) throw decoded.error;
  const isFaithful = (read: unknown): boolean =>
    isSameValue(read, decoded.value) || looksTheSame(read, output);
  if (outputSatisfies(schema, copyValue(decoded.value), isFaithful)) return;
  throw new MosaikError(
    "INVALID_VALUE",
    `no reader could read this value: the schema requires an instance of a class, a function or a symbol, which the codec ${codec.id} does not restore; describe plain data in the schema, and create the instance with a transform or where the value is read`,
    { detail: "schema" },
  );
}
