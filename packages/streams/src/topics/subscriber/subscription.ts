import type { PeerId } from "@mosaik/primitives";
import { detached, inspectable, isPromise, onAbort } from "@mosaik/primitives/internal";
import type { TopicFormat } from "../define-topic.ts";
import { topicsMetrics } from "../diagnostics.ts";
import { grantFor } from "../rights.ts";
import type { Incoming, Receiver, TopicGap, TopicGapReason } from "./incoming.ts";
import type { Subscriber } from "./subscriber.ts";

/** A message of a topic. */
export interface TopicMessage<Value> {
  /** The subject to which it was published. */
  readonly subject: string;
  /** Each subscription gets its own copy, which it may change. */
  readonly value: Value;
  /** The node that published it. */
  readonly publisher: PeerId;
  /** How many messages the subscription has missed since the previous one. A loss of unknown size counts as 1. */
  readonly missed: number;
}

/** Options of `node.topics.subscribe()`. */
export interface TopicSubscribeOptions<Value> {
  /**
   * Receives the messages instead of a `for await` loop, without a buffer. It is called
   * synchronously, and in each publisher's order across all subscriptions to the topic on this
   * node. A promise that it returns is not awaited, and its errors are logged.
   */
  readonly onMessage?: ((message: TopicMessage<Value>) => unknown) | undefined;
  /** Called when messages were missed, even if no further message follows. Default: the loss is logged as a warning. */
  readonly onGap?: ((gap: TopicGap) => unknown) | undefined;
  /**
   * The size of the buffer for a `for await` loop, in bytes. If more is left unread at the end of
   * a turn of the event loop, the oldest messages are dropped. Default: 16 MiB.
   */
  readonly bufferBytes?: number | undefined;
  /**
   * Whether the subscription also receives the messages that this node publishes. Default: true.
   */
  readonly own?: boolean | undefined;
  /** Closes the subscription when it aborts, without an error, even while `subscribe()` is still waiting. */
  readonly signal?: AbortSignal | undefined;
}

/** A subscription to the subjects that match a pattern. Leaving a `for await` loop over it closes it. */
export interface TopicSubscription<Value>
  extends AsyncIterable<TopicMessage<Value>>,
    AsyncDisposable {
  readonly pattern: string;
  /**
   * The total number of messages that the subscription has missed. A loss of unknown size counts as
   * 1.
   */
  readonly missed: number;
  /** Ends the subscription and its loop, and discards its buffered messages. Idempotent. */
  close(): Promise<void>;
}

const warnings: Readonly<Record<TopicGapReason, string>> = {
  "buffer-full":
    "a subscription has missed messages because it is not read fast enough: read faster, raise bufferBytes, or handle the gap with onGap",
  "slow-node":
    "a subscription has missed messages because this node or its connection is too slow for a publisher: handle the gap with onGap",
  disconnected:
    "a subscription may have missed messages because a publisher was not connected: handle the gap with onGap",
  "not-allowed":
    "a publisher refuses a subscription: this node must match allow.subscribe, and have the grant if the network checks grants",
  unreadable: "a subscription has missed a message that does not fit this node's schema or codec",
};

/** What subscriptions with a handler and subscriptions with a buffer have in common. */
export abstract class BaseSubscription<Value> implements TopicSubscription<Value>, Receiver {
  readonly pattern: string;
  readonly #subscriber: Subscriber;
  readonly #format: TopicFormat<Value>;
  readonly #onGap: TopicSubscribeOptions<Value>["onGap"];
  /** The publisher whose messages are left out. */
  readonly #ignored: PeerId | undefined;
  #aborting: Disposable | undefined;
  #missed = 0;
  #isClosed = false;

  constructor(
    subscriber: Subscriber,
    format: TopicFormat<Value>,
    pattern: string,
    { onGap, own = true }: TopicSubscribeOptions<Value>,
  ) {
    this.pattern = pattern;
    this.#subscriber = subscriber;
    this.#format = format;
    this.#onGap = onGap;
    this.#ignored = own ? undefined : subscriber.environment.context.peer;
  }

  /** Closes the subscription when the signal aborts, or now if it has already aborted. */
  closeOnAbort(signal: AbortSignal | undefined): void {
    this.#aborting = onAbort(signal, () => void this.close());
  }

  get missed(): number {
    return this.#missed;
  }

  abstract receive(message: Incoming): void;
  abstract miss(loss: TopicGap): void;
  abstract [Symbol.asyncIterator](): AsyncIterator<TopicMessage<Value>>;

  /** Takes no more messages. Those that wait can still be read. */
  end(): void {
    this.#isClosed = true;
    this.#aborting?.[Symbol.dispose]();
    this.#subscriber.remove(this.pattern, this);
  }

  async close(): Promise<void> {
    this.end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  protected get isClosed(): boolean {
    return this.#isClosed;
  }

  protected wants({ publisher }: Incoming): boolean {
    return !this.#isClosed && publisher !== this.#ignored;
  }

  /** Decodes a message. If it is unreadable, reports that and returns `undefined`. */
  protected read(message: Incoming, missed: number): TopicMessage<Value> | undefined {
    const { subject, publisher } = message;
    try {
      return { subject, value: message.decode(this.#format), publisher, missed };
    } catch (error) {
      this.#missed++;
      this.#subscriber.mismatch.record();
      this.report({ count: 1, reason: "unreadable", publisher }, error);
      return undefined;
    }
  }

  /** Adds to `missed`, and returns the number. */
  protected count(messages: number | undefined = 1): number {
    this.#missed += messages;
    return messages;
  }

  /** Tells the application of a loss, or else the log. */
  protected report(loss: TopicGap, error?: unknown): void {
    const { count, reason, publisher } = loss;
    const { environment, topic } = this.#subscriber;
    const { pattern } = this;
    environment.context.meter.counter(topicsMetrics.missed, reason).add(count);
    if (this.#onGap !== undefined) this.call(this.#onGap, loss);
    // These two are mistakes in the configuration, and `onGap` gets too little to find them.
    if (this.#onGap !== undefined && reason !== "not-allowed" && reason !== "unreadable") return;
    this.#subscriber.warnings.warn(warnings[reason], {
      pattern,
      publisher,
      ...(count !== undefined && { count }),
      ...(reason === "not-allowed" && { grant: grantFor(topic, "subscribe", pattern) }),
      ...(error !== undefined && { error }),
    });
  }

  /** Calls a handler of the application, whose errors must not reach the publisher or other subscriptions. */
  protected call<Argument>(handler: (argument: Argument) => unknown, argument: Argument): void {
    try {
      const result = detached(() => handler(argument));
      if (isPromise(result)) result.then(undefined, (error) => this.#logFailure(error));
    } catch (error) {
      this.#logFailure(error);
    }
  }

  #logFailure(error: unknown): void {
    const { environment, topic } = this.#subscriber;
    const facts = { topic: topic.name, pattern: this.pattern, error: inspectable(error) };
    environment.context.log.error("the handler of a subscription threw an error", facts);
  }
}

/** A subscription that passes each message to `onMessage` at once. */
export class HandledSubscription<Value> extends BaseSubscription<Value> {
  readonly #onMessage: (message: TopicMessage<Value>) => unknown;
  /** The value of `missed` when the handler was last called. */
  #missedBefore = 0;

  constructor(
    subscriber: Subscriber,
    format: TopicFormat<Value>,
    pattern: string,
    options: TopicSubscribeOptions<Value>,
    onMessage: (message: TopicMessage<Value>) => unknown,
  ) {
    super(subscriber, format, pattern, options);
    this.#onMessage = onMessage;
  }

  receive(incoming: Incoming): void {
    if (!this.wants(incoming)) return;
    const message = this.read(incoming, this.missed - this.#missedBefore);
    if (message === undefined) return;
    this.#missedBefore = this.missed;
    this.call(this.#onMessage, message);
  }

  miss(loss: TopicGap): void {
    if (this.isClosed) return;
    this.count(loss.count);
    this.report(loss);
  }

  [Symbol.asyncIterator](): never {
    throw new TypeError("a subscription with onMessage cannot be iterated: use one or the other");
  }
}
