import { queueLimits } from "../queue/operations/limits.ts";

/**
 * Why a run is parked: its handler has an open `wait`, one of its steps is in a `backoff`, or its handler has gone on
 * and has asked to `wake` the job.
 */
export type ParkReason = "wait" | "backoff" | "wake";

/** What {@link ParkedRuns} needs of a run. */
interface Parkable {
  readonly holdsLock: boolean;
  handOverAfterBackoff(): void;
}

/**
 * The suspended runs whose jobs the data nodes will send back to this worker, by their tokens. Backoffs and waits each
 * have room for `queueLimits.cachedHandlers`, so that an outage which causes many backoffs does not slow other workflows.
 *
 * A run that waits for a signal or a child stays for as long as a short sleep may last, and is dropped if there is no
 * room. A run in a backoff stays until its next attempt. If it is handed over, its job is replayed in its usual turn.
 */
export class ParkedRuns<Run extends Parkable> {
  /** The runs whose steps wait for their next attempts, with the oldest first. */
  readonly #backoffs = new Map<number, Run>();
  /** The runs in `#backoffs` that were seen to hold a lock. */
  readonly #lockHolders = new Set<number>();
  readonly #others = new Map<number, Run>();

  /** The number of runs that cannot be handed over to make room. */
  get lockHolders(): number {
    return this.#lockHolders.size;
  }

  get hasRoomForWait(): boolean {
    return this.#others.size < queueLimits.cachedHandlers;
  }

  list(): Run[] {
    return [...this.#backoffs.values(), ...this.#others.values()];
  }

  /**
   * Parks a run. If there are too many backoffs, the oldest run without a lock is handed over. The newest is the most
   * likely to have another branch that is still on its way to a step.
   */
  add(token: number, run: Run, reason: ParkReason): void {
    if (reason !== "backoff") return void this.#others.set(token, run);
    this.#backoffs.set(token, run);
    if (run.holdsLock) this.#lockHolders.add(token);
    for (const [oldToken, old] of this.#backoffs) {
      if (this.#backoffs.size <= queueLimits.cachedHandlers) return;
      // Another branch of the handler may have taken a lock since the run was parked.
      if (old.holdsLock) this.#lockHolders.add(oldToken);
      else this.take(oldToken)?.handOverAfterBackoff();
    }
  }

  take(token: number): Run | undefined {
    const run = this.#backoffs.get(token) ?? this.#others.get(token);
    this.#backoffs.delete(token);
    this.#lockHolders.delete(token);
    this.#others.delete(token);
    return run;
  }

  takeAll(): Run[] {
    const runs = this.list();
    this.#backoffs.clear();
    this.#lockHolders.clear();
    this.#others.clear();
    return runs;
  }
}
