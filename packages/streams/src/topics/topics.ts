import type { Discovery } from "@mosaik/discovery";
import {
  checkDefinition,
  checkInteger,
  checkOptions,
  checkType,
  type OptionNames,
  readTuning,
  waitUnlessAborted,
} from "@mosaik/primitives/internal";
import type { ServiceContext, ServiceFactory } from "@mosaik/transport";
import { itemBytesMax } from "../config.ts";
import { version } from "../version.ts";
import { type TopicsOptions, topicsDefaults } from "./config.ts";
import { encodeTopicValue, type TopicDefinition } from "./define-topic.ts";
import type { TopicsEnvironment } from "./environment.ts";
import { Exchange, exchange } from "./exchange.ts";
import { burstTooLarge } from "./publisher/overflow.ts";
import { type SubjectPattern, textOfSubjects } from "./subject-tags.ts";
import { checkSubject } from "./subjects.ts";
import { BufferedSubscription } from "./subscriber/buffered-subscription.ts";
import { Buffers } from "./subscriber/buffers.ts";
import {
  BaseSubscription,
  HandledSubscription,
  type TopicSubscribeOptions,
  type TopicSubscription,
} from "./subscriber/subscription.ts";

const subscribeOptions: OptionNames<TopicSubscribeOptions<never>> = {
  onMessage: true,
  onGap: true,
  bufferBytes: true,
  own: "boolean",
  signal: true,
};

const queued = Promise.resolve();

/**
 * Creates the topics service for `composeNode`: pub/sub on subjects whose names appear at run time. Every node of
 * `createNode` has it already.
 *
 * @throws `RangeError` if a value of `tuning` is not a number above 0.
 * @example
 * ```ts
 * import { discovery } from "@mosaik/discovery";
 * import { topics } from "@mosaik/streams/topics";
 *
 * export const services = { discovery: discovery(), topics: topics() };
 * ```
 */
export function topics(
  options: TopicsOptions = {},
): ServiceFactory<Topics, { discovery: Discovery }> {
  checkOptions("topics()", options, { tuning: true });
  const tuning = readTuning("the tuning of topics", options.tuning, topicsDefaults);
  return {
    package: { name: "@mosaik/streams", version },
    dependencies: ["discovery"],
    create: (context, { discovery }) => new Topics(context, discovery, tuning),
  };
}

/** Publishes messages to topics and subscribes to them (pub/sub). It is `node.topics`. */
export class Topics {
  /** @internal For the presence service. */
  readonly [exchange]: Exchange;
  /** @internal The clock, the log and the other ports of the node, for adapters that build on topics. */
  readonly context: ServiceContext;
  readonly #buffers: Buffers;
  #closing: Promise<void> | undefined;
  /** True once a terminating node sends no more messages. */
  #isTerminated = false;

  /** @internal */
  constructor(context: ServiceContext, discovery: Discovery, tuning: TopicsEnvironment["tuning"]) {
    this.context = context;
    this[exchange] = new Exchange(context, discovery, tuning);
    this.#buffers = new Buffers(context.clock, tuning.totalBufferBytes);
    context.lifecycle.onTerminate("hand-over", () => {
      this.#isTerminated = true;
      return this[exchange].drain("topic");
    });
    context.lifecycle.onTerminate("leave", () => this[exchange].drain("presence"));
  }

  /** @internal The memory that this node's messages take while they wait to be sent, in bytes. */
  get unsentBytes(): number {
    return this[exchange].unsentBytes;
  }

  /**
   * Publishes a value to the current subscribers of a subject, on this node and on other nodes.
   * Messages are not stored. The messages that one node publishes to one topic arrive in order, and
   * at most once.
   *
   * Resolves when the message is queued, not when it has arrived. It waits for busy nodes, so
   * that they miss nothing, even of a burst of calls that are not awaited one by one. It never
   * waits for a slow subscription, and waits about three seconds for a stalled node. Close the node
   * before the process exits, or the queued messages are lost.
   *
   * There is no order between publishers or between topics. Between nodes with the same Zod 4 schema and the default
   * codec, messages travel packed, without names and types, which takes less time and memory.
   *
   * A script without `seeds` gives the other nodes only about 0.3 seconds to answer through mDNS, so pass `seeds` if
   * it must not overlook a subscriber.
   *
   * @param subject - Tokens separated by dots, such as `room.42`, without wildcards or whitespace.
   * To insert a value, write `` subject`room.${id}` ``.
   * @throws `RangeError` if the subject is invalid, `INVALID_VALUE` if the value does not match the
   * schema, `TOO_LARGE` if it exceeds 4 MiB, `OVERLOADED` if 512 MiB of earlier messages are still
   * waiting (`tuning.topics.burstBytes`), and `CLOSED` if the node is closed. In each case nothing
   * was published.
   * @throws `UNKNOWN_OUTCOME` if a burst has blocked this process for so long that a subscribing
   * node has given up on it, or if this node closes before the message could be sent.
   * @example
   * ```ts
   * await node.topics.publish(Chat, "room.42", { text: "hello" });
   * ```
   */
  publish<Value, Input = Value>(
    definition: TopicDefinition<Value, Input>,
    subject: string,
    value: NoInfer<Input>,
  ): Promise<void> {
    // Not an async function, which would allocate a promise for every message.
    try {
      checkTopic(definition);
      checkSubject(subject);
      const wanted = this[exchange].wantedForm(definition);
      const packed = wanted?.encodeBorrowed(value, itemBytesMax);
      const bytes = packed ?? encodeTopicValue(definition, value);
      const form = packed && wanted;
      if (this.#isTerminated) {
        this.context.lifecycle.warnOfPending("publish()");
        return this.context.lifecycle.untilExit();
      }
      const publisher = this[exchange].publisher(definition);
      // This node's own loops cannot read before the caller yields, so their buffers hold a whole burst until then.
      const { burstBytes } = publisher.environment.tuning;
      if (this.#buffers.bytesInTurn >= burstBytes) throw burstTooLarge(definition.name, burstBytes);
      const wait = publisher.publish(subject, bytes, form);
      this[exchange].subscribers.get(definition.id)?.dispatchOwn(subject, bytes, form);
      return wait ?? queued;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Subscribes to a subject or a pattern. Once this has resolved, the subscription
   * receives everything that a connected node publishes, or is told that it has missed messages.
   * The call waits 2 seconds for a publisher that does not answer, or up to 15 seconds while the
   * first link to that publisher is being set up. If `signal` aborts or the node closes meanwhile,
   * the call resolves with a subscription that has ended.
   *
   * The subscription may also receive messages that were published just before. A node closes its links for a topic
   * with its last subscription, and using the topic again takes as long as its first use.
   *
   * @param subjects - One subject as a string, or several as a pattern, such as
   * `` pattern`room.*` ``. A string cannot have wildcards.
   * @throws `RangeError` if the subject is invalid or has a wildcard, and `CLOSED` if the node is closed.
   * @example
   * ```ts
   * const rooms = await node.topics.subscribe(Chat, pattern`room.*`);
   * await node.topics.publish(Chat, "room.42", { text: "hello" });
   * for await (const { subject, value } of rooms) {
   *   console.log(subject, value.text); // room.42 hello
   *   break; // leaving the loop closes the subscription
   * }
   * ```
   */
  async subscribe<Value, Input = Value>(
    definition: TopicDefinition<Value, Input>,
    subjects: string | SubjectPattern,
    options: TopicSubscribeOptions<Value> = {},
  ): Promise<TopicSubscription<Value>> {
    checkTopic(definition);
    const pattern = textOfSubjects(subjects);
    checkSubscribeOptions(options);
    const { onMessage, signal } = options;
    const subscriber = this[exchange].subscriber(definition);
    const subscription =
      onMessage === undefined
        ? new BufferedSubscription(subscriber, definition, pattern, options, this.#buffers)
        : new HandledSubscription(subscriber, definition, pattern, options, onMessage);
    const applied = subscriber.add(pattern, subscription);
    subscription.closeOnAbort(signal);
    await waitUnlessAborted(applied, signal);
    return subscription;
  }

  /**
   * Ends all subscriptions, whose waiting messages can still be read. Then waits up to 5 seconds until other nodes have
   * received what this node published. Idempotent.
   * @internal
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  #close(): Promise<void> {
    const closing = this[exchange].close();
    for (const subscriber of this[exchange].subscribers.values()) {
      for (const receiver of subscriber.receivers()) {
        if (receiver instanceof BaseSubscription) receiver.end();
      }
    }
    return closing;
  }
}

function checkTopic(definition: { readonly kind: string }): void {
  if (definition?.kind === "topic") return;
  checkDefinition(definition, "defineTopic");
  checkType("the first argument", "a definition made by defineTopic()", definition, false);
}

function checkSubscribeOptions<Value>(options: TopicSubscribeOptions<Value>): void {
  checkOptions("subscribe()", options, subscribeOptions);
  for (const name of ["onMessage", "onGap"] as const) {
    const handler = options[name];
    checkType(name, "a function", handler, handler === undefined || typeof handler === "function");
  }
  if (options.bufferBytes === undefined) return;
  checkInteger("bufferBytes", options.bufferBytes, 1);
  if (options.onMessage === undefined) return;
  throw new TypeError("bufferBytes has no effect with onMessage, which gets each message at once");
}
