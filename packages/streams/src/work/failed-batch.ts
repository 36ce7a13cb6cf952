import { type Linked, LinkedList } from "../structures/linked-list.ts";

/**
 * The items of a batch that has failed, until each has succeeded or has failed alone. They are tried in
 * batches of 1, 2, 4 and so on, and of 1 again after each failure, as in TCP's slow start (RFC 5681).
 *
 * - After a passing error, a batch of 500 items takes ten more calls.
 * - The batches never exceed half of the last one that failed. So a sink that refuses large batches gets
 *   batches that it accepts, and a bad item ends up alone.
 * - A dead letter explains the failures so far, so it lifts that ceiling back to half of the first batch.
 */
export class FailedBatch<Parcel extends Linked<Parcel>> {
  /** The parcels that have such items, and are not in a running batch. */
  readonly parcels = new LinkedList<Parcel>();
  #size = 1;
  #sizeMax: number;
  readonly #firstSizeMax: number;

  /** @param size - The number of items in the batch, which is at least 2. */
  constructor(size: number) {
    this.#firstSizeMax = Math.floor(size / 2);
    this.#sizeMax = this.#firstSizeMax;
  }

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

  recordDeadLetter(): void {
    this.#size = 1;
    this.#sizeMax = this.#firstSizeMax;
  }
}
