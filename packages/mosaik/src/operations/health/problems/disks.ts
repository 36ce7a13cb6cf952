import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../../snapshot/observed-node.ts";
import { countOf } from "../format.ts";
import { type FoundProblem, found } from "../problem.ts";

/** A damaged log is reported for this long after its member has set it aside, ms. */
const damageMs = 120_000;

/**
 * Finds disks that have damaged files. Disk alarms that group members raise are handled
 * with the groups.
 */
export function diskProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  return snapshot.nodes.flatMap((node) => damagedFiles(snapshot, node));
}

function damagedFiles(snapshot: NetworkSnapshot, { peer }: ObservedNode): FoundProblem[] {
  const isRecent = ({ at }: { readonly at: number }): boolean => at > snapshot.at - damageMs;
  const logs = snapshot.events.filter(
    (event) => event.name === "group.log-damaged" && event.peer === peer && isRecent(event),
  );
  if (logs.length === 0) return [];
  return [
    found({
      kind: "disk.damaged",
      about: peer,
      subject: { kind: "node", id: peer },
      names: { NODE: snapshot.nameOf(peer) },
      evidence: `${countOf(logs.length, "log")} could not be read; groups get the data from other members`,
      remedy: "check the disk, and replace it if this happens again",
    }),
  ];
}
