import { equalBytes, invariant, layout } from "@mosaik/primitives/internal";
import type { WriteContext } from "../../../../engine/operation.ts";
import type { Key, ReadonlyTable } from "../../../../engine/table.ts";
import { noValue } from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { readJob, readParent, type StoredJob, storedJobLayout } from "../reads/reading.ts";
import { readWindow } from "../records/duplicates.ts";
import { decodeJob, findJob, type JobRecord, jobWithOutputLayout } from "../records/job-record.ts";
import { type JobContent, newRecord } from "../records/new-record.ts";

/** What the producer of a duplicate is told about the job that was there first. */
export interface Original {
  readonly existing: StoredJob;
  /**
   * What `existing` lacks. `value`: the value that the producer has sent takes its place. `contents`: it also lacks its
   * output, its error and its names, which the answer had no room for, and which the producer may read.
   */
  readonly omits: "nothing" | "value" | "contents";
}

/** The fields of an {@link Original}. */
export const originalFields = {
  existing: storedJobLayout,
  omits: layout.oneOf(["nothing", "value", "contents"]),
};

const withoutContents = {
  error: "",
  output: null,
  progress: null,
  trace: null,
  key: null,
  unique: null,
  decline: null,
  fingerprint: null,
  value: null,
} as const;

/** Describes the originals of the duplicates in one write, at a bounded cost. The first always has room. */
export class Originals {
  readonly #table: ReadonlyTable;
  readonly #context: WriteContext;
  readonly #found = new Map<Key, JobRecord | undefined>();
  #bytes = 0;

  constructor(table: ReadonlyTable, context: WriteContext) {
    this.#table = table;
    this.#context = context;
  }

  /** Keeps the record of an original, because the retention may remove it at the end of this very write. */
  note(id: Key, job: JobRecord | undefined): void {
    this.#found.set(id, job);
  }

  /** Describes an original as the write has left it. */
  describe(id: Key, duplicate: JobContent): Original {
    const { mayRead } = this.#context;
    // A node that may only add could otherwise read any job by adding one with the same id.
    if (!mayRead || this.#bytes >= queueLimits.originalBytes) {
      const existing = this.#outline(id);
      if (existing === undefined) return this.#removed(id, duplicate);
      return { existing, omits: mayRead ? "contents" : "value" };
    }
    const existing = readJob(this.#table, id);
    if (existing === undefined) return this.#removed(id, duplicate);
    const { value, record } = existing;
    this.#bytes += value.length + layout.encode(jobWithOutputLayout, record).length;
    return equalBytes(value, duplicate.value)
      ? { existing: { ...existing, value: noValue }, omits: "value" }
      : { existing, omits: "nothing" };
  }

  #outline(id: Key): StoredJob | undefined {
    const entry = findJob(this.#table, id);
    if (entry === undefined) return undefined;
    const job = decodeJob(entry.value);
    const record = { ...job, ...withoutContents };
    const parent = readParent(this.#table, job);
    return { id, record, version: entry.version, value: noValue, parent };
  }

  /** Stands for a job that the retention has removed. */
  #removed(id: Key, duplicate: JobContent): Original {
    const left = readWindow(this.#table, id) ?? this.#found.get(id);
    invariant(left !== undefined, "an original has had a record or a duplicate window");
    const { state, addedIn, atMs } = left;
    const place = { state, addedIn, atMs, addedAtMs: atMs, order: 0, dueByMs: 0 };
    const record = { ...newRecord(duplicate, place), output: null, value: null };
    return { existing: { id, record, version: addedIn, value: noValue }, omits: "value" };
  }
}
