import type { StandardSchemaV1 } from "@standard-schema/spec";

import { type ErrorCode, type ErrorDetail, isRetryable } from "./error-codes.ts";

const brand = Symbol.for("mosaik.error");

/** Options of a {@link MosaikError}. */
export interface MosaikErrorInit<Code extends ErrorCode = ErrorCode> {
  /** A more specific reason within the code. Default: none. */
  readonly detail?: ErrorDetail<Code> | undefined;
  /** The underlying error. */
  readonly cause?: unknown;
  /**
   * Facts about the failure, by name. For example, the error of a failed send holds the value.
   * Default: `{}`.
   */
  readonly data?: Readonly<Record<string, unknown>>;
}

/**
 * The class of every failure that mosaik reports. Its `code` tells you what you can do about the
 * failure: see {@link ErrorCode}. A programming mistake, such as a wrong argument, is a `TypeError`
 * or a `RangeError` instead, and a bug in mosaik is an {@link InvariantError}.
 *
 * @example
 * ```ts
 * try {
 *   await node.connect("mosaik:cut-off");
 * } catch (error) {
 *   if (!(error instanceof MosaikError)) throw error;
 *   console.log(error.code); // INVALID_CONFIG
 *   console.log(error.retryable); // false
 * }
 * ```
 */
export class MosaikError<Code extends ErrorCode = ErrorCode> extends Error {
  override readonly name: string = "MosaikError";
  /** What happened. Branch on this value, never on the message, which may change. */
  readonly code: Code;
  /** A more specific reason within the code, such as `wrong-secret`. Most errors have no detail. */
  readonly detail: ErrorDetail<Code> | undefined;
  /**
   * True if the same call may succeed later, and repeating it cannot apply it twice. That is the
   * case for `UNAVAILABLE`, `NO_QUORUM`, `OVERLOADED` and `CONFLICT`, and for a `TIMEOUT` that had no
   * effect, such as that of a lock or a transaction.
   */
  readonly retryable: boolean;
  /** Facts about the failure, by name. {@link ErrorCode} says which facts a code has. */
  readonly data: Readonly<Record<string, unknown>>;

  constructor(code: Code, message: string, init: MosaikErrorInit<NoInfer<Code>> = {}) {
    super(message, init.cause === undefined ? {} : { cause: init.cause });
    this.code = code;
    this.detail = init.detail;
    this.retryable = isRetryable(code, init.detail);
    this.data = init.data ?? {};
    Object.defineProperty(this, brand, { value: true });
  }

  /**
   * Lets `instanceof MosaikError` recognise the errors of a second copy of this class. One process
   * can have two: in a CommonJS project, tsx loads a module once for `require` and once for `import()`.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // Subclasses inherit this method and keep the usual test. The class must not name itself here,
    // because a bundler such as esbuild would then rename it, and errors would print as `_MosaikError`.
    // biome-ignore lint/complexity/noThisInStatic: `this` is the class after `instanceof`
    if (!Object.hasOwn(this, Symbol.hasInstance)) return super[Symbol.hasInstance](value);
    return isMosaikError(value);
  }
}

/**
 * True if the value is a {@link MosaikError}. If you pass `code` or `detail`, they must match too.
 * It also recognises errors from another installed copy of mosaik.
 *
 * @example
 * ```ts
 * function httpStatusOf(error: unknown): number {
 *   if (isMosaikError(error, "INVALID_VALUE")) return 400;
 *   return isMosaikError(error) && error.retryable ? 503 : 500;
 * }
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
 * import { inspectable } from "@mosaik/primitives/internal";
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
  // Its object fields may hold credentials.
  const ownFields = (key: string, part: unknown) =>
    key !== "" && typeof part === "object" ? undefined : part;
  try {
    return `: ${value instanceof Error ? value.message : JSON.stringify(value, ownFields)}`;
  } catch {
    return "";
  }
}

/** Reports a bug in mosaik: something happened that must never happen. The affected part stops. */
export class InvariantError extends Error {
  override readonly name: string = "InvariantError";
}

/**
 * Asserts an invariant. The check also runs in production.
 *
 * @throws {@link InvariantError} if `holds` is false.
 */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new InvariantError(`invariant broken: ${rule}`);
}

/**
 * The outcome of an operation that is expected to fail sometimes, such as decoding bytes from a
 * peer.
 */
export type Result<Value, Failure = Error> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly error: Failure };

/** Creates a successful {@link Result}. */
export function ok<Value>(value: Value): Result<Value, never> {
  return { ok: true, value };
}

/** Creates a failed {@link Result}. */
export function fail<Failure>(error: Failure): Result<never, Failure> {
  return { ok: false, error };
}

/**
 * A schema from any library that implements Standard Schema, such as zod, valibot, arktype or
 * effect. Writers pass values of the type `Input`, and readers receive values of the type `Output`.
 * The schema must validate synchronously.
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
/**
 * The maximum length of an issue, in characters. Libraries quote the value, which may come from a
 * peer.
 */
const issueLengthMax = 200;

/**
 * Validates a value synchronously, and returns the output of the schema. It never throws.
 *
 * A failure has the code `INVALID_VALUE`. Its `detail` is `schema` if the value does not match, and
 * `data.issues` then says where and why. It is `async-schema` if the schema validates
 * asynchronously, which mosaik cannot wait for without reordering values.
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
 * Checks the type of an argument, so that a program without a type checker also gets a clear error.
 *
 * @throws `TypeError` if `isValid` is false. The message names the type of the value, never the
 * value itself.
 * @example
 * ```ts
 * import { checkType } from "@mosaik/primitives/internal";
 *
 * const network: unknown = "weather";
 * checkType("network", "a string", network, typeof network === "string");
 * ```
 */
export function checkType(name: string, expected: string, value: unknown, isValid: boolean): void {
  if (!isValid) throw new TypeError(`${name} must be ${expected}, got ${describeType(value)}`);
}

function describeType(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  const type = Array.isArray(value) ? "array" : typeof value;
  return `${/^[ao]/.test(type) ? "an" : "a"} ${type}`;
}

/**
 * Checks an optional list of strings that a caller passed.
 *
 * @throws `TypeError` if the value is neither `undefined` nor an array of strings.
 */
export function checkStrings(name: string, value: unknown): void {
  if (value === undefined) return;
  if (!Array.isArray(value)) return checkType(name, "an array of strings", value, false);
  const at = value.findIndex((item) => typeof item !== "string");
  if (at < 0) return;
  throw new TypeError(
    `${name} must be an array of strings, got an array with ${describeType(value[at])} at index ${at}`,
  );
}

/**
 * Checks a definition that a caller passed.
 *
 * @param factory - The name of the function that creates such definitions, for the error message.
 * @throws `TypeError` if the definition is not an object with a name.
 */
export function checkDefinition(definition: unknown, factory: string): void {
  const isValid = typeof definition === "object" && definition !== null && "name" in definition;
  checkType("the first argument", `a definition made by ${factory}()`, definition, isValid);
}

/**
 * Checks the schemas in the options of a definition. A common mistake is to pass the schema itself
 * as the options.
 *
 * @throws `TypeError` if the options are a schema, or if one of the named options is not a Standard
 * Schema.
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
 * Checks an integer that a caller passed. `name` identifies it in the error message.
 *
 * @throws `RangeError` if the value is not an integer from `min` to `max`.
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

/** The longest delay, TTL or total timeout, in milliseconds: 30 years. Every `Date.now()` since 2000 is more. */
export const durationMsMax: number = 10_958 * 86_400_000;

/**
 * Refuses a duration that is so long that it is almost certainly a point in time, such as `Date.now() + 60_000`.
 *
 * @param advice - Tells the caller how to say "never".
 * @throws `RangeError` if the value is above {@link durationMsMax}.
 */
export function checkDuration(name: string, ms: number, advice: string): void {
  if (ms > durationMsMax) {
    const suspicion = Number.isFinite(ms) ? ", not a point in time" : "";
    throw new RangeError(
      `${name} must be a duration of at most 30 years${suspicion}, got ${ms}; ${advice}`,
    );
  }
}

/**
 * Checks a point in time that a caller passed.
 *
 * @throws `TypeError` if the value is not a `Date`, and `RangeError` if it is an invalid date.
 */
export function checkDate(name: string, value: Date): void {
  checkType(name, "a Date", value, value instanceof Date);
  if (Number.isNaN(value.getTime())) throw new RangeError(`${name} must be a valid Date`);
}
