import type { Clock, Timer } from "@mosaik/primitives";
import { microtasks } from "@mosaik/primitives/internal";
import { keyBatchMs } from "../config.ts";

/** What {@link KeyBatches} asks and tells its worker. */
export interface KeyBatchHost {
  /** Whether the worker has an assignment whose end it has not reported. */
  holds(token: number): boolean;
  giveBack(token: number): void;
}

/**
 * The events that follow another event of their key in one batch. The tokens of a batch are consecutive. An event starts
 * only if the event before it has completed here, and is given back otherwise, which the data nodes rely on.
 */
export class KeyBatches {
  readonly #clock: Clock;
  readonly #host: KeyBatchHost;
  /** Starts each waiting event, by its token. */
  readonly #waiting = new Map<number, () => void>();
  /** The highest token that has completed. A batch may arrive in parts, each after the end of the part before it. */
  #completedToken = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, host: KeyBatchHost) {
    this.#clock = clock;
    this.#host = host;
  }

  /** Takes an event that is not the first of its batch. */
  add(token: number, start: () => void): void {
    if (this.#completedToken === token - 1) return start();
    if (!this.#host.holds(token - 1)) return this.#host.giveBack(token);
    this.#waiting.set(token, start);
    this.#timer ??= this.#limitTime(token);
  }

  /** Call it when the report that ends a run has been queued. */
  ended(token: number, hasCompleted: boolean): void {
    if (hasCompleted) this.#completedToken = Math.max(this.#completedToken, token);
    if (this.#waiting.size === 0) return;
    const startNext = this.#waiting.get(token + 1);
    this.#waiting.delete(token);
    this.#waiting.delete(token + 1);
    if (this.#waiting.size === 0) this.clear();
    if (startNext === undefined) return;
    // The run that has ended has yet to free its slot.
    if (hasCompleted) microtasks.soon(startNext);
    else this.#host.giveBack(token + 1);
  }

  /** Forgets all events. */
  clear(): void {
    this.#waiting.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Gives back the events up to a token if they are still waiting after a while, because they keep other keys from their slots. */
  #limitTime(lastToken: number): Timer {
    return this.#clock.after(keyBatchMs, () => {
      const tokens = [...this.#waiting.keys()];
      for (const token of tokens) {
        if (token > lastToken) break;
        this.#waiting.delete(token);
        this.#host.giveBack(token);
      }
      this.#timer = this.#waiting.size === 0 ? undefined : this.#limitTime(Math.max(...tokens));
    });
  }
}
