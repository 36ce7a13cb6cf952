import { type CatchUpProgress, GroupsSection } from "@mosaik/groups";
import { type CollectionReport, CollectionsSection, type DataNodeReport } from "@mosaik/store";
import { dataNodesOf } from "mosaik/internal";
import { observedNodesOf } from "./reports.ts";
import { type Snapshot, sectionOf } from "./snapshot.ts";

/** A data node that can be inspected. */
export interface DataNode extends DataNodeReport {
  readonly peer: string;
  /** Its progress while it is catching up with the other data nodes. */
  readonly catchUp?: CatchUpProgress | undefined;
}

/** The shared data of a network. */
export interface SharedData {
  readonly dataNodes: readonly DataNode[];
  /** The data node that content is read from and written through: the leader, or else the most up-to-date data node. */
  readonly source: DataNode;
  /** The collections and job queues of the source, sorted by name. A report holds at most 1,000. */
  readonly collections: readonly CollectionReport[];
}

/** The shared data as the inspected nodes report it, or `undefined` if none of them is a data node. */
export function sharedDataOf(snapshot: Snapshot): SharedData | undefined {
  const dataNodes = dataNodesOf(observedNodesOf(snapshot)).map((report) => {
    const groups = sectionOf(snapshot.peers.get(report.peer), GroupsSection);
    return { ...report, catchUp: groups?.[report.group]?.catchUp };
  });
  const [source] = dataNodes;
  if (source === undefined) return undefined;
  const { collections = [] } = sectionOf(snapshot.peers.get(source.peer), CollectionsSection) ?? {};
  return { dataNodes, source, collections };
}
