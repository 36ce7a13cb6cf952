import type { Dice, FaultName } from "@mosaik/simulator";

/** How many streams, functions, topics and custom ids there are. It is well above the 64 of a kind that an entry lists. */
export const nameCount = 150;

/** What a process can do with a name. Each role is a kind of offer in its entry. */
export const roles = ["producer", "consumer", "handler", "subscriber", "custom"] as const;
export type Role = (typeof roles)[number];

/** The ways in which a process changes its entry. */
export const changes = ["single", "burst", "cross-limit", "offer-again", "tag", "flag"] as const;
export type Change = (typeof changes)[number];

/**
 * What happens between two checks after the storm. Any other change of a catalog could repair a stale answer by chance,
 * so each trial does one thing.
 */
export type Trial = Change | "changes-while-cut-off" | "changes-while-paused" | "restart";

export interface MachinePlan {
  readonly catalog: "full" | "partial";
  readonly keepsIdentity: boolean;
  /** With how many names each of its processes begins. The names differ from process to process. */
  readonly sizes: Readonly<Record<Role, number>>;
}

export interface Plan {
  readonly machines: readonly MachinePlan[];
  readonly faults: readonly FaultName[];
  readonly trials: readonly Trial[];
}

const faults: readonly FaultName[] = [
  "partition",
  "isolate",
  "one-way",
  "stall",
  "reset",
  "lossy",
  "pause",
  "kill",
  "restart",
];

export function planOf(dice: Dice): Plan {
  const size = (): number => dice.pick([3, 20, 63, 65, 90, 110]);
  const machines = Array.from({ length: dice.between(3, 5) }, (_, at): MachinePlan => {
    return {
      // Every node needs a seed with the full catalog, and the third node never has it.
      catalog: at < 2 || (at > 2 && dice.chance(0.5)) ? "full" : "partial",
      keepsIdentity: dice.chance(0.75),
      sizes: {
        producer: size(),
        consumer: size(),
        handler: size(),
        subscriber: size(),
        custom: size(),
      },
    };
  });
  const trials: Trial[] = [
    ...changes,
    ...changes,
    "changes-while-cut-off",
    "changes-while-paused",
    "restart",
  ];
  return {
    machines,
    faults: dice.sample(faults, dice.between(2, 5)),
    trials: dice.sample(trials, trials.length),
  };
}
