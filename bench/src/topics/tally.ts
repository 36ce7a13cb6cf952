import { nowUs } from "../processes/clock.ts";

/** Counts the arrivals of one run, and tells when all have come or when one was wrong. */
export class Tally {
  readonly #done = Promise.withResolvers<number>();
  #count = 0;
  #expected = Number.POSITIVE_INFINITY;

  constructor() {
    this.#done.promise.catch(() => undefined); // `complete` reports a failure
  }

  get count(): number {
    return this.#count;
  }

  add(): void {
    if (++this.#count === this.#expected) this.#done.resolve(nowUs());
  }

  fail(error: Error): void {
    this.#done.reject(error);
  }

  /**
   * Resolves with the time at which that many have arrived. If they are all there already, that is the present time:
   * reading the clock for each message would cost a noticeable part of what is measured.
   */
  complete(expected: number): Promise<number> {
    this.#expected = expected;
    if (this.#count > expected) this.fail(new Error(`${this.#count} of ${expected} messages came`));
    if (this.#count === expected) this.#done.resolve(nowUs());
    return this.#done.promise;
  }
}
