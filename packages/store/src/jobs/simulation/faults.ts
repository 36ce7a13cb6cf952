// What the faults of a seed mean for the workloads of queues and workflows.
import type { FaultRecord, Machine, Simulation } from "@mosaik/simulator";

/** The errors with which a call may fail while there are faults. */
export const expectedCodes: readonly string[] = ["UNAVAILABLE", "NO_QUORUM", "UNKNOWN_OUTCOME"];

/** False if a fault hits only a client of another workload. */
export function affects({ victim }: FaultRecord, workers: readonly Machine[]): boolean {
  return victim === undefined || victim.isDataNode || workers.includes(victim);
}

export function hasDataNodeRestarted(sim: Simulation): boolean {
  return sim.dataNodes.some(({ processes }) => processes.length > 1);
}

/**
 * A data node that has restarted knows the changes since its last checkpoint only. If there is no other, a watch with an
 * older position must get a resync.
 */
export function mayResync(sim: Simulation): boolean {
  return sim.dataNodes.length === 1 && hasDataNodeRestarted(sim);
}
