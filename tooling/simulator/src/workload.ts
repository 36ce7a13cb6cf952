import type { Conditions } from "./conditions.ts";
import type { Dice } from "./dice.ts";
import type { FaultName } from "./faults/index.ts";
import type { Patch } from "./plant.ts";
import type { Simulation } from "./simulation.ts";

/**
 * What a feature adds to the simulator: an application that uses the feature, and a model that judges what it saw.
 *
 * A workload has its own clients and its own names for collections and streams. It shares the data nodes, the network
 * and the faults with other workloads, so its model must take the faults from the {@link Simulation}, not from its plan.
 */
export interface Workload<Plan = unknown> {
  readonly name: string;
  /** Draws what the application does in a seed. A plan is plain data, and is the first line of a trace. */
  plan(dice: Dice, seed: number): Plan;
  /** The cluster and the faults that a plan asks for. Beside other workloads, it may get more. */
  conditions(plan: Plan): Partial<Conditions>;
  /** Faults that the model cannot judge, such as a restore that takes acknowledged writes back. */
  readonly excludedFaults?: readonly FaultName[];
  /**
   * The internal limits that are lower during a seed, each as an object of the product with its new values. They apply
   * to all workloads of the run, so a limit on which the models of others rely may be lowered only if `isAlone`.
   */
  limits?(plan: Plan, isAlone: boolean): readonly (readonly [limits: object, lowered: object])[];
  /** At most one for each promise, from a `planted-bugs.ts` that imports nothing of the product but types. */
  readonly plantedBugs: readonly PlantedBug<Plan>[];
  /** Prepares a run. The machines of the data nodes exist by now, but have not started. */
  create(sim: Simulation, plan: Plan, dice: Dice): WorkloadRun;
}

/** The phases of a workload in one seed, in their order. */
export interface WorkloadRun {
  /** Starts the clients, while the data nodes are starting too. No fault has begun yet. */
  start(): Promise<void>;
  /** Uses the feature beside the nemesis, usually for as long as `sim.isStormy`. */
  act?(): Promise<void>;
  /**
   * Waits for everything that must happen in the end. All faults are over, and the data nodes have settled. Workloads
   * settle one after the other, so a workload may cause more faults here.
   */
  settle(): Promise<void>;
  /** Describes each broken promise. It is also called if the run has ended early. */
  check(): Iterable<string>;
}

/** A bug that a test patches into the sources as they load, to show that the model finds it. */
export interface PlantedBug<Plan = unknown> {
  readonly name: string;
  /** What goes wrong, in a sentence. */
  readonly bug: string;
  readonly patches: readonly Patch[];
  /** Matches the violation that the model must report, so that a patch which merely breaks the code does not count. */
  readonly violation: RegExp;
  /** Chooses the seeds in which the bug can show, to shorten the search. Default: all. */
  needs?(plan: Plan, conditions: Conditions): boolean;
  /** A seed in which the model has caught the bug. The search begins there. */
  readonly seed: number;
}
