import { type Random, randomInteger, sample } from "@mosaik/primitives";
import { type Role, roles, sideRoles } from "./program.ts";

/** The faults of the network, the processes, the disks, the clocks and the operator. */
const faults = [
  "partition",
  "one-way",
  "long-silence",
  "isolate",
  "isolate-leader",
  "ring",
  "swizzle",
  "lossy",
  "pause",
  "pause-leader",
  "short-pauses",
  "kill",
  "kill-leader",
  "power-loss",
  "crash-all",
  "restart",
  "restart-all",
  "deploy",
  "deploy-kill",
  "scale",
  "leave",
  "wipe",
  "corrupt",
  "corrupt-while-away",
  "old-disk",
  "clone",
  "shared-disk",
  "full-disk",
  "slow-disk",
  "failed-disk",
  "disk-crash",
  "transfer",
  "configure",
  "clock-step",
  "leader-clock-step",
  "restore",
  "recover",
] as const;
export type Fault = (typeof faults)[number];

/** What a seed has. Each has only some roles and faults, which finds more than all of them at once (swarm testing). */
export interface Plan {
  readonly isDurable: boolean;
  /** The data nodes come first. Three of them are founders, and any further one is a spare. */
  readonly processes: readonly { readonly isDataNode: boolean; readonly roles: readonly Role[] }[];
  readonly faults: readonly Fault[];
  readonly faultEveryMs: number;
  readonly latencyMsMax: number;
  /** The length of the log after which a data node takes a checkpoint, or in memory a snapshot. */
  readonly snapshotEntries: number;
}

/** How long new faults begin, in milliseconds. Each then lasts for its own time. */
export const stormMs = 5_000;

const mainRoles = roles.filter((role) => !sideRoles.includes(role));

export function drawPlan(random: Random): Plan {
  const between = (min: number, max: number): number => randomInteger(random, min, max);
  const played = new Set(sample(random, mainRoles, between(2, 3)));
  if (played.has("worker")) played.add("transfers");
  if (played.has("watch") || played.has("replica")) played.add("registers");
  const dataNodes = random.next() < 0.25 ? 4 : 3;
  const processes = Array.from({ length: dataNodes + 2 }, (_, process) => {
    const isDataNode = process < dataNodes;
    return { isDataNode, roles: [...played].filter(() => !isDataNode || random.next() < 0.25) };
  });
  const conditions = {
    isDurable: random.next() < 0.85,
    faults: random.next() < 0.05 ? [] : sample(random, faults, between(1, 5)),
    faultEveryMs: between(500, 2_000),
    latencyMsMax: random.next() < 0.5 ? 3 : 30,
    snapshotEntries: [10, 40, 40, 10_000][between(0, 3)] ?? 40,
  };
  const onTheSide = sideRoles.filter(() => random.next() < 0.3);
  for (const process of processes) if (!process.isDataNode) process.roles.push(...onTheSide);
  return { ...conditions, processes };
}
