import type { Digest } from "@mosaik/primitives";
import type { AcceptedGenesis, Ballot, Genesis, RaftEntry, SnapshotMeta } from "./log.ts";
import type { InstanceId, MemberId, MemberKind } from "./membership.ts";

/** Fields of every message: the sender's instance of the group, and its term (R8). */
interface Envelope {
  readonly instance: InstanceId;
  readonly term: number;
}

/**
 * A request for a vote, or (`pre`) for a pre-vote. `term` is the term that the candidate wants to
 * lead.
 */
export interface VoteRequest extends Envelope {
  readonly kind: "vote-request";
  readonly pre: boolean;
  /**
   * True if the leader itself asked for this election. Voters then vote even though they have heard
   * from it recently.
   */
  readonly forced: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** The reply to a vote request for the term `ballot`. */
export interface VoteReply extends Envelope {
  readonly kind: "vote-reply";
  readonly pre: boolean;
  readonly granted: boolean;
  readonly ballot: number;
}

/** Entries that follow (`prevIndex`, `prevTerm`). A mismatch is always answered. */
export interface Append extends Envelope {
  readonly kind: "append";
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly RaftEntry[];
  readonly commit: number;
  /** True if success must be answered too; false if it only carries a new commit index. */
  readonly answered: boolean;
}

/** The reply to an append or a snapshot. */
export interface AppendReply extends Envelope {
  readonly kind: "append-reply";
  readonly accepted: boolean;
  /**
   * Accepted: the last position that is durable and equal to the leader's log. Refused: the refused
   * `prevIndex`.
   */
  readonly index: number;
  /** Refused: the last position that may match, and its term at the sender. */
  readonly hintIndex: number;
  readonly hintTerm: number;
}

/** The leader's heartbeat. `commit` never exceeds the position that the receiver has confirmed. */
export interface Heartbeat extends Envelope {
  readonly kind: "heartbeat";
  readonly commit: number;
  /** How many further entries are committed, if there are any. */
  readonly lag?: number;
  /** The read round that the reply confirms; every round has a new number. */
  readonly round: number;
}

/** The reply to a heartbeat. */
export interface HeartbeatReply extends Envelope {
  readonly kind: "heartbeat-reply";
  readonly round: number;
  /** True if the sender has been slow itself lately, and so would be no better a leader. */
  readonly isSlow: boolean;
}

/** The installation of a snapshot; delivered once all its chunks are staged. */
export interface InstallSnapshot extends Envelope {
  readonly kind: "snapshot";
  readonly meta: SnapshotMeta;
}

/** A leader's request to start an election at once. */
interface TimeoutNow extends Envelope {
  readonly kind: "timeout-now";
  /** True if the leader is starved. A member that has been slow too then ignores the request. */
  readonly unlessSlow: boolean;
}

/**
 * The introduction of a node that is not, or no longer, a member; a leader takes it as a request to
 * join. Also the reply, which tells a newcomer that the group exists.
 */
export interface Hello extends Envelope {
  readonly kind: "hello";
  readonly memberKind: MemberKind;
  /** True if the sender belongs to an existing group. */
  readonly founded: boolean;
  /** True if it asks neither for an answer nor to join: it is an answer, or its sender is leaving. */
  readonly answer: boolean;
  /** True if its storage forgets everything when the process stops. */
  readonly isVolatile: boolean;
  /**
   * The sender's number of founders, their names if they are named, and its own place among them or
   * 0.
   */
  readonly founders: number;
  readonly founderNames: string;
  readonly founder: number;
  /** True if it may bootstrap a group now. */
  readonly mayBootstrap: boolean;
  /**
   * `isLed` is true if the sender hears a leader or is the leader. `voting` is true if it is a
   * voter.
   */
  readonly isLed: boolean;
  readonly voting: boolean;
  /** True if its stored state may be older than what it has confirmed. */
  readonly isCopy: boolean;
  /**
   * The answer to `isCopy`: the group has a majority without the receiver, which must join as a new
   * member.
   */
  readonly isReplaced: boolean;
  /** The end of its log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** A proposal for the genesis record in two phases, and the chosen record. */
export interface BootstrapRequest extends Envelope {
  readonly kind: "bootstrap";
  readonly step: "prepare" | "accept" | "chosen";
  readonly ballot: Ballot;
  /** Absent in the first phase. */
  readonly genesis: Genesis | undefined;
}

/** The reply to the first two steps: a durable promise or acceptance. */
export interface BootstrapReply extends Envelope {
  readonly kind: "bootstrap-reply";
  readonly step: "prepare" | "accept";
  readonly ballot: Ballot;
  readonly granted: boolean;
  /** The number of the latest ballot that the sender has promised. */
  readonly latest: number;
  /** With a promise: the record that the sender has already accepted. */
  readonly accepted: AcceptedGenesis | undefined;
}

/**
 * A checkpoint of the leader's committed log for a member that is far behind, with members that can
 * serve entries: these count only if they lead up to this checkpoint (R13).
 */
export interface LogCheckpoint extends Envelope {
  readonly kind: "checkpoint";
  /** The end of the receiver's log, which matches the leader's up to here. */
  readonly fromIndex: number;
  /** Positions of the leader's committed log, each the end of a range to fetch. */
  readonly ranges: readonly CheckpointRange[];
  readonly providers: readonly string[];
}

/** The end of a range of the log: its last position, its size for byte limits, its digest. */
export interface CheckpointRange {
  readonly index: number;
  readonly bytes: number;
  readonly digest: Digest;
}

/** A request for committed entries, both ends included. */
export interface Fetch extends Envelope {
  readonly kind: "fetch";
  readonly fromIndex: number;
  readonly toIndex: number;
}

/**
 * The reply to a fetch: entries from `fromIndex` on, as many as fit; empty if the sender has none.
 */
export interface FetchReply extends Envelope {
  readonly kind: "fetch-reply";
  readonly fromIndex: number;
  readonly entries: readonly RaftEntry[];
}

/**
 * An observer's message to a member with data. `begin`: that member becomes its source, and sends
 * all further entries; `further`: a confirmation up to `index`; `end`: it has another source now.
 */
export interface Follow extends Envelope {
  readonly kind: "follow";
  readonly want: "begin" | "further" | "end";
  /** The end of the observer's log, which is committed completely. */
  readonly index: number;
}

/**
 * A message of a member with data to its observers: the leader of the term, the commit index, and,
 * from an observer's source, committed entries that follow (`prevIndex`, `prevTerm`). The same for
 * all observers at the same position.
 */
export interface Committed extends Envelope {
  readonly kind: "committed";
  /** The leader of the term, if the sender knows one. */
  readonly leader: MemberId | undefined;
  /** The time since the sender last heard from the leader, in milliseconds. */
  readonly silentMs: number;
  /** Number of observers with the sender as their source. */
  readonly observers: number;
  readonly commit: number;
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly RaftEntry[];
  /** True if the observer must confirm its position. */
  readonly answered: boolean;
}

/**
 * A message between members. The sender is the authenticated peer of the channel, never a field.
 */
export type Message =
  | VoteRequest
  | VoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | InstallSnapshot
  | TimeoutNow
  | Hello
  | BootstrapRequest
  | BootstrapReply
  | LogCheckpoint
  | Fetch
  | FetchReply
  | Follow
  | Committed;
