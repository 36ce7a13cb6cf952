import { type Entry, initial, keysOf, migrate, reduce, type Sale, type Version } from "./rules.ts";

/** Folds all events that the log has ever had, without a view, and changes its rules at given offsets. */
export class PlainFold {
  readonly #sales: readonly Sale[];
  readonly #changes: readonly number[];
  readonly #padding: string;
  readonly #entries = new Map<string, Entry>();
  #version: Version = 1;
  #nextOffset = 0;

  /** @param changes - The first offset of the second version, and that of the third. */
  constructor(sales: readonly Sale[], changes: readonly number[], paddingBytes: number) {
    this.#sales = sales;
    this.#changes = changes;
    this.#padding = "x".repeat(paddingBytes);
  }

  get nextOffset(): number {
    return this.#nextOffset;
  }

  /** Returns the entries after the events before an offset. */
  advanceTo(nextOffset: number): ReadonlyMap<string, Entry> {
    this.#migrateIfDue();
    for (const sale of this.#sales.slice(this.#nextOffset, nextOffset)) {
      for (const key of keysOf(sale)) {
        const entry = this.#entries.get(key) ?? initial(this.#padding);
        this.#entries.set(key, reduce(this.#version, entry, sale, this.#nextOffset));
      }
      this.#nextOffset++;
      this.#migrateIfDue();
    }
    return this.#entries;
  }

  #migrateIfDue(): void {
    while (this.#changes[this.#version - 1] === this.#nextOffset) {
      this.#version = this.#version === 1 ? 2 : 3;
      for (const [key, entry] of this.#entries)
        this.#entries.set(key, migrate(this.#version, entry));
    }
  }
}
