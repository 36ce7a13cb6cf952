import type { Clock, Timer } from "@mosaik/primitives";
import { prefetchStallMs } from "../config.ts";

/** What a {@link Prefetch} asks and tells its worker. */
export interface PrefetchHost {
  /** Whether the next assignment can be decided now, because there is a free slot or the worker is closing. */
  isReady(): boolean;
  /** No handler has returned for a while. The assignments that are waiting are decided without a slot after this call. */
  stalled(): void;
}

/**
 * The assignments that have come ahead of a free slot, in their order. With them, quick handlers need not wait for a
 * round trip through the log after each event.
 */
export class Prefetch {
  readonly #clock: Clock;
  readonly #host: PrefetchHost;
  /** Each starts its handler, or gives its job back if it cannot. */
  readonly #waiting: (() => void)[] = [];
  #timer: Timer | undefined;
  #hasMoved = false;

  constructor(clock: Clock, host: PrefetchHost) {
    this.#clock = clock;
    this.#host = host;
  }

  add(start: () => void): void {
    this.#waiting.push(start);
    this.advance();
  }

  /** Starts as many assignments as there are free slots. */
  advance(): void {
    while (this.#waiting.length > 0 && this.#host.isReady()) {
      this.#hasMoved = true;
      this.#waiting.shift()?.();
    }
    if (this.#waiting.length === 0 || this.#timer !== undefined) return;
    this.#hasMoved = false;
    this.#timer = this.#clock.after(prefetchStallMs, () => this.#review());
  }

  /** Decides all assignments now, so that those without a slot are given back. */
  flush(): void {
    for (const start of this.#waiting.splice(0)) start();
  }

  /** Forgets all assignments. */
  clear(): void {
    this.#waiting.length = 0;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Handlers that hang must not hold up the events behind them, which other workers could handle. */
  #review(): void {
    this.#timer = undefined;
    if (this.#hasMoved || this.#waiting.length === 0) return this.advance();
    this.#host.stalled();
    this.flush();
  }
}
