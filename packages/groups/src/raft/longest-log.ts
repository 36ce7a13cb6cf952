import type { LogEnd } from "./election.ts";
import { compareTurns } from "./membership.ts";
import type { Core } from "./state.ts";

/*
 * The choice of the member that continues a group which has lost most of its voters. The command that
 * chooses this member and the member that checks the choice must use the same order.
 */

/** A member that could continue its group, and the end of its log. */
export interface Survivor extends LogEnd {
  /** Its member id. */
  readonly id: string;
  /** True if its storage outlives the process. */
  readonly durable: boolean;
}

/**
 * Sorts the survivor that should continue the group first. As in an election, a later last term
 * counts before a higher last index, because the additional entries of an earlier term were never
 * committed. Among equal logs, one on a disk comes first. Their turns break the remaining ties, so that
 * two members never both continue the group.
 */
export function compareSurvivors(a: Survivor, b: Survivor): number {
  return (
    b.lastTerm - a.lastTerm ||
    b.lastIndex - a.lastIndex ||
    Number(b.durable) - Number(a.durable) ||
    compareTurns(a.id, b.id)
  );
}

/**
 * True if this member comes before all reachable survivors. False until all of them have reported
 * their logs.
 */
export function hasLongestLog(core: Core): boolean {
  if (core.kind !== "data") return false;
  const { lastTerm, lastIndex } = core.log;
  const own = { id: core.id, durable: !core.isVolatile, lastTerm, lastIndex };
  // Our configuration does not say whom to ask: a survivor may have joined by an entry that we lack.
  return [...core.bonds].every(([id, kind]) => {
    const isOfOtherInstance = core.unmetMembers.has(id) && !core.membership.find(id);
    if (kind !== "data" || isOfOtherInstance) return true;
    const hello = core.logEnds.get(id);
    if (hello === undefined) return false;
    return compareSurvivors(own, { ...hello, id, durable: !hello.isVolatile }) < 0;
  });
}
