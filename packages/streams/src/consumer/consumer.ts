import {
  checkInteger,
  checkOptions,
  checkType,
  inSpan,
  type PeerId,
  waitOptions,
} from "@mosaik/primitives";
import { batchItemsDefault } from "../config.ts";
import type { StreamConditions, SubscriptionInfo } from "../connected-peers.ts";
import type { StreamDefinition } from "../define-stream.ts";
import { readableOf } from "../web-streams.ts";
import type { RefusalReason } from "../wire.ts";
import type { ConsumerSpans } from "./consumer-spans.ts";
import { emptyInbox } from "./empty-inbox.ts";
import type { Delivery, Inbox } from "./inbox.ts";
import type { ConsumerTotals, RawConsumer } from "./raw-consumer.ts";

/**
 * The receiving side of a stream. Created by `streams.consume()`. Iterating reads items; `break` ends
 * the iteration but not the subscriptions, `close()` ends both.
 */
export class Consumer<Item> implements AsyncIterable<Item> {
  readonly definition: StreamDefinition<Item, never>;
  readonly #inbox: Inbox<Item>;
  readonly #raw: RawConsumer;
  readonly #spans: ConsumerSpans | undefined;

  constructor(
    definition: StreamDefinition<Item, never>,
    inbox: Inbox<Item>,
    raw: RawConsumer,
    spans: ConsumerSpans | undefined,
  ) {
    this.definition = definition;
    this.#inbox = inbox;
    this.#raw = raw;
    this.#spans = spans;
  }

  /** True while the `onlineWhen` condition is met. Default: always. */
  get online(): boolean {
    return this.#raw.online;
  }

  /** The current subscriptions. */
  get producers(): readonly SubscriptionInfo[] {
    return this.#raw.producers;
  }

  /** Totals over all subscriptions, former ones included. */
  get stats(): ConsumerTotals {
    return this.#raw.stats;
  }

  /** Producers in the catalog without a subscription, and the reasons. */
  get refusals(): ReadonlyMap<PeerId, RefusalReason> {
    return this.#raw.refusals;
  }

  /** Conditions on the subscriptions: `await consumer.when.subscribed({ atLeast: 2 })`. */
  get when(): StreamConditions {
    return this.#raw.when;
  }

  /** Takes the next item, if one has arrived. */
  tryReceive(): Item | undefined {
    const item = this.#inbox.take();
    return item === emptyInbox ? undefined : item;
  }

  /**
   * Waits for the next item. Returns `undefined` once the consumer is closed and all items were taken.
   * An abort loses no item.
   *
   * @throws the reason of `signal` if it aborts.
   */
  receive(options?: { readonly signal?: AbortSignal }): Promise<Item | undefined> {
    // Not an async method, which would cost another promise for each item.
    try {
      checkOptions("receive()", options, waitOptions);
    } catch (error) {
      return Promise.reject(error);
    }
    return this.#inbox.reader.receive(options?.signal);
  }

  [Symbol.asyncIterator](): AsyncIterator<Item> {
    return this.#inbox.reader.items();
  }

  /** Iterates over items with their producer and sequence, and over gaps, in order of arrival. */
  deliveries(): AsyncIterable<Delivery<Item>> {
    return { [Symbol.asyncIterator]: () => this.#inbox.reader.deliveries() };
  }

  /**
   * Calls a function in the trace of an item from {@link deliveries}, and returns what the function returns. The body of
   * a loop always keeps the context of the code around it, so it needs this call to continue the trace of an item. On a
   * node without `telemetry` it only calls the function.
   *
   * @example
   * ```ts
   * import type { Consumer } from "@mosaik/streams";
   *
   * async function shipAll(orders: Consumer<string>, ship: (order: string) => Promise<void>) {
   *   for await (const delivery of orders.deliveries()) {
   *     if (delivery.kind === "item") await orders.process(delivery, ship);
   *   }
   * }
   * ```
   */
  process<Value>(
    delivery: Delivery<Item> & { readonly kind: "item" },
    handler: (item: Item) => Value,
  ): Value {
    checkType(
      "the delivery of process()",
      "an item from deliveries()",
      delivery,
      delivery?.kind === "item",
    );
    checkType("the handler of process()", "a function", handler, typeof handler === "function");
    return inSpan(this.#spans?.startProcessing(delivery), () => handler(delivery.item));
  }

  /**
   * Iterates over arrays of the items that have arrived, up to `max` each. Default: 1,024. This is the
   * fastest way to read.
   *
   * @throws `RangeError` if `max` is not an integer of at least 1.
   */
  batches(options: { readonly max?: number } = {}): AsyncIterable<readonly Item[]> {
    checkOptions("batches()", options, { max: true });
    const { max = batchItemsDefault } = options;
    checkInteger("max", max, 1);
    return { [Symbol.asyncIterator]: () => this.#inbox.reader.batches(max) };
  }

  /**
   * A `ReadableStream` of the items. It takes an item only when it is read. Canceling it ends the iteration, not
   * the subscriptions. For a stream of Node: `Readable.fromWeb(consumer.readable())`.
   */
  readable(): ReadableStream<Item> {
    return readableOf(this[Symbol.asyncIterator]());
  }

  /** Ends all subscriptions and iterations. Items that have arrived can still be taken. Idempotent. */
  async close(): Promise<void> {
    this.#raw.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
