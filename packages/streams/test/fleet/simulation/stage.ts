import type { Dice, Process, Simulation } from "@mosaik/simulator";

/** What a round has to work with. All processes run, and the cluster is calm. */
export interface Stage {
  readonly sim: Simulation;
  readonly dice: Dice;
  /** The name of the round, and of its streams. */
  readonly name: string;
  readonly hub: Process;
  readonly fleet: readonly Process[];
}
