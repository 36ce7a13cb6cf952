// What the faults of a seed mean for the workloads of queues and workflows.
import { isMosaikError } from "@mosaik/primitives";
import type { FaultRecord, Machine, Simulation } from "@mosaik/simulator";

/** The errors with which a call may fail while there are faults. */
export const expectedCodes: readonly string[] = ["UNAVAILABLE", "NO_QUORUM", "UNKNOWN_OUTCOME"];

/** Repeats a call for as long as the faults make it fail. */
export async function insist<Value>(
  sim: Pick<Simulation, "sleep">,
  call: () => Promise<Value>,
): Promise<Value> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!isMosaikError(error) || !expectedCodes.includes(error.code)) throw error;
      await sim.sleep(200);
    }
  }
}

/** Whether a job has accepted a signal. A job that has been removed has not. */
export async function wasAccepted(sending: Promise<boolean>): Promise<boolean> {
  try {
    return await sending;
  } catch (error) {
    if (isMosaikError(error, "NOT_FOUND")) return false;
    throw error;
  }
}

/** False if a fault hits only a client of another workload. */
export function affects({ victim }: FaultRecord, workers: readonly Machine[]): boolean {
  return victim === undefined || victim.isDataNode || workers.includes(victim);
}

export function hasDataNodeRestarted(sim: Simulation): boolean {
  return sim.dataNodes.some(({ processes }) => processes.length > 1);
}
