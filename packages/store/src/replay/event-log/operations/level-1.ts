/**
 * How a log records streams at level 1, and what later levels do with the marks of that level.
 *
 * Nothing here may change or go: stored journals are replayed by these rules, and stored data can stay at level 1.
 *
 * @module
 */

import { type Layout, layout } from "@mosaik/primitives/internal";
import type { EngineRef, WriteContext } from "../../../engine/operation.ts";
import type { Key, Table } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { logLimits } from "./limits.ts";
import { logKeys } from "./log-layout.ts";
import { appendEvents, type NewEvent } from "./log-operations.ts";

/** The input of `log.record`: successive items of one run of a producer, with their ids. */
export interface RecordedItems {
  /** Names the run. */
  readonly source: Key;
  /** The number of the first item in that run. */
  readonly sequence: number;
  readonly events: readonly NewEvent[];
}

/** What `log.record` has done. */
export interface Recorded {
  /** How many items are missing right before its first item, and whether this write has found that gap. */
  readonly missed: number;
  readonly isNewGap: boolean;
}

/** A mark of level 1, whose key names no stream. Its latest gap is that of the `missed` items before the item `gapEnd`. */
const firstMarkLayout: Layout<{
  readonly next: number;
  readonly gapEnd: number;
  readonly missed: number;
}> = layout.struct({ next: counterLayout, gapEnd: counterLayout, missed: counterLayout });

/** Carries out `log.record` at level 1, which appends plain events and counts no missing items. */
export function recordAtFirstLevel(
  table: Table,
  { source, sequence, events }: RecordedItems,
  context: WriteContext,
  log: EngineRef,
): Recorded {
  const stored = table.get(logKeys.source + source)?.value;
  const mark = stored ? layout.decode(firstMarkLayout, stored) : { next: 0, gapEnd: 0, missed: 0 };
  const gap = sequence > mark.next ? { gapEnd: sequence, missed: sequence - mark.next } : mark;
  const next = sequence + events.length;
  const fresh = events.slice(Math.max(0, mark.next - sequence));
  appendEvents.run(table, fresh, context, log);
  if (next > mark.next) {
    const value = layout.encode(firstMarkLayout, { ...gap, next });
    table.put(logKeys.source + source, value, context.now + logLimits.sourceMs);
  }
  // The gap is stored, so that a recorder which repeats a write after an unknown outcome still learns of it.
  return {
    missed: gap.gapEnd === sequence ? gap.missed : 0,
    isNewGap: sequence > mark.next,
  };
}

/** Reads a mark of level 1: the number of the run's next item, and whether any of its items has been appended. */
export function decodeFirstMark(bytes: Uint8Array): {
  readonly next: number;
  readonly hasBegun: boolean;
} {
  const { next, missed } = layout.decode(firstMarkLayout, bytes);
  return { next, hasBegun: next > missed };
}
