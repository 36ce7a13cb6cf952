import type { Clock, Timer, Watch } from "@mosaik/primitives";
import { hungLeaderWaitsMs } from "../../config.ts";

interface HungRunWatchInit {
  readonly clock: Clock;
  readonly status: Watch<{ readonly isLeader: boolean }>;
  /** True during a planned hand-over. */
  readonly isPaused: Watch<boolean>;
  /** Whether the run is waiting for a transfer that it has asked for. */
  readonly awaitsTransfer: () => boolean;
  /** Hands over to the next voter. It never rejects. */
  readonly giveWay: () => Promise<void>;
}

/**
 * Watches a function that has been told to stop, until it ends. The runs of one call never overlap, so a member that
 * leads meanwhile does no work, and has to give way. The function may hang on all members, so the waits before its
 * attempts grow, as {@link hungLeaderWaitsMs} says.
 */
export class HungRunWatch implements Disposable {
  readonly #init: HungRunWatchInit;
  readonly #watching: Disposable[];
  #state: "watching" | "giving-way" | "closed" = "watching";
  #timer: Timer | undefined;
  #attempts = 0;

  constructor(init: HungRunWatchInit) {
    this.#init = init;
    const review = (): void => this.#review();
    this.#watching = [init.status.subscribe(review), init.isPaused.subscribe(review)];
    review();
  }

  [Symbol.dispose](): void {
    this.#state = "closed";
    this.#timer?.cancel();
    for (const watching of this.#watching) watching[Symbol.dispose]();
  }

  #review(): void {
    const { clock, status, isPaused } = this.#init;
    if (this.#state === "watching" && status.value.isLeader && !isPaused.value) {
      if (this.#timer !== undefined) return;
      const earlyMs = hungLeaderWaitsMs.first[this.#attempts];
      this.#timer = clock.after(earlyMs ?? hungLeaderWaitsMs.later, () => void this.#giveWay());
      // The test kit would take this timer for a heartbeat. The later waits go on for ever, so it has to skip those.
      if (earlyMs !== undefined) clock.preventSkips?.(earlyMs);
    } else {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }

  async #giveWay(): Promise<void> {
    const { awaitsTransfer, giveWay } = this.#init;
    this.#timer = undefined;
    // A function that waits for its own transfer ends with that transfer's timeout.
    if (awaitsTransfer()) return this.#review();
    this.#state = "giving-way";
    this.#attempts++;
    await giveWay();
    if (this.#state === "giving-way") this.#state = "watching";
    this.#review();
  }
}
