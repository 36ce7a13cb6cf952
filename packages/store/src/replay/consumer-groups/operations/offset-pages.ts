/**
 * The offsets of the events that wait for one key, as a queue of any length.
 *
 * Consecutive offsets form a run, which takes a few bytes however long it is. The first and the last runs lie in the
 * record of the key's cursor, so a short queue needs no further entry. The runs between them lie in pages, which are
 * touched only when an end of the queue has grown or shrunk by a page.
 *
 * @module
 */

import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import {
  counterKey,
  type Entry,
  type Key,
  keyAfter,
  prefixRange,
  type Range,
  type ReadonlyTable,
  type Table,
  take,
} from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { queueKeys } from "../../../jobs/queue/operations/records/queue-keys.ts";
import { logLimits } from "../../event-log/operations/limits.ts";

/** The offsets from `from` up to `to`, which is excluded. It is never empty. */
interface OffsetRun {
  from: number;
  to: number;
}

/** What the record of a cursor holds of its offsets. `head` is empty only if `tail` is, and `tail` only without pages. */
export interface PagedOffsets {
  /** The number of all offsets, including those in pages. */
  count: number;
  pages: number;
  head: OffsetRun[];
  tail: OffsetRun[];
}

/** Each run is twice its distance from the run before it. An odd number says that the length of the run follows. */
const offsetRunsLayout: Layout<OffsetRun[]> = {
  write(writer, runs) {
    writer.varint(runs.length);
    let end = 0;
    for (const { from, to } of runs) {
      if (to - from === 1) writer.varint(2 * (from - end));
      else writer.varint(2 * (from - end) + 1).varint(to - from);
      end = to;
    }
  },
  read(reader) {
    const runs: OffsetRun[] = [];
    for (let left = reader.varint(), end = 0; left > 0; left--) {
      const bits = reader.varint();
      const from = end + Math.floor(bits / 2);
      end = from + (bits % 2 === 1 ? reader.varint() : 1);
      runs.push({ from, to: end });
    }
    return runs;
  },
};

/** The layout of {@link PagedOffsets}. */
export const pagedOffsetsLayout: Layout<PagedOffsets> = layout.struct({
  count: counterLayout,
  pages: counterLayout,
  head: offsetRunsLayout,
  tail: offsetRunsLayout,
});

export function noOffsets(): PagedOffsets {
  return { count: 0, pages: 0, head: [], tail: [] };
}

/** The offset after the last, or `undefined` if there is none. */
export function endOfOffsets({ head, tail }: PagedOffsets): number | undefined {
  return (tail.at(-1) ?? head.at(-1))?.to;
}

/** The offsets from `from` up to `to`, which is excluded, and the direction in which they are read. */
export interface OffsetRange {
  readonly from: number;
  readonly to: number;
  readonly reverse: boolean;
}

/** Iterates over the offsets of some runs that lie in a range. */
export function* offsetsWithin(runs: readonly OffsetRun[], range: OffsetRange): Generator<number> {
  for (const run of range.reverse ? runs.toReversed() : runs) {
    const [from, to] = [Math.max(run.from, range.from), Math.min(run.to, range.to)];
    if (range.reverse) for (let offset = to - 1; offset >= from; offset--) yield offset;
    else for (let offset = from; offset < to; offset++) yield offset;
  }
}

/** Iterates over the offsets of a key that lie in a range. */
export function* pagedOffsetsWithin(
  table: ReadonlyTable,
  key: Key,
  { head, pages, tail }: PagedOffsets,
  range: OffsetRange,
): Generator<number> {
  const { from, to, reverse } = range;
  yield* offsetsWithin(reverse ? tail : head, range);
  if (pages > 0) {
    // A page is stored under its last offset, so the first page that reaches `to` is the last that matters.
    const [last] = take(table, pagesFrom(key, to), 1);
    const within = { ...pagesFrom(key, from), ...(last && { end: keyAfter(last[0]) }), reverse };
    for (const [, page] of table.scan(within)) yield* offsetsWithin(decodePage(page), range);
  }
  yield* offsetsWithin(reverse ? head : tail, range);
}

/** Changes the offsets of a key. It stores pages at once, and leaves it to its caller to store the {@link PagedOffsets}. */
export class OffsetPages {
  readonly #table: Table;
  readonly #key: Key;
  readonly #ends: PagedOffsets;

  constructor(table: Table, key: Key, ends: PagedOffsets) {
    this.#table = table;
    this.#key = key;
    this.#ends = ends;
  }

  /** Adds an offset that is higher than all others. */
  push(offset: number): void {
    const ends = this.#ends;
    const last = ends.tail.at(-1) ?? ends.head.at(-1);
    invariant(last === undefined || last.to <= offset, "the events of a key wait in their order");
    ends.count++;
    if (last?.to === offset) last.to++;
    else {
      const fitsHead = ends.tail.length === 0 && ends.head.length < logLimits.pageRuns;
      (fitsHead ? ends.head : ends.tail).push({ from: offset, to: offset + 1 });
      this.#balance();
    }
  }

  /** Adds an offset that is lower than all others. */
  unshift(offset: number): void {
    const ends = this.#ends;
    const [first] = ends.head;
    invariant(first === undefined || offset < first.from, "an event returns to its place");
    ends.count++;
    if (first?.from === offset + 1) first.from--;
    else ends.head.unshift({ from: offset, to: offset + 1 });
    this.#balance();
  }

  /** Removes an offset, and returns false if it is not there. */
  remove(offset: number): boolean {
    const ends = this.#ends;
    if (!removeFrom(ends.head, offset) && !removeFrom(ends.tail, offset)) {
      const [page] = ends.pages > 0 ? take(this.#table, pagesFrom(this.#key, offset), 1) : [];
      const runs = page === undefined ? [] : decodePage(page[1]);
      if (page === undefined || !removeFrom(runs, offset)) return false;
      this.#deletePage(page[0]);
      // Removing an offset from the middle of a run makes two runs of it.
      if (runs.length > 2 * logLimits.pageRuns) this.#addPage(runs.splice(0, logLimits.pageRuns));
      this.#addPage(runs);
    }
    ends.count--;
    this.#balance();
    return true;
  }

  /**
   * Refills an end that is empty, and moves a page out of an end that is too long. The head may hold two pages, so that
   * an event which is dispatched and comes back does not move a page each time.
   */
  #balance(): void {
    const ends = this.#ends;
    const { pageRuns } = logLimits;
    if (ends.head.length === 0)
      ends.head = ends.pages > 0 ? this.#takePage(false) : ends.tail.splice(0);
    if (ends.head.length > 2 * pageRuns) this.#addPage(ends.head.splice(-pageRuns));
    if (ends.tail.length === 0 && ends.pages > 0) ends.tail = this.#takePage(true);
    while (ends.tail.length > pageRuns) this.#addPage(ends.tail.splice(0, pageRuns));
  }

  #takePage(reverse: boolean): OffsetRun[] {
    const [page] = take(this.#table, { ...pagesFrom(this.#key, 0), reverse }, 1);
    invariant(page !== undefined, "a cursor has the pages that it counts");
    const runs = decodePage(page[1]);
    this.#deletePage(page[0]);
    return runs;
  }

  #addPage(runs: OffsetRun[]): void {
    const last = runs.at(-1);
    if (last === undefined) return;
    const pageKey = pagePrefix(this.#key) + counterKey(last.to - 1);
    this.#table.put(pageKey, layout.encode(offsetRunsLayout, runs));
    this.#ends.pages++;
  }

  #deletePage(pageKey: Key): void {
    this.#table.delete(pageKey);
    this.#ends.pages--;
  }
}

function removeFrom(runs: OffsetRun[], offset: number): boolean {
  const at = runs.findIndex(({ to }) => offset < to);
  const run = runs[at];
  if (run === undefined || offset < run.from) return false;
  if (run.to - run.from === 1) runs.splice(at, 1);
  else if (offset === run.from) run.from++;
  else if (offset === run.to - 1) run.to--;
  else runs.splice(at, 1, { from: run.from, to: offset }, { from: offset + 1, to: run.to });
  return true;
}

function decodePage({ value }: Entry): OffsetRun[] {
  return layout.decode(offsetRunsLayout, value);
}

/** The length keeps the pages of a key apart from those of a longer key that begins with it. */
function pagePrefix(key: Key): Key {
  return queueKeys.cursorPage + String.fromCharCode(key.length >> 8, key.length & 0xff) + key;
}

/** The pages of a key that have an offset from `offset` on. */
function pagesFrom(key: Key, offset: number): Range {
  const prefix = pagePrefix(key);
  return { ...prefixRange(prefix), start: prefix + counterKey(offset) };
}
