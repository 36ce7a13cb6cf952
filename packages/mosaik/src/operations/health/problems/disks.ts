import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../../snapshot/observed-node.ts";
import { countOf, listOf } from "../format.ts";
import { type FoundProblem, found } from "../problem.ts";

/** A damaged log is reported for this long after its member has set it aside, ms. */
const damageMs = 120_000;

/**
 * Finds disks that have failed or damaged files. Disk alarms that group members raise are handled
 * with the groups.
 */
export function diskProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  return snapshot.nodes.flatMap((node) => [
    ...failedHistories(snapshot, node),
    ...damagedFiles(snapshot, node),
  ]);
}

function failedHistories(
  { nameOf }: NetworkSnapshot,
  { peer, histories = {} }: ObservedNode,
): FoundProblem[] {
  const failed = Object.values(histories).filter(({ state }) => state === "failed");
  if (failed.length === 0) return [];
  const names = listOf(failed.map(({ stream }) => stream).sort());
  return [
    found({
      id: `history ${peer}`,
      severity: "error",
      subject: { kind: "node", id: peer },
      title: `${nameOf(peer)} no longer keeps the history of ${names}`,
      evidence: "its disk failed or is full, so new items are not stored",
      remedy: "free up space or replace the disk, then restart the node",
    }),
  ];
}

function damagedFiles(
  snapshot: NetworkSnapshot,
  { peer, histories = {} }: ObservedNode,
): FoundProblem[] {
  const isRecent = ({ at }: { readonly at: number }): boolean => at > snapshot.at - damageMs;
  const logs = snapshot.events.filter(
    (event) => event.name === "group.log-damaged" && event.peer === peer && isRecent(event),
  );
  const parts = Object.values(histories).flatMap(({ stream, damagedBlocks }) =>
    damagedBlocks > 0 ? [`${countOf(damagedBlocks, "block")} of the history of ${stream}`] : [],
  );
  if (logs.length > 0) parts.unshift(countOf(logs.length, "log"));
  if (parts.length === 0) return [];
  return [
    found({
      id: `damaged ${peer}`,
      severity: "warning",
      subject: { kind: "node", id: peer },
      title: `The disk of ${snapshot.nameOf(peer)} damaged files`,
      evidence: `${listOf(parts)} could not be read; groups get the data from other members`,
      remedy: "check the disk, and replace it if this happens again",
    }),
  ];
}
