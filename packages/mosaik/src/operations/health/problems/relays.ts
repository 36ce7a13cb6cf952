import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import { type FoundProblem, found } from "../problem.ts";
import { type RelayedVoters, relayedVotersOf } from "../relayed-voters.ts";
import { plainName } from "./groups.ts";

/** How long two nodes may take to find a direct connection, in milliseconds. It covers three attempts. */
const upgradeMs = 30_000;

/** What to do about voters that have no direct connection. */
export const relayedVotersRemedy =
  "open their ports, and set `announce` to addresses at which they can dial each other";

/** Formats the names of two voters, such as `db-2 and db-3`. */
export function formatEnds({ nameOf }: NetworkSnapshot, { ends }: RelayedVoters): string {
  return ends
    .map(({ peer }) => nameOf(peer))
    .sort()
    .join(" and ");
}

/** Finds voters that stay connected only through a relay. A pair is reported once, however many groups it shares. */
export function relayProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  const problems = new Map<string, FoundProblem>();
  for (const group of snapshot.groups) {
    for (const pair of relayedVotersOf(snapshot, group)) {
      const { ends, relay, hasSpareRelay, ageMs } = pair;
      const peers = ends.map(({ peer }) => peer).sort();
      const id = peers.join(" ");
      // A grace period would hide the problem from a command that looks only for a few seconds.
      if (ageMs < upgradeMs || problems.has(id)) continue;
      const consequence = hasSpareRelay ? "have to change to another relay" : "lose each other";
      const problem = found({
        kind: "group.relayed",
        about: id,
        // Nodes that do not listen, such as pages, are meant to use relays.
        severity: ends.every(({ node }) => node?.dialsOnly) ? "notice" : "warning",
        subject: { kind: "group", id: group.id },
        names: { "NODE and NODE": formatEnds(snapshot, pair) },
        evidence: `both vote in ${plainName(group)}, and they ${consequence} if ${snapshot.nameOf(relay)} stops`,
        remedy: relayedVotersRemedy,
        since: snapshot.at - ageMs,
      });
      problems.set(id, problem);
    }
  }
  return [...problems.values()];
}
