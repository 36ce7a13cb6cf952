import { type CatchUpProgress, GroupsSection } from "@mosaik/groups";
import {
  type CollectionReport,
  CollectionsSection,
  type DataNodeReport,
  DataNodeSection,
} from "@mosaik/store";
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
  const dataNodes = [...snapshot.peers.values()].flatMap((peer) => {
    const report = sectionOf(peer, DataNodeSection);
    if (report === undefined) return [];
    const catchUp = sectionOf(peer, GroupsSection)?.[report.group]?.catchUp;
    return [{ ...report, peer: peer.id, catchUp }];
  });
  const [source] = [...dataNodes].sort((a, b) => rank(b) - rank(a) || b.version - a.version);
  if (source === undefined) return undefined;
  const { collections = [] } = sectionOf(snapshot.peers.get(source.peer), CollectionsSection) ?? {};
  return { dataNodes, source, collections };
}

function rank({ problem, role }: DataNodeReport): number {
  return (problem === undefined ? 2 : 0) + (role === "leader" ? 1 : 0);
}
