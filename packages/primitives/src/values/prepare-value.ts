// The output of a schema travels, so that a default is generated once and stripped fields never leave the process. A
// reader does not trust its peer and validates that output again, so the schema must accept it unchanged.

import { compareBytes } from "../bytes.ts";
import { isBinary } from "../codec/binary.ts";
import { type Codec, isPlainObject, throwIfUnsafeJson } from "../codec/codec.ts";
import { superjsonCodec } from "../codec/superjson.ts";
import { MosaikError, type Result, type Schema, validate } from "../error.ts";
import { BufferPool } from "../limits/buffer-pool.ts";
import { validateUnguarded } from "./checking-schema.ts";
import {
  copyForSchema,
  copyValue,
  hasSurvived,
  isEquivalent,
  isPlainData,
  isSamePlainData,
  isSameValue,
  looksTheSame,
} from "./value-tree.ts";

/**
 * Validates a value that is about to be sent or stored, and returns the output of the schema, which is what must
 * travel. If the output differs from the input, the schema runs again to check that it accepts the output unchanged.
 * It may replace an instance with an equal instance.
 *
 * Two instances of a class count as equal if they have the same text, and the same result of `toJSON` or else the
 * same public fields.
 *
 * @throws `INVALID_VALUE` if the value does not fit the schema, if the schema returns a promise, or if it requires an
 * instance that the codec does not restore. The detail is `converting-schema` if it rejects or changes its own output.
 * @example
 * ```ts
 * import { superjsonCodec } from "@mosaik/primitives";
 * import { prepareValue } from "@mosaik/primitives/internal";
 * import { z } from "zod";
 *
 * console.log(prepareValue(z.string().trim(), superjsonCodec, " ann ")); // ann
 * ```
 */
export function prepareValue<Output>(
  schema: Schema<Output> | undefined,
  codec: Codec,
  input: unknown,
): Output {
  if (schema === undefined) return input as Output;
  const checked = validateUnguarded(schema, input);
  if (checked !== undefined) return checked.value;
  const result = validateCopy(schema, input);
  if (!result.ok) throw result.error;
  const output = result.value;
  if (isSamePlainData(output, input)) return output;
  const again = validateCopy(schema, output);
  if (!again.ok) throw converts(`rejects its own output (${again.error.message})`);
  if (!isEquivalent(again.value, output)) {
    throwIfUnsafeJson(output); // A value that is too deep to compare is no fault of the schema.
    throw converts("changes its own output again");
  }
  if (!isPlainData(output)) throwIfUnreadable(schema, codec, output);
  return output;
}

/**
 * Encodes what {@link prepareValue} returns, for readers that do not run the schema.
 *
 * @throws `INVALID_VALUE` as `prepareValue` does, or if the schema's output has an instance that the codec does not restore.
 */
export function encodeOutput(schema: Schema | undefined, codec: Codec, input: unknown): Uint8Array {
  const value = prepareValue(schema, codec, input);
  const bytes = codec.encode(value);
  if (schema === undefined) return bytes;
  if (isPlainData(value) && (codec === superjsonCodec || !hasDateMapOrSet(value))) return bytes;
  const decoded = codec.decode(bytes);
  if (decoded.ok && hasSurvived(value, decoded.value)) return bytes;
  throw new MosaikError(
    "INVALID_VALUE",
    `the schema returns an instance of a class, a function or a symbol, which the codec ${codec.id} does not restore: let the schema return plain data, and create the instance where the value is read`,
    { detail: "schema" },
  );
}

/** Finds the instances in plain data, which only the default codec is known to restore. */
function hasDateMapOrSet(data: unknown): boolean {
  if (typeof data !== "object" || data === null) return false;
  if (Array.isArray(data) || isPlainObject(data)) return Object.values(data).some(hasDateMapOrSet);
  return !isBinary(data);
}

const backups = /* @__PURE__ */ new BufferPool([
  { bytes: 4 * 1_024, freeMax: 1 },
  { bytes: 64 * 1_024, freeMax: 1 },
  { bytes: 1_024 * 1_024, freeMax: 1 },
]);

/**
 * Some validators change their argument. A copy lets us see that, and protects the caller's value. New memory for bytes
 * would be expensive, so the copy shares them, and they are compared with a backup afterwards.
 */
function validateCopy<Output>(schema: Schema<Output>, value: unknown): Result<Output> {
  const shared: Uint8Array[] = [];
  const copy = copyForSchema(value, shared);
  if (shared.length === 0) return validate(schema, copy);

  const backup = backups.take(shared.reduce((sum, bytes) => sum + bytes.length, 0));
  let end = 0;
  for (const bytes of shared) {
    backup.bytes.set(bytes, end);
    end += bytes.length;
  }
  const lengths = shared.map((bytes) => bytes.length); // the schema could resize a buffer
  const result = validate(schema, copy);
  let hasChanged = false;
  let start = 0;
  for (const [index, bytes] of shared.entries()) {
    end = start + (lengths[index] ?? 0);
    if (!equalsPart(bytes, backup.bytes, start, end)) {
      bytes.set(backup.bytes.subarray(start, end));
      hasChanged = true;
    }
    start = end;
  }
  backup.release();
  if (hasChanged) throw converts("changes bytes in place");
  return result;
}

/** Up to this length, a loop is faster than creating a view and calling native code. */
const loopBytesMax = 128;

function equalsPart(bytes: Uint8Array, whole: Uint8Array, start: number, end: number): boolean {
  const { length } = bytes;
  if (length > loopBytesMax) {
    const compare = globalThis.Buffer?.compare ?? compareBytes; // native where there is one
    return compare(bytes, whole.subarray(start, end)) === 0;
  }
  for (let at = 0; at < length; at++) if (bytes[at] !== whole[start + at]) return false;
  return length === end - start;
}

function converts(problem: string): MosaikError {
  return new MosaikError(
    "INVALID_VALUE",
    `the schema ${problem}, so the value was not sent or stored. A schema must accept its output unchanged: convert the value before you write it or after you read it instead of in a transform, and use only defaults that fit the schema`,
    { detail: "converting-schema" },
  );
}

/**
 * Checks an output with instances, which the codec may turn into plain data. That is fine if the reader's schema
 * lets that data pass, or restores the instances from it.
 */
function throwIfUnreadable(schema: Schema, codec: Codec, output: unknown): void {
  const decoded = codec.decode(codec.encode(output));
  if (!decoded.ok) throw decoded.error;
  const read = validate(schema, copyValue(decoded.value));
  if (read.ok && (isSameValue(read.value, decoded.value) || looksTheSame(read.value, output)))
    return;
  throw new MosaikError(
    "INVALID_VALUE",
    `no reader could read this value: the schema requires an instance of a class, a function or a symbol, which the codec ${codec.id} does not restore; describe plain data in the schema, and create the instance where the value is read`,
    { detail: "schema" },
  );
}
