import {
  afterAllKeys,
  compareKeys,
  counterKey,
  type Key,
  type Table,
} from "../../../../engine/table.ts";
import {
  indexKey,
  indexPrefixes,
  type JobIndex,
  readIndex,
  readIndexBackwards,
} from "./job-index.ts";
import type { JobRecord } from "./job-record.ts";
import { plainWaitingEnd } from "./key-record.ts";
import type { WaitingAges } from "./waiting-ages.ts";

/** The changes of one write to the waiting jobs that have no key. */
export class Backlog {
  readonly #table: Table;
  readonly #index: JobIndex;
  readonly #ages: WaitingAges;
  /**
   * The index keys of the jobs that have begun to wait, with the times since which they are waiting. If the workers keep
   * up, these jobs start before their keys have to be stored.
   */
  readonly #newlyWaiting = new Map<Key, number>();

  constructor(table: Table, index: JobIndex, ages: WaitingAges) {
    this.#table = table;
    this.#index = index;
    this.#ages = ages;
  }

  add(id: Key, job: JobRecord): void {
    this.#newlyWaiting.set(indexKey(id, job), job.atMs);
  }

  remove(id: Key, job: JobRecord): void {
    const key = indexKey(id, job);
    if (this.#newlyWaiting.delete(key)) return;
    this.#ages.remove(job.atMs);
    this.#index.remove(key);
  }

  /**
   * Returns a function that reads the first index keys from `start` on. It does not see later changes, so `start` has to
   * move past each job that starts.
   *
   * @param size - the number of jobs in the backlog.
   */
  reader(size: number): (start: Key, limit: number) => Key[] {
    if (size === this.#newlyWaiting.size) {
      const sorted = [...this.#newlyWaiting.keys()].sort(compareKeys);
      let at = 0;
      return (start, limit) => {
        while ((sorted[at] ?? afterAllKeys) < start) at++;
        return sorted.slice(at, at + limit);
      };
    }
    this.store();
    this.#index.store();
    return (start, limit) => readIndex(this.#table, { start, end: plainWaitingEnd }, limit);
  }

  /** The index keys at one end of a rank, from that end inwards. */
  readRank(rank: number, from: "oldest" | "newest", limit: number): Key[] {
    this.store();
    this.#index.store();
    const start = indexPrefixes.waiting + counterKey(rank);
    const end = indexPrefixes.waiting + counterKey(rank + 1);
    const read = from === "oldest" ? readIndex : readIndexBackwards;
    return read(this.#table, { start, end }, limit);
  }

  /** Passes the jobs that are still waiting on to the index and the ages. */
  store(): void {
    for (const [key, sinceMs] of this.#newlyWaiting) {
      this.#index.add(key);
      this.#ages.add(sinceMs);
    }
    this.#newlyWaiting.clear();
  }
}
