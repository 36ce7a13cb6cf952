import type { CollectionDefinition, Executor, KeyspaceClient, WaitOptions } from "@mosaik/keyspace";
import { checkOptions, MosaikError, waitOptions } from "@mosaik/primitives";
import { type CellParts, cellParts } from "../cell/cell.ts";
import type { CellChange, CellReplica, CellView } from "../cell/replica.ts";
import type { ChangeStream } from "../local/feed.ts";
import { followCollection } from "../local/replica.ts";
import { type WatchEvent, type WatchOptions, watchChanges, watchOptions } from "../local/watch.ts";
import {
  checkDefinitionOptions,
  type TtlOptions,
  ttlOptions,
  type ValueOptions,
  valueOptions,
} from "../options.ts";
import { RemoteTable } from "../remote-table.ts";
import { onlySlot, RemoteValues } from "../remote-values.ts";

/**
 * Defines a write-once value: the first write wins, and all nodes of the network agree on it. Open it with `node.open`,
 * or with `tx.open` in a transaction.
 *
 * @param name - identifies the value in the network; 1 to 128 characters.
 * @throws `TypeError` or `RangeError` if the name or an option is invalid.
 * @example
 * ```ts
 * import { createNode, defineOnce } from "mosaik";
 * import { z } from "zod";
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * const currency = await node.open(defineOnce("currency", { schema: z.string() }));
 * console.log(await currency.set("EUR"), await currency.set("USD")); // true false
 * console.log(await currency.settled()); // EUR
 * ```
 */
export function defineOnce<Value, Input = Value>(
  name: string,
  options: ValueOptions<Value, Input>,
): CollectionDefinition<SharedOnce<Value, Input>, OnceHandle<Value, Input>> {
  checkDefinitionOptions("defineOnce", name, options, valueOptions);
  const parts = cellParts<Value>(name, "once", options);
  return {
    ...parts.collection,
    createHandle: (client) => new SharedOnce(client, parts),
    createTransactionHandle: (transaction) => new OnceHandle(transaction, parts),
  };
}

/**
 * The reads and the write of a write-once value. `tx.open` returns this, and `node.open` returns a {@link SharedOnce},
 * which has more. Its guarantees and errors are those of a map.
 */
export class OnceHandle<Value, Input = Value> {
  /** The name of the value. */
  readonly name: string;
  readonly #table: RemoteTable;
  readonly #remote: RemoteValues<Value>;

  constructor(executor: Executor, { collection, schema, values }: CellParts<Value>) {
    this.name = collection.name;
    this.#table = new RemoteTable(executor, collection);
    this.#remote = new RemoteValues(this.#table, values, schema);
  }

  /** The value, or `undefined` if none has been set. */
  async get(options?: WaitOptions): Promise<Value | undefined> {
    return this.#remote.get(onlySlot, options);
  }

  /** Sets the value if there is none, and returns whether it did. With `ttlMs`, it can be set again once it expires. */
  async set(value: Input, options?: TtlOptions): Promise<boolean> {
    checkOptions("set()", options, ttlOptions);
    return this.#remote.setIfAbsent(onlySlot, value, options);
  }

  /** The milliseconds until the value expires: `Infinity` if it has no TTL, and `undefined` if there is no value. */
  async ttl(options?: WaitOptions): Promise<number | undefined> {
    checkOptions("ttl()", options, waitOptions);
    return this.#table.ttl(onlySlot.encoded, options);
  }
}

/** A write-once value that all nodes share, as `node.open` returns it. It holds no data and needs no closing. */
export class SharedOnce<Value = unknown, Input = Value> extends OnceHandle<Value, Input> {
  readonly #client: KeyspaceClient;
  readonly #parts: CellParts<Value>;

  constructor(client: KeyspaceClient, parts: CellParts<Value>) {
    super(client, parts);
    this.#client = client;
    this.#parts = parts;
  }

  /**
   * Waits until there is a value, for as long as that takes, and returns it frozen.
   *
   * @throws the reason of the signal, `CLOSED`, `DATA_LOST` or `UNREADABLE_VALUE`.
   */
  async settled(options?: WaitOptions): Promise<Value> {
    checkOptions("settled()", options, waitOptions);
    for await (const event of this.watch({ after: 0, signal: options?.signal })) {
      if (event.kind === "resync") {
        const value = event.view.get();
        if (value !== undefined) return value;
        continue;
      }
      for (const change of event.changes) {
        if (change.kind === "unreadable") throw change.error;
        if (change.kind === "set") return change.value;
      }
    }
    options?.signal?.throwIfAborted();
    throw new MosaikError("CLOSED", `the node was closed before "${this.name}" had a value`);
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
