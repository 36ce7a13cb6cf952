/**
 * What makes a new job a duplicate. An id is taken while the queue has a job with that id, and during the duplicate
 * window that began when the job was added. A `unique` name is taken while a job with that name is unfinished.
 *
 * A signal is a duplicate if one with its name and its id was sent to the same job id within the duplicate window:
 *
 * | key | value |
 * |---|---|
 * | `I` job id | a number, which lasts as long as any entry under it. Deleting it frees all of their ids at once. With it, the version of the latest write that has discarded signals of the job |
 * | `D` number, name, id | the version of the write that has stored the signal, and its fingerprint |
 *
 * @module
 */
import { MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import { encodeKey } from "../../../../engine/encoding/key-format.ts";
import {
  defineRead,
  type EngineRef,
  keyLayout,
  type ReadOperation,
  type Requirement,
  type WriteContext,
} from "../../../../engine/operation.ts";
import { need } from "../../../../engine/rights.ts";
import {
  counterKey,
  type Key,
  prefixRange,
  type ReadonlyTable,
  type Table,
  take,
} from "../../../../engine/table.ts";
import {
  differsFrom,
  type Fingerprint,
  fingerprintLayout,
  fingerprintOf,
  needsToCompare,
} from "../../../../items/fingerprints.ts";
import { batchOf, type SentSignal } from "./fields.ts";
import { findJob, hasEnded, type JobRecord, jobStateLayout } from "./job-record.ts";
import { queueKeys } from "./queue-keys.ts";

/** What is left of a job that the retention has removed before the end of its duplicate window. */
export type WindowRecord = Pick<JobRecord, "state" | "addedIn" | "atMs"> & {
  readonly fingerprint: Fingerprint;
};

const windowLayout: Layout<WindowRecord> = layout.struct({
  state: jobStateLayout,
  addedIn: layout.uint64,
  atMs: layout.uint64,
  fingerprint: fingerprintLayout,
});

/**
 * Begins the duplicate window of an id. The record is stored when the job is added, so that it counts against the quota
 * of the producer. It predicts that the job completes, so that most jobs never have to change it.
 */
export function openWindow(table: Table, id: Key, added: Omit<WindowRecord, "state">): void {
  const forMs = table.bound("duplicateWindowMs");
  if (forMs === 0) return;
  const record = layout.encode(windowLayout, { ...added, state: "completed" });
  table.put(queueKeys.window + id, record, added.atMs + forMs);
}

/** Notes how a job has ended that the retention is about to remove. */
export function noteEndInWindow(table: Table, id: Key, job: JobRecord): void {
  if (job.state === "completed") return;
  const entry = table.get(queueKeys.window + id);
  if (entry === undefined) return;
  const record = { ...layout.decode(windowLayout, entry.value), state: job.state };
  table.put(queueKeys.window + id, layout.encode(windowLayout, record), entry.expiresAt);
}

/** Ends the duplicate window of an id early, and those of the signals that were sent to it. */
export function closeWindow(table: Table, id: Key): void {
  table.delete(queueKeys.window + id);
  table.delete(queueKeys.signalWindow + id);
}

const signalWindowLayout = layout.struct({ number: layout.uint64, discardedIn: layout.uint64 });
const sentSignalLayout = layout.struct({ version: layout.uint64, fingerprint: fingerprintLayout });

/** What a write needs to send a signal, and to compare it with its original. */
export function needsToSignal({ signalId }: SentSignal, queue: EngineRef): Requirement[] {
  return [need(queue, "manage"), ...needsToCompare([{ opensWindow: signalId !== null }], queue)];
}

/** Remembers the id of a signal that has been stored, if it has one. */
export function openSignalWindow(
  table: Table,
  context: WriteContext,
  job: Key,
  { signal, signalId, value }: SentSignal,
): void {
  const forMs = table.bound("duplicateWindowMs");
  if (signalId === null || forMs === 0) return;
  const endsAt = context.now + forMs;
  const head = table.get(queueKeys.signalWindow + job);
  const stored =
    head?.value ??
    layout.encode(signalWindowLayout, { number: context.nextToken(), discardedIn: 0 });
  const { number } = layout.decode(signalWindowLayout, stored);
  table.put(queueKeys.signalWindow + job, stored, Math.max(endsAt, head?.expiresAt ?? 0));
  const sent = { version: context.version, fingerprint: fingerprintOf(value, context) };
  table.put(sentSignalKey(number, signal, signalId), layout.encode(sentSignalLayout, sent), endsAt);
}

/**
 * Notes that a job has lost signals without having done its work. Their ids are not freed, because a payment that was
 * refunded must not pay again when its webhook is repeated.
 */
export function noteDiscardedSignals(table: Table, context: WriteContext, job: Key): void {
  const key = queueKeys.signalWindow + job;
  const head = table.get(key);
  if (head === undefined) return;
  const noted = { ...layout.decode(signalWindowLayout, head.value), discardedIn: context.version };
  table.put(key, layout.encode(signalWindowLayout, noted), head.expiresAt);
}

/**
 * If a signal is a duplicate, returns the version of the write that has stored the original, and whether they differ.
 *
 * @throws `REJECTED` if the original may have been discarded.
 */
export function findSentSignal(
  table: ReadonlyTable,
  context: WriteContext,
  job: Key,
  { signal, signalId, value }: SentSignal,
): { readonly version: number; readonly hasOtherValue: boolean } | undefined {
  if (signalId === null) return undefined;
  const head = table.get(queueKeys.signalWindow + job);
  if (head === undefined) return undefined;
  const { number, discardedIn } = layout.decode(signalWindowLayout, head.value);
  const entry = table.get(sentSignalKey(number, signal, signalId));
  if (entry === undefined) return undefined;
  const { version, fingerprint } = layout.decode(sentSignalLayout, entry.value);
  if (version < discardedIn) {
    const message =
      "a signal with this id was accepted before, but its job has since been undone and restarted, or has failed or " +
      "been cancelled and then deleted, so that signal may be gone; nothing was sent, so check steps(), and send it " +
      "with a new id if the job needs it again";
    throw new MosaikError("REJECTED", message, { data: { reason: "discarded" } });
  }
  return { version, hasOtherValue: differsFrom(fingerprint, value, context) };
}

function sentSignalKey(number: number, signal: string, id: Key): Key {
  const prefix = queueKeys.sentSignal + counterKey(number);
  return prefix + encodeKey(signal) + id;
}

/** Reads the record of an id, unless its duplicate window is over. */
export function readWindow(table: ReadonlyTable, id: Key): WindowRecord | undefined {
  const entry = table.get(queueKeys.window + id);
  return entry && layout.decode(windowLayout, entry.value);
}

/** Lists a job that has entered its state under its `unique` name, unless the job has ended. */
export function takeName(table: Table, name: Key, id: Key, job: JobRecord): void {
  if (!hasEnded(job.state)) table.put(nameKey(name, job), layout.encode(keyLayout, id));
}

/** Takes a job that is leaving its state off the list of its `unique` name. */
export function releaseName(table: Table, name: Key, job: JobRecord): void {
  table.delete(nameKey(name, job));
}

/** The id of the oldest unfinished job with a `unique` name. After a retry there may be several such jobs. */
export function holderOfName(table: ReadonlyTable, name: Key | undefined): Key | undefined {
  if (name === undefined) return undefined;
  const [first] = take(table, prefixRange(queueKeys.unique + name), 1);
  return first && layout.decode(keyLayout, first[1].value);
}

function nameKey(name: Key, { order }: JobRecord): Key {
  return queueKeys.unique + name + counterKey(order);
}

/** The names under which a job is to be added. */
interface JobNames {
  readonly id: Key;
  readonly unique?: Key | undefined;
}

/** The `keysOf` of a call that looks for the original of a job. */
function keysOfJob({ id, unique }: JobNames): Key[] {
  return unique === undefined ? [id] : [id, unique];
}

const nameFields = { id: keyLayout, unique: layout.optional(keyLayout) };

/** Returns the id of the job that a new job would be a duplicate of, if there is one. */
export const findOriginal: ReadOperation<JobNames, Key | undefined> = defineRead({
  name: "queue.find-original",
  keysOf: keysOfJob,
  needs: "add",
  input: layout.struct(nameFields),
  output: layout.optional(keyLayout),
  run: originalOf,
});

/** Refuses the commit of a transaction with `CONFLICT` if {@link findOriginal} would now give another answer. */
export const checkOriginals: ReadOperation<
  readonly (JobNames & { readonly original?: Key | undefined })[],
  void
> = defineRead({
  name: "queue.check-originals",
  needs: "add",
  input: batchOf(layout.struct({ ...nameFields, original: layout.optional(keyLayout) })),
  output: layout.nothing,
  run: (table, jobs) => {
    if (jobs.every((job) => originalOf(table, job) === job.original)) return;
    const message = "the id or the unique name of a job was taken or freed during the transaction";
    throw new MosaikError("CONFLICT", message);
  },
});

function originalOf(table: ReadonlyTable, { id, unique }: JobNames): Key | undefined {
  const isTaken = findJob(table, id) !== undefined || readWindow(table, id) !== undefined;
  return isTaken ? id : holderOfName(table, unique);
}
