import { SortedTree } from "../sorted-tree.ts";
import { afterAllKeys, compareKeys, type Key, keyAfter } from "../table.ts";

/** The keys from `start` (included) to `end` (excluded). */
export interface KeySpan {
  readonly start: Key;
  readonly end: Key;
}

/** The span of a whole collection. */
export const allKeys: KeySpan = { start: "", end: afterAllKeys };

/** The span of a single key. */
export function spanOf(key: Key): KeySpan {
  return { start: key, end: keyAfter(key) };
}

/** A set of keys, held as spans that neither overlap nor touch. */
export class RangeSet {
  readonly #byStart = new SortedTree<Key, KeySpan>(compareKeys);

  add({ start, end }: KeySpan): void {
    if (start >= end) return;
    const merged = { start, end };
    let last = this.#byStart.below(end, true);
    while (last !== undefined && last.end >= start) {
      if (last.start < start) merged.start = last.start;
      if (last.end > end) merged.end = last.end;
      this.#byStart.delete(last.start);
      last = this.#byStart.below(end, true);
    }
    this.#byStart.set(merged.start, merged);
  }

  has(key: Key): boolean {
    return key < (this.around(key)?.end ?? "");
  }

  overlaps({ start, end }: KeySpan): boolean {
    return start < (this.#byStart.below(end, false)?.end ?? "");
  }

  /** The span that contains a key or ends at it. */
  around(key: Key): KeySpan | undefined {
    const last = this.#byStart.below(key, true);
    return last !== undefined && last.end >= key ? last : undefined;
  }

  *[Symbol.iterator](): Generator<KeySpan> {
    for (const [, span] of this.#byStart.scan({})) yield span;
  }
}
