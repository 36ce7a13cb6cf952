import { busyMs } from "../config.ts";

/**
 * Tracks the liveness of a connection. It decides when to send a ping, when the peer has been
 * silent for unusually long, and when the peer counts as dead.
 *
 * Invariants:
 * 1. A peer counts as dead only after `silenceMaxMs` in which this process itself was running. A
 *    pause of our own, such as a stopped process or a long computation, shows as a late tick and
 *    restarts the timeout.
 * 2. At most one ping is outstanding.
 * 3. Nothing ends just because a peer is silent, since it may only be busy.
 * 4. The ends take turns, because one ping shows both of them that the other is alive. The end that
 *    has answered a ping sends the next ping.
 */
export class Liveness {
  readonly #pingIntervalMs: number;
  readonly #silenceMaxMs: number;
  readonly #turnMs: number;
  #heardAt: number;
  #dueAt: number;
  #isBusy = false;
  #outstanding: { readonly id: number; readonly at: number } | undefined;
  #nextId = 1;

  constructor(init: {
    readonly now: number;
    readonly pingIntervalMs: number;
    readonly silenceMaxMs: number;
    /** True at the end that has dialled. */
    readonly isDialler: boolean;
  }) {
    this.#heardAt = init.now;
    this.#dueAt = init.now + init.pingIntervalMs;
    this.#pingIntervalMs = init.pingIntervalMs;
    // The delay differs between the ends. Otherwise two ends that have pinged at the same moment
    // would keep doing so.
    this.#turnMs = init.pingIntervalMs * (init.isDialler ? 0.1 : 0.05);
    this.#silenceMaxMs = init.silenceMaxMs;
  }

  /** The time of the next `tick`. It moves when the peer is heard. */
  get dueAt(): number {
    return this.#dueAt;
  }

  /** Checks the peer; called when it is due. */
  tick(now: number): { readonly ping?: number; readonly dead?: true } {
    const lateMs = now - this.#dueAt;
    this.#isBusy = lateMs > busyMs;
    if (lateMs > this.#pingIntervalMs) this.#heardAt = now;
    this.#dueAt = now + this.#pingIntervalMs;
    if (now >= this.#heardAt + this.#silenceMaxMs) return { dead: true };
    if (this.#outstanding !== undefined) return {};
    this.#outstanding = { id: this.#nextId++, at: now };
    return { ping: this.#outstanding.id };
  }

  /** Handles a pong. Returns the round-trip time in milliseconds if it answers our ping. */
  pong(id: number, now: number): number | undefined {
    this.#heardAt = now;
    if (this.#outstanding?.id !== id) return undefined;
    const roundTripMs = now - this.#outstanding.at;
    this.#outstanding = undefined;
    this.#dueAt = now + this.#pingIntervalMs + this.#turnMs;
    return roundTripMs;
  }

  /** Handles a ping from the peer. It is then our turn to send the next ping. */
  pinged(now: number): void {
    this.#heardAt = now;
    this.#dueAt = now + this.#pingIntervalMs;
  }

  /**
   * True if the peer's answer is overdue by a whole ping interval, and by more than answers usually
   * take (`answerMs`). It is false while this process is running late itself, because the whole
   * machine may be busy, including the peer.
   */
  isSilent(now: number, answerMs: number): boolean {
    if (this.#outstanding === undefined || this.#isBusy) return false;
    const sinceMs = Math.max(this.#heardAt, this.#outstanding.at);
    // Compare with a sum, which rounds as `dueAt` does. The floating-point difference of two times
    // can be less than the interval that has passed.
    return now >= sinceMs + Math.max(this.#pingIntervalMs, answerMs);
  }

  /** How long the peer has been silent while this process was running, in milliseconds. */
  silentMs(now: number): number {
    return now - this.#heardAt;
  }

  /** Records any other message of the peer. */
  heard(now: number): void {
    this.#heardAt = now;
  }
}
