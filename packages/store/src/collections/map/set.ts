import type { ChangeStream, Schema } from "@mosaik/primitives";
import { checkOptions, waitOptions } from "@mosaik/primitives/internal";
import { configure } from "../../client/bounds.ts";
import type { Executor, KeyspaceClient, WaitOptions } from "../../client/client.ts";
import type { CollectionDefinition } from "../../client/definition.ts";
import type { CollectionKey } from "../../engine/encoding/key-format.ts";
import { Keys, type WatchedKeys } from "../../engine/encoding/keys.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import { checkSpace, type SpaceOptions } from "../../engine/spaces/names.ts";
import { followCollection } from "../collection/local/replica.ts";
import {
  type WatchEvent,
  type WatchOptions,
  watchChanges,
  watchOptions,
} from "../collection/local/watch.ts";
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
} from "../collection/options.ts";
import { keyBytes } from "../collection/remote-table.ts";
import { KeyedTable } from "./keyed-table.ts";
import { addEntries } from "./operations.ts";
import { type SetChange, SetReplica, type SetView, trackSet } from "./set-replica.ts";

/** A member is stored as a key alone. */
const noValue = new Uint8Array();

/**
 * Defines a set that all nodes of a network share, sorted by its members. Open it with `node.open`,
 * or with `tx.open` in a transaction. To sort members by a score, use {@link definePriorityQueue}.
 *
 * @param name - identifies the set in the network; 1 to 128 characters.
 * @param options - `schema` describes the members.
 * @throws `TypeError` or `RangeError` if the name or an option is invalid.
 * @example
 * ```ts
 * const banned = await node.open(defineSet("banned", { schema: z.string() }));
 * await banned.add("203.0.113.7", { ttlMs: 3_600_000 });
 * console.log(await banned.has("203.0.113.7")); // true
 * ```
 */
export function defineSet<Value extends CollectionKey>(
  name: string,
  options: SpaceOptions & {
    /**
     * The schema of the members: strings, numbers, bigints, booleans or tuples of these, of up to
     * 1,536 bytes when encoded.
     */
    readonly schema: Schema<Value>;
    /**
     * A size limit for this set, which can also make it a cache. Default: only the quota of the key
     * space applies.
     */
    readonly limit?: CacheLimitOptions | undefined;
  },
): CollectionDefinition<SharedSet<Value>, SetHandle<Value>> {
  checkDefinitionOptions("defineSet", name, options, { schema: true, limit: true, space: true });
  const members = new Keys(name, options.schema, "member");
  const limit = readLimit(name, "set", options.limit);
  const collection = { name, space: checkSpace(options?.space), kind: "set", codec: "", ...limit };
  return {
    ...collection,
    createHandle: (client) => new SharedSet(client, collection, members),
    createTransactionHandle: (transaction) => new SetHandle(transaction, collection, members),
  };
}

/**
 * The read and write methods of a set. `tx.open` returns a `SetHandle`. `node.open` returns a
 * {@link SharedSet}, which adds `watch()` and `replica()`. The guarantees and common errors of a
 * {@link MapHandle} apply.
 */
export class SetHandle<Value extends CollectionKey> {
  /** The name of the set. */
  readonly name: string;
  readonly #table: KeyedTable;
  readonly #members: Keys<Value>;

  /** @internal */
  constructor(executor: Executor, collection: CollectionRef, members: Keys<Value>) {
    this.name = collection.name;
    this.#table = new KeyedTable(executor, collection);
    this.#members = members;
  }

  /**
   * Returns true if the value is a member of the set.
   *
   * @example
   * ```ts
   * if (await banned.has(ip)) throw new Error("forbidden");
   * ```
   */
  async has(value: Value, options?: WaitOptions): Promise<boolean> {
    return this.#table.has(this.#members.encode(value), options);
  }

  /**
   * Returns the number of members. The data nodes keep a count, so the call is cheap even for a
   * large set.
   *
   * @example
   * ```ts
   * console.log(`${await banned.size()} addresses are banned`);
   * ```
   */
  async size(options?: WaitOptions): Promise<number> {
    return this.#table.size(options);
  }

  /**
   * Adds a member. **An existing member keeps its TTL**, even if you pass `ttlMs`. Use `expire` to
   * renew it.
   *
   * @returns True if the member is new.
   * @throws `INVALID_VALUE` if the schema rejects the input, `TOO_LARGE` if it exceeds the size
   * limit, and `QUOTA_EXCEEDED` if there is no room for it. `RangeError` if `ttlMs` is not an
   * integer from 1 millisecond to 30 years.
   * @example
   * ```ts
   * await banned.add(ip, { ttlMs: 3_600_000 });
   * ```
   */
  async add(value: Value, options?: TtlOptions): Promise<boolean> {
    checkOptions("add()", options, ttlOptions);
    return (await this.addMany([value], options)) === 1;
  }

  /**
   * Adds many members, and treats their TTLs as `add` does. If any value is invalid, nothing is
   * added.
   *
   * **The write is atomic only up to 1,000 values and about 128 KiB.** Larger batches are written
   * in several atomic parts. If a later part fails, the error's `data.written` is the number of
   * values that were written before it.
   *
   * @returns The number of new members.
   * @throws `INVALID_VALUE` if the schema rejects the input, `TOO_LARGE` if it exceeds the size
   * limit, and `QUOTA_EXCEEDED` if there is no room for it. `RangeError` if `ttlMs` is not an
   * integer from 1 millisecond to 30 years.
   * @example
   * ```ts
   * const added = await banned.addMany(["203.0.113.7", "203.0.113.8"]);
   * ```
   */
  async addMany(values: Iterable<Value>, options?: TtlOptions): Promise<number> {
    checkOptions("addMany()", options, ttlOptions);
    const lifetime = lifetimeOf(this.name, options);
    const keys = arrayFrom("the values of addMany()", values).map((one) =>
      this.#members.encode(one),
    );
    return await this.#table.writeInParts(
      keys,
      keyBytes,
      (table, part) => {
        const entries = part.map((key) => [key, noValue] as const);
        return table.run(addEntries, { entries, lifetime }, options);
      },
      (key) => key,
    );
  }

  /**
   * Deletes a member.
   *
   * @returns True if the value was a member.
   * @example
   * ```ts
   * await banned.delete(ip);
   * ```
   */
  async delete(value: Value, options?: WaitOptions): Promise<boolean> {
    return await this.#table.delete(this.#members.encode(value), options);
  }

  /**
   * Deletes many members. The call is atomic within the same limits as `addMany`.
   *
   * @returns The number of values that were members.
   * @example
   * ```ts
   * await banned.deleteMany(["203.0.113.7", "203.0.113.8"]);
   * ```
   */
  async deleteMany(values: Iterable<Value>, options?: WaitOptions): Promise<number> {
    const given = arrayFrom("the values of deleteMany()", values);
    const encoded = given.map((value) => this.#members.encode(value));
    return await this.#table.deleteMany(encoded, options);
  }

  /**
   * Deletes all members atomically, in constant time.
   *
   * @example
   * ```ts
   * await banned.clear();
   * ```
   */
  async clear(options?: WaitOptions): Promise<void> {
    return await this.#table.clear(options);
  }

  /**
   * Sets or removes the TTL of a member.
   *
   * @param ttlMs - whole milliseconds from now, or `undefined` to keep the member forever.
   * @returns True if the value is a member.
   * @throws `RangeError` if `ttlMs` is not an integer from 1 millisecond to 30 years.
   * @example
   * ```ts
   * await banned.expire(ip, undefined); // makes the ban permanent
   * ```
   */
  async expire(value: Value, ttlMs: number | undefined, options?: WaitOptions): Promise<boolean> {
    return await this.#table.expire(this.#members.encode(value), ttlMs, options);
  }

  /**
   * Returns the milliseconds until a member expires, `Infinity` if it has no TTL, or `undefined` if
   * the value is not a member.
   *
   * @example
   * ```ts
   * const retryAfterMs = await banned.ttl(ip);
   * ```
   */
  async ttl(value: Value, options?: WaitOptions): Promise<number | undefined> {
    checkOptions("ttl()", options, waitOptions);
    return this.#table.ttl(this.#members.encode(value), options);
  }

  /**
   * Iterates over the members in a range, in sorted order and in pages of 1,000. **Each page is read
   * at some time after the iteration began, so the iteration is not a snapshot.** The loop sees the
   * writes of its own node. For a snapshot, iterate in a transaction or over a replica.
   *
   * @throws `UNREADABLE_VALUE` if stored data does not match this node's schema.
   * @example
   * ```ts
   * for await (const address of banned.values({ prefix: "203.0." })) console.log(address);
   * ```
   */
  values(options?: ScanOptions<Value>): AsyncIterableIterator<Value> {
    checkOptions("values()", options, scanOptions);
    const range = this.#members.range(options);
    const limit = limitOf(this.name, options?.limit);
    return this.#table.scan(range, limit, options, (key) => this.#members.decode(key));
  }

  /** Iterates over all members, like `values()`. */
  [Symbol.asyncIterator](): AsyncIterableIterator<Value> {
    return this.values();
  }
}

/** A set that all nodes share, as `node.open` returns it. It holds no data and needs no closing. */
export class SharedSet<Value extends CollectionKey = string> extends SetHandle<Value> {
  readonly #client: KeyspaceClient;
  readonly #collection: CollectionRef;
  readonly #members: Keys<Value>;

  /** @internal */
  constructor(client: KeyspaceClient, collection: CollectionRef, members: Keys<Value>) {
    super(client, collection, members);
    this.#client = client;
    this.#collection = collection;
    this.#members = members;
  }

  /**
   * Changes the limit of the set for all nodes. **A set that evicts deletes the members beyond a
   * lower limit.** Any other set keeps them, and refuses to grow.
   *
   * Omitted settings stay as they are, and `Infinity` removes a bound. No definition overrides
   * what was set here. The node needs the grant `manage:collection:NAME`.
   *
   * @throws `TypeError` or `RangeError` for a bad setting, and `NOT_FOUND` if it has been dropped.
   * @example
   * ```ts
   * await banned.configure({ limit: { entries: 50_000 } });
   * ```
   */
  configure(settings: { readonly limit: CacheLimitOptions }, options?: WaitOptions): Promise<void> {
    return configure(this.#client, this.#collection, settings, options);
  }

  /**
   * Yields every change once and in order, or a `resync` event if changes were missed. See
   * {@link SharedMap.watch} for details.
   *
   * @param options - `prefix` limits the watch to members that begin with it.
   * @throws `DATA_LOST` if the data nodes have lost the key space.
   * @example
   * ```ts
   * async function logBans() {
   *   for await (const event of banned.watch()) {
   *     if (event.kind === "changed") console.log(event.changes);
   *   }
   * }
   * ```
   */
  watch(
    options?: WatchOptions & WatchedKeys<Value>,
  ): ChangeStream<WatchEvent<SetView<Value>, SetChange<Value>>> {
    checkOptions("watch()", options, { ...watchOptions, key: true, prefix: true });
    const prefix = this.#members.watched(options);
    const tracking = trackSet(this.#members);
    return watchChanges(this.#client, this.#collection, tracking, options, prefix);
  }

  /**
   * Loads the whole set into a local copy with synchronous reads, and keeps the copy up to date
   * until you close it.
   *
   * @param options - `signal` cancels the loading, and closes the copy if it aborts later.
   * @throws `UNAVAILABLE` or `NO_QUORUM` if the copy cannot be loaded.
   * @example
   * ```ts
   * const localBans = await banned.replica();
   * const isBanned = localBans.has(ip);
   * ```
   */
  async replica(options?: WaitOptions): Promise<SetReplica<Value>> {
    const source = await followCollection(this.#client, this.#collection, options);
    return new SetReplica(source, this.#members);
  }
}
