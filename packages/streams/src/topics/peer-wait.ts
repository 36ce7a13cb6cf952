import type { PeerId, Timer } from "@mosaik/primitives";
import { connectChecks } from "./config.ts";
import type { TopicsEnvironment } from "./environment.ts";

/** Tells whether a peer that has not answered yet shows no sign of being paused, dead or out of reach. */
export type MayAnswer = (peer: PeerId) => boolean;

/**
 * Calls `giveUp` once this process has been running for `peerWaitMs`. It keeps waiting for as long as
 * `isWorthWaiting` returns true, but for `connectWaitMs` at most. Time alone cannot tell a paused peer from a peer to
 * which a busy machine is still connecting, or whose long answer is still arriving.
 */
export function limitPeerWait(
  environment: TopicsEnvironment,
  isWorthWaiting: (mayAnswer: MayAnswer) => boolean,
  giveUp: () => void,
): Timer {
  const { context, tuning } = environment;
  const { clock } = context;
  const { intervalMs } = connectChecks;
  const endsAt = clock.monotonic() + Math.max(tuning.peerWaitMs, tuning.connectWaitMs);
  let owedMs = tuning.peerWaitMs;
  let mayAnswer: MayAnswer | undefined;
  let timer: Timer;
  const checkAfter = (delayMs: number): void => {
    const dueAt = clock.monotonic() + delayMs;
    // Only the planned delays count, so a pause of this process is not held against the peer.
    owedMs -= delayMs;
    timer = clock.after(delayMs, () => check(clock.monotonic() - dueAt > intervalMs));
  };
  const check = (wasPaused: boolean): void => {
    const leftMs = endsAt - clock.monotonic();
    if (leftMs < 1) return giveUp();
    if (owedMs > 0) return checkAfter(Math.min(leftMs, owedMs, intervalMs));
    mayAnswer ??= probing(environment);
    // After a pause, timers fire before the sockets are read, so the answer may be there already.
    if (!wasPaused && !isWorthWaiting(mayAnswer)) return giveUp();
    checkAfter(Math.min(leftMs, intervalMs));
  };
  checkAfter(Math.min(owedMs, intervalMs));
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
