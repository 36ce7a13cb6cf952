import { commitArrivalsMax } from "../../config.ts";

/** Remembers when commit positions arrived, to tell the age of a state that lags behind them. Times are monotonic milliseconds. */
export class Staleness {
  /** The commit positions that are not applied yet, in ascending order. */
  #arrivals: { readonly position: number; readonly atMs: number }[] = [];
  #currentAtMs = Number.NEGATIVE_INFINITY;

  /** Notes that the group had committed up to `position` at `atMs`. */
  received(position: number, atMs: number, applied: number): void {
    this.#advance(applied);
    if (position <= applied) this.#currentAtMs = Math.max(this.#currentAtMs, atMs);
    else if (position > (this.#arrivals.at(-1)?.position ?? 0)) {
      if (this.#arrivals.length >= commitArrivalsMax)
        this.#arrivals = this.#arrivals.filter((_, at) => at % 2 === 0);
      this.#arrivals.push({ position, atMs });
    }
  }

  /** The time since the latest commit position up to `applied` arrived, or `Infinity` if none has. */
  ageMs(applied: number, nowMs: number): number {
    this.#advance(applied);
    return nowMs - this.#currentAtMs;
  }

  #advance(applied: number): void {
    while (this.#arrivals[0] !== undefined && this.#arrivals[0].position <= applied) {
      this.#currentAtMs = Math.max(this.#currentAtMs, this.#arrivals[0].atMs);
      this.#arrivals.shift();
    }
  }
}
