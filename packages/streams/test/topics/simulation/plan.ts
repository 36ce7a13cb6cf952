import type { Dice, FaultName } from "@mosaik/simulator";

const readers = [
  /** A `for await` loop that keeps up. */
  "loop",
  "handler",
  /** A loop with a small buffer that rests after each message, or that reads nothing until the story is over. */
  "slow",
  "stuck",
  /** A handler that throws, or that returns a rejected promise. */
  "throws",
  /** A handler that subscribes, publishes and closes subscriptions while it is being called. */
  "meddles",
] as const;
/** How a subscription is read. */
export type Reader = (typeof readers)[number];

const faults = ["pause-client", "isolate-client", "mute", "deafen", "stall", "lossy"] as const;

export const endings = ["kill-client", "restart-client"] as const;
/** How a process ends. The workload asks for these faults itself, so that they meet messages that are still queued. */
export type Ending = (typeof endings)[number];

/** What a seed consists of. Each has only some readers and faults, so that those meet often. */
export interface Plan {
  readonly processes: number;
  readonly readers: readonly Reader[];
  readonly faults: readonly FaultName[];
  readonly endings: readonly Ending[];
  /** How many more processes join while the story runs. They use the topic and presence at once. */
  readonly newcomers: number;
  /** Whether publishers sometimes send more at once than a link has credit for. */
  readonly hasFloods: boolean;
  /** Whether a process sometimes tracks hundreds of large entries at once. */
  readonly hasCrowds: boolean;
  /** How many processes are killed or deployed, one after the other, at the end of the story. */
  readonly replacements: number;
  /** How the names go out of use after the story, before they are used again. */
  readonly lull: "none" | "all-close" | "subscriber-cut-off";
}

/** The settings that all seeds share, in milliseconds. */
export const settings = {
  /** For this long, the processes are busy and faults begin. */
  activeMs: 4_000,
  /** Between healthy processes, a message or a change of presence must arrive within this time. */
  promptMs: 1_000,
  /** A stalled subscriber may delay a publish for three seconds, after a message has had its usual time. */
  publishMsMax: 4_000,
  /** No call may take longer, whatever has happened to other processes. */
  callMsMax: 10_000,
  /** The time that processes get to find each other again after a fault. */
  recoveryMs: 25_000,
  /** An entry must be gone this long after its process, even if no connection was seen to close. */
  ghostMsMax: 10_000,
} as const;

/** The plan of a seed. Every hundredth seed replaces 100 processes. */
export function planOf(dice: Dice, seed: number): Plan {
  const faultShare = dice.chance(0.2) ? 0 : 0.25;
  return {
    processes: dice.between(2, 4),
    readers: ["loop", "handler", ...dice.some(readers, 0.35)],
    faults: dice.some(faults, faultShare),
    endings: dice.some(endings, faultShare),
    newcomers: dice.between(0, 2),
    hasFloods: dice.chance(0.25),
    hasCrowds: dice.chance(0.1),
    replacements: seed % 100 === 0 ? 100 : 0,
    lull: seed % 2 === 1 ? "all-close" : seed % 4 === 2 ? "subscriber-cut-off" : "none",
  };
}
