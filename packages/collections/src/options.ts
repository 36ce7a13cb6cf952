import {
  type CollectionKey,
  type CollectionLimit,
  checkCollectionName,
  type KeySelection,
  type Lifetime,
  ttlMsMax,
  type WaitOptions,
} from "@mosaik/keyspace";
import {
  type Codec,
  checkDefineArguments,
  checkInteger,
  checkOptions,
  checkSchemas,
  checkType,
  type OptionNames,
  type SchemaOption,
} from "@mosaik/primitives";

/** Options of the definition of a collection with values. */
export interface ValueOptions<Value, Input = Value> {
  /**
   * The schema of the values, from any Standard Schema library. Each node checks what it writes and what it reads, so
   * releases with different schemas can share a collection.
   */
  readonly schema: SchemaOption<Value, Input>;
  /**
   * How values are turned into bytes. It cannot change once the collection exists. A value that is just a number
   * bypasses the codec, so that data nodes can increment it. Default: superjson.
   */
  readonly codec?: Codec | undefined;
}

export const valueOptions: OptionNames<ValueOptions<never>> = { schema: true, codec: true };

/**
 * The limit of one collection, within the quota of the whole key space. A write that would exceed it fails with
 * `QUOTA_EXCEEDED`, and changes nothing.
 *
 * The data nodes store it with the collection, so it also holds for nodes whose definition has no `limit`. If
 * definitions differ, the one that has opened or written last counts. `limit: {}` removes a stored limit.
 */
export interface LimitOptions {
  /** The most entries. Default: no limit. */
  readonly entries?: number | undefined;
  /** The most bytes of encoded keys and values, as `node.data.list()` reports them. Default: no limit. */
  readonly bytes?: number | undefined;
}

/** The limit of a map or a set, which can also make it a cache. */
export interface CacheLimitOptions extends LimitOptions {
  /**
   * What a write does that would exceed the limit. Default: `"refuse"`.
   *
   * With `"evict"` it removes the entries that were **written longest ago**. This is not LRU: reads do not count,
   * because they do not pass through the log. Watchers see a change of the kind `evicted`. In a full key space a cache
   * also evicts its own entries to make room, and never those of another collection.
   */
  readonly whenFull?: "refuse" | "evict" | undefined;
}

const limitOptions: OptionNames<LimitOptions> = { entries: true, bytes: true };
const cacheLimitOptions: OptionNames<CacheLimitOptions> = { ...limitOptions, whenFull: true };

/** Checks the `limit` of a definition, and returns it as a part of its collection. @throws `TypeError` or `RangeError`. */
export function readLimit(
  name: string,
  options: CacheLimitOptions | undefined,
  { mayEvict }: { readonly mayEvict: boolean },
): { readonly limit?: CollectionLimit } {
  if (options === undefined) return {};
  const owner = `the limit of "${name}"`;
  const isObject = typeof options === "object" && options !== null;
  checkType(owner, "an object such as { entries: 10_000 }", options, isObject);
  checkOptions(owner, options, mayEvict ? cacheLimitOptions : limitOptions);
  const { entries, bytes, whenFull = "refuse" } = options;
  if (entries !== undefined) checkInteger(`entries in ${owner}`, entries, 1);
  if (bytes !== undefined) checkInteger(`bytes in ${owner}`, bytes, 1);
  const isPolicy = whenFull === "refuse" || whenFull === "evict";
  checkType(`whenFull in ${owner}`, '"refuse" or "evict"', whenFull, isPolicy);
  const evicts = whenFull === "evict";
  if (evicts && (entries ?? bytes) === undefined)
    throw new TypeError(`${owner} needs entries or bytes, or it would never evict anything`);
  return { limit: { entries, bytes, evicts } };
}

/** Options of a write that can give an entry a TTL. */
export interface TtlOptions extends WaitOptions {
  /** How long the entry lives after this write, in whole milliseconds from 1 to 100 years. */
  readonly ttlMs?: number | undefined;
}

export const ttlOptions: OptionNames<TtlOptions> = { ttlMs: true, signal: true };

/** Options of `set`. Without `ttlMs` and `keepTtl`, the entry never expires, even if it had a TTL before. */
export interface SetOptions extends TtlOptions {
  /** Whether the entry keeps the TTL that it has. It cannot be combined with `ttlMs`. Default: false. */
  readonly keepTtl?: boolean | undefined;
}

export const setOptions: OptionNames<SetOptions> = { ...ttlOptions, keepTtl: "boolean" };

/** Options of `increment`. */
export interface IncrementOptions extends WaitOptions {
  /** The TTL in milliseconds, if the increment creates the entry. An existing entry keeps its TTL. Default: none. */
  readonly ttlMs?: number | undefined;
  /** The increment is refused if its result would be lower than this. Default: no limit. */
  readonly min?: number | undefined;
  /** The increment is refused if its result would be higher than this. Default: no limit. */
  readonly max?: number | undefined;
}

export const incrementOptions: OptionNames<IncrementOptions> = {
  ...ttlOptions,
  min: true,
  max: true,
};

/** Selects entries of a local copy. */
export interface RangeOptions<K> extends KeySelection<K> {
  /** The most entries to return. Default: all. */
  readonly limit?: number | undefined;
}

export const rangeOptions: OptionNames<RangeOptions<CollectionKey>> = {
  prefix: true,
  start: true,
  end: true,
  reverse: "boolean",
  limit: true,
};

/** Selects entries on the data nodes. */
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
  const { schema, codec } = options;
  const hasSchema = schema !== undefined;
  checkType(`\`schema\` of "${name}"`, "a schema, such as z.string()", schema, hasSchema);
  checkSchemas(`"${name}"`, options, ["schema", "key"]);
  const isCodec = codec === undefined || typeof codec?.id === "string";
  checkType(`\`codec\` of "${name}"`, "a codec, such as jsonCodec", codec, isCodec);
}

/**
 * What a write with these options does to the TTL.
 *
 * @param otherwise - what it does if the options say nothing.
 * @throws `RangeError` or `TypeError` for a TTL that cannot be kept.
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
  checkInteger(`ttlMs of a write to "${collection}"`, ttlMs, 1, ttlMsMax);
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
