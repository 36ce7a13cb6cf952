import type { Clock, Timer } from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";
import { dialStaggerMs } from "./config.ts";
import { unreachable } from "./failed-dials.ts";

/** Options of {@link raceDials}. */
export interface DialRace<Won> {
  readonly addresses: readonly string[];
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** Dials one address, until the signal aborts. */
  readonly attempt: (address: string, signal: AbortSignal) => Promise<Won>;
  /**
   * Called with connections that were established after another dial had won, or after the abort.
   */
  readonly discard?: (late: Won) => void;
}

/**
 * Dials addresses in order, starting the next dial when a dial has failed or `dialStaggerMs` has
 * passed (RFC 8305). The first connection wins, and the other dials are aborted.
 *
 * @throws the last error if all dials fail, or the reason of the signal if it aborts.
 */
export function raceDials<Won>(plan: DialRace<Won>): Promise<Won> {
  return new Promise((resolve, reject) => new Dialling(plan, resolve, reject).start());
}

class Dialling<Won> {
  readonly #plan: DialRace<Won>;
  readonly #resolve: (won: Won) => void;
  readonly #reject: (error: unknown) => void;
  readonly #running = new Set<AbortController>();
  #failure: unknown;
  #listening: Disposable | undefined;
  #next = 0;
  #stagger: Timer | undefined;
  #over = false;

  constructor(plan: DialRace<Won>, resolve: (won: Won) => void, reject: (e: unknown) => void) {
    this.#plan = plan;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  start(): void {
    const { signal } = this.#plan;
    if (signal.aborted) return this.#finish(() => this.#reject(signal.reason));
    this.#listening = onAbort(signal, (reason) => this.#finish(() => this.#reject(reason)));
    this.#tryNext();
  }

  #tryNext(): void {
    this.#stagger?.cancel();
    const address = this.#plan.addresses[this.#next];
    if (address === undefined) {
      if (this.#running.size === 0)
        this.#finish(() => this.#reject(this.#failure ?? unreachable([])));
      return;
    }
    this.#next += 1;
    this.#stagger = this.#plan.clock.after(dialStaggerMs, () => this.#tryNext());
    void this.#try(address);
  }

  async #try(address: string): Promise<void> {
    const given = new AbortController();
    this.#running.add(given);
    try {
      const won = await this.#plan.attempt(address, given.signal);
      this.#running.delete(given); // a signal that aborts later would close the connection
      if (this.#over) this.#plan.discard?.(won);
      else this.#finish(() => this.#resolve(won));
    } catch (error) {
      this.#failure = error;
      this.#running.delete(given);
    }
    if (!this.#over) this.#tryNext();
  }

  #finish(settle: () => void): void {
    if (this.#over) return;
    this.#over = true;
    this.#stagger?.cancel();
    this.#listening?.[Symbol.dispose]();
    for (const given of this.#running) given.abort();
    settle();
  }
}
