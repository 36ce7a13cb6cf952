import type { PeerRule } from "@mosaik/discovery";
import {
  checkOptions,
  inSpan,
  MosaikError,
  messagingSpan,
  type OptionNames,
  type PreparedValue,
  type Span,
  type SpanDescription,
  type Timer,
  type TraceContext,
  type Tracer,
  waitOptions,
} from "@mosaik/primitives";
import { keeperWaitMs, pendingSendsMax, waitingSendBytesMax } from "../config.ts";
import type { StreamConditions, SubscriptionInfo } from "../connected-peers.ts";
import { encodeValidItem, type StreamDefinition, validateItem } from "../define-stream.ts";
import { withTrace } from "../item-trace.ts";
import { PendingCalls } from "../pending-calls.ts";
import { writableOf } from "../web-streams.ts";
import type { Confirmations } from "./confirmations.ts";
import type { FanOut, SendOutcome } from "./fan-out.ts";

const sent = Promise.resolve();

/** Options of {@link Producer.send}. */
export interface SendOptions {
  /**
   * Stops waiting when it aborts. The item is then not sent, unless it was already waiting for its
   * confirmation.
   */
  readonly signal?: AbortSignal;
}

const sendOptions: OptionNames<SendOptions> = { signal: true };

/** A `send()` call that waits, with its original, validated and encoded item. */
interface PendingSend<Item> {
  readonly item: unknown;
  readonly valid: Item;
  readonly bytes: Uint8Array;
  readonly signal: AbortSignal | undefined;
  /**
   * When the call began to wait, by the monotonic clock. Only a producer with `confirm` needs this.
   */
  readonly sinceMs: number;
}

/** The sending side of a stream, created by {@link Streams.produce}. */
export class Producer<Item, Input = Item> {
  /** The stream that this producer sends to. */
  readonly definition: StreamDefinition<Item, Input>;
  readonly #fanOut: FanOut;
  readonly #tracing: { readonly tracer: Tracer; readonly span: SpanDescription } | undefined;
  #sends: PendingCalls<PendingSend<Item>, Promise<void> | undefined> | undefined;
  /** Runs while sends wait at a producer with `confirm`. */
  #keepersTimer: Timer | undefined;

  constructor(
    definition: StreamDefinition<Item, Input>,
    fanOut: FanOut,
    tracer: Tracer | undefined,
  ) {
    this.definition = definition;
    this.#fanOut = fanOut;
    this.#tracing = tracer && {
      tracer,
      span: messagingSpan("send", { destination: definition.name }),
    };
    fanOut.onOutcome = () => this.#settleSends();
  }

  /**
   * True while the `onlineWhen` condition is met. By default, a producer is online while it has a
   * consumer.
   */
  get online(): boolean {
    return this.#fanOut.connected.online;
  }

  /**
   * The position of the next item. `incarnation` identifies this run of the producer, and is
   * greater each time the node starts to produce the stream. `sequence` counts the items of the run
   * from 0.
   */
  get position(): { readonly incarnation: string; readonly sequence: number } {
    return this.#fanOut.position;
  }

  /** The `allow` rule in the options of this producer. It also applies to the producer's initial state. */
  get allow(): PeerRule | undefined {
    return this.#fanOut.allow;
  }

  /** The current subscriptions, one for each consumer. */
  get consumers(): readonly SubscriptionInfo[] {
    return this.#fanOut.consumers;
  }

  /** Conditions that you can await, such as `await producer.when.subscribed({ atLeast: 2 })`. */
  get when(): StreamConditions {
    return this.#fanOut.connected.when;
  }

  /**
   * Sends an item to all current consumers. Waits until the producer is online and its queues have
   * room, and resolves when the item is queued, not when it has arrived. Items keep their order and
   * reach each consumer at most once. An item that no consumer's filter matches is not even
   * encoded.
   *
   * If the producer has the option `confirm`, the call also waits for enough keepers, and resolves
   * only when they have synced the item to disk. For throughput, keep many such calls pending: one
   * sync confirms all items that have arrived.
   *
   * The item was not sent if the call rejects with any error other than `UNKNOWN_OUTCOME`.
   *
   * @throws `INVALID_VALUE` if the schema or the codec rejects the item.
   * @throws `TOO_LARGE` if the encoded item exceeds 4 MiB or, with `confirm`, the `bytes` limit of
   * the keepers' histories.
   * @throws `OVERLOADED` if 65,536 calls or 64 MiB of items are already waiting.
   * @throws `CLOSED` if the producer is closed. The item is in `error.data.item`.
   * @throws `UNAVAILABLE`, only with `confirm`, if too few keepers were subscribed for ten seconds.
   * @throws `UNKNOWN_OUTCOME`, only with `confirm`, if the item was sent and **may or may not be
   * stored**. This happens if no confirmation arrives within 30 seconds, the storage of a required
   * keeper fails, the producer closes, or `signal` aborts after the item was sent.
   * @throws The reason of `signal` if it aborts before the item is sent.
   * @example
   * ```ts
   * // Give up if there is still no consumer, or no room, after five seconds.
   * await producer.send({ id: 1, customer: "ann" }, { signal: AbortSignal.timeout(5_000) });
   * ```
   */
  send(item: Input, options?: SendOptions): Promise<void> {
    const span = this.#startSpan();
    if (span === undefined) return this.#send(item, options, undefined);
    return this.#sendInSpan(span, item, options);
  }

  /** This is a separate method because its closure would make every call of `send()` allocate. */
  #sendInSpan(span: Span, item: Input, options: SendOptions | undefined): Promise<void> {
    return inSpan(span, () => this.#send(item, options, span.context));
  }

  #send(
    item: Input,
    options: SendOptions | undefined,
    trace: TraceContext | undefined,
  ): Promise<void> {
    try {
      checkOptions("send()", options, sendOptions);
      const signal = options?.signal;
      signal?.throwIfAborted();
      if (this.#fanOut.outcome === "closed") throw closedError(item);
      const valid = validateItem(this.definition, item);
      if (this.#fanOut.outcome === "sent" && !this.#sends?.size) {
        const { confirmations, sequence } = this.#fanOut;
        this.#append(valid, trace);
        return confirmations?.add(sequence, item, signal) ?? sent;
      }
      return this.#sendLater(item, valid.value, this.#encode(valid, trace), signal);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Sends an item if that is possible without waiting. This is the fastest way to send, because it
   * creates no promise.
   *
   * @returns `"sent"` if the item was queued. With any other {@link SendOutcome}, the item was not
   * sent.
   * @throws `INVALID_VALUE` if the schema or the codec rejects the item.
   * @throws `TOO_LARGE` if the encoded item exceeds 4 MiB.
   * @throws `TypeError` if the producer has the option `confirm`.
   * @example
   * ```ts
   * // Wait only if there is backpressure.
   * if (producer.trySend(order) !== "sent") await producer.send(order);
   * ```
   */
  trySend(item: Input): SendOutcome {
    const { outcome, confirmations } = this.#fanOut;
    if (confirmations !== undefined) {
      throw new TypeError(
        "trySend() cannot wait for keepers: use send() with the option `confirm`",
      );
    }
    if (outcome !== "sent") return outcome;
    if (this.#sends?.size) return "full";
    const valid = validateItem(this.definition, item);
    const span = this.#startSpan();
    if (span === undefined) this.#append(valid, undefined);
    else this.#appendInSpan(span, valid);
    return "sent";
  }

  #appendInSpan(span: Span, valid: PreparedValue<Item>): void {
    inSpan(span, () => this.#append(valid, span.context));
  }

  /**
   * An item never starts a trace: a stream may carry a million items per second, and most belong to
   * no request.
   */
  #startSpan(): Span | undefined {
    const tracing = this.#tracing;
    return tracing?.tracer.hasActiveSpan ? tracing.tracer.start(tracing.span) : undefined;
  }

  /**
   * Waits until all items sent so far have been handed to the network, and until the consumer
   * groups of `streams.work()` that have members have finished them. It does not wait for consumers
   * that disconnect in the meantime.
   *
   * Flushing says nothing about storage. With `confirm`, however, it also waits until the `send()`
   * calls of those items have resolved or rejected.
   *
   * @throws The reason of `signal` if it aborts.
   * @example
   * ```ts
   * await producer.send(order);
   * await producer.flush({ signal: AbortSignal.timeout(10_000) });
   * await producer.close();
   * ```
   */
  async flush(options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    checkOptions("flush()", options, waitOptions);
    return this.#fanOut.flush(options.signal);
  }

  /**
   * Returns a `WritableStream` that sends each item with {@link send}. Closing the stream calls
   * {@link flush} and leaves the producer open. For a Node.js stream, use
   * `Writable.fromWeb(producer.writable())`.
   *
   * @example
   * ```ts
   * const writer = producer.writable().getWriter();
   * await writer.write({ id: 1, customer: "ann" });
   * await writer.close();
   * ```
   */
  writable(): WritableStream<Input> {
    return writableOf(
      (item, options) => this.send(item, options),
      () => this.flush(),
    );
  }

  /**
   * Stops producing. Sends what is queued, and waits up to two seconds
   * ({@link StreamsTuning.closeDeadlineMs}) for the consumers to receive it. **Items that are still
   * queued after that are lost**, and the producer logs a warning. To avoid this, call
   * {@link flush} first. It is safe to call more than once.
   */
  close(): Promise<void> {
    return this.#fanOut.close("done");
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Queues a `send()` call until it is next in line and there is room. */
  #sendLater(
    item: unknown,
    valid: Item,
    bytes: Uint8Array,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { confirmations } = this.#fanOut;
    this.#sends ??= new PendingCalls();
    if (this.#sends.size >= pendingSendsMax)
      throw fullError(item, `${pendingSendsMax.toLocaleString("en")} sends`);
    const { weight } = this.#sends;
    if (weight + bytes.byteLength > waitingSendBytesMax)
      throw fullError(item, `sends of ${weight} bytes`);
    if (confirmations !== undefined) this.#watchKeepers(confirmations);
    const sinceMs = confirmations?.clock.monotonic() ?? 0;
    // If the call is resolved with the promise of its confirmation, it adopts that promise.
    return this.#sends.add(
      { item, valid, bytes, signal, sinceMs },
      signal,
      bytes.byteLength,
    ) as Promise<void>;
  }

  /** Rejects the waiting sends that have lacked enough keepers for too long. */
  #watchKeepers(confirmations: Confirmations): void {
    this.#keepersTimer ??= confirmations.clock.after(keeperWaitMs / 10, () => {
      this.#keepersTimer = undefined;
      for (const { call, reject } of this.#sends ?? []) {
        const refusal = confirmations.refusalOf(call.item, call.sinceMs);
        if (refusal === undefined) return this.#watchKeepers(confirmations);
        reject(refusal);
      }
    });
  }

  /** Appends a valid item. It is not encoded if no consumer wants it. */
  #append(valid: PreparedValue<Item>, trace: TraceContext | undefined): void {
    const item = valid.value; // filters and keys see what consumers will get
    if (this.#fanOut.isPlain) {
      this.#appendEncoded(encodeValidItem(this.definition, valid, "borrowed"), item);
    } else if (this.#fanOut.isWanted(item)) this.#appendEncoded(this.#encode(valid, trace), item);
    else this.#fanOut.skip(item);
  }

  #appendEncoded(bytes: Uint8Array, item: Item): void {
    const tooLarge = this.#fanOut.confirmations?.tooLargeError(bytes);
    if (tooLarge !== undefined) throw tooLarge;
    this.#fanOut.append(bytes, item);
  }

  #encode(valid: PreparedValue<Item>, trace: TraceContext | undefined): Uint8Array {
    if (!this.#fanOut.traces) return encodeValidItem(this.definition, valid);
    return withTrace(encodeValidItem(this.definition, valid, "borrowed"), trace);
  }

  #settleSends(): void {
    for (const { call, resolve, reject } of this.#sends ?? []) {
      const { outcome } = this.#fanOut;
      const tooLarge = this.#fanOut.confirmations?.tooLargeError(call.bytes);
      if (outcome === "closed") reject(closedError(call.item));
      else if (tooLarge !== undefined) reject(tooLarge);
      else if (outcome === "sent") {
        resolve(this.#fanOut.confirmations?.add(this.#fanOut.sequence, call.item, call.signal));
        if (this.#fanOut.isWanted(call.valid)) this.#fanOut.append(call.bytes, call.valid);
        else this.#fanOut.skip(call.valid);
      } else return;
    }
  }
}

function closedError(item: unknown): MosaikError {
  return new MosaikError("CLOSED", "the producer is closed; the item was not sent", {
    data: { item },
  });
}

function fullError(item: unknown, pending: string): MosaikError {
  const message = `${pending} are already pending; await send() before sending more`;
  return new MosaikError("OVERLOADED", message, { data: { item } });
}
