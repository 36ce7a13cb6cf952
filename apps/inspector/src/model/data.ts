import type { CatchUpProgress } from "@mosaik/groups";
import { GroupsSection } from "@mosaik/groups/internal";
import { type DataNodeReport, defaultSpace } from "@mosaik/store/internal";
import { dataNodesOf, spacesOffered } from "mosaik/internal";
import { observedNodesOf } from "./reports.ts";
import { type Snapshot, sectionOf } from "./snapshot.ts";
import type { View } from "./view.ts";

/** A data node that can be inspected. */
export interface DataNode extends DataNodeReport {
  readonly peer: string;
  /** Its progress while it is catching up with the other data nodes. */
  readonly catchUp?: CatchUpProgress | undefined;
}

/** The data nodes among the inspected nodes. The leader comes first, or else the most up-to-date data node. */
export function dataNodesIn(snapshot: Snapshot): readonly DataNode[] {
  return dataNodesOf(observedNodesOf(snapshot)).map((report) => {
    const groups = sectionOf(snapshot.peers.get(report.peer), GroupsSection);
    return { ...report, catchUp: groups?.[report.group]?.catchUp };
  });
}

/** A space with its data nodes. It is lost if all of them have disappeared. */
export interface Space {
  readonly name: string;
  readonly dataNodes: readonly DataNode[];
  readonly isLost: boolean;
}

/** The spaces of the running data nodes and of those that have disappeared, the default space first. */
export function spacesIn({ snapshot, health }: View): Space[] {
  const served = Map.groupBy(dataNodesIn(snapshot), ({ space }) => space);
  const running = new Set([...served.keys(), ...observedNodesOf(snapshot).flatMap(spacesOffered)]);
  const lost = health.missing.flatMap(spacesOffered);
  const order = (name: string): string => (name === defaultSpace ? "" : name);
  return [...new Set([...running, ...lost])]
    .sort((a, b) => (order(a) < order(b) ? -1 : 1))
    .map((name) => ({ name, dataNodes: served.get(name) ?? [], isLost: !running.has(name) }));
}

/** The moves that are under way. Both spaces report a move, and its source knows more about it. */
export function movesIn(snapshot: Snapshot): NonNullable<DataNodeReport["move"]>[] {
  const bySpace = Map.groupBy(dataNodesIn(snapshot), ({ space }) => space);
  const moves = [...bySpace.values()].flatMap(([best]) => best?.move ?? []);
  return moves.filter(
    (move) =>
      move.phase !== "arriving" ||
      !moves.some((other) => other !== move && other.id === move.id && other.from === move.from),
  );
}
