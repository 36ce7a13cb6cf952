import type { Simulation } from "@mosaik/simulator";

/**
 * A register with one writer, whose values only grow. Its history is linearizable if each read returns a value that has
 * been written, and none below a value that a write or a read had returned before this read began.
 */
export class GrowingRegister {
  readonly #sim: Simulation;
  #written = 0;
  #returned = 0;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  async write(set: (value: number) => Promise<unknown>): Promise<void> {
    const value = ++this.#written;
    await set(value);
    this.#returned = Math.max(this.#returned, value);
  }

  async read(who: string, get: () => Promise<number>): Promise<void> {
    const [calledAt, floor] = [this.#sim.now, this.#returned];
    const value = await get();
    const what = `${who} began at ${calledAt.toFixed(1)} and has read ${value}`;
    if (value < floor) this.#sim.violation(`a stale read: ${what}, although ${floor} was known`);
    if (value > this.#written) this.#sim.violation(`${what}, which nobody has written`);
    this.#returned = Math.max(this.#returned, value);
  }
}
