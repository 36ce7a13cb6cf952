/**
 * How an event log is stored in its table. The events of one write share blocks, so a write costs what its bytes cost.
 *
 * | key | value |
 * |---|---|
 * | `h` | the {@link LogHead}; readers follow it to learn of new events |
 * | `hm` | how many items the recordings lack; it begins with `h`, so that readers learn of a change |
 * | `b` last offset | a block; see `blocks.ts` |
 * | `i` id | the offset and the fingerprint of the event with that id; it expires when the duplicate window ends |
 * | `s` run stream | how far a run of a stream's producer is recorded; see `run-mark.ts` |
 * | `g` name | nothing: a consumer group |
 * | `t` | nothing: it expires when the retention next has something to do |
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../../../engine/encoding/key-format.ts";
import {
  counterKey,
  type Entry,
  type Key,
  leadingNumber,
  prefixRange,
  type Range,
  type ReadonlyTable,
  readCounter,
  type Table,
  take,
} from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import type { Start } from "../../../items/log-start.ts";
import { logLimits } from "./limits.ts";

/** The keys and key prefixes of a log. */
export const logKeys = {
  head: "h",
  missing: "hm",
  block: "b",
  id: "i",
  source: "s",
  group: "g",
  timer: "t",
} as const;

/** The counters of a log. */
export interface LogHead {
  /** The offsets of the oldest event that is kept, and of the next event. */
  first: number;
  next: number;
  /** The size of the blocks. */
  bytes: number;
  groups: number;
  /** The version of the first append; 0 before it. */
  createdIn: number;
  /** The time and the version of the newest block that was removed; 0 if none was. */
  trimmedAtMs: number;
  trimmedVersion: number;
  /** When the timer expires; 0 if it is not set. */
  wakeAt: number;
}

/** The layout of a {@link LogHead}. */
export const logHeadLayout: Layout<LogHead> = layout.struct({
  first: counterLayout,
  next: counterLayout,
  bytes: counterLayout,
  groups: counterLayout,
  createdIn: counterLayout,
  trimmedAtMs: counterLayout,
  trimmedVersion: counterLayout,
  wakeAt: counterLayout,
});

/** Reads the head of a log. The result is a copy that the caller may change. */
export function readLogHead(table: ReadonlyTable): LogHead {
  const entry = table.get(logKeys.head);
  if (entry !== undefined) return layout.decode(logHeadLayout, entry.value);
  return {
    first: 0,
    next: 0,
    bytes: 0,
    groups: 0,
    createdIn: 0,
    trimmedAtMs: 0,
    trimmedVersion: 0,
    wakeAt: 0,
  };
}

/** Stores the head of a log. */
export function storeLogHead(table: Table, head: LogHead): void {
  table.put(logKeys.head, layout.encode(logHeadLayout, head));
}

/** How many items the recordings in a log lack. */
export function readMissingItems(table: ReadonlyTable): number {
  const entry = table.get(logKeys.missing);
  return entry === undefined ? 0 : layout.decode(counterLayout, entry.value);
}

/** Adds to that number. It stops at the largest safe integer, so that no count can make the writes of recorders fail. */
export function addMissingItems(table: Table, items: number): void {
  if (items === 0) return;
  const total = Math.min(readMissingItems(table) + items, Number.MAX_SAFE_INTEGER);
  table.put(logKeys.missing, layout.encode(counterLayout, total));
}

/** The names of the consumer groups of a log. */
export function readGroupNames(table: ReadonlyTable): string[] {
  return take(table, prefixRange(logKeys.group), logLimits.groups).map(([key]) =>
    String(decodeKey(key.slice(1))),
  );
}

/** The range of the block that holds an offset, and of all later blocks. */
export function blocksFrom(offset: number): Range {
  return { ...prefixRange(logKeys.block), start: logKeys.block + counterKey(offset) };
}

/** The offset that follows the last event of the block with this key. */
export function endOfBlock(key: Key): number {
  return readCounter(key, 1) + 1;
}

/** The entry of the block that holds an offset which the log has. Its value is loaded only when it is read. */
export function findBlock(table: ReadonlyTable, offset: number): Entry {
  const [found] = table.scan(blocksFrom(offset));
  invariant(found !== undefined, "a log has a block for each offset that it keeps");
  return found[1];
}

/** When the events of a block were appended. */
export function timeOfBlock(block: Entry): number {
  return leadingNumber(block);
}

/**
 * Returns the offset at which to begin. It lies before `head.first` if the retention has removed events that were asked
 * for.
 *
 * @throws `NOT_FOUND` for an offset beyond the end, and `DATA_LOST` if the log was dropped or rolled back after a
 * position was read.
 */
export function offsetOf(table: ReadonlyTable, head: LogHead, start: Start): number {
  switch (start.kind) {
    case "first":
      return head.first;
    case "latest":
      return head.next;
    // The times of the removed events are unknown, so if any of them was asked for, all of them count as missed.
    case "time":
      if (head.first > 0 && head.trimmedAtMs >= start.sinceMs) return 0;
      return search(table, head, (block) => timeOfBlock(block) >= start.sinceMs);
    case "version":
      if (head.trimmedVersion > start.version) return 0;
      return search(table, head, (block) => block.version > start.version);
    case "offset": {
      if (start.offset <= head.next) return start.offset;
      const message = `there is no offset ${start.offset}: the next event gets the offset ${head.next}`;
      throw new MosaikError("NOT_FOUND", message, { data: { nextOffset: head.next } });
    }
    case "resume": {
      if (isUnchangedBefore(table, head, start)) return start.offset;
      const message =
        `the events before the offset ${start.offset} are no longer those that were read, because the log was ` +
        "dropped or an older backup was restored; read it again from the beginning";
      throw new MosaikError("DATA_LOST", message, { data: { offset: start.offset } });
    }
  }
}

/**
 * Whether the events before a position are still those that were read. Versions rise even across a restore, so a block
 * that has replaced another has a higher version than the position.
 */
function isUnchangedBefore(
  table: ReadonlyTable,
  head: LogHead,
  { offset, version }: { readonly offset: number; readonly version: number },
): boolean {
  if (offset > head.next || (offset > 0 && head.createdIn > version)) return false;
  if (offset > head.first) return findBlock(table, offset - 1).version <= version;
  return offset < head.first || head.trimmedVersion <= version;
}

/** The first offset whose block passes a test that all later blocks pass too. */
function search(table: ReadonlyTable, head: LogHead, passes: (block: Entry) => boolean): number {
  let [low, high] = [head.first, head.next];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (passes(findBlock(table, middle))) high = middle;
    else low = middle + 1;
  }
  return low;
}
