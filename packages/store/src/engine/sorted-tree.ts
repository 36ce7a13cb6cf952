import { checkOptions, type OptionNames } from "@mosaik/primitives/internal";
import sorted from "sorted-btree";

type Tree<Key, Value> = InstanceType<typeof sorted.default<Key, Value>>;

// The package is CommonJS: some loaders hand out its class itself, Node what it exports.
const TreeClass = (sorted.default ?? sorted) as typeof sorted.default;

/** A range of keys in a sorted collection. */
export interface KeyRange<Key> {
  /** The lowest key of the range, inclusive. Default: no lower bound. */
  readonly start?: Key | undefined;
  /** The end of the range, exclusive. Default: no upper bound. */
  readonly end?: Key | undefined;
  /** Iterates from the highest key to the lowest. Default: false. */
  readonly reverse?: boolean | undefined;
}

const rangeOptions: OptionNames<KeyRange<unknown>> = { start: true, end: true, reverse: "boolean" };

/**
 * A sorted map, implemented as a B+ tree. Cloning takes constant time, because clones share the
 * nodes that neither has changed, so a snapshot needs no pause.
 */
export class SortedTree<Key, Value> {
  readonly #tree: Tree<Key, Value>;
  readonly #compare: (a: Key, b: Key) => number;

  constructor(compare: (a: Key, b: Key) => number, tree?: Tree<Key, Value>) {
    this.#compare = compare;
    this.#tree = tree ?? new TreeClass<Key, Value>(undefined, compare);
  }

  /** The number of entries. */
  get size(): number {
    return this.#tree.size;
  }

  /** Returns the value of a key, or `undefined` if the key is absent. */
  get(key: Key): Value | undefined {
    return this.#tree.get(key);
  }

  /** The value of the highest key that is below a bound, or equal to it if `orEqual` is true. */
  below(bound: Key, orEqual: boolean): Value | undefined {
    return (orEqual ? this.#tree.getPairOrNextLower(bound) : this.#tree.nextLowerPair(bound))?.[1];
  }

  /** True if the tree has the key. */
  has(key: Key): boolean {
    return this.#tree.has(key);
  }

  /** Adds an entry, or replaces the value of an existing key. */
  set(key: Key, value: Value): void {
    this.#tree.set(key, value);
  }

  /** Adds an entry. If the key already exists, it changes nothing and returns `false`. */
  add(key: Key, value: Value): boolean {
    return this.#tree.set(key, value, false);
  }

  /** Removes a key, and returns whether it existed. */
  delete(key: Key): boolean {
    return this.#tree.delete(key);
  }

  /** Removes all entries. Clones are not affected. */
  clear(): void {
    this.#tree.clear();
  }

  /** The lowest key, or `undefined` if the tree is empty. */
  get first(): Key | undefined {
    return this.#tree.minKey();
  }

  /** The highest key, or `undefined` if the tree is empty. */
  get last(): Key | undefined {
    return this.#tree.maxKey();
  }

  /** Returns a copy of the tree. Later changes to either tree do not affect the other. */
  clone(): SortedTree<Key, Value> {
    return new SortedTree(this.#compare, this.#tree.clone());
  }

  /** Iterates over the entries in a range, as they were at the time of the call. */
  entries(range: KeyRange<Key> = {}): IterableIterator<[Key, Value]> {
    checkOptions("a range of keys", range, rangeOptions);
    return this.clone().scan(range);
  }

  /** Iterates over the keys in a range, as they were at the time of the call. */
  keys(range?: KeyRange<Key>): IterableIterator<Key> {
    return firsts(this.entries(range));
  }

  /** Iterates over the values in a range, as they were at the time of the call. */
  values(range?: KeyRange<Key>): IterableIterator<Value> {
    return seconds(this.entries(range));
  }

  /** Iterates over a range without taking a copy. The tree must not change until the iteration has ended. */
  *scan({ start, end, reverse = false }: KeyRange<Key>): Generator<[Key, Value]> {
    if (reverse) {
      for (const entry of this.#tree.entriesReversed(end, undefined, end !== undefined)) {
        if (start !== undefined && this.#compare(entry[0], start) < 0) return;
        yield entry;
      }
    } else {
      for (const entry of this.#tree.entries(start)) {
        if (end !== undefined && this.#compare(entry[0], end) >= 0) return;
        yield entry;
      }
    }
  }
}

function* firsts<First>(pairs: Iterable<[First, unknown]>): Generator<First> {
  for (const [first] of pairs) yield first;
}

function* seconds<Second>(pairs: Iterable<[unknown, Second]>): Generator<Second> {
  for (const [, second] of pairs) yield second;
}
