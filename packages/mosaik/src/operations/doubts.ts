// A reader that asks once cannot know for how long a problem has lasted before it looked. It therefore waits out the
// grace periods of what it sees first. It does not wait for later doubts, of which a busy network always has some.

import type { Clock } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import { networkWatchLimits } from "./config.ts";
import { hasLasted, isCurrent, type NetworkHealth, type SeenProblem } from "./health/verdict.ts";

/** The concern of a problem whose subject is a node without an id. */
const wholeNetwork = "node ";

/**
 * Returns the verdict once each doubt of the first assessment has lasted or ended. The doubts that remain at the time
 * limit count as problems, because they may have begun long ago.
 *
 * @param assess - Assesses the network with `assessNetwork`, to which it passes its previous result and `overdue`.
 * @param endMs - The time limit, on the monotonic clock.
 */
export async function resolveDoubts(
  clock: Clock,
  assess: (overdue?: readonly string[]) => NetworkHealth,
  endMs: number,
  signal?: AbortSignal,
): Promise<NetworkHealth> {
  const untilMs = Math.min(endMs, clock.monotonic() + networkWatchLimits.doubtMs);
  let health = assess();
  let followed = health.history.seen.filter(isCurrent);
  for (;;) {
    const doubts = followed.filter((one) => !hasLasted(one)).map(({ id }) => id);
    if (doubts.length === 0) return health;
    if (clock.monotonic() >= untilMs) return assess(doubts);
    await sleep(clock, networkWatchLimits.pollMs, signal);
    health = assess();
    followed = follow(followed, health.history.seen.filter(isCurrent));
  }
}

/**
 * Finds what has become of some problems. A fault may change its description without ending: a frozen node first cannot
 * be inspected, and then has no connections.
 */
function follow(followed: readonly SeenProblem[], current: readonly SeenProblem[]): SeenProblem[] {
  const followedIds = new Set(followed.map(({ id }) => id));
  const currentIds = new Set(current.map(({ id }) => id));
  const vacated = new Set(followed.filter(({ id }) => !currentIds.has(id)).flatMap(concernsOf));
  // A problem of the whole network can hide any other, as when the reader loses its connections.
  if (vacated.size > 0) vacated.add(wholeNetwork);
  return current.filter(
    (one) => followedIds.has(one.id) || concernsOf(one).some((concern) => vacated.has(concern)),
  );
}

/** The subject of a problem and the nodes that cause it. */
function concernsOf({ subject, causedBy }: SeenProblem): string[] {
  return [`${subject.kind} ${subject.id}`, ...causedBy.map((peer) => `node ${peer}`)];
}
