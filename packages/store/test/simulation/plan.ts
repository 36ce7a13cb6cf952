import { type Conditions, type Dice, faultNames } from "@mosaik/simulator";
import { type Role, roles, sideRoles } from "./program.ts";

/** What a seed has. Each has only some roles and faults, which finds more than all of them at once (swarm testing). */
export interface Plan {
  /** How many changes the data nodes remember, if that is fewer than usual. */
  readonly keptChanges?: number;
  /** The roles of each data node. */
  readonly dataNodes: readonly (readonly Role[])[];
  /** The roles of each client. */
  readonly clients: readonly (readonly Role[])[];
  readonly conditions: Partial<Conditions>;
  /** Whether an operator ends the leases of locks and elections. */
  readonly endsLeases: boolean;
}

const mainRoles = roles.filter((role) => !sideRoles.includes(role));

export function drawPlan(dice: Dice, seed: number): Plan {
  const played = new Set(dice.sample(mainRoles, dice.between(2, 3)));
  if (played.has("worker")) played.add("transfers");
  if (played.has("watch") || played.has("replica")) played.add("registers");
  const dataNodes = dice.chance(0.25) ? 4 : 3;
  const ofClient = [...played, ...dice.some(sideRoles, 0.3)];
  return {
    dataNodes: Array.from({ length: dataNodes }, () => dice.some([...played], 0.25)),
    clients: [ofClient, ofClient],
    conditions: {
      dataNodes,
      isDurable: dice.chance(0.85),
      snapshotEntries: dice.pick([10, 40, 40, 10_000]),
      hasSmallLimits: seed % 4 === 3,
      latencyMsMax: dice.pick([3, 30]),
      faults: dice.chance(0.05) ? [] : dice.sample(faultNames, dice.between(1, 5)),
      faultEveryMs: dice.between(500, 2_000),
    },
    endsLeases: dice.chance(0.5),
    ...(seed % 7 === 0 && { keptChanges: dice.pick([64, 256]) }),
  };
}
