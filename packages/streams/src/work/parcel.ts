import { invariant } from "@mosaik/primitives/internal";
import { itemCost } from "@mosaik/transport/internal";
import { lossesBeforeOwnBatch, prefetchWaitMs } from "../config.ts";
import type { Assignment } from "../consumer/assignments.ts";
import type { Linked } from "../structures/linked-list.ts";
import type { ReturnedParcel } from "../wire.ts";
import type { FailedBatch } from "./failed-batch.ts";
import type { ProducerAccount } from "./producer-account.ts";

/**
 * The parcels whose next items may share a batch.
 *
 * - The items of a failed batch are tried again only with each other.
 * - An item that has failed alone may be bad, so it must not spoil a batch of fresh items. It does share a batch
 *   with its like, because after an outage that may be all items.
 * - An item that may crash its member stays among the items of its own producer, which is the only one that can
 *   set it apart from them. If it has also failed alone, its parcel is a cohort by itself.
 */
export type Cohort = "fresh" | "failed-alone" | FailedBatch<Parcel> | ProducerAccount | Parcel;

/** Items with the same key, which a member finishes in order or gives back. */
export class Parcel implements Linked<Parcel> {
  readonly account: ProducerAccount;
  readonly arrivedAtMs: number;
  /** These two links belong to the `ParcelQueue` in which the parcel waits. */
  before: Parcel | undefined;
  after: Parcel | undefined;
  readonly #assignment: Assignment;
  /** The parcel has the assignment's items from `#at` up to but not including `#end`. */
  #at: number;
  readonly #end: number;
  /** The items before this index were in `#failedBatch`. */
  #failedBatchEnd = 0;
  #failedBatch: FailedBatch<Parcel> | undefined;
  #failures: number;
  readonly #losses: number;
  #isBegun = false;
  #hasStayed = false;

  constructor(init: {
    readonly account: ProducerAccount;
    readonly assignment: Assignment;
    readonly arrivedAtMs: number;
    readonly at: number;
    readonly end: number;
    readonly failures: number;
    readonly losses: number;
  }) {
    this.account = init.account;
    this.arrivedAtMs = init.arrivedAtMs;
    this.#assignment = init.assignment;
    this.#at = init.at;
    this.#end = init.end;
    this.#failures = init.failures;
    this.#losses = init.losses;
  }

  /** The number of items that are left. */
  get length(): number {
    return this.#end - this.#at;
  }

  /** How often handlers have thrown on the next item alone. */
  get failures(): number {
    return this.#failures;
  }

  /** The batch that has failed with the next item in it, if there is one. */
  get failedBatch(): FailedBatch<Parcel> | undefined {
    return this.#at < this.#failedBatchEnd ? this.#failedBatch : undefined;
  }

  /** True if so many members were lost with it that it shares no batch with the items of other producers. */
  get staysApart(): boolean {
    return this.#losses >= lossesBeforeOwnBatch;
  }

  get cohort(): Cohort {
    if (this.#isBegun) return this.failedBatch ?? "fresh";
    if (this.staysApart) return this.#failures > 0 ? this : this.account;
    return this.#failures > 0 ? "failed-alone" : "fresh";
  }

  /** How many of the next items may be in one batch. The items behind those that have failed are fresh. */
  get alikeLength(): number {
    if (this.#failures > 0) return 1;
    return this.#at < this.#failedBatchEnd ? this.#failedBatchEnd - this.#at : this.length;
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

  /** Called when it may go on waiting. Its producer is told once, or it would take the handler for stuck. */
  stay(): void {
    if (!this.#hasStayed) this.account.keepWaiting(this.#assignment.firstId + this.#at);
    this.#hasStayed = true;
  }

  /** Called when it joins a batch. If it has waited long, its producer is told, or it would take the handler for stuck. */
  begin(now: number): void {
    if (!this.#isBegun && (this.#hasStayed || now - this.arrivedAtMs > prefetchWaitMs))
      this.account.begin(this.#assignment.firstId + this.#at);
    this.#isBegun = true;
  }

  /** Acknowledges the next `count` items. */
  finish(count: number): void {
    const id = this.#assignment.firstId + this.#at;
    this.#failures = 0;
    this.account.finish(id, count, this.#remove(count));
  }

  /** Records that the next `count` items were in a batch that has failed. */
  failWith(count: number, failedBatch: FailedBatch<Parcel>): void {
    this.#failedBatch = failedBatch;
    this.#failedBatchEnd = this.#at + count;
  }

  /** Gives back all items that are left. */
  giveBack(reason: ReturnedParcel["reason"]): void {
    const id = this.#assignment.firstId + this.#at;
    this.account.giveBack({ id, reason }, this.length, this.#remove(this.length));
  }

  /** Removes the next `count` items, and returns their flow-control cost. */
  #remove(count: number): number {
    let cost = 0;
    for (let index = 0; index < count; index++) cost += itemCost(this.bytesAt(index).byteLength);
    this.#at += count;
    return cost;
  }
}
