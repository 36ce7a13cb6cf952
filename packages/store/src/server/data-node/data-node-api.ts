import type { GroupTimings, GroupTuning, LogStorage } from "@mosaik/groups";
import type { Service } from "@mosaik/transport";
import type { DataEngine } from "../../engine/disk/disk-machine.ts";
import type { KeyspaceGroup } from "./member.ts";

/** How a space that does not exist yet is started. */
interface Founding {
  /**
   * The data nodes that start the key space together: their number, or their tags or peer ids (see `groups.join`).
   *
   * With `"this-node"` this node starts it alone and at once, **without looking for a running key space by mDNS**.
   * With `"another-node"` it never starts one. Beside a single founder, a second data node stays a spare that may stop
   * at any time; with a third, all three vote.
   */
  readonly founders: number | readonly string[] | "this-node" | "another-node";
  /**
   * The advice in the errors that clients get while the key space has not started. Default: to
   * start the other founders.
   */
  readonly remedy?: string | undefined;
}

/** Options of `dataNode`. */
export interface DataNodeOptions extends Pick<Founding, "founders"> {
  /** The space that this data node serves, or a list of up to 16. Each has its own group. Default: `"default"`. */
  readonly space?: string | readonly string[] | undefined;
  /** Where this data node keeps its log. Default: the storage of the node's groups. */
  readonly storage?: LogStorage | undefined;
  /**
   * Keeps the data in files beside a durable log, such as `sqliteEngine` of `@mosaik/store/node`. Default: the data
   * is on the heap, and a restart loads it from a snapshot.
   */
  readonly engine?: DataEngine | undefined;
  /**
   * How much data this node can hold, in bytes. Its spaces get equal shares, and the smallest share among the data
   * nodes of a space is the quota of that space. Default: 8 GiB with an `engine` on disk, and otherwise 256 MiB.
   */
  readonly quotaBytes?: number | undefined;
  /** The timings of a new key space. Default: a heartbeat every 250 ms, and an election after 1 to 1.5 s of silence. */
  readonly timings?: Partial<GroupTimings> | undefined;
  /** Limits for experts, such as how often snapshots are taken. */
  readonly tuning?: GroupTuning | undefined;
}

/** The options of a data node, with what `createNode` derives from its other options and from the machine. */
export interface DataNodeWiring extends DataNodeOptions, Founding {
  /** Replaces `founders` and `remedy` for some of the spaces. Default: all spaces are started alike. */
  readonly foundingBySpace?: ReadonlyMap<string, Founding> | undefined;
  /**
   * Whether the default space also keeps the data of every other space, so that definitions run unchanged on a laptop.
   * That ends when the node sees a data node of another space, and cannot be combined with `space`. Default: false.
   */
  readonly standsIn?: boolean | undefined;
  /** Called when the node stops standing in. It should be started without `standsIn` from then on. */
  readonly onStandInEnded?: (() => void) | undefined;
  /**
   * Whether running data nodes may have this node's address as their seed. A data node in memory cannot know that it
   * has run before, so it then waits three seconds for them before it serves a key space alone. Default: false.
   */
  readonly mayBeSeed?: boolean | undefined;
}

/** The part of a node that keeps the key space and serves it to clients: `node.dataNode`. */
export interface DataNode extends Service {
  /**
   * True if this data node serves requests, has caught up, reaches every voter, and has no disk that hangs. With
   * several spaces, that holds for all of them. Before you stop a data node, ask them all with `mosaik data can-stop`.
   */
  readonly settled: boolean;
  /** This node's membership of the group that replicates the key space. With several spaces, it is that of the first. */
  readonly group: ServedSpace["group"];
  /** The spaces that it serves, by name and in the order of the option `space`. */
  readonly spaces: ReadonlyMap<string, ServedSpace>;
}

/** One of the spaces of a data node. */
export interface ServedSpace {
  /** As {@link DataNode.settled}, for this space alone. */
  readonly settled: boolean;
  /** True if it has been settled, serves requests, and has no disk that hangs. `/readyz` waits for it. */
  readonly ready: boolean;
  /** True while the space has not started, and too few data nodes serve it to start it. */
  readonly lacksFounders: boolean;
  /** This node's membership of the group that replicates the key space. */
  readonly group: Pick<
    KeyspaceGroup,
    "id" | "me" | "status" | "when" | "configure" | "leave" | "transferLeadership"
  >;
}
