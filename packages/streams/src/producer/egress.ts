import type { Clock, Timer } from "@mosaik/primitives";
import { TokenBucket } from "@mosaik/primitives/internal";
import { egressBurstMs, egressChunkBytes } from "../config.ts";

/**
 * Creates a bucket whose tokens are bytes. A single item may exceed it, and the debt is paid before the next item is
 * sent. So the average is exact, whatever the size of the items.
 */
function byteBudget(perSecond: number, nowMs: number): TokenBucket {
  return new TokenBucket({ perSecond, burst: (perSecond / 1_000) * egressBurstMs, nowMs });
}

/** Waits until an empty budget is half full again, so that few timers send many bytes each. */
function afterRefill(clock: Clock, budget: TokenBucket, run: () => void): Timer {
  const waitMs = budget.waitMs(clock.monotonic(), budget.burst / 2);
  clock.preventSkips?.(waitMs); // the test kit would take this timer for a heartbeat
  return clock.after(waitMs, run);
}

/**
 * Limits the bytes per second that a producer sends to all of its consumers. Consumers with waiting
 * items get equal shares, because the consumer that has received the least goes next (start-time
 * fair queueing, Goyal et al., 1996).
 */
export class SharedEgress {
  readonly #clock: Clock;
  readonly #budget: TokenBucket;
  /**
   * The bytes sent to each consumer. A consumer that has caught up starts again level with the
   * others.
   */
  readonly #received = new Map<Pace, number>();
  readonly #waiting = new Set<Pace>();
  #latest = 0;
  #next: Pace | undefined;
  #isScheduled = false;
  readonly #bytesPerSecond: number;
  #spare: SharedEgress | undefined;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#budget = byteBudget(bytesPerSecond, clock.monotonic());
  }

  /**
   * The bandwidth that these consumers leave unused. Their bytes count against it, but its bytes do
   * not count against them. So the total keeps its average, and not even a large item delays them.
   */
  get spare(): SharedEgress {
    this.#spare ??= new SharedEgress(this.#clock, this.#bytesPerSecond);
    return this.#spare;
  }

  /**
   * Returns how many bytes a sender may send now. If that is 0, its `onReady` is called once it may
   * send again.
   */
  allowance(sender: Pace): number {
    if (this.#next === sender) {
      this.#next = undefined;
      return Math.min(egressChunkBytes, this.#budget.available(this.#clock.monotonic()));
    }
    if (!this.#waiting.has(sender)) {
      this.#waiting.add(sender);
      this.#received.set(sender, Math.max(this.#latest, this.#received.get(sender) ?? 0));
    }
    if (!this.#isScheduled) this.#clock.soon(() => this.#serve());
    this.#isScheduled = true;
    return 0;
  }

  spend(sender: Pace, bytes: number): void {
    const now = this.#clock.monotonic();
    this.#budget.spend(now, bytes);
    if (this.#spare !== undefined) this.#spare.#budget.spend(now, bytes);
    this.#received.set(sender, bytes + (this.#received.get(sender) ?? 0));
  }

  leave(sender: Pace): void {
    this.#waiting.delete(sender);
    this.#received.delete(sender);
  }

  #serve(): void {
    while (this.#waiting.size > 0) {
      const now = this.#clock.monotonic();
      if (this.#budget.available(now) <= 0) {
        afterRefill(this.#clock, this.#budget, () => this.#serve());
        return;
      }
      const sender = this.#leastServed();
      this.#waiting.delete(sender);
      this.#latest = this.#received.get(sender) ?? 0;
      this.#next = sender;
      sender.onReady();
      this.#next = undefined;
    }
    this.#isScheduled = false;
  }

  #leastServed(): Pace {
    let least: Pace | undefined;
    let leastBytes = Number.POSITIVE_INFINITY;
    for (const sender of this.#waiting) {
      const bytes = this.#received.get(sender) ?? 0;
      if (bytes < leastBytes) [least, leastBytes] = [sender, bytes];
    }
    return least as Pace; // only called while one waits
  }
}

/** Limits of what a producer sends to one consumer. */
export interface PaceLimits {
  /** Shortest time between two items. */
  readonly everyMs?: number | undefined;
  readonly bytesPerSecond?: number | undefined;
  /** The limit for all consumers of the producer. */
  readonly shared?: SharedEgress | undefined;
}

/** Creates the pace for one consumer. `undefined` if it has no limit. */
export function createPace(
  clock: Clock,
  limits: PaceLimits,
  onReady: () => void,
): Pace | undefined {
  const isLimited = Object.values(limits).some((limit) => limit !== undefined);
  return isLimited ? new Pace(clock, limits, onReady) : undefined;
}

/** The pace at which a producer sends to one consumer. */
export class Pace {
  /** Called when bytes may be sent after {@link allowance} was 0. */
  readonly onReady: () => void;
  readonly #clock: Clock;
  readonly #limits: PaceLimits;
  readonly #budget: TokenBucket | undefined;
  #nextAtMs = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, limits: PaceLimits, onReady: () => void) {
    const { bytesPerSecond } = limits;
    this.onReady = onReady;
    this.#clock = clock;
    this.#limits = limits;
    this.#budget = bytesPerSecond ? byteBudget(bytesPerSecond, clock.monotonic()) : undefined;
  }

  /**
   * Returns how many bytes may be sent now. If that is 0, `onReady` is called once sending is
   * possible again.
   */
  allowance(): number {
    if (this.#timer !== undefined) return 0;
    const now = this.#clock.monotonic();
    const own = this.#budget?.available(now) ?? Number.POSITIVE_INFINITY;
    const isEarly = now < this.#nextAtMs;
    if (!isEarly && own > 0) return Math.min(own, this.#limits.shared?.allowance(this) ?? own);
    const wake = (): void => {
      this.#timer = undefined;
      this.onReady();
    };
    this.#timer =
      isEarly || !this.#budget
        ? this.#clock.after(this.#nextAtMs - now, wake)
        : afterRefill(this.#clock, this.#budget, wake);
    return 0;
  }

  /** Ends the current interval of `everyMs`. The limits of the bandwidth still apply. */
  endInterval(): void {
    if (this.#clock.monotonic() >= this.#nextAtMs) return;
    this.#nextAtMs = 0;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Counts bytes that were sent. */
  spend(bytes: number): void {
    this.#budget?.spend(this.#clock.monotonic(), bytes);
    this.#limits.shared?.spend(this, bytes);
    const { everyMs } = this.#limits;
    if (everyMs !== undefined) this.#nextAtMs = this.#clock.monotonic() + everyMs;
  }

  close(): void {
    this.#timer?.cancel();
    this.#limits.shared?.leave(this);
  }
}
