import { placement } from "../../../config.ts";

/** The room that a space needs on a data node, in bytes: its data and some headroom, but no more than its quota. */
export function neededBytes(usedBytes: number, quotaBytes: number): number {
  return Math.min(quotaBytes, Math.ceil(usedBytes * placement.headroom));
}

/** How much of the quota of a data node a space uses, and how much it needs with headroom, in bytes. */
export interface StorageDemand {
  readonly usedBytes: number;
  readonly neededBytes: number;
}

/**
 * Divides the quota of a data node among its spaces, and returns their shares in the same order. The shares are equal,
 * except that a space which needs more keeps what it needs (max-min fairness with a floor).
 */
export function shareQuota(quotaBytes: number, demands: readonly StorageDemand[]): number[] {
  const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
  let floors = demands.map((demand) => demand.neededBytes);
  if (sum(floors) > quotaBytes) {
    // The planner never overfills a data node, so an operator has lowered the quota. The spaces lose their headroom
    // first, and then shrink in proportion to their data.
    const used = demands.map((demand) => demand.usedBytes);
    floors = used.map((bytes) => Math.floor(bytes * Math.min(1, quotaBytes / (sum(used) || 1))));
  }
  let [restBytes, count] = [quotaBytes, floors.length];
  for (const floor of floors.toSorted((a, b) => b - a)) {
    if (floor <= restBytes / count) break;
    restBytes -= floor;
    count--;
  }
  return floors.map((floor) => Math.max(floor, Math.floor(restBytes / count)));
}
