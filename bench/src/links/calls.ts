/** The calls that the two ends of a stream answer. */
export interface Calls {
  /** Starts a node that streams and serves a function. */
  serve: { ask: { listen: string; announce: string }; answer: undefined };
  /** Starts a node that only dials. */
  join: { ask: { seed: string }; answer: undefined };
  /** Has so many items sent, and makes one small call after the other while it reads them. */
  read: { ask: { items: number }; answer: { perSecond: number; slowestMs: number } };
}
