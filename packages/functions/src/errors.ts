import { nameWithoutZone } from "@mosaik/primitives/internal";

const brand = Symbol.for("mosaik.declared-error");

/** The data of an error that a function declares. */
export type ErrorData = Readonly<Record<string, unknown>>;

/**
 * An error that a function declares in its `errors` option. The handler creates it with
 * {@link FunctionDefinition.error} and throws it, and the caller recognizes it with
 * {@link FunctionDefinition.isError}.
 *
 * It is not a `MosaikError`. An application may well declare an error called `UNAVAILABLE` or
 * `NOT_FOUND`, and callers must not mistake that for mosaik's statement that the call did not run.
 */
export class DeclaredError<
  Code extends string = string,
  Data extends ErrorData = ErrorData,
> extends Error {
  override readonly name: string = "DeclaredError";
  /** The name under which the function declares the error. */
  readonly code: Code;
  /** The data that the handler attached. It matches the declared schema. */
  readonly data: Data;
  /** The name of the function, without the prefix of a zone. */
  readonly function: string;

  constructor(name: string, code: Code, data: Data) {
    super(`${name} answered with the error ${code}`);
    this.code = code;
    this.data = data;
    this.function = name;
    Object.defineProperty(this, brand, { value: true });
  }
}

/**
 * True if `error` is a declared error of the named function, even if it comes from another copy of
 * this package.
 */
export function isDeclaredError(error: unknown, name: string): error is DeclaredError {
  if (typeof error !== "object" || error === null || !(brand in error)) return false;
  return "function" in error && error.function === nameWithoutZone(name);
}
