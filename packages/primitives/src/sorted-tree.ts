import sorted from "sorted-btree";
import { checkOptions, type OptionNames } from "./options.ts";

type Tree<Key, Value> = InstanceType<typeof sorted.default<Key, Value>>;

// The package is CommonJS: some loaders hand out its class itself, Node what it exports.
const TreeClass = (sorted.default ?? sorted) as typeof sorted.default;

/** Part of a sorted collection. */
export interface KeyRange<Key> {
  /** The first key; itself included. */
  readonly start?: Key | undefined;
  /** The end; itself excluded. */
  readonly end?: Key | undefined;
  /** From the last to the first. */
  readonly reverse?: boolean | undefined;
}

const rangeOptions: OptionNames<KeyRange<unknown>> = { start: true, end: true, reverse: "boolean" };

/** A sorted map (a B+ tree) whose clones take no time: two share what neither has changed since. */
export class SortedTree<Key, Value> {
  readonly #tree: Tree<Key, Value>;
  readonly #compare: (a: Key, b: Key) => number;

  constructor(compare: (a: Key, b: Key) => number, tree?: Tree<Key, Value>) {
    this.#compare = compare;
    this.#tree = tree ?? new TreeClass<Key, Value>(undefined, compare);
  }

  get size(): number {
    return this.#tree.size;
  }

  get(key: Key): Value | undefined {
    return this.#tree.get(key);
  }

  /** The value of the highest key that is below a bound, or equal to it if `orEqual` is true. */
  below(bound: Key, orEqual: boolean): Value | undefined {
    return (orEqual ? this.#tree.getPairOrNextLower(bound) : this.#tree.nextLowerPair(bound))?.[1];
  }

  has(key: Key): boolean {
    return this.#tree.has(key);
  }

  set(key: Key, value: Value): void {
    this.#tree.set(key, value);
  }

  /** Adds an entry; `false`, and nothing happens, where there is one with this key. */
  add(key: Key, value: Value): boolean {
    return this.#tree.set(key, value, false);
  }

  delete(key: Key): boolean {
    return this.#tree.delete(key);
  }

  clear(): void {
    this.#tree.clear();
  }

  /** The first key. */
  get first(): Key | undefined {
    return this.#tree.minKey();
  }

  /** The last key. */
  get last(): Key | undefined {
    return this.#tree.maxKey();
  }

  /** Another tree with the same entries; a change of one is none of the other. */
  clone(): SortedTree<Key, Value> {
    return new SortedTree(this.#compare, this.#tree.clone());
  }

  /** The entries of a range, as they are at the call. */
  entries(range: KeyRange<Key> = {}): IterableIterator<[Key, Value]> {
    checkOptions("a range of keys", range, rangeOptions);
    return this.clone().scan(range);
  }

  /** The keys of a range, as they are at the call. */
  keys(range?: KeyRange<Key>): IterableIterator<Key> {
    return firsts(this.entries(range));
  }

  /** The values of a range of keys, as they are at the call. */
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
