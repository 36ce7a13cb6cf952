/** Time that an item may wait at a member without a doubt that the member needs it, milliseconds. */
const aheadMs = 50;

/** Largest number of items that may wait at a member; its window is a limit too. */
const waitingMax = 1 << 20;

/** Change of a member's speed that counts as an effect of the limit, and not of chance. */
const effect = 1.25;

/** Items that were sent at some point, until the member has settled them. */
interface Round {
  /** Totals of the items taken: at the start, and at which the round ends. */
  readonly start: number;
  readonly end: number;
  readonly since: number;
}

/**
 * Limit of the items that a member of a consumer group has beyond its concurrency: the smallest one at which the member is as
 * fast as it can be. So fast members are never idle, and a slow one does not keep items that another could
 * process.
 *
 * While items wait for less than {@link aheadMs}, the limit grows. Longer waits can have two causes. If the
 * application is slow, a higher limit does not make the member faster, and it is taken back. If the network or
 * the machine is busy, it does, and the limit grows on.
 */
export class MemberPace {
  #limit = 1;
  #round: Round | undefined;
  /** Totals of items taken and sent. */
  #taken = 0;
  #wasReached = false;
  /** An earlier round with another limit. */
  #before = { limit: 0, perMs: 0 };

  get limit(): number {
    return this.#limit;
  }

  /** Records that items were sent. `sent`: their total. */
  onSent(sent: number, now: number): void {
    this.#round ??= { start: this.#taken, end: sent, since: now };
    if (sent - this.#taken >= this.#limit) this.#wasReached = true;
  }

  /** Records that the member finished items or gave them back. `taken`: their total. */
  onTaken(taken: number, now: number): void {
    this.#taken = taken;
    if (this.#round === undefined || taken < this.#round.end) return;
    const tookMs = now - this.#round.since;
    const perMs = (taken - this.#round.start) / Math.max(1, tookMs);
    if (this.#wasReached) this.#setLimit(tookMs <= aheadMs || this.#helps(perMs), perMs);
    this.#round = undefined;
    this.#wasReached = false;
  }

  /** True if the higher one of the last two limits makes the member faster. */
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
