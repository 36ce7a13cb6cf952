import type { StreamId } from "@mosaik/primitives";

/** How many consumers a node has for each stream. New producers wait for that many, see `FirstConsumers`. */
export class ConsumerCounts {
  readonly #counts = new Map<StreamId, { all: number; own: number }>();
  /** By the name of the stream, which is the label of their gauge. */
  readonly #subscriptions = new Map<string, number>();
  /** By the name of the stream too: the age of the oldest unread item of each consumer that has one. */
  readonly #unreadAgesMs = new Map<string, Map<object, number>>();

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

  /** Counts subscriptions that begin or end, and returns how many all consumers of the stream have now. */
  changeSubscriptions(name: string, by: number): number {
    const total = (this.#subscriptions.get(name) ?? 0) + by;
    if (total === 0) this.#subscriptions.delete(name);
    else this.#subscriptions.set(name, total);
    return total;
  }

  /** Records the age of a consumer's oldest unread item, and returns the highest age among the consumers of the stream. */
  setUnreadAge(name: string, consumer: object, ageMs: number): number {
    const agesMs = this.#unreadAgesMs.get(name) ?? new Map<object, number>();
    if (ageMs > 0) agesMs.set(consumer, ageMs);
    else agesMs.delete(consumer);
    if (agesMs.size === 0) this.#unreadAgesMs.delete(name);
    else this.#unreadAgesMs.set(name, agesMs);
    return Math.max(0, ...agesMs.values());
  }
}
