/**
 * The keys whose events were removed before the group had come to them. The log keeps those events for its other
 * readers, so the group notes for each such key the offset below which it passes over the key's events.
 *
 * 1. A note is valid only until the next seek, after which the group handles every event from its new position.
 * 2. All notes are deleted once the group has passed the last of them. A group without notes looks for none.
 *
 * | key | value |
 * |---|---|
 * | `hr` | the {@link RemovalSummary}, while there are notes |
 * | `^` key | a note |
 *
 * @module
 */

import { type Layout, layout } from "@mosaik/primitives/internal";
import type { ReadContext } from "../../../engine/operation.ts";
import {
  type Key,
  prefixRange,
  type ReadonlyTable,
  type Table,
  take,
} from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { queueLimits } from "../../../jobs/queue/operations/limits.ts";
import { queueKeys } from "../../../jobs/queue/operations/records/queue-keys.ts";

/** The level from which the events of a key can be listed and removed. */
export const keyRemovalLevel = 3;

/** What a group knows about all its notes. */
export interface RemovalSummary {
  /** The number of notes, including those that are no longer valid. */
  keys: number;
  /** Only the notes of this generation are valid. A seek begins the next one. */
  generation: number;
  /** No removed event lies at or after this offset. */
  before: number;
  /** The number of removed events that the group has yet to pass over. It is never too high, but is too low after a gap. */
  events: number;
}

const summaryLayout: Layout<RemovalSummary> = layout.struct({
  keys: counterLayout,
  generation: counterLayout,
  before: counterLayout,
  events: counterLayout,
});

const noteLayout: Layout<Pick<RemovalSummary, "generation" | "before">> = layout.struct({
  generation: counterLayout,
  before: counterLayout,
});

/** Reads the summary of a group's notes. A lower level has none, and must not pay for the lookup. */
export function readRemovalSummary(
  table: ReadonlyTable,
  { level }: Pick<ReadContext, "level">,
): RemovalSummary {
  const entry = level < keyRemovalLevel ? undefined : table.get(queueKeys.removals);
  if (entry === undefined) return { keys: 0, generation: 0, before: 0, events: 0 };
  return layout.decode(summaryLayout, entry.value);
}

/** The offset below which a group passes over the events of a key; 0 if there is none. */
export function readRemovedBefore(table: ReadonlyTable, summary: RemovalSummary, key: Key): number {
  const entry = summary.keys === 0 ? undefined : table.get(queueKeys.removedKey + key);
  if (entry === undefined) return 0;
  const { generation, before } = layout.decode(noteLayout, entry.value);
  return generation === summary.generation ? before : 0;
}

/** The changes of one write to the notes of a group. */
export class RemovedKeys {
  readonly summary: RemovalSummary;
  readonly #table: Table;
  #hasChanged = false;

  constructor(table: Table, context: Pick<ReadContext, "level">) {
    this.#table = table;
    this.summary = readRemovalSummary(table, context);
  }

  /** Makes the group pass over the events of a key below an offset. That concerns `events` more events than before. */
  note(key: Key, before: number, events: number): void {
    const { summary } = this;
    const { generation } = summary;
    if (this.#table.get(queueKeys.removedKey + key) === undefined) summary.keys++;
    this.#table.put(queueKeys.removedKey + key, layout.encode(noteLayout, { generation, before }));
    summary.before = Math.max(summary.before, before);
    summary.events += events;
    this.#hasChanged = true;
  }

  /** Returns whether an event that the group has come to was removed, and if so, stops counting it. */
  pass(key: Key, offset: number): boolean {
    const { summary } = this;
    if (offset >= summary.before || offset >= readRemovedBefore(this.#table, summary, key))
      return false;
    summary.events = Math.max(0, summary.events - 1);
    this.#hasChanged = true;
    return true;
  }

  /** Stops counting the removed events, because nobody can tell how many of them a gap has covered. */
  forgetCount(): void {
    this.summary.events = 0;
    this.#hasChanged = this.summary.keys > 0;
  }

  /** Makes all notes invalid. */
  forgetNotes(): void {
    this.summary.generation++;
    this.summary.before = 0;
    this.forgetCount();
  }

  /** Stores the summary, and deletes a batch of the notes if the group's `cursor` has passed them all. */
  store(cursor: number): void {
    const { summary } = this;
    if (summary.keys === 0) return;
    if (cursor >= summary.before) {
      const notes = take(this.#table, prefixRange(queueKeys.removedKey), queueLimits.batchJobs);
      for (const [key] of notes) this.#table.delete(key);
      summary.keys -= notes.length;
    } else if (!this.#hasChanged) return;
    if (summary.keys === 0) this.#table.delete(queueKeys.removals);
    else this.#table.put(queueKeys.removals, layout.encode(summaryLayout, summary));
  }
}
