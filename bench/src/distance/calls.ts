/** The items that wait for a worker. */
export interface Backlog {
  readonly source: "stream" | "log";
  readonly items: number;
  readonly keys: number;
}

/** The calls of the process in the distance benchmark. */
export interface Calls {
  /** Runs a worker in a simulated cluster, and returns the items that it finishes in a virtual second. */
  work: { ask: Backlog & { roundTripMs: number }; answer: number };
}
