import { isMosaikError } from "@mosaik/primitives";
import type { Process, Simulation } from "@mosaik/simulator";
import Keyv from "keyv5";
import { KeyvStore } from "../../src/keyv/index.ts";

const timeoutMs = 1_000;
const limit = { bytes: 100_000 };
/** Most values fit. The others exceed the limit of the map, or the size of a value. */
const paddings = [0, 0, 0, 0, 0, 0, 110_000, 600_000].map((length) => "x".repeat(length));

/** A key that only one process writes, with rising editions. */
export interface CachedKey {
  readonly name: string;
  readonly writer: CacheServer;
  /** The oldest edition that the writer may still read: that of its last call, however that has ended. */
  oldestAtWriter: number;
  /** The oldest edition that the other processes may still read. */
  oldestElsewhere: number;
}

/** The cache of one web server. */
export class CacheServer {
  readonly keys: readonly CachedKey[];
  readonly #sim: Simulation;
  readonly #process: Process;
  readonly #keyv: Keyv<{ edition: number; padding: string }>;
  #edition = 0;

  constructor(sim: Simulation, process: Process) {
    const store = new KeyvStore(process.node, { name: "cache", limit, timeoutMs });
    this.#sim = sim;
    this.#process = process;
    // By default, Keyv 5.6 resolves a failed `set` or `delete` with `false`.
    this.#keyv = new Keyv({ store, throwOnErrors: true });
    this.keys = [1, 2, 3].map((number) => ({
      name: `${process.machine.name}.${process.life}.${number}`,
      writer: this,
      oldestAtWriter: 0,
      oldestElsewhere: 0,
    }));
  }

  /** Replaces or deletes some of its keys. */
  async write(): Promise<void> {
    const { dice } = this.#process;
    const keys = dice.sample(this.keys, dice.between(1, 2));
    const edition = ++this.#edition;
    const entries = keys.map(({ name }) => ({
      key: name,
      value: { edition, padding: dice.pick(paddings) },
    }));
    const startMs = this.#sim.now;
    let isSettled = true;
    try {
      if (dice.chance(0.15)) await this.#keyv.deleteMany(keys.map(({ name }) => name));
      else await this.#keyv.setMany(entries);
    } catch (error) {
      const isRefused = isMosaikError(error, "TOO_LARGE") || isMosaikError(error, "QUOTA_EXCEEDED");
      // A writer that cannot reach the data nodes, or is closing, cannot keep the others from reading the old value.
      isSettled = isRefused && this.#sim.now - startMs < timeoutMs && !this.#process.isClosing;
      this.#sim.count(isSettled ? "refusedWrites" : "failedWrites");
    }
    for (const key of keys) {
      key.oldestAtWriter = edition;
      if (isSettled) key.oldestElsewhere = edition;
    }
  }

  /** Reads a key, and reports an edition that should be gone. */
  async read(key: CachedKey): Promise<void> {
    const oldest = key.writer === this ? key.oldestAtWriter : key.oldestElsewhere;
    const value = await this.#keyv.get(key.name).catch(() => undefined);
    if (value === undefined) return;
    this.#sim.count("cacheHits");
    if (value.edition >= oldest) return;
    this.#sim.violation(
      `${this.#process.machine.name} has read edition ${value.edition} of ${key.name}, which edition ${oldest} was to replace`,
    );
  }
}
