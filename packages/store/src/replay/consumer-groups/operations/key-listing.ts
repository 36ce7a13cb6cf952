/**
 * Reads that show a consumer group's events as jobs, although they have no job record: those that are in flight, those
 * that wait in the cursor of their key, and those that the group has not come to.
 *
 * @module
 */

import { invariant, layout } from "@mosaik/primitives/internal";
import { pageBytesMax } from "../../../config.ts";
import { defineRead, type ReadContext, type ReadOperation } from "../../../engine/operation.ts";
import {
  counterKey,
  counterKeyBytes,
  type Key,
  type ReadonlyTable,
  readCounter,
} from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { queueLimits } from "../../../jobs/queue/operations/limits.ts";
import {
  type JobPage,
  type JobSource,
  type PageQuery,
  readJobPage,
} from "../../../jobs/queue/operations/reads/listing.ts";
import {
  readJob,
  type StoredJob,
  storedJobLayout,
} from "../../../jobs/queue/operations/reads/reading.ts";
import type { FeedRecord } from "../../../jobs/queue/operations/records/feed-record.ts";
import { keyIndexPrefix } from "../../../jobs/queue/operations/records/key-index.ts";
import { newRecord } from "../../../jobs/queue/operations/records/new-record.ts";
import { readQueueHead } from "../../../jobs/queue/operations/records/queue-head.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { type LogHead, readLogHead } from "../../event-log/operations/log-layout.ts";
import { settingsOfEvent } from "./event-settings.ts";
import { hashOf, jobIdOf } from "./feed.ts";
import { readWaitingOffsets } from "./key-cursors.ts";
import { type FoundEvent, LogEvents } from "./log-events.ts";
import { type OffsetRange, offsetsWithin } from "./offset-pages.ts";
import {
  keyRemovalLevel,
  type RemovalSummary,
  readRemovalSummary,
  readRemovedBefore,
} from "./removed-keys.ts";

type KeySource = Extract<JobSource, { readonly kind: "key" }>;
type UnstoredState = "running" | "waiting";

/** A group with its log, as one read sees them. */
interface GroupView {
  readonly table: ReadonlyTable;
  readonly feed: FeedRecord;
  readonly head: LogHead;
  readonly events: LogEvents;
  readonly removals: RemovalSummary;
}

/** Begins a place among the events without records, and is followed by an offset. No place of a stored job begins so. */
const inLog = "\xff";

/** Like {@link readJobPage}, but the jobs of a key are followed by its events without records, by their offsets. */
export const readGroupPage: ReadOperation<PageQuery, JobPage> = defineRead({
  name: "group.list",
  since: keyRemovalLevel,
  needs: "read",
  input: readJobPage.input,
  output: readJobPage.output,
  run: (table, query: PageQuery, context, group) => {
    const { sources, start = { at: 0 }, reverse = false } = query;
    const source = sources[start.at];
    const view = viewOf(table, context);
    if (source === undefined) return { items: [] };
    const limit = Math.min(query.limit, queueLimits.batchJobs);
    const isInLog = start.after === undefined ? reverse : start.after.startsWith(inLog);

    const readStored = (after: Key | undefined, limit: number): Part => {
      const one = { sources: [source], start: { at: 0, after }, reverse, limit };
      const { items, next } = readJobPage.run(table, one, context, group);
      return { items, next: next?.after };
    };
    const readUnstored = (after: Key | undefined, limit: number): Part =>
      view === undefined || source.kind !== "key"
        ? { items: [] }
        : listUnstored(view, source, rangeAfter(after, reverse), limit);

    const [readFirst, readSecond] = isInLog
      ? [readUnstored, readStored]
      : [readStored, readUnstored];
    let { items, next } = readFirst(start.after, limit);
    if (next === undefined && isInLog === reverse) {
      const last = items.at(-1);
      const isFull = items.length === limit || bytesOf(items) >= pageBytesMax;
      const rest = readSecond(undefined, isFull ? 1 : limit - items.length);
      if (last === undefined || !isFull) [items, next] = [[...items, ...rest.items], rest.next];
      else if (rest.items.length > 0 || rest.next !== undefined)
        next = isInLog ? inLog + counterKey(last.record.order) : placeOfStored(source, last);
    }
    if (next !== undefined) return { items, next: { at: start.at, after: next } };
    return start.at + 1 < sources.length ? { items, next: { at: start.at + 1 } } : { items };
  },
});

/** Reads the event at an offset as a job, unless the group is done with it. */
export const getGroupEvent: ReadOperation<number, StoredJob | undefined> = defineRead({
  name: "group.event",
  since: keyRemovalLevel,
  needs: "read",
  input: counterLayout,
  output: layout.optional(storedJobLayout),
  run: (table, offset: number, context) => {
    const stored = readJob(table, jobIdOf(offset));
    const view = viewOf(table, context);
    if (stored !== undefined || view === undefined) return stored;
    const { feed, head, events } = view;
    if (offset < head.first || offset >= head.next) return undefined;
    const found = events.at(offset);
    const { key } = found.event;
    if (feed.inFlight.some((run) => run.offset === offset)) return asJob(found, "running");
    if (key === undefined) return offset >= feed.cursor ? asJob(found, "waiting") : undefined;
    const [waiting] = waitingIn(view, key, { from: offset, to: offset + 1, reverse: false });
    return waiting === undefined ? undefined : asJob(found, "waiting");
  },
});

/** Some jobs of one source. If more may follow, `next` is the place after which they do. */
interface Part {
  readonly items: readonly StoredJob[];
  readonly next?: Key | undefined;
}

function viewOf(table: ReadonlyTable, context: ReadContext): GroupView | undefined {
  const { feed } = readQueueHead(table);
  if (feed === null) return undefined;
  const log = context.table(feed.log);
  const removals = readRemovalSummary(table, context);
  return { table, feed, head: readLogHead(log), events: new LogEvents(log), removals };
}

function rangeAfter(after: Key | undefined, reverse: boolean): OffsetRange {
  const all = { from: 0, to: Number.MAX_SAFE_INTEGER, reverse };
  if (after?.length !== inLog.length + counterKeyBytes) return all;
  const offset = readCounter(after, inLog.length);
  return reverse ? { ...all, to: offset } : { ...all, from: offset + 1 };
}

function bytesOf(jobs: readonly StoredJob[]): number {
  return jobs.reduce((sum, { value, record }) => sum + value.length + record.error.length, 0);
}

function listUnstored(view: GroupView, source: KeySource, range: OffsetRange, limit: number): Part {
  const { key, state } = source;
  const { feed, events } = view;
  const keyHash = hashOf(key);
  const running = feed.inFlight
    .filter((run) => run.keyHash === keyHash && run.offset >= range.from && run.offset < range.to)
    .map(({ offset }) => offset);
  const candidates: [UnstoredState, Iterable<number>][] = [
    ["running", range.reverse ? running.reverse() : running],
    ["waiting", waitingIn(view, key, range)],
  ];
  const items: StoredJob[] = [];
  let [examined, bytes, last] = [0, 0, 0];
  for (const [theirState, offsets] of range.reverse ? candidates.reverse() : candidates) {
    if (state !== undefined && state !== theirState) continue;
    for (const offset of offsets) {
      const isFull = items.length === limit || bytes >= pageBytesMax;
      if (
        isFull ||
        examined++ === logLimits.scannedEvents ||
        events.readBytes >= logLimits.listingScanBytes
      )
        return { items, next: inLog + counterKey(last) };
      last = offset;
      const found = events.at(offset);
      if (found.event.key !== key) continue;
      items.push(asJob(found, theirState));
      bytes += found.event.value.length + key.length;
    }
  }
  return { items };
}

/** Yields the offsets in a range at which events of a key may wait: in its cursor, or ahead of the group. */
function* waitingIn(view: GroupView, key: Key, range: OffsetRange): Generator<number> {
  const { table, feed, head, removals } = view;
  // Until a seek has ended, a cursor may still have events that are ahead of the group again.
  const taken = readWaitingOffsets(table, key, { ...range, to: Math.min(range.to, feed.cursor) });
  const from = Math.max(feed.cursor, head.first, readRemovedBefore(table, removals, key));
  const ahead = offsetsWithin([{ from, to: head.next }], range);
  for (const part of range.reverse ? [ahead, taken] : [taken, ahead]) yield* part;
}

/** The place of a stored job in the listing of its key. */
function placeOfStored(source: JobSource, { record }: StoredJob): Key {
  invariant(source.kind === "key", "only the listing of a key goes on in the log");
  const entry = keyIndexPrefix(source.key, record.state) + counterKey(record.order);
  return entry.slice(keyIndexPrefix(source.key, source.state).length);
}

/** The job that an event would become. Its `order` is its offset. */
function asJob({ offset, event, facts }: FoundEvent, state: UnstoredState): StoredJob {
  const { key, value } = event;
  const record = newRecord(
    { key, value, settings: settingsOfEvent(facts, event.missingBefore) },
    { state, atMs: facts.atMs, order: offset, addedIn: 0, addedAtMs: facts.atMs, dueByMs: 0 },
  );
  const attempt = state === "running" ? 1 : 0;
  const shown = { ...record, attempt, output: null, value: null };
  return { id: jobIdOf(offset), record: shown, version: 0, value };
}
