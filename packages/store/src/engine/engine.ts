import { isMosaikError } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import { SortedTree } from "./sorted-tree.ts";
import { boundsUnder, compareKeys, type Entry, type Key, type Range } from "./table.ts";

/**
 * The port to the ordered storage under the key space. It knows nothing of collections, expiry or leases. An engine on
 * disk may throw `STORAGE_FAILED` from every method, and may return a `LazyEntry` for a large value.
 */
export interface Engine {
  /** The value never changes. It may be a view of a shared slab, so copy it if you keep it for long. */
  get(key: Key): Entry | undefined;
  /**
   * Stores an entry, and returns the entry that it replaces. The value may be a view of a larger buffer, so an engine
   * that holds on to it must copy it. Undoing the latest change of a key, by storing the entry that the change has
   * returned, loads no value.
   */
  set(key: Key, entry: Entry): Entry | undefined;
  /** Removes an entry, and returns it. */
  delete(key: Key): Entry | undefined;
  /**
   * Iterates over a range in the order of the keys' bytes. The engine must not be changed during the iteration.
   *
   * @param prefix - selects the keys that begin with it. The range and the yielded keys leave it out.
   */
  scan(range: Range, prefix?: Key): Iterable<readonly [Key, Entry]>;
  /** All entries in order, as they are at the call. They are read later, while the engine is changed. */
  snapshot(): EngineSnapshot;
}

/**
 * The entries of an engine at one moment. It can be read once, and must be disposed whether it was read or not. A value
 * is valid until the next entry is requested.
 */
export type EngineSnapshot = Iterable<readonly [Key, Entry]> & Disposable;

/**
 * True if an error comes from the engine. Such an error says nothing about the request that ran
 * into it, and must never become that request's outcome, because the other data nodes have not
 * failed. The engine has already stopped the member.
 */
export function isEngineFailure(error: unknown): boolean {
  return isMosaikError(error, "STORAGE_FAILED");
}

/**
 * Reads the state on behalf of a timer or a message, where an exception would end the application's process. Returns
 * `undefined` if the engine has failed. The group reports that, and replaces the machine when it has recovered.
 */
export function unlessEngineFails<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (isEngineFailure(error)) return undefined;
    throw error;
  }
}

/**
 * Copies a view. The view would keep its whole buffer alive, which may be a command of 500 KB, and
 * no limit would count that memory.
 */
function ownBytes(value: Uint8Array): Uint8Array {
  return value.byteLength === value.buffer.byteLength ? value : new Uint8Array(value);
}

/** Creates an engine that keeps its entries in a B+ tree on the heap. */
export function memoryEngine(): Engine {
  const tree = new SortedTree<Key, Entry>(compareKeys);
  let modifications = 0;
  return {
    get: (key) => tree.get(key),
    set(key, { value, version, expiresAt }) {
      const before = tree.get(key);
      modifications++;
      tree.set(key, { value: ownBytes(value), version, expiresAt });
      return before;
    },
    delete(key) {
      const before = tree.get(key);
      if (tree.delete(key)) modifications++;
      return before;
    },
    *scan(range, prefix = "") {
      const before = modifications;
      const { start, end } = boundsUnder(prefix, range);
      for (const [key, entry] of tree.scan({ start, end, reverse: range.reverse })) {
        yield [key.slice(prefix.length), entry];
        invariant(modifications === before, "the engine is not changed during a scan");
      }
    },
    snapshot: () => Object.assign(tree.entries(), { [Symbol.dispose]: () => {} }),
  };
}
