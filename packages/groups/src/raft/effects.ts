import type { Random } from "@mosaik/primitives";
import type { GroupSettings, RaftLimits } from "./limits.ts";
import type { HardState, RaftEntry, SnapshotMeta } from "./log.ts";
import type { Configuration, InstanceId, MemberId, MemberKind } from "./membership.ts";
import type { Message } from "./messages.ts";

/** The content of a member's storage at its start. */
export interface StoredState {
  readonly hard: HardState;
  readonly snapshot: SnapshotMeta | undefined;
  /** Entries after the snapshot, contiguous. */
  readonly entries: readonly RaftEntry[];
}

/** The named founders of a group. */
export interface NamedFounders {
  /** The names as a text, equal for equal names. */
  readonly key: string;
  /** The place of this node's name, from 1; 0 if it is not among them. */
  readonly place: number;
}

/** Options of a node. */
export interface RaftInit {
  readonly id: MemberId;
  readonly kind: MemberKind;
  readonly limits: RaftLimits;
  readonly random: Random;
  /** Stored state; absent for a blank node, which bootstraps a group or joins one. */
  readonly stored: StoredState | undefined;
  /**
   * The instance that an operator chose for a blank node. The node joins that instance, and never
   * bootstraps another.
   */
  readonly joins?: InstanceId | undefined;
  /**
   * True for a blank node whose former data is damaged: the group exists, so it joins it, and never
   * bootstraps another. Default: false.
   */
  readonly joinsOnly?: boolean | undefined;
  /** True if a leader adds only the newcomers that a {@link Placement} names. Default: false. */
  readonly isPlaced?: boolean | undefined;
  /** The latest feature level that this member knows (R20). Default: 0, none. */
  readonly level?: number;
  /** The latest level of the state machine that this member knows (R20). Default: the first level. */
  readonly machineLevel?: number | undefined;
  /** A random id for the instance that this node may bootstrap. */
  readonly freshInstance: InstanceId;
  /** True if the storage forgets everything when the process stops. Default: false. */
  readonly isVolatile?: boolean;
  /** True if the driver performs `logReads`, so that old entries need not stay in memory. Default: false. */
  readonly canReadLog?: boolean;
  /**
   * Named founders, and this node's place among them. Default: any node may bootstrap the group.
   */
  readonly named?: NamedFounders | undefined;
  /**
   * The lowest initial term, which is the term of the member that this member replaces. Default: 0.
   */
  readonly term?: number;
  /** Initial reason against a bootstrap. */
  readonly obstacle?: string | undefined;
  /**
   * True if the stored state may be older than what this member has confirmed: its files were copied
   * or restored. Default: false.
   */
  readonly isCopy?: boolean;
  readonly nowMs: number;
  /** A SHA-256 function that is faster than the portable one. */
  readonly hash?: (bytes: Uint8Array) => Uint8Array;
}

/**
 * A member's request: to be removed, to be demoted if the others can do without its vote, or to
 * stay.
 */
export type LeaveRequest = "removed" | "retired" | "stays";

/** The changes of its members that a leader has been asked for, by peer id. They end with its term. */
export interface Placement {
  /** The node that may join as a learner. */
  readonly admit?: string | undefined;
  /** The node to remove. A voter is removed only once the group has all its voters without it (R23). */
  readonly dismiss?: string | undefined;
}

/** An input of a Raft node. */
export type Input =
  /** Time has passed; due at `nextDeadlineMs` at the latest. */
  | { readonly kind: "tick" }
  /** The event loop of this member was blocked. The time of the inputs has stood still meanwhile. */
  | { readonly kind: "loop-delay"; readonly delayMs: number }
  /** A message from an authenticated member. */
  | { readonly kind: "received"; readonly from: MemberId; readonly message: Message }
  /** A bond was established or lost. */
  | {
      readonly kind: "bond";
      readonly member: MemberId;
      readonly memberKind: MemberKind;
      /** The latest feature level that both know. Default: 0, none. */
      readonly level?: number;
      /** The latest level of the state machine that the other end knows. Default: the first level. */
      readonly machineLevel?: number;
      /** True if the member should lead only while no normal voter can. Default: false. */
      readonly isReluctant?: boolean;
      readonly up: boolean;
    }
  /** Commands to replicate, in this order, with no others between them. */
  | { readonly kind: "propose"; readonly id: number; readonly commands: readonly Uint8Array[] }
  /** Asks for the read index of a strong query, for this member or for one that follows it. */
  | { readonly kind: "read"; readonly id: number; readonly follower?: ReadFollower | undefined }
  /** All persist effects up to this sequence are durable. */
  | { readonly kind: "persisted"; readonly sequence: number }
  /** The answer to a log read. `entries` is empty if they were compacted meanwhile. */
  | { readonly kind: "log-read"; readonly read: LogRead; readonly entries: readonly RaftEntry[] }
  /** The committed entries that wait for the state machine have passed their limit, or are below it again. */
  | { readonly kind: "apply-backlog"; readonly isFull: boolean }
  /** The state machine cannot apply the next entry, or a snapshot has taken it past that entry. */
  | { readonly kind: "apply-blocked"; readonly isBlocked: boolean }
  /** A write or sync failed: final for this run. */
  | { readonly kind: "storage-failed" }
  /** A local snapshot of this size is durable; the log before it may be removed. */
  | { readonly kind: "snapshot-saved"; readonly meta: SnapshotMeta; readonly bytes: number }
  /**
   * A requested local snapshot failed or was skipped: the next one is requested as soon as
   * possible.
   */
  | { readonly kind: "snapshot-missed" }
  /** A member has received more of a snapshot. */
  | { readonly kind: "snapshot-progress"; readonly to: MemberId }
  /** A snapshot could not be transferred to a member. */
  | { readonly kind: "snapshot-failed"; readonly to: MemberId }
  /** Transfers leadership; without `to`, to the voter with most of the log. */
  | { readonly kind: "transfer"; readonly to: MemberId | undefined }
  /** Changes settings of the group, at its leader. */
  | { readonly kind: "configure"; readonly settings: Partial<GroupSettings> }
  /** Replaces the placement, at the leader. */
  | { readonly kind: "place"; readonly placement: Placement }
  /** A member asks to leave, or withdraws that. */
  | { readonly kind: "leave"; readonly member: MemberId; readonly wish: LeaveRequest }
  /**
   * Another process may have acted as this member, and may have confirmed more than this process
   * has.
   */
  | { readonly kind: "duplicate-met" }
  /** This member continues the group alone, as a new instance: with its log, or a staged snapshot. */
  | {
      readonly kind: "continue-alone";
      readonly instance: InstanceId;
      readonly snapshot?: SnapshotMeta;
    }
  /** The failure domains of the members that are known, by peer id, for the choice of voters. */
  | { readonly kind: "domains"; readonly domains: ReadonlyMap<string, string> }
  /** What the node knows that bears on a bootstrap. `obstacle` is the reason not to bootstrap here, if there is one. */
  | {
      readonly kind: "bootstrap-conditions";
      readonly obstacle: string | undefined;
      /** True if the group is known to exist. This node then helps nobody to bootstrap it either. */
      readonly exists?: boolean;
      /** The wall clock, in milliseconds since 1970. */
      readonly wallMs: number;
    };

/**
 * A member that asked its leader for a read index, and the term in which it followed that leader.
 */
export interface ReadFollower {
  readonly member: MemberId;
  readonly term: number;
}

/** A message and its receiver. */
export interface Outgoing {
  readonly to: MemberId;
  readonly message: Message;
}

/**
 * Changes to make durable as one batch with one sync, in this order: hard state, snapshot (removes
 * the whole log), `truncateFrom`, `entries`, `compactTo`. Answered by `persisted`. At most one
 * batch is in flight; later changes form the next batch.
 */
export interface Persist {
  readonly sequence: number;
  readonly hard: HardState;
  /** The staged snapshot to install; removes the log. */
  readonly snapshot: SnapshotMeta | undefined;
  /** Removes entries from this index on. */
  readonly truncateFrom: number | undefined;
  readonly entries: readonly RaftEntry[];
  /** Entries up to this index are no longer needed. */
  readonly compactTo: number | undefined;
}

/**
 * A request for durable entries that are no longer in memory, to be sent to `member`: the entry at
 * `from`, and those after it up to `to` that fit into `bytesMax`. Answered by `log-read`.
 */
export interface LogRead {
  readonly member: MemberId;
  readonly from: number;
  readonly to: number;
  readonly bytesMax: number;
}

/** The reason why a proposal or read was refused. */
export type Refusal = "not-leader" | "transferring" | "overloaded" | "too-large" | "halted";

/**
 * The leader's answer to a proposal, by its id. An accepted proposal can still be lost. It has
 * taken effect only when its entries are in `apply` (R9).
 */
export type ProposalOutcome =
  /** Appended to the log, the first command at `index`. */
  | { readonly kind: "accepted"; readonly id: number; readonly index: number }
  | { readonly kind: "refused"; readonly id: number; readonly reason: Refusal };

/** The result of a read: answer it once `index` is applied, or refuse it. */
export type ReadOutcome =
  | { readonly kind: "ready"; readonly id: number; readonly index: number }
  | { readonly kind: "refused"; readonly id: number; readonly reason: Refusal | "leadership-lost" };

/** An event for status, logs and waiters. */
export type RaftEvent =
  | { readonly kind: "role-changed"; readonly role: RoleName; readonly term: number }
  | {
      readonly kind: "leader-changed";
      readonly leader: MemberId | undefined;
      readonly term: number;
    }
  | {
      readonly kind: "configuration-changed";
      readonly configuration: Configuration;
      readonly index: number;
    }
  /** Contact with another instance of the same group (R8). */
  | {
      readonly kind: "instance-conflict";
      readonly from: MemberId;
      readonly instance: InstanceId;
      /** True if it has a leader. */
      readonly isLed: boolean;
    }
  /** A message violated the protocol and was ignored. */
  | { readonly kind: "message-refused"; readonly from: MemberId; readonly reason: string }
  /** At the leader: a member that asked to leave was removed or demoted. */
  | { readonly kind: "left"; readonly member: MemberId }
  /** At an observer: a member could not serve as its source for long. */
  | { readonly kind: "useless-source"; readonly member: MemberId }
  /**
   * At the leader: writes are being slowed down for a member that is catching up. Without `member`,
   * the throttling has ended.
   */
  | { readonly kind: "throttled"; readonly member: MemberId | undefined }
  /**
   * The stored state is older than what this member has confirmed, so it must join as a new member.
   */
  | { readonly kind: "outdated" }
  /** The stored state was a copy, and is known to be current now. */
  | { readonly kind: "copy-accepted" }
  | { readonly kind: "halted"; readonly reason: string };

/** The role of a node. */
export type RoleName = "follower" | "candidate" | "leader";

/**
 * The effects for the driver, performed in this order: start `persist`; send `sends`; then
 * `restore`, `apply`, `outcomes`, `reads`, `events`. Everything in `sends` may be sent at once:
 * messages that depend on a write are held back until it is durable.
 */
export interface Effects {
  readonly sends: readonly Outgoing[];
  readonly persist: Persist | undefined;
  readonly logReads: readonly LogRead[];
  /** Replace the machine's state by the current snapshot. */
  readonly restore: SnapshotMeta | undefined;
  /** Newly committed entries, in order, each once. */
  readonly apply: readonly RaftEntry[];
  readonly outcomes: readonly ProposalOutcome[];
  readonly reads: readonly ReadOutcome[];
  readonly events: readonly RaftEvent[];
  /** Request for a snapshot of the state right after this position, which is in `apply`. */
  readonly snapshot: SnapshotMeta | undefined;
}

/** The present status of a member. */
export interface RaftStatus {
  readonly role: RoleName;
  readonly instance: InstanceId;
  readonly term: number;
  readonly leader: MemberId | undefined;
  readonly configuration: Configuration;
  /** The settings of the group, once they are committed. */
  readonly settings: GroupSettings | undefined;
  /** The limits in use: the latest settings in the log replace the own options. */
  readonly limits: RaftLimits;
  /**
   * True while a change of the voters is not known to be decided, so that the former voters count
   * too.
   */
  readonly isChanging: boolean;
  /** The position of `configuration` in the log. */
  readonly configurationIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly commit: number;
  /** The last commit index that a leader sent, even if its entries are missing here. */
  readonly sentCommit: number;
  /** True if an entry of the present term is committed here: then no earlier commit is unknown. */
  readonly knowsCommits: boolean;
  readonly halted: string | undefined;
  /** The reason why the group has not been bootstrapped yet. */
  readonly obstacle: string | undefined;
  /** Number of observers with this member as their source. */
  readonly observers: number;
  /** A member that has a disk while our instance is in memory, or the other way round (R25). */
  readonly mixedWith?: MemberId | undefined;
  /**
   * An observer's source, and the position at which it has all entries that were committed when it
   * joined.
   */
  readonly source: MemberId | undefined;
  readonly startIndex: number | undefined;
}
