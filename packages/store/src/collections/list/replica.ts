import { checkOptions, checkType } from "@mosaik/primitives/internal";
import type { Entry, Key } from "../../engine/table.ts";
import type { Change } from "../../engine/wire.ts";
import type { FrozenValues } from "../collection/local/frozen-values.ts";
import { CollectionReplica, type ReplicaSource } from "../collection/local/replica.ts";
import { firstItems, type ReplicaTable } from "../collection/local/replica-table.ts";
import type { Tracking } from "../collection/local/watch.ts";

/**
 * A change to a list. `position` is a string that sorts in the order of the list, and stays the
 * same when other values are added or removed. A `set` at a new position is an insertion. In rare
 * cases an `insert` has to move its neighbours to make room, and they appear as `deleted` and `set`
 * in the same event.
 */
export type ListChange<Value> =
  | { readonly kind: "set"; readonly position: string; readonly value: Value }
  | { readonly kind: "deleted" | "expired"; readonly position: string }
  | { readonly kind: "cleared" };

/** A part of a list. A negative index counts from the end, as in `Array.slice`. */
export interface ListRange {
  /** The index of the first value. Default: 0. */
  readonly start?: number | undefined;
  /** The index after the last value. Default: the size of the list. */
  readonly end?: number | undefined;
}

/** The values of a list at one version. */
export type ListView<Value> = Omit<ListReplica<Value>, keyof CollectionReplica>;

/**
 * An index within this distance of an end is found by walking. Any other index is looked up in an
 * array of all entries.
 */
const walkStepsMax = 32;

/**
 * A local copy of a list. Reads throw `UNREADABLE_VALUE` if a value does not match the schema.
 * {@link CollectionReplica} describes the guarantees and the other errors.
 */
export class ListReplica<Value> extends CollectionReplica {
  readonly #name: string;
  readonly #values: FrozenValues<Value>;
  #array: { table: ReplicaTable; version: number; entries: Entry[] } | undefined;

  /** @internal */
  constructor(source: ReplicaSource, values: FrozenValues<Value>) {
    super(source);
    this.#name = source.collection.name;
    this.#values = values;
  }

  /** The number of values. */
  get size(): number {
    return this.table.count();
  }

  /**
   * Returns the value at an index, or `undefined` if the index is outside the list. A negative
   * index counts from the end. For an index far from both ends, the first call after a change takes
   * O(n), and later calls take constant time.
   */
  at(index: number): Value | undefined {
    checkIndex(this.#name, index);
    const entry = this.#entryAt(index);
    return entry && this.#values.read(entry);
  }

  /**
   * Iterates over the values that `Array.slice(start, end)` would select. Later changes do not affect
   * the iteration.
   */
  values(range?: ListRange): IterableIterator<Value>;
  values(range?: ListRange, ...surplus: unknown[]): IterableIterator<Value> {
    checkRange(this.#name, range, surplus);
    const { start = 0, end } = range ?? {};
    if (start === 0 && (end === undefined || end >= 0)) {
      const limit = end ?? Number.POSITIVE_INFINITY;
      return firstItems(this.table.scan({}), limit, (_key, entry) => this.#values.read(entry));
    }
    return this.#read(this.#entries().slice(start, end));
  }

  /** Iterates over `[position, value]` pairs, with the positions that `watch()` reports. */
  entries(): IterableIterator<[position: string, value: Value]> {
    return firstItems(this.table.scan({}), Number.POSITIVE_INFINITY, (key, entry) => [
      positionOf(key),
      this.#values.read(entry),
    ]);
  }

  /** Iterates over all values, like `values()`. */
  [Symbol.iterator](): IterableIterator<Value> {
    return this.values();
  }

  *#read(entries: readonly Entry[]): Generator<Value, void> {
    for (const entry of entries) yield this.#values.read(entry);
  }

  #entryAt(index: number): Entry | undefined {
    let steps = index < 0 ? -index - 1 : index;
    if (steps > walkStepsMax) return this.#entries().at(index);
    for (const [, entry] of this.table.scan({ reverse: index < 0 }))
      if (steps-- === 0) return entry;
    return undefined;
  }

  #entries(): readonly Entry[] {
    const { table } = this;
    const { version } = table;
    const known = this.#array;
    // Without a new version the list can change only by expiry, which lowers its size.
    const isCurrent =
      known?.table === table && known.version === version && known.entries.length === table.count();
    if (isCurrent) return known.entries;
    const entries = Array.from(table.scan({}), ([, entry]) => entry);
    this.#array = { table, version, entries };
    return entries;
  }
}

/** How the watchers and replicas of a list read its entries. */
export function trackList<Value>(
  values: FrozenValues<Value>,
): Tracking<ListReplica<Value>, ListChange<Value>> {
  return {
    view: (source) => new ListReplica(source, values),
    event: (change: Change) => {
      if (change.kind === "cleared") return { kind: "cleared" };
      const position = positionOf(change.key);
      if (change.kind !== "put")
        return { kind: change.kind === "expired" ? "expired" : "deleted", position };
      return { kind: "set", position, value: values.read(change.entry) };
    },
  };
}

/** @throws `TypeError` or `RangeError` unless the index is an integer. */
export function checkIndex(list: string, index: number): void {
  const name = `an index of "${list}"`;
  checkType(name, "a number", index, typeof index === "number");
  if (!Number.isSafeInteger(index))
    throw new RangeError(`${name} must be an integer, got ${index}`);
}

/** Checks the arguments of `values()`. @throws `TypeError` or `RangeError`. */
export function checkRange(
  list: string,
  range: ListRange | undefined,
  surplus: readonly unknown[],
  otherNames: object = {},
): void {
  // A call in the manner of `slice(undefined, 10)` would otherwise yield the whole list.
  if (typeof range === "number" || surplus.length > 0) {
    throw new TypeError("values() takes its indexes in an object: write values({ start, end })");
  }
  checkOptions("values()", range, { start: true, end: true, ...otherNames });
  if (range?.start !== undefined) checkIndex(list, range.start);
  if (range?.end !== undefined) checkIndex(list, range.end);
}

function positionOf(key: Key): string {
  return Array.from(key, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");
}
