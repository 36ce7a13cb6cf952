import {
  type CollectionDefinition,
  type CollectionRef,
  changeListItem,
  clearEntries,
  countEntries,
  type Executor,
  insertListItems,
  type KeyspaceClient,
  keyAfter,
  readListItem,
  removeListItem,
  setListItem,
  sliceList,
  swapListItems,
  truncateList,
  Values,
  type WaitOptions,
} from "@mosaik/keyspace";
import { checkInteger, checkOptions, waitOptions } from "@mosaik/primitives";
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
  checkDefinitionOptions,
  type LimitOptions,
  lifetimeOf,
  readLimit,
  type SetOptions,
  setOptions,
  type TtlOptions,
  ttlOptions,
  type ValueOptions,
  valueOptions,
} from "../options.ts";
import { RemoteTable } from "../remote-table.ts";
import { decodeRemoved, encodeToFit, onlySlot, swapIfEqual } from "../remote-values.ts";
import {
  checkIndex,
  type ListChange,
  type ListReplica,
  type ListView,
  trackList,
} from "./replica.ts";

/** What all handles of one definition share. */
interface ListParts<Value> {
  readonly collection: CollectionRef;
  readonly values: Values<Value>;
  readonly tracking: Tracking<ListReplica<Value>, ListChange<Value>>;
}

/**
 * Defines a list that all nodes of a network share. Open it with `node.open`, or with `tx.open` in a transaction.
 *
 * @param name - identifies the list in the network; 1 to 128 characters.
 * @throws `TypeError` or `RangeError` if the name or an option is invalid.
 * @example
 * ```ts
 * import { createNode, defineList } from "mosaik";
 * import { z } from "zod";
 *
 * const RecentSearches = defineList("recent-searches", { schema: z.string() });
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * const searches = await node.open(RecentSearches);
 * await searches.unshift("hammer", { ttlMs: 3_600_000 });
 * await searches.unshift("nails", { ttlMs: 3_600_000 });
 * await searches.truncate(100); // keeps the newest hundred
 * console.log(await searches.at(0)); // nails
 * ```
 */
export function defineList<Value, Input = Value>(
  name: string,
  options: ValueOptions<Value, Input> & {
    /** A limit of its own. Default: only the quota of the key space. */
    readonly limit?: LimitOptions | undefined;
  },
): CollectionDefinition<SharedList<Value, Input>, ListHandle<Value, Input>> {
  checkDefinitionOptions("defineList", name, options, { ...valueOptions, limit: true });
  const values = new Values<Value>(name, options.schema, options.codec);
  const limit = readLimit(name, options.limit, { mayEvict: false });
  const collection = { name, kind: "list", codec: values.codecId, ...limit };
  const parts = { collection, values, tracking: trackList(new FrozenValues(values)) };
  return {
    ...collection,
    createHandle: (client) => new SharedList(client, parts),
    createTransactionHandle: (transaction) => new ListHandle(transaction, parts),
  };
}

/**
 * The reads and writes of a list. `tx.open` returns this, and `node.open` returns a {@link SharedList}, which has more.
 *
 * An index refers to the list as it is when the call is carried out, and counts from the end if it is negative. Calls
 * at the ends take O(log n). **Any other index is found by walking from the nearer end**, and one that is more than
 * 20,000 values away from both ends fails with `TOO_LARGE`. The other errors are those of a map.
 */
export class ListHandle<Value = unknown, Input = Value> {
  /** The name of the list. */
  readonly name: string;
  readonly #table: RemoteTable;
  readonly #values: Values<Value>;

  constructor(executor: Executor, { collection, values }: ListParts<Value>) {
    this.name = collection.name;
    this.#table = new RemoteTable(executor, collection);
    this.#values = values;
  }

  /** The number of values. The data nodes keep count, so this is cheap however many there are. */
  async size(options?: WaitOptions): Promise<number> {
    checkOptions("size()", options, waitOptions);
    return this.#table.run(countEntries, null, options);
  }

  /** The value at an index, or `undefined` if there is none. */
  async at(index: number, options?: WaitOptions): Promise<Value | undefined> {
    checkOptions("at()", options, waitOptions);
    const item = await this.#table.run(readListItem, this.#index(index), options);
    return item && this.#values.decode(item.value);
  }

  /**
   * Iterates over the values that `Array.slice(from, to)` would select, so `values(-10)` gives the last ten.
   *
   * They are fetched in pages of 1,000 values or 256 KiB. **Each page is a linearizable read, but the iteration is not a
   * snapshot.** Pushes and removals make it neither skip nor repeat another value, but an `insert` or a `swap` may. To
   * see one version, iterate in a transaction or over a replica.
   */
  values(from = 0, to?: number, options?: WaitOptions): AsyncIterableIterator<Value> {
    checkOptions("values()", options, waitOptions);
    return this.#slice(this.#index(from), to === undefined ? null : this.#index(to), options);
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<Value> {
    return this.values();
  }

  /** Adds a value of up to 500 KiB at the end. */
  async push(value: Input, options?: TtlOptions): Promise<void> {
    checkOptions("push()", options, ttlOptions);
    return this.#insert(null, value, options);
  }

  /**
   * Adds many values at the end, in order. If one of them is invalid, none is added.
   *
   * **It is atomic only up to 1,000 values and about 256 KiB.** More are written in several atomic parts, between which
   * others may push. If a later part fails, `data.written` of the error counts the values before it.
   */
  async pushMany(values: Iterable<Input>, options?: TtlOptions): Promise<void> {
    checkOptions("pushMany()", options, ttlOptions);
    const lifetime = lifetimeOf(this.name, options);
    await this.#table.writeInParts(
      arrayFrom("the values of pushMany()", values).map((value) => this.#encode(value)),
      (bytes) => bytes.byteLength,
      async (part) => {
        await this.#table.run(insertListItems, { index: null, values: part, lifetime }, options);
        return part.length;
      },
    );
  }

  /** Adds a value at the start. */
  async unshift(value: Input, options?: TtlOptions): Promise<void> {
    checkOptions("unshift()", options, ttlOptions);
    return this.#insert(0, value, options);
  }

  /** Inserts a value before an index, or at the end if the index is the size. @throws `REJECTED` for any other index. */
  async insert(index: number, value: Input, options?: TtlOptions): Promise<void> {
    checkOptions("insert()", options, ttlOptions);
    return this.#insert(this.#index(index), value, options);
  }

  /**
   * Replaces the value at an index. **It removes an earlier TTL**, unless you pass `keepTtl` or a new `ttlMs`.
   *
   * @throws `REJECTED` if the index has no value.
   */
  async set(index: number, value: Input, options?: SetOptions): Promise<void> {
    checkOptions("set()", options, setOptions);
    const lifetime = lifetimeOf(this.name, options);
    const input = { index: this.#index(index), value: this.#encode(value), lifetime };
    return this.#table.run(setListItem, input, options);
  }

  /**
   * Replaces the value at an index if it equals `expected`, and returns whether it did. Values are compared by content.
   * The value keeps its TTL, unless you pass `ttlMs`.
   */
  async compareAndSet(
    index: number,
    expected: Value,
    next: Input,
    options?: TtlOptions,
  ): Promise<boolean> {
    checkOptions("compareAndSet()", options, ttlOptions);
    const lifetime = lifetimeOf(this.name, options, "keep");
    const input = { index: this.#index(index), value: this.#encode(next), lifetime };
    return swapIfEqual(
      this.#values.expect(expected),
      (bytes) => this.#table.run(changeListItem, { ...input, expected: bytes }, options),
      async () => (await this.#table.run(readListItem, index, options))?.value,
    );
  }

  /** Exchanges two values. Each takes its TTL along. @throws `REJECTED` if an index has no value. */
  async swap(one: number, other: number, options?: WaitOptions): Promise<void> {
    checkOptions("swap()", options, waitOptions);
    return this.#table.run(swapListItems, [this.#index(one), this.#index(other)], options);
  }

  /**
   * Removes the value at an index and returns it, or returns `undefined` if there is none.
   *
   * @throws `UNREADABLE_VALUE` if the schema does not accept the value. **It has been removed**; `data.bytes` holds it.
   */
  async remove(index: number, options?: WaitOptions): Promise<Value | undefined> {
    checkOptions("remove()", options, waitOptions);
    return this.#remove(this.#index(index), options);
  }

  /** Removes the last value and returns it, as `remove(-1)` does. Each value is returned to one caller only. */
  async pop(options?: WaitOptions): Promise<Value | undefined> {
    checkOptions("pop()", options, waitOptions);
    return this.#remove(-1, options);
  }

  /**
   * Removes the first value and returns it, as `remove(0)` does. Each value is returned to one caller only. If that
   * caller crashes, the value is gone; for work that must be done, use a queue.
   */
  async shift(options?: WaitOptions): Promise<Value | undefined> {
    checkOptions("shift()", options, waitOptions);
    return this.#remove(0, options);
  }

  /** Keeps the first `length` values, and returns how many it removed. It removes up to 1,000 in each atomic step. */
  async truncate(length: number, options?: WaitOptions): Promise<number> {
    checkOptions("truncate()", options, waitOptions);
    checkInteger(`the length for "${this.name}"`, length, 0);
    return this.#table.removeInSteps(() => this.#table.run(truncateList, length, options));
  }

  /** Removes all values atomically, in constant time. */
  async clear(options?: WaitOptions): Promise<void> {
    checkOptions("clear()", options, waitOptions);
    return this.#table.run(clearEntries, null, options);
  }

  /**
   * Gives the value at an index a new TTL, and returns whether there is such a value.
   *
   * @param ttlMs - whole milliseconds from now, or `undefined` to keep the value for ever.
   */
  async expire(index: number, ttlMs: number | undefined, options?: WaitOptions): Promise<boolean> {
    checkOptions("expire()", options, waitOptions);
    const lifetime = lifetimeOf(this.name, { ttlMs });
    return this.#table.run(changeListItem, { index: this.#index(index), lifetime }, options);
  }

  /** The milliseconds until a value expires: `Infinity` if it has no TTL, and `undefined` if the index has no value. */
  async ttl(index: number, options?: WaitOptions): Promise<number | undefined> {
    checkOptions("ttl()", options, waitOptions);
    const item = await this.#table.run(readListItem, this.#index(index), options);
    return item && (item.ttlMs ?? Number.POSITIVE_INFINITY);
  }

  #index(index: number): number {
    checkIndex(this.name, index);
    return index;
  }

  #encode(value: Input): Uint8Array {
    return encodeToFit(this.name, this.#values, onlySlot, value);
  }

  #insert(index: number | null, value: Input, options: TtlOptions | undefined): Promise<void> {
    const lifetime = lifetimeOf(this.name, options);
    return this.#table.run(
      insertListItems,
      { index, values: [this.#encode(value)], lifetime },
      options,
    );
  }

  async #remove(index: number, options: WaitOptions | undefined): Promise<Value | undefined> {
    const bytes = await this.#table.run(removeListItem, index, options);
    return bytes && decodeRemoved(this.name, bytes, () => this.#values.decode(bytes));
  }

  async *#slice(
    from: number,
    to: number | null,
    options: WaitOptions | undefined,
  ): AsyncGenerator<Value, void> {
    const { page, length } = await this.#table.run(sliceList, { from, to }, options);
    for (const [, { value }] of page.entries) {
      options?.signal?.throwIfAborted();
      yield this.#values.decode(value);
    }
    const last = page.entries.at(-1)?.[0];
    if (page.isLast || last === undefined) return;
    const left = (length ?? Number.POSITIVE_INFINITY) - page.entries.length;
    yield* this.#table.scan({ start: keyAfter(last) }, left, options, (_key, { value }) =>
      this.#values.decode(value),
    );
  }
}

/** A list that all nodes share, as `node.open` returns it. It holds no data and needs no closing. */
export class SharedList<Value = unknown, Input = Value> extends ListHandle<Value, Input> {
  readonly #client: KeyspaceClient;
  readonly #parts: ListParts<Value>;

  constructor(client: KeyspaceClient, parts: ListParts<Value>) {
    super(client, parts);
    this.#client = client;
    this.#parts = parts;
  }

  /** Yields every change from this call on, or a `resync` if changes were missed, as the `watch()` of a map does. */
  watch(options?: WatchOptions): ChangeStream<WatchEvent<ListView<Value>, ListChange<Value>>> {
    checkOptions("watch()", options, watchOptions);
    return watchChanges(this.#client, this.#parts.collection, this.#parts.tracking, options);
  }

  /**
   * Loads the whole list into a local copy with synchronous reads, which is kept up to date until you close it.
   *
   * @throws `UNAVAILABLE` or `NO_QUORUM` if it cannot be loaded.
   */
  async replica(options?: WaitOptions): Promise<ListReplica<Value>> {
    const { collection, tracking } = this.#parts;
    return tracking.view(await followCollection(this.#client, collection, options));
  }
}
