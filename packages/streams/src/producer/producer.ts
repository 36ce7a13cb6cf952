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

/** Options of sending an item. */
export interface SendOptions {
  /** Ends waiting. */
  readonly signal?: AbortSignal;
}

const sendOptions: OptionNames<SendOptions> = { signal: true };

/** An item that `send()` was called with, after validation, and as encoded. */
interface PendingSend<Item> {
  readonly item: unknown;
  readonly valid: Item;
  readonly bytes: Uint8Array;
  readonly signal: AbortSignal | undefined;
  /** When it began to wait, by the monotonic clock. Only a producer with `confirm` needs it. */
  readonly sinceMs: number;
}

/** The sending side of a stream. Created by `streams.produce()`. */
export class Producer<Item, Input = Item> {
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

  /** True while the `onlineWhen` condition is met. Default: there is a consumer. */
  get online(): boolean {
    return this.#fanOut.connected.online;
  }

  /**
   * Position of the next item: `incarnation` is the id of this run of the producer, which is greater
   * each time the node starts to produce the stream; `sequence` counts the run's items from 0.
   */
  get position(): { readonly incarnation: string; readonly sequence: number } {
    return this.#fanOut.position;
  }

  /** The `allow` rule in the options of this producer. It also applies to the producer's initial state. */
  get allow(): PeerRule | undefined {
    return this.#fanOut.allow;
  }

  /** The current subscriptions. */
  get consumers(): readonly SubscriptionInfo[] {
    return this.#fanOut.consumers;
  }

  /** Conditions on the subscriptions: `await producer.when.subscribed({ atLeast: 2 })`. */
  get when(): StreamConditions {
    return this.#fanOut.connected.when;
  }

  /**
   * Queues an item for all current consumers. Waits until the producer is online and the queues have
   * room. Resolves when the item is queued, not when it arrives. Items keep their order and reach each
   * consumer at most once. If the filters of all consumers leave an item out, it is not encoded.
   *
   * If the producer has the option `confirm`, it also waits for enough keepers, and resolves only when they have synced
   * the item. Keep many calls pending for throughput: one sync confirms all that have arrived.
   *
   * @throws If the item was not sent: `CLOSED` (the item is in `data.item`), `INVALID_VALUE`, `TOO_LARGE`
   * (with `confirm`, also if it exceeds the `bytes` of the keepers' histories),
   * `OVERLOADED` if 65,536 sends or 64 MiB are waiting already, `UNAVAILABLE` if there
   * were too few keepers for ten seconds, or the reason of `signal` if it aborts.
   * @throws `UNKNOWN_OUTCOME` only with `confirm`, if the item was sent and **may or may not be stored**: keepers did not
   * confirm it within 30 seconds, the storage of a needed keeper failed, the producer was closed, or `signal` aborted.
   */
  send(item: Input, options?: SendOptions): Promise<void> {
    const span = this.#startSpan();
    if (span === undefined) return this.#send(item, options, undefined);
    return this.#sendInSpan(span, item, options);
  }

  /** A method of its own, because its closure would make every call of `send()` allocate. */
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
   * Queues an item if that is possible immediately, and returns the outcome. This is the fastest way to
   * send: it creates no promise. `full` means that the producer waits for its consumers (see `lag`),
   * that `send()` calls are pending, or that this turn of the event loop has sent 32,768 items or 4 MiB.
   *
   * @throws `INVALID_VALUE` or `TOO_LARGE`. `TypeError` if the producer has the option `confirm`.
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

  /** An item never begins a trace: a stream may have a million items in a second, and most belong to no request. */
  #startSpan(): Span | undefined {
    const tracing = this.#tracing;
    return tracing?.tracer.hasActiveSpan ? tracing.tracer.start(tracing.span) : undefined;
  }

  /**
   * Waits until the consumer groups of `streams.work()` that have members have finished all items sent so far, and until
   * these items were passed to the network. Consumers that disconnect meanwhile
   * are not waited for. It says nothing about storage. With `confirm`, it also waits until the `send()` calls of those
   * items have resolved or rejected.
   *
   * @throws the reason of `signal` if it aborts.
   */
  async flush(options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    checkOptions("flush()", options, waitOptions);
    return this.#fanOut.flush(options.signal);
  }

  /**
   * A `WritableStream` that sends items with {@link send}. Its end waits until they were passed to the network; the
   * producer stays open. For a stream of Node: `Writable.fromWeb(producer.writable())`.
   */
  writable(): WritableStream<Input> {
    return writableOf(
      (item, options) => this.send(item, options),
      () => this.flush(),
    );
  }

  /**
   * Stops producing: sends what is queued and waits until the consumers have received it, for at most
   * two seconds (`closeDeadlineMs`). What is left then is lost, with a warning; to wait until
   * nothing is queued, call {@link flush} first. Idempotent.
   */
  close(): Promise<void> {
    return this.#fanOut.close("done");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Lets a send wait until it is its turn and there is room. */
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
    // The promise adopts that of the confirmation, if it is resolved with one.
    return this.#sends.add(
      { item, valid, bytes, signal, sinceMs },
      signal,
      bytes.byteLength,
    ) as Promise<void>;
  }

  /** Rejects the waiting sends for which there have been too few keepers for too long. */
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
