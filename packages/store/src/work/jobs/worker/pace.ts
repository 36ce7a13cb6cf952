import { latestRunWeight, prefetchMax, turnMs } from "../config.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { WorkerState } from "../queue/operations/records/workers.ts";

/** What a worker has room for. */
interface Capacity {
  readonly concurrency: number;
  /** The slots that it offers to the queue now. */
  readonly usableSlots: number;
  readonly prefetches: boolean;
}

/** Measures how quick the handlers of a worker are, and decides from that how many jobs it asks for. */
export class Pace {
  /** The average duration of recent handlers. A new worker assumes that its handlers are slow. */
  #averageRunMs = turnMs;

  observe(tookMs: number): void {
    this.#averageRunMs += latestRunWeight * (tookMs - this.#averageRunMs);
  }

  /** Assumes again that the handlers are slow. */
  reset(): void {
    this.#averageRunMs = turnMs;
  }

  demand(capacity: Capacity): Pick<WorkerState, "slots" | "turnJobs"> {
    const { concurrency, usableSlots, prefetches } = capacity;
    const runsInTurn = Math.max(1, Math.floor(turnMs / Math.max(this.#averageRunMs, 0.001)));
    const ahead = prefetches ? Math.min(usableSlots * (runsInTurn - 1), prefetchMax) : 0;
    const slots = Math.min(usableSlots + ahead, queueLimits.concurrency);
    return { slots, turnJobs: Math.min(runsInTurn, Math.max(slots, concurrency)) };
  }
}
