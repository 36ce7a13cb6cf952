import type { DataNodePlace } from "../data/calls.ts";

/** The calls of the processes in the outbox benchmark. */
export interface Calls {
  /** Makes this process one of our data nodes, and answers with its address. */
  readonly startDataNode: { readonly ask: DataNodePlace; readonly answer: string };
  /** Connects to PostgreSQL. A worker also starts to run jobs, and ours runs the relay. */
  readonly open: { readonly ask: Place; readonly answer: null };
  /** Commits transactions with one job each, so many at a time, with a pause after each. Returns when each `COMMIT` was sent. */
  readonly commit: {
    readonly ask: { readonly jobs: number; readonly pending: number; readonly pauseMs: number };
    readonly answer: number[];
  };
  /** Waits until so many jobs have started, and returns when each did, in microseconds. */
  readonly started: { readonly ask: { readonly jobs: number }; readonly answer: number[] };
}

/** The sides. */
export type SideName = "ours" | "graphile" | "batching";

/** How a process takes part. */
export interface Place {
  readonly side: SideName;
  readonly url: string;
  /** The secret of our network, and the addresses of our data nodes. */
  readonly secret: string;
  readonly seeds: readonly string[];
  /** The number of jobs that it runs at the same time; 0 if it only adds them. */
  readonly concurrency: number;
}
