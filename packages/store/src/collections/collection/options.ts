import type { Codec, SchemaOption } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkDuration,
  checkInteger,
  checkSchemas,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { boundsIn } from "../../client/bounds.ts";
import type { WaitOptions } from "../../client/client.ts";
import { checkCollectionName } from "../../client/definition.ts";
import { limitIn, whenFullValues } from "../../engine/bounds.ts";
import type { CollectionKey } from "../../engine/encoding/key-format.ts";
import type { KeySelection } from "../../engine/encoding/keys.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import { checkNoSeparator, type SpaceOptions } from "../../engine/spaces/names.ts";
import type { Lifetime } from "../map/operations.ts";

/** The options that every collection with values accepts in its definition. */
export interface ValueOptions<Value, Input = Value> extends SpaceOptions {
  /**
   * The schema of the values, from any Standard Schema library. Each node checks what it writes and what it reads, so
   * releases with different schemas can share a collection.
   */
  readonly schema: SchemaOption<Value, Input>;
  /**
   * How values are encoded as bytes. The codec cannot change once the collection exists. Plain
   * numbers bypass the codec, so that the data nodes can increment them. Default: superjson.
   */
  readonly codec?: Codec | undefined;
  /**
   * What happens to the stored fields that this schema strips or reads as something else, as with `catch()`. Default:
   * `"keep"`. An object that is read then carries its stripped fields under a symbol, which a spread copies, and writing
   * it stores them again. `update`, `compareAndSet` and transactions fail with `REJECTED` for a field that is read as
   * something else. The first read of either kind logs a warning. `"drop"` overwrites both in silence, which suits caches.
   *
   * A spread and `Object.assign` copy the symbol, whereas JSON, codecs and `structuredClone` leave it out, and logs
   * show none of the fields. What a definition has written itself is never unknown to it, so `trim()` and defaults
   * need no option. An object without such fields has no symbol, and the symbol's value differs between two reads.
   *
   * An update is refused if an array loses more items with such fields than it loses in length. The objects inside
   * its items, such as `lines[].price`, are counted in the same way.
   *
   * Carried fields are stored as they were read, under any key of the same collection. `compareAndSet` does not
   * compare them, and keeps their current values. If the writer's schema knows such a field, it takes precedence over
   * a default, but not over a value that you give. In an update, a new object outside arrays gets the unknown fields
   * of the object that it replaces, and the very object that was read keeps its own, even if it has none.
   *
   * An object without such fields that is copied, or was read before the update, inherits those of the place that it
   * takes. If two objects are spread into one, it has only the fields of the last. A field that was read with a
   * fallback may be stored as that fallback by a plain `set`, or by a copy under another key. If the schema returns
   * instances that are frozen or have `toJSON`, or deletes fields from its input in place, only updates keep the
   * fields.
   */
  readonly unknownFields?: "keep" | "drop" | undefined;
  /**
   * The paths of the stored fields that this schema converts or removes on purpose, such as `"euros"`, `"address.zip"` or
   * `"lines[].euros"`. Reading them logs no warning. Writes overwrite them and all that they contain, while the
   * other fields stay protected. The path of the whole value is `""`. Default: none.
   */
  readonly convertedFields?: readonly string[] | undefined;
}

export const valueOptions: OptionNames<ValueOptions<never>> = {
  schema: true,
  codec: true,
  unknownFields: true,
  convertedFields: true,
  space: true,
};

/**
 * A size limit for one collection, within the quota of the whole key space. A write that would
 * exceed the limit fails with `QUOTA_EXCEEDED` and changes nothing.
 *
 * The data nodes store the limit when the collection is created, and it applies to every node. A
 * later definition can only raise it. Any other change takes `configure` on the handle.
 */
export interface LimitOptions {
  /** The maximum number of entries. Default: `Infinity`. */
  readonly entries?: number | undefined;
  /**
   * The maximum size of all encoded keys and values in bytes, as `node.data.list()` reports it.
   * Default: `Infinity`.
   */
  readonly bytes?: number | undefined;
}

/** A size limit for a map or a set. With `whenFull: "evict"`, the collection becomes a cache. */
export interface CacheLimitOptions extends LimitOptions {
  /**
   * What happens when a write would exceed the limit. Default: `"refuse"`, which fails the write
   * with `QUOTA_EXCEEDED`.
   *
   * `"evict"` removes the entries that were **written longest ago**. This is not LRU: reads do not
   * count, because they do not pass through the log. Watchers see a change of the kind `evicted`.
   * If the whole key space is full, a cache also evicts its own entries to make room, but never the
   * entries of another collection.
   */
  readonly whenFull?: "refuse" | "evict" | undefined;
}

/** Checks the `limit` of a definition, and returns it as a part of its collection. @throws `TypeError` or `RangeError`. */
export function readLimit(
  name: string,
  kind: "map" | "set" | "list",
  limit: CacheLimitOptions | undefined,
): Pick<CollectionRef, "bounds"> {
  const { bounds } = boundsIn(`"${name}"`, kind, { limit });
  if (bounds === undefined) return {};
  if (limit?.whenFull === "evict" && limitIn(bounds) === undefined)
    throw new TypeError(
      `the limit of "${name}" needs entries or bytes, or it would never evict anything`,
    );
  if (kind === "list") return { bounds };
  // Whoever states a limit without `whenFull` relies on refusals, and has to be warned if the collection evicts.
  return { bounds: { "limit.whenFull": whenFullValues.refuse, ...bounds } };
}

/** Options of a write that can give an entry a TTL. */
export interface TtlOptions extends WaitOptions {
  /**
   * The TTL: how long the entry lives after this write, in whole milliseconds from 1 to 30 years.
   * Each method says what it does without this option.
   *
   * The data nodes free the room of an expired entry whether or not anybody reads it, and watchers get a change of
   * the kind `expired`. An expired entry never comes back. One wrong clock, or a paused node, neither shortens nor
   * extends a TTL.
   */
  readonly ttlMs?: number | undefined;
}

export const ttlOptions: OptionNames<TtlOptions> = { ttlMs: true, signal: true };

/** Options of `set`. Without `ttlMs` and `keepTtl`, the entry never expires, even if it had a TTL before. */
export interface SetOptions extends TtlOptions {
  /** Keeps the entry's current TTL. It cannot be combined with `ttlMs`. Default: false. */
  readonly keepTtl?: boolean | undefined;
}

export const setOptions: OptionNames<SetOptions> = { ...ttlOptions, keepTtl: "boolean" };

/** Options of `increment`. */
export interface IncrementOptions extends WaitOptions {
  /** The TTL in milliseconds, if the increment creates the entry. An existing entry keeps its TTL. Default: none. */
  readonly ttlMs?: number | undefined;
  /** The lowest allowed result. Below it, the call fails with `REJECTED`. Default: no limit. */
  readonly min?: number | undefined;
  /** The highest allowed result. Above it, the call fails with `REJECTED`. Default: no limit. */
  readonly max?: number | undefined;
}

export const incrementOptions: OptionNames<IncrementOptions> = {
  ...ttlOptions,
  min: true,
  max: true,
};

/** Selects a range of keys in a replica. */
export interface RangeOptions<K> extends KeySelection<K> {
  /** The maximum number of entries to return. Default: all. */
  readonly limit?: number | undefined;
}

export const rangeOptions: OptionNames<RangeOptions<CollectionKey>> = {
  prefix: true,
  start: true,
  end: true,
  reverse: "boolean",
  limit: true,
};

/** Selects a range of keys to read from the data nodes. */
export interface ScanOptions<K> extends RangeOptions<K>, WaitOptions {}

export const scanOptions: OptionNames<ScanOptions<CollectionKey>> = {
  ...rangeOptions,
  signal: true,
};

/** Checks the arguments of a function such as `defineMap`. @throws `TypeError` or `RangeError`. */
export function checkDefinitionOptions(
  factory: string,
  name: string,
  options: { readonly schema: unknown; readonly codec?: Pick<Codec, "id"> | undefined },
  known: object,
): void {
  checkDefineArguments(factory, name, options, known);
  checkCollectionName(name);
  checkNoSeparator("a collection", name);
  const { schema, codec } = options;
  const hasSchema = schema !== undefined;
  checkType(`\`schema\` of "${name}"`, "a schema, such as z.string()", schema, hasSchema);
  checkSchemas(`"${name}"`, options, ["schema", "key"]);
  const isCodec = codec === undefined || typeof codec?.id === "string";
  checkType(`\`codec\` of "${name}"`, "a codec, such as jsonCodec", codec, isCodec);
}

/**
 * Returns what a write with these options does to the TTL.
 *
 * @param otherwise - what the write does if it has neither `ttlMs` nor `keepTtl`.
 * @throws `RangeError` or `TypeError` if the TTL is invalid.
 */
export function lifetimeOf(
  collection: string,
  { ttlMs, keepTtl }: SetOptions = {},
  otherwise: "keep" | "forever" = "forever",
): Lifetime {
  if (ttlMs === undefined) return keepTtl === true ? "keep" : otherwise;
  if (keepTtl === true) {
    throw new TypeError(`a write to "${collection}" cannot have both ttlMs and keepTtl`);
  }
  const name = `ttlMs of a write to "${collection}"`;
  checkDuration(name, ttlMs, "an entry that is set without ttlMs never expires");
  checkInteger(name, ttlMs, 1);
  return ttlMs;
}

/** The number of entries that a range may return. @throws `RangeError`. */
export function limitOf(collection: string, limit: number = Number.POSITIVE_INFINITY): number {
  if (limit !== Number.POSITIVE_INFINITY) checkInteger(`the limit for "${collection}"`, limit, 0);
  return limit;
}

/** The items of an iterable. A string is refused, because it would be taken apart into characters. @throws `TypeError`. */
export function arrayFrom<Item>(name: string, items: Iterable<Item>): Item[] {
  const isIterable = typeof items === "object" && items !== null && Symbol.iterator in items;
  checkType(name, "an array or another iterable", items, isIterable);
  return [...items];
}
