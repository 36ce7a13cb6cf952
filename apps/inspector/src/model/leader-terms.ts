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
  /** The time from which on half of the reporters saw no leader any more, ms. */
  readonly lostAt: number | undefined;
}

/** The leaders of a group as reported by its members, the newest term first. */
export function leaderTermsOf(events: readonly NodeEvent[], group: string): LeaderTerm[] {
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
    .map(([term, { leader, from, reporters, lost }]) => ({
      term,
      leader,
      from,
      reporters: reporters.size,
      lostAt: [...lost.values()].sort((a, b) => a - b)[Math.ceil(reporters.size / 2) - 1],
    }))
    .sort((a, b) => b.term - a.term);
}
