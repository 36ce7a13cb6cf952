import {
  type CollectionDefinition,
  type CollectionRef,
  deleteEntry,
  type Executor,
  expireEntry,
  type KeyspaceClient,
  Values,
  type WaitOptions,
} from "@mosaik/keyspace";
import { checkOptions, type Schema, waitOptions } from "@mosaik/primitives";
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
  checkDefinitionOptions,
  type IncrementOptions,
  lifetimeOf,
  type SetOptions,
  type TtlOptions,
  ttlOptions,
  type ValueOptions,
  valueOptions,
} from "../options.ts";
import { RemoteTable } from "../remote-table.ts";
import { onlySlot, RemoteValues } from "../remote-values.ts";
import { type CellChange, type CellReplica, type CellView, trackCell } from "./replica.ts";

/** What all handles of the definition of a cell or a write-once value share. */
export interface CellParts<Value> {
  readonly collection: CollectionRef;
  readonly schema: Schema<Value>;
  readonly values: Values<Value>;
  readonly tracking: Tracking<CellReplica<Value>, CellChange<Value>>;
}

/** Creates the {@link CellParts} of a definition. */
export function cellParts<Value>(
  name: string,
  kind: string,
  { schema, codec }: ValueOptions<Value, unknown>,
): CellParts<Value> {
  const values = new Values<Value>(name, schema, codec);
  const collection = { name, kind, codec: values.codecId };
  return { collection, schema, values, tracking: trackCell(new FrozenValues(values)) };
}

/**
 * Defines a cell: one value, or none, that all nodes of a network share. Open it with `node.open`, or with `tx.open` in
 * a transaction.
 *
 * @param name - identifies the cell in the network; 1 to 128 characters.
 * @throws `TypeError` or `RangeError` if the name or an option is invalid.
 * @example
 * ```ts
 * import { createNode, defineCell } from "mosaik";
 * import { z } from "zod";
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * const lastInvoice = await node.open(defineCell("last-invoice", { schema: z.number() }));
 * await lastInvoice.set(1_000);
 * console.log(await lastInvoice.increment()); // 1001
 * ```
 */
export function defineCell<Value, Input = Value>(
  name: string,
  options: ValueOptions<Value, Input>,
): CollectionDefinition<SharedCell<Value, Input>, CellHandle<Value, Input>> {
  checkDefinitionOptions("defineCell", name, options, valueOptions);
  const parts = cellParts<Value>(name, "cell", options);
  return {
    ...parts.collection,
    createHandle: (client) => new SharedCell(client, parts),
    createTransactionHandle: (transaction) => new CellHandle(transaction, parts),
  };
}

/**
 * The reads and writes of a cell. `tx.open` returns this, and `node.open` returns a {@link SharedCell}, which has more.
 * A cell behaves like one entry of a map, with the same guarantees and errors.
 */
export class CellHandle<Value, Input = Value> {
  /** The name of the cell. */
  readonly name: string;
  readonly #table: RemoteTable;
  readonly #remote: RemoteValues<Value>;

  constructor(executor: Executor, { collection, schema, values }: CellParts<Value>) {
    this.name = collection.name;
    this.#table = new RemoteTable(executor, collection);
    this.#remote = new RemoteValues(this.#table, values, schema);
  }

  /** The value, or `undefined` if there is none or it has expired. */
  async get(options?: WaitOptions): Promise<Value | undefined> {
    return this.#remote.get(onlySlot, options);
  }

  /** Stores a value of up to 500 KiB. **It removes an earlier TTL**, unless you pass `keepTtl` or a new `ttlMs`. */
  async set(value: Input, options?: SetOptions): Promise<void> {
    return this.#remote.set(onlySlot, value, options);
  }

  /** Stores a value if the cell is empty, and returns whether it did. */
  async setIfAbsent(value: Input, options?: TtlOptions): Promise<boolean> {
    checkOptions("setIfAbsent()", options, ttlOptions);
    return this.#remote.setIfAbsent(onlySlot, value, options);
  }

  /**
   * Replaces the value if its content still equals `expected`, and returns whether it did. `undefined` stands for an
   * empty cell in both places. The value keeps its TTL, unless you pass `ttlMs`.
   */
  async compareAndSet(
    expected: Value | undefined,
    next: Input | undefined,
    options?: TtlOptions,
  ): Promise<boolean> {
    return this.#remote.compareAndSet(onlySlot, expected, next, options);
  }

  /**
   * Adds to a number atomically, and returns the new value. An empty cell counts as 0. The value keeps its TTL.
   *
   * @param by - a finite number, which may be negative. Default: 1.
   * @throws `REJECTED` or `UNREADABLE_VALUE`, as `increment` of a map does.
   */
  async increment(by = 1, options?: IncrementOptions): Promise<number> {
    return this.#remote.increment(onlySlot, by, options);
  }

  /** Empties the cell, and returns whether it had a value. */
  async delete(options?: WaitOptions): Promise<boolean> {
    checkOptions("delete()", options, waitOptions);
    return this.#table.run(deleteEntry, onlySlot.encoded, options);
  }

  /**
   * Gives the value a new TTL, and returns whether there is a value.
   *
   * @param ttlMs - whole milliseconds from now, or `undefined` to keep the value for ever.
   */
  async expire(ttlMs: number | undefined, options?: WaitOptions): Promise<boolean> {
    checkOptions("expire()", options, waitOptions);
    const lifetime = lifetimeOf(this.name, { ttlMs });
    return this.#table.run(expireEntry, { key: onlySlot.encoded, lifetime }, options);
  }

  /** The milliseconds until the value expires: `Infinity` if it has no TTL, and `undefined` if the cell is empty. */
  async ttl(options?: WaitOptions): Promise<number | undefined> {
    checkOptions("ttl()", options, waitOptions);
    return this.#table.ttl(onlySlot.encoded, options);
  }
}

/** A cell that all nodes share, as `node.open` returns it. It holds no data and needs no closing. */
export class SharedCell<Value = unknown, Input = Value> extends CellHandle<Value, Input> {
  readonly #client: KeyspaceClient;
  readonly #parts: CellParts<Value>;

  constructor(client: KeyspaceClient, parts: CellParts<Value>) {
    super(client, parts);
    this.#client = client;
    this.#parts = parts;
  }

  /** Yields every change once and in order, as `watch` of a map does. */
  watch(options?: WatchOptions): ChangeStream<WatchEvent<CellView<Value>, CellChange<Value>>> {
    checkOptions("watch()", options, watchOptions);
    return watchChanges(this.#client, this.#parts.collection, this.#parts.tracking, options);
  }

  /**
   * Loads a local copy with a synchronous `get`, which is kept up to date until you close it.
   *
   * @throws `UNAVAILABLE` or `NO_QUORUM` if it cannot be loaded.
   */
  async replica(options?: WaitOptions): Promise<CellReplica<Value>> {
    const { collection, tracking } = this.#parts;
    return tracking.view(await followCollection(this.#client, collection, options));
  }
}
