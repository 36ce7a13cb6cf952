import { layout } from "@mosaik/primitives/internal";
import { costs } from "../config.ts";
import type { Budget } from "./budget.ts";
import type { Engine } from "./engine.ts";
import { enginePrefixes, indexEntry } from "./indexes.ts";
import type { Footprint } from "./stored-collection.ts";
import type { Key } from "./table.ts";

/** What an entry or a collection costs, and the peer that pays for it. */
export interface Charge extends Footprint {
  readonly peer: string;
}

const footprintFields = { records: layout.uint(), recordBytes: layout.uint() };
const balanceLayout = layout.struct(footprintFields);
const chargeLayout = layout.struct({ peer: layout.text(), ...footprintFields });

/** The size of the value of a charge, which is mostly a peer id, in bytes. */
export const chargeValueBytes = 64;

/**
 * Knows how much each peer with a quota has stored. A record is charged to the last such peer that has stored it, until
 * it is removed. Other writers leave the charge alone, or a job would be free as soon as the data nodes had updated it.
 *
 * The charges are records of their own, so a key space without such peers pays nothing for them.
 */
export class Accounts {
  readonly #engine: Engine;
  readonly #totals: { charges: number };
  readonly #budget: Budget;

  constructor(engine: Engine, totals: { charges: number }, budget: Budget) {
    this.#engine = engine;
    this.#totals = totals;
    this.#budget = budget;
  }

  get isEmpty(): boolean {
    return this.#totals.charges === 0;
  }

  /** The sum of a peer's charges. */
  balanceOf(peer: string): Footprint {
    const entry = this.#engine.get(enginePrefixes.balances + peer);
    return entry ? layout.decode(balanceLayout, entry.value) : { records: 0, recordBytes: 0 };
  }

  /** The peer that a record is charged to, if any. */
  payerOf(engineKey: Key): string | undefined {
    const entry = this.isEmpty ? undefined : this.#engine.get(enginePrefixes.charges + engineKey);
    return entry && layout.decode(chargeLayout, entry.value).peer;
  }

  /** Replaces or removes the charge for a record, and returns by how much the number of charges has grown. */
  set(engineKey: Key, charge: Charge | undefined): number {
    if (charge === undefined && this.isEmpty) return 0;
    this.#budget.add(costs.change);
    const key = enginePrefixes.charges + engineKey;
    const former = charge
      ? this.#engine.set(key, indexEntry(layout.encode(chargeLayout, charge)))
      : this.#engine.delete(key);
    if (charge !== undefined) this.#book(charge, 1);
    if (former !== undefined) this.#book(layout.decode(chargeLayout, former.value), -1);
    return Number(charge !== undefined) - Number(former !== undefined);
  }

  #book(charge: Charge, sign: 1 | -1): void {
    this.#totals.charges += sign;
    this.#budget.add(costs.change);
    const balance = this.balanceOf(charge.peer);
    const records = balance.records + sign * charge.records;
    const recordBytes = balance.recordBytes + sign * charge.recordBytes;
    const key = enginePrefixes.balances + charge.peer;
    if (records === 0) this.#engine.delete(key);
    else this.#engine.set(key, indexEntry(layout.encode(balanceLayout, { records, recordBytes })));
  }
}
