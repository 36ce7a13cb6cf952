import type { Dice, FaultName } from "@mosaik/simulator";

/** The sizes of the items of a transfer. `mixed` has small items between large ones, so a part may fit after one that did not. */
export type Shape = "small" | "medium" | "mixed";

/** The calls that write many items. `append` makes a separate call for each item, without waiting. */
export type WriteKind = (typeof writeKinds)[number];
const writeKinds = ["addMany", "appendMany", "setMany", "append"] as const;

/** The ways to read many items. The loop of a `writing-scan` changes entries that it has not reached yet. */
export type ReadKind = (typeof readKinds)[number];
const readKinds = ["scan", "writing-scan", "replica", "replay"] as const;

/** Many bytes on their way between a worker and the data nodes. Both workers take part in a `record`. */
export interface Transfer {
  readonly kind: WriteKind | ReadKind | "record";
  readonly worker: 0 | 1;
  readonly shape: Shape;
  /** If set, its signal aborts after this many milliseconds. */
  readonly abortAfterMs: number | undefined;
}

/** Transfers that begin together, and the trouble that meets them. */
export interface Episode {
  readonly transfers: readonly Transfer[];
  /** In a `collapse`, the links between the workers and the data nodes fall to 1 Mbit/s. */
  readonly trouble: FaultName | "collapse" | undefined;
  readonly troubleAfterMs: number;
  readonly troubleMs: number;
}

/** What a seed does. */
export interface Plan {
  /**
   * - `faults`: faults and collapses hit the transfers, on links of 1 Gbit/s.
   * - `full`: the transfers also find too little room in the space.
   * - `fall`: a full link of 100 Mbit/s falls to 1, which no request and no lease may suffer from.
   */
  readonly story: "faults" | "full" | "fall";
  readonly dataNodes: number;
  /** A lease keeps the windows of its node smaller, so only half of the falls have one. */
  readonly hasLocks: boolean;
  /** The round trip between a worker and any other machine, in milliseconds. */
  readonly roundTripMs: number;
  /** The size of each transfer. */
  readonly bytes: number;
  readonly episodes: readonly Episode[];
}

const troubles = [
  "kill-leader",
  "kill-leader",
  "transfer",
  "pause-leader",
  "isolate-leader",
  "cut-off-leader",
  "restart-data-nodes",
  "crash-data-nodes",
  "deploy",
  "restart-client",
  "kill-client",
  "pause-client",
  "isolate-client",
  "reset",
  "long-silence",
  "lossy",
  "collapse",
  "collapse",
] as const;

const kinds = [...writeKinds, ...readKinds, "record"] as const;
const shapes = ["small", "medium", "mixed"] as const;

const roundTripsMs = [1, 20, 60, 150, 5, 20, 150] as const;

/** The stories and the round trips take turns, so that any 28 seeds in a row have all their combinations. */
export function planOf(dice: Dice, seed: number): Plan {
  const roundTripMs = roundTripsMs[seed % roundTripsMs.length] ?? 0;
  if (seed % 4 === 0) return planFall(dice, roundTripMs, seed % 8 === 0);
  const story = seed % 4 === 2 ? "full" : "faults";
  const isCalm = story === "full" && dice.chance(0.5);
  // A transfer takes some round trips, and 25 ms for its bytes.
  const drawMoment = (): number => dice.between(2 * roundTripMs, 7 * roundTripMs + 25);
  const drawEpisode = (): Episode => {
    const needsRoom = story === "full" ? [dice.pick(writeKinds), "record" as const] : [];
    const chosen = new Set([...needsRoom, ...dice.sample(kinds, 3 - needsRoom.length)]);
    return {
      transfers: Array.from(chosen, (kind) => ({
        kind,
        worker: dice.pick([0, 0, 1]),
        shape: story === "full" && dice.chance(0.6) ? "mixed" : dice.pick(shapes),
        abortAfterMs: dice.chance(0.15) ? drawMoment() : undefined,
      })),
      trouble: isCalm || dice.chance(0.15) ? undefined : dice.pick(troubles),
      troubleAfterMs: drawMoment(),
      troubleMs: dice.pick([300, 2_000, 14_000, 25_000]),
    };
  };
  const episodes = Array.from({ length: 3 }, drawEpisode);
  return {
    story,
    dataNodes: dice.pick([1, 3, 3]),
    hasLocks: false,
    roundTripMs,
    bytes: 3e6,
    episodes,
  };
}

function planFall(dice: Dice, roundTripMs: number, hasLocks: boolean): Plan {
  const transfers = dice.sample(kinds, dice.pick([1, 1, 2])).map((kind): Transfer => {
    return { kind, worker: 0, shape: dice.pick(["small", "medium"]), abortAfterMs: undefined };
  });
  // By then, the windows have grown to what the link takes.
  const troubleAfterMs = 6 * roundTripMs + dice.between(150, 400);
  const episode = { transfers, trouble: "collapse", troubleAfterMs, troubleMs: 40_000 } as const;
  return { story: "fall", dataNodes: 1, hasLocks, roundTripMs, bytes: 12e6, episodes: [episode] };
}

/** Whether a seed has a transfer of one of some kinds. */
export function hasTransfer({ episodes }: Plan, ...wanted: readonly Transfer["kind"][]): boolean {
  return episodes.some(({ transfers }) => transfers.some(({ kind }) => wanted.includes(kind)));
}
