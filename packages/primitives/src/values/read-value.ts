import { type MosaikError, type Result, type Schema, validate } from "../error.ts";
import { onlyChecks } from "./checking-schema.ts";
import { copyValue, copyWithBytes, isSameValue } from "./value-tree.ts";

/** A `Result` that also says whether the schema's output has the same content as its input. */
type ReadResult<Output> =
  | { readonly ok: true; readonly value: Output; readonly isUnchanged: boolean }
  | { readonly ok: false; readonly error: MosaikError<"INVALID_VALUE"> };

/**
 * Validates a value that has just been decoded, and returns an output that its reader may change. A schema may return
 * the same default or fallback every time, so the output is copied if it differs from the input. Instances of classes
 * are not copied. It fails as {@link validate} does.
 *
 * @param schema - Without a schema, every value is accepted.
 */
export function readValue<Output>(
  schema: Schema<Output> | undefined,
  decoded: unknown,
): Result<Output, MosaikError<"INVALID_VALUE">> {
  return schema && onlyChecks(schema) ? validate(schema, decoded) : readAndCompare(schema, decoded);
}

/**
 * Like {@link readValue}, for a reader that must know whether the schema has stripped or replaced any fields.
 *
 * @param decodedIs - With `kept`, neither the schema nor the reader can change the fields of `decoded`.
 */
export function readAndCompare<Output>(
  schema: Schema<Output> | undefined,
  decoded: unknown,
  decodedIs: "given" | "kept" = "given",
): ReadResult<Output> {
  const isKept = decodedIs === "kept";
  const read = schema && validate(schema, isKept ? copyValue(decoded) : decoded);
  if (read?.ok === false) return read;
  const output = read ? read.value : (decoded as Output); // nothing can check the type without a schema
  const isUnchanged = isSameValue(decoded, output);
  return { ok: true, value: isUnchanged && !isKept ? output : copyWithBytes(output), isUnchanged };
}
