import type { EngineRef } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import type { Start } from "../../../items/log-start.ts";
import type { JobRecord, JobState } from "./records/job-record.ts";
import type { JobAssignment } from "./records/mailbox.ts";

/**
 * A feature that is built on the queue, during one write. Workflows and consumer groups implement it, and the queue
 * reaches them in no other way.
 *
 * 1. Every write to any queue creates each extension of `server/queue-kind.ts`, and calls them in the order of that list.
 * 2. Adding, running and ending a job costs no read and no write in an extension that the job does not use.
 * 3. Its methods are a part of the write: they are deterministic, do bounded work, and undo the write if they throw.
 */
export interface QueueExtension {
  /** Returns the record that a job really gets when it is about to change its state. That is usually `job` itself. */
  redirect(job: JobRecord, id: Key): JobRecord;
  /** A job has been added, or has changed its state. `intended` is where it was sent before any {@link redirect}. */
  moved(
    before: JobRecord | undefined,
    after: JobRecord,
    intended: JobState | "uncompensated",
    id: Key,
  ): void;
  /** A job is gone. If it was replaced, {@link moved} has been called with it and its replacement. */
  removed(job: JobRecord, how: "removed" | "replaced", id: Key): void;
  /** A dead letter or a cancelled job is about to wait again. */
  retrying(job: JobRecord): void;

  // For an extension that makes jobs wait:

  /** Whether a job must not start, because the extension is about to end it. */
  isAboutToBeCancelled?(job: JobRecord): boolean;
  /** The handler of a job has nothing to do but wait. The extension moves the job out of the state `running`. */
  suspend?(id: Key, suspension: Suspension): void;
  /** Cuts short the waits of an unfinished job, and returns whether that has had an effect. */
  promote?(id: Key, job: JobRecord): boolean;

  // For an extension that supplies work, whose runs need no record as long as they succeed:

  /** A worker is about to register. `start` says where the supply begins, if the queue does not have one yet. */
  registering?(queue: EngineRef, start: Start): void;
  /** The work that the extension has for free slots, or `undefined` if it does not supply this queue. */
  supply?(slots: FreeSlots): Supply | undefined;
  /** Completes a run that has no record, and returns false for any other run. */
  complete?(worker: number, token: number): boolean;
  /** Gives these runs their records, because the queue is about to look for their jobs. */
  materializeJobs?(runs: RunSelection): void;
  /** Gives records to the waiting work with these ids, because the queue is about to end those jobs. */
  ending?(ids: readonly Key[]): void;
  /** An aborted run no longer holds its key. */
  holdEnded?(key: Key): void;
  /** Stores what the extension has kept in memory during the write. */
  store?(): void;
}

/** The runs of some jobs, all runs of a worker, or one run that a worker reports as unsuccessful. */
export type RunSelection =
  | { readonly ids: readonly Key[] }
  | { readonly worker: number; readonly token?: number };

/** Work that is handed out in the same write as the waiting jobs. */
export interface Supply {
  beforeWaitingJobs(): void;
  afterWaitingJobs(): void;
}

/** The slots that a {@link Supply} may fill. */
export interface FreeSlots {
  /** The free worker whose turn it is, among those that suit. */
  nextWorker(suits: (worker: number) => boolean): number | undefined;
  /** Whether the limits allow another run. If only time stands in its way, the timer is set. */
  mayStartAnother(): boolean;
  /** Sends a run to a worker. */
  handOut(worker: number, assignment: JobAssignment): void;
}

/** How a run has left its job. */
export interface Suspension {
  /** The run has seen the outcomes up to this sequence. */
  readonly sequence: number;
  /** Whether the handler stays in the memory of its worker, so that the job has to continue there. */
  readonly isParked: boolean;
  readonly holdsLock: boolean;
  /** When the job wakes even if none of its waits has ended, in milliseconds from now. */
  readonly wakeInMs: number | null;
  /** The number of lines that the handler has logged outside its steps, which a replay will log again. Default: 0. */
  readonly loggedLines?: number | undefined;
}
