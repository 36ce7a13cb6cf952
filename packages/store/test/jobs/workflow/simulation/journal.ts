import { isCalm, type Period } from "@mosaik/simulator";
import type { JobStatus } from "../../../../src/jobs/index.ts";

/** Where and when a handler did something. Times are those of the simulation. */
interface Occasion {
  readonly serial: number;
  /** The name of the instruction, the branch or the compensation. */
  readonly name: string;
  /** The fencing token of the run. */
  readonly token: number;
  /** The name of the process that runs it. */
  readonly process: string;
  readonly atMs: number;
}

/** A call of the function of a step or a compensation. It returns its `number`, so a result tells which call was recorded. */
export interface Execution extends Occasion {
  readonly number: number;
  readonly attempt: number;
  readonly idempotencyKey: string;
  /** The result of its step that a compensation was given. */
  readonly undoes: number | undefined;
}

/** What a handler has got from an instruction: a value, the name of a race's winner, or the code of an error. */
export interface Observation extends Occasion {
  readonly outcome: number | string;
  /** The number of executions that had begun by then. */
  readonly executions: number;
}

/** A call of `signal()`. Its value is its place in the journal. */
export interface SentSignal {
  readonly serial: number;
  readonly signal: string;
  acknowledgedMs: number | undefined;
}

/** A change of a job as a watch has shown it. Without `job`, it was removed. */
export interface Change {
  readonly serial: number;
  readonly id: string;
  readonly job: JobStatus<number> | undefined;
  readonly seenMs: number;
}

/** An entry of the timeline of a job, as far as the model needs it. */
export interface TimelineEntry {
  readonly name: string;
  readonly kind: string;
  readonly state: string;
  readonly result?: unknown;
  readonly child?: { readonly id: string };
}

/** A job that has ended, with its timeline. */
export interface EndedJob {
  readonly serial: number;
  readonly job: JobStatus<number>;
  readonly timeline: readonly TimelineEntry[];
  /** The timeline before its last restart. */
  readonly earlier: readonly TimelineEntry[];
}

/** What the application has done about a dead letter. */
export interface Remedy {
  readonly kind: "retry" | "restart";
  readonly fromStep?: string | undefined;
  /** What `restart()` has returned, unless a call of it has failed. */
  discarded?: readonly string[] | undefined;
}

/** All jobs at a time when none of them was left to run. */
export interface Standstill {
  readonly atMs: number;
  readonly jobs: readonly EndedJob[];
  /** What was then done about the dead letters without parents, by their serial numbers. */
  readonly remedies: Map<number, Remedy>;
}

/** Everything that the application has done and seen in one seed. */
export class Journal {
  readonly executions: Execution[] = [];
  readonly observations: Observation[] = [];
  /** When each sleep and each wait for a signal was called. */
  readonly waits: Occasion[] = [];
  /** The errors that handlers have thrown outside of steps, and after which their jobs are retried. */
  readonly stumbles: Occasion[] = [];
  readonly signals: SentSignal[] = [];
  readonly changes: Change[] = [];
  /** The workflows that the application has tried to cancel or remove, and those for which `cancel()` said true. */
  readonly interventions = new Set<number>();
  readonly cancelled = new Set<number>();
  /** The workflows that have reached their ending. */
  readonly endings = new Set<number>();
  /** The executions whose transactions have committed. */
  readonly commits: number[] = [];
  /** The timelines of the jobs that the queues still had at the end. */
  readonly timelines = new Map<number, readonly TimelineEntry[]>();
  /** In a seed with retries, the application retries its dead letters after each standstill but the last. */
  readonly standstills: Standstill[] = [];
  /** What was wrong at once, without a look at the history. */
  readonly violations: string[] = [];
  /** The faults that may have reached the workflows. */
  readonly faults: Period[] = [];
  /** The faults that may have brought a new leader, or stopped the old one. */
  readonly leaderFaults: Period[] = [];

  /** Whether a fault may have reached a job between its first change and its end. */
  wasDisturbed(serial: number): boolean {
    const fromMs = this.changesOf(serial)[0]?.seenMs ?? 0;
    return !isCalm(this.faults, fromMs, this.endOf(serial)?.seenMs ?? Number.POSITIVE_INFINITY);
  }

  changesOf(serial: number): Change[] {
    return this.changes.filter((change) => change.serial === serial);
  }

  /** The change with which a job has first ended, or was removed. */
  endOf(serial: number): Change | undefined {
    return this.changes.find((change) => change.serial === serial && isEnd(change));
  }

  executionsOf(serial: number, name: string): Execution[] {
    return this.executions.filter((one) => one.serial === serial && one.name === name);
  }

  /**
   * What the runs of a workflow have got from an instruction. A run that compensates passes over instructions without
   * a record, so it counts only if an ordinary run has got something too.
   */
  observationsOf(serial: number, name: string): Observation[] {
    const all = this.observations.filter((one) => one.serial === serial && one.name === name);
    // The token of a run is higher than the version of every earlier write.
    const since = this.changesOf(serial).find(({ job }) => job?.compensating)?.job?.version;
    return all.some(({ token }) => since === undefined || token < since) ? all : [];
  }
}

/** Whether a change has ended its job, or removed it. */
export function isEnd({ job }: Change): boolean {
  return job === undefined || ["completed", "failed", "cancelled"].includes(job.state);
}
