import {
  addEntries,
  type CollectionDefinition,
  type CollectionKey,
  type CollectionRef,
  clearEntries,
  countEntries,
  deleteEntries,
  deleteEntry,
  type Executor,
  expireEntry,
  hasEntry,
  type KeyPrefix,
  Keys,
  type KeyspaceClient,
  type WaitOptions,
} from "@mosaik/keyspace";
import { checkOptions, type Schema, waitOptions } from "@mosaik/primitives";
import type { ChangeStream } from "../local/feed.ts";
import { followCollection } from "../local/replica.ts";
import { type WatchEvent, type WatchOptions, watchChanges, watchOptions } from "../local/watch.ts";
import {
  arrayFrom,
  type CacheLimitOptions,
  checkDefinitionOptions,
  lifetimeOf,
  limitOf,
  readLimit,
  type ScanOptions,
  scanOptions,
  type TtlOptions,
  ttlOptions,
} from "../options.ts";
import { keyBytes, RemoteTable } from "../remote-table.ts";
import { type SetChange, SetReplica, type SetView, trackSet } from "./replica.ts";

/** A member is stored as a key alone. */
const noValue = new Uint8Array();

/**
 * Defines a sorted set that all nodes of a network share. Open it with `node.open`, or with `tx.open` in a transaction.
 *
 * @param name - identifies the set in the network; 1 to 128 characters.
 * @param options - `schema` describes the members, which are like the keys of a map: strings, numbers, bigints, booleans
 * or tuples of these, of up to 1,536 bytes.
 * @throws `TypeError` or `RangeError` if the name or an option is invalid.
 * @example
 * ```ts
 * import { createNode, defineSet } from "mosaik";
 * import { z } from "zod";
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * const banned = await node.open(defineSet("banned", { schema: z.string() }));
 * await banned.add("203.0.113.7", { ttlMs: 3_600_000 });
 * console.log(await banned.has("203.0.113.7")); // true
 * ```
 */
export function defineSet<Value extends CollectionKey>(
  name: string,
  options: {
    readonly schema: Schema<Value>;
    /** A limit of its own, which can make it a cache. Default: only the quota of the key space. */
    readonly limit?: CacheLimitOptions | undefined;
  },
): CollectionDefinition<SharedSet<Value>, SetHandle<Value>> {
  checkDefinitionOptions("defineSet", name, options, { schema: true, limit: true });
  const members = new Keys(name, options.schema, "member");
  const limit = readLimit(name, options.limit, { mayEvict: true });
  const collection = { name, kind: "set", codec: "", ...limit };
  return {
    ...collection,
    createHandle: (client) => new SharedSet(client, collection, members),
    createTransactionHandle: (transaction) => new SetHandle(transaction, collection, members),
  };
}

/**
 * The reads and writes of a set. `tx.open` returns this, and `node.open` returns a {@link SharedSet}, which has more.
 * Its guarantees and errors are those of a map.
 */
export class SetHandle<Value extends CollectionKey> {
  /** The name of the set. */
  readonly name: string;
  readonly #table: RemoteTable;
  readonly #members: Keys<Value>;

  constructor(executor: Executor, collection: CollectionRef, members: Keys<Value>) {
    this.name = collection.name;
    this.#table = new RemoteTable(executor, collection);
    this.#members = members;
  }

  /** Whether a value is a member. */
  async has(value: Value, options?: WaitOptions): Promise<boolean> {
    checkOptions("has()", options, waitOptions);
    return this.#table.run(hasEntry, this.#members.encode(value), options);
  }

  /** The number of members. */
  async size(options?: WaitOptions): Promise<number> {
    checkOptions("size()", options, waitOptions);
    return this.#table.run(countEntries, null, options);
  }

  /** Adds a value, and returns whether it is new. **An existing member keeps its TTL**; renew that with `expire`. */
  async add(value: Value, options?: TtlOptions): Promise<boolean> {
    checkOptions("add()", options, ttlOptions);
    return (await this.addMany([value], options)) === 1;
  }

  /**
   * Adds many values as `add` does, and returns how many were new. If one of them is invalid, none is added.
   *
   * **It is atomic only up to 1,000 values and about 128 KiB.** More are written in several atomic parts. If a later
   * part fails, `data.written` of the error counts the values before it.
   */
  async addMany(values: Iterable<Value>, options?: TtlOptions): Promise<number> {
    checkOptions("addMany()", options, ttlOptions);
    const lifetime = lifetimeOf(this.name, options);
    const keys = arrayFrom("the values of addMany()", values).map((one) =>
      this.#members.encode(one),
    );
    return this.#table.writeInParts(keys, keyBytes, (part) => {
      const entries = part.map((key) => [key, noValue] as const);
      return this.#table.run(addEntries, { entries, lifetime }, options);
    });
  }

  /** Deletes a member, and returns whether there was one. */
  async delete(value: Value, options?: WaitOptions): Promise<boolean> {
    checkOptions("delete()", options, waitOptions);
    return this.#table.run(deleteEntry, this.#members.encode(value), options);
  }

  /** Deletes many members, and returns how many there were. It is atomic within the same limits as `addMany`. */
  async deleteMany(values: Iterable<Value>, options?: WaitOptions): Promise<number> {
    checkOptions("deleteMany()", options, waitOptions);
    const given = arrayFrom("the values of deleteMany()", values);
    const keys = given.map((value) => this.#members.encode(value));
    return this.#table.writeInParts(keys, keyBytes, (part) =>
      this.#table.run(deleteEntries, part, options),
    );
  }

  /** Deletes all members atomically, in constant time. */
  async clear(options?: WaitOptions): Promise<void> {
    checkOptions("clear()", options, waitOptions);
    return this.#table.run(clearEntries, null, options);
  }

  /**
   * Gives a member a new TTL, and returns whether there is such a member.
   *
   * @param ttlMs - whole milliseconds from now, or `undefined` to keep the member for ever.
   */
  async expire(value: Value, ttlMs: number | undefined, options?: WaitOptions): Promise<boolean> {
    checkOptions("expire()", options, waitOptions);
    const lifetime = lifetimeOf(this.name, { ttlMs });
    return this.#table.run(expireEntry, { key: this.#members.encode(value), lifetime }, options);
  }

  /** The milliseconds until a member expires: `Infinity` if it has no TTL, and `undefined` if it is not a member. */
  async ttl(value: Value, options?: WaitOptions): Promise<number | undefined> {
    checkOptions("ttl()", options, waitOptions);
    return this.#table.ttl(this.#members.encode(value), options);
  }

  /**
   * Iterates over the members of a range in order, in pages of 1,000. **Each page is a linearizable read, but the
   * iteration is not a snapshot.** To see one version, iterate in a transaction or over a replica.
   */
  values(options?: ScanOptions<Value>): AsyncIterableIterator<Value> {
    checkOptions("values()", options, scanOptions);
    const range = this.#members.range(options);
    const limit = limitOf(this.name, options?.limit);
    return this.#table.scan(range, limit, options, (key) => this.#members.decode(key));
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<Value> {
    return this.values();
  }
}

/** A set that all nodes share, as `node.open` returns it. It holds no data and needs no closing. */
export class SharedSet<Value extends CollectionKey = string> extends SetHandle<Value> {
  readonly #client: KeyspaceClient;
  readonly #collection: CollectionRef;
  readonly #members: Keys<Value>;

  constructor(client: KeyspaceClient, collection: CollectionRef, members: Keys<Value>) {
    super(client, collection, members);
    this.#client = client;
    this.#collection = collection;
    this.#members = members;
  }

  /** Yields every change once and in order, as `watch` of a map does. `prefix` selects the members that begin with it. */
  watch(
    options?: WatchOptions & { readonly prefix?: KeyPrefix<Value> | undefined },
  ): ChangeStream<WatchEvent<SetView<Value>, SetChange<Value>>> {
    checkOptions("watch()", options, { ...watchOptions, prefix: true });
    const prefix = this.#members.prefix(options?.prefix);
    const tracking = trackSet(this.#members);
    return watchChanges(this.#client, this.#collection, tracking, options, prefix);
  }

  /**
   * Loads the whole set into a local copy with synchronous reads, which is kept up to date until you close it.
   *
   * @throws `UNAVAILABLE` or `NO_QUORUM` if it cannot be loaded.
   */
  async replica(options?: WaitOptions): Promise<SetReplica<Value>> {
    const source = await followCollection(this.#client, this.#collection, options);
    return new SetReplica(source, this.#members);
  }
}
