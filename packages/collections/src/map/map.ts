import {
  type CollectionDefinition,
  type CollectionKey,
  type CollectionRef,
  clearEntries,
  countEntries,
  deleteEntries,
  deleteEntry,
  type Entry,
  type Executor,
  expireEntry,
  getValues,
  hasEntry,
  type Key,
  type KeyPrefix,
  Keys,
  type KeyspaceClient,
  readBytesMax,
  setEntries,
  Values,
  type WaitOptions,
} from "@mosaik/keyspace";
import {
  checkOptions,
  checkType,
  type OptionNames,
  type Schema,
  waitOptions,
} from "@mosaik/primitives";
import { requestOverheadBytes } from "../config.ts";
import type { ChangeStream } from "../local/feed.ts";
import { FrozenValues } from "../local/frozen-values.ts";
import { followCollection } from "../local/replica.ts";
import {
  type Tracking,
  type WatchEvent,
  type WatchOptions,
  watchChanges,
  watchOptions,
} from "../local/watch.ts";
import {
  arrayFrom,
  type CacheLimitOptions,
  checkDefinitionOptions,
  type IncrementOptions,
  lifetimeOf,
  limitOf,
  readLimit,
  type ScanOptions,
  type SetOptions,
  scanOptions,
  setOptions,
  type TtlOptions,
  ttlOptions,
  type ValueOptions,
  valueOptions,
} from "../options.ts";
import { keyBytes, nextPart, RemoteTable } from "../remote-table.ts";
import { RemoteValues, type Slot } from "../remote-values.ts";
import { type MapChange, type MapReplica, type MapView, trackMap } from "./replica.ts";

/** Options of {@link defineMap}. */
export interface MapOptions<K, Value, Input = Value> extends ValueOptions<Value, Input> {
  /**
   * The schema of the keys: strings, numbers, bigints, booleans or tuples of these. It may normalize keys, as `trim()`
   * does, but not convert them. Default: any string.
   */
  readonly key?: Schema<K> | undefined;
  /**
   * A limit of its own, such as `{ bytes: 100e6 }`, or `{ entries: 10_000, whenFull: "evict" }` for a cache. Default:
   * only the quota of the key space.
   */
  readonly limit?: CacheLimitOptions | undefined;
}

const mapOptions: OptionNames<MapOptions<never, never>> = {
  ...valueOptions,
  key: true,
  limit: true,
};

/** What all handles of one definition share. */
interface MapParts<K extends CollectionKey, Value> {
  readonly collection: CollectionRef;
  readonly schema: Schema<Value>;
  readonly keys: Keys<K>;
  readonly values: Values<Value>;
  readonly tracking: Tracking<MapReplica<K, Value>, MapChange<K, Value>>;
}

/**
 * Defines a map that all nodes of a network share, sorted by key. Open it with `node.open`, or with `tx.open` in a
 * transaction.
 *
 * @param name - identifies the map in the network; 1 to 128 characters.
 * @throws `TypeError` or `RangeError` if the name or an option is invalid.
 * @example
 * ```ts
 * import { createNode, defineMap } from "mosaik";
 * import { z } from "zod";
 *
 * const Accounts = defineMap("accounts", { schema: z.number() });
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * const accounts = await node.open(Accounts);
 * await accounts.set("ann", 100);
 * await accounts.set("trial", 5, { ttlMs: 60_000 });
 * for await (const [name, balance] of accounts.entries({ prefix: "a" })) {
 *   console.log(name, balance); // ann 100
 * }
 * ```
 */
export function defineMap<K extends CollectionKey = string, Value = unknown, Input = Value>(
  name: string,
  options: MapOptions<K, Value, Input>,
): CollectionDefinition<SharedMap<K, Value, Input>, MapHandle<K, Value, Input>> {
  checkDefinitionOptions("defineMap", name, options, mapOptions);
  const { schema } = options;
  const keys = new Keys(name, options.key);
  const values = new Values<Value>(name, schema, options.codec);
  const limit = readLimit(name, options.limit, { mayEvict: true });
  const collection = { name, kind: "map", codec: values.codecId, ...limit };
  const tracking = trackMap(keys, new FrozenValues(values));
  const parts = { collection, schema, keys, values, tracking };
  return {
    ...collection,
    schemas: { value: schema, key: options.key },
    createHandle: (client) => new SharedMap(client, parts),
    createTransactionHandle: (transaction) => new MapHandle(transaction, parts),
  };
}

/**
 * The reads and writes of a map. `tx.open` returns this, and `node.open` returns a {@link SharedMap}, which has more.
 *
 * Reads are linearizable: they see every write that was acknowledged before, on any node. A write resolves once a
 * majority of the data nodes has stored it. Every method may reject with one of these errors:
 *
 * - `INVALID_VALUE` or `TOO_LARGE`: a key or a value cannot be stored, and nothing has changed.
 * - `UNREADABLE_VALUE`: a stored entry does not fit the schemas of this node. `data.key` says which.
 * - `QUOTA_EXCEEDED`: the key space or the map is full, and nothing has changed. Reads and deletes still work.
 * - `UNAVAILABLE` or `NO_QUORUM`: nothing has changed; try again later.
 * - `UNKNOWN_OUTCOME`: the write may have been applied, at most once.
 */
export class MapHandle<K extends CollectionKey = string, Value = unknown, Input = Value> {
  /** The name of the map. */
  readonly name: string;
  readonly #table: RemoteTable;
  readonly #remote: RemoteValues<Value>;
  readonly #keys: Keys<K>;
  readonly #values: Values<Value>;

  constructor(executor: Executor, { collection, schema, keys, values }: MapParts<K, Value>) {
    this.name = collection.name;
    this.#table = new RemoteTable(executor, collection);
    this.#remote = new RemoteValues(this.#table, values, schema);
    this.#keys = keys;
    this.#values = values;
  }

  /** The value of a key, or `undefined` if there is none or it has expired. Each call returns a new copy. */
  async get(key: K, options?: WaitOptions): Promise<Value | undefined> {
    return this.#remote.get(this.#slot(key), options);
  }

  /** Whether a key has a value. */
  async has(key: K, options?: WaitOptions): Promise<boolean> {
    checkOptions("has()", options, waitOptions);
    return this.#table.run(hasEntry, this.#keys.encode(key), options);
  }

  /** The number of entries. The data nodes keep count, so this is cheap however many there are. */
  async size(options?: WaitOptions): Promise<number> {
    checkOptions("size()", options, waitOptions);
    return this.#table.run(countEntries, null, options);
  }

  /**
   * The values of several keys, in the same order, with `undefined` for each missing key. Up to 1,000 keys, with 30 KiB
   * of keys and 256 KiB of values, are read at one version; more take several reads.
   */
  async getMany(keys: Iterable<K>, options?: WaitOptions): Promise<(Value | undefined)[]> {
    checkOptions("getMany()", options, waitOptions);
    const given = arrayFrom("the keys of getMany()", keys);
    const encoded = given.map((key) => this.#keys.encode(key));
    const found: (Value | undefined)[] = [];
    while (found.length < encoded.length) {
      const part = nextPart(encoded, found.length, keyBytes, readBytesMax - requestOverheadBytes);
      for (const bytes of await this.#table.run(getValues, part, options)) {
        found.push(bytes === null ? undefined : this.#values.decode(bytes, given[found.length]));
      }
    }
    return found;
  }

  /**
   * Stores a value of up to 500 KiB. **It removes an earlier TTL**, unless you pass `keepTtl` or a new `ttlMs`.
   *
   * @throws `RangeError` if `ttlMs` is not a positive integer.
   */
  async set(key: K, value: Input, options?: SetOptions): Promise<void> {
    return this.#remote.set(this.#slot(key), value, options);
  }

  /** Stores a value if the key has none, and returns whether it did. An existing entry and its TTL are left alone. */
  async setIfAbsent(key: K, value: Input, options?: TtlOptions): Promise<boolean> {
    checkOptions("setIfAbsent()", options, ttlOptions);
    return this.#remote.setIfAbsent(this.#slot(key), value, options);
  }

  /**
   * Replaces a value if it still equals `expected`, and returns whether it did. Values are compared by content, and the
   * order of fields does not matter. The entry keeps its TTL, unless you pass `ttlMs`.
   *
   * @param expected - a value as `get` returns it, or `undefined` if the key must have no value.
   * @param next - the new value, or `undefined` to delete the entry.
   * @example
   * ```ts
   * import { createNode, defineMap } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const orders = await node.open(defineMap("orders", { schema: z.enum(["paid", "shipped"]) }));
   * await orders.set("A-1", "paid");
   * console.log(await orders.compareAndSet("A-1", "paid", "shipped")); // true
   * console.log(await orders.compareAndSet("A-1", "paid", "shipped")); // false
   * ```
   */
  async compareAndSet(
    key: K,
    expected: Value | undefined,
    next: Input | undefined,
    options?: TtlOptions,
  ): Promise<boolean> {
    return this.#remote.compareAndSet(this.#slot(key), expected, next, options);
  }

  /**
   * Adds to a number atomically, and returns the new value. A missing entry counts as 0. The entry keeps its TTL;
   * `ttlMs` applies only if this call creates it.
   *
   * Data nodes cannot run your schema. They do enforce `min` and `max`, and the bounds of a schema that offers Standard
   * JSON Schema, as those of Zod and ArkType do. For any other rule, increment in a transaction.
   *
   * @param by - a finite number, which may be negative. Default: 1.
   * @throws `REJECTED` if nothing has changed, with `data.reason`: `out-of-range`, `not-a-number`, or `missing` if there
   * is no entry and the schema does not accept `by` as a value. `UNREADABLE_VALUE` if the result **was stored** but
   * breaks another rule of the schema.
   * @example
   * ```ts
   * import { createNode, defineMap } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const stock = await node.open(defineMap("stock", { schema: z.number().min(0) }));
   * console.log(await stock.increment("nail", 3)); // 3
   * await stock.increment("nail", -5).catch((error) => console.log(error.data.reason)); // out-of-range
   * ```
   */
  async increment(key: K, by = 1, options?: IncrementOptions): Promise<number> {
    return this.#remote.increment(this.#slot(key), by, options);
  }

  /** Deletes an entry, and returns whether there was one. */
  async delete(key: K, options?: WaitOptions): Promise<boolean> {
    checkOptions("delete()", options, waitOptions);
    return this.#table.run(deleteEntry, this.#keys.encode(key), options);
  }

  /**
   * Stores many entries in order, and treats their TTLs as `set` does. If one of them is invalid, none is written.
   *
   * **It is atomic only up to 1,000 entries and about 256 KiB.** More are written in several atomic parts, so readers
   * may see the first parts alone. If a later part fails, `data.written` of the error counts the entries before it.
   */
  async setMany(entries: Iterable<readonly [K, Input]>, options?: SetOptions): Promise<void> {
    checkOptions("setMany()", options, setOptions);
    const lifetime = lifetimeOf(this.name, options);
    const encoded = arrayFrom("the entries of setMany()", entries).map((entry) => {
      checkType("an entry of setMany()", "a pair [key, value]", entry, Array.isArray(entry));
      const slot = this.#slot(entry[0]);
      return [slot.encoded, this.#remote.encode(slot, entry[1])] as const;
    });
    await this.#table.writeInParts(
      encoded,
      ([key, value]) => keyBytes(key) + value.byteLength,
      async (part) => {
        await this.#table.run(setEntries, { entries: part, lifetime }, options);
        return part.length;
      },
    );
  }

  /** Deletes many entries, and returns how many there were. It is atomic within the same limits as `setMany`. */
  async deleteMany(keys: Iterable<K>, options?: WaitOptions): Promise<number> {
    checkOptions("deleteMany()", options, waitOptions);
    const encoded = arrayFrom("the keys of deleteMany()", keys).map((key) =>
      this.#keys.encode(key),
    );
    return this.#table.writeInParts(encoded, keyBytes, (part) =>
      this.#table.run(deleteEntries, part, options),
    );
  }

  /** Deletes all entries atomically, in constant time. */
  async clear(options?: WaitOptions): Promise<void> {
    checkOptions("clear()", options, waitOptions);
    return this.#table.run(clearEntries, null, options);
  }

  /**
   * Gives an entry a new TTL, and returns whether there is such an entry.
   *
   * @param ttlMs - whole milliseconds from now, or `undefined` to keep the entry for ever.
   */
  async expire(key: K, ttlMs: number | undefined, options?: WaitOptions): Promise<boolean> {
    checkOptions("expire()", options, waitOptions);
    const lifetime = lifetimeOf(this.name, { ttlMs });
    return this.#table.run(expireEntry, { key: this.#keys.encode(key), lifetime }, options);
  }

  /** The milliseconds until an entry expires: `Infinity` if it has no TTL, and `undefined` if there is no entry. */
  async ttl(key: K, options?: WaitOptions): Promise<number | undefined> {
    checkOptions("ttl()", options, waitOptions);
    return this.#table.ttl(this.#keys.encode(key), options);
  }

  /**
   * Iterates over the entries of a range, sorted by key. They are fetched in pages of 1,000 entries or 256 KiB.
   *
   * **Each page is a linearizable read, but the iteration is not a snapshot.** No key appears twice, and every entry
   * that exists throughout appears; entries that are written meanwhile may or may not. To see one version, iterate in a
   * transaction or over a replica.
   */
  entries(options?: ScanOptions<K>): AsyncIterableIterator<[K, Value]> {
    return this.#scan("entries()", options, (key, entry) => this.#entry(key, entry));
  }

  /** Iterates over the keys of a range, as `entries` does. It also works if some values are unreadable. */
  keys(options?: ScanOptions<K>): AsyncIterableIterator<K> {
    return this.#scan("keys()", options, (key) => this.#keys.decode(key));
  }

  /** Iterates over the values of a range of keys, as `entries` does. */
  values(options?: ScanOptions<K>): AsyncIterableIterator<Value> {
    return this.#scan("values()", options, (key, entry) => this.#entry(key, entry)[1]);
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<[K, Value]> {
    return this.entries();
  }

  #slot(key: K): Slot {
    return { encoded: this.#keys.encode(key), key };
  }

  #entry(encoded: Key, { value }: Entry): [K, Value] {
    const key = this.#keys.decode(encoded);
    return [key, this.#values.decode(value, key)];
  }

  #scan<Item>(
    method: string,
    options: ScanOptions<K> | undefined,
    read: (key: Key, entry: Entry) => Item,
  ): AsyncIterableIterator<Item> {
    checkOptions(method, options, scanOptions);
    const limit = limitOf(this.name, options?.limit);
    return this.#table.scan(this.#keys.range(options), limit, options, read);
  }
}

/** A map that all nodes share, as `node.open` returns it. It holds no data and needs no closing. */
export class SharedMap<
  K extends CollectionKey = string,
  Value = unknown,
  Input = Value,
> extends MapHandle<K, Value, Input> {
  readonly #client: KeyspaceClient;
  readonly #parts: MapParts<K, Value>;

  constructor(client: KeyspaceClient, parts: MapParts<K, Value>) {
    super(client, parts);
    this.#client = client;
    this.#parts = parts;
  }

  /**
   * Yields every change once and in order, with the changes of one write in one event. If changes were missed, a
   * `resync` with the whole content takes their place.
   *
   * It starts when its request reaches a data node, which is before any later write of this node does. To miss no write
   * of other nodes either, pass the `version` of a replica as `after`, or 0 to begin with a `resync`.
   *
   * It waits while the data nodes are away, and ends when you leave the loop, the signal aborts or the node closes.
   *
   * @param options - `prefix` selects the keys that begin with it.
   * @throws `DATA_LOST` if the data nodes have lost the key space.
   * @example
   * ```ts
   * import { createNode, defineMap } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const prices = await node.open(defineMap("prices", { schema: z.number() }));
   * const events = prices.watch();
   * await prices.set("nail", 3);
   * for await (const event of events) {
   *   if (event.kind === "changed") console.log(event.changes); // [ { kind: 'set', key: 'nail', value: 3 } ]
   *   break;
   * }
   * ```
   */
  watch(
    options?: WatchOptions & { readonly prefix?: KeyPrefix<K> | undefined },
  ): ChangeStream<WatchEvent<MapView<K, Value>, MapChange<K, Value>>> {
    checkOptions("watch()", options, { ...watchOptions, prefix: true });
    const { collection, tracking, keys } = this.#parts;
    const prefix = keys.prefix(options?.prefix);
    return watchChanges(this.#client, collection, tracking, options, prefix);
  }

  /**
   * Loads the whole map into a local copy with synchronous reads, which is kept up to date until you close it. At first
   * it has every write that was acknowledged before this call. All replicas of a map on one node share their memory.
   *
   * @throws `UNAVAILABLE` or `NO_QUORUM` if it cannot be loaded.
   * @example
   * ```ts
   * import { createNode, defineMap } from "mosaik";
   * import { z } from "zod";
   *
   * await using node = await createNode({ network: "shop", data: "memory" });
   * const flags = await node.open(defineMap("flags", { schema: z.boolean() }));
   * await flags.set("new-checkout", true);
   * using copy = await flags.replica();
   * console.log(copy.get("new-checkout")); // true
   * ```
   */
  async replica(options?: WaitOptions): Promise<MapReplica<K, Value>> {
    const { collection, tracking } = this.#parts;
    return tracking.view(await followCollection(this.#client, collection, options));
  }
}
