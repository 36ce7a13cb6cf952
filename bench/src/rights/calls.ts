/** What a client does. */
export type Work = "stream" | "calls" | "writes";

/** The calls of a process of the bench. */
export interface Calls {
  /** Starts the node that has the data. Answers its address. */
  readonly serve: { readonly ask: { readonly withTickets: boolean }; readonly answer: string };
  /** Starts a client of it. */
  readonly join: {
    readonly ask: { readonly withTickets: boolean; readonly seed: string };
    readonly answer: null;
  };
  /** The processor time of the process so far, in milliseconds. */
  readonly cpuMs: { readonly ask: null; readonly answer: number };
  /** The server sends items as fast as its consumers take them. Answers the items per second. */
  readonly produce: { readonly ask: { readonly ms: number }; readonly answer: number };
  /** The client keeps many requests pending. Answers the requests per second. */
  readonly request: {
    readonly ask: { readonly work: Exclude<Work, "stream">; readonly ms: number };
    readonly answer: number;
  };
  /** The client does one thing at a time. Answers the p99 of each kind of work, in microseconds. */
  readonly probe: {
    readonly ask: { readonly ms: number };
    readonly answer: Readonly<Record<Work, number>>;
  };
  /** The client takes all that one peer may have, until `release`. */
  readonly occupy: { readonly ask: { readonly floods: boolean }; readonly answer: null };
  readonly release: { readonly ask: null; readonly answer: null };
}
