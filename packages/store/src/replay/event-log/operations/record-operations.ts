// The writes of recorders. Duplicates are found with a mark for each run. Unlike event ids, a mark also preserves the order,
// and outlasts the duplicate window.

import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { decodeKey, encodeKey } from "../../../engine/encoding/key-format.ts";
import {
  defineWrite,
  type EngineRef,
  type WriteContext,
  type WriteOperation,
} from "../../../engine/operation.ts";
import type { Key, Table } from "../../../engine/table.ts";
import { counterLayout, encodedText, itemValueLayout } from "../../../items/fields.ts";
import { itemLimits } from "../../../items/limits.ts";
import { appendBlocks } from "./appending.ts";
import {
  encodeRecordedBlock,
  inRecordedBlocks,
  type RecordedEvent,
  type StoredEvent,
} from "./blocks.ts";
import { type Recorded, type RecordedItems, recordAtFirstLevel } from "./level-1.ts";
import { logLimits } from "./limits.ts";
import { addMissingItems, readLogHead } from "./log-layout.ts";
import { appendEvents } from "./log-operations.ts";
import {
  type ItemRange,
  lacksLayout,
  lacksUpTo,
  type OtherRecorder,
  othersLack,
  type RunMark,
  type Skipped,
  skippedLayout,
  storeMark,
  takeMark,
} from "./run-mark.ts";

/** An item of a stream that is to be appended. */
export type ItemEvent = Pick<StoredEvent, "key" | "value">;

/** A run of which a round has items. */
interface RoundRun {
  readonly name: string;
  /** What the recorder lacks among the items that it has not written yet. The first range begins at 0. */
  readonly lacks: readonly ItemRange[];
  /** The recorder has waited long enough for the others, unless the run has got beyond the item with this number. */
  readonly givesUpAt?: number | undefined;
}

/** Successive items of a run. Without events, it says that the recorder lacks the items before `sequence`. */
export interface RoundSeries {
  /** The index of the run in its round. */
  readonly run: number;
  readonly sequence: number;
  readonly events: readonly ItemEvent[];
}

/** What a recorder writes at once. */
export interface Round {
  /** The id of the stream. */
  readonly stream: string;
  readonly slot: number;
  /** It stays the same while the recorder repeats a round whose outcome it does not know. */
  readonly number: number;
  /** The other recorders in its catalog. It is missing while the catalog is still asking for them. */
  readonly others?: readonly OtherRecorder[] | undefined;
  readonly runs: readonly RoundRun[];
  /** In the order in which the items have arrived. */
  readonly series: readonly RoundSeries[];
}

/** What a round has done in one of its runs. */
export interface RunOutcome {
  /** The log has dealt with all items before this number. */
  readonly next: number;
  /** True if the round has stopped at items that the recorder lacks and another may have. */
  readonly isRefused: boolean;
  readonly skipped: Skipped;
}

const nothingSkipped: Skipped = { items: 0, missing: 0 };

/** With the number of an item, the name of a run must make an id of an event. */
const isRunName = (name: string): boolean => /^[!-~]{1,128}$/.test(name);

/** It leaves room for the items of a write, so that no number of an item exceeds the safe integers. */
const sequenceMax = Number.MAX_SAFE_INTEGER - logLimits.roundEvents;

function countEvents({ series }: Pick<Round, "series">): number {
  return series.reduce((count, { events }) => count + events.length, 0);
}

function isConsistent({ runs, series }: Round): boolean {
  return (
    new Set(runs.map(({ name }) => name)).size === runs.length &&
    series.every(({ run }) => run < runs.length) &&
    countEvents({ series }) <= logLimits.roundEvents
  );
}

const roundLayout = layout.checked<Round>(
  layout.struct({
    stream: layout.checked(layout.latin1(), (id) => /^[0-9a-f]{1,64}$/.test(id)),
    slot: counterLayout,
    number: counterLayout,
    others: layout.optional(
      layout.list(
        layout.struct({ peer: layout.latin1(128), recordsAll: layout.flag }),
        logLimits.otherRecorders,
      ),
    ),
    runs: layout.list(
      layout.struct({
        name: layout.checked(layout.latin1(), isRunName),
        lacks: lacksLayout,
        givesUpAt: layout.optional(counterLayout),
      }),
      logLimits.roundRuns,
    ),
    series: layout.list(
      layout.struct({
        run: counterLayout,
        sequence: layout.uint(0, sequenceMax),
        events: layout.list(
          layout.struct({
            key: layout.optional(encodedText(itemLimits.keyLength)),
            value: itemValueLayout,
          }),
        ),
      }),
      logLimits.roundEvents,
    ),
  }),
  isConsistent,
);

/** One run while a write records it. */
class RunWrite {
  readonly mark: RunMark;
  skipped = nothingSkipped;
  readonly #name: string;
  readonly #key: Key;
  readonly #now: number;

  constructor(table: Table, name: string, stream: string | undefined, now: number) {
    this.#name = name;
    this.#now = now;
    [this.#key, this.mark] = takeMark(table, encodeKey(name), stream);
  }

  /** Skips the items before a series, and adds those of its items to `fresh` that are not recorded yet. */
  take(sequence: number, events: readonly ItemEvent[], fresh: RecordedEvent[]): void {
    const { mark } = this;
    if (sequence > mark.next) {
      const items = sequence - mark.next;
      const missing = mark.begunAtMs === undefined ? 0 : items;
      this.skipped = sum(this.skipped, { items, missing });
      mark.missing += missing;
      mark.next = sequence;
    }
    for (const { key, value } of events.slice(mark.next - sequence)) {
      const missingBefore = mark.missing;
      fresh.push({ run: this.#name, sequence: mark.next++, missingBefore, key, value });
      mark.missing = 0;
      mark.begunAtMs ??= this.#now;
    }
  }

  store(table: Table): void {
    storeMark(table, this.#key, this.mark, this.#now);
    addMissingItems(table, this.skipped.missing);
  }
}

/** Sums within one run cannot overflow, because they are at most its `next`. */
function sum(left: Skipped, right: Skipped): Skipped {
  return { items: left.items + right.items, missing: left.missing + right.missing };
}

function appendRecorded(
  table: Table,
  events: readonly RecordedEvent[],
  context: WriteContext,
  log: EngineRef,
): void {
  if (events.length === 0) return;
  const blocks = inRecordedBlocks(events);
  appendBlocks(table, readLogHead(table), blocks, encodeRecordedBlock, context, log);
}

/**
 * Appends the items of a round that are not recorded yet, in their order. A run stops before items that its recorder lacks
 * and another may have. Its mark then stores what this recorder lacks, so recorders with the same gap agree without a timeout.
 */
export const recordRound: WriteOperation<Round, readonly RunOutcome[]> = defineWrite({
  name: "log.record-round",
  since: 2,
  countAdded: countEvents,
  needs: "add",
  input: roundLayout,
  output: layout.list(
    layout.struct({ next: counterLayout, isRefused: layout.flag, skipped: skippedLayout }),
  ),
  run: (table, { stream, slot, number, others, runs, series }, context, log) => {
    const { peer, now } = context;
    const states = runs.map(({ name, lacks, givesUpAt = -1 }) => {
      const write = new RunWrite(table, name, stream, now);
      const { writers } = write.mark;
      const own = writers.find((writer) => writer.peer === peer && writer.slot === slot);
      write.mark.writers = writers.filter((writer) => writer !== own);
      const skippedBefore = own?.round === number ? own.skipped : nothingSkipped;
      return { write, lacks, givesUpAt, skippedBefore, isRefused: false };
    });
    const fresh: RecordedEvent[] = [];
    for (const { run, sequence, events } of series) {
      const state = states[run];
      if (state === undefined || state.isRefused) continue;
      const { mark } = state.write;
      const maySkip = () => others !== undefined && othersLack(mark, others, sequence, now);
      if (sequence > mark.next && !maySkip()) {
        state.isRefused = mark.next > state.givesUpAt;
        if (state.isRefused) continue;
        // A recorder that was waited for in vain holds up no further gap, until it writes this run again.
        mark.writers = mark.writers.filter((writer) => lacksUpTo(writer, mark, sequence));
      }
      state.write.take(sequence, events, fresh);
    }
    const outcomes = states.map(({ write, lacks, skippedBefore, isRefused }) => {
      const { mark } = write;
      const skipped = sum(skippedBefore, write.skipped);
      const own = { peer, slot, lacks: isRefused ? lacks : [], round: number, skipped };
      mark.writers = [own, ...mark.writers].slice(0, logLimits.runWriters);
      write.store(table);
      return { next: mark.next, isRefused, skipped };
    });
    appendRecorded(table, fresh, context, log);
    return outcomes;
  },
});

/**
 * Appends the items of a run that are not recorded yet, and skips any items before them without asking other recorders.
 * Recorders send it while the space is at level 1. The level may have risen by the time it is applied.
 */
export const recordEvents: WriteOperation<RecordedItems, Recorded> = defineWrite({
  name: "log.record",
  countAdded: ({ events }) => events.length,
  needs: "add",
  input: layout.struct({
    source: encodedText(itemLimits.idLength),
    sequence: counterLayout,
    events: appendEvents.input,
  }),
  output: layout.struct({
    missed: counterLayout,
    isNewGap: layout.flag,
  }),
  run: (table, items, context, log) => {
    if (context.level < 2) return recordAtFirstLevel(table, items, context, log);
    const { source, sequence, events } = items;
    const name = String(decodeKey(source));
    if (!isRunName(name) || sequence > sequenceMax)
      throw new MosaikError("INVALID_VALUE", "the items do not name a place in a producer's run");
    const write = new RunWrite(table, name, undefined, context.now);
    const fresh: RecordedEvent[] = [];
    write.take(sequence, events, fresh);
    write.store(table);
    appendRecorded(table, fresh, context, log);
    return { missed: write.skipped.items, isNewGap: write.skipped.items > 0 };
  },
});
