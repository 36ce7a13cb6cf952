import type { Clock } from "@mosaik/primitives";

/** Counts lost items, in total and for the last hour. */
export class LossCount {
  readonly #clock: Clock;
  #total = 0;
  /** The items by minute of the monotonic clock, the oldest first. */
  readonly #byMinute = new Map<number, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get figures(): { readonly total: number; readonly lastHour: number } {
    const recent = [...this.#byMinute].filter(([minute]) => minute > this.#minute - 60);
    return { total: this.#total, lastHour: recent.reduce((sum, [, items]) => sum + items, 0) };
  }

  add(items: number): void {
    if (items === 0) return;
    const minute = this.#minute;
    this.#total += items;
    this.#byMinute.set(minute, (this.#byMinute.get(minute) ?? 0) + items);
    const [oldest = minute] = this.#byMinute.keys();
    if (oldest <= minute - 60) this.#byMinute.delete(oldest);
  }

  /** Removes the most recently added items, which have turned out not to be lost. */
  takeBack(items: number): void {
    this.#total -= Math.min(items, this.#total);
    let left = items;
    for (const [minute, counted] of [...this.#byMinute].reverse()) {
      const part = Math.min(left, counted);
      this.#byMinute.set(minute, counted - part);
      left -= part;
    }
  }

  get #minute(): number {
    return Math.floor(this.#clock.monotonic() / 60_000);
  }
}
