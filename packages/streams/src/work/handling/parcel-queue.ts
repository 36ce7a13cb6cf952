import { LinkedList } from "../linked-list.ts";
import type { FailedBatch } from "./failed-batch.ts";
import type { Parcel } from "./parcel.ts";

/**
 * The parcels that wait for a handler. It decides which go first, and which may share a batch:
 *
 * 1. The items of a failed batch go first, and share batches only with each other.
 * 2. Parcels that have been begun go next, and share batches with fresh parcels.
 * 3. The others go in the order of their arrival. An item that has failed alone may be bad, so it must not spoil
 *    a batch of fresh items. It does share a batch with its like, because after an outage that may be all items.
 *
 * Only the third kind counts as waiting. If the items of a batch that fails slowly were given back for
 * having waited, they would form the same batch again.
 */
export class ParcelQueue {
  readonly #failedBatches = new Set<FailedBatch<Parcel>>();
  readonly #begun = new LinkedList<Parcel>();
  readonly #fresh = new LinkedList<Parcel>();
  readonly #failedAlone = new LinkedList<Parcel>();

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
    const [fresh, failed] = [this.#fresh.first, this.#failedAlone.first];
    if (fresh === undefined || failed === undefined) return fresh ?? failed;
    return failed.arrivedAtMs < fresh.arrivedAtMs ? failed : fresh;
  }

  /** Adds a parcel that has just arrived. */
  add(parcel: Parcel): void {
    (parcel.failures > 0 ? this.#failedAlone : this.#fresh).append(parcel);
  }

  /** Adds a parcel that has been in a batch, and has items left. */
  putBack(parcel: Parcel): void {
    const { failedBatch } = parcel;
    if (failedBatch !== undefined) this.#failedBatches.add(failedBatch);
    (failedBatch?.parcels ?? this.#begun).append(parcel);
  }

  /** Removes and returns the next parcel of a failed batch, or else the next that has or has not failed alone. */
  take(failedBatch: FailedBatch<Parcel> | undefined, hasFailedAlone: boolean): Parcel | undefined {
    if (failedBatch === undefined)
      return hasFailedAlone
        ? this.#failedAlone.shift()
        : (this.#begun.shift() ?? this.#fresh.shift());
    const parcel = failedBatch.parcels.shift();
    if (failedBatch.parcels.first === undefined) this.#failedBatches.delete(failedBatch);
    return parcel;
  }

  /** Removes and returns the parcels that have not been begun. */
  removeWaiting(): Parcel[] {
    return [this.#fresh, this.#failedAlone].flatMap((parcels) => parcels.removeWhere(() => true));
  }

  /** Removes and returns the parcels that match. */
  removeWhere(matches: (parcel: Parcel) => boolean): Parcel[] {
    const retried = [...this.#failedBatches].map(({ parcels }) => parcels);
    const lists = [...retried, this.#begun, this.#fresh, this.#failedAlone];
    const removed = lists.flatMap((parcels) => parcels.removeWhere(matches));
    for (const failedBatch of this.#failedBatches)
      if (failedBatch.parcels.first === undefined) this.#failedBatches.delete(failedBatch);
    return removed;
  }
}
