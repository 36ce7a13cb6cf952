// To add a fault, add an entry to the table of one of these files. The workloads `data` and `events` draw from all faults,
// and other workloads name the faults that they want.
import { clockFaults } from "./clocks.ts";
import { diskFaults } from "./disks.ts";
import { networkFaults } from "./network.ts";
import { operatorFaults } from "./operator.ts";
import { processFaults } from "./processes.ts";

/** All faults, by their names. */
export const faults = {
  ...networkFaults,
  ...processFaults,
  ...diskFaults,
  ...clockFaults,
  ...operatorFaults,
};

export type FaultName = keyof typeof faults;

export const faultNames = Object.keys(faults) as readonly FaultName[]; // `Object.keys` forgets the type

/** The key under which the counts of a seed say how often a fault has really occurred. */
export function faultCountKey(name: FaultName): string {
  return `fault ${name}`;
}
