import { decodeUtf8, encodeUtf8 } from "../bytes.ts";
import { fail, isMosaikError, MosaikError, ok, type Result } from "../error.ts";
import { binaryTypeOf, isBinary } from "./binary.ts";
import { parseJson } from "./parse-json.ts";

/**
 * Converts values to bytes and back. The default is {@link superjsonCodec}. Peers compare the ids
 * of their codecs before they exchange data.
 *
 * If you write your own codec, its `decode` must handle arbitrary bytes: it must never throw and
 * never change a prototype.
 *
 * The steps, signals and progress of a job always use the default codec.
 */
export interface Codec<Value = unknown> {
  /** The name and version of the format, such as `superjson/1`. */
  readonly id: string;
  /**
   * Encodes a value.
   *
   * @throws `INVALID_VALUE` if the value cannot be encoded, or could not be decoded again.
   */
  encode(value: Value): Uint8Array;
  /**
   * Decodes bytes, or returns an `INVALID_VALUE` error. The value may share memory with the bytes,
   * so do not change them afterwards.
   */
  decode(bytes: Uint8Array): Result<Value, MosaikError<"INVALID_VALUE">>;
}

/**
 * The `codec` option of a definition, which must be able to encode the values of its schema. It gives the values their
 * type only if there is no schema, so a codec for any value, such as `jsonCodec`, does not make them `unknown`.
 */
export type CodecOption<Output, Input> =
  | (Omit<Codec, "encode"> & { readonly encode: (value: Output) => Uint8Array })
  | NoInfer<Codec<Input>>;

/** The maximum depth of nested values. */
export const codecDepthMax = 64;

/** Decodes with a library that throws; its errors become `INVALID_VALUE`. */
export function attemptDecode<Value>(
  id: string,
  decode: () => Value,
): Result<Value, MosaikError<"INVALID_VALUE">> {
  try {
    return ok(decode());
  } catch (cause) {
    if (isMosaikError(cause, "INVALID_VALUE")) return fail(cause);
    return fail(
      new MosaikError("INVALID_VALUE", `the bytes are not ${id}`, { detail: "malformed", cause }),
    );
  }
}

/**
 * Encodes with a library that throws.
 *
 * @throws `INVALID_VALUE` for errors of the library.
 */
export function attemptEncode(id: string, encode: () => Uint8Array): Uint8Array {
  try {
    return encode();
  } catch (cause) {
    if (isMosaikError(cause, "INVALID_VALUE")) throw cause;
    throw new MosaikError("INVALID_VALUE", `the value cannot be encoded as ${id}`, {
      detail: "unencodable",
      cause,
    });
  }
}

/** True for keys that can reach an object's prototype when the object is copied. */
export function isForbiddenKey(key: unknown): boolean {
  return key === "__proto__" || key === "constructor" || key === "prototype";
}

/**
 * True if a string survives UTF-8 encoding: it has no lone surrogate, and does not start with a
 * byte-order mark, which decoders drop.
 */
export function isExactText(text: string): boolean {
  return text.isWellFormed() && text.charCodeAt(0) !== 0xfeff;
}

/** Creates the error for a forbidden key. */
export function forbiddenKey(key: string): MosaikError<"INVALID_VALUE"> {
  const hint = key === "__proto__" ? "" : "; a definition with `codec: jsonCodec` accepts this key";
  return new MosaikError(
    "INVALID_VALUE",
    `an object must not have the key "${key}": it could change a prototype${hint}`,
    { detail: "forbidden-key" },
  );
}

/** Creates the error for a value that is nested too deeply. */
export function tooDeep(): MosaikError<"INVALID_VALUE"> {
  return new MosaikError(
    "INVALID_VALUE",
    `the value is nested more than ${codecDepthMax} levels deep`,
    { detail: "too-deep" },
  );
}

/** A type guard for object literals and objects without a prototype, even if another realm created them. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return true;
  return Object.getPrototypeOf(prototype) === null; // the `Object.prototype` of another realm
}

/**
 * The name of an object's built-in type, such as "Date" or "Blob", and "Object" for the application's classes.
 * Unlike `instanceof`, this works for objects of another realm, such as `node:vm`, jest or an iframe.
 */
export function builtInTypeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/**
 * Checks an instance of a class that is about to be written as its fields.
 *
 * @throws `INVALID_VALUE` if its content is not in its fields, as with a `Blob`, a promise, a stream, or a class
 * whose state is all private.
 */
export function throwIfOpaque(format: string, instance: object): void {
  const type = builtInTypeOf(instance);
  const isStream = Symbol.asyncIterator in instance;
  if (type === "Object" && !isStream && Object.keys(instance).length > 0) return;
  const name = (type === "Object" && instance.constructor?.name) || type;
  throw new MosaikError(
    "INVALID_VALUE",
    `${format} cannot encode a value of type ${name}, because its content is not in public fields: convert it to plain data first`,
    { detail: "unencodable" },
  );
}

/**
 * Checks a value of `JSON.parse`: at most {@link codecDepthMax} levels, and no forbidden key.
 *
 * @throws `INVALID_VALUE`.
 */
export function throwIfBadShape(value: unknown, depthLeft: number = codecDepthMax): void {
  if (typeof value !== "object" || value === null) return;
  if (depthLeft === 0) throw tooDeep();
  if (Array.isArray(value)) {
    // With `value[index]`, V8 would convert each array of fractions into an array of objects, which is slow.
    for (let index = 0; index < value.length; index++)
      throwIfBadShape(value.at(index), depthLeft - 1);
    return;
  }
  for (const key in value) {
    if (isForbiddenKey(key)) throw forbiddenKey(key);
    throwIfBadShape((value as Record<string, unknown>)[key], depthLeft - 1); // a key of it
  }
}

/**
 * Like {@link throwIfBadShape}, but refuses only the two paths by which a careless merge reaches a prototype:
 * `__proto__` and `constructor.prototype`. The superjson library refuses each of the three keys on its own.
 *
 * @throws `INVALID_VALUE`.
 */
export function throwIfUnsafeJson(
  value: unknown,
  depthLeft: number = codecDepthMax,
  parentKey = "",
): void {
  if (typeof value !== "object" || value === null) return;
  if (depthLeft === 0) throw tooDeep();
  if (Array.isArray(value)) {
    for (const item of value) throwIfUnsafeJson(item, depthLeft - 1);
    return;
  }
  for (const key in value) {
    if (key === "__proto__") throw forbiddenKey(key);
    if (key === "prototype" && parentKey === "constructor") {
      const message =
        'an object must not have the key "prototype" directly inside "constructor": it could change a prototype';
      throw new MosaikError("INVALID_VALUE", message, { detail: "forbidden-key" });
    }
    throwIfUnsafeJson((value as Record<string, unknown>)[key], depthLeft - 1, key); // a key of it
  }
}

/**
 * True if JSON encodes the value exactly and the result can be decoded: it has only JSON types, is
 * not too deep and has no forbidden key. `false` means that this is not known. A cycle counts as
 * too deep.
 */
export function isPlainJson(value: unknown, depthLeft: number = codecDepthMax): boolean {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return true;
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0);
  if (typeof value !== "object" || depthLeft === 0) return false;
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      if (!isPlainJson(value[index], depthLeft - 1)) return false;
    }
    return true;
  }
  if (value.constructor !== Object) return false; // much faster than `Object.getPrototypeOf`
  for (const key in value) {
    if (isForbiddenKey(key)) return false;
    if (!isPlainJson((value as Record<string, unknown>)[key], depthLeft - 1)) return false; // its key
  }
  return true;
}

/**
 * A codec that passes a `Uint8Array` through unchanged, without copying it. Any other value is a
 * `TypeError`.
 *
 * Received bytes are a view into a network buffer of 16 KiB or more. If you keep them for long,
 * copy them with `bytes.slice()`, or they keep that whole buffer in memory. Also copy them before
 * you transfer them to a thread, because a transfer empties the other items in that buffer.
 *
 * @example
 * ```ts
 * const Frames = defineStream("frames", { codec: rawCodec });
 * ```
 */
export const rawCodec: Codec<Uint8Array> = {
  id: "raw/1",
  encode(value) {
    if (!(value instanceof Uint8Array))
      throw new TypeError(
        "the raw codec encodes Uint8Arrays only: use another codec for other values",
      );
    return value;
  },
  decode: (bytes) => ok(bytes),
};

/**
 * A codec for plain JSON (RFC 8259). As with `JSON.stringify`, dates become strings, and a field that
 * is `undefined` is left out. With `INVALID_VALUE`, it refuses bigints, bytes, objects whose content
 * JSON would lose, such as maps and sets, and values that JSON would turn into `null`, such as `NaN`.
 *
 * Unlike the default codec, it accepts the keys `constructor` and `prototype`, so it suits JSON whose
 * fields others have named. It refuses `__proto__`, and `prototype` directly inside `constructor`.
 *
 * @example
 * ```ts
 * const Clicks = defineStream("clicks", { schema: z.object({ url: z.string() }), codec: jsonCodec });
 * ```
 */
export const jsonCodec: Codec = {
  id: "json/1",
  encode: (value) =>
    attemptEncode("JSON", () => {
      const text: string | undefined = JSON.stringify(value);
      if (text === undefined)
        throw new MosaikError("INVALID_VALUE", "JSON cannot encode this value", {
          detail: "unencodable",
        });
      if (!isPlainJson(value)) {
        if (isSuspect(text)) throwIfUnsafeJson(JSON.parse(text));
        throwIfContentIsLost(value);
      }
      return encodeUtf8(text);
    }),
  decode: (bytes) =>
    attemptDecode("JSON", () => {
      const text = decodeUtf8(bytes);
      const value: unknown = parseJson(text);
      if (isSuspect(text)) throwIfUnsafeJson(value);
      return value;
    }),
};

/** JSON would write a map as `{}`, bytes as an object with a field for each byte, and `NaN` as `null`. */
function throwIfContentIsLost(value: unknown, key: string | number = "", asksToJson = true): void {
  const isLeftOut = value === undefined || typeof value === "function" || typeof value === "symbol";
  if (isLeftOut && typeof key === "number")
    throw becomesNull(`an array item of type ${typeof value}`);
  if (typeof value === "number" && !Number.isFinite(value)) throw becomesNull(String(value));
  if (typeof value !== "object" || value === null) return;
  if (isBinary(value)) {
    const message = `JSON cannot encode a value of type ${binaryTypeOf(value)}: use the default codec, or send a base64 string`;
    throw new MosaikError("INVALID_VALUE", message, { detail: "unencodable" });
  }
  if (value instanceof Date && Number.isNaN(value.getTime())) throw becomesNull("an invalid date");
  if (asksToJson && hasToJson(value))
    return throwIfContentIsLost(value.toJSON(String(key)), key, false);
  if (Array.isArray(value)) {
    for (const [at, item] of value.entries()) throwIfContentIsLost(item, at);
    return;
  }
  if (!isPlainObject(value)) throwIfOpaque("JSON", value);
  for (const [name, item] of Object.entries(value)) throwIfContentIsLost(item, name);
}

/** True if JSON writes an object as the result of its method. It does not ask that result again. */
export function hasToJson(value: object): value is { toJSON(key: string): unknown } {
  return "toJSON" in value && typeof value.toJSON === "function";
}

function becomesNull(what: string): MosaikError {
  const message = `JSON cannot encode ${what}, which would arrive as null: replace it, or use the default codec`;
  return new MosaikError("INVALID_VALUE", message, { detail: "unencodable" });
}

/**
 * A cheap test of a JSON text. It returns `false` if the text certainly has no forbidden key and is
 * not too deep.
 */
function isSuspect(text: string): boolean {
  return (
    text.includes("__proto__") ||
    text.includes("prototype") ||
    text.includes("\\u") ||
    bracketsExceedDepth(text)
  );
}

function bracketsExceedDepth(text: string): boolean {
  let brackets = 0;
  for (const open of ["{", "["]) {
    for (let at = text.indexOf(open); at >= 0; at = text.indexOf(open, at + 1)) {
      if (++brackets > codecDepthMax) return true;
    }
  }
  return false;
}
