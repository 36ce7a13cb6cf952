import {
  type CollectionDefinition,
  type CollectionKey,
  type CollectionRef,
  changeRankedItem,
  clearEntries,
  countEntries,
  countItems,
  decodeRankedItem,
  deleteRankedItems,
  deleteRankedRange,
  type Entry,
  type Executor,
  getEntry,
  hasEntry,
  itemKeyBytesMax,
  itemPrefix,
  type Key,
  Keys,
  type KeyspaceClient,
  keyOfRank,
  type PriorityRange,
  popRankedItem,
  putRankedItems,
  readRankedItems,
  Values,
  type WaitOptions,
} from "@mosaik/keyspace";
import {
  checkInteger,
  checkOptions,
  checkType,
  type OptionNames,
  waitOptions,
} from "@mosaik/primitives";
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
import type { MapOptions } from "../map/map.ts";
import {
  arrayFrom,
  checkDefinitionOptions,
  lifetimeOf,
  limitOf,
  type SetOptions,
  setOptions,
  type TtlOptions,
  ttlOptions,
  valueOptions,
} from "../options.ts";
import { keyBytes, RemoteTable } from "../remote-table.ts";
import { decodeRemoved, encodeToFit, swapIfEqual } from "../remote-values.ts";
import {
  checkLimits,
  finitePriority,
  type PriorityEntry,
  type PriorityQueueChange,
  type PriorityQueueReplica,
  type PriorityQueueView,
  type PriorityRangeOptions,
  priorityLimits,
  priorityRangeOptions,
  rankRange,
  trackPriorityQueue,
} from "./replica.ts";

/** Options of {@link definePriorityQueue}. */
export interface PriorityQueueOptions<K, Value, Input = Value>
  extends Omit<MapOptions<K, Value, Input>, "limit"> {
  /**
   * The most entries. A write that exceeds it evicts the entries with the lowest priority. It is not stored, so each
   * write applies the capacity of its own definition. Default: no limit.
   */
  readonly capacity?: number | undefined;
}

const priorityQueueOptions: OptionNames<PriorityQueueOptions<never, never>> = {
  ...valueOptions,
  key: true,
  capacity: true,
};

/** What all handles of one definition share. */
interface PriorityQueueParts<K extends CollectionKey, Value> {
  readonly collection: CollectionRef;
  readonly capacity: number;
  readonly keys: Keys<K>;
  readonly values: Values<Value>;
  readonly tracking: Tracking<PriorityQueueReplica<K, Value>, PriorityQueueChange<K, Value>>;
}

type EncodedItem = readonly [priority: number, key: Key, value: Uint8Array];

/**
 * Defines a priority queue that all nodes of a network share: a map whose entries are sorted by a number, like a sorted
 * set of Redis. It suits leaderboards and deadlines. For work that must be done, use `defineQueue`.
 *
 * @param name - identifies the priority queue in the network; 1 to 128 characters.
 * @throws `TypeError` or `RangeError` if the name or an option is invalid.
 * @example
 * ```ts
 * import { createNode, definePriorityQueue } from "mosaik";
 * import { z } from "zod";
 *
 * const TopTen = definePriorityQueue("top-ten", { schema: z.object({ level: z.number() }), capacity: 10 });
 *
 * await using node = await createNode({ network: "game", data: "memory" });
 * const scores = await node.open(TopTen);
 * await scores.set(120, "ann", { level: 3 });
 * await scores.set(95, "bob", { level: 2 });
 * console.log((await scores.max())?.key); // ann
 * ```
 */
export function definePriorityQueue<
  K extends CollectionKey = string,
  Value = unknown,
  Input = Value,
>(
  name: string,
  options: PriorityQueueOptions<K, Value, Input>,
): CollectionDefinition<
  SharedPriorityQueue<K, Value, Input>,
  PriorityQueueHandle<K, Value, Input>
> {
  checkDefinitionOptions("definePriorityQueue", name, options, priorityQueueOptions);
  const { capacity = Number.POSITIVE_INFINITY } = options;
  if (capacity !== Number.POSITIVE_INFINITY) checkInteger(`the capacity of "${name}"`, capacity, 1);
  const keys = new Keys(name, options.key, "key", itemKeyBytesMax);
  const values = new Values<Value>(name, options.schema, options.codec);
  const collection = { name, kind: "priority-queue", codec: values.codecId };
  const tracking = trackPriorityQueue(keys, new FrozenValues(values));
  const parts = { collection, capacity, keys, values, tracking };
  return {
    ...collection,
    createHandle: (client) => new SharedPriorityQueue(client, parts),
    createTransactionHandle: (transaction) => new PriorityQueueHandle(transaction, parts),
  };
}

/**
 * The reads and writes of a priority queue. `tx.open` returns this, and `node.open` returns a
 * {@link SharedPriorityQueue}, which has more.
 *
 * Entries are sorted by priority, which is a finite number, and then by key. A call on one entry takes O(log n). The
 * errors are those of a map.
 */
export class PriorityQueueHandle<K extends CollectionKey = string, Value = unknown, Input = Value> {
  /** The name of the priority queue. */
  readonly name: string;
  /** The most entries, or `Infinity`. */
  readonly capacity: number;
  readonly #table: RemoteTable;
  readonly #keys: Keys<K>;
  readonly #values: Values<Value>;

  constructor(
    executor: Executor,
    { collection, capacity, keys, values }: PriorityQueueParts<K, Value>,
  ) {
    this.name = collection.name;
    this.capacity = capacity;
    this.#table = new RemoteTable(executor, collection);
    this.#keys = keys;
    this.#values = values;
  }

  /** The number of entries. The data nodes keep count, so this is cheap however many there are. */
  async size(options?: WaitOptions): Promise<number> {
    checkOptions("size()", options, waitOptions);
    return countItems(await this.#table.run(countEntries, null, options));
  }

  /** The entry of a key, or `undefined` if there is none or it has expired. */
  async get(key: K, options?: WaitOptions): Promise<PriorityEntry<K, Value> | undefined> {
    checkOptions("get()", options, waitOptions);
    const encoded = this.#keys.encode(key);
    const item = await this.#table.run(getEntry, itemPrefix + encoded, options);
    return item && this.#decode(encoded, item);
  }

  /** Whether a key has an entry. */
  async has(key: K, options?: WaitOptions): Promise<boolean> {
    checkOptions("has()", options, waitOptions);
    return this.#table.run(hasEntry, itemPrefix + this.#keys.encode(key), options);
  }

  /** The entry with the lowest priority, or `undefined` if the queue is empty. */
  async min(options?: WaitOptions): Promise<PriorityEntry<K, Value> | undefined> {
    checkOptions("min()", options, waitOptions);
    return this.#peek(false, options);
  }

  /** The entry with the highest priority, or `undefined` if the queue is empty. */
  async max(options?: WaitOptions): Promise<PriorityEntry<K, Value> | undefined> {
    checkOptions("max()", options, waitOptions);
    return this.#peek(true, options);
  }

  /**
   * Iterates over the entries of a range of priorities, from the lowest. `{ reverse: true, limit: 10 }` gives the top ten.
   *
   * They are fetched in pages of 1,000 entries or 256 KiB. **Each page is a linearizable read, but the iteration is not a
   * snapshot**, so an entry whose priority changes meanwhile may appear twice or not at all. To see one version, iterate
   * in a transaction or over a replica.
   */
  entries(
    options?: PriorityRangeOptions & WaitOptions,
  ): AsyncIterableIterator<PriorityEntry<K, Value>> {
    checkOptions("entries()", options, { ...priorityRangeOptions, ...waitOptions });
    return this.#table.scan(
      rankRange(this.name, options),
      limitOf(this.name, options?.limit),
      options,
      (rank, item) => this.#decode(keyOfRank(rank), item),
      readRankedItems,
    );
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<PriorityEntry<K, Value>> {
    return this.entries();
  }

  /**
   * Sets the priority and the value of a key. If that exceeds the capacity, the lowest entry is evicted. **It removes an
   * earlier TTL**, unless you pass `keepTtl` or a new `ttlMs`.
   *
   * @returns False if the new entry itself was the lowest, and so was evicted.
   */
  async set(priority: number, key: K, value: Input, options?: SetOptions): Promise<boolean> {
    checkOptions("set()", options, setOptions);
    return (await this.#put([this.#encode({ priority, key, value })], false, options)) === 1;
  }

  /** Adds an entry if its key has none, and returns whether it was added and not evicted at once. */
  async setIfAbsent(
    priority: number,
    key: K,
    value: Input,
    options?: TtlOptions,
  ): Promise<boolean> {
    checkOptions("setIfAbsent()", options, ttlOptions);
    return (await this.#put([this.#encode({ priority, key, value })], true, options)) === 1;
  }

  /**
   * Sets many entries in order, as `set` does. If one of them is invalid, none is written.
   *
   * **It is atomic only up to 1,000 entries and about 256 KiB.** More are written in several atomic parts. If a later
   * part fails, `data.written` of the error counts the entries before it.
   */
  async setMany(entries: Iterable<PriorityEntry<K, Input>>, options?: SetOptions): Promise<void> {
    checkOptions("setMany()", options, setOptions);
    const items = arrayFrom("the entries of setMany()", entries).map((entry) => {
      const isEntry = typeof entry === "object" && entry !== null && "priority" in entry;
      checkType("an entry of setMany()", "an object { priority, key, value }", entry, isEntry);
      return this.#encode(entry);
    });
    await this.#table.writeInParts(
      items,
      ([, key, value]) => keyBytes(key) + value.byteLength,
      (part) => this.#put(part, false, options),
    );
  }

  /** Changes the priority of an entry, and returns whether there is such an entry. It keeps its TTL. */
  async setPriority(key: K, priority: number, options?: WaitOptions): Promise<boolean> {
    checkOptions("setPriority()", options, waitOptions);
    const change = { key: this.#keys.encode(key), priority: finitePriority(this.name, priority) };
    return this.#table.run(changeRankedItem, { ...change, lifetime: "keep" }, options);
  }

  /** Changes the value of an entry, and returns whether there is such an entry. It keeps its TTL. */
  async setValue(key: K, value: Input, options?: WaitOptions): Promise<boolean> {
    checkOptions("setValue()", options, waitOptions);
    const [, encoded, bytes] = this.#encode({ priority: 0, key, value });
    return this.#table.run(
      changeRankedItem,
      { key: encoded, value: bytes, lifetime: "keep" },
      options,
    );
  }

  /**
   * Replaces the value of an entry if it equals `expected`, and returns whether it did. Values are compared by content.
   * The entry keeps its priority, and its TTL unless you pass `ttlMs`.
   *
   * @param next - the new value, or `undefined` to delete the entry.
   */
  async compareAndSet(
    key: K,
    expected: Value,
    next: Input | undefined,
    options?: TtlOptions,
  ): Promise<boolean> {
    checkOptions("compareAndSet()", options, ttlOptions);
    const encoded = this.#keys.encode(key);
    const change = {
      key: encoded,
      value:
        next === undefined ? null : encodeToFit(this.name, this.#values, { encoded, key }, next),
      lifetime: lifetimeOf(this.name, options, "keep"),
    };
    return swapIfEqual(
      this.#values.expect(expected, key),
      (bytes) => this.#table.run(changeRankedItem, { ...change, expected: bytes }, options),
      async () => {
        const item = await this.#table.run(getEntry, itemPrefix + encoded, options);
        return item && decodeRankedItem(item).value;
      },
    );
  }

  /**
   * Removes the entry with the lowest priority and returns it, or returns `undefined` if the queue is empty. Each entry
   * is returned to one caller only.
   *
   * @throws `UNREADABLE_VALUE` if the schemas do not accept the entry. **It has been removed**; `data.bytes` holds its value.
   */
  async popMin(options?: WaitOptions): Promise<PriorityEntry<K, Value> | undefined> {
    checkOptions("popMin()", options, waitOptions);
    return this.#pop("min", options);
  }

  /** Removes the entry with the highest priority and returns it, as `popMin` does for the lowest. */
  async popMax(options?: WaitOptions): Promise<PriorityEntry<K, Value> | undefined> {
    checkOptions("popMax()", options, waitOptions);
    return this.#pop("max", options);
  }

  /** Deletes an entry, and returns whether there was one. */
  async delete(key: K, options?: WaitOptions): Promise<boolean> {
    checkOptions("delete()", options, waitOptions);
    return (await this.#table.run(deleteRankedItems, [this.#keys.encode(key)], options)) === 1;
  }

  /** Deletes many entries, and returns how many there were. It is atomic within the same limits as `setMany`. */
  async deleteMany(keys: Iterable<K>, options?: WaitOptions): Promise<number> {
    checkOptions("deleteMany()", options, waitOptions);
    const encoded = arrayFrom("the keys of deleteMany()", keys).map((key) =>
      this.#keys.encode(key),
    );
    return this.#table.writeInParts(encoded, keyBytes, (part) =>
      this.#table.run(deleteRankedItems, part, options),
    );
  }

  /** Deletes the entries with priorities in a range, and returns their number. It deletes up to 1,000 in each atomic step. */
  async deleteRange(range: PriorityRange, options?: WaitOptions): Promise<number> {
    // A missing range, or a limit with a wrong name, would be no limit, and every entry would be deleted.
    checkType(
      "the range of deleteRange()",
      "an object such as { below: 10 }",
      range,
      range !== undefined,
    );
    checkOptions("the range of deleteRange()", range, priorityLimits);
    checkOptions("deleteRange()", options, waitOptions);
    const limits = checkLimits(this.name, range);
    return this.#table.removeInSteps(() => this.#table.run(deleteRankedRange, limits, options));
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
    return this.#table.run(changeRankedItem, { key: this.#keys.encode(key), lifetime }, options);
  }

  /** The milliseconds until an entry expires: `Infinity` if it has no TTL, and `undefined` if there is no entry. */
  async ttl(key: K, options?: WaitOptions): Promise<number | undefined> {
    checkOptions("ttl()", options, waitOptions);
    return this.#table.ttl(itemPrefix + this.#keys.encode(key), options);
  }

  #encode({ priority, key, value }: PriorityEntry<K, Input>): EncodedItem {
    finitePriority(this.name, priority);
    const encoded = this.#keys.encode(key);
    return [priority, encoded, encodeToFit(this.name, this.#values, { encoded, key }, value)];
  }

  #decode(encoded: Key, item: Entry): PriorityEntry<K, Value> {
    const key = this.#keys.decode(encoded);
    const { priority, value } = decodeRankedItem(item);
    return { priority, key, value: this.#values.decode(value, key) };
  }

  #put(
    items: readonly EncodedItem[],
    ifAbsent: boolean,
    options: SetOptions | undefined,
  ): Promise<number> {
    const lifetime = lifetimeOf(this.name, options);
    const capacity = Number.isFinite(this.capacity) ? this.capacity : null;
    return this.#table.run(putRankedItems, { items, lifetime, ifAbsent, capacity }, options);
  }

  async #peek(
    reverse: boolean,
    options: WaitOptions | undefined,
  ): Promise<PriorityEntry<K, Value> | undefined> {
    for await (const entry of this.entries({ reverse, limit: 1, signal: options?.signal }))
      return entry;
    return undefined;
  }

  async #pop(
    end: "min" | "max",
    options: WaitOptions | undefined,
  ): Promise<PriorityEntry<K, Value> | undefined> {
    const popped = await this.#table.run(popRankedItem, end, options);
    return (
      popped &&
      decodeRemoved(this.name, decodeRankedItem(popped[1]).value, () => this.#decode(...popped))
    );
  }
}

/** A priority queue that all nodes share, as `node.open` returns it. It holds no data and needs no closing. */
export class SharedPriorityQueue<
  K extends CollectionKey = string,
  Value = unknown,
  Input = Value,
> extends PriorityQueueHandle<K, Value, Input> {
  readonly #client: KeyspaceClient;
  readonly #parts: PriorityQueueParts<K, Value>;

  constructor(client: KeyspaceClient, parts: PriorityQueueParts<K, Value>) {
    super(client, parts);
    this.#client = client;
    this.#parts = parts;
  }

  /** Yields every change from this call on, or a `resync` if changes were missed, as the `watch()` of a map does. */
  watch(
    options?: WatchOptions,
  ): ChangeStream<WatchEvent<PriorityQueueView<K, Value>, PriorityQueueChange<K, Value>>> {
    checkOptions("watch()", options, watchOptions);
    return watchChanges(this.#client, this.#parts.collection, this.#parts.tracking, options);
  }

  /**
   * Loads the whole priority queue into a local copy with synchronous reads, which is kept up to date until you close it.
   *
   * @throws `UNAVAILABLE` or `NO_QUORUM` if it cannot be loaded.
   */
  async replica(options?: WaitOptions): Promise<PriorityQueueReplica<K, Value>> {
    const { collection, tracking } = this.#parts;
    return tracking.view(await followCollection(this.#client, collection, options));
  }
}
