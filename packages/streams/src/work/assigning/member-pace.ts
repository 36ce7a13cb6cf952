/** For how many milliseconds of work a member holds items, beyond those that cover its round trips. */
export const aheadMs = 50;

/** Largest number of batches that may wait at a member; its window is a limit too. */
const waitingMax = 1 << 20;

/** A round, which lasts until the member has settled the items that had been sent at its start. */
interface PacingRound {
  /** The total of taken items at the start of the round, and the total at which it ends. */
  readonly start: number;
  readonly end: number;
  readonly since: number;
}

/**
 * The prefetch limit of a group member: how many items it holds beyond its concurrency. That is what
 * it finishes in two round trips and {@link aheadMs}. One round trip would only sustain its current pace,
 * and the second lets the limit grow while the member waits for items. A slow member finishes little in
 * that time, so it does not hoard items that others could process.
 */
export class MemberPace {
  readonly #batchSize: number;
  /** The limit in batches. A part of a batch would occupy a handler for as long as a full one. */
  #limit = 1;
  #round: PacingRound | undefined;
  /** Totals of items taken and sent. */
  #taken = 0;
  #wasReached = false;
  /** The longest round trip in this round. */
  #rttMs = 0;

  constructor(batchSize: number) {
    this.#batchSize = batchSize;
  }

  /** The limit in items. */
  get limit(): number {
    return this.#limit * this.#batchSize;
  }

  /** Records that items were sent. `sent` is the total so far. */
  onSent(sent: number, now: number): void {
    this.#round ??= { start: this.#taken, end: sent, since: now };
    if (sent - this.#taken >= this.limit) this.#wasReached = true;
  }

  /**
   * Records that the member finished items or gave them back. `taken` is the total so far. `rttMs` must
   * not grow with the member's own load, or its backlog would justify itself.
   */
  onTaken(taken: number, now: number, rttMs: number): void {
    this.#taken = taken;
    this.#rttMs = Math.max(this.#rttMs, rttMs);
    if (this.#round === undefined || taken < this.#round.end) return;
    const perMs = (taken - this.#round.start) / Math.max(1, now - this.#round.since);
    if (this.#wasReached) this.#approach(perMs * (2 * this.#rttMs + aheadMs));
    this.#round = undefined;
    this.#rttMs = 0;
    this.#wasReached = false;
  }

  /** At most doubles or halves the limit, because a round may have had unusually quick items, or a pause. */
  #approach(items: number): void {
    const batches = Math.ceil(Math.max(items / this.#batchSize, this.#limit / 2));
    this.#limit = Math.min(waitingMax, 2 * this.#limit, batches);
  }
}
