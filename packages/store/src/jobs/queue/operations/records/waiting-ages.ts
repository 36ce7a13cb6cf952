import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import {
  counterKey,
  type Key,
  prefixRange,
  type ReadonlyTable,
  type Table,
  take,
} from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { queueKeys } from "./queue-keys.ts";

/** The jobs that have begun to wait within one period of this length share a record, in milliseconds. */
const periodMs = 1_000;

/** The waiting jobs that have begun to wait in the same second. */
interface AgeRecord {
  jobs: number;
  /** When the first of them began to wait. That job may have started since. */
  sinceMs: number;
}

const ageLayout: Layout<AgeRecord> = layout.struct({ jobs: counterLayout, sinceMs: counterLayout });

/**
 * The changes of one write to the ages of the waiting jobs.
 *
 * The index of waiting jobs is sorted by priority, so it cannot tell which job has waited longest. A second index would
 * cost an entry for each job. Instead the queue counts the jobs that have begun to wait in each second.
 */
export class WaitingAges {
  readonly #table: Table;
  readonly #changed = new Map<number, AgeRecord>();

  constructor(table: Table) {
    this.#table = table;
  }

  /** Counts a job that has been waiting since a time. */
  add(sinceMs: number): void {
    const record = this.#recordOf(sinceMs);
    record.sinceMs = record.jobs === 0 ? sinceMs : Math.min(record.sinceMs, sinceMs);
    record.jobs++;
  }

  /** Stops counting a job that has been waiting since a time. */
  remove(sinceMs: number): void {
    const record = this.#recordOf(sinceMs);
    invariant(record.jobs > 0, "the age of every waiting job is counted");
    record.jobs--;
  }

  /** Stores each changed record once. */
  store(): void {
    for (const [period, record] of this.#changed) {
      if (record.jobs === 0) this.#table.delete(keyOf(period));
      else this.#table.put(keyOf(period), layout.encode(ageLayout, record));
    }
  }

  #recordOf(sinceMs: number): AgeRecord {
    const period = Math.floor(sinceMs / periodMs);
    let record = this.#changed.get(period);
    if (record === undefined) {
      const entry = this.#table.get(keyOf(period));
      record = entry === undefined ? { jobs: 0, sinceMs } : layout.decode(ageLayout, entry.value);
      this.#changed.set(period, record);
    }
    return record;
  }
}

/** How long the oldest waiting job has been waiting at a time, in milliseconds; 0 if no job is waiting. */
export function readOldestAge(table: ReadonlyTable, now: number): number {
  const [oldest] = take(table, prefixRange(queueKeys.age), 1);
  return oldest ? Math.max(0, now - layout.decode(ageLayout, oldest[1].value).sinceMs) : 0;
}

function keyOf(period: number): Key {
  return queueKeys.age + counterKey(period);
}
