import type { LostGroup } from "../../snapshot/lost-groups.ts";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import { countOf, listOf } from "../format.ts";
import { type FoundProblem, found } from "../problem.ts";
import { stopAdvice } from "./nodes.ts";

/** The name of a lost group, or else a description by its members. */
export function nameOfLost({ nameOf }: NetworkSnapshot, { known, members }: LostGroup): string {
  return known?.name ?? `the group of ${listOf(members.map(({ peer }) => nameOf(peer)).sort())}`;
}

/** Finds the groups whose members have all disappeared. Groups that had the same members are one problem. */
export function lostGroupProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  const alike = Map.groupBy(snapshot.lostGroups, ({ members }) => members);
  return [...alike].map(([members, groups]) => {
    const peers = members.map(({ peer }) => peer);
    const [first = ""] = peers;
    const nodes = listOf(peers.map(snapshot.nameOf).sort());
    const names = groups.flatMap(({ known }) => known?.name ?? []).sort();
    const unnamed = groups.length - names.length;
    if (unnamed > 0)
      names.push(`${groups.length === 1 ? "the group" : countOf(unnamed, "group")} of ${nodes}`);
    return found({
      kind: "group.lost",
      about: groups[0]?.offer,
      // The group has no page any more, and what an operator can start or dismiss are its nodes.
      subject: { kind: "node", id: first },
      names: { GROUP: listOf(names) },
      evidence: `${nodes} disappeared, so nothing can be read or written there`,
      remedy: `start ${nodes} again; ${stopAdvice}; if the group is no longer needed, dismiss each member: mosaik peers dismiss NODE`,
      since: Math.min(members.at(-1)?.at ?? snapshot.at, snapshot.at),
      causedBy: peers,
    });
  });
}
