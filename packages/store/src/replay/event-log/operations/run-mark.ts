/**
 * The mark of a run says how far a log has recorded that run of a producer, and decides whether a recorder may skip items.
 *
 * Invariants:
 * 1. `next` never falls, and only the item with that number is appended. So no item is appended twice or out of order.
 * 2. `next` passes an item that was not appended only if all recorders that count have said that they lack it, or if the
 *    writing recorder has given up waiting for them.
 * 3. Each item that is passed after the run's first recorded item is counted once, with the next item that is recorded.
 *
 * @module
 */

import { type Layout, layout } from "@mosaik/primitives/internal";
import type { Key, ReadonlyTable, Table } from "../../../engine/table.ts";
import { prefixRange, take } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { decodeFirstMark } from "./level-1.ts";
import { logLimits } from "./limits.ts";
import { logKeys } from "./log-layout.ts";

/** The numbers of items from `from` up to `to`, which is excluded. */
export interface ItemRange {
  readonly from: number;
  readonly to: number;
}

/** What one round of a recorder has skipped in a run. */
export interface Skipped {
  readonly items: number;
  /** Those of them that come after the run's first recorded item. */
  readonly missing: number;
}

/** A recorder that has written a run. */
export interface RunWriter {
  readonly peer: string;
  /** Tells apart the recorders of one node that write the same stream into the same log. */
  readonly slot: number;
  /** What it lacked when its last write was refused. It is empty if that write was not refused. */
  readonly lacks: readonly ItemRange[];
  /** Its last round and what that has skipped, so that it still learns of that if it has to repeat the round. */
  readonly round: number;
  readonly skipped: Skipped;
}

/** How far a run is recorded. */
export interface RunMark {
  /** The number of the first item that is neither appended nor skipped. */
  next: number;
  /** When the first item of the run was appended. It is missing before that, and 0 if the mark was adopted from level 1. */
  begunAtMs?: number | undefined;
  /** The missing items that no event has counted yet. */
  missing: number;
  /** The latest writer comes first. */
  writers: readonly RunWriter[];
}

/** Another node that records the same stream into the same log, as the catalog of a recorder lists it. */
export interface OtherRecorder {
  readonly peer: string;
  /** True if it has no option `peers`, so that it records every producer. */
  readonly recordsAll: boolean;
}

/** The layout of what a recorder lacks. */
export const lacksLayout: Layout<readonly ItemRange[]> = layout.list(
  layout.struct({ from: counterLayout, to: counterLayout }),
  logLimits.lackedRanges,
);

/** The layout of {@link Skipped}. */
export const skippedLayout: Layout<Skipped> = layout.struct({
  items: counterLayout,
  missing: counterLayout,
});

const runMarkLayout: Layout<RunMark> = layout.struct({
  next: counterLayout,
  begunAtMs: layout.optional(layout.float),
  missing: counterLayout,
  writers: layout.list(
    layout.struct({
      peer: layout.latin1(),
      slot: counterLayout,
      lacks: lacksLayout,
      round: counterLayout,
      skipped: skippedLayout,
    }),
  ),
});

/** Takes the place of the stream in the key of a mark that only `log.record` has written, which names no stream. */
const unknownStream = "?";

/**
 * Finds the mark of a run, and returns the key under which to store it. A mark whose key names no stream is deleted, so
 * that a run has one mark whichever operation records it.
 *
 * @param run - The encoded name of the run, which is no prefix of another.
 * @param stream - The id of the stream. Without it, any mark of the run will do.
 */
export function takeMark(table: Table, run: Key, stream?: string): [key: Key, mark: RunMark] {
  const firstKey = logKeys.source + run;
  const unnamedKey = firstKey + unknownStream;
  const key = stream === undefined ? findKey(table, firstKey) : firstKey + stream;
  const own = table.get(key);
  if (own !== undefined) return [key, layout.decode(runMarkLayout, own.value)];
  // Each read is charged, so reading fewer keys would change the cost of a released rule.
  const [unnamed, first] = [table.get(unnamedKey), table.get(firstKey)];
  if (unnamed !== undefined) {
    table.delete(unnamedKey);
    return [key, layout.decode(runMarkLayout, unnamed.value)];
  }
  if (first === undefined) return [key, { next: 0, missing: 0, writers: [] }];
  table.delete(firstKey);
  const { next, hasBegun } = decodeFirstMark(first.value);
  return [key, { next, begunAtMs: hasBegun ? 0 : undefined, missing: 0, writers: [] }];
}

function findKey(table: ReadonlyTable, firstKey: Key): Key {
  const [[key] = [firstKey]] = take(table, prefixRange(firstKey), 1);
  return key === firstKey ? firstKey + unknownStream : key;
}

/** Stores a mark, which expires long after the last write of its run. */
export function storeMark(table: Table, key: Key, mark: RunMark, now: number): void {
  table.put(key, layout.encode(runMarkLayout, mark), now + logLimits.sourceMs);
}

/** Whether a writer has said that it lacks all items from the mark's next up to a number. */
export function lacksUpTo({ lacks }: RunWriter, { next }: RunMark, end: number): boolean {
  return lacks.some(({ from, to }) => from <= next && end <= to);
}

/**
 * Whether no other recorder can have the items from the mark's next up to a number. Those count that have written this run.
 * Until shortly after its first item, they may not have had the chance to, so those that record every producer count as well.
 *
 * @param mark - Its writers must not include the recorder that asks.
 */
export function othersLack(
  mark: RunMark,
  others: readonly OtherRecorder[],
  end: number,
  now: number,
): boolean {
  const isYoung = now < (mark.begunAtMs ?? now) + logLimits.youngRunMs;
  return others.every(({ peer, recordsAll }) => {
    const writers = mark.writers.filter((writer) => writer.peer === peer);
    if (writers.length === 0) return !isYoung || !recordsAll;
    return writers.every((writer) => lacksUpTo(writer, mark, end));
  });
}
