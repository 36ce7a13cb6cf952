import type { PeerId } from "@mosaik/primitives";
import { checkInteger, checkOptions } from "@mosaik/primitives/internal";
import type { Lifecycle } from "@mosaik/transport";
import { workCloseTimeoutMsDefault } from "../config.ts";
import type { RawConsumer } from "../consumer/raw-consumer.ts";
import type { StreamIdentity } from "../define-stream.ts";
import type { StreamConditions, SubscriptionInfo } from "../peers/connected-peers.ts";
import type { RefusalReason } from "../wire.ts";
import type { HandlerPool } from "./handler-pool.ts";

/** The totals of a {@link StreamWorker}. */
export interface WorkerTotals {
  /** The number of items received, including redeliveries. */
  readonly items: number;
  /** The encoded size of the received items, in bytes. */
  readonly bytes: number;
  /**
   * The number of lost items that were reported to this member. Each gap is reported to only one
   * member of the group.
   */
  readonly gaps: number;
  /** The number of items that this member has acknowledged as handled. */
  readonly completed: number;
  /** How often the handler has failed on an item or on a batch, which was then tried again. */
  readonly failed: number;
  /** The number of items that this member has acknowledged as dead letters. They are neither completed nor failed. */
  readonly deadLetters: number;
}

/** A member of a consumer group, created by {@link Streams.work} or {@link Streams.workBatches}. */
export class StreamWorker {
  readonly #pool: Pick<HandlerPool<never>, "counts" | "leave" | "isCalledByHandler" | "owned">;
  readonly #raw: RawConsumer;
  readonly #onClosed: () => void;
  /** Makes a closing node wait for this worker. */
  readonly #work: Disposable;
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(
    pool: Pick<HandlerPool<never>, "counts" | "leave" | "isCalledByHandler" | "owned">,
    raw: RawConsumer,
    onClosed: () => void,
    { lifecycle, name }: { readonly lifecycle: Lifecycle; readonly name: string },
  ) {
    this.#pool = pool;
    this.#raw = raw;
    this.#onClosed = onClosed;
    const finish = (withinMs: number): Promise<void> => {
      if (lifecycle.isTerminating && this.#closing === undefined) raw.freezeConditions();
      this.#closing ??= this.#close(withinMs);
      return this.#closing;
    };
    this.#work = lifecycle.addWork(finish, name, () => pool.isCalledByHandler);
  }

  /** The stream whose items this worker handles. */
  get definition(): StreamIdentity {
    return this.#raw.definition;
  }

  /** The current subscriptions, one for each producer. */
  get producers(): readonly SubscriptionInfo[] {
    return this.#raw.producers;
  }

  /** The totals since the worker started. */
  get totals(): WorkerTotals {
    const { items, bytes, gaps } = this.#raw.totals;
    return { items, bytes, gaps, ...this.#pool.counts };
  }

  /** The known producers that this worker is not subscribed to, each with the reason. */
  get refusals(): ReadonlyMap<PeerId, RefusalReason> {
    return this.#raw.refusals;
  }

  /** Conditions that you can await, such as `await worker.when.subscribed()`. */
  get when(): StreamConditions {
    return this.#raw.when;
  }

  /**
   * Leaves the group gracefully. The worker starts no more items, waits for its running handlers,
   * and acknowledges their items. After `timeoutMs`, it aborts the signals
   * of the remaining handlers, and other members get their items: at once, or after 11 seconds if
   * the stream has `partitionBy`.
   *
   * `node.close()` does the same within its own deadline. It is safe to call more than once, and
   * the time limit of the first call applies. In one of the worker's own handlers, it resolves at once.
   * A browser cannot recognize a handler after its first `await`, so do not await this call there.
   *
   * @throws `TypeError` or `RangeError` if an option is invalid. The worker then keeps running.
   * @example
   * ```ts
   * const worker = node.streams.work(Orders, "shipping", (order) => ship(order));
   *
   * // Stop shipping on this node. The other members take over.
   * await worker.close({ timeoutMs: 5_000 });
   * ```
   */
  async close(options?: {
    /** How long running handlers may take to finish, in milliseconds. It may be 0 or `Infinity`. Default: 25,000. */
    readonly timeoutMs?: number | undefined;
  }): Promise<void> {
    checkOptions("close()", options, { timeoutMs: true });
    const { timeoutMs = workCloseTimeoutMsDefault } = options ?? {};
    if (timeoutMs !== Number.POSITIVE_INFINITY) checkInteger("timeoutMs", timeoutMs, 0);
    this.#pool.owned?.closeCalled(options?.timeoutMs);
    this.#closing ??= this.#close(timeoutMs);
    // Closing waits for the handlers, so a handler that waited for it would deadlock.
    if (!this.#pool.isCalledByHandler) await this.#closing;
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(withinMs: number): Promise<void> {
    await this.#pool.leave(withinMs);
    this.#work[Symbol.dispose]();
    this.#raw.close();
    this.#onClosed();
  }
}
