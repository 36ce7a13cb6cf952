import { invariant } from "@mosaik/primitives/internal";
import { itemCost } from "@mosaik/transport/internal";
import type { ReturnedParcel } from "../../wire.ts";
import type { Linked } from "../linked-list.ts";
import type { Assignment, Settlements } from "./assignments.ts";

/**
 * Which items the next item of a parcel may share a batch with.
 *
 * - A `fresh` item shares it with other fresh items.
 * - A `suspect` item was in a batch that has just failed, and is tried alone.
 * - A `failed` item has failed alone. It may be bad, so it must not spoil a batch of fresh items.
 *   It does share a batch with other failed items, because after an outage that may be all of them.
 */
export type ParcelState = "fresh" | "suspect" | "failed";

/** Items with the same key, which a member finishes in order or gives back. */
export class Parcel implements Linked<Parcel> {
  readonly settlements: Settlements;
  readonly arrivedAtMs: number;
  /** These three links belong to the `ParcelQueue` in which the parcel waits. */
  before: Parcel | undefined;
  after: Parcel | undefined;
  nextAlike: Parcel | undefined;
  readonly #assignment: Assignment;
  /** The parcel has the assignment's items from `#at` up to but not including `#end`. */
  #at: number;
  readonly #end: number;
  /** The items before this index are suspect. */
  #suspectEnd = 0;
  #failures: number;

  constructor(init: {
    readonly settlements: Settlements;
    readonly assignment: Assignment;
    readonly arrivedAtMs: number;
    readonly at: number;
    readonly end: number;
    readonly failures: number;
  }) {
    this.settlements = init.settlements;
    this.arrivedAtMs = init.arrivedAtMs;
    this.#assignment = init.assignment;
    this.#at = init.at;
    this.#end = init.end;
    this.#failures = init.failures;
  }

  /** The number of items that are left. */
  get length(): number {
    return this.#end - this.#at;
  }

  /** How often handlers have thrown on the next item alone. */
  get failures(): number {
    return this.#failures;
  }

  get state(): ParcelState {
    if (this.#at < this.#suspectEnd) return "suspect";
    return this.#failures > 0 ? "failed" : "fresh";
  }

  /** Returns the sequence of one of the items that are left. */
  sequenceAt(index: number): number {
    const sequence = this.#assignment.sequences[this.#at + index];
    invariant(sequence !== undefined, "a parcel lies within its assignment");
    return sequence;
  }

  /** Returns one of the items that are left, as it has arrived. */
  bytesAt(index: number): Uint8Array {
    const bytes = this.#assignment.items[this.#at + index];
    invariant(bytes !== undefined, "a parcel lies within its assignment");
    return bytes;
  }

  /** Acknowledges the next `count` items. */
  finish(count: number): void {
    const id = this.#assignment.firstId + this.#at;
    this.#failures = 0;
    this.settlements.finish(id, count, this.#remove(count));
  }

  /** Records that the next `count` items were in a batch that has failed. */
  suspect(count: number): void {
    this.#suspectEnd = this.#at + count;
  }

  /** Gives back all items that are left. */
  giveBack(reason: ReturnedParcel["reason"]): void {
    const id = this.#assignment.firstId + this.#at;
    this.settlements.giveBack({ id, reason }, this.#remove(this.length));
  }

  /** Removes the next `count` items, and returns their flow-control cost. */
  #remove(count: number): number {
    let cost = 0;
    for (let index = 0; index < count; index++) cost += itemCost(this.bytesAt(index).byteLength);
    this.#at += count;
    return cost;
  }
}
