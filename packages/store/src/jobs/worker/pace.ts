import {
  delayDecay,
  latestRunWeight,
  prefetchDelayMs,
  prefetchMax,
  prefetchMsMax,
  quantumMs,
} from "../config.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { WorkerState } from "../queue/operations/records/workers.ts";

/** What a worker has room for. */
interface Capacity {
  readonly concurrency: number;
  /** The slots that it offers to the queue now. */
  readonly usableSlots: number;
  readonly prefetches: boolean;
}

/** A request of the worker that has been answered. */
export interface AnsweredRequest {
  readonly dataNode: string | undefined;
  readonly tookMs: number;
  /** How many completed runs it has reported. */
  readonly completed: number;
}

/**
 * Measures how quick the handlers of a worker are, and decides from that how many jobs it asks for.
 *
 * A worker that prefetches holds the work of a quantum and two round trips. A report may wait one round trip for the request
 * before it, and takes another to bring the next event.
 */
export class Pace {
  /** The average duration of recent handlers. A new worker assumes that its handlers are slow. */
  #averageRunMs = quantumMs;
  /** The quickest request to the data node in use. Unlike a ping, it includes the commit, which may cross regions too. */
  #roundTripMs = 0;
  /** How much longer than that the slowest recent request has taken. */
  #delayMs = 0;
  #lastRequest: AnsweredRequest | undefined;
  /** How many events the link can be expected to carry in two round trips. More would only queue up on it. */
  #window = 0;

  observe(tookMs: number): void {
    this.#averageRunMs += latestRunWeight * (tookMs - this.#averageRunMs);
  }

  answered(request: AnsweredRequest): void {
    const { dataNode, tookMs, completed } = request;
    const last = this.#lastRequest?.dataNode === dataNode ? this.#lastRequest : undefined;
    this.#lastRequest = request;
    this.#roundTripMs = last === undefined ? tookMs : Math.min(this.#roundTripMs, tookMs);
    // Answers share the link with the events, so they come late if it is full. A delay fades slowly, because events come
    // in bursts, and one quick answer between them does not show that the link has room.
    this.#delayMs = Math.max(tookMs - this.#roundTripMs, delayDecay * this.#delayMs);
    const growth = Math.min(2, prefetchDelayMs / Math.max(1, this.#delayMs));
    this.#window = Math.floor(growth * (completed + (last?.completed ?? 0)));
  }

  /** Assumes again that the handlers are slow. */
  reset(): void {
    this.#averageRunMs = this.#heldMs;
  }

  demand(capacity: Capacity): Pick<WorkerState, "slots" | "quantumJobs"> {
    const { concurrency, usableSlots, prefetches } = capacity;
    const heldMs = prefetches ? this.#heldMs : quantumMs;
    const aheadFor = (ms: number): number => usableSlots * (this.#runsIn(ms) - 1);
    const wanted = Math.max(aheadFor(quantumMs), Math.min(aheadFor(heldMs), this.#window));
    const ahead = prefetches ? Math.min(wanted, prefetchMax) : 0;
    const slots = Math.min(usableSlots + ahead, queueLimits.concurrency);
    // A quantum is also the longest batch of one key, which has to fit into `keyBatchMs`.
    const runsInQuantum = this.#runsIn(Math.max(quantumMs, heldMs / 2));
    return { slots, quantumJobs: Math.min(runsInQuantum, Math.max(slots, concurrency)) };
  }

  get #heldMs(): number {
    return Math.min(quantumMs + 2 * this.#roundTripMs, prefetchMsMax);
  }

  #runsIn(ms: number): number {
    return Math.max(1, Math.floor(ms / Math.max(this.#averageRunMs, 0.001)));
  }
}
