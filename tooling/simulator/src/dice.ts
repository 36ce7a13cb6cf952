import type { Random } from "@mosaik/primitives";
import { randomInteger, sample } from "@mosaik/primitives/internal";

/** A seeded source of randomness, with the draws that plans, workloads and faults need. */
export class Dice implements Random {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  next(): number {
    return this.#random.next();
  }

  bytes(length: number): Uint8Array {
    return this.#random.bytes(length);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  /** An integer from `min` to `max`, both included. */
  between(min: number, max: number): number {
    return randomInteger(this, min, max);
  }

  /** @throws `RangeError` if there are no items. */
  pick<const Item>(items: readonly Item[]): Item {
    if (items.length === 0) throw new RangeError("there is nothing to pick from");
    return items[this.between(0, items.length - 1)] as Item; // the index is in range
  }

  /** Up to `count` different items, in a random order. */
  sample<const Item>(items: readonly Item[], count: number): Item[] {
    return sample(this, items, count);
  }

  /** Keeps each item with a probability. */
  some<const Item>(items: readonly Item[], probability: number): Item[] {
    return items.filter(() => this.chance(probability));
  }
}
