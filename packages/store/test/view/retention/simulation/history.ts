// What the applications of a seed have seen, which is all that the model knows. Times are those of the simulation.
import type { Entry, Sale, Version } from "./rules.ts";

/** What a ready view has answered. */
export interface Answer {
  readonly at: number;
  readonly nextOffset: number;
  readonly missed: number;
  readonly entries: ReadonlyMap<string, Entry>;
}

/** One call of `fold()`. */
export interface ViewLife {
  readonly name: string;
  readonly version: Version;
  readonly answers: Answer[];
  /** When its process began to close, or crashed. */
  endedAt: number;
}

export class History {
  /** The events of the log by their offsets, including those that the retention has removed. */
  readonly sales: Sale[] = [];
  readonly lives: ViewLife[] = [];
}
