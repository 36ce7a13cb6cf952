import type { Patch } from "@mosaik/simulator/plant";
import { type Bug, coreBugs } from "../raft/bugs.ts";
import { bootstrap, reading, reelected, reverting, small } from "./plans.ts";
import type { WorldPlan } from "./world.ts";

/** A planted bug, and a small world that shows it. */
export interface Mutant extends Bug {
  readonly name: string;
  readonly plan: WorldPlan;
}

const five = ["data", "data", "data", "data", "data"] as const;
const symmetric = { symmetric: true } as const;
const oneByOne = { limits: { maxAppendEntries: 1 } } as const;
const strongRead = { ...reading, isUnreduced: true } as const; // faster for so few states
const divergent = { logs: [[1, 2], [1], [1, 3]], term: 3, termMax: 5, symmetric: false } as const;

/** The small worlds that show bugs of the Raft core, as differences from `small`. */
const worlds: Readonly<Partial<Record<keyof typeof coreBugs, Partial<WorldPlan>>>> = {
  "1": symmetric,
  "3": { termMax: 3 },
  "4": { ...divergent, ...oneByOne },
  "5": reelected,
  "7": { writes: 2, ...oneByOne },
  "8": divergent,
  "9b": { ...divergent, writes: 1, ...oneByOne },
  "10a": { kinds: five, voters: 5 },
  "10b": { termMax: 3 },
  "11a": strongRead,
  "11b": strongRead,
  "11c": strongRead,
  "11d": strongRead,
  "11e": { ...strongRead, kinds: five.slice(1) }, // a learner
  "15": symmetric,
  "16a": { termMax: 3, removals: 1, heartbeats: true, checksSteps: true },
  "16b": { removals: 2, heartbeats: true, checksSteps: true },
  "16c": { removals: 2, heartbeats: true, checksSteps: true },
  "16d": { ...reverting, statesMax: 30_000 },
  "17": { voters: 2, symmetric: false },
  "18b": {
    kinds: ["data", "data"],
    voters: 1,
    candidates: [0],
    writes: 2,
    snapshots: 2,
    heartbeats: true,
    symmetric: false,
    limits: { snapshotEntries: 1, maxVoters: 1 },
  },
  "20": { ...divergent, ...oneByOne },
  "25": { ...divergent, heartbeats: true },
};

/** Patches after which the core treats changes as durable too early. */
function durable(text: string): readonly Patch[] {
  return [{ from: "return generation <= this.#durable;", to: `return ${text};` }];
}

/** Three members, of which two must agree on the genesis record. */
const bootstrapWorld = { ...bootstrap, founders: 2 } as const;

const others: readonly (Bug & { readonly name: string; readonly world: Partial<WorldPlan> })[] = [
  {
    name: "2",
    bug: "says its term and vote are durable before they are",
    patches: durable("generation <= this.#durable || generation === this.#hardGeneration"),
    world: { crashes: 1, slowDisks: true },
  },
  {
    name: "6",
    bug: "confirms before the fsync",
    patches: durable("generation <= this.#generation"),
    world: { crashes: 1, slowDisks: true, termMax: 3 },
  },
  {
    name: "18a",
    bug: "continues from a snapshot before it is durable",
    patches: [
      {
        from: "    this.#generation++;\n    this.#snapshot = meta;",
        to: "    this.#lazy = true;\n    this.#snapshot = meta;",
      },
    ],
    world: {
      limits: { snapshotEntries: 2 },
      snapshots: 1,
      heartbeats: true,
      slowDisks: true,
      checksSteps: true,
    },
  },
  {
    name: "R18a",
    bug: "bootstraps a group with one founder too few",
    patches: [
      {
        from: "identities.size >= core.limits.founders",
        to: "identities.size >= core.limits.founders - 1",
      },
    ],
    world: bootstrapWorld,
  },
  {
    name: "R18b",
    bug: "proposes its own genesis record although another was accepted",
    patches: [{ from: "accepted && !isOver ? accepted : this", to: "this" }],
    world: bootstrapWorld,
  },
  {
    name: "R18c",
    bug: "replies to genesis proposals before its promise is durable",
    patches: [
      {
        from: "core.acceptor = { promised: ballot, accepted };\n      core.durability.hardChanged();",
        to: "core.acceptor = { promised: ballot, accepted };",
      },
    ],
    world: bootstrapWorld,
  },
];

/**
 * The planted bugs that show in small worlds. The simulation finds those that need larger worlds,
 * and liveness bugs.
 */
export const mutants: readonly Mutant[] = [
  ...Object.entries(worlds).map(([name, world]) => {
    const { bug, patches } = coreBugs[name as keyof typeof coreBugs]; // a key of it
    return { name, bug, patches, plan: planOf(name, world) };
  }),
  ...others.map(({ name, bug, patches, world }) => ({
    name,
    bug,
    patches,
    plan: planOf(name, world),
  })),
];

function planOf(name: string, world: Partial<WorldPlan>): WorldPlan {
  return { ...small, checksSteps: false, ...world, name };
}
