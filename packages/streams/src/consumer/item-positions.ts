import { frameHeaderBytes, frameLength } from "@mosaik/transport/internal";

/** Receives items from a producer that leaves some items out. */
export interface RunListener {
  /**
   * Called with the numbers of items that are missing at this point: the items that the filter left
   * out, and the items that were dropped.
   */
  omitted(filtered: number, dropped: number): void;
  /** Called with adjacent items. */
  items(frames: Uint8Array, count: number): void;
}

/**
 * Reads the runs in which a producer sends selected items. See the message `runs`.
 *
 * Invariant: runs are announced before their items, and begin only after all items of the earlier
 * runs have arrived.
 */
export class ItemRuns {
  readonly #listener: RunListener;
  #runs: readonly number[] = [];
  #next = 0;
  /** Items of the current run that have not arrived. */
  #left = 0;

  constructor(listener: RunListener) {
    this.#listener = listener;
  }

  /** Begins the announced runs. Returns false if items of earlier runs are missing. */
  begin(runs: readonly number[]): boolean {
    if (this.#left > 0) return false;
    this.#runs = runs;
    this.#next = 0;
    this.#startRun();
    return true;
  }

  /** Passes on items that arrived, in their runs. */
  receive(frames: Uint8Array, count: number): void {
    let [at, left] = [0, count];
    while (left > 0 && this.#left > 0 && left >= this.#left) {
      const items = this.#left;
      const end = endOf(frames, at, items);
      this.#listener.items(frames.subarray(at, end), items);
      [at, left] = [end, left - items];
      this.#left = 0;
      this.#startRun();
    }
    if (left === 0) return;
    if (this.#left > 0) this.#left -= left;
    this.#listener.items(at === 0 ? frames : frames.subarray(at), left);
  }

  #startRun(): void {
    while (this.#left === 0 && this.#next < this.#runs.length) {
      const [filtered = 0, dropped = 0, items = 0] = this.#runs.slice(this.#next, this.#next + 3);
      this.#next += 3;
      this.#left = items;
      this.#listener.omitted(filtered, dropped);
    }
  }
}

/** Returns the offset that follows a number of frames. */
function endOf(frames: Uint8Array, from: number, count: number): number {
  let end = from;
  for (let index = 0; index < count; index++) end += frameHeaderBytes + frameLength(frames, end);
  return end;
}
