import type { ServiceContext } from "@mosaik/transport";
import { afterIdle } from "@mosaik/transport/internal";
import { closingWorkMs, closingWorkShare } from "../config.ts";

/** A subscription, as a closing producer sees it. */
export interface AwaitedSubscription {
  /** The time since items have moved towards its consumer, in milliseconds. */
  readonly stalledMs: number;
  /** The time since a handler or a loop body of its consumer was known to run, in milliseconds. */
  readonly idleMs: number;
  /** When its consumer last finished an item, in milliseconds of the monotonic clock. */
  readonly finishedAtMs: number;
}

/**
 * Decides how long a closing producer waits for its subscriptions. It waits while items move, and while a consumer
 * works. Work that finishes no item may hang, so it counts only for {@link closingWorkMs}.
 */
export class ClosingWait {
  readonly #context: ServiceContext;
  readonly #timeoutMs: number;
  readonly #subscriptions: () => readonly AwaitedSubscription[];
  /** When an item was last finished, or the wait began. It outlasts the subscription that has finished the item. */
  #finishedAtMs: number;
  /** When work ceases to count because the node is closing, in milliseconds of the monotonic clock. */
  #workDeadlineMs: number | undefined;

  /** @param timeoutMs - How long nothing may move or work. */
  constructor(
    context: ServiceContext,
    timeoutMs: number,
    subscriptions: () => readonly AwaitedSubscription[],
  ) {
    this.#context = context;
    this.#timeoutMs = timeoutMs;
    this.#subscriptions = subscriptions;
    this.#finishedAtMs = context.clock.monotonic();
  }

  /** The time since the last reason to wait, in milliseconds. It is infinite if there is no subscription. */
  get stalledMs(): number {
    let [stalledMs, idleMs] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
    for (const subscription of this.#subscriptions()) {
      stalledMs = Math.min(stalledMs, subscription.stalledMs);
      idleMs = Math.min(idleMs, subscription.idleMs);
      this.#finishedAtMs = Math.max(this.#finishedAtMs, subscription.finishedAtMs);
    }
    // Work counts as stalled during its last `timeoutMs`, so that the wait ends exactly when its time is up.
    return Math.min(stalledMs, Math.max(idleMs, this.#timeoutMs - this.#workLeftMs()));
  }

  /** Resolves when `isEmpty` does, when nothing has moved or worked for the timeout, or at the node's deadline. */
  async until(isEmpty: Promise<void>): Promise<void> {
    const { clock, lifecycle } = this.#context;
    // The test kit would take the repeated checks for idle time, and a skip does not move the monotonic clock.
    const noSkips = clock.preventSkips?.(closingWorkMs);
    const expired = Promise.withResolvers<void>();
    const timeout = { idleMs: this.#timeoutMs, watched: () => [this], limit: lifecycle };
    const timer = afterIdle(clock, timeout, expired.resolve);
    await Promise.race([isEmpty, expired.promise]);
    timer.cancel();
    noSkips?.[Symbol.dispose]();
  }

  #workLeftMs(): number {
    const { clock, lifecycle } = this.#context;
    const now = clock.monotonic();
    if (lifecycle.isClosing)
      this.#workDeadlineMs ??= now + lifecycle.limitMs(Number.POSITIVE_INFINITY) * closingWorkShare;
    const endMs = this.#finishedAtMs + closingWorkMs;
    return Math.min(endMs, this.#workDeadlineMs ?? endMs) - now;
  }
}
