import type { CatchUpProgress } from "@mosaik/groups";
import { GroupsSection } from "@mosaik/groups/internal";
import { type DataNodeReport, defaultSpace } from "@mosaik/store/internal";
import {
  dataNodesOf,
  type HeldReplica,
  missingSpacesOf,
  type ObservedPlacement,
  placementOf,
  spacesOffered,
} from "mosaik/internal";
import type { GroupHealth } from "mosaik/operations";
import { absentDataNodesIn, isStoreDown } from "./outage.ts";
import { observedNodesOf } from "./reports.ts";
import { type Snapshot, sectionOf } from "./snapshot.ts";
import type { View } from "./view.ts";

/** A data node that can be inspected. */
export interface DataNode extends DataNodeReport {
  readonly peer: string;
  /** Its progress while it is catching up with the other data nodes. */
  readonly catchUp?: CatchUpProgress | undefined;
  readonly transit?: HeldReplica["transit"];
}

/** Which data node holds what, including those that hold nothing. */
export function placementIn(snapshot: Snapshot): ObservedPlacement {
  return placementOf(observedNodesOf(snapshot));
}

/** The data nodes among the inspected nodes. The leader comes first, or else the most up-to-date data node. */
function dataNodesIn(snapshot: Snapshot): readonly DataNode[] {
  return dataNodesOf(observedNodesOf(snapshot)).map((report) => {
    const groups = sectionOf(snapshot.peers.get(report.peer), GroupsSection);
    return { ...report, catchUp: groups?.[report.group]?.catchUp };
  });
}

/** True if a data node can be inspected, even if it holds nothing. */
export function hasDataNodes(snapshot: Snapshot): boolean {
  return observedNodesOf(snapshot).some(({ dataNode }) => dataNode !== undefined);
}

/** True if a data node is down. */
export function hasMissingDataNodes(view: View): boolean {
  return absentDataNodesIn(view).length > 0 || isStoreDown(view);
}

/** A space with its data nodes. It is lost if none of them is running. */
export interface Space {
  readonly name: string;
  readonly dataNodes: readonly DataNode[];
  readonly isLost: boolean;
}

/** The spaces of the running data nodes and those that are lost, the default space first. */
export function spacesIn({ snapshot, health }: View): Space[] {
  const placement = placementIn(snapshot);
  const dataNodes = dataNodesIn(snapshot).map((report) => {
    const { holds } = placement.machines.find(({ peer }) => peer === report.peer) ?? {};
    const replica = holds?.find(({ space }) => space === report.space);
    return { ...report, transit: replica?.isSick ? undefined : replica?.transit };
  });
  const served = Map.groupBy(dataNodes, ({ space }) => space);
  const running = new Set([...served.keys(), ...observedNodesOf(snapshot).flatMap(spacesOffered)]);
  const isRetired = (space: string): boolean =>
    placement.records.some(({ name, state }) => name === space && state === "retired");
  const lost = [
    ...missingSpacesOf(observedNodesOf(snapshot), placement),
    ...health.missing.flatMap(spacesOffered).filter((space) => !isRetired(space)),
  ];
  const order = (name: string): string => (name === defaultSpace ? "" : name);
  return [...new Set([...running, ...lost])]
    .sort((a, b) => (order(a) < order(b) ? -1 : 1))
    .map((name) => ({ name, dataNodes: served.get(name) ?? [], isLost: !running.has(name) }));
}

/** The groups of the spaces whose data nodes have all disappeared. Nobody reports their ids, so these are stand-ins. */
export function lostSpaceGroupsIn(view: View): GroupHealth[] {
  return spacesIn(view).flatMap(({ name, isLost }) => {
    const voters = view.health.missing.filter((node) => spacesOffered(node).includes(name)).length;
    if (!isLost || voters === 0) return [];
    return {
      id: `space-${name}`,
      name: `the group of the key space ${name}`,
      leader: undefined,
      leaderName: undefined,
      voters,
      present: 0,
      mayLose: -Math.floor(voters / 2) - 1,
      dependsOnOneHost: false,
      canCommit: false,
      commitsPerSecond: undefined,
      isLost: true,
    };
  });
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
