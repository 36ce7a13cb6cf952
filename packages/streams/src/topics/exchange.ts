import type { Discovery } from "@mosaik/discovery";
import { type Digest, decodeId, MosaikError } from "@mosaik/primitives";
import { invariant, type PackedForm } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { openWithinMs } from "./config.ts";
import { packedFormOfTopic, type TopicDefinition } from "./define-topic.ts";
import { TopicsSection } from "./diagnostics.ts";
import type { TopicsEnvironment } from "./environment.ts";
import { LateSubscribers } from "./late-subscribers.ts";
import { type PublishedState, Publisher } from "./publisher/publisher.ts";
import type { SubscriberLink } from "./publisher/subscriber-link.ts";
import { ReleasedTopics } from "./released-topics.ts";
import type { TopicIdentity } from "./rights.ts";
import type { SubscriberListener } from "./subscriber/source.ts";
import { Subscriber } from "./subscriber/subscriber.ts";
import { type LinkMessage, type TopicLink, TopicProtocol } from "./wire.ts";

/** The key under which the topics service gives its {@link Exchange} to the presence service. */
export const exchange: unique symbol = Symbol("exchange");

/**
 * The exchange of encoded messages between nodes. It starts a publisher or a subscriber when a topic is used, and
 * releases each when it reports that it is unused.
 */
export class Exchange {
  readonly #environment: TopicsEnvironment;
  /** The definition of each topic that is in use, whose codec and rules apply. */
  readonly #definitions = new Map<Digest, TopicIdentity>();
  readonly #publishers = new Map<Digest, Publisher>();
  readonly #subscribers = new Map<Digest, Subscriber>();
  readonly #released = new ReleasedTopics((id) => this.#lateSubscribers.delete(id));
  readonly #lateSubscribers: LateSubscribers;
  readonly #server: Disposable;
  readonly #closed = new AbortController();
  #isClosing = false;

  constructor(context: ServiceContext, discovery: Discovery, tuning: TopicsEnvironment["tuning"]) {
    const closed = this.#closed.signal;
    this.#environment = {
      context,
      discovery,
      tuning,
      closed,
      queued: { bytes: 0 },
      overflowing: { bytes: 0 },
    };
    this.#server = context.serve(TopicProtocol, (link) => this.#accept(link));
    this.#lateSubscribers = new LateSubscribers(this.#environment, (id) => this.#resume(id));
    context.diagnostics.addSection(TopicsSection, () => ({
      published: describeAll(this.#publishers),
      subscribed: describeAll(this.#subscribers),
    }));
  }

  /**
   * The publisher of a topic. `state` counts only if this call starts it.
   *
   * @throws `CLOSED`; `TypeError` if the node uses another definition of this name.
   */
  publisher(topic: TopicIdentity, state?: PublishedState): Publisher {
    this.#use(topic);
    return this.#publishers.get(topic.id) ?? this.#startPublisher(topic, state);
  }

  /**
   * The subscriber of a topic. `listener` counts only if this call starts it.
   *
   * @throws `CLOSED`; `TypeError` if the node uses another definition of this name.
   */
  subscriber(topic: TopicIdentity, listener?: SubscriberListener): Subscriber {
    this.#use(topic);
    return this.#subscribers.get(topic.id) ?? this.#startSubscriber(topic, listener);
  }

  /** The packed form of a topic, if some subscriber can be sent it now. It starts no publisher. */
  wantedForm<Value, Input>(topic: TopicDefinition<Value, Input>): PackedForm<Value> | undefined {
    const form = packedFormOfTopic(topic);
    return form && this.#publishers.get(topic.id)?.wants(form.id) ? form : undefined;
  }

  /** The subscribers that are in use, by the ids of their topics. */
  get subscribers(): ReadonlyMap<Digest, Subscriber> {
    return this.#subscribers;
  }

  get unsentBytes(): number {
    return this.#environment.queued.bytes + this.#environment.overflowing.bytes;
  }

  /** Drains the links to the subscribers of one kind, for a terminating node. Its own subscriptions stay open. */
  async drain(kind: TopicIdentity["kind"]): Promise<void> {
    const publishers = [...this.#publishers.values()].filter(({ topic }) => topic.kind === kind);
    await Promise.all(publishers.map((publisher) => publisher.close()));
  }

  /** Ends the links to publishers, and drains the links to subscribers. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#lateSubscribers.close();
    for (const subscriber of this.#subscribers.values()) subscriber.close();
    await Promise.all([...this.#publishers.values()].map((publisher) => publisher.close()));
    for (const [id, publisher] of this.#publishers) {
      // A node that subscribes to its own topic may well be meant to run alone.
      if (publisher.topic.kind === "topic" && !this.#subscribers.has(id)) publisher.warnIfAlone();
    }
    this.#closed.abort();
    this.#server[Symbol.dispose]();
  }

  /** Starts a released publisher again, so that its subscribers learn what they have missed. */
  #resume(id: Digest): void {
    const topic = this.#definitions.get(id) ?? this.#released.get(id);
    invariant(topic !== undefined, "subscribers are sought only for remembered topics");
    this.publisher(topic);
  }

  #startPublisher(topic: TopicIdentity, state: PublishedState | undefined): Publisher {
    const publisher: Publisher = new Publisher(this.#environment, topic, {
      state,
      publishedAt: this.#released.get(topic.id)?.publishedAt,
      unused: (publishedAt) => {
        this.#publishers.delete(topic.id);
        this.#remember(publisher.topic, publishedAt);
        if (topic.kind === "topic" && this.#released.get(topic.id)?.publishedAt !== undefined)
          this.#lateSubscribers.add(topic.id);
        state?.released();
        void publisher.close();
      },
    });
    this.#publishers.set(topic.id, publisher);
    this.#lateSubscribers.delete(topic.id);
    return publisher;
  }

  #startSubscriber(topic: TopicIdentity, listener: SubscriberListener | undefined): Subscriber {
    const subscriber: Subscriber = new Subscriber(this.#environment, topic, listener, () => {
      this.#subscribers.delete(topic.id);
      this.#remember(subscriber.topic);
      this.#publishers.get(topic.id)?.noteOwnSubscriber();
      listener?.released();
      subscriber.close();
    });
    this.#subscribers.set(topic.id, subscriber);
    return subscriber;
  }

  #remember(topic: TopicIdentity, publishedAt?: number): void {
    const { id } = topic;
    this.#released.add(topic, publishedAt);
    if (!this.#publishers.has(id) && !this.#subscribers.has(id)) this.#definitions.delete(id);
  }

  #use(topic: TopicIdentity): void {
    if (this.#isClosing) throw new MosaikError("CLOSED", "the topics service is closed");
    const known = this.#definitions.get(topic.id) ?? this.#released.get(topic.id);
    if (known === topic) return;
    // All users of a topic on a node share its links, so a laxer definition would undo the rules of a stricter one.
    const hasSameRules =
      known?.allow?.publish === topic.allow?.publish &&
      known?.allow?.subscribe === topic.allow?.subscribe;
    const mayReplace = hasSameRules || this.#environment.context.lifecycle.hasHotReloads;
    if (known !== undefined && (known.codec.id !== topic.codec.id || !mayReplace)) {
      throw new TypeError(
        `this node already uses the ${topic.kind} "${topic.name}" with another codec or other allow rules: define it once, and import that definition everywhere`,
      );
    }
    this.#definitions.set(topic.id, topic);
    for (const side of [this.#publishers.get(topic.id), this.#subscribers.get(topic.id)]) {
      if (side !== undefined) side.topic = topic;
    }
  }

  #accept(link: TopicLink): void {
    const timer = this.#environment.context.clock.after(openWithinMs, () => link.close("timeout"));
    let accepted: SubscriberLink | undefined;
    link.listen({
      message: (message) => {
        if (accepted !== undefined) return accepted.message(message);
        timer.cancel();
        accepted = this.#open(link, message);
      },
      drained: () => accepted?.drained(),
      closed: (reason) => {
        timer.cancel();
        accepted?.closed(reason);
      },
    });
  }

  #open(link: TopicLink, message: LinkMessage): SubscriberLink | undefined {
    const { context, discovery } = this.#environment;
    if (message.kind !== "open") return void link.close("protocol-violation");
    const id = decodeId<Digest>(message.topic);
    const publisher = this.#publishers.get(id);
    if (publisher === undefined) {
      const publishedAt = this.#released.get(id)?.publishedAt;
      if (publishedAt !== undefined)
        link.send({
          kind: "released",
          idleMs: Math.floor(context.clock.monotonic() - publishedAt),
        });
      return void link.close("not-found");
    }
    const { codec } = publisher.topic;
    if (codec.id !== message.codec) {
      const warning = "a subscriber uses another codec for this topic, so it gets no messages";
      publisher.warnings.warn(warning, { peer: link.peer, codec: message.codec });
      publisher.attached(link.peer);
      return void link.close("incompatible", codec.id);
    }
    const added = discovery.addEntry(message.entry);
    // A catalog that is full, or partial, may not keep the entry.
    const given = added.ok && added.value.peer === link.peer ? added.value : undefined;
    const info = discovery.info(link.peer) ?? (given && { ...given, rttMs: link.rttMs });
    if (info === undefined) return void link.close("cancelled", "the catalog entry was refused");
    return publisher.accept(link, info, message.form);
  }
}

function describeAll<Description>(
  sides: ReadonlyMap<Digest, { describe(): Description }>,
): Record<string, Description> {
  return Object.fromEntries([...sides].map(([id, side]) => [id, side.describe()]));
}
