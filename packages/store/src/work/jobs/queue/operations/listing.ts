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
import { membersPrefix } from "./failure-groups.ts";
import { counterLayout } from "./fields.ts";
import { idInIndex, indexPrefixes, readIndex, readIndexBackwards } from "./job-index.ts";
import { type JobState, jobStateLayout, jobWithOutputLayout, readJobRecord } from "./job-record.ts";
import { keyIndexPrefix } from "./key-index.ts";
import { plainWaitingEnd } from "./key-record.ts";
import { queueLimits } from "./limits.ts";
import { isOutputKey, queueKeys } from "./queue-keys.ts";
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
export interface JobQuery {
  readonly source: JobSource;
  readonly after?: Key | undefined;
  readonly reverse?: boolean | undefined;
  readonly limit: number;
}

const queryLayout: Layout<JobQuery> = layout.struct({
  source: layout.variant("kind", {
    state: { state: jobStateLayout },
    failure: { group: counterLayout },
    key: {
      key: keyLayout,
      state: layout.optional(jobStateLayout),
      group: layout.optional(counterLayout),
    },
    id: { prefix: keyLayout },
  }),
  after: layout.optional(keyLayout),
  reverse: layout.optional(layout.flag),
  limit: layout.uint(1),
});

/** Some jobs, or their ids. `next` is set if more may follow. A page of the jobs of a key can be empty even then. */
export interface Listed<Item> {
  readonly items: readonly Item[];
  readonly next?: Key | undefined;
}

/** Reads a page of jobs. */
export const readJobPage: ReadOperation<JobQuery, Listed<StoredJob>> = defineRead({
  name: "queue.list",
  needs: "read",
  input: queryLayout,
  output: layout.struct({ items: layout.list(storedJobLayout), next: layout.optional(keyLayout) }),
  run: (table, query) =>
    readPage(table, query, queueLimits.batchJobs, (id) => {
      const job = readJob(table, id);
      invariant(job !== undefined, "the indexes of a queue list only jobs that it has");
      return [job, layout.encode(jobWithOutputLayout, job.record).length + job.value.length];
    }),
});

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
  return readPage(table, query, queueLimits.listedIds, (id) => [id, 0]);
}

function readPage<Item>(
  table: ReadonlyTable,
  query: JobQuery,
  itemsMax: number,
  read: (id: Key) => readonly [item: Item, bytes: number],
): Listed<Item> {
  const { source, after, reverse = false } = query;
  const limit = Math.min(query.limit, itemsMax);
  const prefix = prefixOf(source);
  const { end = afterAllKeys } = prefixRange(prefix);
  const range = { start: prefix, end, reverse };
  if (after !== undefined && reverse) range.end = prefix + after;
  if (after !== undefined && !reverse) range.start = keyAfter(prefix + after);
  const examinedMax = source.kind === "key" ? queueLimits.examinedJobs : limit;
  // One key more tells whether another page follows.
  const keys = listKeys(table, source, range, examinedMax + 1);
  const items: Item[] = [];
  let bytes = 0;
  for (const [at, key] of keys.entries()) {
    const id = selectedId(table, source, key);
    if (id !== undefined) {
      const [item, size] = read(id);
      items.push(item);
      bytes += key.length + size;
    }
    const isFull = items.length === limit || at + 1 === examinedMax || bytes >= pageBytesMax;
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
