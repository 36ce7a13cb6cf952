// How the first publisher and the first subscriber of a topic find each other without waiting for gossip.
//
// Each offers its role in the catalog, and then synchronizes its catalog with the same few peers, the registrars of
// the topic. Whichever of the two reaches a registrar second learns of the other there, and waits for the link.
import type { Catalog } from "@mosaik/discovery";
import { condition, type Digest, type PeerId } from "@mosaik/primitives";
import { backoffMs, hashText, onAbort, rendezvousScore, sleep } from "@mosaik/primitives/internal";
import { registrarCount, registrarRetry } from "./config.ts";
import type { TopicsEnvironment } from "./environment.ts";
import { limitPeerWait, type MayAnswer } from "./peer-wait.ts";
import type { TopicIdentity } from "./rights.ts";

/** The kinds of offers by which the catalog says that a node uses a topic. */
export const offerKinds = { publish: "topic.publisher", subscribe: "topic.subscriber" } as const;

/**
 * Resolves when the registrars have this node's entry, and the catalog has the peers that they know to offer `kind` of
 * the topic. Gives up after `peerWaitMs`, unless the node is still connecting to its seeds or to the registrars that it
 * needs for a majority. Never rejects.
 */
export async function meetRegistrars(
  environment: TopicsEnvironment,
  { id: topic, name, kind: topicKind }: TopicIdentity,
  kind: string,
): Promise<void> {
  const { context, discovery, closed } = environment;
  const asked = new Map<PeerId, Promise<void>>();
  /** For each registrar that is no longer being asked, whether it has answered. */
  const outcomes = new Map<PeerId, boolean>();
  const unfinished = (): PeerId[] =>
    registrarsOf(environment, topic).filter((peer) => !outcomes.has(peer));
  const isConnecting = (mayAnswer: MayAnswer): boolean => {
    if (!discovery.joined.value) return discovery.isJoining;
    // Two nodes that have each reached a majority of the registrars have one in common.
    const registrars = registrarsOf(environment, topic);
    const answers = registrars.filter((peer) => outcomes.get(peer)).length;
    return 2 * answers <= registrars.length && unfinished().some(mayAnswer);
  };
  const waiting = new AbortController();
  const { signal } = waiting;
  using _ = onAbort(closed, () => waiting.abort(closed.reason));
  const limit = limitPeerWait(environment, isConnecting, () => waiting.abort());
  const ask = async (peer: PeerId): Promise<void> =>
    void outcomes.set(peer, await synchronize(environment, peer, signal));
  try {
    await condition(discovery.joined, (joined) => joined, { signal });
    // A node without seeds has joined at once, although mDNS may be about to find its peers.
    await condition(discovery.searched, (searched) => searched, { signal });
    // A registrar may tell of peers that rank higher, if this node has just joined.
    for (;;) {
      const next = unfinished();
      if (next.length === 0) break;
      for (const peer of next) if (!asked.has(peer)) asked.set(peer, ask(peer));
      // A peer that joins meanwhile is asked at once. Otherwise a paused registrar could hold up this loop, while the
      // newcomer, which would answer but has not been asked, keeps extending the wait.
      const hasNewRegistrar = (): boolean => unfinished().some((peer) => !asked.has(peer));
      await Promise.race([
        ...next.map((peer) => asked.get(peer)),
        condition(discovery.catalog, hasNewRegistrar, { signal }),
      ]);
    }
    closed.throwIfAborted(); // a lookup would begin a search that nobody holds
    await condition(discovery.catalog, () => !discovery.isAsking(kind, topic), { signal });
  } catch (error) {
    // The node goes on with the peers that it knows. A subscriber that is found later is told that it missed messages.
    if (closed.aborted) return;
    context.log.warn(
      "this node could not learn in time who else uses a topic or presence, so it goes on with the peers that it knows: check its seeds, or raise tuning.topics.peerWaitMs and connectWaitMs if nodes start slowly",
      { [topicKind]: name, unanswered: unfinished(), error },
    );
  } finally {
    limit.cancel();
    // Peers that were asked, but have been outranked since, need not be asked again.
    waiting.abort();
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

/** Resolves to false if the peer has failed too often. */
async function synchronize(
  { context, discovery }: TopicsEnvironment,
  peer: PeerId,
  signal: AbortSignal,
): Promise<boolean> {
  for (let failures = 1; failures <= registrarRetry.failuresMax; failures++) {
    try {
      // The first call may join a session that began before this node made its offer.
      await discovery.sync(peer, { signal });
      await discovery.sync(peer, { signal });
      return true;
    } catch {
      await sleep(context.clock, backoffMs(registrarRetry, failures, context.random), signal);
    }
  }
  return false;
}
