import type { Change, CollectionKey, Entry, Key, Keys } from "@mosaik/keyspace";
import { checkOptions } from "@mosaik/primitives";
import type { FrozenValues } from "../local/frozen-values.ts";
import { CollectionReplica, type ReplicaSource } from "../local/replica.ts";
import { firstItems } from "../local/replica-table.ts";
import type { Tracking } from "../local/watch.ts";
import { limitOf, type RangeOptions, rangeOptions } from "../options.ts";

/** A change of a map. Changing only the TTL of an entry counts as `set`. */
export type MapChange<K, Value> =
  | { readonly kind: "set"; readonly key: K; readonly value: Value }
  | { readonly kind: "deleted" | "expired" | "evicted"; readonly key: K }
  | { readonly kind: "cleared" };

/** The entries of a map at one version. */
export type MapView<K extends CollectionKey, Value> = Omit<
  MapReplica<K, Value>,
  keyof CollectionReplica
>;

/** A local copy of a map, sorted by key. Reads throw `UNREADABLE_VALUE` for an entry that the schemas do not accept. */
export class MapReplica<K extends CollectionKey, Value> extends CollectionReplica {
  readonly #name: string;
  readonly #keys: Keys<K>;
  readonly #values: FrozenValues<Value>;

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

  /** The value of a key, or `undefined` if there is none. */
  get(key: K): Value | undefined {
    const entry = this.table.get(this.#keys.encode(key));
    return entry && this.#values.read(entry, key);
  }

  /** Whether a key has a value. */
  has(key: K): boolean {
    return this.table.get(this.#keys.encode(key)) !== undefined;
  }

  /** The entries of a range as they are now. Later changes do not affect the iteration. */
  entries(range?: RangeOptions<K>): IterableIterator<[K, Value]> {
    return this.#scan("entries()", range, (key, entry) => this.#entry(key, entry));
  }

  /** The keys of a range as they are now. */
  keys(range?: RangeOptions<K>): IterableIterator<K> {
    return this.#scan("keys()", range, (key) => this.#keys.decode(key));
  }

  /** The values of a range of keys as they are now. */
  values(range?: RangeOptions<K>): IterableIterator<Value> {
    return this.#scan("values()", range, (key, entry) => this.#entry(key, entry)[1]);
  }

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
