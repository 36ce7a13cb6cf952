import { placement, sharing } from "../../../config.ts";

/** The room that a space needs on a data node, in bytes: its data and some headroom, but no more than its quota. */
export function neededBytes(usedBytes: number, quotaBytes: number): number {
  return Math.min(quotaBytes, Math.ceil(usedBytes * placement.headroom));
}

/** What a space asks of the quota of a data node, in bytes. */
export interface StorageDemand {
  readonly usedBytes: number;
  /** The present quota of the space. Its data may exceed that, because jobs have a reserve. */
  readonly limitBytes: number;
  /** The room that the planner has reserved for a copy that is still arriving, or 0. */
  readonly reservedBytes: number;
}

/**
 * Divides the quota of a data node among its spaces, and returns their shares in the same order. The shares are equal,
 * except that a space which needs more gets what the others do not need (max-min fairness with floors).
 *
 * The shares never total more than the quota. But when a replica arrives or the data node restarts, a space can keep
 * its former share in force until it has committed the lower one.
 */
export function shareQuota(quotaBytes: number, demands: readonly StorageDemand[]): number[] {
  // Writes use the headroom while a new share is committed. It is modest, because the other spaces cannot get it back
  // while a voter is down.
  const evenBytes = (quotaBytes - sum(demands.map((one) => one.usedBytes))) / demands.length;
  const headroomOf = (usedBytes: number): number =>
    Math.floor(Math.max(sharing.headroomMin * usedBytes, Math.min(usedBytes, evenBytes)));
  // The needs of a space, the most urgent first. The first need that does not fit is met in proportion.
  const needs: readonly ((demand: StorageDemand) => number)[] = [
    ({ usedBytes, limitBytes }) => Math.min(usedBytes, limitBytes),
    ({ reservedBytes }) => reservedBytes,
    () => keptBytes(quotaBytes, demands.length),
    // Data beyond the quota comes only now, or a full space could take the room of the others reserve by reserve.
    ({ usedBytes }) => usedBytes,
    ({ usedBytes }) => usedBytes + headroomOf(usedBytes),
  ];
  let floors = demands.map(() => 0);
  for (const need of needs) {
    const lacks = demands.map((demand, at) => Math.max(0, need(demand) - (floors[at] ?? 0)));
    const [freeBytes, lackingBytes] = [quotaBytes - sum(floors), sum(lacks)];
    const partOf = (lack: number): number =>
      lackingBytes <= freeBytes ? lack : Math.floor(freeBytes * (lack / lackingBytes));
    floors = floors.map((floor, at) => floor + partOf(lacks[at] ?? 0));
  }
  let [restBytes, count] = [quotaBytes, floors.length];
  for (const floor of floors.toSorted((a, b) => b - a)) {
    if (floor <= restBytes / count) break;
    restBytes -= floor;
    count--;
  }
  return floors.map((floor) => Math.max(floor, Math.floor(restBytes / count)));
}

/** True if the data of a space has changed so much since its share was computed that the quota must be divided again. */
export function isShareStale(shareBytes: number, usedThen: number, usedNow: number): boolean {
  const stepBytes = Math.max(
    sharing.stepOfRoom * (shareBytes - usedThen),
    sharing.stepOfShare * shareBytes,
  );
  return Math.abs(usedNow - usedThen) > stepBytes;
}

/** How much of the quota one space can get while the others stay as they are, in bytes. */
export function roomBeside(quotaBytes: number, others: readonly StorageDemand[]): number {
  const kept = keptBytes(quotaBytes, others.length + 1);
  return quotaBytes - sum(others.map((one) => Math.max(kept, one.usedBytes, one.reservedBytes)));
}

function keptBytes(quotaBytes: number, spaces: number): number {
  return Math.floor((sharing.keptPart * quotaBytes) / spaces);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}
