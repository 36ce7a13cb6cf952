import type { NodeEvent } from "./fact.ts";
import { peerOfMember } from "./identity.ts";

/** A term of a group with its leader. */
export interface LeaderTerm {
  readonly term: number;
  /** The peer that led, if known. */
  readonly leader: string | undefined;
  /** Start of the term as first reported, ms, and the number of nodes that reported it. */
  readonly from: number;
  readonly reporters: number;
  /** The time at which the leader resigned or died, or from which on half of the reporters saw no leader, ms. */
  readonly lostAt: number | undefined;
}

/**
 * The leaders of a group as reported by its members, the newest term first.
 *
 * @param ledTerm - The term whose leader is known to lead at this moment.
 */
export function leaderTermsOf(
  events: readonly NodeEvent[],
  group: string,
  ledTerm?: number,
): LeaderTerm[] {
  const terms = new Map<
    number,
    { leader: string | undefined; from: number; reporters: Set<string>; lost: Map<string, number> }
  >();
  for (const { at, name, facts, peer } of events) {
    if (!name.startsWith("group.leader-") || facts["group"] !== group) continue;
    const { term, leader } = facts;
    if (typeof term !== "number") continue;
    const known = terms.get(term) ?? {
      leader: undefined,
      from: at,
      reporters: new Set(),
      lost: new Map(),
    };
    if (typeof leader === "string") {
      known.leader ??= peerOfMember(leader);
      known.from = known.reporters.size === 0 ? at : Math.min(known.from, at);
      known.reporters.add(peer);
      known.lost.delete(peer);
    } else known.lost.set(peer, at);
    terms.set(term, known);
  }
  return [...terms]
    .map(([term, { leader, from, reporters, lost }]) => {
      const losses = [...lost.values()].sort((a, b) => a - b);
      const ends = [losses[Math.ceil(reporters.size / 2) - 1]];
      // Dead members report no loss, so half of the reporters may never do so.
      if (leader !== undefined && term !== ledTerm) {
        const diedAt = deathOf(events, leader, from);
        ends.push(lost.get(leader), diedAt && Math.min(diedAt, ...losses));
      }
      const known = ends.filter((at) => at !== undefined);
      const lostAt = known.length === 0 ? undefined : Math.min(...known);
      return { term, leader, from, reporters: reporters.size, lostAt };
    })
    .sort((a, b) => b.term - a.term);
}

/** When a peer that ran at `from` was first reported as gone, and has said nothing since. A restart does not count. */
function deathOf(events: readonly NodeEvent[], peer: string, from: number): number | undefined {
  const last = events.findLast((event) => event.peer === peer && event.startedAt <= from);
  const silentFrom = Math.max(from, last?.at ?? from);
  return events.find(
    ({ name, facts, at }) => name === "peer.departed" && facts["peer"] === peer && at >= silentFrom,
  )?.at;
}
