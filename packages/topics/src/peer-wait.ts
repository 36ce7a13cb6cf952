import type { PeerId, Timer } from "@mosaik/primitives";
import { connectChecks } from "./config.ts";
import type { TopicsEnvironment } from "./environment.ts";

/** Tells whether a peer that has not answered yet shows no sign of being paused, dead or out of reach. */
export type MayAnswer = (peer: PeerId) => boolean;

/**
 * Calls `giveUp` after `peerWaitMs`, or later for as long as `isConnecting` returns true, but after `connectWaitMs` at
 * the latest. Time alone cannot tell a paused peer from one to which a busy machine is still connecting.
 */
export function limitPeerWait(
  environment: TopicsEnvironment,
  isConnecting: (mayAnswer: MayAnswer) => boolean,
  giveUp: () => void,
): Timer {
  const { context, tuning } = environment;
  const { clock } = context;
  const endsAt = clock.monotonic() + tuning.connectWaitMs;
  let mayAnswer: MayAnswer | undefined;
  const check = (): void => {
    mayAnswer ??= probing(environment);
    const leftMs = endsAt - clock.monotonic();
    if (leftMs < 1 || !isConnecting(mayAnswer)) return giveUp();
    timer = clock.after(Math.min(leftMs, connectChecks.intervalMs), check);
  };
  let timer = clock.after(tuning.peerWaitMs, check);
  return { cancel: () => timer.cancel() };
}

/** Judges a connected peer by its pings, and any other by trying to reach it. */
function probing({ context, discovery }: TopicsEnvironment): MayAnswer {
  const failures = new Map<PeerId, number>();
  const underWay = new Set<PeerId>();
  return (peer) => {
    const connection = context.connections.value.get(peer);
    if (connection !== undefined) return connection.isResponsive;
    const failed = failures.get(peer) ?? 0;
    const hasAddress = (discovery.catalog.value.peers.get(peer)?.addresses.length ?? 0) > 0;
    if (!hasAddress || failed >= connectChecks.failuresMax) return false;
    if (!underWay.has(peer)) {
      underWay.add(peer);
      void discovery
        .sync(peer)
        .catch(() => failures.set(peer, failed + 1))
        .finally(() => underWay.delete(peer));
    }
    return true;
  };
}
