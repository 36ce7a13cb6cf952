import type { StandardSchemaV1 } from "@standard-schema/spec";

import { type ErrorCode, type ErrorDetail, retryableCodes } from "./error-codes.ts";

const brand = Symbol.for("mosaik.error");

/** Options of a {@link MosaikError}. */
export interface MosaikErrorInit<Code extends ErrorCode = ErrorCode> {
  /** Which case of the code this is. */
  readonly detail?: ErrorDetail<Code> | undefined;
  /** The underlying error. */
  readonly cause?: unknown;
  /** Facts about the failure, by name. A failed send has its value here. */
  readonly data?: Readonly<Record<string, unknown>>;
}

/**
 * Every failure that mosaik reports. Its `code` says what the caller can do about it: see
 * {@link ErrorCode}. Misuse, such as a wrong argument, is a `TypeError` or a `RangeError` instead,
 * and a broken invariant is an {@link InvariantError}.
 *
 * @example
 * ```ts
 * import { MosaikError } from "@mosaik/primitives";
 *
 * const error = new MosaikError("OVERLOADED", "100 uploads are pending: await one of them");
 * console.log(error.retryable); // true
 * ```
 */
export class MosaikError<Code extends ErrorCode = ErrorCode> extends Error {
  override readonly name: string = "MosaikError";
  /** What happened, and so what to do. Decide by this value, never by the message. */
  readonly code: Code;
  /** Which case of the code this is, such as `wrong-secret`. Most errors have no detail. */
  readonly detail: ErrorDetail<Code> | undefined;
  /**
   * True if the same call may succeed later and repeating it does no harm: for `UNAVAILABLE`,
   * `NO_QUORUM`, `OVERLOADED` and `TIMEOUT`.
   */
  readonly retryable: boolean;
  /** Facts about the failure, by name. */
  readonly data: Readonly<Record<string, unknown>>;

  constructor(code: Code, message: string, init: MosaikErrorInit<NoInfer<Code>> = {}) {
    super(message, init.cause === undefined ? {} : { cause: init.cause });
    this.code = code;
    this.detail = init.detail;
    this.retryable = retryableCodes.has(code);
    this.data = init.data ?? {};
    Object.defineProperty(this, brand, { value: true });
  }

  /**
   * Lets `instanceof MosaikError` recognise the errors of a second copy of this class. One process
   * can have two: in a CommonJS project, tsx loads a module once for `require` and once for `import()`.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: subclasses inherit this method and keep the usual test
    return this === MosaikError ? isMosaikError(value) : super[Symbol.hasInstance](value);
  }
}

/**
 * True if the value is a {@link MosaikError}, optionally with a certain code and detail. It
 * also recognises the errors of another installed copy of mosaik.
 *
 * @example
 * ```ts
 * import { isMosaikError } from "@mosaik/primitives";
 *
 * function httpStatusOf(error: unknown): number {
 *   if (isMosaikError(error, "INVALID_VALUE")) return 400;
 *   return isMosaikError(error) && error.retryable ? 503 : 500;
 * }
 * console.log(httpStatusOf(new Error("a bug"))); // 500
 * ```
 */
export function isMosaikError<Code extends ErrorCode = ErrorCode>(
  value: unknown,
  code?: Code,
  detail?: ErrorDetail<NoInfer<Code>>,
): value is MosaikError<Code> {
  if (typeof value !== "object" || value === null) return false;
  try {
    if (!(brand in value)) return false;
  } catch {
    return false; // a revoked proxy
  }
  if (code !== undefined && Reflect.get(value, "code") !== code) return false;
  return detail === undefined || Reflect.get(value, "detail") === detail;
}

/** How many errors of a chain of causes {@link inspectable} tries. Chains can be circular. */
const causesMax = 8;

/**
 * Makes a value that a user's code has thrown safe to examine. JavaScript can throw anything, and `instanceof`,
 * `String()` or reading `stack` throw in turn for a revoked proxy, an object without a prototype or a faulty getter.
 *
 * @returns The value itself, or an `Error` in its place if examining it or its causes throws.
 * @example
 * ```ts
 * import { inspectable } from "@mosaik/primitives";
 *
 * try {
 *   throw Object.create(null);
 * } catch (thrown) {
 *   console.log(String(inspectable(thrown))); // Error: the thrown value cannot be inspected: {}
 * }
 * ```
 */
export function inspectable(thrown: unknown): unknown {
  try {
    let value = thrown;
    for (let depth = 0; depth < causesMax && value !== undefined; depth++) {
      // Only whether these operations throw matters. Bundlers remove a plain call whose result is unused.
      Reflect.apply(String, undefined, [value]);
      Reflect.apply(isMosaikError, undefined, [value]);
      if (!(value instanceof Error)) break;
      Reflect.apply(String, undefined, [value.stack]);
      value = value.cause;
    }
    return thrown;
  } catch {
    return new Error(`the thrown value cannot be inspected${remainsOf(thrown)}`);
  }
}

/** What can still be told about a value that is not inspectable, after a colon. Empty if nothing can. */
function remainsOf(value: unknown): string {
  try {
    return `: ${value instanceof Error ? value.message : JSON.stringify(value)}`;
  } catch {
    return "";
  }
}

/** A broken invariant: a bug in mosaik. The part that broke stops. */
export class InvariantError extends Error {
  override readonly name: string = "InvariantError";
}

/**
 * Asserts an invariant, in production too.
 *
 * @throws {@link InvariantError} where it is broken.
 */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new InvariantError(`invariant broken: ${rule}`);
}

/** The outcome of an operation that can be expected to fail, such as decoding bytes of a peer. */
export type Result<Value, Failure = Error> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly error: Failure };

/** A success. */
export function ok<Value>(value: Value): Result<Value, never> {
  return { ok: true, value };
}

/** A failure. */
export function fail<Failure>(error: Failure): Result<never, Failure> {
  return { ok: false, error };
}

/**
 * A schema of any library that implements Standard Schema: zod, valibot, arktype, effect and others. Readers
 * get values of the type `Output`, and writers give values of the type `Input`.
 */
export type Schema<Output = unknown, Input = unknown> = StandardSchemaV1<Input, Output>;

/**
 * A schema in the options of a definition. It lets the compiler infer both of the schema's types, and also
 * accepts a schema that does not declare its input type.
 */
export type SchemaOption<Output, Input> = Schema<Output, Input> | Schema<Output>;

/** The type that a schema describes. */
export type Infer<S extends StandardSchemaV1> = StandardSchemaV1.InferOutput<S>;

/** The number of issues that an error lists. */
const issuesMax = 8;
/** Characters of an issue at most: libraries quote the value, which may come from a peer. */
const issueLengthMax = 200;

/**
 * Validates a value, synchronously, and returns the output of the schema. Never throws.
 *
 * Fails with `INVALID_VALUE`. Its `detail` is `schema` if the value does not fit (`data.issues` says
 * where and why), and `async-schema` if the schema validates asynchronously, which mosaik's ordered
 * paths cannot wait for.
 */
export function validate<Output>(
  schema: StandardSchemaV1<unknown, Output>,
  value: unknown,
): Result<Output, MosaikError<"INVALID_VALUE">> {
  try {
    const outcome = schema["~standard"].validate(value);
    if ("then" in outcome) return fail(promiseError(outcome));
    if (outcome.issues === undefined) return ok(outcome.value);
    const issues = outcome.issues.slice(0, issuesMax).map(describe);
    const message = `the value does not fit its schema: ${issues.join("; ")}`;
    return fail(new MosaikError("INVALID_VALUE", message, { detail: "schema", data: { issues } }));
  } catch (cause) {
    return fail(
      new MosaikError("INVALID_VALUE", "the schema's validator threw", { detail: "schema", cause }),
    );
  }
}

/**
 * Checks the type of a value that a caller gave: programs without type checks get a sentence too.
 *
 * @throws `TypeError`: `NAME must be EXPECTED, got` and the type of the value, never the value itself.
 * @example
 * ```ts
 * import { checkType } from "@mosaik/primitives";
 *
 * const network: unknown = "weather";
 * checkType("network", "a string", network, typeof network === "string");
 * ```
 */
export function checkType(name: string, expected: string, value: unknown, isValid: boolean): void {
  if (isValid) return;
  const type = Array.isArray(value) ? "array" : typeof value;
  const got =
    value === undefined || value === null ? value : `${/^[ao]/.test(type) ? "an" : "a"} ${type}`;
  throw new TypeError(`${name} must be ${expected}, got ${got}`);
}

/**
 * Checks a list of texts that a caller gave. `undefined` is valid.
 *
 * @throws `TypeError` where it is not an array of strings.
 */
export function checkStrings(name: string, value: unknown): void {
  const isValid = Array.isArray(value) && value.every((item) => typeof item === "string");
  checkType(name, "an array of strings", value, value === undefined || isValid);
}

/**
 * Checks a definition that a caller gave. `factory`: the name of the function that makes such definitions.
 *
 * @throws `TypeError` where it is not an object with a name.
 */
export function checkDefinition(definition: unknown, factory: string): void {
  const isValid = typeof definition === "object" && definition !== null && "name" in definition;
  checkType("the first argument", `a definition made by ${factory}()`, definition, isValid);
}

/**
 * Checks the options of a definition that a caller gave, which are easily taken for the schema.
 *
 * @throws `TypeError` where they are a schema, or have one that is not of a Standard Schema library.
 */
export function checkSchemas(owner: string, options: object, names: readonly string[]): void {
  const isSchema = (value: unknown): boolean =>
    ((typeof value === "object" && value !== null) || typeof value === "function") &&
    "~standard" in value;
  const place = `{ ${names.join(", ")} }`;
  checkType(
    `the options of ${owner}`,
    `an object such as ${place}`,
    options,
    typeof options === "object" && !isSchema(options),
  );
  for (const name of names) {
    const schema: unknown = Reflect.get(options, name);
    const expected = "a schema of zod, valibot or another Standard Schema library";
    checkType(`${name} of ${owner}`, expected, schema, schema === undefined || isSchema(schema));
  }
}

/**
 * zod answers with a rejected promise if a synchronous check throws, and we cannot look into a promise now.
 * So the message names both reasons, and the check's error becomes the cause as soon as it is known.
 */
function promiseError(outcome: PromiseLike<unknown>): MosaikError<"INVALID_VALUE"> {
  const error = new MosaikError(
    "INVALID_VALUE",
    "the schema returned a promise: either one of its checks threw for this value (see `cause`), or it validates asynchronously, which is not supported",
    { detail: "async-schema" },
  );
  outcome.then(undefined, (cause: unknown) => {
    error.cause = cause;
  });
  return error;
}

function describe(issue: StandardSchemaV1.Issue): string {
  const path = (issue.path ?? []).map((part) => String(typeof part === "object" ? part.key : part));
  const text = path.length === 0 ? issue.message : `${path.join(".")}: ${issue.message}`;
  return text.length <= issueLengthMax ? text : `${text.slice(0, issueLengthMax)}…`;
}

/**
 * Checks a number that a caller gave; `name` says in the error which one it is.
 *
 * @throws `RangeError` where it is not an integer from `min` to `max`.
 */
export function checkInteger(
  name: string,
  value: number,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new RangeError(`${name} must be an integer ${range}, got ${value}`);
}
