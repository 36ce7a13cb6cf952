// What the applications have seen, in the true time of the simulation. The time of what has not happened is `Infinity`.
import type { Period, Process } from "@mosaik/simulator";
import type { EpisodeName, Shape } from "./plan.ts";

/** One call of the leader's function. */
export interface Run {
  readonly process: Process;
  readonly token: number;
  readonly shape: Shape;
  readonly startedAt: number;
  abortedAt: number;
  /** When the function returned or threw. */
  returnedAt: number;
  /** When both of those had happened, or its process ended. */
  endedAt: number;
  /** When its process began to close or withdrew. Its commits may fail with `CLOSED` from then on. */
  withdrawnAt: number;
}

/** A piece of the leader's work, which ends with a commit: a turn of a loop, a tick of a timer, or a handler. */
export interface Task extends Period {
  readonly kind: "block" | "call" | "job";
  readonly run: Run;
  /** Why its commit has failed. */
  error?: unknown;
}

/** An idempotent call of the function that the leader serves. */
export interface Call extends Period {
  /** How many handlers have begun to answer it. */
  attempts: number;
  error?: unknown;
}

export interface Episode extends Period {
  readonly name: EpisodeName;
}

/** A time in which the function hung on all nodes. It ended on all of them at once. */
export interface Standstill extends Period {
  /** How many terms the group began in that time. An election has no terms. */
  readonly terms: number;
  /** The names of the nodes that did not report their hung run in the end. */
  readonly silent: readonly string[];
}

/** What a task has committed. */
export interface Entry {
  readonly token: number;
  /** False if a job has sent it to a group, which takes it in any term. */
  readonly isFenced: boolean;
  /** The term in which it has entered the log of the group. An election has no terms. */
  readonly term?: number;
}

export interface Journal {
  /** In the order of their starts, as are the other lists. */
  readonly runs: Run[];
  readonly tasks: Task[];
  readonly calls: Call[];
  readonly episodes: Episode[];
  readonly standstills: Standstill[];
  /** It is read at the end of the seed. */
  log: readonly Entry[];
}

export function describeRun({ process, token }: Run): string {
  return `${process.machine.name} (token ${token})`;
}
