import { MosaikError, type Schema, superjsonCodec } from "@mosaik/primitives";
import { copyValue, prepareValue, validate } from "@mosaik/primitives/internal";
import { encodedKeyBytesMax } from "../../config.ts";
import { type Key, prefixRange, type Range } from "../table.ts";
import { anyValue } from "./any-value.ts";
import { describePlace, invalid, unreadable, type ValuePlace } from "./errors.ts";
import {
  type CollectionKey,
  decodeKey,
  encodeKey,
  encodeKeyPrefix,
  isCollectionKey,
} from "./key-format.ts";

/** What keys of a type can begin with: a text for strings, and the first elements for tuples. */
export type KeyPrefix<K> = K extends string
  ? string
  : K extends readonly CollectionKey[]
    ? readonly K[number][]
    : never;

/** Selects keys. All the conditions that are given must hold. */
export interface KeySelection<K> {
  /**
   * Only strings that begin with this text, or tuples that begin with these elements. A schema cannot be applied to a
   * part of a key, so if yours normalizes keys, give the prefix as it is stored: `"ann"`, not `"Ann"`.
   */
  readonly prefix?: KeyPrefix<K> | undefined;
  /** The lowest key, which is included. A whole key is normalized by the schema; a part of one is used as it is. */
  readonly start?: K | KeyPrefix<K> | undefined;
  /** The end of the range, which is excluded. It is normalized as `start` is. */
  readonly end?: K | KeyPrefix<K> | undefined;
  /** Whether to go from the highest key of the range to the lowest. Default: false. */
  readonly reverse?: boolean | undefined;
}

/** Selects the keys that a watch follows, with at most one of these options. Default: all keys. */
export interface WatchedKeys<K> {
  /** Only this key of a map, or this member of a set. */
  readonly key?: K;
  /** Only strings that begin with this text, or tuples that begin with these elements. */
  readonly prefix?: KeyPrefix<K> | undefined;
}

const keyTypes =
  "it must be a string, a number other than NaN, a bigint of 64 bits, a boolean, or a tuple of these";

/** Validates, encodes and decodes the keys of one collection. Its errors name the collection and the field. */
export class Keys<K extends CollectionKey> {
  readonly #collection: string;
  readonly #schema: Schema<K> | undefined;
  readonly #field: string;
  readonly #bytesMax: number;

  /**
   * @param schema - it may normalize keys, as `trim()` does, but not convert them. Default: any string.
   * @param field - what errors call a key.
   * @param bytesMax - the longest encoded key, for a kind that puts something before it.
   */
  constructor(
    collection: string,
    schema: Schema<K> | undefined,
    field = "key",
    bytesMax: number = encodedKeyBytesMax,
  ) {
    this.#bytesMax = bytesMax;
    this.#collection = collection;
    this.#schema = schema;
    this.#field = field;
  }

  /** @throws `INVALID_VALUE` if the key does not fit the schema, or `TOO_LARGE`. */
  encode(key: K): Key {
    const encoded = encodeKey(this.#validate(key));
    if (encoded.length <= this.#bytesMax) return encoded;
    const place = this.#place();
    const message = `${describePlace(place)} has ${encoded.length} bytes, but at most ${this.#bytesMax} are allowed; use a hash of it instead`;
    throw new MosaikError("TOO_LARGE", message, { data: { ...place, bytes: encoded.length } });
  }

  /** @throws `UNREADABLE_VALUE` if the key does not fit the schema of this node. */
  decode(encoded: Key): K {
    const key = this.#schema === anyValue ? decodeAnyKey(encoded) : decodeKey(encoded);
    const problem = this.#problemOf(key);
    if (problem === undefined) return key as K; // the schema has accepted it
    throw unreadable({ ...this.#place(), key }, problem);
  }

  /**
   * Returns the encoded prefix that the matching keys begin with, which is empty if there is no
   * prefix. @throws `INVALID_VALUE`.
   */
  prefix(prefix: KeyPrefix<K> | undefined): Key {
    if (prefix === undefined) return "";
    const given: unknown = prefix;
    if (typeof given === "string") this.#checkIsNormalized(given);
    if (typeof given === "string" || (isCollectionKey(given) && typeof given === "object")) {
      return encodeKeyPrefix(given);
    }
    throw invalid(this.#place("prefix"), "it must be a string, or the first elements of a tuple");
  }

  /** Returns the encoded prefix of the keys that a watch follows. @throws `TypeError` or `INVALID_VALUE`. */
  watched(selection: WatchedKeys<K> = {}): Key {
    // A key that is `undefined` by mistake is refused below, because it must not select all keys.
    if (!("key" in selection)) return this.prefix(selection.prefix);
    if (selection.prefix !== undefined) {
      throw new TypeError(`a watch of "${this.#collection}" cannot have both key and prefix`);
    }
    // No encoded key is the prefix of another key.
    return this.encode(selection.key as K); // `encode` validates it
  }

  /** Encodes a range. Its bounds need not fit the schema, because they need not be keys. @throws `INVALID_VALUE`. */
  range({ prefix, start, end, reverse = false }: KeySelection<K> = {}): Range {
    const outer = prefixRange(this.prefix(prefix));
    const starts = [outer.start, this.#bound("start", start)].filter((key) => key !== undefined);
    const ends = [outer.end, this.#bound("end", end)].filter((key) => key !== undefined);
    const lowestEnd = ends.sort()[0];
    return {
      start: starts.sort().at(-1) ?? "",
      ...(lowestEnd !== undefined && { end: lowestEnd }),
      reverse,
    };
  }

  /**
   * A prefix that the schema would change matches no key. It is tried as the beginning of a longer key, because `trim()`
   * changes the key "new ", but not the keys that begin with it.
   */
  #checkIsNormalized(prefix: string): void {
    const key = this.#normalizeBound(`${prefix}a`);
    if (typeof key !== "string" || key.startsWith(prefix)) return;
    const problem = `no key can begin with ${JSON.stringify(prefix)}, because the key schema turns ${JSON.stringify(`${prefix}a`)} into ${JSON.stringify(key)}; pass the prefix in the form in which keys are stored`;
    throw invalid(this.#place("prefix"), problem);
  }

  #bound(field: string, bound: unknown): Key | undefined {
    if (bound === undefined) return undefined;
    if (isCollectionKey(bound)) return encodeKey(this.#normalizeBound(bound));
    throw invalid(this.#place(field), keyTypes);
  }

  /**
   * A bound that the schema accepts means the same key as it does in `get`. Any other bound is only
   * a position.
   */
  #normalizeBound(bound: CollectionKey): CollectionKey {
    if (this.#schema === undefined) return bound;
    const validated = validate(this.#schema, copyValue(bound));
    if (!validated.ok || !isCollectionKey(validated.value)) return bound;
    const key: CollectionKey = validated.value;
    // The first elements of a tuple stand before all keys that begin with them, so defaults must not complete them.
    const isCompleted = Array.isArray(bound) && Array.isArray(key) && key.length > bound.length;
    return isCompleted ? bound : key;
  }

  #validate(key: unknown): CollectionKey {
    if (this.#schema === undefined) {
      if (typeof key === "string") return key;
      const problem = `expected a string, got ${key === null ? "null" : typeof key}; other types need a \`key\` schema in the definition`;
      throw invalid(this.#place(), problem);
    }
    let prepared: K;
    try {
      prepared = prepareValue(this.#schema, superjsonCodec, key);
    } catch (error) {
      throw invalid(this.#place(), error);
    }
    if (isCollectionKey(prepared)) return prepared;
    throw invalid(this.#place(), keyTypes);
  }

  #problemOf(key: CollectionKey): Error | undefined {
    if (this.#schema === undefined) {
      return typeof key === "string" ? undefined : new Error("it is not a string");
    }
    // Some validators change their argument, and tuples are frozen.
    const validated = validate(this.#schema, copyValue(key));
    return validated.ok ? undefined : validated.error;
  }

  #place(field: string = this.#field): ValuePlace {
    return { collection: this.#collection, field };
  }
}

/** A faulty client may have stored any bytes. A tool reads them as a string, so that they do not hide the other keys. */
export function decodeAnyKey(encoded: Key): CollectionKey {
  try {
    return decodeKey(encoded);
  } catch {
    return encoded;
  }
}
