import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process, Simulation } from "@mosaik/simulator";
import { defineMap, type SharedMap } from "mosaik";
import { z } from "zod";
import type { PlacementModel } from "./model.ts";

const entryBytes = 10_240;

/** Uses one space: it stores some data, holds a lock, and keeps counting. */
export class Application {
  /** While this is set, a restore may take writes back. */
  isBeingRestored = false;
  readonly #sim: Simulation;
  readonly #model: PlacementModel;
  readonly #process: Process;
  readonly #space: string;
  readonly #keys: readonly string[];
  #confirmed = 0;
  /** When the last write that was confirmed had begun. */
  #confirmedCallAt = 0;
  #attempts = 0;

  constructor(
    sim: Simulation,
    model: PlacementModel,
    process: Process,
    space: string,
    bytes: number,
  ) {
    this.#sim = sim;
    this.#model = model;
    this.#process = process;
    this.#space = space;
    this.#keys = Array.from({ length: bytes / entryBytes }, (_, at) => `${at}`);
  }

  async start(): Promise<void> {
    const { node } = this.#process;
    const space = this.#space;
    const texts = await this.#texts();
    for (const key of this.#keys) await texts.set(key, textOf(key));
    const counters = await node.open(defineMap(`counters-${space}`, { schema: z.number(), space }));
    await this.#lock();
    void this.#count(counters);
  }

  /** Reads everything back, and waits for one more write. */
  async verify(): Promise<void> {
    const texts = await this.#texts();
    for (const key of this.#keys) {
      if ((await texts.get(key)) !== textOf(key))
        this.#sim.violation(`${this.#space} has lost the entry ${key}`);
    }
    const since = this.#sim.now;
    await this.#sim.expect(`${this.#space} takes writes`, () => this.#confirmedCallAt > since);
  }

  /** Stores this many more bytes at a megabyte a second, and deletes them again. */
  async swell(bytes: number): Promise<void> {
    const space = this.#space;
    const bulk = await this.#process.node.open(
      defineMap(`bulk-${space}`, { schema: z.string(), space }),
    );
    const value = "x".repeat(10 * entryBytes);
    for (let stored = 0; stored < bytes; stored += value.length) {
      const calledAt = this.#sim.now;
      await bulk.set(`${stored}`, value).catch((error: unknown) => this.#failed(error, calledAt));
      // A space that fills faster than its share of the quota is raised may refuse a write.
      await sleep(this.#process.clock, 100);
    }
    await bulk.clear();
  }

  #texts() {
    const space = this.#space;
    return this.#process.node.open(defineMap(`texts-${space}`, { schema: z.string(), space }));
  }

  /** Takes the lock, and takes it again whenever it is lost. */
  async #lock(): Promise<void> {
    const { node, clock } = this.#process;
    const calledAt = this.#sim.now;
    const again = (error: unknown, since: number): void => {
      this.#failed(error, since);
      clock.after(1_000, () => void this.#lock());
    };
    try {
      const { signal } = await node.lock("door", { space: this.#space });
      signal.addEventListener("abort", () => again(signal.reason, this.#sim.now));
    } catch (error) {
      again(error, calledAt);
    }
  }

  async #count(counters: SharedMap<string, number>): Promise<void> {
    const { clock, dice } = this.#process;
    for (; ; await sleep(clock, dice.between(100, 1_500))) {
      const calledAt = this.#sim.now;
      this.#attempts++;
      const count = await counters
        .increment("n")
        .catch((error: unknown) => this.#failed(error, calledAt));
      if (count === undefined) continue;
      const isLost = count <= this.#confirmed && !this.isBeingRestored;
      if (isLost || count > this.#attempts) {
        const history = `${this.#attempts} attempts, of which the last had confirmed ${this.#confirmed}`;
        this.#sim.violation(`the counter in ${this.#space} is ${count} after ${history}`);
      }
      this.#confirmed = count;
      this.#confirmedCallAt = calledAt;
      this.#sim.count("writes");
    }
  }

  #failed(error: unknown, since: number): undefined {
    if (!isMosaikError(error)) throw error;
    this.#sim.count(error.code);
    // The data always fits, wherever it is placed.
    if (this.#model.isCalmSince(since) || error.code === "QUOTA_EXCEEDED")
      this.#sim.violation(`in ${this.#space}, no fault explains ${error.code}: ${error.message}`);
  }
}

function textOf(key: string): string {
  return key.padEnd(entryBytes, ".");
}
