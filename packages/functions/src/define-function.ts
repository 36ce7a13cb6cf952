import type { PeerRule } from "@mosaik/discovery";
import { checkPolicy } from "@mosaik/discovery/internal";
import {
  type Codec,
  type Digest,
  digest,
  isMosaikError,
  MosaikError,
  type Schema,
  type SchemaOption,
  superjsonCodec,
} from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkInteger,
  checkPlainName,
  checkSchemas,
  isPacked,
  nameWithoutZone,
  type OptionNames,
  type PackedForm,
  prepareValue,
  readValue,
  validate,
} from "@mosaik/primitives/internal";
import { freedValueBytesMin, valueBytesMax } from "./config.ts";
import { DeclaredError, type ErrorData, isDeclaredError } from "./errors.ts";
import { itemSchemaOf } from "./items.ts";

/** The id of one version of a function. */
export type FunctionId = Digest & { readonly __id: "function" };

/**
 * Returns the id of a function. Each version has its own id, so versions can be served side by
 * side.
 */
export function functionId(name: string, version: number): FunctionId {
  return digest("mosaik/function", name, String(version)) as FunctionId; // branded by its domain
}

/**
 * Which peers may serve and call a function. Callers check their handlers, and handlers check their
 * callers.
 */
export interface FunctionPolicy {
  /** The peers that may serve the function. Default: all nodes of the network. */
  readonly serve?: PeerRule;
  /** The peers that may call the function. Default: all nodes of the network. */
  readonly call?: PeerRule;
}

/** The part of a function's definition that its callers and handlers must agree on. */
export interface FunctionIdentity {
  /** The name that was passed to {@link defineFunction}. */
  readonly name: string;
  /** The version of the function. Different versions are separate functions. */
  readonly version: number;
  /** A hash of the name and the version. */
  readonly id: FunctionId;
  /** Rules for the peers that may serve and call the function. Default: all nodes of the network. */
  readonly allow?: FunctionPolicy;
  /** The codec of all values. Handlers refuse calls that use a different codec. */
  readonly codec: Pick<Codec, "id">;
}

/** Maps the code of each error that a function declares to the type of its data. */
export type DeclaredErrors = Readonly<Record<string, ErrorData>>;

/**
 * The definition of a function, as returned by {@link defineFunction}.
 *
 * `Input`, `Output` and `Errors` are the types that the other side receives. `Given`, `Returned`
 * and `Thrown` are the types that callers pass and that handlers return and throw. The two sets
 * differ only if a schema has defaults or transforms.
 */
export interface FunctionDefinition<
  Input,
  Output,
  Errors extends DeclaredErrors = DeclaredErrors,
  Given = Input,
  Returned = Output,
  Thrown = Errors,
> extends FunctionIdentity {
  /** The codec of all values. */
  readonly codec: Codec;
  /**
   * The schema that validates the input on both sides, or `undefined` if the input is not
   * validated.
   */
  readonly input: Schema<Input> | undefined;
  /**
   * The schema that validates the output on both sides, or `undefined` if the output is not
   * validated.
   */
  readonly output: Schema<Output> | undefined;
  /** The schemas of the declared errors' data, by error code. */
  readonly errors: { readonly [Code in keyof Errors]: Schema<Errors[Code]> };
  /** True if running a call twice does no harm. */
  readonly idempotent: boolean;
  /** True if a call follows something for as long as it can, and ends at once with its handler. */
  readonly subscription: boolean;
  /**
   * Returns the key that decides which handler gets a call. A key can run on two handlers at once
   * while handlers join or leave.
   */
  shardBy?(input: Input): string;
  /** Carries the types that callers pass and handlers return. It does not exist at run time. */
  "~send"?(given: Given, returned: Returned): void;
  /**
   * Creates a declared error for the handler to throw. The caller receives it as a
   * {@link DeclaredError} whose `data` has been validated by the error's schema.
   *
   * @example
   * ```ts
   * node.functions.serve(Price, (sku) => {
   *   const cents = prices.get(sku);
   *   if (cents === undefined) throw Price.error("UnknownSku", { sku });
   *   return cents;
   * });
   * ```
   */
  error<Code extends keyof Errors & string>(
    code: Code,
    data: Thrown[Code & keyof Thrown],
  ): DeclaredError<Code, Thrown[Code & keyof Thrown] & ErrorData>;
  /**
   * Returns true if `error` is this function's declared error with the given code, and narrows the
   * type of `error.data`.
   *
   * @example
   * ```ts
   * try {
   *   await node.functions.call(Quote, { sku: "B2" });
   * } catch (error) {
   *   if (!Quote.isError(error, "UnknownSku")) throw error;
   *   console.log(`we do not sell ${error.data.sku}`);
   * }
   * ```
   */
  isError<Code extends keyof Errors & string>(
    error: unknown,
    code: Code,
  ): error is DeclaredError<Code, Errors[Code]>;
}

/** The definition of a function with any input, output and errors. */
// biome-ignore lint/suspicious/noExplicitAny: the one type that definitions of all types fit
export type AnyFunction = FunctionDefinition<any, any, any, any, any, any>;

/** Options of {@link defineFunction}. */
export interface FunctionOptions<
  Input,
  Output,
  Errors extends DeclaredErrors,
  Given = Input,
  Returned = Output,
  Thrown = Errors,
> {
  /**
   * The schema of the input, from any Standard Schema library, or {@link itemsOf} for a streamed
   * input. Default: the input is not validated, and its type is `void`.
   */
  readonly input?: SchemaOption<Input, Given>;
  /**
   * The schema of the output, or {@link itemsOf} for a streamed output. Default: the output is not
   * validated, and its type is `void`.
   */
  readonly output?: SchemaOption<Output, Returned>;
  /**
   * The errors that callers can expect, as an object that maps each error code to the schema of its
   * data. Default: none.
   */
  readonly errors?: { readonly [Code in keyof Errors]: Schema<Errors[Code]> } & {
    readonly [Code in keyof Thrown]: SchemaOption<unknown, Thrown[Code]>;
  };
  /**
   * Rules for the peers that may serve and call the function, such as `jwtTickets()`. The rules in
   * `serve({ allow })` and `call({ peers })` apply as well. Default: all nodes of the network.
   */
  readonly allow?: FunctionPolicy;
  /**
   * The codec of all values. Default: superjson.
   *
   * With the default codec, values travel packed, without names and types, if both nodes derive the same form from
   * their Zod 4 schemas. That is decided separately for the input and the output, and changes no value or error. The
   * first inputs to a handler, the input of `callAll` and the data of declared errors are never packed. The limit of
   * 4 MiB applies to a value's size as superjson, but the limits on pending inputs and unread items count the bytes
   * as encoded.
   */
  readonly codec?: Codec;
  /**
   * The version of the schemas, an integer from 0 to 65,535. Increase it for every change that old
   * callers or handlers cannot read, and serve both versions until no node calls the old version.
   * Default: 1.
   */
  readonly version?: number;
  /**
   * Set this if running a call twice does no harm. A call is then repeated on another handler if
   * its handler is lost or has been silent for 5 to 8 seconds, and the first answer wins. Once two
   * handlers have died or fallen silent with a call, it goes to no third, because its input may be the
   * cause. Default: false, so the caller gets `UNKNOWN_OUTCOME` instead.
   *
   * A call is repeated only until it has begun to stream, and never after its handler has thrown. A leader that is
   * replaced counts as one of the two handlers, and handlers that fail at the same moment count once. A handler does
   * not count if it refuses the call, is closing gracefully, or was lost before the call was sent. A harmless call
   * also fails if it meets two separate faults, or runs beside a fatal call on both of its handlers.
   */
  readonly idempotent?: boolean;
  /**
   * Set this if the output has no natural end, like the edits of a room. It needs an `output` from
   * {@link itemsOf}. A call then ends at once when the function closes, when its handler's node
   * begins to close, or when either node takes the other for lost, which is after 5 to 8 seconds of
   * silence. The caller gets `UNKNOWN_OUTCOME`, and should call again. Default: false, so a running
   * call gets time to finish, as a download needs.
   *
   * The caller first reads the items that have arrived. `data.reason` is `closed` after a close, and `lost` after a
   * crash or silence. That holds even if the generator returns normally after its signal has aborted, but a generator
   * that returns earlier ends its call normally. A closing node refuses new subscriptions, even its own.
   *
   * You can add or remove this option without a new `version`. While the definitions differ, the handler's decides
   * what a close does, and the caller's decides the message and what counts as a failure. A node with the option ends
   * the call when either node takes the other for lost.
   *
   * @example
   * ```ts
   * const Follow = defineFunction("room.follow", {
   *   input: z.string(),
   *   output: itemsOf(z.string()),
   *   subscription: true,
   * });
   * ```
   */
  readonly subscription?: boolean;
  /**
   * Returns the routing key of a call. Calls with the same key go to the same handler, which keeps
   * caches warm. When a handler joins or leaves, only its keys move. Default: calls are balanced by
   * load.
   *
   * **This is not a lock: a key can run on two handlers at the same time.** When a handler joins,
   * leaves, is full or cannot be reached, new calls go to another handler while earlier calls are
   * still running. A single handler also runs the calls of a key concurrently. For exclusive work,
   * use `node.lead`, or a consumer group of a stream with `partitionBy`.
   *
   * A lock beside `shardBy` cannot protect state in memory, because the calls move to a new handler while the old
   * handler keeps the lock. Consecutive failures with the same key move only that key.
   */
  readonly shardBy?: (input: Input) => string;
}

const functionOptions: OptionNames<FunctionOptions<never, never, never>> = {
  input: true,
  output: true,
  errors: true,
  allow: true,
  codec: true,
  version: true,
  idempotent: "boolean",
  subscription: "boolean",
  shardBy: true,
};

/**
 * Defines a function that nodes can serve and call. The definition starts nothing. Put it in a
 * module that both callers and handlers import.
 *
 * @param name - 1 to 128 characters.
 * It must not contain `::`, which marks the names in a zone.
 * @throws `TypeError` for an unknown option, a value that is not a schema, or a `subscription`
 * without a streamed output. `RangeError` for a bad name or version.
 * @example
 * ```ts
 * const Quote = defineFunction("pricing.quote", {
 *   input: z.object({ sku: z.string() }),
 *   output: z.object({ cents: z.number() }),
 *   errors: { UnknownSku: z.object({ sku: z.string() }) },
 * });
 * ```
 */
export function defineFunction<
  Input = void,
  Output = void,
  Errors extends DeclaredErrors = Record<never, ErrorData>,
  Given = Input,
  Returned = Output,
  Thrown = Errors,
>(
  name: string,
  options: FunctionOptions<Input, Output, Errors, Given, Returned, Thrown> = {},
): FunctionDefinition<Input, Output, Errors, Given, Returned, Thrown> {
  checkDefineArguments("defineFunction", name, options, functionOptions);
  checkPolicy("allow", options.allow, { serve: true, call: true });
  checkSchemas(`the function "${name}"`, options, ["input", "output"]);
  checkPlainName("function", name);
  const { version = 1, codec = superjsonCodec, subscription = false, shardBy } = options;
  checkInteger("version", version, 0, 0xffff);
  if (subscription && itemSchemaOf(options.output) === undefined) {
    throw new TypeError(
      `the function "${name}" is a subscription, but its output is not streamed: use output: itemsOf(schema)`,
    );
  }
  const errors = options.errors ?? ({} as NonNullable<typeof options.errors>); // the type's default
  return {
    name,
    version,
    id: functionId(name, version),
    codec,
    input: options.input,
    output: options.output,
    errors,
    idempotent: options.idempotent ?? false,
    subscription,
    ...(options.allow && { allow: options.allow }),
    ...(shardBy && { shardBy }),
    error: (code, data) => new DeclaredError(name, code, data as typeof data & ErrorData),
    isError: (error, code): error is DeclaredError<typeof code, Errors[typeof code]> =>
      isDeclaredError(error, name) && error.code === code,
  };
}

/**
 * The error code for an invalid value. An invalid input was never sent, but an invalid output means
 * that the call ran.
 */
type ValueErrorCode = "INVALID_VALUE" | "UNREADABLE_VALUE";

/**
 * Encodes a value after validating it.
 *
 * @param form - The packed form of the schema, if the receiver reads it.
 * @throws MosaikError with `code` if it does not fit the schema or the codec, or with
 * `TOO_LARGE`.
 */
export function encodeCallValue(
  definition: Pick<AnyFunction, "name" | "codec">,
  schema: Schema | undefined,
  value: unknown,
  code: ValueErrorCode,
  form?: PackedForm<unknown>,
): Uint8Array {
  return (
    form?.encodeBorrowed(value, valueBytesMax)?.slice() ??
    encodeValid(definition, validateValue(definition, schema, value, code), code)
  );
}

/**
 * Frees the memory of a large encoded value that will not be read again. V8 would free it only in a full garbage
 * collection, and those would take a third of the processor time of a node that sends many such values.
 */
export function freeValue({ codec }: Pick<AnyFunction, "codec">, bytes: Uint8Array): void {
  // Another codec may have returned memory that the application or the codec still uses.
  if (bytes.byteLength < freedValueBytesMin || codec !== superjsonCodec) return;
  if (bytes.buffer instanceof ArrayBuffer) bytes.buffer.transfer?.(0);
}

function validateValue(
  { name, codec }: Pick<AnyFunction, "name" | "codec">,
  schema: Schema | undefined,
  value: unknown,
  code: ValueErrorCode,
): unknown {
  try {
    return prepareValue(schema, codec, value);
  } catch (cause) {
    throw invalid(name, code, cause);
  }
}

function encodeValid(
  { name, codec }: Pick<AnyFunction, "name" | "codec">,
  value: unknown,
  code: ValueErrorCode,
): Uint8Array {
  let bytes: Uint8Array;
  try {
    bytes = codec.encode(value);
  } catch (cause) {
    throw invalid(name, code, cause);
  }
  if (bytes.byteLength <= valueBytesMax) return bytes;
  const data = { bytes: bytes.byteLength };
  const message = `a value of "${name}" has ${data.bytes} bytes; at most ${valueBytesMax} are allowed`;
  throw new MosaikError("TOO_LARGE", message, { data });
}

/**
 * Encodes the input of a call. Streamed items are sent later, when a handler has accepted the call.
 *
 * @param form - The packed form of the input, if the handler is likely to read it.
 * @throws `INVALID_VALUE` or `TOO_LARGE`.
 */
export function encodeInput(
  definition: AnyFunction,
  input: unknown,
  form: PackedForm<unknown> | undefined,
): {
  readonly value: Uint8Array;
  readonly items: AsyncIterable<unknown> | undefined;
  /** The input as the handler will get it, if the function has `shardBy`. */
  readonly valid: unknown;
} {
  const code = "INVALID_VALUE";
  if (itemSchemaOf(definition.input) !== undefined) {
    const items = itemsIn(definition, definition.input, input, code);
    return { value: new Uint8Array(0), items, valid: items };
  }
  if (definition.shardBy === undefined) {
    const value = encodeCallValue(definition, definition.input, input, code, form);
    return { value, items: undefined, valid: undefined };
  }
  const valid = validateValue(definition, definition.input, input, code);
  const packed = form?.encodeOutputBorrowed(valid, valueBytesMax)?.slice();
  return { value: packed ?? encodeValid(definition, valid, code), items: undefined, valid };
}

/**
 * Returns the items of a streamed input or output.
 *
 * @throws MosaikError with `code` if the value is not an async iterable.
 */
export function itemsIn(
  { name }: Pick<AnyFunction, "name">,
  schema: Schema | undefined,
  value: unknown,
  code: ValueErrorCode,
): AsyncIterable<unknown> {
  const result = validate(schema as Schema<AsyncIterable<unknown>>, value); // the schema of `itemsOf`
  if (!result.ok) throw invalid(name, code, result.error);
  return result.value;
}

/**
 * Decodes a value and validates it.
 *
 * @param form - The packed form of the schema, if the sender may have used it.
 * @throws MosaikError with `code` if it does not fit the schema or the codec.
 */
export function decodeCallValue(
  { name, codec }: Pick<AnyFunction, "name" | "codec">,
  schema: Schema | undefined,
  bytes: Uint8Array,
  code: ValueErrorCode,
  form?: PackedForm<unknown>,
): unknown {
  if (form !== undefined && isPacked(bytes)) {
    const unpacked = form.decode(bytes);
    if (!unpacked.ok) throw invalid(name, code, unpacked.error);
    return unpacked.value;
  }
  const decoded = codec.decode(bytes);
  if (!decoded.ok) throw invalid(name, code, decoded.error);
  const read = readValue(schema, decoded.value);
  if (!read.ok) throw invalid(name, code, read.error);
  return read.value;
}

/**
 * Decodes an error that a function declares.
 *
 * @throws `UNREADABLE_VALUE` if its data does not fit the schema or the codec.
 */
export function decodeError(
  definition: AnyFunction,
  code: string,
  bytes: Uint8Array,
): DeclaredError {
  const data = decodeCallValue(definition, definition.errors[code], bytes, "UNREADABLE_VALUE");
  return new DeclaredError(nameWithoutZone(definition.name), code, data as ErrorData); // by its schema
}

/**
 * Encodes the data of an error that a handler threw.
 *
 * @throws `UNREADABLE_VALUE` if it does not fit the schema or the codec.
 */
export function encodeError(definition: AnyFunction, error: DeclaredError): Uint8Array {
  return encodeCallValue(definition, definition.errors[error.code], error.data, "UNREADABLE_VALUE");
}

function invalid(name: string, code: ValueErrorCode, cause: unknown): MosaikError {
  const which = code === "INVALID_VALUE" ? "input" : "output";
  const why = isMosaikError(cause) ? `: ${cause.message}` : "";
  return new MosaikError(code, `invalid ${which} of the function "${name}"${why}`, { cause });
}
