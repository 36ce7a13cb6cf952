import type { Postponement } from "@mosaik/primitives/internal";
import type { Lifecycle } from "@mosaik/transport";
import type { RunScope } from "../../client/run-scope.ts";
import type { Key } from "../../engine/table.ts";
import { describeFailure } from "../failure.ts";

/** A worker stops when this many different jobs have thrown in a row. Fewer are probably ordinary errors. */
export const jobsToStopWorker = 3;

/** After this many throws in one shutdown, a job does not run on that worker again. */
const throwsPerJobMax = 3;

/** How many jobs a worker remembers. If it forgets the oldest, that job only gets further free runs. */
const rememberedJobsMax = 1_000;

/** Other workers may be closing too, and still take jobs during `beforeClose()`, so the job must not come back at once. */
export const afterThrow: Postponement = { delayMs: 1_000, pausesQueue: false };

/** This is longer, because each assignment uses up one of the job's free postponements, and a start of a rate limit. */
const afterRefusal: Postponement = { delayMs: 5_000, pausesQueue: false };

/**
 * The errors that the handlers and steps of one worker throw during a shutdown. A shutdown ends their calls and often
 * their child processes, which report that with any error, so these errors cost no attempt. But some of them are
 * ordinary, and the last requests of a server may wait for jobs, so the worker goes on until it appears to be broken.
 */
export class ShutdownErrors {
  readonly #lifecycle: Lifecycle;
  readonly #stopWorker: () => void;
  /** The jobs that have thrown, each with its latest error. */
  readonly #jobs = new Map<Key, { readonly throwsLeft: number; readonly error: string }>();
  readonly #jobsSinceSuccess = new Set<Key>();

  constructor(lifecycle: Lifecycle, stopWorker: () => void) {
    this.#lifecycle = lifecycle;
    this.#stopWorker = stopWorker;
  }

  /** Whether a shutdown may have caused what a run has just thrown. */
  excuses(scope: RunScope): boolean {
    // In processes that close after one job each, a job that always throws would otherwise never end.
    return this.#lifecycle.isSignalled || (this.#lifecycle.isClosing && !scope.hasClosedNode);
  }

  /** Counts an error that a shutdown may have caused. Returns false if the job must not run on this worker again. */
  count(id: Key, thrown: unknown, costsAttempt: boolean): boolean {
    const throwsLeft = costsAttempt ? 0 : (this.#jobs.get(id)?.throwsLeft ?? throwsPerJobMax) - 1;
    this.#jobs.set(id, { throwsLeft, error: describeFailure(thrown) });
    const [oldest = id] = this.#jobs.keys();
    if (this.#jobs.size > rememberedJobsMax) this.#jobs.delete(oldest);
    if (this.#jobsSinceSuccess.add(id).size >= jobsToStopWorker) this.#stopWorker();
    return throwsLeft > 0;
  }

  succeeded(): void {
    if (this.#jobsSinceSuccess.size > 0) this.#jobsSinceSuccess.clear();
  }

  /** Says how to postpone a job that has been assigned again, if it must not run on this worker. */
  refusalOf(id: Key): (Postponement & { readonly error: string }) | undefined {
    if (this.#jobs.size === 0) return undefined;
    if (!this.#lifecycle.isSignalled && !this.#lifecycle.isClosing) {
      // The process has outlived its signal, so a later shutdown counts from the start.
      this.#jobs.clear();
      this.#jobsSinceSuccess.clear();
    }
    const job = this.#jobs.get(id);
    if (job === undefined || job.throwsLeft > 0) return undefined;
    return { ...afterRefusal, error: job.error };
  }
}
