/**
 * The events that wait because their key is in use. They stay in the log, and each such key has a cursor.
 *
 * 1. A cursor has the offsets of all its events, in pages (see offset-pages.ts). A write touches a bounded part of them.
 * 2. When its key may have become free, a cursor gets a place in the line of cursors that are ready to
 *    dispatch. Dispatching therefore never has to search through blocked keys.
 * 3. The log has all events of a cursor. The retention finds the affected cursors in the index of their first offsets.
 * 4. Below level 3, a cursor lists the offsets of its first events. For further events it stores only an overflow range
 *    of the log, which is scanned for the key later. Only a few cursors may overflow, so no event is scanned more than a
 *    few times. From level 3 on such a range never grows, and cursor-conversion.ts moves its events into pages.
 *
 * | key | value |
 * |---|---|
 * | `p` key | the {@link CursorRecord} |
 * | `q` offset, key | nothing: the index of the offsets at which the cursors start |
 * | `O` order, key | nothing: the index of the cursors that are ready |
 * | `[` length, key, last offset | a page of offsets |
 * | `]` size class, key | nothing: the index of the long cursors |
 * | `hc` | how far the cursors of lower levels have been converted |
 * | `N` offset | nothing: marks a discarded event in an overflow range |
 *
 * @module
 */

import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import type { ReadContext, WriteContext } from "../../../engine/operation.ts";
import {
  compareKeys,
  counterKey,
  counterKeyBytes,
  type Key,
  noValue,
  prefixRange,
  type ReadonlyTable,
  readCounter,
  type Table,
  take,
} from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import type { CursorCounts } from "../../../jobs/queue/operations/records/feed-record.ts";
import { queueKeys } from "../../../jobs/queue/operations/records/queue-keys.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import type { LogEvents } from "./log-events.ts";
import {
  endOfOffsets,
  noOffsets,
  OffsetPages,
  type OffsetRange,
  offsetsWithin,
  type PagedOffsets,
  pagedOffsetsLayout,
  pagedOffsetsWithin,
} from "./offset-pages.ts";

/** The level from which cursors have pages. */
export const pagedLevel = 3;

/** The events of a key from the offset `from` up to `to`, which is excluded. `count` includes those that were discarded. */
interface OverflowRange {
  from: number;
  to: number;
  count: number;
}

/** The part of a cursor that every level stores. */
interface ListedCursor {
  /** In rising order. A cursor with pages stores offsets here only while it has an overflow range. */
  offsets: readonly number[];
  overflow: OverflowRange | null;
  /** Its place in the ready index; 0 if it has none. */
  readyOrder: number;
  /**
   * The gap that ends just before the cursor's events, and that the retention may extend. `isCatchingUp` is set once a
   * job of the key has completed, which shows that the key is making progress towards the gap.
   */
  gap: { readonly from: number; isCatchingUp: boolean } | null;
}

/** The events of a cursor are those of `offsets`, then those of `overflow`, and then those of `paged`. */
interface CursorRecord extends ListedCursor {
  /** `null` below level 3. */
  paged: PagedOffsets | null;
}

/** A cursor that a write has used. Only `gap` may be changed outside this file. */
export interface KeyCursor extends CursorRecord {
  readonly key: Key;
  offsets: number[];
  /** Its keys in the index of starts and in the index of long cursors, as the table has them. */
  readonly storedStart: Key | undefined;
  readonly storedSize: Key | undefined;
}

const cursorLayout: Layout<ListedCursor> = layout.struct({
  offsets: layout.list(counterLayout),
  overflow: layout.nullable(
    layout.struct({ from: counterLayout, to: counterLayout, count: counterLayout }),
  ),
  readyOrder: counterLayout,
  gap: layout.nullable(layout.struct({ from: counterLayout, isCatchingUp: layout.flag })),
});

/** A record has pages if bytes follow the part that every level stores. */
export const cursorRecordLayout: Layout<CursorRecord> = {
  write(writer, cursor) {
    cursorLayout.write(writer, cursor);
    if (cursor.paged !== null) pagedOffsetsLayout.write(writer, cursor.paged);
  },
  read(reader) {
    const { offsets, overflow, readyOrder, gap } = cursorLayout.read(reader);
    const paged = reader.left > 0 ? pagedOffsetsLayout.read(reader) : null;
    return { offsets, overflow, readyOrder, gap, paged };
  },
};

/** No event of a cursor lies before this offset. It is `Infinity` if the cursor is empty. */
export function startOf({ offsets, overflow, paged }: CursorRecord): number {
  return offsets[0] ?? overflow?.from ?? paged?.head[0]?.from ?? Number.POSITIVE_INFINITY;
}

/** No event of a cursor lies at or after this offset. It is 0 if the cursor is empty. */
export function endOf({ offsets, overflow, paged }: CursorRecord): number {
  return (paged && endOfOffsets(paged)) ?? overflow?.to ?? (offsets.at(-1) ?? -1) + 1;
}

/** The number of events in a cursor. */
export function sizeOf({ offsets, overflow, paged }: CursorRecord): number {
  return offsets.length + (overflow?.count ?? 0) + (paged?.count ?? 0);
}

/** No event that waits for its key lies before this offset. It is `Infinity` if there is none. */
export function readFirstWaiting(group: ReadonlyTable): number {
  const [first] = take(group, prefixRange(queueKeys.cursorStart), 1);
  return first === undefined ? Number.POSITIVE_INFINITY : readCounter(first[0], 1);
}

/**
 * The keys with the most waiting events, the longest first. It examines a bounded number of cursors, which is
 * `logLimits.examinedCursors`, and is exact for a group that has no more. In a larger group, the counts are still exact,
 * but a longer cursor may be left out:
 *
 * - if more than that number of cursors are about as long, in which case it is less than a quarter longer than the last;
 * - if it has fewer than `logLimits.longCursorEvents` events;
 * - if a level below 3 has stored it, and it has not been converted yet.
 *
 * The count of an overflow range includes the events that were discarded from it.
 */
export function readLargestCursors(
  table: ReadonlyTable,
  limit: number,
): { readonly key: Key; readonly count: number }[] {
  const counts = new Map<Key, number>();
  let lastClass: string | undefined;
  for (const [entry] of table.scan({ ...prefixRange(queueKeys.longCursor), reverse: true })) {
    if (counts.size >= logLimits.examinedCursors) break;
    if (counts.size >= limit && entry[1] !== lastClass) break;
    lastClass = entry[1];
    const cursor = readCursor(table, entry.slice(2));
    invariant(cursor !== undefined, "the indexes of a group list only cursors that it has");
    counts.set(entry.slice(2), sizeOf(cursor));
  }
  // The index lacks the short cursors. It also lacks those of lower levels, until the conversion has stored its `null`.
  const isConverted = table.get(queueKeys.cursorConversion)?.value[0] === 0;
  if (counts.size < limit || !isConverted) {
    const cursors = take(table, prefixRange(queueKeys.cursor), logLimits.examinedCursors);
    for (const [entry, { value }] of cursors)
      counts.set(entry.slice(1), sizeOf(layout.decode(cursorRecordLayout, value)));
  }
  return Array.from(counts, ([key, count]) => ({ key, count }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count || compareKeys(a.key, b.key))
    .slice(0, limit);
}

/**
 * Iterates over the offsets in a range at which events wait for a key. Within an overflow range, it also yields the
 * offsets of other keys' events, so the caller has to check the key in the log.
 */
export function* readWaitingOffsets(
  table: ReadonlyTable,
  key: Key,
  range: OffsetRange,
): Generator<number> {
  const cursor = readCursor(table, key);
  if (cursor === undefined) return;
  const { offsets, overflow, paged } = cursor;
  function* inOverflow(): Generator<number> {
    for (const offset of offsetsWithin(overflow === null ? [] : [overflow], range))
      if (table.get(discardedKey(offset)) === undefined) yield offset;
  }
  const listed = offsets.map((from) => ({ from, to: from + 1 }));
  const inPages = paged === null ? [] : pagedOffsetsWithin(table, key, paged, range);
  const parts = [offsetsWithin(listed, range), inOverflow(), inPages];
  for (const part of range.reverse ? parts.reverse() : parts) yield* part;
}

/** The limit of its cursors that keeps a group from taking further events from its log, if it has reached one. */
export function reachedCursorLimit(
  { keys, overflows }: CursorCounts,
  context: Pick<ReadContext, "level">,
): "cursors" | "cursorOverflows" | undefined {
  if (keys >= logLimits.cursors) return "cursors";
  const hasTooManyOverflows = overflows >= logLimits.cursorOverflows && context.level < pagedLevel;
  return hasTooManyOverflows ? "cursorOverflows" : undefined;
}

/** The changes of one write to the cursors of a group. Each record is changed in place, and stored once. */
export class KeyCursors {
  readonly #table: Table;
  readonly #context: WriteContext;
  readonly #counts: CursorCounts;
  readonly #events: LogEvents;
  readonly #used = new Map<Key, KeyCursor>();
  #steps = 0;

  constructor(table: Table, context: WriteContext, counts: CursorCounts, events: LogEvents) {
    this.#table = table;
    this.#context = context;
    this.#counts = counts;
    this.#events = events;
  }

  /** Counts a step of a scan, or returns false if the scan has to go on in a later write. The first step is never refused. */
  mayStep(): boolean {
    if (this.#steps++ === 0) return true;
    return this.#steps <= logLimits.scannedEvents && !this.#context.isBudgetLow();
  }

  find(key: Key): KeyCursor | undefined {
    if (this.#counts.keys === 0) return undefined;
    const known = this.#used.get(key);
    if (known !== undefined) return known;
    const record = readCursor(this.#table, key);
    return record && this.#use(key, record);
  }

  /** A cursor that an index lists. */
  get(key: Key): KeyCursor {
    const cursor = this.find(key);
    invariant(cursor !== undefined, "the indexes of a group list only cursors that it has");
    return cursor;
  }

  /** The keys of the first stored cursors from a key on. */
  listFrom(key: Key, limit: number): Key[] {
    const range = { ...prefixRange(queueKeys.cursor), start: queueKeys.cursor + key };
    return take(this.#table, range, limit).map(([entry]) => entry.slice(1));
  }

  /** The keys of the first stored cursors that start before an offset. */
  listBefore(end: number, limit: number): Key[] {
    const range = { start: queueKeys.cursorStart, end: queueKeys.cursorStart + counterKey(end) };
    return take(this.#table, range, limit).map(([entry]) => entry.slice(1 + counterKeyBytes));
  }

  /** Lets an event wait behind all others of its key. */
  push(key: Key, offset: number): void {
    const cursor = this.#open(key);
    this.#counts.events++;
    if (cursor.paged !== null) this.#pagesOf(cursor).push(offset);
    else if (cursor.overflow !== null) {
      cursor.overflow.to = offset + 1;
      cursor.overflow.count++;
    } else if (cursor.offsets.length < logLimits.cursorOffsets) cursor.offsets.push(offset);
    else {
      cursor.overflow = { from: offset, to: offset + 1, count: 1 };
      this.#counts.overflows++;
    }
  }

  /** Puts dispatched events back at the front of their key's cursor. */
  unshift(key: Key, offsets: readonly number[]): void {
    this.#open(key).offsets.unshift(...offsets);
    this.#counts.events += offsets.length;
  }

  /** The offset of the first event of a cursor, or `undefined` if there is none, or this write cannot scan far enough. */
  peek(cursor: KeyCursor): number | undefined {
    while (cursor.offsets.length === 0 && cursor.overflow !== null && this.mayStep()) {
      const offset = cursor.overflow.from++;
      if (this.#leaveOverflow(cursor, cursor.overflow, offset)) cursor.offsets.push(offset);
    }
    const { offsets, overflow, paged } = cursor;
    return offsets[0] ?? (overflow === null ? paged?.head[0]?.from : undefined);
  }

  /** Removes the event that {@link peek} has found. */
  shift(cursor: KeyCursor): void {
    if (cursor.offsets.length > 0) cursor.offsets.shift();
    else this.#pagesOf(cursor).remove(startOf(cursor));
    this.#counts.events--;
  }

  /** Moves the end of a cursor back by one step, and returns the offset of the event that this has removed, if any. */
  stepBack(cursor: KeyCursor): number | undefined {
    const { overflow, paged } = cursor;
    if (paged !== null && paged.count > 0) {
      const last = endOf(cursor) - 1;
      this.#pagesOf(cursor).remove(last);
      this.#counts.events--;
      return last;
    }
    const offset = overflow === null ? cursor.offsets.pop() : --overflow.to;
    invariant(offset !== undefined, "an empty cursor has no end to move");
    if (overflow !== null && !this.#leaveOverflow(cursor, overflow, offset)) return undefined;
    this.#counts.events--;
    return offset;
  }

  /** Removes an event with a key from its cursor, and returns false if it is not there. */
  remove(key: Key, offset: number): boolean {
    const cursor = this.find(key);
    if (cursor === undefined) return false;
    const { offsets, overflow } = cursor;
    const isInOverflow = overflow !== null && overflow.from <= offset && offset < overflow.to;
    if (offsets.includes(offset)) offsets.splice(offsets.indexOf(offset), 1);
    else if (isInOverflow && this.#table.get(discardedKey(offset)) === undefined)
      this.#table.put(discardedKey(offset), noValue);
    else if (cursor.paged === null || !this.#pagesOf(cursor).remove(offset)) return false;
    this.#counts.events--;
    return true;
  }

  /**
   * Removes the events before the offset `end` that wait for a key, oldest first, and adds their offsets to `removed`.
   * Returns false if a later write has to continue.
   */
  removeWaiting(key: Key, end: number, removed: number[]): boolean {
    const cursor = this.find(key);
    if (cursor === undefined) return true;
    while (startOf(cursor) < end) {
      const offset = this.peek(cursor);
      if (startOf(cursor) >= end) break;
      if (offset === undefined) return false;
      this.shift(cursor);
      removed.push(offset);
      if (!this.mayStep()) break;
    }
    return startOf(cursor) >= end;
  }

  /** Gives a cursor the form of level 3. Returns false if a later write has to continue. */
  convert(key: Key): boolean {
    if (!this.mayStep()) return false;
    const cursor = this.get(key);
    // The range shrinks from its end, where it meets the pages. Its first step is never refused, so it always shrinks.
    while (cursor.overflow !== null) {
      const offset = --cursor.overflow.to;
      if (this.#leaveOverflow(cursor, cursor.overflow, offset))
        this.#pagesOf(cursor).unshift(offset);
      if (!this.mayStep()) break;
    }
    return cursor.overflow === null;
  }

  /** Puts the cursor of a key at the end of the ready index, unless there is no such cursor or it is ready. */
  markReady(key: Key): void {
    const cursor = this.find(key);
    if (cursor === undefined || cursor.readyOrder !== 0) return;
    cursor.readyOrder = this.#context.nextToken();
    this.#table.put(readyEntryOf(cursor), noValue);
    this.#counts.ready++;
  }

  /** The first cursor of the ready index. */
  firstReady(): KeyCursor | undefined {
    if (this.#counts.ready === 0) return undefined;
    const [first] = take(this.#table, prefixRange(queueKeys.readyCursor), 1);
    return first && this.get(first[0].slice(1 + counterKeyBytes));
  }

  clearReady(cursor: KeyCursor): void {
    if (cursor.readyOrder === 0) return;
    this.#table.delete(readyEntryOf(cursor));
    cursor.readyOrder = 0;
    this.#counts.ready--;
  }

  store(): void {
    const table = this.#table;
    for (const cursor of this.#used.values()) {
      const { key } = cursor;
      if (cursor.paged !== null && cursor.overflow === null)
        for (const offset of cursor.offsets.splice(0).reverse())
          this.#pagesOf(cursor).unshift(offset);
      const start = startKey(key, cursor);
      moveIndexEntry(table, cursor.storedStart, start);
      moveIndexEntry(table, cursor.storedSize, sizeKey(key, cursor));
      // Keep an empty cursor that has a gap. Otherwise a key that fails for a long time would get a separate gap for
      // each event.
      if (start !== undefined || cursor.gap !== null) {
        table.put(queueKeys.cursor + key, layout.encode(cursorRecordLayout, cursor));
        continue;
      }
      this.clearReady(cursor);
      table.delete(queueKeys.cursor + key);
      this.#counts.keys--;
    }
  }

  #open(key: Key): KeyCursor {
    const found = this.find(key);
    if (found !== undefined) return found;
    this.#counts.keys++;
    return this.#use(key, { offsets: [], overflow: null, readyOrder: 0, gap: null, paged: null });
  }

  #use(key: Key, record: CursorRecord): KeyCursor {
    const cursor = {
      key,
      offsets: [...record.offsets],
      overflow: record.overflow,
      readyOrder: record.readyOrder,
      gap: record.gap,
      paged: record.paged ?? (this.#context.level >= pagedLevel ? noOffsets() : null),
      storedStart: startKey(key, record),
      storedSize: sizeKey(key, record),
    };
    this.#used.set(key, cursor);
    return cursor;
  }

  #pagesOf({ key, paged }: KeyCursor): OffsetPages {
    invariant(paged !== null, "only a cursor of level 3 has pages");
    return new OffsetPages(this.#table, key, paged);
  }

  /**
   * Updates the counts after an offset has left an overflow range. Returns true if its event has the cursor's key and
   * was not discarded.
   */
  #leaveOverflow(cursor: KeyCursor, overflow: OverflowRange, offset: number): boolean {
    if (this.#events.at(offset).event.key !== cursor.key) return false;
    if (--overflow.count === 0) {
      cursor.overflow = null;
      this.#counts.overflows--;
    }
    return !this.#table.delete(discardedKey(offset));
  }
}

function readCursor(table: ReadonlyTable, key: Key): CursorRecord | undefined {
  const entry = table.get(queueKeys.cursor + key);
  return entry && layout.decode(cursorRecordLayout, entry.value);
}

function moveIndexEntry(table: Table, from: Key | undefined, to: Key | undefined): void {
  if (from === to) return;
  if (from !== undefined) table.delete(from);
  if (to !== undefined) table.put(to, noValue);
}

/** Each doubling of the size has four classes, so a cursor rarely moves in the index. */
function sizeKey(key: Key, cursor: CursorRecord): Key | undefined {
  let size = sizeOf(cursor);
  if (cursor.paged === null || size < logLimits.longCursorEvents) return undefined;
  let doublings = 0;
  for (; size >= 8; doublings++) size = Math.floor(size / 2);
  return queueKeys.longCursor + String.fromCharCode(4 * doublings + size) + key;
}

function startKey(key: Key, cursor: CursorRecord): Key | undefined {
  if (sizeOf(cursor) === 0) return undefined;
  return queueKeys.cursorStart + counterKey(startOf(cursor)) + key;
}

function readyEntryOf({ readyOrder, key }: KeyCursor): Key {
  return queueKeys.readyCursor + counterKey(readyOrder) + key;
}

function discardedKey(offset: number): Key {
  return queueKeys.discardedEvent + counterKey(offset);
}
