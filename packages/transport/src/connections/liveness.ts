import { busyMs } from "../config.ts";

/** Options of {@link Liveness}. Times are on the monotonic clock, in milliseconds. */
interface LivenessInit {
  readonly now: number;
  readonly pingIntervalMs: number;
  readonly maxSilenceMs: number;
  /** True at the end that has dialled. */
  readonly isDialler: boolean;
  /** Any time on the schedule of ticks, which repeats at the ping interval. */
  readonly scheduleAt: number;
}

/** A ping that has not been answered. */
interface PendingPing {
  readonly id: number;
  readonly sentAt: number;
  /** Since when the peer has owed a sign of life. */
  readonly owedSince: number;
}

/**
 * Tracks the liveness of a connection. It decides when to send a ping, when the peer has been
 * silent for unusually long, and when the peer counts as dead.
 *
 * Invariants:
 * 1. A peer counts as dead only after `maxSilenceMs` in which this process itself was running. A
 *    pause of our own, such as a stopped process or a long computation, shows as a late tick and
 *    restarts the timeout.
 * 2. At most one ping is outstanding.
 * 3. Nothing ends just because a peer is silent, since it may only be busy.
 * 4. The dialler pings at every tick, which shows both ends that the other is alive. The acceptor
 *    pings once at the start, and then only when the dialler's ping is missing.
 * 5. While the peer answers, ticks keep to a schedule that other connections share. Waking an idle
 *    process costs more than a ping does.
 * 6. A connection lives while both ends receive bytes, even if pings wait behind them.
 */
export class Liveness {
  readonly #init: LivenessInit;
  /** Timers are not exact, so a moment that is this near counts as reached. */
  readonly #slackMs: number;
  #heardAt: number;
  /** When the peer's last ping or pong arrived. */
  #exchangedAt: number;
  #pingedAt = Number.NEGATIVE_INFINITY;
  #signalledAt = Number.NEGATIVE_INFINITY;
  #dueAt: number;
  #isBusy = false;
  #outstanding: PendingPing | undefined;
  #nextId = 1;

  constructor(init: LivenessInit) {
    this.#init = init;
    this.#slackMs = init.pingIntervalMs / 20;
    this.#heardAt = init.now;
    this.#exchangedAt = init.now;
    this.#dueAt = init.now + init.pingIntervalMs;
  }

  /** The time of the next `tick`. */
  get dueAt(): number {
    return this.#dueAt;
  }

  /** Checks the peer; called when it is due. */
  tick(now: number): { readonly ping?: number; readonly dead?: true } {
    const { pingIntervalMs, maxSilenceMs, isDialler, scheduleAt } = this.#init;
    const lateMs = now - this.#dueAt;
    this.#isBusy = lateMs > busyMs;
    if (lateMs > pingIntervalMs) this.#heardAt = now;
    if (this.#outstanding !== undefined) {
      const { owedSince } = this.#outstanding;
      // The peer may be on the same busy machine, so after a late tick it gets a whole interval more.
      this.#dueAt = this.#nextTick(this.#isBusy ? now : owedSince, now);
      // The quiet time before a ping does not count, since the peer may have run until then.
      const deadAt = Math.max(this.#heardAt, owedSince) + maxSilenceMs;
      if (deadAt - now < 1) return { dead: true }; // timers count whole milliseconds
      this.#dueAt = Math.min(this.#dueAt, deadAt);
      return {};
    }
    this.#dueAt = this.#nextTick(scheduleAt, now);
    if (!isDialler && now <= this.#pingedAt + pingIntervalMs) return {};

    let owedSince = now;
    if (!isDialler && !this.#isBusy) {
      // The dialler has owed a sign of life since its own ping was due. Counting from this tick would
      // make the acceptor notice a crash later. Our ping still gets a tenth of an interval.
      const missedAt = Math.min(now, this.#exchangedAt + pingIntervalMs);
      owedSince = Math.max(missedAt, now - 0.9 * pingIntervalMs);
      this.#dueAt = Math.min(this.#dueAt, owedSince + pingIntervalMs);
    }
    this.#outstanding = { id: this.#nextId++, sentAt: now, owedSince };
    return { ping: this.#outstanding.id };
  }

  /** The first time after `now` that is a whole number of intervals away from `origin`. */
  #nextTick(origin: number, now: number): number {
    const { pingIntervalMs } = this.#init;
    const passed = Math.floor((now + this.#slackMs - origin) / pingIntervalMs);
    return origin + (passed + 1) * pingIntervalMs;
  }

  /** Handles a pong. Returns the round-trip time in milliseconds if it answers our ping. */
  pong(id: number, now: number): number | undefined {
    this.#heardAt = now;
    if (this.#outstanding?.id !== id) return undefined;
    const roundTripMs = now - this.#outstanding.sentAt;
    this.#outstanding = undefined;
    this.#exchangedAt = now;
    return roundTripMs;
  }

  /** Handles a ping from the peer. */
  pinged(now: number): void {
    this.#heardAt = now;
    this.#exchangedAt = now;
    this.#pingedAt = now;
  }

  /**
   * True if the peer's answer is overdue by a whole ping interval, and by more than answers usually
   * take (`answerMs`). It is false while this process is running late itself, because the whole
   * machine may be busy, including the peer.
   */
  isSilent(now: number, answerMs: number): boolean {
    if (this.#outstanding === undefined || this.#isBusy) return false;
    const sinceMs = Math.max(this.#heardAt, this.#outstanding.owedSince);
    return now + this.#slackMs >= sinceMs + Math.max(this.#init.pingIntervalMs, answerMs);
  }

  /** How long the peer has been silent while this process was running, in milliseconds. */
  silentMs(now: number): number {
    return now - this.#heardAt;
  }

  /** Records any other message of the control link. */
  heard(now: number): void {
    this.#heardAt = now;
  }

  /**
   * Records bytes of another link. Returns true if the peer needs a sign of life, because its ping or pong seems to
   * wait behind such bytes. It gets three in each interval, so that jitter leaves no interval without a sign.
   */
  received(now: number): boolean {
    const { pingIntervalMs } = this.#init;
    this.#heardAt = now;
    const isOverdue = now - this.#exchangedAt > pingIntervalMs + 2 * this.#slackMs;
    if (!isOverdue || now - this.#signalledAt < pingIntervalMs / 3) return false;
    this.#signalledAt = now;
    return true;
  }
}
