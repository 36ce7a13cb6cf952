import type { PeerId } from "@mosaik/primitives";
import type { Lifecycle } from "@mosaik/transport";
import type { StreamConditions, SubscriptionInfo } from "../connected-peers.ts";
import type { StreamIdentity } from "../define-stream.ts";
import type { RefusalReason } from "../wire.ts";
import type { HandlerPool } from "./handler-pool.ts";
import type { RawConsumer } from "./raw-consumer.ts";

/** Totals of a {@link StreamWorker}. */
export interface WorkerTotals {
  /** Items received, repeats included, and their bytes as encoded. */
  readonly items: number;
  readonly bytes: number;
  /** Items that the group is known to have lost, as far as this member was the one to be told. */
  readonly gaps: number;
  /** Items that this member has acknowledged, dead letters included. */
  readonly done: number;
  /** How often the handler has thrown. */
  readonly failed: number;
  /** Items that `onDeadLetter` has taken. */
  readonly deadLetters: number;
}

/** A member of a consumer group. Created by `streams.work()` and `history.work()`. */
export class StreamWorker {
  readonly #pool: Pick<HandlerPool<never>, "counts" | "leave">;
  readonly #raw: RawConsumer;
  readonly #onClosed: () => void;
  /** Makes a closing node wait for this worker. */
  readonly #work: Disposable;
  #closing: Promise<void> | undefined;

  constructor(
    pool: Pick<HandlerPool<never>, "counts" | "leave">,
    raw: RawConsumer,
    onClosed: () => void,
    { lifecycle, name }: { readonly lifecycle: Lifecycle; readonly name: string },
  ) {
    this.#pool = pool;
    this.#raw = raw;
    this.#onClosed = onClosed;
    this.#work = lifecycle.addWork((withinMs) => {
      this.#closing ??= this.#close(withinMs);
      return this.#closing;
    }, name);
  }

  /** The stream. */
  get definition(): StreamIdentity {
    return this.#raw.definition;
  }

  /** The current subscriptions: to the producers, or to one keeper for `history.work()`. */
  get producers(): readonly SubscriptionInfo[] {
    return this.#raw.producers;
  }

  /** Totals since the worker started. */
  get stats(): WorkerTotals {
    const { items, bytes, gaps } = this.#raw.stats;
    return { items, bytes, gaps, ...this.#pool.counts };
  }

  /** The producers or keepers in the catalog without a subscription, and the reasons. */
  get refusals(): ReadonlyMap<PeerId, RefusalReason> {
    return this.#raw.refusals;
  }

  /** Conditions on the subscriptions: `await worker.when.subscribed()`. */
  get when(): StreamConditions {
    return this.#raw.when;
  }

  /**
   * Leaves the group gracefully: begins no more items, waits for the running handlers, and acknowledges their items.
   * After 30 seconds (`tuning.closeTimeoutMs`) it aborts their signals, and other members get the items. Idempotent.
   * `node.close()` does the same, within its own deadline.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(withinMs?: number): Promise<void> {
    await this.#pool.leave(withinMs);
    this.#work[Symbol.dispose]();
    this.#raw.close();
    this.#onClosed();
  }
}
