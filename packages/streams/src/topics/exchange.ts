import type { Discovery } from "@mosaik/discovery";
import { type Digest, decodeId, MosaikError } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { openWithinMs } from "./config.ts";
import { TopicsSection } from "./diagnostics.ts";
import type { TopicsEnvironment } from "./environment.ts";
import { Publisher } from "./publisher/publisher.ts";
import type { StateSnapshot, SubscriberLink } from "./publisher/subscriber-link.ts";
import type { TopicIdentity } from "./rights.ts";
import type { SubscriberListener } from "./subscriber/source.ts";
import { Subscriber } from "./subscriber/subscriber.ts";
import { type LinkMessage, type TopicLink, TopicProtocol } from "./wire.ts";

/** The key under which the topics service gives its {@link Exchange} to the presence service. */
export const exchange: unique symbol = Symbol("exchange");

/** The exchange of encoded messages between nodes. It starts a publisher or a subscriber at the first use of a topic. */
export class Exchange {
  readonly #environment: TopicsEnvironment;
  /** The definition of each topic that is in use, whose codec and rules apply. */
  readonly #definitions = new Map<Digest, TopicIdentity>();
  readonly #publishers = new Map<Digest, Publisher>();
  readonly #subscribers = new Map<Digest, Subscriber>();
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
    context.diagnostics.addSection(TopicsSection, () => ({
      published: describeAll(this.#publishers),
      subscribed: describeAll(this.#subscribers),
    }));
  }

  /**
   * The publisher of a topic. `snapshot` counts at the first call only.
   *
   * @throws `CLOSED`; `TypeError` if the node uses another definition of this name.
   */
  publisher(topic: TopicIdentity, snapshot?: StateSnapshot): Publisher {
    this.#use(topic);
    let publisher = this.#publishers.get(topic.id);
    if (publisher === undefined) {
      publisher = new Publisher(this.#environment, topic, snapshot);
      this.#publishers.set(topic.id, publisher);
    }
    return publisher;
  }

  /**
   * The subscriber of a topic. `listener` counts at the first call only.
   *
   * @throws `CLOSED`; `TypeError` if the node uses another definition of this name.
   */
  subscriber(topic: TopicIdentity, listener?: SubscriberListener): Subscriber {
    this.#use(topic);
    let subscriber = this.#subscribers.get(topic.id);
    if (subscriber === undefined) {
      subscriber = new Subscriber(this.#environment, topic, listener);
      this.#subscribers.set(topic.id, subscriber);
    }
    return subscriber;
  }

  /** The subscribers that have been started, by the ids of their topics. */
  get subscribers(): ReadonlyMap<Digest, Subscriber> {
    return this.#subscribers;
  }

  get unsentBytes(): number {
    return this.#environment.queued.bytes + this.#environment.overflowing.bytes;
  }

  /** Ends the links to publishers, and drains the links to subscribers. */
  async close(): Promise<void> {
    this.#isClosing = true;
    for (const subscriber of this.#subscribers.values()) subscriber.close();
    await Promise.all([...this.#publishers.values()].map((publisher) => publisher.close()));
    for (const [id, publisher] of this.#publishers) {
      // A node that subscribes to its own topic may well be meant to run alone.
      if (publisher.topic.kind === "topic" && !this.#subscribers.has(id)) publisher.warnIfAlone();
    }
    this.#closed.abort();
    this.#server[Symbol.dispose]();
  }

  #use(topic: TopicIdentity): void {
    if (this.#isClosing) throw new MosaikError("CLOSED", "the topics service is closed");
    const known = this.#definitions.get(topic.id);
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
    const { discovery } = this.#environment;
    if (message.kind !== "open") return void link.close("protocol-violation");
    const publisher = this.#publishers.get(decodeId<Digest>(message.topic));
    if (publisher === undefined) return void link.close("not-found");
    const { codec } = publisher.topic;
    if (codec.id !== message.codec) {
      publisher.attached(link.peer);
      return void link.close("incompatible", codec.id);
    }
    const added = discovery.addEntry(message.entry);
    // A catalog that is full, or partial, may not keep the entry.
    const given = added.ok && added.value.peer === link.peer ? added.value : undefined;
    const info = discovery.info(link.peer) ?? (given && { ...given, rttMs: link.rttMs });
    if (info === undefined) return void link.close("cancelled", "the catalog entry was refused");
    return publisher.accept(link, info);
  }
}

function describeAll<Description>(
  sides: ReadonlyMap<Digest, { describe(): Description }>,
): Record<string, Description> {
  return Object.fromEntries([...sides].map(([id, side]) => [id, side.describe()]));
}
