/** The size of a slab, which has room for the largest value twice. */
const slabBytes = 1_024 * 1_024;
/** The maximum number of slabs that are kept for reuse, which is enough for one checkpoint. */
const unusedSlabsMax = 9;
/** A value of up to this size may be overwritten in place. A larger one stays, so that readers need not copy it at once. */
export const overwrittenBytesMax = 4_096;

/**
 * The large values of one checkpoint, by the id of their row.
 *
 * They are copied into slabs, which later checkpoints use again. In buffers of their own they would live long enough
 * to reach the old generation, and V8 would run a full collection for every few megabytes that are written.
 */
export class UnsavedValues {
  readonly #unused: Uint8Array[];
  readonly #slabs: Uint8Array[] = [];
  readonly #byId = new Map<number, Uint8Array>();
  /** The part of the last slab that is still free. */
  #room: Uint8Array = new Uint8Array();
  /** True if a snapshot may read the slabs, so that nothing in them may be overwritten. */
  #isShared = false;

  /** @param unused - the slabs that all checkpoints of an engine take from and give back to. */
  constructor(unused: Uint8Array[]) {
    this.#unused = unused;
  }

  /** The values are views, which are valid until {@link release}, unless {@link set} overwrites them. */
  get byId(): ReadonlyMap<number, Uint8Array> {
    return this.#byId;
  }

  /** The space that is used up, including the space of values that were deleted or have moved. */
  get bytes(): number {
    return this.#slabs.length * slabBytes - this.#room.byteLength;
  }

  set(id: number, value: Uint8Array): void {
    const bytes = value.byteLength;
    const former = this.#isShared ? undefined : this.#byId.get(id);
    const fits =
      former !== undefined &&
      bytes <= former.byteLength &&
      former.byteLength <= overwrittenBytesMax;
    const place = fits ? former.subarray(0, bytes) : this.#take(bytes);
    place.set(value);
    this.#byId.set(id, place);
  }

  /** Brings back a view of {@link byId} that is too large to have been overwritten. */
  putBack(id: number, view: Uint8Array): void {
    this.#byId.set(id, view);
  }

  delete(id: number): void {
    this.#byId.delete(id);
  }

  /** The values as they are now, which stay valid for good. */
  share(): Iterable<readonly [number, Uint8Array]> {
    this.#isShared = true;
    return [...this.#byId];
  }

  /** Forgets all values, and gives the slabs back. */
  release(): void {
    const slabs = this.#slabs.splice(0);
    if (!this.#isShared) this.#unused.push(...slabs.slice(0, unusedSlabsMax - this.#unused.length));
    this.#byId.clear();
    this.#room = new Uint8Array();
  }

  #take(bytes: number): Uint8Array {
    if (bytes > this.#room.byteLength) {
      this.#room = this.#unused.pop() ?? new Uint8Array(slabBytes);
      this.#slabs.push(this.#room);
    }
    const place = this.#room.subarray(0, bytes);
    this.#room = this.#room.subarray(bytes);
    return place;
  }
}
