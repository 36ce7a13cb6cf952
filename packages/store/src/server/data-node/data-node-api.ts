import type { Group, GroupTimings, GroupTuning, LogStorage } from "@mosaik/groups";
import type { Condition } from "@mosaik/primitives";
import type { DataEngine } from "../../engine/disk/disk-machine.ts";
import type { Registry } from "../../engine/registry.ts";

/** How a space that does not exist yet is started. */
export interface Founding {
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
  /** Never helps to start the default space, even as one of its `founders`. It needs a durable storage. Default: false. */
  readonly joinOnly?: boolean | undefined;
  /**
   * The space that this data node may hold, or a list of up to 16. On disk, the data nodes decide among themselves
   * which of them hold a space. In memory, a data node holds all that it lists. Default: `"default"`.
   */
  readonly space?: string | readonly string[] | undefined;
  /**
   * How many data nodes on disk hold each of those spaces, from 1 to 7. The highest value among them counts. Default: 3.
   */
  readonly replicas?: number | undefined;
  /** How long a data node may be away before its spaces are copied to others, in milliseconds. Default: two minutes. */
  readonly replaceAfterMs?: number | undefined;
  /**
   * Drains this data node on disk when its node closes, within 80% of the shutdown's `timeoutMs`. If the drain is refused
   * or overdue, the node logs why and closes. A restart ends the drain. Default: false.
   */
  readonly leaveOnClose?: boolean | undefined;
  /** Where this data node keeps its log. Default: the storage of the node's groups. */
  readonly storage?: LogStorage | undefined;
  /**
   * Keeps the data in files beside a durable log, such as `sqliteEngine` of `@mosaik/store/node`. Default: the data
   * is on the heap, and a restart loads it from a snapshot.
   */
  readonly engine?: DataEngine | undefined;
  /**
   * How much data this node can hold, in bytes. The spaces that it holds share this, and the smallest share among
   * the voters of a space is the quota of that space. Default: 8 GiB with an `engine` on disk, and otherwise 256 MiB.
   */
  readonly quotaBytes?: number | undefined;
  /** The timings of a new key space. Default: a heartbeat every 250 ms, and an election after 1 to 1.5 s of silence. */
  readonly timings?: Partial<GroupTimings> | undefined;
  /** Limits for experts, such as how often snapshots are taken. */
  readonly tuning?: GroupTuning | undefined;
}

/** The options of a data node, with what `createNode` derives from its other options and from the machine. */
export interface DataNodeWiring extends DataNodeOptions, Founding {
  /** Shortens `placement.probationMs`, so that a simulation can afford to wait for its end. */
  readonly probationMs?: number | undefined;
  /** Replaces the kinds and their latest level, so that a simulation can mix releases. */
  readonly registry?: Registry | undefined;
  /** Replaces `founders` and `remedy` for some of the spaces that it founds by itself. Default: all spaces are started alike. */
  readonly foundingBySpace?: ReadonlyMap<string, Founding> | undefined;
  /**
   * Whether the default space also keeps the data of every other space, so that definitions run unchanged on a laptop.
   * That ends when the node sees a data node of another space, and cannot be combined with `space`. Default: false.
   */
  readonly servesEverySpace?: boolean | undefined;
  /**
   * Whether running data nodes may have this node's address as their seed. A data node in memory cannot know that it
   * has run before, so it then waits three seconds for them before it serves a key space alone. Default: false.
   */
  readonly mayBeSeed?: boolean | undefined;
}

/** The part of a node that keeps shared data and serves it to clients: `node.dataNode`. */
export interface DataNode {
  /**
   * True if every replica here serves requests, has caught up, reaches every voter, and has no disk that hangs, and no
   * other space that this node may hold is being moved, or lacks founders or a holder. Before you stop a data node, ask them all with `mosaik data can-stop`.
   */
  readonly settled: boolean;
  /**
   * A space that keeps this data node from being ready, or `undefined` if it is ready. A space that it holds must have
   * caught up here, and any other that it may hold must have answered once. A data node on disk that has never been
   * ready also waits until all holders of those spaces are present and have caught up. `/readyz` reports this.
   * @internal
   */
  readonly unreadySpace: string | undefined;
  /** @internal True while this data node has never been ready, and waits for the holders of {@link DataNode.unreadySpace}. */
  readonly awaitsHolders: boolean;
  /** The spaces that it holds at the moment, by name and in the order of the option `space`. */
  readonly spaces: ReadonlyMap<string, ServedSpace>;
  /** @internal The group of the first space that it holds, for tests. @throws `RangeError` if it holds none. */
  readonly group: ServedSpace["group"];
  /** Conditions that you can wait for. They reject with `CLOSED` once the node is closed. */
  readonly when: {
    /**
     * Waits, without a time limit, until this data node is ready, as `/readyz` reports it: the spaces that it holds have
     * caught up here, and any other that it may hold has answered once. A data node on disk that has never been ready
     * also waits until all holders of those spaces are present and have caught up.
     *
     * @example
     * ```ts
     * await node.dataNode?.when.ready(); // the other founders may take longer than a call waits
     * ```
     */
    ready(options?: { readonly signal?: AbortSignal | undefined }): Condition;
  };
  /**
   * Moves all replicas of this data node to others, as `mosaik data drain` does, and resolves when it has deleted its
   * own. The node goes on as a client. It is given no replica again, even after a restart, until an operator runs
   * `mosaik data drain --undo`. Aborting `signal` ends only the wait. A data node in memory simply leaves its groups.
   *
   * @throws `REJECTED` if the other data nodes cannot take its replicas. The message says why, and nothing has changed.
   * @throws `UNAVAILABLE` if the default space does not answer for ten seconds. It is safe to call `leave` again.
   * @throws `NO_QUORUM` in memory, if a space would lose its majority.
   * @example
   * ```ts
   * const retireThisMachine = async () => {
   *   await node.dataNode?.leave();
   *   await node.close();
   * };
   * ```
   */
  leave(options?: { readonly signal?: AbortSignal | undefined }): Promise<void>;
}

/** One of the spaces that a data node holds. */
export interface ServedSpace {
  /** As {@link DataNode.settled}, for this space alone. */
  readonly settled: boolean;
  /** This node's membership of the group that replicates the space. It is closed when the space moves away. */
  readonly group: Pick<Group, "id" | "me" | "status" | "when" | "configure" | "transferLeadership">;
}
