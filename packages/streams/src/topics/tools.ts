// What the command line needs beyond `node.topics`. A program finds a refusal in its log, but a command must report it.
import type { PeerId } from "@mosaik/primitives";
import { abortable } from "@mosaik/primitives/internal";
import { encodeTopicValue, type TopicDefinition } from "./define-topic.ts";
import { exchange } from "./exchange.ts";
import { offerKinds } from "./registrars.ts";
import type { Topics } from "./topics.ts";
import type { TopicWarning } from "./warnings.ts";

/** What became of the message of {@link publishAndClose}. */
interface PublishReport {
  /** The nodes to which it was sent, because they have a matching pattern. */
  readonly subscribers: readonly PeerId[];
  /** The nodes that subscribe to some subjects of the topic, but have no link to this node. */
  readonly unlinked: readonly PeerId[];
  /** The first sign that a node has refused the message, or has not confirmed it. */
  readonly warning: TopicWarning | undefined;
}

/** Publishes one message, and closes the service, which waits until the subscribers have confirmed it. */
export async function publishAndClose(
  topics: Topics,
  topic: TopicDefinition<unknown>,
  subject: string,
  value: unknown,
  signal: AbortSignal,
): Promise<PublishReport> {
  encodeTopicValue(topic, value); // refuses a bad value before any subscriber is disturbed
  const publisher = topics[exchange].publisher(topic);
  let warning: TopicWarning | undefined;
  publisher.warnings.listener = (next) => {
    warning ??= next;
  };
  const { discovery } = publisher.environment;
  const offering = (): PeerId[] =>
    discovery.catalog.value.offering(offerKinds.subscribe, topic.id).map(({ peer }) => peer);
  // Subscribers cannot dial a node behind a port-forward, but they use a connection that it has opened.
  void Promise.allSettled(offering().map((peer) => discovery.sync(peer, { signal })));
  await abortable(publisher.ready, signal);
  const links = publisher.describe().subscribers;
  const unlinked = offering().filter((peer) => !(peer in links));
  const subscribers = publisher.subscribersOf(subject);
  await topics.publish(topic, subject, value);
  await topics.close();
  return { subscribers, unlinked, warning };
}

/** Passes the warnings about this node's subscriptions to a topic to `listener`. Call it right before subscribing. */
export function onSubscriberWarning(
  topics: Topics,
  topic: TopicDefinition<unknown>,
  listener: (warning: TopicWarning) => void,
): void {
  topics[exchange].subscriber(topic).warnings.listener = listener;
}
