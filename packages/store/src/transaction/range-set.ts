import { SortedTree } from "@mosaik/primitives/sorted-tree";
import { compareKeys, type Key, keyAfter } from "../engine/table.ts";

/** The keys from `start` (included) to `end` (excluded). */
export interface KeySpan {
  readonly start: Key;
  readonly end: Key;
}

/** The span of a single key. */
export function spanOf(key: Key): KeySpan {
  return { start: key, end: keyAfter(key) };
}

/** A set of keys, held as spans that neither overlap nor touch. */
export class RangeSet {
  readonly #ends = new SortedTree<Key, Key>(compareKeys);

  add({ start, end }: KeySpan): void {
    if (start >= end) return;
    const from = this.around(start)?.start ?? start;
    const to = this.around(end)?.end ?? end;
    for (const [covered] of [...this.#ends.scan({ start: from, end: to })])
      this.#ends.delete(covered);
    this.#ends.set(from, to);
  }

  has(key: Key): boolean {
    return key < (this.around(key)?.end ?? "");
  }

  /** The span that contains a key or ends at it. */
  around(key: Key): KeySpan | undefined {
    const [last] = this.#ends.scan({ end: keyAfter(key), reverse: true });
    return last !== undefined && last[1] >= key ? { start: last[0], end: last[1] } : undefined;
  }

  *[Symbol.iterator](): Generator<KeySpan> {
    for (const [start, end] of this.#ends.scan({})) yield { start, end };
  }
}
