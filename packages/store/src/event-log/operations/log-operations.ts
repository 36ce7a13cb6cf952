import { inBatches, traceBytesMax } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/binary";
import { pageEntriesMax } from "../../config.ts";
import { encodeKey } from "../../encoding/key-format.ts";
import { type Page, pageLayout, pageOf } from "../../engine/common-operations.ts";
import {
  type CollectionRef,
  defineRead,
  defineWrite,
  type Kind,
  noInput,
  type ReadOperation,
  type WriteContext,
  type WriteOperation,
} from "../../engine/operation.ts";
import { need } from "../../engine/rights.ts";
import { counterKey, prefixRange, type Table, take } from "../../engine/table.ts";
import { change } from "../../jobs/queue/operations/change.ts";
import {
  counterLayout,
  durationLayout,
  encodedText,
  jobValueLayout,
} from "../../jobs/queue/operations/fields.ts";
import { queueLimits } from "../../jobs/queue/operations/limits.ts";
import { queueKeys } from "../../jobs/queue/operations/queue-keys.ts";
import { groupRef } from "../group-names.ts";
import { logLimits } from "./limits.ts";
import {
  blockLayout,
  blocksFrom,
  bytesOfEvent,
  type LogHead,
  type LogRetention,
  logHeadLayout,
  logKeys,
  offsetOf,
  readGroupNames,
  readLogHead,
  retentionLayout,
  type Start,
  type StoredEvent,
  startLayout,
  storeLogHead,
} from "./log-layout.ts";
import { applyRetention, needsRetention } from "./retention.ts";

/** An event to append. */
export interface NewEvent extends StoredEvent {
  /** How long its id stays taken. */
  readonly duplicateWindowMs?: number | undefined;
}

/** What an append has done with an event. */
export interface Appended {
  /** The offset of the event. For a duplicate, it is the offset of the event that was there first. */
  readonly offset: number;
  /** False if the event was a duplicate, so that nothing was appended. */
  readonly isNew: boolean;
}

// An event must fit into a job, which it becomes if its first run does not complete.
const newEventLayout: Layout<NewEvent> = layout.struct({
  id: layout.optional(encodedText(queueLimits.idLength)),
  key: layout.optional(encodedText(queueLimits.keyLength)),
  trace: layout.optional(layout.bytes(traceBytesMax)),
  value: jobValueLayout,
  duplicateWindowMs: layout.optional(durationLayout),
});

const blockLimits = {
  itemsMax: logLimits.batchEvents,
  bytesMax: logLimits.blockBytes,
  bytesOf: bytesOfEvent,
};

/** Appends events in order, except for the duplicates among them. */
export const appendEvents: WriteOperation<readonly NewEvent[], readonly Appended[]> = defineWrite({
  name: "log.append",
  needs: "add",
  input: layout.list(newEventLayout, logLimits.batchEvents),
  output: layout.list(layout.struct({ offset: counterLayout, isNew: layout.flag })),
  run: (table, events, context, log) => {
    const head = readLogHead(table);
    const fresh: NewEvent[] = [];
    const outcomes = events.map((event) => {
      const offset = head.next + fresh.length;
      const original = takeId(table, event, offset, context.now);
      if (original === undefined) fresh.push(event);
      return { offset: original ?? offset, isNew: original === undefined };
    });
    if (fresh.length === 0) return outcomes;
    for (const batch of inBatches(fresh, blockLimits)) {
      const block = { atMs: context.now, firstOffset: head.next, events: batch };
      const bytes = layout.encode(blockLayout, block);
      head.next += batch.length;
      head.bytes += bytes.length;
      table.put(logKeys.block + counterKey(head.next - 1), bytes);
    }
    storeLogHead(table, head);
    if (head.groups > 0) offerToGroups(table, context, log);
    if (needsRetention(head)) applyRetention(table, head, context, log);
    return outcomes;
  },
});

/** Opens the duplicate window of an event's id. If it is open already, the result is the offset of the original. */
function takeId(table: Table, event: NewEvent, offset: number, now: number): number | undefined {
  const { id, duplicateWindowMs = 0 } = event;
  if (id === undefined) return undefined;
  const entry = table.get(logKeys.id + id);
  PLANTED: if (globalThis.plantedBug === "duplicate-event" && entry !== undefined) return undefined;
  if (entry !== undefined) return layout.decode(counterLayout, entry.value);
  if (duplicateWindowMs > 0)
    table.put(logKeys.id + id, layout.encode(counterLayout, offset), now + duplicateWindowMs);
  return undefined;
}

/** Every write to a queue deals out what can start. A group without a free slot will do so when it gets one. */
function offerToGroups(table: Table, context: WriteContext, log: CollectionRef): void {
  for (const name of readGroupNames(table)) {
    const group = context.table(groupRef(log, name));
    if (take(group, prefixRange(queueKeys.freeWorker), 1).length > 0)
      change(group, context, () => {});
  }
}

/** Stores the retention of a log. Unless it `replaces`, a retention that the log has already stays. */
export const setRetention: WriteOperation<
  { readonly retain: LogRetention; readonly replaces: boolean },
  void
> = defineWrite({
  name: "log.set-retention",
  // A node that may only append could otherwise erase the log.
  needs: ({ replaces }, { collection }) => [need(collection, replaces ? "manage" : "add")],
  allowance: "reserve",
  input: layout.struct({ retain: retentionLayout, replaces: layout.flag }),
  output: layout.nothing,
  run: (table, { retain, replaces }, context, log) => {
    const head = readLogHead(table);
    if (replaces || (head.retain === null && head.next === 0))
      applyRetention(table, { ...head, retain }, context, log);
  },
});

/** Reads the retention of a log; `null` if it has none yet. It needs no right, because every user of the log asks for it. */
export const getRetention: ReadOperation<null, LogRetention | null> = defineRead({
  name: "log.retention",
  needs: () => [],
  input: noInput,
  output: layout.nullable(retentionLayout),
  run: (table) => readLogHead(table).retain,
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

/** Reads a page of blocks. */
export const readEvents: ReadOperation<Start, EventPage> = defineRead({
  name: "log.read",
  needs: "read",
  input: startLayout,
  output: layout.struct({
    offset: counterLayout,
    first: counterLayout,
    next: counterLayout,
    blocks: pageLayout,
  }),
  run: (table, start) => {
    const head = readLogHead(table);
    const offset = offsetOf(table, head, start);
    const blocks = pageOf(table.scan(blocksFrom(offset)), pageEntriesMax);
    return { offset, first: head.first, next: head.next, blocks };
  },
});

/** An event log. It has no plain writes, because its entries only make sense together. */
export const eventLogKind: Kind = {
  name: "event-log",
  // The cost of an append depends on the groups and the retention of the log, which its client cannot influence.
  boundsOwnWork: true,
  operations: [appendEvents, setRetention, getRetention, getLog, readEvents],
  isTimer: (key) => key === logKeys.timer,
  expired: (table, _key, _entry, context, log) =>
    applyRetention(table, { ...readLogHead(table), wakeAt: 0 }, context, log),
  dropping: (table, context, log) => {
    for (const name of readGroupNames(table)) {
      table.delete(logKeys.group + encodeKey(name));
      context.drop(groupRef(log, name));
    }
  },
};
