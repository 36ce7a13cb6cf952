import type { MosaikError } from "@mosaik/primitives";

/** The wait of `join` until a restarted member is back at the state that it had stored. */
export class Startup {
  readonly #done = Promise.withResolvers<void>();
  /** The position of that state, or `undefined` once the wait is over. */
  #target: number | undefined;

  constructor(target: number) {
    this.#target = target;
    this.#done.promise.catch(() => {}); // nobody waits for a successor
  }

  get done(): Promise<void> {
    return this.#done.promise;
  }

  reached(position: number): void {
    if (this.#target !== undefined && position >= this.#target) this.end();
  }

  /** Ends the wait, even if the member has not got there. Its status then says why. */
  end(): void {
    this.#target = undefined;
    this.#done.resolve();
  }

  /** Makes `join` reject, unless the wait is over. */
  refuse(error: MosaikError): void {
    this.#target = undefined;
    this.#done.reject(error);
  }
}
