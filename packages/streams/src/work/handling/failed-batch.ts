import { type Linked, LinkedList } from "../linked-list.ts";

/**
 * The items of a batch that has failed, until each has succeeded or has failed alone. They are tried in
 * batches of 1, 2, 4 and so on, and of 1 again after each failure, as in TCP's slow start (RFC 5681).
 *
 * - After a passing error, a batch of 500 items takes ten more calls.
 * - The batches never exceed half of the last one that failed. So a sink that refuses large batches gets
 *   batches that it accepts, and a bad item ends up alone.
 */
export class FailedBatch<Parcel extends Linked<Parcel>> {
  /** The parcels that have such items, and are not in a running batch. */
  readonly parcels = new LinkedList<Parcel>();
  #size = 1;
  #sizeMax = Number.POSITIVE_INFINITY;

  /** The most items in the next batch. */
  get size(): number {
    return this.#size;
  }

  recordSuccess(size: number): void {
    this.#size = Math.min(2 * size, this.#sizeMax);
  }

  recordFailure(size: number): void {
    this.#size = 1;
    // An item that fails alone says nothing about the size, and leaves the search.
    if (size > 1) this.#sizeMax = Math.min(this.#sizeMax, Math.floor(size / 2));
  }
}
