/**
 * A buffer that several holders read: its creator, send queues, and links until they have written it.
 * It is used again when the last one has released it. If one never does, it is left to the garbage collector.
 */
export class SharedBuffer {
  readonly bytes: Uint8Array;
  readonly #onFree: (bytes: Uint8Array) => void;
  #holders = 1;

  /** The creator is the first holder. `onFree` gets the bytes after the last release. */
  constructor(bytes: Uint8Array, onFree: (bytes: Uint8Array) => void) {
    this.bytes = bytes;
    this.#onFree = onFree;
  }

  /** True if there are several holders. */
  get isShared(): boolean {
    return this.#holders > 1;
  }

  /** Adds a holder. */
  hold(): void {
    this.#holders++;
  }

  /** Removes a holder; each calls it once, and reads the bytes no more. */
  readonly release = (): void => {
    if (--this.#holders === 0) this.#onFree(this.bytes);
  };
}
