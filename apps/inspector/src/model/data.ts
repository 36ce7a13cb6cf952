import { type CatchUpProgress, GroupsSection } from "@mosaik/groups";
import type { DataNodeReport } from "@mosaik/store";
import { dataNodesOf } from "mosaik/internal";
import { observedNodesOf } from "./reports.ts";
import { type Snapshot, sectionOf } from "./snapshot.ts";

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
