// How the first publisher and the first subscriber of a topic find each other without waiting for gossip.
//
// Each offers its role in the catalog, and then synchronizes its catalog with the same few peers, the registrars of
// the topic. Whichever of the two reaches a registrar second learns of the other there, and waits for the link.
import type { Catalog } from "@mosaik/discovery";
import {
  backoffMs,
  condition,
  Deadline,
  type Digest,
  hashText,
  type PeerId,
  rendezvousScore,
  sleep,
} from "@mosaik/primitives";
import { registrarCount, registrarRetry } from "./config.ts";
import type { TopicsEnvironment } from "./environment.ts";
import type { TopicIdentity } from "./rights.ts";

/** The kinds of offers by which the catalog says that a node uses a topic. */
export const offerKinds = { publish: "topic.publisher", subscribe: "topic.subscriber" } as const;

/**
 * Resolves when the registrars have this node's entry, and the catalog has the peers that they know to offer `kind` of
 * the topic. Gives up after `peerWaitMs`, and never rejects.
 */
export async function meetRegistrars(
  environment: TopicsEnvironment,
  { id: topic, name, kind: topicKind }: TopicIdentity,
  kind: string,
): Promise<void> {
  const { context, discovery, tuning, closed } = environment;
  using deadline = new Deadline(context.clock, tuning.peerWaitMs, { signal: closed });
  const { signal } = deadline;
  const asked = new Set<PeerId>();
  try {
    await condition(discovery.joined, (joined) => joined, { signal });
    // A node without seeds has joined at once, although mDNS may be about to find its peers.
    await condition(discovery.searched, (searched) => searched, { signal });
    // A registrar may tell of peers that rank higher, if this node has just joined.
    for (;;) {
      const next = registrarsOf(environment, topic).filter((peer) => !asked.has(peer));
      if (next.length === 0) break;
      for (const peer of next) asked.add(peer);
      await Promise.all(next.map((peer) => synchronize(environment, peer, signal)));
    }
    await condition(discovery.catalog, () => !discovery.isAsking(kind, topic), { signal });
  } catch (error) {
    // The node goes on with the peers that it knows. A subscriber that is found later is told that it missed messages.
    if (closed.aborted) return;
    context.log.warn(
      "this node could not learn within tuning.topics.peerWaitMs who else uses a topic or presence, so it goes on with the peers that it knows: raise that time if nodes start slowly",
      { [topicKind]: name, error },
    );
  }
}

function registrarsOf({ context, discovery }: TopicsEnvironment, topic: Digest): PeerId[] {
  const { peers, me }: Catalog = discovery.catalog.value;
  const connected = context.connections.value;
  const key = hashText(topic);
  const candidates = [...peers.values()]
    .filter(
      ({ peer, partial, addresses }) => !partial && (addresses.length > 0 || connected.has(peer)),
    )
    .map(({ peer }) => ({ peer, score: rendezvousScore(key, hashText(peer)) }))
    .sort((one, other) => other.score - one.score)
    .map(({ peer }) => peer);
  // A partial catalog learns of offers from its source, which is among the connected peers.
  const sources = me.partial ? candidates.filter((peer) => connected.has(peer)) : [];
  return (sources.length > 0 ? sources : candidates).slice(0, registrarCount);
}

async function synchronize(
  { context, discovery }: TopicsEnvironment,
  peer: PeerId,
  signal: AbortSignal,
): Promise<void> {
  for (let failures = 1; failures <= registrarRetry.failuresMax; failures++) {
    try {
      // The first call may join a session that began before this node made its offer.
      await discovery.sync(peer, { signal });
      return await discovery.sync(peer, { signal });
    } catch {
      await sleep(context.clock, backoffMs(registrarRetry, failures, context.random), signal);
    }
  }
}
