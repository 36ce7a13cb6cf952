import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import { pageBytesMax } from "../../../../config.ts";
import { defineRead, keyLayout, type ReadOperation } from "../../../../engine/operation.ts";
import {
  afterAllKeys,
  compareKeys,
  type Key,
  keyAfter,
  prefixRange,
  type ReadonlyTable,
  take,
} from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { queueLimits } from "../limits.ts";
import { membersPrefix } from "../records/failure-groups.ts";
import { idInIndex, indexPrefixes, readIndex, readIndexBackwards } from "../records/job-index.ts";
import {
  type JobState,
  jobStateLayout,
  jobStates,
  jobWithOutputLayout,
  readJobRecord,
} from "../records/job-record.ts";
import { keyIndexPrefix } from "../records/key-index.ts";
import { plainWaitingEnd } from "../records/key-record.ts";
import { isOutputKey, queueKeys } from "../records/queue-keys.ts";
import { readJob, type StoredJob, storedJobLayout } from "./reading.ts";

/** The jobs in a state, the dead letters of a group, the jobs of a key, or the jobs whose encoded ids begin with a prefix. */
export type JobSource =
  | { readonly kind: "state"; readonly state: JobState }
  | { readonly kind: "failure"; readonly group: number }
  | {
      readonly kind: "key";
      readonly key: Key;
      readonly state?: JobState | undefined;
      readonly group?: number | undefined;
    }
  | { readonly kind: "id"; readonly prefix: Key };

/** A page of the jobs of a source. It follows the place `after`, which an earlier page has named as its `next`. */
interface JobQuery {
  readonly source: JobSource;
  readonly after?: Key | undefined;
  readonly reverse?: boolean | undefined;
  readonly limit: number;
}

const sourceLayout: Layout<JobSource> = layout.variant("kind", {
  state: { state: jobStateLayout },
  failure: { group: counterLayout },
  key: {
    key: keyLayout,
    state: layout.optional(jobStateLayout),
    group: layout.optional(counterLayout),
  },
  id: { prefix: keyLayout },
});

const queryLayout: Layout<JobQuery> = layout.struct({
  source: sourceLayout,
  after: layout.optional(keyLayout),
  reverse: layout.optional(layout.flag),
  limit: layout.uint(1),
});

/** Some jobs, or their ids. `next` is set if more may follow. A page of the jobs of a key can be empty even then. */
interface Listed<Item, Place = Key> {
  readonly items: readonly Item[];
  readonly next?: Place | undefined;
}

/** A place in a listing: the index of a source, and the place in that source, unless it is the beginning. */
export interface ListingPlace {
  readonly at: number;
  readonly after?: Key | undefined;
}

/** A page of the jobs of several sources. It begins at `start`, which an earlier page has named as its `next`. */
export interface PageQuery extends Pick<JobQuery, "reverse" | "limit"> {
  readonly sources: readonly JobSource[];
  readonly start?: ListingPlace | undefined;
}

/** The answer to a {@link PageQuery}. */
export type JobPage = Listed<StoredJob, ListingPlace>;

const placeLayout: Layout<ListingPlace> = layout.struct({
  at: layout.uint(0),
  after: layout.optional(keyLayout),
});

/** Reads a page of jobs, from one source after the other. It is a single read, so no job moves between them meanwhile. */
export const readJobPage: ReadOperation<PageQuery, JobPage> = defineRead({
  name: "queue.list",
  needs: "read",
  input: layout.struct({
    sources: layout.list(sourceLayout, jobStates.length),
    start: layout.optional(placeLayout),
    reverse: layout.optional(layout.flag),
    limit: layout.uint(1),
  }),
  output: layout.struct({
    items: layout.list(storedJobLayout),
    next: layout.optional(placeLayout),
  }),
  next: (query, { items, next }) => {
    const limit = query.limit - items.length;
    return next && limit > 0 ? { ...query, start: next, limit } : undefined;
  },
  run: listJobs,
});

function listJobs(table: ReadonlyTable, query: PageQuery): JobPage {
  const { sources, start = { at: 0 }, reverse } = query;
  const room = { items: Math.min(query.limit, queueLimits.batchJobs), bytes: pageBytesMax };
  const items: StoredJob[] = [];
  for (const [at, source] of sources.entries()) {
    if (at < start.at) continue;
    if (isUsedUp(room)) return { items, next: { at } };
    const after = at === start.at ? start.after : undefined;
    const page = readPage(table, { source, after, reverse }, room, (id) => {
      const job = readJob(table, id);
      invariant(job !== undefined, "the indexes of a queue list only jobs that it has");
      return [job, layout.encode(jobWithOutputLayout, job.record).length + job.value.length];
    });
    items.push(...page.items);
    if (page.next !== undefined) return { items, next: { at, after: page.next } };
  }
  return { items };
}

/** Reads a page of ids. It loads no large value. */
export const readJobIds: ReadOperation<JobQuery, Listed<Key>> = defineRead({
  name: "queue.ids",
  needs: "read",
  input: queryLayout,
  output: layout.struct({ items: layout.list(keyLayout), next: layout.optional(keyLayout) }),
  run: listIds,
});

/** The ids on a page. */
export function listIds(table: ReadonlyTable, query: JobQuery): Listed<Key> {
  const room = { items: Math.min(query.limit, queueLimits.listedIds), bytes: pageBytesMax };
  return readPage(table, query, room, (id) => [id, 0]);
}

/** What still fits on a page. {@link readPage} subtracts what it reads. */
interface Room {
  items: number;
  bytes: number;
}

function isUsedUp({ items, bytes }: Room): boolean {
  return items === 0 || bytes <= 0;
}

function readPage<Item>(
  table: ReadonlyTable,
  query: Omit<JobQuery, "limit">,
  room: Room,
  read: (id: Key) => readonly [item: Item, bytes: number],
): Listed<Item> {
  const { source, after, reverse = false } = query;
  const prefix = prefixOf(source);
  const { end = afterAllKeys } = prefixRange(prefix);
  const range = { start: prefix, end, reverse };
  if (after !== undefined && reverse) range.end = prefix + after;
  if (after !== undefined && !reverse) range.start = keyAfter(prefix + after);
  const examinedMax = source.kind === "key" ? queueLimits.examinedJobs : room.items;
  // One key more tells whether another page follows.
  const keys = listKeys(table, source, range, examinedMax + 1);
  const items: Item[] = [];
  for (const [at, key] of keys.entries()) {
    const id = selectedId(table, source, key);
    if (id !== undefined) {
      const [item, size] = read(id);
      items.push(item);
      room.items -= 1;
      room.bytes -= key.length + size;
    }
    const isFull = isUsedUp(room) || at + 1 === examinedMax;
    if (isFull && at + 1 < keys.length) return { items, next: key.slice(prefix.length) };
  }
  return { items };
}

/** The id of the job that a listed key stands for, or `undefined` if the source leaves that job out. */
function selectedId(table: ReadonlyTable, source: JobSource, key: Key): Key | undefined {
  if (source.kind === "id") return key.slice(queueKeys.job.length);
  if (source.kind !== "key") return idInIndex(key);
  const entry = table.get(key);
  invariant(entry !== undefined, "a listed key has an entry");
  const id = layout.decode(keyLayout, entry.value);
  const job = readJobRecord(table, id);
  invariant(job !== undefined, "the indexes of a queue list only jobs that it has");
  const { state = job.state, group = job.failureGroup } = source;
  return job.key === source.key && job.state === state && job.failureGroup === group
    ? id
    : undefined;
}

function prefixOf(source: JobSource): Key {
  switch (source.kind) {
    case "state":
      return indexPrefixes[source.state];
    case "failure":
      return membersPrefix(source.group);
    case "key":
      return keyIndexPrefix(source.key, source.state);
    case "id":
      return queueKeys.job + source.prefix;
  }
}

interface ScanRange {
  readonly start: Key;
  readonly end: Key;
  readonly reverse: boolean;
}

function listKeys(table: ReadonlyTable, source: JobSource, range: ScanRange, limit: number): Key[] {
  const entries = (within: ScanRange, count: number): Key[] =>
    within.start < within.end ? take(table, within, count).map(([key]) => key) : [];
  const pages = (within: ScanRange): Key[] => {
    if (within.start >= within.end) return [];
    return (within.reverse ? readIndexBackwards : readIndex)(table, within, limit);
  };
  if (source.kind === "key") return entries(range, limit);
  // Each record may be followed by a large output.
  if (source.kind === "id")
    return entries(range, 2 * limit + 1)
      .filter((key) => !isOutputKey(key))
      .slice(0, limit);
  if (source.kind !== "state" || source.state !== "waiting") return pages(range);
  // The waiting jobs with keys follow the others, and each has an entry of its own.
  const [end = ""] = [range.end, plainWaitingEnd].sort(compareKeys);
  const [, start = ""] = [range.start, plainWaitingEnd].sort(compareKeys);
  const plain = pages({ ...range, end });
  const keyed = entries({ ...range, start }, limit);
  return (range.reverse ? [...keyed, ...plain] : [...plain, ...keyed]).slice(0, limit);
}
