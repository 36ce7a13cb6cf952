import type { Clock } from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";

/** A call that waits for its result. */
interface AwaitedCall<Call, Result> {
  readonly call: Call;
  /** Removes the call and resolves its promise. */
  resolve(result: Result): void;
  /** Removes the call and rejects its promise. */
  reject(error: unknown): void;
}

/** The time limit of a call. Unlike a `Deadline`, it needs no `AbortController`, which costs more than the call. */
export interface CallTimeout {
  readonly clock: Clock;
  readonly ms: number;
  /** Creates the error with which the call rejects. */
  error(): Error;
}

/** Calls that wait for their results, in the order in which they were made. Each can be aborted. */
export class PendingCalls<Call, Result = void> {
  readonly #calls = new Set<AwaitedCall<Call, Result>>();
  #weight = 0;

  /** The total weight of the calls. */
  get weight(): number {
    return this.#weight;
  }

  get size(): number {
    return this.#calls.size;
  }

  /** The calls from the oldest to the newest. They may be resolved while iterating. */
  [Symbol.iterator](): IterableIterator<AwaitedCall<Call, Result>> {
    return this.#calls.values();
  }

  /** Adds a call. The promise rejects with the reason of `signal` if it aborts first. `weight` is its size in any unit. */
  add(
    call: Call,
    signal: AbortSignal | undefined,
    weight = 0,
    timeout?: CallTimeout,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const aborting = signal && onAbort(signal, (reason) => pending.reject(reason));
      const timer = timeout?.clock.after(timeout.ms, () => pending.reject(timeout.error()));
      const remove = (): void => {
        if (this.#calls.delete(pending)) this.#weight -= weight;
        aborting?.[Symbol.dispose]();
        timer?.cancel();
      };
      const pending: AwaitedCall<Call, Result> = {
        call,
        resolve: (result) => {
          remove();
          resolve(result);
        },
        reject: (error) => {
          remove();
          reject(error);
        },
      };
      this.#calls.add(pending);
      this.#weight += weight;
    });
  }
}
