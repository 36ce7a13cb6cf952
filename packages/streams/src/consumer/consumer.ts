import { type Clock, type Condition, condition, type PeerId } from "@mosaik/primitives";
import {
  checkDuration,
  checkInteger,
  checkOptions,
  checkType,
  inSpan,
  type OptionNames,
  waitOptions,
} from "@mosaik/primitives/internal";
import { batchItemsDefault } from "../config.ts";
import type { StreamDefinition } from "../define-stream.ts";
import type { StreamPosition, StreamStart } from "../items/start.ts";
import type { StreamConditions, SubscriptionInfo } from "../peers/connected-peers.ts";
import { readableOf } from "../structures/web-streams.ts";
import type { RefusalReason } from "../wire.ts";
import type { ConsumerSpans } from "./consumer-spans.ts";
import {
  type Delivery,
  emptyInbox,
  type Inbox,
  type InitialState,
  type ReadOwner,
  type RunDelivery,
} from "./inbox.ts";
import type { ProducerSurvey } from "./producer-survey.ts";
import type { ConsumeOptions, ConsumerTotals, RawConsumer } from "./raw-consumer.ts";

/** The conditions of a {@link Consumer}. */
export interface ConsumerConditions extends StreamConditions {
  /**
   * Met while you have read everything that the producers had sent before the consumer subscribed
   * to them, or a gap for it. It needs at least one producer, and waits for all known producers
   * except those that are `not-wanted`, `not-allowed` or `incompatible`. It is met only when your
   * loop asks for the next item, so start reading before you await it.
   *
   * @example
   * ```ts
   * node.streams.produce(Orders, { recent: { items: 1_000 } }); // usually in another process
   * const orders = node.streams.consume(Orders, { start: "first" });
   *
   * void orders.readable().pipeTo(new WritableStream({ write: (order) => ship(order) }));
   * await orders.when.caughtUp({ signal: AbortSignal.timeout(5_000) });
   * ```
   */
  caughtUp(options?: { readonly signal?: AbortSignal }): Condition;
}

/** Options of {@link Consumer.receive}, which needs at least one of them. */
export type ReceiveOptions = {
  /**
   * How long to wait for an item, in milliseconds. An item that has already arrived is returned even with 0.
   * `Infinity` waits until the consumer closes, so use it only if you never abandon the call.
   */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting when it aborts. If it has already aborted, the call takes no item. */
  readonly signal?: AbortSignal | undefined;
} & ({ readonly timeoutMs: number } | { readonly signal: AbortSignal });

const receiveOptions: OptionNames<ReceiveOptions> = { timeoutMs: true, signal: true };

/** The consumer for a value of the option `start`. Only `"initial-state"` adds a kind of delivery. */
export type ConsumerFrom<Item, Start extends StreamStart> = Consumer<
  Item,
  "initial-state" extends Start ? InitialState<Item> : never
>;

/**
 * The receiving side of a stream, created by {@link Streams.consume}. Iterate over the consumer to
 * read its items. Leaving any of its loops closes the consumer, and a further loop then throws
 * `CLOSED`. {@link receive} reads without closing it.
 *
 * With `start: "initial-state"`, read {@link deliveries}, which shows where a state replaces the
 * last one. All other ways to read throw a `TypeError`, unless the consumer has `merge: true`.
 *
 * @example
 * ```ts
 * for await (const order of consumer) await ship(order);
 * ```
 */
export class Consumer<Item, State = never> implements AsyncIterable<Item> {
  /** The stream that this consumer reads. */
  readonly definition: StreamDefinition<Item, never>;
  /** Conditions that you can await, such as `await consumer.when.subscribed({ atLeast: 2 })`. */
  readonly when: ConsumerConditions;
  readonly #inbox: Inbox<Item>;
  readonly #raw: RawConsumer;
  readonly #owner: ReadOwner;
  readonly #spans: ConsumerSpans | undefined;
  /** True if bare items would hide that a state replaces the earlier items. */
  readonly #needsDeliveries: boolean;

  /** @internal */
  constructor(
    definition: StreamDefinition<Item, never>,
    inbox: Inbox<Item>,
    raw: RawConsumer,
    spans: ConsumerSpans | undefined,
    {
      signal,
      start,
      merge,
    }: Pick<ConsumeOptions<unknown, StreamStart>, "signal" | "start" | "merge">,
    clock: Clock,
  ) {
    this.definition = definition;
    this.#inbox = inbox;
    this.#raw = raw;
    this.#owner = { name: definition.name, signal, clock, close: () => raw.close() };
    this.#spans = spans;
    this.#needsDeliveries = start === "initial-state" && merge !== true;
    this.when = {
      ...raw.when,
      caughtUp: (options) => {
        checkOptions("when.caughtUp()", options, waitOptions);
        return condition(raw.caughtUp, (isCaughtUp) => isCaughtUp, options);
      },
    };
  }

  /**
   * How far you have read the items and gaps of each producer. A later consumer can continue from
   * there, as far as the producers still have the items among their `recent` items.
   *
   * It moves past the items that a `filter` has left out within a few seconds.
   *
   * @example
   * ```ts
   * await consumer.close();
   * const next = node.streams.consume(Orders, { start: { position: consumer.position } });
   * ```
   */
  get position(): StreamPosition {
    return this.#inbox.position;
  }

  /**
   * True while the `onlineWhen` condition is met. By default, a consumer is online until it is
   * closed.
   */
  get online(): boolean {
    return this.#raw.online;
  }

  /** The current subscriptions, one for each producer. */
  get producers(): readonly SubscriptionInfo[] {
    return this.#raw.producers;
  }

  /** @internal True if a passive consumer is subscribed only to producers that are offline. */
  get areProducersOffline(): boolean {
    return this.#raw.areProducersOffline;
  }

  /**
   * The totals of all subscriptions since the consumer was created, including subscriptions that
   * have ended.
   */
  get totals(): ConsumerTotals {
    return this.#raw.totals;
  }

  /**
   * The known producers that this consumer is not subscribed to, each with the reason. Look here
   * first if a consumer gets no items.
   *
   * @example
   * ```ts
   * for (const [peer, reason] of consumer.refusals) console.warn("not subscribed to", peer, reason);
   * ```
   */
  get refusals(): ReadonlyMap<PeerId, RefusalReason> {
    return this.#raw.refusals;
  }

  /**
   * Returns the next item without waiting, or `undefined` if no item has arrived.
   *
   * @example
   * ```ts
   * const next = consumer.tryReceive();
   * if (next !== undefined) await ship(next);
   * ```
   */
  tryReceive(): Item | undefined {
    this.#checkBareItems();
    const item = this.#inbox.take();
    return item === emptyInbox ? undefined : item;
  }

  /**
   * Waits for the next item. A call that runs out of time or is aborted takes nothing, so the next
   * call gets the item. Calls that wait at the same time get one item each, in their order.
   *
   * @returns The item, or `undefined` once the consumer is closed and all of its items have been
   * read.
   * @throws `TIMEOUT` if no item has arrived within `timeoutMs`.
   * @throws The reason of `signal` if it aborts.
   * @throws `TypeError` if the call has neither `timeoutMs` nor `signal`.
   * @example
   * ```ts
   * const next = await consumer.receive({ timeoutMs: 5_000 });
   * ```
   */
  receive(options: ReceiveOptions): Promise<Item | undefined> {
    // Not an async method, which would cost another promise for each item.
    try {
      this.#checkBareItems();
      checkReceiveOptions(options);
    } catch (error) {
      return Promise.reject(error);
    }
    return this.#inbox.reader.receive(this.#owner, options.timeoutMs, options.signal);
  }

  /**
   * Iterates over the items until the consumer is closed. Gaps are skipped, and the node logs the
   * lost items and reports a problem: use {@link deliveries} to handle gaps yourself. Leaving the loop closes the consumer.
   *
   * The problem `stream.items-missed` lasts five minutes. It is not reported for a consumer whose lag policy drops
   * items, for gaps of unknown size, for items from before the first subscription, or for the time that a consumer
   * with `best` was away from a producer.
   *
   * @throws `CLOSED` if an earlier loop was left.
   */
  [Symbol.asyncIterator](): AsyncIterator<Item> {
    this.#checkBareItems();
    return this.#inbox.reader.items(this.#owner);
  }

  /**
   * Iterates over items and gaps in order of arrival. Each item comes with its producer and its
   * sequence number. A gap stands for items that this consumer missed. With
   * `start: "initial-state"`, each state of a producer is one {@link InitialState}.
   *
   * @example
   * ```ts
   * for await (const delivery of consumer.deliveries()) {
   *   if (delivery.kind === "gap") console.warn("missed", delivery.count, "orders");
   *   else await ship(delivery.item);
   * }
   * ```
   */
  deliveries(): AsyncIterable<Delivery<Item> | State> {
    // Only a consumer that has asked for states accepts them from its producers.
    const iterate = () =>
      this.#inbox.reader.deliveries(this.#owner) as AsyncIterator<Delivery<Item> | State>;
    return { [Symbol.asyncIterator]: iterate };
  }

  /** @internal Lets a producer know that a recorder's log has dealt with all items of a run before a sequence. */
  "~confirmAppended"(producer: PeerId, incarnation: string, sequence: number): void {
    this.#raw.confirmAppended(producer, incarnation, sequence);
  }

  /** @internal For views: how far it has come with each producer, or `undefined` once it is closed. */
  "~survey"(): ProducerSurvey | undefined {
    return this.#raw.survey();
  }

  /** @internal Sets the function that is called when the survey may have changed. It must not call the consumer at once. */
  "~onSurveyChange"(listener: () => void): void {
    this.#raw.onSurveyChange = listener;
  }

  /** @internal For recorders, whose consumers have no filter and no states. */
  "~runDeliveries"(): AsyncIterable<RunDelivery<Item>> {
    return { [Symbol.asyncIterator]: () => this.#inbox.reader.runDeliveries(this.#owner) };
  }

  /**
   * Calls `handler` within the trace of an item from {@link deliveries}, and returns its result.
   * The body of a loop keeps the trace context of the code around it, so a loop needs this method
   * to continue each item's trace. On a node without `telemetry`, the method only calls the
   * handler.
   *
   * @throws `TypeError` if `delivery` is not an item or `handler` is not a function.
   * @example
   * ```ts
   * for await (const delivery of consumer.deliveries()) {
   *   if (delivery.kind === "item") await consumer.process(delivery, ship);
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
   * Iterates over arrays of the items that have arrived. It does not wait for an array to fill up.
   * This is the fastest way to read.
   *
   * @param options - `maxItems` is the maximum number of items in an array. Default: 1,024.
   * @throws `RangeError` if `maxItems` is not an integer of at least 1.
   * @example
   * ```ts
   * for await (const orders of consumer.batches({ maxItems: 100 })) {
   *   await Promise.all(orders.map((order) => ship(order)));
   * }
   * ```
   */
  batches(options: { readonly maxItems?: number } = {}): AsyncIterable<readonly Item[]> {
    checkOptions("batches()", options, { maxItems: true });
    const { maxItems = batchItemsDefault } = options;
    checkInteger("maxItems", maxItems, 1);
    this.#checkBareItems();
    return { [Symbol.asyncIterator]: () => this.#inbox.reader.batches(this.#owner, maxItems) };
  }

  /**
   * Returns a `ReadableStream` of the items, with backpressure. Canceling the stream closes
   * the consumer. For a Node.js stream, use
   * `Readable.fromWeb(consumer.readable(), { objectMode: true })`.
   *
   * @example
   * ```ts
   * await consumer.readable().pipeTo(new WritableStream({ write: (order) => ship(order) }));
   * ```
   */
  readable(): ReadableStream<Item> {
    return readableOf(this[Symbol.asyncIterator]());
  }

  /**
   * Ends all subscriptions. You can still read the items that have already arrived, and loops end
   * after the last of them. It is safe to call more than once.
   */
  async close(): Promise<void> {
    this.#raw.close();
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #checkBareItems(): void {
    if (!this.#needsDeliveries) return;
    throw new TypeError(
      `with start: "initial-state", a new state of "${this.definition.name}" replaces what its producer has sent before, and bare items do not show where it begins: fold the stream into a view with node.views.fold(), read deliveries(), or pass merge: true to consume() if states only add or overwrite`,
    );
  }
}

function checkReceiveOptions(options: ReceiveOptions | undefined): void {
  checkOptions("receive()", options, receiveOptions);
  const timeoutMs = options?.timeoutMs;
  if (timeoutMs === undefined) {
    if (options?.signal) return;
    throw new TypeError(
      "receive() needs timeoutMs or signal, because a call that is abandoned still takes the next item: replace a Promise.race against a timer with receive({ timeoutMs }), which rejects with TIMEOUT and takes nothing, or read all items with for await",
    );
  }
  if (timeoutMs === Number.POSITIVE_INFINITY) return;
  checkType("timeoutMs", "a number of milliseconds", timeoutMs, typeof timeoutMs === "number");
  checkInteger("timeoutMs", timeoutMs, 0);
  checkDuration("timeoutMs", timeoutMs, "pass Infinity to wait until the consumer closes");
}
