import type { NodeReport } from "mosaik/operations";

/** Rates are averages over about this time, in milliseconds. */
const windowMs = 5_000;

/** Remembers the recent reports of each node, so that rates do not jump with every update. */
export class RecentReports {
  #byPeer = new Map<string, readonly NodeReport[]>();

  /** Adds the current reports, and returns for each node the earlier one to compare with. */
  add(reports: readonly NodeReport[]): NodeReport[] {
    const before = this.#byPeer;
    this.#byPeer = new Map();
    return reports.flatMap((report) => {
      if (report.readAt === undefined) return [];
      const known = before.get(report.peer) ?? [];
      const older = known.filter((one) => timeBetween(one, report) > 0);
      const first = older.findLastIndex((one) => timeBetween(one, report) >= windowMs);
      const kept = older.slice(Math.max(0, first));
      this.#byPeer.set(report.peer, [...kept, report]);
      return kept.slice(0, 1);
    });
  }
}

/** The milliseconds between two readings of a node, or 0 if one of them is missing. */
export function timeBetween(earlier: NodeReport | undefined, later: NodeReport): number {
  if (earlier?.readAt === undefined || later.readAt === undefined) return 0;
  return later.readAt.getTime() - earlier.readAt.getTime();
}
