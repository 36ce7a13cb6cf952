import { MosaikError } from "@mosaik/primitives";
import { inBatches, type Layout, layout, traceBytesMax } from "@mosaik/primitives/internal";
import { pageEntriesMax } from "../../../config.ts";
import { boundWrites } from "../../../engine/bound-operations.ts";
import { type Page, pageLayout, pageOf } from "../../../engine/common-operations.ts";
import {
  type CollectionRef,
  defineRead,
  defineWrite,
  type Kind,
  noInput,
  type ReadOperation,
  type WriteContext,
  type WriteOperation,
} from "../../../engine/operation.ts";
import { need } from "../../../engine/rights.ts";
import { counterKey, type Key, prefixRange, type Table, take } from "../../../engine/table.ts";
import { queueLimits } from "../../jobs/queue/operations/limits.ts";
import { type Start, startLayout } from "../../jobs/queue/operations/records/feed-record.ts";
import {
  counterLayout,
  encodedText,
  jobValueLayout,
} from "../../jobs/queue/operations/records/fields.ts";
import {
  differsFrom,
  fingerprintLayout,
  fingerprintOf,
  needsToCompare,
  otherValueWarning,
} from "../../jobs/queue/operations/records/fingerprints.ts";
import { readQueueHead } from "../../jobs/queue/operations/records/queue-head.ts";
import { queueKeys } from "../../jobs/queue/operations/records/queue-keys.ts";
import { change } from "../../jobs/queue/operations/transitions/change.ts";
import { groupRef } from "../group-names.ts";
import { updateGroup } from "./feed.ts";
import { logLimits } from "./limits.ts";
import {
  blockLayout,
  blocksFrom,
  bytesOfEvent,
  type LogHead,
  logHeadLayout,
  logKeys,
  offsetOf,
  readGroupNames,
  readLogHead,
  type StoredEvent,
  storeLogHead,
} from "./log-layout.ts";
import { applyRetention, needsRetention } from "./retention.ts";

/** An event to append. */
export interface NewEvent extends StoredEvent {
  /** Whether its id stays taken for the duplicate window. A recorder has its own way to find duplicates. */
  readonly opensWindow?: boolean | undefined;
}

/** What an append has done with an event. */
export interface AppendResult {
  /** The offset of the event. For a duplicate, it is the offset of the event that was there first. */
  readonly offset: number;
  /** False if the event was a duplicate, so that nothing was appended. */
  readonly isNew: boolean;
  /** Set if the event was left out as a duplicate although its value differs from the original's. That is also logged. */
  readonly hasOtherValue?: true | undefined;
}

/** The layout of a {@link NewEvent}. An event must fit into a job, which it becomes if its first run does not complete. */
export const newEventLayout: Layout<NewEvent> = layout.struct({
  id: layout.optional(encodedText(queueLimits.idLength)),
  key: layout.optional(encodedText(queueLimits.keyLength)),
  trace: layout.optional(layout.bytes(traceBytesMax)),
  value: jobValueLayout,
  opensWindow: layout.optional(layout.flag),
});

const appendedLayout = layout.struct({
  offset: counterLayout,
  isNew: layout.flag,
  hasOtherValue: layout.optional(layout.constant(true)),
});

/** What is stored for an id during its duplicate window. */
const originalLayout = layout.struct({ offset: counterLayout, fingerprint: fingerprintLayout });

const blockLimits = {
  itemsMax: logLimits.batchEvents,
  bytesMax: logLimits.blockBytes,
  bytesOf: bytesOfEvent,
};

/** Appends events in order, except for the duplicates among them. */
export const appendEvents: WriteOperation<readonly NewEvent[], readonly AppendResult[]> =
  defineWrite({
    name: "log.append",
    countAdded: (events) => events.length,
    needs: (events, { collection }) => [
      need(collection, "add"),
      ...needsToCompare(events, collection),
    ],
    input: layout.list(newEventLayout, logLimits.batchEvents),
    output: layout.list(appendedLayout),
    warning: (events, outcomes) => otherValueWarning("an event", events, outcomes),
    run: (table, events, context, log) => {
      const head = readLogHead(table);
      const fresh: NewEvent[] = [];
      const outcomes = events.map((event) => {
        const offset = head.next + fresh.length;
        const duplicate = takeId(table, event, offset, context);
        if (duplicate === undefined) fresh.push(event);
        return duplicate ?? { offset, isNew: true };
      });
      if (fresh.length === 0) return outcomes;
      const bytesBefore = head.bytes;
      head.createdIn ||= context.version;
      for (const batch of inBatches(fresh, blockLimits)) {
        const block = { atMs: context.now, firstOffset: head.next, events: batch };
        const bytes = layout.encode(blockLayout, block);
        head.next += batch.length;
        head.bytes += bytes.length;
        table.put(logKeys.block + counterKey(head.next - 1), bytes);
      }
      storeLogHead(table, head);
      if (head.groups > 0) offerToGroups(table, context, log, head.bytes - bytesBefore);
      if (needsRetention(table, head)) applyRetention(table, head, context, log);
      return outcomes;
    },
  });

/** Opens the duplicate window of an event's id. If it is open already, the result is the outcome of the duplicate. */
function takeId(
  table: Table,
  { id, value, opensWindow }: NewEvent,
  offset: number,
  context: WriteContext,
): AppendResult | undefined {
  if (id === undefined) return undefined;
  const entry = table.get(logKeys.id + id);
  if (entry !== undefined) {
    const original = layout.decode(originalLayout, entry.value);
    const differs = opensWindow && differsFrom(original.fingerprint, value, context);
    return { offset: original.offset, isNew: false, ...(differs && { hasOtherValue: true }) };
  }
  const duplicateWindowMs = opensWindow ? table.bound("duplicateWindowMs") : 0;
  if (duplicateWindowMs > 0) {
    const original = { offset, fingerprint: fingerprintOf(value, context) };
    const expiresAt = context.now + duplicateWindowMs;
    table.put(logKeys.id + id, layout.encode(originalLayout, original), expiresAt);
  }
  return undefined;
}

const idLayout = encodedText(queueLimits.idLength);

/** Returns for each id whether it is taken. */
export const findIds: ReadOperation<readonly Key[], readonly boolean[]> = defineRead({
  name: "log.find-ids",
  keysOf: () => [],
  needs: "add",
  input: layout.list(idLayout, logLimits.batchEvents),
  output: layout.list(layout.flag),
  run: (table, ids) => ids.map((id) => table.get(logKeys.id + id) !== undefined),
});

/** Refuses the commit of a transaction with `CONFLICT` if {@link findIds} would now give another answer. */
export const checkIds: ReadOperation<readonly (readonly [id: Key, isTaken: boolean])[], void> =
  defineRead({
    name: "log.check-ids",
    needs: "add",
    input: layout.list(layout.tuple(idLayout, layout.flag), logLimits.batchEvents),
    output: layout.nothing,
    run: (table, ids) => {
      if (ids.every(([id, isTaken]) => (table.get(logKeys.id + id) !== undefined) === isTaken))
        return;
      const message = "the id of an event was taken or freed during the transaction";
      throw new MosaikError("CONFLICT", message);
    },
  });

/** Tells the groups with a free slot about new events. Any other group looks for events when it gets a slot. */
function offerToGroups(
  table: Table,
  context: WriteContext,
  log: CollectionRef,
  bytes: number,
): void {
  // Dispatching copies the events for each group. If the copies could make the append exceed a quota, the groups'
  // timers dispatch instead.
  const names = readGroupNames(table);
  const dispatchesNow = context.payer === undefined && context.hasRoom(3 * bytes * names.length);
  for (const name of names) {
    const group = context.table(groupRef(log, name));
    if (take(group, prefixRange(queueKeys.freeWorker), 1).length === 0) continue;
    if (dispatchesNow) change(group, context, () => {});
    else updateGroup(group, context, (queue) => queue.wakeBy(context.now));
  }
}

/** Successive items of one run of a producer. */
export interface RecordedItems {
  /** Names the run. */
  readonly source: Key;
  /** The number of the first item in that run. */
  readonly sequence: number;
  readonly events: readonly NewEvent[];
}

/** What a write of a recorder has done. */
interface Recorded {
  /** How many items are missing right before its first item, and whether this write has found that gap. */
  readonly missed: number;
  readonly isNewGap: boolean;
}

/** How far a run is recorded, and its latest gap: the `missed` items before the item `gapEnd`. */
const markLayout = layout.struct({
  next: counterLayout,
  gapEnd: counterLayout,
  missed: counterLayout,
});

/**
 * Appends the items of a producer's run that are not recorded yet. Duplicates are found with a high-water mark for each
 * run. Unlike event ids, the mark also preserves the order, and outlasts the duplicate window.
 */
export const recordEvents: WriteOperation<RecordedItems, Recorded> = defineWrite({
  name: "log.record",
  countAdded: ({ events }) => events.length,
  needs: "add",
  input: layout.struct({
    source: encodedText(queueLimits.idLength),
    sequence: counterLayout,
    events: appendEvents.input,
  }),
  output: layout.struct({
    missed: counterLayout,
    isNewGap: layout.flag,
  }),
  run: (table, { source, sequence, events }, context, log) => {
    const stored = table.get(logKeys.source + source)?.value;
    const mark = stored ? layout.decode(markLayout, stored) : { next: 0, gapEnd: 0, missed: 0 };
    const gap = sequence > mark.next ? { gapEnd: sequence, missed: sequence - mark.next } : mark;
    const next = sequence + events.length;
    const fresh = events.slice(Math.max(0, mark.next - sequence));
    appendEvents.run(table, fresh, context, log);
    if (next > mark.next) {
      const value = layout.encode(markLayout, { ...gap, next });
      table.put(logKeys.source + source, value, context.now + logLimits.sourceMs);
    }
    // The gap is stored, so that a recorder which repeats a write after an unknown outcome still learns of it.
    return {
      missed: gap.gapEnd === sequence ? gap.missed : 0,
      isNewGap: sequence > mark.next,
    };
  },
});

/** Reads the head of a log, and the names of its groups. */
export const getLog: ReadOperation<
  null,
  { readonly head: LogHead; readonly groups: readonly string[] }
> = defineRead({
  name: "log.status",
  needs: "read",
  input: noInput,
  output: layout.struct({ head: logHeadLayout, groups: layout.list(layout.text()) }),
  run: (table) => ({ head: readLogHead(table), groups: readGroupNames(table) }),
});

/** The blocks from a place on. */
export interface EventPage {
  /** The offset that was asked for. The first block may begin before it, and after it if events were removed. */
  readonly offset: number;
  /** The offsets of the oldest event that the log keeps, and of its next event. */
  readonly first: number;
  readonly next: number;
  readonly blocks: Page;
}

/** Reads a page of blocks, which has up to `scale` times the usual size. */
export const readEvents: ReadOperation<
  { readonly start: Start; readonly scale: number },
  EventPage
> = defineRead({
  name: "log.read",
  needs: "read",
  input: layout.struct({ start: startLayout, scale: layout.uint(1, logLimits.pageScale) }),
  output: layout.struct({
    offset: counterLayout,
    first: counterLayout,
    next: counterLayout,
    blocks: pageLayout,
  }),
  run: (table, { start, scale }) => {
    const head = readLogHead(table);
    const offset = offsetOf(table, head, start);
    const blocks = pageOf(table.scan(blocksFrom(offset)), scale * pageEntriesMax, scale);
    return { offset, first: head.first, next: head.next, blocks };
  },
});

/** An event log. It has no plain writes, because its entries only make sense together. */
export const eventLogKind: Kind = {
  name: "event-log",
  // The cost of an append depends on the groups and the retention of the log, which its client cannot influence.
  boundsOwnWork: true,
  operations: [appendEvents, findIds, checkIds, recordEvents, getLog, readEvents, ...boundWrites],
  isTimer: (key) => key === logKeys.timer,
  expired: (table, _key, _entry, context, log) =>
    applyRetention(table, { ...readLogHead(table), wakeAt: 0 }, context, log),
  configured: (table, context, log) => applyRetention(table, readLogHead(table), context, log),
  contents: (log, context) => {
    const table = context.table(log);
    const { first, next } = readLogHead(table);
    let deadLetters = 0;
    for (const name of readGroupNames(table))
      deadLetters += readQueueHead(context.table(groupRef(log, name))).counts.failed;
    return { entries: next - first, deadLetters };
  },
  dropping: (table, context, log) => {
    for (const name of readGroupNames(table)) context.drop(groupRef(log, name));
  },
};
