import type { Access } from "../data/calls.ts";

/** What is overloaded. */
export const targets = ["group", "blocking", "awaiting", "pool"] as const;

/** How many requests each target can handle in a second. */
export const capacity = 25;

/** What the server and the callers of a case share. */
export interface Setup extends Access {
  readonly target: (typeof targets)[number];
  readonly groupKey: string;
}

/** A period with a fixed rate of new requests. `load` is a multiple of the capacity. */
export interface Phase {
  readonly load: number;
  readonly seconds: number;
}

/** What has become of the requests of a phase. */
export interface Tally {
  /** The requests that began in it, and how many of them succeeded, even after its end. */
  begun: number;
  succeeded: number;
  /** The tries of those requests that ended with `UNKNOWN_OUTCOME`. */
  unknown: number;
  /** The successes that arrived in it, whenever their requests began. */
  answered: number;
}

/** What the coordinator asks of the server, and of the process with the calling nodes. */
export interface Calls {
  /** Starts the server. The answer is its invite. */
  serve: { ask: Setup; answer: string };
  /** Starts a further calling node, and waits until it has had an answer. */
  addCaller: { ask: Setup; answer: null };
  /** Runs the phases without a gap. The answer has a tally for each of them. */
  offer: { ask: readonly Phase[]; answer: readonly Tally[] };
}
