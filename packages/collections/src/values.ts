import {
  type Codec,
  copyValue,
  encodeUtf8,
  equalBytes,
  isPlainData,
  isSameValue,
  MosaikError,
  type PreparedValue,
  prepareValue,
  type Schema,
  superjsonCodec,
  superjsonText,
  validate,
} from "@mosaik/primitives";
import { RefusedChange } from "./errors.ts";

/**
 * A committed value. Its bytes are equal on all members, whatever their schemas are: members apply changes
 * without a schema, which only checks values where they are written, and reads them.
 */
export class Stored<Value> {
  /** The value as the schema of this node reads it; `undefined` until it is read. */
  value: Value | undefined;
  /** Short bytes are kept as text with one character each: a `Uint8Array` takes 200 bytes more. */
  readonly #content: Uint8Array | string;

  /** Copies the bytes, which may be part of a larger buffer. */
  constructor(bytes: Uint8Array) {
    const isShort = bytes.byteLength <= shortBytesMax;
    // a spread would take eight times as long
    this.#content = isShort
      ? Reflect.apply(String.fromCharCode, undefined, bytes)
      : new Uint8Array(bytes);
  }

  /** The bytes as they are kept: a text has one character for each. */
  get content(): Uint8Array | string {
    return this.#content;
  }

  get bytes(): Uint8Array {
    const content = this.#content;
    if (typeof content !== "string") return content;
    const bytes = new Uint8Array(content.length);
    for (let at = 0; at < bytes.length; at++) bytes[at] = content.charCodeAt(at);
    return bytes;
  }
}

/** Longest value that is kept as text, bytes: with longer ones little would be saved. */
const shortBytesMax = 1_024;

/** In a comparison, this stands in place of the expected bytes if no stored value can be the expected one. */
const nothing = false;

/** The value that a comparison expects, and the bytes that it is stored as if those follow from the value. */
export class Expected {
  readonly value: unknown;
  readonly bytes: Uint8Array | typeof nothing;

  constructor(value: unknown, bytes: Uint8Array | typeof nothing) {
    this.value = value;
    this.bytes = bytes;
  }
}

/** Validates, encodes and decodes the values of a collection. */
export class Values<Value> {
  readonly #codec: Codec<Value>;
  readonly #schema: Schema<Value>;
  readonly #updates: AnyUpdates;
  readonly #hasUpdates: boolean;

  constructor(codec: Codec<Value>, schema: Schema<Value>, updates: Updates<Value> = {}) {
    this.#codec = codec;
    this.#schema = schema;
    this.#updates = updates;
    this.#hasUpdates = Object.keys(updates).length > 0;
  }

  /** The same codec and updates with the schema of other values. */
  readBy(other: Values<Value>): Values<Value> {
    return new Values(this.#codec, other.#schema, this.#updates as Updates<Value>); // they were given as such
  }

  /**
   * Validates and encodes a value from the application.
   *
   * @throws MosaikError if the value is not valid.
   */
  encodeInput(value: unknown): Uint8Array {
    const prepared = this.#prepare(value);
    if (prepared.value === undefined) throw new TypeError("a value must not be undefined");
    return prepared.encodedInput ?? this.#codec.encode(prepared.value);
  }

  /**
   * The same for a value that may be `undefined`.
   *
   * @throws MosaikError if the value is not valid.
   */
  encodeOptionalInput(value: unknown): Uint8Array | undefined {
    return value === undefined ? undefined : this.encodeInput(value);
  }

  /**
   * Takes the bytes of a value from a command or a snapshot.
   *
   * @throws RefusedChange if there are none.
   */
  collection(bytes: unknown): Stored<Value> {
    if (!(bytes instanceof Uint8Array)) throw new RefusedChange("a value is missing");
    return new Stored(bytes);
  }

  /**
   * The same for bytes that may be missing.
   *
   * @throws RefusedChange
   */
  storeOptional(bytes: unknown): Stored<Value> | undefined {
    return bytes === undefined || bytes === null ? undefined : this.collection(bytes);
  }

  /**
   * Calls an update with a committed value, and encodes the result; `undefined` if there is none.
   *
   * @throws RefusedChange
   */
  update(
    [name, argument]: readonly unknown[],
    before: Stored<Value> | undefined,
  ): Stored<Value> | undefined {
    const value = before && this.#committed(before.bytes);
    const next = runUpdate(this.#updates, name, value, argument);
    if (next === undefined) return undefined;
    try {
      return new Stored(this.#codec.encode(next as Value)); // the update returns this type
    } catch {
      throw new RefusedChange("a value cannot be encoded");
    }
  }

  /**
   * The value as the schema of this node reads it, frozen. It is shared with other readers, unless it has a
   * part that cannot be frozen: then each reader gets a copy.
   *
   * @throws `UNREADABLE_VALUE`
   */
  read(stored: Stored<Value>, key?: CollectionKey): Value {
    if (stored.value !== undefined) return stored.value;
    const value = this.decode(stored.bytes, key);
    if (freezeDeep(value)) stored.value = value;
    return value;
  }

  /**
   * A new copy of the value as the schema of this node reads it.
   *
   * @throws `UNREADABLE_VALUE`
   */
  decode(bytes: Uint8Array, key?: CollectionKey): Value {
    try {
      const decoded = this.#decode(bytes);
      // An update may have stored a value that no writer has checked.
      if (decoded.ok && this.#hasUpdates) return this.#prepare(decoded.value).value;
      const validated = decoded.ok ? validate(this.#schema, decoded.value) : decoded;
      if (!validated.ok) throw validated.error;
      return validated.value;
    } catch (error) {
      throw unreadable("value", key, error as Error); // schemas and codecs fail with errors
    }
  }

  /** The value without a schema, as other nodes may have written it; `undefined` if it cannot be decoded. */
  show(bytes: Uint8Array): unknown {
    const decoded = this.#codec.decode(bytes);
    return decoded.ok ? decoded.value : undefined;
  }

  /**
   * Takes the value that a comparison expects from the application, which has read it: it is an output of
   * the schema, and must not be converted again.
   *
   * @throws `TypeError` if it cannot be compared.
   */
  expect(value: unknown): Expected {
    if (value === undefined) throw new TypeError("a value must not be undefined");
    const validated = validate(this.#schema, copyValue(value));
    if (validated.ok && isSameValue(validated.value, value)) {
      return new Expected(validated.value, this.#codec.encode(validated.value));
    }
    if (isPlainData(value)) return new Expected(copyValue(value), nothing);
    throw new TypeError(
      "the expected value contains an instance of a class, which cannot be compared",
    );
  }

  /**
   * The bytes that a comparison expects: those that were committed if this node reads them as the value that
   * the caller expects. They differ from the value's own bytes if the schema converts values, or if another
   * release wrote the value, for example without a new field.
   */
  expected(stored: Stored<Value> | undefined, expected: unknown): unknown {
    if (!(expected instanceof Expected)) return expected;
    const { value, bytes } = expected;
    if (stored === undefined || isExpected(stored.bytes, bytes)) return bytes;
    try {
      return isSameValue(this.read(stored), value) ? stored.bytes : bytes;
    } catch {
      return bytes; // this node cannot read the value, so the caller expects another one
    }
  }

  #prepare(value: unknown): PreparedValue<Value> {
    const prepared = prepareValue(this.#schema, this.#codec, value);
    if (prepared.encodedInput === undefined || !this.#hasUpdates) return prepared;
    // Updates run without the schema, so they would see euros where readers see cents.
    throw new TypeError(
      "the schema converts this value, which a collection with `updates` does not support: use compareAndSet instead of updates, or convert values before you write them",
    );
  }

  /** Decodes a value that shares no memory with the committed bytes, which the raw codec would return. */
  #decode(bytes: Uint8Array): ReturnType<Codec<Value>["decode"]> {
    return this.#codec.decode(this.#codec === superjsonCodec ? bytes : new Uint8Array(bytes));
  }

  /** @throws RefusedChange */
  #committed(bytes: Uint8Array): Value {
    const decoded = this.#decode(bytes);
    if (!decoded.ok) throw new RefusedChange("a value cannot be decoded");
    freezeDeep(decoded.value);
    return decoded.value;
  }
}

/**
 * Takes a key from a command.
 *
 * @throws RefusedChange
 */
export function decodeKey<Key extends CollectionKey>(part: unknown): Key {
  if (!isCollectionKey(part)) throw new RefusedChange("a key is missing");
  return normalKey(part) as Key; // writers have validated it
}

/**
 * A committed key, if the schema of this node accepts it.
 *
 * @throws `UNREADABLE_VALUE`
 */
export function readKey<Key extends CollectionKey>(key: Key, schema: Schema<Key>): Key {
  const validated = validate(schema, key);
  if (validated.ok) return key;
  throw unreadable("key", key, validated.error);
}

/**
 * The key under which a write with this key stores its value: the schema may trim it, for example. Returns a
 * key that is not valid unchanged, since no value has it.
 */
export function writtenKey<Key extends CollectionKey>(key: Key, schema: Schema<Key>): Key {
  const validated = validate(schema, copyValue(key));
  return validated.ok && isCollectionKey(validated.value) ? normalKey(validated.value) : key;
}

function unreadable(
  what: "key" | "value",
  key: CollectionKey | undefined,
  cause: Error,
): MosaikError {
  const where =
    key === undefined ? "" : what === "key" ? ` ${formatKey(key)}` : ` of ${formatKey(key)}`;
  const message = `the schema of this node cannot read the ${what}${where}: ${cause.message}; another release wrote it, and the collection still has it`;
  const data = key === undefined ? {} : { key };
  return new MosaikError("UNREADABLE_VALUE", message, { cause, data });
}

/**
 * Adds properties to a result. One that the schema of this node cannot read throws its error when it is used,
 * so that the others can still be.
 */
export function addReadable<Result extends object, Added extends object>(
  result: Result,
  reads: { readonly [Name in keyof Added]: () => Added[Name] },
): Result & Added {
  for (const name of Object.keys(reads) as (keyof Added)[]) {
    try {
      Reflect.set(result, name, reads[name]());
    } catch (error) {
      const get = (): never => {
        throw error;
      };
      Object.defineProperty(result, name, { get, enumerable: true });
    }
  }
  return result as Result & Added; // they were added above
}

/**
 * Iterates over items as `read` returns them. If it throws, the same iterator continues with the next item.
 */
export function reading<From, To>(
  items: IterableIterator<From>,
  read: (item: From) => To,
): IterableIterator<To> {
  const all: IterableIterator<To> = {
    next: () => {
      const { done, value } = items.next();
      return done ? { done, value } : { done: false, value: read(value) };
    },
    return: (value) => {
      items.return?.();
      return { done: true, value };
    },
    [Symbol.iterator]: () => all,
  };
  return all;
}

/**
 * Validates a list from a command.
 *
 * @throws RefusedChange
 */
export function decodeList(part: unknown): readonly unknown[] {
  if (!Array.isArray(part)) throw new RefusedChange("a list is missing");
  return part;
}

/**
 * Validates an index from 0 to `max` from a command.
 *
 * @throws RefusedChange
 */
export function decodeIndex(part: unknown, max: number): number {
  if (typeof part !== "number" || !Number.isInteger(part))
    throw new RefusedChange("an index is missing");
  if (part < 0 || part > max)
    throw new RefusedChange(`the index must be from 0 to ${max}, got ${part}`);
  return part;
}

/** True if a stored value is the one that a comparison in a command expects, or if both are missing. */
export function isExpected(stored: Uint8Array | undefined, expected: unknown): boolean {
  if (stored === undefined) return expected === undefined || expected === null;
  return expected instanceof Uint8Array && equalBytes(stored, expected);
}

/**
 * Validates a key from the application.
 *
 * @throws an error that says what is wrong.
 */
export function validateKey<Key extends CollectionKey>(key: Key, schema: Schema<Key>): Key {
  const { value, encodedInput } = prepareValue(schema, superjsonCodec, key);
  if (encodedInput !== undefined) {
    // A key that was read is used to look up and to write, so it would be converted again.
    throw new TypeError(
      "the schema converts this key: it may only normalize keys, as trim() does; convert the key before you use it",
    );
  }
  if (isCollectionKey(value)) return normalKey(value);
  throw new TypeError(
    "a key must be a string, a number, a bigint with 64 bits, a boolean or a list of these",
  );
}

/**
 * Functions that change values in place on every member. They are called with the current value (frozen;
 * `undefined` if there is none) and the caller's argument, and return the new value, or `undefined` to remove
 * it. **They must be deterministic:** no clock, no randomness, no state outside of the arguments. If a
 * function throws, the change is refused.
 *
 * Members can have different schemas, so none is applied to the value or the result: a field that another
 * release does not write can be missing, and a function must throw to refuse a result.
 */
export type Updates<Value> = Readonly<
  Record<string, (value: Value | undefined, argument: never) => Value | undefined>
>;

/** Updates of values of any type. */
type AnyUpdates = Readonly<Record<string, (value: never, argument: never) => unknown>>;

/** The argument type of an update; `undefined` if it has none. */
export type UpdateArgument<Update> = Update extends (
  value: never,
  ...rest: infer Rest extends readonly unknown[]
) => unknown
  ? Rest[0]
  : never;

/**
 * Encodes the argument of an update.
 *
 * @throws MosaikError
 */
export function encodeArgument(argument: unknown): Uint8Array {
  return superjsonCodec.encode(argument);
}

/** @throws RefusedChange */
function runUpdate(updates: AnyUpdates, name: unknown, value: unknown, bytes: unknown): unknown {
  const update =
    typeof name === "string" && Object.hasOwn(updates, name) ? updates[name] : undefined;
  if (update === undefined) throw new RefusedChange("the definition has no update with this name");
  if (!(bytes instanceof Uint8Array))
    throw new RefusedChange("the argument of an update is missing");
  const argument = superjsonCodec.decode(bytes);
  if (!argument.ok) throw new RefusedChange("the argument of an update cannot be decoded");
  try {
    return update(value as never, argument.value as never); // they come from the same definition
  } catch {
    throw new RefusedChange(`the update "${name}" threw an error`);
  }
}

/**
 * Freezes plain objects and arrays recursively. Returns false if the value contains other objects, such as
 * dates, bytes and maps, which cannot be frozen.
 */
function freezeDeep(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return true;
  if (!Array.isArray(value) && !isPlain(value)) return false;
  let isImmutable = true;
  for (const item of Object.values(value)) if (!freezeDeep(item)) isImmutable = false;
  Object.freeze(value);
  return isImmutable;
}

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

/** Approximate encoded size, which is equal for equal content. */
export function approximateBytes(part: unknown): number {
  if (part instanceof Uint8Array) return 4 + part.byteLength;
  if (typeof part === "string") return 4 + part.length;
  if (!Array.isArray(part)) return 9;
  let bytes = 4;
  for (const each of part) bytes += approximateBytes(each);
  return bytes;
}

/**
 * A key of a collection, or a value of a set: a string, a number except `NaN`, a bigint with 64 bits, a
 * boolean, or a list of these. Keys are equal if their types and contents are: `1` and `1n` are different
 * keys, `0` and `-0` are the same.
 */
export type CollectionKey = string | number | bigint | boolean | readonly CollectionKey[];

const depthMax = 16;
const bigintMin = -(2n ** 63n);
const bigintMax = 2n ** 64n - 1n;

/** True if a value is a valid key. */
export function isCollectionKey(
  value: unknown,
  depthLeft: number = depthMax,
): value is CollectionKey {
  switch (typeof value) {
    case "string":
    case "boolean":
      return true;
    case "number":
      return !Number.isNaN(value);
    case "bigint":
      return value >= bigintMin && value <= bigintMax;
    default:
      if (!Array.isArray(value) || depthLeft === 0) return false;
      return value.every((part) => isCollectionKey(part, depthLeft - 1));
  }
}

/** Normalizes a key: replaces `-0` and freezes lists. */
export function normalKey<Key extends CollectionKey>(key: Key): Key {
  if (key === 0) return 0 as Key; // 0 equals -0, so it has the same type
  if (!Array.isArray(key)) return key;
  return Object.freeze(key.map(normalKey)) as CollectionKey as Key; // the elements keep their types
}

/**
 * Compares keys: booleans, then numbers, bigints, strings by their UTF-16 code units, and lists by their
 * first difference, then by length.
 */
export function compareKeys(a: CollectionKey, b: CollectionKey): number {
  if (typeof a === "string" && typeof b === "string") return a < b ? -1 : a > b ? 1 : 0;
  if (typeof a === "number" && typeof b === "number") return a < b ? -1 : a > b ? 1 : 0;
  const rank = rankOf(a) - rankOf(b);
  if (rank !== 0) return rank;
  if (typeof a === "object" && typeof b === "object") return compareLists(a, b);
  return a < b ? -1 : a > b ? 1 : 0;
}

function compareLists(a: readonly CollectionKey[], b: readonly CollectionKey[]): number {
  const shared = Math.min(a.length, b.length);
  for (let at = 0; at < shared; at++) {
    const order = compareKeys(a[at] ?? false, b[at] ?? false);
    if (order !== 0) return order;
  }
  return a.length - b.length;
}

const ranks = { boolean: 0, number: 1, bigint: 2, string: 3, object: 4 } as const;

function rankOf(key: CollectionKey): number {
  return ranks[typeof key as keyof typeof ranks]; // a key has one of these types
}

/** Formats a key as JSON; a bigint as its digits and `n`. */
export function formatKey(key: CollectionKey): string {
  if (typeof key === "bigint") return `${key}n`;
  if (typeof key === "object") return `[${key.map(formatKey).join(",")}]`;
  return Number.isFinite(key) || typeof key !== "number" ? JSON.stringify(key) : String(key);
}

/**
 * Parses a key as {@link formatKey} writes it, or takes the text itself as a string, whichever matches the
 * schema first; `undefined` if neither does.
 */
export function parseKey(text: string, schema: Schema<CollectionKey>): CollectionKey | undefined {
  for (const candidate of [keyFromJson(text), text]) {
    if (candidate === undefined) continue;
    try {
      return validateKey(candidate, schema);
    } catch {
      // The other reading of the text may fit.
    }
  }
  return undefined;
}

/**
 * Formats a value as JSON or, if JSON cannot represent it, as superjson `{"json":…,"meta":…}`; `undefined` if
 * superjson cannot either.
 */
export function formatValue(value: unknown): string | undefined {
  try {
    const text = superjsonText(value);
    const isPlain = text.startsWith(head) && Object.keys(JSON.parse(text)).length === 1;
    return isPlain && !isEnvelope(value) ? text.slice(head.length, -1) : text;
  } catch {
    return undefined;
  }
}

/**
 * Parses a value from JSON or superjson.
 *
 * @throws SyntaxError if the text is neither.
 */
export function parseValue(text: string): unknown {
  const value: unknown = JSON.parse(text);
  const decoded = superjsonCodec.decode(encodeUtf8(isEnvelope(value) ? text : `${head}${text}}`));
  if (decoded.ok) return decoded.value;
  throw new SyntaxError(decoded.error.message);
}

/** The start of every value in superjson. */
const head = '{"json":';

/** True if a value looks like superjson: an object with `json`, and at most `meta` in addition. */
function isEnvelope(value: unknown): boolean {
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, "json")) return false;
  return Object.keys(value).every((name) => name === "json" || name === "meta");
}

function keyFromJson(text: string): CollectionKey | undefined {
  try {
    // Numbers without a JSON form are wrapped in an object.
    const marked = text.replace(/"(?:[^"\\]|\\.)*"|-?(?:\d+n|Infinity)/g, (part) =>
      part.startsWith('"') ? part : `{"number":"${part}"}`,
    );
    return keyIn(JSON.parse(marked));
  } catch {
    return undefined;
  }
}

function keyIn(value: unknown): CollectionKey | undefined {
  if (Array.isArray(value)) {
    const parts = value.map(keyIn);
    return parts.every((part) => part !== undefined) ? parts : undefined;
  }
  if (typeof value !== "object" || value === null)
    return isCollectionKey(value) ? value : undefined;
  const number = "number" in value ? String(value.number) : "";
  return number.endsWith("n") ? BigInt(number.slice(0, -1)) : Number(number);
}
