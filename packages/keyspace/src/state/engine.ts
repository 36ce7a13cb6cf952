import { SortedTree } from "@mosaik/primitives/sorted-tree";
import { compareKeys, type Entry, type Key, type Range } from "../table.ts";

/** The port to the ordered storage under the key space. It knows nothing of collections, expiry or leases. */
export interface Engine {
  get(key: Key): Entry | undefined;
  set(key: Key, entry: Entry): void;
  delete(key: Key): void;
  /** Iterates over a range in the order of the keys' bytes. The engine is not changed during the iteration. */
  scan(range: Range): Iterable<readonly [Key, Entry]>;
  /** All entries in order, as they are at the call. They are read later, while the engine is changed. */
  snapshot(): Iterable<readonly [Key, Entry]>;
}

/** Creates an engine that keeps its entries in a B+ tree on the heap. */
export function memoryEngine(): Engine {
  const tree = new SortedTree<Key, Entry>(compareKeys);
  return {
    get: (key) => tree.get(key),
    set: (key, entry) => tree.set(key, entry),
    delete: (key) => void tree.delete(key),
    scan: (range) => tree.scan(range),
    snapshot: () => tree.entries(),
  };
}
