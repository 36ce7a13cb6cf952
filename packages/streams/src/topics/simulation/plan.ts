import { type Random, randomInteger, seededRandom } from "@mosaik/primitives";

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

const faults = ["kill", "deploy", "pause", "isolate", "mute", "deafen", "stall", "lossy"] as const;
/** What is done to the processes and their network. */
export type Fault = (typeof faults)[number];

/** What a seed consists of. Each has only some readers and faults, so that those meet often. */
export interface Plan {
  readonly processes: number;
  readonly readers: readonly Reader[];
  readonly faults: readonly Fault[];
  /** How many more processes join while the story runs. They use the topic and presence at once. */
  readonly newcomers: number;
  /** Whether publishers sometimes send more at once than a link has credit for. */
  readonly hasFloods: boolean;
  /** Whether a process sometimes tracks hundreds of large entries at once. */
  readonly hasCrowds: boolean;
  /** How many processes are killed or deployed, one after the other, at the end of the story. */
  readonly replacements: number;
}

/** The settings that all seeds share, in milliseconds. */
export const settings = {
  /** For this long, the processes are busy and faults begin. */
  activeMs: 4_000,
  /** Between healthy processes, a message or a change of presence must arrive within this time. */
  promptMs: 1_000,
  /** No call may take longer, whatever has happened to other processes. */
  callMsMax: 10_000,
  /** The time that processes get to find each other again after a fault. */
  recoveryMs: 25_000,
  /** An entry must be gone this long after its process, even if no connection was seen to close. */
  ghostMsMax: 10_000,
} as const;

/** How long a fault lasts, in milliseconds. The long ones outlast the timeout of a silent connection. */
export function faultMs(random: Random): number {
  return random.next() < 0.35
    ? randomInteger(random, 5_000, 14_000)
    : randomInteger(random, 200, 3_500);
}

/** The plan of a seed. Every hundredth seed replaces 100 processes. */
export function planOf(seed: number): Plan {
  const random = seededRandom(seed);
  const chance = (share: number): boolean => random.next() < share;
  const some = <Item>(items: readonly Item[], share: number): Item[] =>
    items.filter(() => chance(share));
  return {
    processes: randomInteger(random, 2, 4),
    readers: ["loop", "handler", ...some(readers, 0.35)],
    faults: chance(0.2) ? [] : some(faults, 0.25),
    newcomers: randomInteger(random, 0, 2),
    hasFloods: chance(0.25),
    hasCrowds: chance(0.1),
    replacements: seed % 100 === 0 ? 100 : 0,
  };
}
