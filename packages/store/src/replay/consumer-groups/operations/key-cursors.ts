/**
 * The events that wait because their key is in use. They stay in the log, and each such key has a cursor of bounded
 * size.
 *
 * 1. A cursor lists the offsets of its first events. For further events it stores only an overflow range of the log,
 *    which is scanned for the key later. Only a few cursors may overflow, so no event is scanned more than a few times.
 * 2. When its key may have become free, a cursor gets a place in the line of cursors that are ready to
 *    dispatch. Dispatching therefore never has to search through blocked keys.
 * 3. The log has all events of a cursor. The retention finds the affected cursors in the index of their first offsets.
 *
 * | key | value |
 * |---|---|
 * | `p` key | the {@link CursorRecord} |
 * | `q` offset, key | nothing: the index of the offsets at which the cursors start |
 * | `O` order, key | nothing: the index of the cursors that are ready |
 * | `N` offset | nothing: marks a discarded event in an overflow range |
 *
 * @module
 */

import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import type { WriteContext } from "../../../engine/operation.ts";
import {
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

/** The events of a key from the offset `from` up to `to`, which is excluded. `count` includes those that were discarded. */
interface OverflowRange {
  from: number;
  to: number;
  count: number;
}

interface CursorRecord {
  /** In rising order. */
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

/** A cursor that a write has used. Only `gap` may be changed outside this file. */
export interface KeyCursor extends CursorRecord {
  readonly key: Key;
  offsets: number[];
  /** Its key in the index of starts, as the table has it. */
  readonly storedStart: Key | undefined;
}

const cursorLayout: Layout<CursorRecord> = layout.struct({
  offsets: layout.list(counterLayout),
  overflow: layout.nullable(
    layout.struct({ from: counterLayout, to: counterLayout, count: counterLayout }),
  ),
  readyOrder: counterLayout,
  gap: layout.nullable(layout.struct({ from: counterLayout, isCatchingUp: layout.flag })),
});

/** No event of a cursor lies before this offset. It is `Infinity` if the cursor is empty. */
export function startOf({ offsets, overflow }: CursorRecord): number {
  return offsets[0] ?? overflow?.from ?? Number.POSITIVE_INFINITY;
}

/** No event of a cursor lies at or after this offset. It is 0 if the cursor is empty. */
export function endOf({ offsets, overflow }: CursorRecord): number {
  return overflow?.to ?? (offsets.at(-1) ?? -1) + 1;
}

/** The number of events in a cursor. */
export function sizeOf({ offsets, overflow }: CursorRecord): number {
  return offsets.length + (overflow?.count ?? 0);
}

/** No event that waits for its key lies before this offset. It is `Infinity` if there is none. */
export function readFirstWaiting(group: ReadonlyTable): number {
  const [first] = take(group, prefixRange(queueKeys.cursorStart), 1);
  return first === undefined ? Number.POSITIVE_INFINITY : readCounter(first[0], 1);
}

/** Whether a group has as many cursors as it may, so that it takes no further event from its log. */
export function isAtCursorLimit({ keys, overflows }: CursorCounts): boolean {
  return keys >= logLimits.cursors || overflows >= logLimits.cursorOverflows;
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
    const entry = this.#table.get(queueKeys.cursor + key);
    if (entry === undefined) return undefined;
    const record = layout.decode(cursorLayout, entry.value);
    const storedStart = startKey(key, record);
    const cursor = { ...record, offsets: [...record.offsets], key, storedStart };
    this.#used.set(key, cursor);
    return cursor;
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
    if (cursor.overflow !== null) {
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
    return cursor.offsets[0];
  }

  /** Removes the event that {@link peek} has found. */
  shift(cursor: KeyCursor): void {
    cursor.offsets.shift();
    this.#counts.events--;
  }

  /** Moves the end of a cursor back by one step, and returns the offset of the event that this has removed, if any. */
  stepBack(cursor: KeyCursor): number | undefined {
    const { overflow } = cursor;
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
    else return false;
    this.#counts.events--;
    return true;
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
      const { key, storedStart } = cursor;
      const start = startKey(key, cursor);
      if (storedStart !== undefined && storedStart !== start) table.delete(storedStart);
      if (start !== undefined && start !== storedStart) table.put(start, noValue);
      // Keep an empty cursor that has a gap. Otherwise a key that fails for a long time would get a separate gap for
      // each event.
      if (start !== undefined || cursor.gap !== null) {
        table.put(queueKeys.cursor + key, layout.encode(cursorLayout, cursor));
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
    const cursor = {
      key,
      offsets: [],
      overflow: null,
      readyOrder: 0,
      gap: null,
      storedStart: undefined,
    };
    this.#used.set(key, cursor);
    this.#counts.keys++;
    return cursor;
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
