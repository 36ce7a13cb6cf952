import type { Dice, FaultName } from "@mosaik/simulator";

/** One consumer reads the backlogs of many producers. */
export interface FanIn {
  readonly kind: "fan-in";
  readonly producers: number;
  readonly policy: "wait" | "disconnect";
  /** The producers keep recent items and stay, or they close as soon as their items are queued. */
  readonly ending: "recent" | "close";
  readonly windowBytes: number;
  /** The time in which the consumer reads a quarter of a window. A lone producer waits for a second. */
  readonly quarterMs: number;
  readonly reader: "items" | "batches" | "worker";
  /** One of the producers crashes, or a consumer that is no worker stops reading for good. */
  readonly mishap: "crash" | "stop" | undefined;
}

/** Many consumers ask a busy producer for its state. */
export interface Crowd {
  readonly kind: "crowd";
  readonly consumers: number;
  /** True if the consumers are there first, as when the producer restarts. */
  readonly isWaiting: boolean;
  /** True if all messages take the same time, so that many requests arrive together. */
  readonly isInStep: boolean;
  readonly fault: FaultName | undefined;
}

/** Nodes with more streams than their catalog entries list wait for new producers. */
export interface BusyNodes {
  readonly kind: "busy-nodes";
  readonly otherStreams: number;
}

export interface Plan {
  /** The number of machines beside the hub. */
  readonly machines: number;
  readonly rounds: readonly (FanIn | Crowd | BusyNodes)[];
}

/** Draws a plan. A large fleet is expensive, so only every third seed has all twenty machines. */
export function planOf(dice: Dice, seed: number): Plan {
  const machines = seed % 3 === 0 ? 20 : dice.between(3, 8);
  const fanIn = (ending: FanIn["ending"]): FanIn => ({
    kind: "fan-in",
    producers: dice.chance(0.7) ? machines : dice.between(2, machines),
    policy: dice.chance(ending === "close" ? 0.5 : 0.2) ? "wait" : "disconnect",
    ending,
    windowBytes: dice.pick([2_048, 4_096, 65_536]),
    quarterMs: dice.pick([40, 200, 400, 700]),
    reader: dice.pick(["items", "items", "batches", "worker"]),
    mishap: dice.pick([undefined, undefined, "crash", ending === "close" ? "stop" : undefined]),
  });
  const crowd = (isInStep: boolean): Crowd => ({
    kind: "crowd",
    consumers: dice.between(10, 80),
    isWaiting: dice.chance(0.5),
    isInStep,
    fault: dice.pick([undefined, undefined, "reset", "pause-client", "isolate-client"]),
  });
  const busyNodes: BusyNodes = { kind: "busy-nodes", otherStreams: dice.between(65, 100) };
  const rounds = [fanIn("recent"), fanIn("close"), crowd(true), crowd(dice.chance(0.5)), busyNodes];
  return { machines, rounds: dice.sample(rounds, rounds.length) };
}
