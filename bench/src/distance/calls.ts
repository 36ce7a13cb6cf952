/** The items that wait for a worker. */
export interface Backlog {
  readonly source: "stream" | "log";
  readonly items: number;
  readonly keys: number;
}

/** The calls of the processes in the distance benchmark. */
export interface Calls {
  /** Runs a worker in a simulated cluster, and returns the items that it finishes in a virtual second. */
  work: { ask: Backlog & { roundTripMs: number }; answer: number };
  /** Starts a data node, and fills its log with events of 1 kB. */
  serve: { ask: { listen: string; announce: string; items: number }; answer: undefined };
  /** Starts a node that reads the whole log, and returns the events that it reads in a second. */
  replay: { ask: { seed: string; items: number }; answer: number };
}
