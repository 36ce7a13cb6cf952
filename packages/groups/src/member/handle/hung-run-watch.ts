import type { Clock, Timer, Watch } from "@mosaik/primitives";
import type { LeaderRun } from "@mosaik/primitives/internal";
import { hungLeaderWaitsMs } from "../../config.ts";
import type { GroupStatus } from "../../groups.ts";
import type { LeaderWork } from "./leader-work.ts";

interface HungRunWatchInit {
  readonly clock: Clock;
  readonly status: Watch<GroupStatus>;
  readonly work: LeaderWork;
  readonly leader: LeaderRun;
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
    this.#watching = [init.status.subscribe(review), init.work.isPaused.subscribe(review)];
    review();
  }

  [Symbol.dispose](): void {
    this.#state = "closed";
    this.#timer?.cancel();
    for (const watching of this.#watching) watching[Symbol.dispose]();
  }

  #review(): void {
    const { clock, status, work } = this.#init;
    if (this.#state === "watching" && status.value.isLeader && !work.isPaused.value) {
      const waitMs = hungLeaderWaitsMs.first[this.#attempts] ?? hungLeaderWaitsMs.later;
      this.#timer ??= clock.after(waitMs, () => void this.#giveWay());
    } else {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }

  async #giveWay(): Promise<void> {
    const { work, leader, giveWay } = this.#init;
    this.#timer = undefined;
    // A function that waits for its own transfer ends with that transfer's timeout.
    if (work.awaitsTransfer(leader)) return this.#review();
    this.#state = "giving-way";
    this.#attempts++;
    await giveWay();
    if (this.#state === "giving-way") this.#state = "watching";
    this.#review();
  }
}
