import type { Dice, FaultName } from "@mosaik/simulator";
import type { ProduceOptions } from "@mosaik/streams";

/** What a seed of `recording` does. */
export interface Plan {
  /** The streams that every feed produces, and that every recorder writes into the one log. */
  readonly streams: readonly string[];
  readonly feeds: readonly FeedPlan[];
  readonly recorders: readonly RecorderPlan[];
  readonly episodes: readonly Episode[];
}

/** A service that produces the streams. */
export interface FeedPlan {
  readonly options: Pick<ProduceOptions, "recent" | "lag" | "onlineWhen">;
  /** Whether it has the option `allow`. A recorder that joins then gets none of the items that were kept for other peers. */
  readonly isRestricted: boolean;
  readonly burstMax: number;
  /** The size of an item. Large items fill a round, so that a recorder stops reading during an outage. */
  readonly paddingBytes: number;
  /** The share of the items that the log does not accept, and that every recorder therefore lacks. */
  readonly refusedShare: number;
}

/** A machine that records. */
export interface RecorderPlan {
  /** Whether it has the option `peers`, which chooses only the first feed. */
  readonly hasPeers: boolean;
  readonly recordsAtFirst: boolean;
}

/** A stretch of time, with an outage of the data nodes or without, in which recorders and feeds come and go. */
export interface Episode {
  readonly outage: FaultName | undefined;
  readonly ms: number;
  /** A recording machine that closes its recorders beforehand. One of the changes lets it join again. */
  readonly latecomer: number | undefined;
  readonly changes: readonly Change[];
  /** The calm after it, in milliseconds. */
  readonly restMs: number;
}

/** What happens to a recorder or a feed, `afterMs` into an episode. */
export type Change = { readonly index: number; readonly afterMs: number } & (
  | { readonly kind: "recorder"; readonly how: RecorderChange; readonly ms: number }
  | { readonly kind: "feed"; readonly how: FeedChange }
);

const recorderChanges = ["close", "replace", "restart", "crash", "pause"] as const;
const feedChanges = ["reopen", "restart", "overlap", "crash"] as const;

/** What happens to a machine that records. A machine that does not record joins instead. */
export type RecorderChange = (typeof recorderChanges)[number] | "join";
/** How a feed begins its next runs: in the same process, in the next, on another machine beside it, or after a crash. */
export type FeedChange = (typeof feedChanges)[number];

const outages: readonly FaultName[] = [
  "pause-leader",
  "kill-leader",
  "isolate-leader",
  "restart-data-nodes",
  "crash-data-nodes",
  "long-silence", // writes are applied, but their answers are lost
];

export function planOf(dice: Dice): Plan {
  const feeds = Array.from({ length: dice.between(2, 3) }, () => drawFeed(dice));
  const recorders = Array.from({ length: dice.pick([1, 2, 2, 3, 3]) }, (_, index) => ({
    hasPeers: index > 0 && dice.chance(0.25),
    recordsAtFirst: index === 0 || dice.chance(0.3),
  }));
  const episodes = Array.from({ length: 3 }, () =>
    drawEpisode(dice, feeds.length, recorders.length),
  );
  return { streams: dice.chance(0.25) ? ["bids", "asks"] : ["bids"], feeds, recorders, episodes };
}

function drawFeed(dice: Dice): FeedPlan {
  const lag = dice.pick([{}, { policy: "wait" }, { policy: "drop-oldest", maxItems: 4 }]);
  const recentItems = dice.pick([0, 0, 0, 5, 50]);
  return {
    options: {
      lag,
      ...(recentItems > 0 && { recent: { items: recentItems } }),
      ...(dice.chance(0.3) && { onlineWhen: { atLeast: 0 } }),
    },
    isRestricted: dice.chance(0.7),
    burstMax: dice.pick([1, 3, 8]),
    paddingBytes: dice.pick([0, 0, 0, 4_000]),
    refusedShare: dice.pick([0, 0, 0.02]),
  };
}

function drawEpisode(dice: Dice, feeds: number, recorders: number): Episode {
  const ms = dice.pick([1_500, 3_000, 8_000]);
  const drawChange = (): Change => {
    const afterMs = dice.between(0, ms);
    if (dice.chance(0.4))
      return {
        kind: "feed",
        index: dice.between(0, feeds - 1),
        afterMs,
        how: dice.pick(feedChanges),
      };
    const index = dice.between(0, recorders - 1);
    const how = dice.pick(recorderChanges);
    return { kind: "recorder", index, afterMs, how, ms: dice.pick([100, 1_000, 2_500, 8_000]) };
  };
  const changes = Array.from({ length: dice.between(1, 4) }, drawChange);
  // Random changes rarely let a recorder join before the data nodes have a new leader, when the others hold what it lacks.
  const latecomer = recorders > 1 && dice.chance(0.7) ? dice.between(1, recorders - 1) : undefined;
  if (latecomer !== undefined) {
    const afterMs = dice.between(400, 1_000);
    changes.push({ kind: "recorder", index: latecomer, afterMs, how: "join", ms: 0 });
  }
  const outage = dice.chance(0.8) ? dice.pick(outages) : undefined;
  return { outage, ms, latecomer, changes, restMs: dice.between(0, 6_000) };
}
