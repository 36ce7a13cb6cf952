import type { PeerPreference, PeerRule } from "@mosaik/discovery";
import type { Condition, GroupId, PeerId, Watch } from "@mosaik/primitives";
import type { Grant, Service } from "@mosaik/transport";
import type { GroupTimings, GroupTuning } from "./config.ts";
import type { GroupKey } from "./group-key.ts";
import type { GroupSettings } from "./raft/limits.ts";
import type { MemberId, MemberKind } from "./raft/membership.ts";
import type { RoleName } from "./raft/node.ts";
import type { MachineDefinition } from "./state-machine.ts";
import type { LogStorage } from "./storage/port.ts";

/** The groups service of a node. */
export interface Groups extends Service {
  /**
   * Joins a group, or bootstraps it if it does not exist yet. Joining the same group again gives
   * another handle to the same member, which stays until its last handle is closed. Resolves when
   * the storage is open: await `when.online()` before you rely on a leader.
   *
   * @throws `CLOSED`, `NOT_ALLOWED`, `ALREADY_EXISTS` or `STORAGE_FAILED`;
   * `RangeError` where an option is out of range.
   */
  join<Command, Result, Query, Answer, Input = Command>(
    options: JoinOptions<Command, Result, Query, Answer, Input>,
  ): Promise<Group<Input, Result, Query, Answer>>;
  /** The storage of members that are given none. */
  readonly storage: LogStorage;
  /** The groups that this node is in. */
  readonly joined: readonly GroupId[];
  /**
   * True if `settled` holds for the status of every group that this node is in: another node may be
   * stopped now. For readiness probes in a rolling restart. True without any group.
   */
  readonly settled: boolean;
}

/**
 * The part that a member takes. `reluctant`: it runs for election only when no other member did for
 * three election timeouts. `observer`: it receives the state and never votes. `witness`: it votes
 * and keeps positions and terms, but neither commands nor state, so that a group of two members and
 * a witness survives the loss of one.
 */
export type Preference = "normal" | "reluctant" | "observer" | "witness";

/**
 * Options of `groups.join`. The group's id follows from key and machine. `founders`, `timings` and
 * `tuning.minVoters` are for a new group: later `configure` changes them, and members that have joined with
 * others use those of the group.
 */
export interface JoinOptions<Command, Result, Query, Answer, Input = Command> {
  /**
   * The key of the group. A list is for changing it without an interruption: the member proves the first
   * one and accepts all. Restart all members with `[present, next]`, then with `[next, present]`, then
   * with `next`. `renewGroupKey` creates the next one.
   */
  readonly key: GroupKey | readonly GroupKey[];
  readonly machine: MachineDefinition<Command, Result, Query, Answer, Input>;
  /**
   * Members that bootstrap the group. Ignored once the group exists.
   *
   * - A number `n`: any `n` members that meet. **At most `2 * n - 1` nodes may take part: with
   * more, two halves that cannot see each other may create two groups (split brain).**
   * - Names, each a peer id or a tag of one node: exactly these nodes, however many others there
   * are. With one name that node bootstraps the group alone, and without `bootstrapDelayMs`: it
   * waits for its seeds and for the members that they know, but not for nodes that mDNS may find.
   *
   * Required with durable storage. Default in memory: 1. Groups in memory that were bootstrapped
   * apart merge when they meet.
   */
  readonly founders?: number | readonly string[];
  /** Timings of the group. Default: `groupTimings`; `lanTimings` suits one data centre. */
  readonly timings?: Partial<GroupTimings>;
  /**
   * Storage of this member's log. Memory storage forgets everything when the process stops.
   * Default: that of the node, which is on disk if `createNode` of `mosaik` was given a `dir`, and
   * in memory otherwise.
   */
  readonly storage?: LogStorage;
  /** Default: `normal`; in a browser tab `observer`. */
  readonly preference?: Preference;
  /**
   * The members that an observer receives the state from, such as the `nearest` ones. It moves to clearly better ones.
   * Others have bonds with all members. Default: `least-busy`.
   */
  readonly prefer?: PeerPreference;
  /**
   * A rule for peers that know the key: a group has bonds only with those that it allows. Default: all are accepted.
   * With a rule, peers that are not in the catalog are refused.
   */
  readonly allow?: PeerRule;
  /**
   * A grant that every member and observer needs beside the key, on nodes that have `admit` or `grants`. The group of
   * the key space asks for `keep:data`. Default: none.
   */
  readonly grant?: Grant;
  /** Limits for experts, such as how often snapshots are taken. The defaults suit most groups. */
  readonly tuning?: GroupTuning;
}

/** A member as listed in the status. */
export interface GroupMember {
  readonly id: MemberId;
  readonly peer: PeerId;
  readonly kind: MemberKind;
  /** True for a voter, which counts in majorities; false for a learner. */
  readonly voting: boolean;
  /** True if its storage outlives its process. */
  readonly durable: boolean;
  /** True if this node has a bond with it, or is that member. */
  readonly bonded: boolean;
  /**
   * Peers that it has bonds with, as it last announced; empty where this node has no bond with it.
   */
  readonly bonds: readonly PeerId[];
  /**
   * The latest version of the protocol between members that it has in common with this node;
   * `undefined` without a bond. The lowest one holds back new features of the whole group.
   */
  readonly version: number | undefined;
  /**
   * The last position of its log that is durable and known to match the leader's, about one
   * heartbeat old. Known only at the leader: `undefined` elsewhere, and until the member has
   * answered.
   */
  readonly position: number | undefined;
  /** Positions that it lags behind the leader's log; known where `position` is. */
  readonly lag: number | undefined;
}

/** A peer that violated the protocol, or a task of this node that keeps failing. */
export interface GroupAlarm {
  readonly peer: PeerId;
  /**
   * What the alarm is about: the conduct of another `peer`, or this member's own `low-space`,
   * `slow-disk`, failing `snapshots` or `data-loss`.
   */
  readonly kind: "peer" | "low-space" | "slow-disk" | "snapshots" | "data-loss";
  /** The violation or failure, and its consequence. */
  readonly reason: string;
  /** Number of occurrences. */
  readonly count: number;
}

/** How far a member is with catching up. The phases follow each other in this order, and some may be skipped. */
export interface CatchUpProgress {
  /**
   * - `waiting`: it has found its leader and received nothing yet. The leader may be preparing a snapshot.
   * - `download`: it downloads a snapshot.
   * - `restore`: it loads a snapshot into the state machine.
   * - `log`: it fetches and applies the log. `total` grows with further writes.
   */
  readonly phase: "waiting" | "download" | "restore" | "log";
  /** The finished and the whole work of this phase: bytes for a snapshot, entries for the log, 0 while waiting. */
  readonly done: number;
  readonly total: number;
}

/** The state of a group as this member sees it. */
export interface GroupStatus {
  readonly state: "running" | "halted" | "closed";
  /** The reason for a halt; before the bootstrap, the condition that it waits for. */
  readonly reason: string | undefined;
  /** What halted the member: a full disk, another failure of the storage, or a failed consistency check. */
  readonly haltedBy?: "full-disk" | "storage" | "check";
  readonly role: RoleName;
  /**
   * The current term. It grows with every leader, so it can be a fencing token: a resource that has
   * seen a later term must refuse an earlier one.
   */
  readonly term: number;
  readonly leader: MemberId | undefined;
  /**
   * The id of this instance of the group; empty before its bootstrap. The group gets a new one when an
   * operator restores or recovers it, and when it starts again in memory. Elections and restarts keep it.
   */
  readonly instance: string;
  /**
   * Other instances of the same group (**split brain**): an operator must choose one. At most 16.
   */
  readonly conflicts: readonly string[];
  readonly members: readonly GroupMember[];
  /**
   * The version of the protocol between members that all of them have agreed on; 0 until they have. It
   * decides which features the group uses, and never falls: members of a release without it are refused.
   */
  readonly version: number;
  /**
   * The settings that all members use, whatever their own options are: `configure` changes them. `undefined`
   * until all members have agreed on a version of 6 or later: until then each uses its options.
   */
  readonly settings: GroupSettings | undefined;
  /**
   * The last position of the local log, the last one known to be committed, and the last one
   * applied.
   */
  readonly lastIndex: number;
  readonly commit: number;
  readonly applied: number;
  /** Positions known to be committed that are not applied here yet. */
  readonly lag: number;
  /** Peers with a bond, in order. An observer has bonds with a few members only. */
  readonly bonds: readonly PeerId[];
  /** Number of observers that follow this member. */
  readonly observers: number;
  /** The member that an observer receives committed entries from; `undefined` at other members. */
  readonly source: MemberId | undefined;
  /**
   * True if this member leads, or follows a leader, has all entries that were committed when it
   * joined or started, and is not catching up.
   */
  readonly online: boolean;
  /**
   * The progress of this member while it is catching up, otherwise `undefined`. A member catches up
   * after it has joined or started, if it needs a snapshot, and if it falls more than 5 seconds behind.
   */
  readonly catchUp: CatchUpProgress | undefined;
  /**
   * True if another member may be stopped now: this one is online and has all committed entries,
   * every voter answers, and no spare waits for a free vote. A voter that has been away for longer than
   * `demoteAfterMs` is not waited for, so **two remaining members of three are settled, although both are needed**.
   */
  readonly settled: boolean;
  /**
   * Peers that violated the protocol or were banned, and this node itself while it cannot take
   * snapshots (its log then grows in memory and on disk). The latest is last, at most 16. Bonds
   * with violators are closed; an operator should look at them.
   */
  readonly alarms: readonly GroupAlarm[];
}

/** Options of a query. */
export interface QueryOptions {
  /**
   * `weak`: reads the local state as it is. `strong`: linearizable, the state contains everything
   * that was acknowledged anywhere before the query was made. Default: `weak`.
   */
  readonly consistency?: "weak" | "strong";
  readonly signal?: AbortSignal;
}

/** The result of a query. */
export interface Answered<Answer> {
  readonly value: Answer;
  /** The position of the state that was read. */
  readonly position: number;
  /**
   * Upper bound for the age of the result: milliseconds since this member last heard its leader. 0
   * for a strong query and at a leader, which may be behind by an election timeout before it
   * notices that another was elected. Infinite if there was never a leader.
   */
  readonly staleMs: number;
}

/**
 * A handle to a group that this node has joined. Its commands are applied in the order of the
 * calls, each once, even if the leader changes.
 *
 * Every call ends: without a leader it fails with `NO_QUORUM` after a few election timeouts
 * at the latest.
 */
export interface Group<Command, Result, Query, Answer> extends AsyncDisposable {
  readonly id: GroupId;
  /** The id of this member. */
  readonly me: MemberId;
  readonly status: Watch<GroupStatus>;
  readonly when: GroupConditions;
  /**
   * Executes a command and resolves with the machine's result, once the command is durable on a
   * majority and applied here. Aborting `signal` ends the wait, not a command that was already
   * sent.
   *
   * @throws `REJECTED`, `NO_QUORUM`, `UNKNOWN_OUTCOME`, `NOT_ALLOWED`,
   * `INVALID_VALUE`, `TOO_LARGE`, `OVERLOADED`, `UNSUPPORTED`,
   * `STORAGE_FAILED`, `HALTED` or `CLOSED`; the reason of `signal`.
   */
  execute(command: Command, options?: { readonly signal?: AbortSignal }): Promise<Result>;
  /**
   * Executes up to 1,024 commands as one log entry: in this order, with no other command between
   * them, and all or none committed. The machine may still reject single ones.
   *
   * @throws as `execute`; `REJECTED` where the machine rejected any, with all outcomes in
   * `data`.
   */
  executeMany(
    commands: readonly Command[],
    options?: { readonly signal?: AbortSignal },
  ): Promise<Result[]>;
  /**
   * Checks a command without sending it.
   *
   * @throws `INVALID_VALUE` or `TOO_LARGE`.
   */
  check(command: Command): void;
  /**
   * Proposes a command without waiting for its result: resolves with its position once a leader has
   * appended it. It is not committed yet. If that leader is lost, the command is proposed again and
   * gets another position.
   *
   * @throws as `execute`, except `REJECTED`.
   */
  feed(command: Command, options?: { readonly signal?: AbortSignal }): Promise<number>;
  /** Like `feed`, with several commands in one log entry. */
  feedMany(
    commands: readonly Command[],
    options?: { readonly signal?: AbortSignal },
  ): Promise<number>;
  /**
   * Queries the state.
   *
   * @throws `HANDLER_FAILED`, `UNSUPPORTED`, `HALTED`, `CLOSED`
   * or `OVERLOADED`; a strong query also with `NO_QUORUM`; the reason of `signal`.
   */
  query(query: Query, options?: QueryOptions): Promise<Answered<Answer>>;
  /**
   * Asks the leader to transfer leadership to a voter. Not guaranteed: wait for `when.leaderIs`.
   */
  transferLeadership(to: MemberId): void;
  /**
   * Changes settings of the group, for all members and at once: its timings, `minVoters`, and `votersMax`,
   * the number of members that vote (at first the number of founders, and 3 at least). Others stay as
   * they are. Resolves when the change is committed.
   *
   * @throws `RangeError` where the group cannot work with them; `TIMEOUT`,
   * `HALTED` or `CLOSED`; the reason of `signal`.
   * @example
   * ```ts
   * // not run: needs a group
   * import { lanTimings } from "@mosaik/groups";
   *
   * await group.configure({ ...lanTimings, votersMax: 5 });
   * ```
   */
  configure(
    settings: Partial<GroupSettings>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<void>;
  /**
   * Removes this node from the group for good, after a transfer of leadership if it leads, and
   * closes all its handles. The data in the storage stays there.
   *
   * @throws `NO_QUORUM` where the group would lose its majority: the
   * member stays.
   */
  leave(): Promise<void>;
  /**
   * Closes the handle. With the last handle the member transfers leadership, gives up its vote if
   * the others can do without it (a member without durable storage leaves the group), and stops.
   * Idempotent.
   */
  close(): Promise<void>;
}

interface Wait {
  readonly signal?: AbortSignal;
}

/** Conditions to wait for. Each rejects with `CLOSED` once the group is closed. */
export interface GroupConditions {
  leaderElected(options?: Wait): Condition;
  /** A leader other than the present one; without a leader, any. */
  leaderChanged(options?: Wait): Condition;
  leaderIs(peer: PeerId, options?: Wait): Condition;
  isLeader(options?: Wait): Condition;
  /** This member follows a leader. */
  isFollower(options?: Wait): Condition;
  online(options?: Wait): Condition;
  /**
   * Another member may be stopped now: the condition for a rolling restart. See `settled` of
   * {@link GroupStatus}.
   */
  settled(options?: Wait): Condition;
  offline(options?: Wait): Condition;
  /** Everything up to a position is committed, and applied here. */
  committed(position: number, options?: Wait): Condition;
  /** Bonds exist with at least this many members, or with all given peers. */
  bonded(
    what: { readonly atLeast?: number; readonly peers?: readonly PeerId[] },
    options?: Wait,
  ): Condition;
}
