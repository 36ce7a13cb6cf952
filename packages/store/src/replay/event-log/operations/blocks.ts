/**
 * The two layouts of a block. A plain block lists its events with their ids. A recorded block begins like a plain block
 * without events, which is never written, and continues with the items of a stream. It names each run once, and readers
 * derive the ids. A log can hold both at any level, because backups and moves bring blocks along.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { ByteReader, type Layout, layout, traceBytesMax } from "@mosaik/primitives/internal";
import { encodeKey } from "../../../engine/encoding/key-format.ts";
import type { Key } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { logLimits } from "./limits.ts";

/** An event as it is stored. Its id and its key are encoded like those of a job. */
export interface StoredEvent {
  readonly id?: Key | undefined;
  readonly key?: Key | undefined;
  readonly trace?: Uint8Array | undefined;
  readonly value: Uint8Array;
  /** How many items of its run the recording lacks right before it. Only a recorded block stores that. */
  readonly missingBefore?: number | undefined;
}

/** An item of a stream in a recorded block. It has no `id`, because {@link recordedId} derives that. */
export interface RecordedEvent extends StoredEvent {
  /** Names a run of a producer. */
  readonly run: string;
  /** The number of the item in that run. */
  readonly sequence: number;
  readonly missingBefore: number;
}

/** Successive events that one write has appended. */
export interface Block<Event = StoredEvent | RecordedEvent> {
  readonly atMs: number;
  readonly firstOffset: number;
  readonly events: readonly Event[];
}

/** The layout of a plain block. The time comes first, so that it can be read without loading the block. */
export const blockLayout: Layout<Block<StoredEvent>> = layout.struct({
  atMs: layout.float,
  firstOffset: counterLayout,
  events: layout.list(
    layout.struct({
      id: layout.optional(layout.latin1()),
      key: layout.optional(layout.latin1()),
      trace: layout.optional(layout.bytes(traceBytesMax)),
      value: layout.bytes(),
    }),
  ),
});

const recordedVersion = 2;

/** A series holds successive items of the run that has the index `run`. */
const recordedItemsLayout = layout.struct({
  runs: layout.list(layout.latin1()),
  series: layout.list(
    layout.struct({
      run: counterLayout,
      sequence: counterLayout,
      missingBefore: counterLayout,
      events: layout.list(
        layout.struct({ key: layout.optional(layout.latin1()), value: layout.bytes() }),
      ),
    }),
  ),
});

const recordedBlockLayout = layout.struct({
  start: blockLayout,
  version: layout.uint(recordedVersion, recordedVersion),
  items: recordedItemsLayout,
});

/** The bytes that an event adds to a write or a block, roughly. */
export function bytesOfEvent({ id, key, trace, value }: StoredEvent): number {
  return 8 + (id?.length ?? 0) + (key?.length ?? 0) + (trace?.length ?? 0) + value.length;
}

/** The id of a recorded event, as users see it. */
export function recordedId({ run, sequence }: Pick<RecordedEvent, "run" | "sequence">): string {
  return `${run}:${sequence}`;
}

/** Returns an event of either layout with its encoded id. */
export function withId(event: StoredEvent | RecordedEvent): StoredEvent {
  if (!("run" in event)) return event;
  const { key, value, missingBefore } = event;
  return { id: encodeKey(recordedId(event)), key, value, missingBefore };
}

/** Divides recorded events among blocks. The names of its runs count towards the size of a block. */
export function* inRecordedBlocks(events: readonly RecordedEvent[]): Generator<RecordedEvent[]> {
  let [block, runs, bytes] = [[] as RecordedEvent[], new Set<string>(), 0];
  for (const event of events) {
    const ownBytes = bytesOfEvent(event);
    const isFull = block.length >= logLimits.batchEvents || bytes + ownBytes > logLimits.blockBytes;
    if (isFull && block.length > 0) {
      yield block;
      [block, runs, bytes] = [[], new Set(), 0];
    }
    bytes += ownBytes + (runs.has(event.run) ? 0 : event.run.length);
    runs.add(event.run);
    block.push(event);
  }
  if (block.length > 0) yield block;
}

/** Encodes a recorded block. */
export function encodeRecordedBlock({ events, ...start }: Block<RecordedEvent>): Uint8Array {
  const runs: string[] = [];
  const series: { run: number; sequence: number; missingBefore: number; events: StoredEvent[] }[] =
    [];
  for (const event of events) {
    const { run, sequence, missingBefore } = event;
    const last = series.at(-1);
    if (last && runs[last.run] === run && last.sequence + last.events.length === sequence)
      last.events.push(event);
    else {
      if (!runs.includes(run)) runs.push(run);
      series.push({ run: runs.indexOf(run), sequence, missingBefore, events: [event] });
    }
  }
  return layout.encode(recordedBlockLayout, {
    start: { ...start, events: [] },
    version: recordedVersion,
    items: { runs, series },
  });
}

/** Decodes a block of either layout. @throws `INCOMPATIBLE` for the layout of a later release. */
export function decodeBlock(bytes: Uint8Array): Block {
  const reader = new ByteReader(bytes);
  const start = blockLayout.read(reader);
  if (start.events.length > 0) return start;
  if (counterLayout.read(reader) !== recordedVersion) {
    const message = `the events from the offset ${start.firstOffset} on were written by a later release: install that release`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }
  const { runs, series } = recordedItemsLayout.read(reader);
  const events: RecordedEvent[] = [];
  for (const one of series) {
    const run = runs[one.run] ?? reader.refuse();
    let { sequence, missingBefore } = one;
    for (const { key, value } of one.events) {
      events.push({ run, sequence: sequence++, missingBefore, key, value });
      missingBefore = 0;
    }
  }
  return { ...start, events };
}

/** Returns a block in the plain layout, as `log.read` gives it. It cannot say which items are missing. */
export function asPlainBlock(bytes: Uint8Array): Uint8Array {
  const reader = new ByteReader(bytes);
  layout.float.read(reader);
  counterLayout.read(reader);
  if (counterLayout.read(reader) > 0) return bytes;
  const block = decodeBlock(bytes);
  return layout.encode(blockLayout, { ...block, events: block.events.map(withId) });
}
