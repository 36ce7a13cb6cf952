/** Upper limit for a fast write, ms. Slower ones mean a busy or failing disk. */
const quickMs = 4;
/** Consecutive fast writes after which the next one is made in place. */
const quickRun = 16;
/** Upper limit for a write in place, bytes. */
const inPlaceBytesMax: number = 64 * 1_024;

/**
 * Decides whether a write is made in place, which blocks the process, or by another thread, which
 * costs two thread switches: on a fast disk more than the write itself.
 *
 * Writes are made in place only after several fast ones, so a slow or hanging disk blocks the
 * process with one write, and then not until it has been fast again for a while.
 */
export class BlockingWrites {
  readonly #allowBlocking: boolean;
  #quick = 0;

  /** `allowBlocking`: false if no write may be made in place. */
  constructor(allowBlocking: boolean) {
    this.#allowBlocking = allowBlocking;
  }

  /** True if a write of this size is to be made in place. */
  isInPlace(bytes: number): boolean {
    return this.#allowBlocking && this.#quick >= quickRun && bytes <= inPlaceBytesMax;
  }

  /** Records the duration of a write, ms, in place or not. */
  record(ms: number): void {
    this.#quick = ms <= quickMs ? this.#quick + 1 : 0;
  }
}
