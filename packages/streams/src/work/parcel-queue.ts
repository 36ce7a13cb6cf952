import { LinkedList } from "../structures/linked-list.ts";
import { FailedBatch } from "./failed-batch.ts";
import type { Cohort, Parcel } from "./parcel.ts";

/**
 * The parcels that wait for a handler. It finds those of the same {@link Cohort} in constant time each.
 *
 * 1. The items of failed batches go first.
 * 2. Parcels that have been begun go next.
 * 3. The others go in the order of their arrival.
 *
 * Only the third kind counts as waiting. If the items of a batch that fails slowly were given back for
 * having waited, they would form the same batch again.
 */
export class ParcelQueue {
  readonly #failedBatches = new Set<FailedBatch<Parcel>>();
  readonly #begun = new LinkedList<Parcel>();
  readonly #fresh = new LinkedList<Parcel>();
  readonly #failedAlone = new LinkedList<Parcel>();
  /** The parcels with which several members have been lost. */
  readonly #suspects = new LinkedList<Parcel>();
  readonly #waiting = [this.#fresh, this.#failedAlone, this.#suspects];

  /** The parcel with which the next batch begins. */
  get next(): Parcel | undefined {
    for (const { parcels } of this.#failedBatches) return parcels.first;
    return this.#begun.first ?? this.#oldestWaiting;
  }

  /** When the oldest parcel that has not been begun arrived, in milliseconds of the monotonic clock. */
  get waitingSinceMs(): number | undefined {
    return this.#oldestWaiting?.arrivedAtMs;
  }

  get #oldestWaiting(): Parcel | undefined {
    return older(older(this.#fresh.first, this.#failedAlone.first), this.#suspects.first);
  }

  /** Adds a parcel that has just arrived. */
  add(parcel: Parcel): void {
    const { cohort } = parcel;
    if (cohort === "fresh") this.#fresh.append(parcel);
    else if (cohort === "failed-alone") this.#failedAlone.append(parcel);
    else this.#suspects.append(parcel);
  }

  /** Adds a parcel that has been in a batch, and has items left. */
  putBack(parcel: Parcel): void {
    const { failedBatch } = parcel;
    if (failedBatch !== undefined) this.#failedBatches.add(failedBatch);
    (failedBatch?.parcels ?? this.#begun).append(parcel);
  }

  /** Removes and returns the next parcel of a cohort. */
  take(cohort: Cohort): Parcel | undefined {
    if (cohort === "fresh") return this.#begun.shift() ?? this.#fresh.shift();
    if (cohort === "failed-alone") return this.#failedAlone.shift();
    if (!(cohort instanceof FailedBatch))
      return this.#suspects.first?.cohort === cohort ? this.#suspects.shift() : undefined;
    const parcel = cohort.parcels.shift();
    if (cohort.parcels.first === undefined) this.#failedBatches.delete(cohort);
    return parcel;
  }

  /** Yields the parcels that have not been begun. */
  *waiting(): Iterable<Parcel> {
    for (const { first } of this.#waiting)
      for (let parcel = first; parcel !== undefined; parcel = parcel.after) yield parcel;
  }

  /** Removes and returns the parcels that have not been begun, and match. */
  removeWaiting(matches: (parcel: Parcel) => boolean): Parcel[] {
    return this.#waiting.flatMap((parcels) => parcels.removeWhere(matches));
  }

  /** Removes and returns the parcels that match. */
  removeWhere(matches: (parcel: Parcel) => boolean): Parcel[] {
    const retried = [...this.#failedBatches].map(({ parcels }) => parcels);
    const lists = [...retried, this.#begun, ...this.#waiting];
    const removed = lists.flatMap((parcels) => parcels.removeWhere(matches));
    for (const failedBatch of this.#failedBatches)
      if (failedBatch.parcels.first === undefined) this.#failedBatches.delete(failedBatch);
    return removed;
  }
}

function older(one: Parcel | undefined, other: Parcel | undefined): Parcel | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return other.arrivedAtMs < one.arrivedAtMs ? other : one;
}
