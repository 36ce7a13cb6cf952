import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives/internal";
import type { CollectionKey } from "../../engine/encoding/key-format.ts";
import type { Keys } from "../../engine/encoding/keys.ts";
import type { Entry, Key, Range } from "../../engine/table.ts";
import type { Change } from "../../engine/wire.ts";
import type { FrozenValues } from "../collection/local/frozen-values.ts";
import { CollectionReplica, type ReplicaSource } from "../collection/local/replica.ts";
import { firstItems } from "../collection/local/replica-table.ts";
import type { Tracking } from "../collection/local/watch.ts";
import { limitOf } from "../collection/options.ts";
import {
  countItems,
  decodeRankedItem,
  itemPrefix,
  keyOfRank,
  type PriorityRange,
  ranksOf,
  scanItems,
} from "./operations.ts";

/** An entry of a priority queue. */
export interface PriorityEntry<K, Value> {
  /** The finite number by which the entries are sorted. */
  readonly priority: number;
  /** The unique key of the entry. Entries with equal priorities are sorted by key. */
  readonly key: K;
  /** The value that is stored with the key. */
  readonly value: Value;
}

/** A change to a priority queue. An entry that is popped or evicted is reported as `deleted`. */
export type PriorityQueueChange<K, Value> =
  | ({ readonly kind: "set" } & PriorityEntry<K, Value>)
  | { readonly kind: "deleted" | "expired"; readonly key: K }
  | { readonly kind: "cleared" };

/** Selects entries of a priority queue. */
export interface PriorityRangeOptions extends PriorityRange {
  /** Starts with the highest priority instead of the lowest. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The maximum number of entries to return. Default: all. */
  readonly limit?: number | undefined;
}

export const priorityLimits: OptionNames<PriorityRange> = {
  atLeast: true,
  above: true,
  atMost: true,
  below: true,
};

export const priorityRangeOptions: OptionNames<PriorityRangeOptions> = {
  ...priorityLimits,
  reverse: "boolean",
  limit: true,
};

/** The entries of a priority queue at one version. */
export type PriorityQueueView<K extends CollectionKey, Value> = Omit<
  PriorityQueueReplica<K, Value>,
  keyof CollectionReplica
>;

/** Decodes the stored entry of an item, given its encoded key. */
type ReadItem<K, Value> = (key: Key, item: Entry) => PriorityEntry<K, Value>;

/**
 * A local copy of a priority queue, sorted by priority and then by key. Reads throw
 * `UNREADABLE_VALUE` if an entry does not match the schemas. {@link CollectionReplica} describes
 * the guarantees and the other errors.
 */
export class PriorityQueueReplica<K extends CollectionKey, Value> extends CollectionReplica {
  readonly #name: string;
  readonly #keys: Keys<K>;
  readonly #read: ReadItem<K, Value>;

  /** @internal */
  constructor(source: ReplicaSource, keys: Keys<K>, read: ReadItem<K, Value>) {
    super(source);
    this.#name = source.collection.name;
    this.#keys = keys;
    this.#read = read;
  }

  /** The number of entries. */
  get size(): number {
    return countItems(this.table.count());
  }

  /** Returns the entry of a key, or `undefined` if the key is missing or has expired. */
  get(key: K): PriorityEntry<K, Value> | undefined {
    const encoded = this.#keys.encode(key);
    const item = this.table.get(itemPrefix + encoded);
    return item && this.#read(encoded, item);
  }

  /** Returns true if the key exists and has not expired. */
  has(key: K): boolean {
    return this.table.get(itemPrefix + this.#keys.encode(key)) !== undefined;
  }

  /** Returns the entry with the lowest priority, or `undefined` if the queue is empty. */
  min(): PriorityEntry<K, Value> | undefined {
    const [first] = this.entries();
    return first;
  }

  /** Returns the entry with the highest priority, or `undefined` if the queue is empty. */
  max(): PriorityEntry<K, Value> | undefined {
    const [last] = this.entries({ reverse: true });
    return last;
  }

  /**
   * Iterates over the entries in a range of priorities. Later changes do not affect the iteration.
   */
  entries(range?: PriorityRangeOptions): IterableIterator<PriorityEntry<K, Value>> {
    checkOptions("entries()", range, priorityRangeOptions);
    const items = scanItems(this.table.snapshot(), rankRange(this.#name, range));
    return firstItems(items, limitOf(this.#name, range?.limit), (rank, item) =>
      this.#read(keyOfRank(rank), item),
    );
  }

  /** Iterates over all entries from the lowest priority, like `entries()`. */
  [Symbol.iterator](): IterableIterator<PriorityEntry<K, Value>> {
    return this.entries();
  }
}

/** How the watchers and replicas of a priority queue read its entries. */
export function trackPriorityQueue<K extends CollectionKey, Value>(
  keys: Keys<K>,
  values: FrozenValues<Value>,
): Tracking<PriorityQueueReplica<K, Value>, PriorityQueueChange<K, Value>> {
  const read: ReadItem<K, Value> = (encoded, item) => {
    const key = keys.decode(encoded);
    const { priority, value } = decodeRankedItem(item);
    return { priority, key, value: values.read(item, key, value) };
  };
  return {
    view: (source) => new PriorityQueueReplica(source, keys, read),
    event: (change: Change) => {
      if (change.kind === "cleared") return { kind: "cleared" };
      if (!change.key.startsWith(itemPrefix)) return undefined;
      const encoded = change.key.slice(itemPrefix.length);
      if (change.kind !== "put") {
        return {
          kind: change.kind === "expired" ? "expired" : "deleted",
          key: keys.decode(encoded),
        };
      }
      return { kind: "set", ...read(encoded, change.entry) };
    },
  };
}

/** @throws `TypeError` or `RangeError` unless the priority is a finite number. */
export function finitePriority(queue: string, priority: number, what = "a priority"): number {
  const name = `${what} of "${queue}"`;
  checkType(name, "a number", priority, typeof priority === "number");
  if (Number.isFinite(priority)) return priority;
  throw new RangeError(`${name} must be a finite number, got ${priority}`);
}

/** The limits of a range, without any other option. @throws `TypeError` or `RangeError`. */
export function checkLimits(
  queue: string,
  { atLeast, above, atMost, below }: PriorityRange,
): PriorityRange {
  const limits = { atLeast, above, atMost, below };
  for (const [name, limit] of Object.entries(limits)) {
    if (limit !== undefined) finitePriority(queue, limit, `the limit "${name}"`);
  }
  return limits;
}

/** The ranks that options select. @throws `TypeError` or `RangeError`. */
export function rankRange(queue: string, options: PriorityRangeOptions = {}): Range {
  return { ...ranksOf(checkLimits(queue, options)), reverse: options.reverse };
}
