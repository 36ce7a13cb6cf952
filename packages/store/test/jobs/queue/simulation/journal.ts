import { isCalm, type Period } from "@mosaik/simulator";
import type {
  FailureNotice,
  Job,
  JobState,
  JobStatus,
  RemovedJob,
  WorkerEvent,
} from "../../../../src/jobs/index.ts";
import type { Behaviour, JobChange } from "./plan.ts";

/** The value of a job. Ids are used again and again, but each call of `add` has its own serial number. */
export interface Task {
  readonly serial: number;
  readonly behaviour: Behaviour;
  /** Makes the value so large that its worker has to read it. */
  readonly padding?: string | undefined;
}

/** What a handler returns. */
export interface Outcome {
  readonly serial: number;
  readonly token: number;
  readonly isReadable: boolean;
}

/** A watch does not show values, so the priority of a job carries its serial number. */
export const priorityOf = (serial: number, urgency: number): number =>
  1_000 * urgency + 999 - serial;
/** Keys take turns only among equal priorities. A job that has this one has the id `job SERIAL` instead. */
export const sharedPriority = -1;
const serialOf = ({ id, priority }: JobStatus): number =>
  priority === sharedPriority ? Number(id.slice("job ".length)) : 999 - (priority % 1_000);

/** Whether a job in this state is done with. */
export const isEnded = (state: JobState | undefined): boolean =>
  state === "completed" || state === "failed" || state === "cancelled";

/** A call of `add`. All times of the journal are those of the simulation. */
export interface Addition extends Task {
  /** An id that the queue chooses is known only once the add is acknowledged. */
  id: string | undefined;
  readonly hasChosenId: boolean;
  /** A replacement without a key gets that of the job which it meets, once the watch has shown that job. */
  key: string | undefined;
  readonly unique: string | undefined;
  readonly attempts: number;
  readonly totalTimeoutMs: number | undefined;
  readonly replaces: boolean;
  readonly hasMaxDelay: boolean;
  readonly sentMs: number;
  answeredMs?: number;
  readonly notBeforeMs: number;
  /** Whether the call has resolved with a new job. */
  isAcknowledged: boolean;
  /** The version of the write that has added it, once it is acknowledged. */
  version?: number;
  /** How its `waitFor` has ended: with the serial number in the result, or with the code of an error. */
  waited: number | string | undefined;
}

/** A worker, which has a process to itself. */
export interface WorkerFacts {
  readonly concurrency: number;
  readonly leaseMs: number;
  readonly isListening: boolean;
  killedMs: number | undefined;
  /** The job that has killed it. */
  killedBy: number | undefined;
  isClosing: boolean;
  /** When its process was paused. */
  readonly pauses: readonly Period[];
  /** The number of warnings that name a failed attempt with its reason. */
  failuresLogged: number;
  /** What `worker.events()` has yielded, and whether that iteration has ended. */
  readonly events: WorkerEvent<Task>[];
  hasEventsEnded: boolean;
  /** The jobs that it has declined, once for each time. */
  readonly declined: { readonly id: string; readonly atMs: number }[];
}

/** A call of a handler. */
export interface RunFacts extends Task {
  readonly worker: WorkerFacts;
  readonly attempt: number;
  readonly token: number;
  readonly idempotencyKey: string;
  readonly maxAttempts: number;
  readonly addedAtMs: number;
  readonly startedMs: number;
  abortedMs: number | undefined;
  abortCode: string | undefined;
  returnedMs: number | undefined;
  /** How the handler has ended, unless its signal had aborted before. */
  outcome: "returned" | "threw" | "postponed" | undefined;
  /** What it has passed to `run.log`. No two lines of a seed are the same. */
  readonly lines: string[];
}

/** A change of a job as a watch has shown it. Without `after`, the job was removed. */
export interface Step {
  readonly id: string;
  readonly serial: number;
  readonly version: number;
  readonly seenMs: number;
  readonly before: JobStatus<Outcome> | undefined;
  readonly after: JobStatus<Outcome> | undefined;
  /** The job that has taken its place. */
  readonly replacedBy?: number;
}

/** Everything that the application has done and seen in one seed. */
export class Journal {
  readonly additions: Addition[] = [];
  readonly changes: { readonly kind: JobChange; readonly id: string; readonly atMs: number }[] = [];
  /** What removals have said that they discarded, and the ids of the removals whose answers were lost. */
  readonly removed: RemovedJob[] = [];
  readonly perhapsRemoved = new Set<string>();
  readonly workers: WorkerFacts[] = [];
  readonly runs: RunFacts[] = [];
  readonly steps: Step[] = [];
  /** The writes of `run.transaction` that were committed. */
  readonly writes: {
    readonly serial: number;
    readonly token: number;
    readonly version: number;
  }[] = [];
  /** The jobs in the queue of failure notices, once all jobs have ended. */
  notices: readonly Job<FailureNotice | undefined>[] = [];
  /** What was wrong at once, without a look at the history. */
  readonly violations: string[] = [];
  /** The jobs that the queue has, as far as the watch has come. */
  readonly jobs = new Map<string, JobStatus<Outcome>>();
  /** The faults of the network and the data nodes. */
  outages: readonly Period[] = [];
  hasDataNodeRestarted = false;
  /** The number of times that a worker was killed, restarted or paused. */
  disturbances = 0;
  /** When sets were being moved, which ends the leases of workers whose jobs take too long. */
  moves: readonly Period[] = [];
  /** The date at which the run began, in milliseconds since 1970. */
  epochMs = 0;

  /** Whether the network and the data nodes have worked between two times, so that the promises about time must hold. */
  isCalm(fromMs: number, toMs: number): boolean {
    return isCalm(this.outages, fromMs, toMs);
  }

  /** Notes a change that the watch has yielded. */
  see(id: string, after: JobStatus<Outcome> | undefined, version: number, seenMs: number): void {
    let before = this.jobs.get(id);
    if (before !== undefined && before.priority !== after?.priority) {
      const replaced = after && { replacedBy: serialOf(after) };
      const serial = serialOf(before);
      const added = this.additions[replaced?.replacedBy ?? -1];
      // A successor was added while its predecessor was unfinished, and takes over in the write that ends that job.
      const isSuccessor = this.stepsOf(serial).at(-1)?.version === version;
      if (added !== undefined && (isSuccessor || !isEnded(before.state))) added.key ??= before.key;
      this.steps.push({ id, serial, version, seenMs, before, after: undefined, ...replaced });
      before = undefined;
    }
    if (after === undefined) return void this.jobs.delete(id);
    this.jobs.set(id, after);
    this.steps.push({ id, serial: serialOf(after), version, seenMs, before, after });
  }

  /** The steps of one job. */
  stepsOf(serial: number): Step[] {
    return this.steps.filter((step) => step.serial === serial);
  }

  /** The latest run of an attempt that was assigned before a version. Tokens and versions come from one counter. */
  runOf(serial: number, attempt: number, version: number): RunFacts | undefined {
    return this.runs.findLast(
      (run) => run.serial === serial && run.attempt === attempt && run.token < version,
    );
  }

  /** Whether the application had asked for a change of a job by the time at which a step was seen. */
  wasAsked(kind: JobChange, { id, seenMs }: Step): boolean {
    return this.changes.some(
      (change) => change.kind === kind && change.id === id && change.atMs <= seenMs,
    );
  }
}

/** Whether a step counts a failed or a lost run. */
export const isFailureOrLoss = ({ before, after }: Step): boolean =>
  before !== undefined &&
  after !== undefined &&
  after.failures + after.losses > before.failures + before.losses;

/** Whether a step is the postponement of a job. */
export const isPostponement = ({ before, after }: Step): boolean =>
  before !== undefined && after !== undefined && after.postponements > before.postponements;

/** Whether a step makes a dead letter, and names the deadline as the reason. */
export const isDeadlineFailure = ({ before, after }: Step): boolean =>
  before?.state !== "failed" &&
  after?.state === "failed" &&
  after.error?.includes("totalTimeoutMs") === true;

/** The text by which the error of a job is recognised. */
export const reasonOf = (serial: number): string => `reason of job ${serial}`;
