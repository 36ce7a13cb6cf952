/**
 * What a queue tells a worker. Each worker follows the keys that begin with `a` and its number, and reads them again if
 * it has missed changes.
 *
 * | rest of the key | value |
 * |---|---|
 * | none | the registration of the worker, until its lease ends |
 * | `d` first token | a {@link JobDelivery}, until the worker has reported the end of one of its runs, or of a later run |
 * | `n` token | a {@link RunNotice}, until the worker has reported the end of that run |
 *
 * @module
 */

import { inBatches, invariant, type Layout, layout } from "@mosaik/primitives/internal";
import {
  counterKey,
  type Key,
  prefixRange,
  type ReadonlyTable,
  type Table,
  take,
} from "../../../../engine/table.ts";
import { counterLayout, itemValueLayout } from "../../../../items/fields.ts";
import { queueLimits } from "../limits.ts";
import { runFields } from "./fields.ts";
import { type JobRecord, type JobSettings, jobSettingsLayout } from "./job-record.ts";
import { queueKeys } from "./queue-keys.ts";

/** What a worker needs to run a job. */
export interface JobAssignment {
  readonly id: Key;
  readonly token: number;
  readonly attempt: number;
  readonly failures: number;
  readonly postponements: number;
  readonly settings: JobSettings | null;
  /** The shortest lease under which the handler should start, in milliseconds; 0 if any lease will do. */
  readonly leaseMs: number;
  /** How long the job has waited for this run, in milliseconds. */
  readonly waitedMs: number;
  readonly addedAtMs: number;
  /** Whether the run counts against a rate limit, so that the worker should report its start. */
  readonly isRateLimited: boolean;
  /** The number of the job's step log, and whether that has records, which the run must read first. */
  readonly stepLog: number;
  readonly hasRecords: boolean;
  /** The number of lines that the job has from earlier runs of this attempt, and that the handler will log again. */
  readonly loggedLines: number;
  /** The token of the job's suspended run on this worker, which continues if it is still in memory; 0 if there is none. */
  readonly continues: number;
  /** Whether that run is parked, and should leave the job to another worker. Only its worker knows whether it can. */
  readonly shouldHandOver?: boolean | undefined;
  /** The value of the job. It is empty if `omittedBytes` is set. */
  readonly value: Uint8Array;
  /** The size of a value that is too large for the mailbox. The worker reads such a value from its job. */
  readonly omittedBytes?: number | undefined;
  readonly trace: Uint8Array | null;
}

/** The jobs that one write has given to a worker, in the order of their tokens. */
export interface JobDelivery {
  /** When they were assigned, and the latest time at which their handlers may start. */
  readonly assignedAt: number;
  readonly startBy: number;
  /** The token of an assignment whose arrival the worker has to confirm before it gets more jobs; 0 if there is none. */
  readonly awaitedToken: number;
  readonly assignments: readonly JobAssignment[];
}

/**
 * News about a run. `revoked`: its job was cancelled, replaced or removed. `overdue`: its job has failed at its deadline.
 * `dismissed`: either of these for a parked run, which has no slot. `touched`: its step log has a new outcome.
 */
type RunNotice = "revoked" | "overdue" | "dismissed" | "touched";

/** An entry of a mailbox. */
export type Mail =
  /** `moving` takes the place of `registered` just before a move of the queue ends the registration. */
  | { readonly kind: "registered" | "moving" }
  /** It takes the place of `registered` when the write with this version has ended an outage of all workers. */
  | { readonly kind: "recovered"; readonly version: number }
  | ({ readonly kind: "delivery" } & JobDelivery)
  | { readonly kind: RunNotice; readonly token: number };

const mailLayout: Layout<Mail> = layout.variant("kind", {
  registered: {},
  moving: {},
  recovered: { version: counterLayout },
  delivery: {
    assignedAt: counterLayout,
    startBy: counterLayout,
    awaitedToken: counterLayout,
    assignments: layout.list(
      layout.struct({
        ...runFields,
        attempt: counterLayout,
        failures: counterLayout,
        postponements: counterLayout,
        settings: layout.nullable(jobSettingsLayout),
        leaseMs: counterLayout,
        waitedMs: counterLayout,
        addedAtMs: layout.uint64,
        isRateLimited: layout.flag,
        stepLog: counterLayout,
        hasRecords: layout.flag,
        loggedLines: counterLayout,
        continues: counterLayout,
        shouldHandOver: layout.optional(layout.flag),
        value: itemValueLayout,
        omittedBytes: layout.optional(counterLayout),
        trace: layout.nullable(layout.bytes()),
      }),
    ),
  },
  revoked: { token: counterLayout },
  overdue: { token: counterLayout },
  dismissed: { token: counterLayout },
  touched: { token: counterLayout },
});

/** Large values go into several deliveries, because the size of an entry is limited. */
const deliveryLimits = {
  itemsMax: queueLimits.batchJobs,
  bytesMax: 64 * 1_024,
  bytesOf: ({ id, value, trace, settings }: JobAssignment) =>
    id.length +
    value.length +
    (trace?.length ?? 0) +
    (settings?.event?.id?.length ?? 0) +
    (settings?.event?.key?.length ?? 0),
};

/** The size of the value of an assignment, whether or not the mailbox has that value. */
export function valueBytesOf({ value, omittedBytes }: JobAssignment): number {
  return omittedBytes ?? value.length;
}

/** The prefix of the mailbox of a worker, which is also the key of its registration. */
export function mailboxPrefix(worker: number): Key {
  return queueKeys.mailbox + counterKey(worker);
}

/** Decodes an entry of a mailbox. */
export function decodeMail(bytes: Uint8Array): Mail {
  return layout.decode(mailLayout, bytes);
}

/** Creates the mailbox of a new worker. */
export function openMailbox(table: Table, worker: number): void {
  table.put(mailboxPrefix(worker), layout.encode(mailLayout, { kind: "registered" }));
}

/** Deletes a mailbox. It has at most a delivery and a notice for each slot, and a notice for each parked run. */
export function deleteMailbox(table: Table, worker: number): void {
  const range = prefixRange(mailboxPrefix(worker));
  const entriesMax = 1 + 3 * queueLimits.concurrency + 2 * queueLimits.cachedHandlers;
  for (const [key] of take(table, range, entriesMax)) table.delete(key);
}

/** Sends jobs to a worker. */
export function postDelivery(table: Table, worker: number, delivery: JobDelivery): void {
  for (const assignments of inBatches(delivery.assignments, deliveryLimits)) {
    const [first] = assignments;
    invariant(first !== undefined, "a batch is not empty");
    const mail = { ...delivery, assignments, kind: "delivery" } as const;
    table.put(deliveryKey(worker, first.token), layout.encode(mailLayout, mail));
  }
}

/** Deletes the deliveries up to the one with a token that the worker knows. They arrive whole and in order. */
export function deleteDeliveries(table: Table, worker: number, knownToken: number): void {
  const range = { start: deliveryKey(worker, 0), end: deliveryKey(worker, knownToken + 1) };
  for (const [key] of take(table, range, queueLimits.concurrency)) table.delete(key);
}

/** Tells the worker of a running job about its run. */
export function postNotice(
  table: Table,
  { worker, token }: Pick<JobRecord, "worker" | "token">,
  kind: RunNotice,
): void {
  table.put(noticeKey(worker, token), layout.encode(mailLayout, { kind, token }));
}

/** Whether a run has lost its job, and its worker has not reported its end yet. */
export function isRunRevoked(table: ReadonlyTable, worker: number, token: number): boolean {
  const entry = table.get(noticeKey(worker, token));
  const kind = entry && decodeMail(entry.value).kind;
  return kind === "revoked" || kind === "overdue";
}

/** Deletes the notice about a run, if there is one. */
export function deleteNotice(table: Table, worker: number, token: number): void {
  table.delete(noticeKey(worker, token));
}

function deliveryKey(worker: number, token: number): Key {
  return `${mailboxPrefix(worker)}d${counterKey(token)}`;
}

function noticeKey(worker: number, token: number): Key {
  return `${mailboxPrefix(worker)}n${counterKey(token)}`;
}

/** Tells a worker that its registration is about to end only because its queue is being moved. */
export function postMoving(table: Table, worker: number): void {
  table.put(mailboxPrefix(worker), layout.encode(mailLayout, { kind: "moving" }));
}

/** Tells a worker to close its circuit. */
export function postRecovery(table: Table, worker: number, version: number): void {
  table.put(mailboxPrefix(worker), layout.encode(mailLayout, { kind: "recovered", version }));
}

/**
 * Whether a worker has to send an empty step report, and await its receipt, before it calls the handler. A worker
 * is given jobs until its loss is detected, and those must not count as interrupted.
 */
export function mustConfirmStart(settings: JobAssignment["settings"]): boolean {
  return settings?.interrupted === "fail";
}
