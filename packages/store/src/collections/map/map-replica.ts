import { checkOptions } from "@mosaik/primitives/internal";
import type { CollectionKey } from "../../engine/encoding/key-format.ts";
import type { Keys } from "../../engine/encoding/keys.ts";
import type { Entry, Key } from "../../engine/table.ts";
import type { Change } from "../../engine/wire.ts";
import type { FrozenValues } from "../collection/local/frozen-values.ts";
import { CollectionReplica, type ReplicaSource } from "../collection/local/replica.ts";
import { firstItems } from "../collection/local/replica-table.ts";
import type { Tracking } from "../collection/local/watch.ts";
import { limitOf, type RangeOptions, rangeOptions } from "../collection/options.ts";

/** A change to a map. A write that changes only the TTL of an entry is reported as `set`. */
export type MapChange<K, Value> =
  | { readonly kind: "set"; readonly key: K; readonly value: Value }
  | { readonly kind: "deleted" | "expired" | "evicted"; readonly key: K }
  | { readonly kind: "cleared" };

/** The entries of a map at one version. */
export type MapView<K extends CollectionKey, Value> = Omit<
  MapReplica<K, Value>,
  keyof CollectionReplica
>;

/**
 * A local copy of a map, sorted by key. Reads throw `UNREADABLE_VALUE` if an entry does not match
 * the schemas. {@link CollectionReplica} describes the guarantees and the other errors.
 * @example
 * ```ts
 * const localPrices = await prices.replica();
 * const nail = localPrices.get("nail");
 * const tools = new Map(localPrices.entries({ prefix: "tools/" }));
 * ```
 */
export class MapReplica<K extends CollectionKey, Value> extends CollectionReplica {
  readonly #name: string;
  readonly #keys: Keys<K>;
  readonly #values: FrozenValues<Value>;

  /** @internal */
  constructor(source: ReplicaSource, keys: Keys<K>, values: FrozenValues<Value>) {
    super(source);
    this.#name = source.collection.name;
    this.#keys = keys;
    this.#values = values;
  }

  /** The number of entries. */
  get size(): number {
    return this.table.count();
  }

  /** Returns the frozen value of a key, or `undefined` if the key is missing or has expired. */
  get(key: K): Value | undefined {
    const entry = this.table.get(this.#keys.encode(key));
    return entry && this.#values.read(entry, key);
  }

  /** Returns true if the key exists and has not expired. */
  has(key: K): boolean {
    return this.table.get(this.#keys.encode(key)) !== undefined;
  }

  /**
   * Iterates over the `[key, value]` pairs in a range. Later changes do not affect the iteration.
   */
  entries(range?: RangeOptions<K>): IterableIterator<[K, Value]> {
    return this.#scan("entries()", range, (key, entry) => this.#entry(key, entry));
  }

  /** Iterates over the keys in a range. Later changes do not affect the iteration. */
  keys(range?: RangeOptions<K>): IterableIterator<K> {
    return this.#scan("keys()", range, (key) => this.#keys.decode(key));
  }

  /** Iterates over the values in a range of keys. Later changes do not affect the iteration. */
  values(range?: RangeOptions<K>): IterableIterator<Value> {
    return this.#scan("values()", range, (key, entry) => this.#entry(key, entry)[1]);
  }

  /** Iterates over all `[key, value]` pairs, like `entries()`. */
  [Symbol.iterator](): IterableIterator<[K, Value]> {
    return this.entries();
  }

  #entry(encoded: Key, entry: Entry): [K, Value] {
    const key = this.#keys.decode(encoded);
    return [key, this.#values.read(entry, key)];
  }

  #scan<Item>(
    method: string,
    range: RangeOptions<K> | undefined,
    read: (key: Key, entry: Entry) => Item,
  ): IterableIterator<Item> {
    checkOptions(method, range, rangeOptions);
    const limit = limitOf(this.#name, range?.limit);
    return firstItems(this.table.scan(this.#keys.range(range)), limit, read);
  }
}

/** How the watchers and replicas of a map read its entries. */
export function trackMap<K extends CollectionKey, Value>(
  keys: Keys<K>,
  values: FrozenValues<Value>,
): Tracking<MapReplica<K, Value>, MapChange<K, Value>> {
  return {
    view: (source) => new MapReplica(source, keys, values),
    event: (change: Change) => {
      if (change.kind === "cleared") return { kind: "cleared" };
      const key = keys.decode(change.key);
      if (change.kind !== "put") return { kind: change.kind, key };
      return { kind: "set", key, value: values.read(change.entry, key) };
    },
  };
}
