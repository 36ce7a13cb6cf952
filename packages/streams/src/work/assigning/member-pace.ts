/**
 * If items wait at a member for less than this many milliseconds, the member clearly needs them.
 */
const aheadMs = 50;

/** Largest number of batches that may wait at a member; its window is a limit too. */
const waitingMax = 1 << 20;

/**
 * The factor by which a member's speed must change to count as an effect of the limit and not as
 * noise.
 */
const effect = 1.25;

/** A round, which lasts until the member has settled the items that had been sent at its start. */
interface PacingRound {
  /** The total of taken items at the start of the round, and the total at which it ends. */
  readonly start: number;
  readonly end: number;
  readonly since: number;
}

/**
 * The prefetch limit of a group member: how many items it holds beyond its concurrency. The aim is
 * the smallest limit at which the member runs at full speed, so that a fast member is never idle
 * and a slow member does not hoard items that others could process.
 *
 * The limit grows while items wait for less than {@link aheadMs}. Longer waits can have two causes.
 * If the application is slow, a higher limit does not make the member faster, so the increase is
 * undone. If the network or the machine is busy, a higher limit does help, so the limit keeps
 * growing.
 */
export class MemberPace {
  readonly #batchSize: number;
  /** The limit in batches. A part of a batch would occupy a handler for as long as a full one. */
  #limit = 1;
  #round: PacingRound | undefined;
  /** Totals of items taken and sent. */
  #taken = 0;
  #wasReached = false;
  /** An earlier round with another limit. */
  #before = { limit: 0, perMs: 0 };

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

  /** Records that the member finished items or gave them back. `taken` is the total so far. */
  onTaken(taken: number, now: number): void {
    this.#taken = taken;
    if (this.#round === undefined || taken < this.#round.end) return;
    const tookMs = now - this.#round.since;
    const perMs = (taken - this.#round.start) / Math.max(1, tookMs);
    if (this.#wasReached) this.#setLimit(tookMs <= aheadMs || this.#helps(perMs), perMs);
    this.#round = undefined;
    this.#wasReached = false;
  }

  /** True if the higher of the last two limits made the member faster. */
  #helps(perMs: number): boolean {
    const { limit, perMs: before } = this.#before;
    return this.#limit > limit ? perMs > before * effect : perMs * effect < before;
  }

  #setLimit(isHigher: boolean, perMs: number): void {
    const limit = isHigher ? this.#limit * 2 : this.#limit >> 1;
    this.#before = { limit: this.#limit, perMs };
    this.#limit = Math.min(waitingMax, Math.max(1, limit));
  }
}
