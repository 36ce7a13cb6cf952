/**
 * The simulator: it runs whole nodes in virtual time under faults, and lets models judge what applications saw.
 *
 * @module
 */
export type { Conditions } from "./conditions.ts";
export { DeliberateError } from "./deliberate-error.ts";
export { Dice } from "./dice.ts";
export { type FaultName, faultNames } from "./faults/index.ts";
export type { CrashMode, DataGroup, Machine, MachineOptions } from "./machine.ts";
export type { MovableSet, MoveStep } from "./movable-set.ts";
export { abandonedMoveMsMax, movers } from "./movers.ts";
export type { FaultRecord } from "./nemesis.ts";
export { calmAfter, isCalm, overlaps, type Period } from "./period.ts";
export type { Process, Program } from "./process.ts";
export { unsigned } from "./services.ts";
export { type Outcome, planSeed, simulate } from "./simulate.ts";
export { recoveryMs, type Simulation } from "./simulation.ts";
export type { PlantedBug, Workload, WorkloadRun } from "./workload.ts";
