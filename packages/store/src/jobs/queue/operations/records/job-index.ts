/**
 * The indexes that list the jobs in each state, in the order in which they will be needed.
 *
 * | state | index key |
 * |---|---|
 * | waiting | `w` rank, order, id |
 * | delayed | `d` time, rank, order, id |
 * | running | `b` worker, token, id |
 * | sleeping | `Z` time, order, id |
 * | declined | `W` time of the first decline, order, id |
 * | completed, failed, cancelled | `c`, `f` or `x` time, order, id |
 *
 * Jobs enter and leave a state in batches, so neighbouring index keys share an entry of the table, which is called a
 * page. A page is stored under its last key, and its value lists the earlier keys. Pages never overlap, so the first
 * entry at or after a key is the only page that can hold that key.
 *
 * @module
 */

import { inBatches, invariant, layout } from "@mosaik/primitives/internal";
import { keyLayout } from "../../../../engine/operation.ts";
import {
  afterAllKeys,
  compareKeys,
  counterKey,
  counterKeyBytes,
  type Entry,
  type Key,
  keyAfter,
  prefixRange,
  type Range,
  type ReadonlyTable,
  type Table,
  take,
} from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { hasEnded, isParked, type JobRecord, type JobState } from "./job-record.ts";
import { queueKeys } from "./queue-keys.ts";

/** The prefix of the index of each state. */
export const indexPrefixes: Readonly<Record<JobState, Key>> = {
  waiting: "w",
  delayed: "d",
  running: "b",
  sleeping: "Z",
  declined: "W",
  completed: "c",
  failed: "f",
  cancelled: "x",
};

/**
 * The ranks at the front of the waiting jobs. `parked`: its handler waits in the memory of a worker, and may hold
 * resources there. `suspect`: the job has lost so many runs that it may be what kills its
 * workers. `lastRun`: one more lost run makes it a dead letter. The other jobs follow by their priorities.
 * Each priority has two ranks, of which the first is for the jobs that are set aside; see retrying.ts.
 * A job that was handed over for a retry counts as having a priority above the highest.
 */
export const ranks = { parked: 0, lastRun: 1, suspect: 2, firstPriority: 3 } as const;

/** The rank of a job while it is waiting. Lower ranks start first. */
export function rankOf(job: JobRecord): number {
  const { losses, priority, isHandedOver } = job;
  if (isParked(job)) return ranks.parked;
  if (losses >= queueLimits.losses - 1) return ranks.lastRun;
  if (losses >= queueLimits.suspectLosses) return ranks.suspect;
  const level = isHandedOver ? 0 : 1 + queueLimits.priority - priority;
  const asideRank = ranks.firstPriority + 2 * level;
  return job.asideUntil === undefined ? asideRank + 1 : asideRank;
}

/** The time in the index for a sleeping job that waits for no time. */
export const neverMs: number = Number.MAX_SAFE_INTEGER;

/** The key of a job in the index of its state. A waiting job with a key has a `lineKey` instead. */
export function indexKey(id: Key, job: JobRecord): Key {
  const { state, order, atMs } = job;
  if (state === "running") return runningPrefix(job.worker) + counterKey(job.token) + id;
  if (state === "sleeping") {
    return (
      indexPrefixes.sleeping + counterKey(job.flow?.wakeAt || neverMs) + counterKey(order) + id
    );
  }
  if (state === "declined")
    return (
      indexPrefixes.declined + counterKey(job.decline?.sinceMs ?? atMs) + counterKey(order) + id
    );
  const time = state === "waiting" ? "" : counterKey(atMs);
  // One write wakes only a batch of the jobs that are due together, so the most urgent jobs must be in the first batch.
  const rank = hasEnded(state) ? "" : counterKey(rankOf(job));
  return indexPrefixes[state] + time + rank + counterKey(order) + id;
}

/** The further index keys of a declined job, by which it is offered to the workers; see declining.ts. */
export function offerKeys(id: Key, job: JobRecord): Key[] {
  invariant(job.decline !== null, "a declined job knows when it was declined");
  const rest = counterKey(job.order) + id;
  return [
    queueKeys.declinedByPlace + counterKey(rankOf(job)) + rest,
    queueKeys.declinedByVersion + counterKey(job.decline.version) + rest,
  ];
}

/** The further index key of a job that is set aside, by which its wait ends. */
export function asideKey(id: Key, { order }: JobRecord, untilMs: number): Key {
  return queueKeys.aside + counterKey(untilMs) + counterKey(order) + id;
}

/** The prefix of the index keys of the jobs that a worker is running. */
export function runningPrefix(worker: number): Key {
  return indexPrefixes.running + counterKey(worker);
}

/** The id of the job in a key of any index. */
export function idInIndex(key: Key): Key {
  const counters = key.startsWith(indexPrefixes.delayed) ? 3 : 2;
  return key.slice(1 + counters * counterKeyBytes);
}

const pageLayout = layout.list(keyLayout);

/** A page is small enough to lie within a block of the storage engine, and to be rewritten for a single job. */
const pageLimits = { itemsMax: 64, bytesMax: 512, bytesOf: (key: Key) => key.length + 1 };

/**
 * The keys of a page have the same state and the same first number. Jobs with scattered priorities or times would
 * otherwise each rewrite a full page.
 */
const sharedBytes = 1 + counterKeyBytes;

function decodePage([last, { value }]: readonly [Key, Entry]): Key[] {
  return [...layout.decode(pageLayout, value), last];
}

/** The first index keys in a range, which must not end within a page. */
export function readIndex(table: ReadonlyTable, range: Range, limit: number): Key[] {
  const { start = "" } = range;
  const keys: Key[] = [];
  if (limit <= 0) return keys;
  for (const page of table.scan(range)) {
    for (const key of decodePage(page)) if (key >= start && keys.push(key) >= limit) return keys;
  }
  return keys;
}

/** The last index keys in a range, highest first. The range may end within a page, but must not begin within one. */
export function readIndexBackwards(
  table: ReadonlyTable,
  { start, end }: { readonly start: Key; readonly end: Key },
  limit: number,
): Key[] {
  // The page in which the range ends is stored under a key beyond it.
  const beyond = { start: end, end: prefixRange(start).end ?? afterAllKeys };
  const last = beyond.start < beyond.end ? take(table, beyond, 1) : [];
  // Further waiting jobs may follow in entries that are no pages. They never share the first number of a page.
  const keys = last
    .filter(([key]) => key.startsWith(end.slice(0, sharedBytes)) && end.length > sharedBytes)
    .flatMap(decodePage)
    .filter((key) => key < end)
    .reverse();
  for (const page of table.scan({ start, end, reverse: true }))
    if (keys.push(...decodePage(page).reverse()) >= limit) break;
  return keys.slice(0, limit);
}

interface IndexChange {
  readonly key: Key;
  readonly isAdded: boolean;
}

/** The changes of one write to the indexes. They are collected, so that a page is not rewritten for each of its jobs. */
export class JobIndex {
  readonly #table: Table;
  /** The changes by the first byte of their keys. Those of one index nearly always come in order, and are quick to sort. */
  readonly #changes = new Map<number, IndexChange[]>();

  constructor(table: Table) {
    this.#table = table;
  }

  /** Adds a key that is not in its index. */
  add(key: Key): void {
    this.#note({ key, isAdded: true });
  }

  /** Removes a key that is in its index. */
  remove(key: Key): void {
    this.#note({ key, isAdded: false });
  }

  /** The first keys in a range, as this write has left them so far. */
  read(range: Range, limit: number): Key[] {
    this.store();
    return readIndex(this.#table, range, limit);
  }

  /** Writes the changes so far into the pages. */
  store(): void {
    if (this.#changes.size === 0) return;
    // The sort is stable, so the changes of one key stay in their order.
    for (const changes of this.#changes.values())
      this.#storeSorted(changes.sort((a, b) => compareKeys(a.key, b.key)));
    this.#changes.clear();
  }

  #note(change: IndexChange): void {
    const index = change.key.charCodeAt(0);
    const earlier = this.#changes.get(index);
    if (earlier === undefined) this.#changes.set(index, [change]);
    else earlier.push(change);
  }

  #storeSorted(changes: readonly IndexChange[]): void {
    let at = 0;
    for (let next = changes[at]; next !== undefined; ) {
      const { end: sharedEnd = afterAllKeys } = prefixRange(next.key.slice(0, sharedBytes));
      const [page] = take(this.#table, { start: next.key, end: sharedEnd }, 1);
      // Keys after the last page begin a new page, so adding to a backlog rewrites nothing.
      const keys = page === undefined ? [] : decodePage(page);
      const end = page === undefined ? sharedEnd : keyAfter(page[0]);
      for (; next !== undefined && next.key < end; next = changes[++at]) {
        if (next.isAdded) insertKey(keys, next.key);
        else removeKey(keys, next.key);
      }
      if (page !== undefined && page[0] !== keys.at(-1)) this.#table.delete(page[0]);
      this.#storePages(keys);
    }
  }

  #storePages(keys: readonly Key[]): void {
    for (const page of inBatches(keys, pageLimits)) {
      const last = page.at(-1);
      invariant(last !== undefined, "a batch is not empty");
      this.#table.put(last, layout.encode(pageLayout, page.slice(0, -1)));
    }
  }
}

function insertKey(sorted: Key[], key: Key): void {
  sorted.splice(sorted.findLastIndex((other) => other < key) + 1, 0, key);
}

function removeKey(sorted: Key[], key: Key): void {
  const at = sorted.indexOf(key);
  invariant(at >= 0, "every job is in the index of its state");
  sorted.splice(at, 1);
}
