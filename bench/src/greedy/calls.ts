import type { Access } from "../data/calls.ts";
import type { FloodName } from "./floods.ts";

/** The latencies of the polite client in one period, in microseconds. */
interface Latencies {
  readonly writesUs: readonly number[];
  readonly readsUs: readonly number[];
}

/** What the coordinator asks of the data node, the greedy client and the polite client. */
export interface Calls {
  /** Starts a client, or a data node if it is given a folder. The answer is its invite. */
  open: { ask: Access & { readonly dir?: string }; answer: string };
  /** Takes a lock, and holds it from now on. */
  lock: { ask: { readonly name: string }; answer: null };
  /** Stores what a flood needs, and begins it. */
  flood: { ask: { readonly name: FloodName }; answer: null };
  /** The number of the flood's calls that have ended. It fails if one has failed, or if the lock was lost. */
  check: { ask: null; answer: number };
  /** Writes and reads one small value at a time. */
  probe: { ask: { readonly ms: number }; answer: Latencies };
  /** Observes the event loop of this process. */
  observe: {
    ask: { readonly ms: number };
    answer: { readonly longestTurnMs: number; readonly peakMegabytes: number };
  };
}
