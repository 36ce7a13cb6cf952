// What the applications have seen, in the true time of the simulation. The time of what has not happened is `Infinity`.
import type { Period, Process } from "@mosaik/simulator";
import type { EpisodeName } from "./plan.ts";

/** One call of the leader's function. */
export interface Run {
  readonly process: Process;
  readonly token: number;
  readonly startedAt: number;
  abortedAt: number;
  /** When the function returned or threw, or its process ended. */
  endedAt: number;
}

/** A piece of the leader's work, which ends with a commit: a turn of the function's loop, or a handler. */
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

/** What a task has committed. */
export interface Entry {
  readonly token: number;
  /** The term in which it has entered the log of the group. An election has no terms. */
  readonly term?: number;
}

export interface Journal {
  /** In the order of their starts, as are the other lists. */
  readonly runs: Run[];
  readonly tasks: Task[];
  readonly calls: Call[];
  readonly episodes: Episode[];
  /** It is read at the end of the seed. */
  log: readonly Entry[];
}

export function describeRun({ process, token }: Run): string {
  return `${process.machine.name} (token ${token})`;
}
