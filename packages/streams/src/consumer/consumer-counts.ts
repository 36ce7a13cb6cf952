import type { StreamId } from "@mosaik/primitives";

/** How many consumers a node has for each stream. New producers wait for that many, see `FirstConsumers`. */
export class ConsumerCounts {
  readonly #counts = new Map<StreamId, { all: number; own: number }>();

  /**
   * Returns the number of `all` consumers of a stream, and how many of them also receive the node's
   * `own` items.
   */
  of(stream: StreamId): { readonly all: number; readonly own: number } {
    return this.#counts.get(stream) ?? { all: 0, own: 0 };
  }

  /** Counts a consumer that starts (`1`) or closes (`-1`). */
  change(stream: StreamId, takesOwn: boolean, by: 1 | -1): void {
    const { all, own } = this.of(stream);
    if (all + by === 0) this.#counts.delete(stream);
    else this.#counts.set(stream, { all: all + by, own: takesOwn ? own + by : own });
  }
}
