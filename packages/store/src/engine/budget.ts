import { MosaikError } from "@mosaik/primitives";
import { budgets, costs, largeValueBytes } from "../config.ts";
import { type Entry, type Key, LazyEntry, leadingNumber, valueLength } from "./table.ts";

/**
 * Counts work in the units of {@link costs}, and stops a request that needs too much. It counts records and bytes, never
 * time or cache misses, so a write costs the same on every data node and with every engine.
 */
export class Budget {
  /** All work so far. Only its growth during a command is the same on every data node. */
  spent = 0;
  /** Whether a charge may stop the present request. */
  isEnforced = false;
  #spentBefore = 0;

  /** Begins a read or a write. */
  begin(isEnforced: boolean): void {
    this.#spentBefore = this.spent;
    this.isEnforced = isEnforced;
  }

  /** Whether the present write should leave all work that can wait to a later write. */
  get isLow(): boolean {
    return this.spent - this.#spentBefore >= budgets.optionalWork;
  }

  /** Counts work that cannot be stopped halfway. */
  add(cost: number): void {
    this.spent += cost;
  }

  /** @throws `TOO_LARGE` if the request is now over its budget. */
  charge(cost: number): void {
    this.spent += cost;
    if (!this.isEnforced || this.spent - this.#spentBefore <= budgets.request) return;
    const message =
      "the request reads or writes more stored data than a data node handles in one step, so nothing has changed; " +
      "split it into smaller calls or transactions";
    throw new MosaikError("TOO_LARGE", message, { data: { budget: budgets.request } });
  }

  /** Charges for one step of a scan. */
  step(key: Key): void {
    this.charge(costs.step + Math.floor(key.length / largeValueBytes));
  }

  /** Returns an entry for an operation, which pays for a large value only if it reads that value. */
  metered(entry: Entry): Entry {
    const bytes = valueLength(entry);
    if (bytes <= largeValueBytes) return entry;
    return new LazyEntry(entry, bytes, leadingNumber(entry), () => {
      this.charge(costs.lookup + costOfBytes(bytes));
      return entry.value;
    });
  }
}

/** The cost of reading, writing or returning this many bytes. */
export function costOfBytes(bytes: number): number {
  return Math.floor(bytes / costs.bytesPerUnit);
}
