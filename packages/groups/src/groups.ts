import type { PeerPreference } from "@mosaik/discovery";
import type { ChangeStream, Condition, GroupId, LogFacts, PeerId, Watch } from "@mosaik/primitives";
import type { Grant } from "@mosaik/transport";
import type { GroupTimings, GroupTuning } from "./config.ts";
import type { GroupKey } from "./group-key.ts";
import type { GroupRule, MachineDefinition } from "./machine/machine-definition.ts";
import type {
  BatchCommand,
  BatchOutput,
  CallArguments,
  CommandInput,
  CommandName,
  CommandOutput,
  QueryInput,
  QueryName,
  QueryOutput,
} from "./machine/machine-types.ts";
import type { GroupSettings } from "./raft/limits.ts";
import type { MemberId, MemberKind } from "./raft/membership.ts";
import type { Placement, RoleName } from "./raft/node.ts";
import type { ReadWitnesses, Testimony } from "./raft/witness.ts";
import type { LogStorage } from "./storage/port.ts";

/** Joins groups, which replicate a state machine. Available as `node.groups`. */
export interface Groups {
  /**
   * Joins a group, or bootstraps it if it does not exist yet. Resolves once the storage is open, so
   * wait for `when.online()` before you rely on a leader.
   *
   * A node for which no {@link JoinOptions.storage | storage} was chosen joins as an observer.
   *
   * Joining the same group again returns another handle to the same member, which runs until its
   * last handle is closed.
   *
   * @throws `NOT_ALLOWED` if this node lacks the `grant`, or the machine's `allow` refuses it.
   * @throws `ALREADY_EXISTS` if this node has joined the group with another `storage`, `participation` or `readiness`.
   * @throws `INCOMPATIBLE` if this node holds a state that the machine cannot continue, because it
   * lacks a `previous` version or has other codecs. If only another member holds such a state, this
   * member halts when they meet, and its calls and conditions reject with that code.
   * @throws `STORAGE_LOCKED` if the log is open elsewhere, or `STORAGE_FAILED` if it cannot be
   * opened.
   * @throws `INCOMPATIBLE` if the stored commands now give other results, or the stored state has a version that the
   * machine lacks. A durable member loads its state before `join` resolves.
   * @throws `TypeError` if the initial state is not plain data, or `apply` is asynchronous.
   * @throws `CLOSED` if the node is closed.
   * @throws `TypeError` if `participation` is `normal` or `reluctant`, and no storage was chosen.
   * @throws `TypeError` if the storage is durable and `founders` is missing, or `RangeError` if an
   * option is out of range.
   * @example
   * ```ts
   * const counter = await node.groups.join(Counter, { key, founders: [node.peer], storage: "memory" });
   * await counter.when.online();
   * ```
   */
  join<Machine extends MachineDefinition>(
    machine: Machine,
    options: JoinOptions,
  ): Promise<Group<Machine>>;
  /** @internal The form that the key space calls. */
  join<Machine extends MachineDefinition>(
    machine: Machine,
    options: JoinOptions,
    wiring: MemberWiring,
  ): Promise<Group<Machine>>;
  /** @internal The storage that `join` uses by default. If none was chosen, it is the memory in which observers keep their copies. */
  readonly storage: LogStorage;
  /** The ids of the groups that this node has joined. */
  readonly joined: readonly GroupId[];
  /**
   * True if every group of this node is {@link GroupStatus.settled | settled}, or if it is in no group.
   */
  readonly settled: boolean;
  /**
   * The ids of the groups that `/readyz` waits for, because they are not {@link GroupStatus.ready | ready}. Groups that
   * were joined with `readiness: false` are left out.
   * @internal
   */
  readonly unready: readonly GroupId[];
  /** @internal The id that `join` gives the group of a key and the name of a machine. */
  idOf(key: GroupKey, name: string): GroupId;
}

/**
 * The part that a member takes in its group.
 *
 * - `normal`: keeps the state, and can vote and lead.
 * - `reluctant`: like `normal`, but runs for election only if no other member has done so for three
 *   election timeouts. A closing leader chooses it last, and it hands over once a normal voter has caught up.
 * - `observer`: keeps the state, and never votes.
 *
 * A leader that stalls may hand over to a reluctant member too, but neither `transferLeadership` nor a failing `lead`
 * chooses one. A page that should vote needs both `storage` and `participation`.
 */
export type Participation = "normal" | "reluctant" | "observer";

/**
 * Options of {@link Groups.join}. The key and the machine's name determine the group's id.
 *
 * `founders`, `timings` and `tuning.minVoters` apply only to a new group. A member that joins an
 * existing group uses the group's settings, which {@link Group.configure} changes.
 */
export interface JoinOptions {
  /**
   * The group's shared secret.
   *
   * To rotate the key without downtime, pass a list: the member authenticates with the first key
   * and accepts all of them. Create the next key with {@link renewGroupKey}. Then restart all
   * members with `[current, next]`, then with `[next, current]`, and finally with `next`.
   */
  readonly key: GroupKey | readonly GroupKey[];
  /**
   * The members that bootstrap the group. Ignored once the group exists, and if no storage was chosen.
   *
   * - A number `n`, from 1 to 7: any `n` members that meet. **With more than `2 * n - 1` nodes, two
   *   halves that cannot see each other may create two groups (split brain).**
   * - A list of names, each a peer id or the tag of one node: exactly these nodes, however many
   *   others there are. A single named node bootstraps the group alone and skips
   *   `bootstrapDelayMs`. It waits for its seeds and the members they know, but not for nodes that
   *   mDNS may find.
   *
   * Required with durable storage. In memory the default is 1, and groups that were bootstrapped
   * apart merge when they meet.
   */
  readonly founders?: number | readonly string[];
  /**
   * The timings of a new group, in milliseconds. Use {@link lanTimings} within one data centre.
   * Default: {@link groupTimings}.
   */
  readonly timings?: Partial<GroupTimings>;
  /**
   * Where this member stores its log. `"memory"` is short for `memoryStorage()`: **the state of a group in
   * memory is lost when its members stop.** A member with a disk never joins such a group, and both report the
   * problem `group.mixed-storage`. A member in memory may join a durable group, but gets no vote.
   *
   * Default: the storage that `dir` or `groups()` gave the node. If there is none, the node is an observer, which
   * sends commands and reads, but never bootstraps the group or votes.
   */
  readonly storage?: LogStorage | "memory";
  /**
   * Whether this member votes, leads and keeps the state. Default: `normal`, or `observer` in a
   * browser tab and on a node without a storage.
   */
  readonly participation?: Participation;
  /**
   * Which members an observer receives the state from, such as the `nearest`. It switches if it
   * finds clearly better members. Only observers use this option. Default: `least-busy`.
   */
  readonly prefer?: PeerPreference;
  /**
   * Which of the peers that know the key this member accepts. With a rule, peers that are not in
   * the catalog are refused. Default: all are accepted.
   */
  readonly allow?: GroupRule;
  /**
   * A grant that every member and observer needs in addition to the key. It is checked on nodes
   * that have `admit` or `grants`. The key space's group requires `keep:data`, for example.
   * Default: none.
   */
  readonly grant?: Grant;
  /**
   * Lets a member start although its stored commands now give other results than callers were given. **That changes
   * the past.** Pass the code from the error of `join` (`data.difference`), which covers only the commands stored so far. The
   * member still halts if it then differs from the majority. Default: no difference is accepted.
   */
  readonly acceptChangedResults?: string | undefined;
  /**
   * Whether `/readyz` waits for this member. Pass `false` for a group that begins while the node is serving, such as
   * a game room, or each new group takes its nodes out of the load balancer until it has a leader. Default: `true`.
   *
   * `node.groups.settled`, problems and metrics cover the group in either case.
   */
  readonly readiness?: boolean;
  /** Limits for experts, such as how often snapshots are taken. The defaults suit most groups. */
  readonly tuning?: GroupTuning;
  /** Begins the `close()` of this handle when it aborts. Other handles of the same group stay open. */
  readonly signal?: AbortSignal | undefined;
}

/** What the key space adds to the options of its groups. */
export interface MemberWiring {
  /**
   * Keeps instances of an in-memory group from merging, for a machine whose commands mean nothing in another instance.
   * A member that meets another instance with a leader calls it. If it returns true, the member **discards its state**
   * and joins that instance, and otherwise `status.conflicts` reports the split. It must not return true on both sides.
   * A spare that has lost its leader joins without asking.
   *
   * Default: the younger instance joins the older one, and proposes its commands again there.
   */
  readonly givesWay?: (other: { readonly isOlder: boolean }) => boolean;
  /**
   * Makes the group a placed one, whose leader adds only the members that `Group.place` names (R23). While `exists` is
   * true, this node takes no part in a bootstrap. Default: every node that joins becomes a member.
   */
  readonly placed?: { readonly exists: Watch<boolean> } | undefined;
  /**
   * Until this promise resolves, a member whose level could rise appends nothing and meets nobody (R24). A node whose
   * groups can only run together passes it, so that none raises its level before all have passed their replay.
   */
  readonly isolatedUntil?: Promise<void> | undefined;
  /** Facts that this member adds to its log lines and problems, such as `{ shard: 3 }`. Default: none. */
  readonly logFacts?: LogFacts | undefined;
}

/** A member, as listed in {@link GroupStatus.members}. */
export interface GroupMember {
  /** The member's id. A node gets a new member id if it loses its storage. */
  readonly id: MemberId;
  /** The id of the member's node. */
  readonly peer: PeerId;
  /** `data` for a voter or a learner, and `observer` for a member that never votes. */
  readonly kind: MemberKind;
  /** True for a voter, which counts in majorities; false for a learner. */
  readonly voting: boolean;
  /** True if the member's storage survives a restart of its process. */
  readonly durable: boolean;
  /**
   * True if this node has a bond (an authenticated connection) with the member, or is that member.
   * It is false for another member that has halted.
   */
  readonly bonded: boolean;
  /**
   * The peers that the member last reported bonds with. Empty if this node has no bond with the
   * member.
   */
  readonly bonds: readonly PeerId[];
  /**
   * The latest protocol version that both the member and this node speak, or `undefined` without a
   * bond. The lowest version among the members decides which features the group can use.
   */
  readonly version: number | undefined;
  /**
   * The last position at which the member's log is durable and known to match the leader's log. The
   * value is about one heartbeat old. It is `undefined` unless this node is the leader and the
   * member has answered.
   */
  readonly position: number | undefined;
  /**
   * How many log entries the member is behind the leader. It is `undefined` whenever `position` is.
   */
  readonly lag: number | undefined;
}

/**
 * A problem that an operator should look at: a peer violated the protocol, or a task of this node
 * keeps failing.
 */
export interface GroupAlarm {
  /** The peer that caused the alarm, or this node if the problem is its own. */
  readonly peer: PeerId;
  /**
   * What the alarm is about. `peer` is about the conduct of another node, and the other kinds are
   * about this member.
   */
  readonly kind:
    | "peer"
    | "low-space"
    | "slow-disk"
    | "hung-disk"
    | "starved"
    | "snapshots"
    | "data-loss";
  /** What happened, and what follows from it. */
  readonly reason: string;
  /** How many times it happened. */
  readonly count: number;
}

/**
 * The progress of a member that is catching up. The phases come in the listed order, and some may
 * be skipped.
 */
export interface CatchUpProgress {
  /**
   * What the member is doing:
   *
   * - `waiting`: it has found the leader, but has received nothing yet. The leader may be preparing
   *   a snapshot.
   * - `download`: it is downloading a snapshot.
   * - `restore`: it is loading a snapshot into the state machine.
   * - `log`: it is fetching and applying the log. `total` grows with further writes.
   */
  readonly phase: "waiting" | "download" | "restore" | "log";
  /**
   * The finished work of this phase: bytes for a snapshot, entries for the log, and 0 while
   * waiting.
   */
  readonly done: number;
  /** All work of this phase, in the same unit as `done`. */
  readonly total: number;
}

/** The state of a group as this member sees it. */
export interface GroupStatus {
  /** Whether this member is running, has halted because of a failure, or was closed. */
  readonly state: "running" | "halted" | "closed";
  /**
   * Why the member has halted. Before the group is bootstrapped, what the member is waiting for.
   */
  readonly reason: string | undefined;
  /**
   * What halted the member: a full disk, another failure of the storage, a failed consistency check, or a
   * log entry that ends the process. That entry is the one after `applied`.
   */
  readonly haltedBy?: "full-disk" | "storage" | "check" | "entry";
  /** True while this member's data was damaged or removed, and it has found no leader to get the data from. */
  readonly hasLostData?: boolean;
  /**
   * This member's role in the current term.
   *
   * An observer is a `follower`. A new leader has its role a little before {@link isLeader} holds.
   */
  readonly role: RoleName;
  /** True if this member leads, and has applied all commands that earlier leaders acknowledged. */
  readonly isLeader: boolean;
  /**
   * The current term, which grows with every new leader. To use it as a fencing token, have your
   * resource refuse any term lower than the highest it has seen.
   */
  readonly term: number;
  /** The current leader, or `undefined` if this member knows of none. */
  readonly leader: MemberId | undefined;
  /**
   * The id of this instance of the group, or an empty string before the bootstrap. It changes if an
   * operator restores or recovers the group, or if an in-memory group starts over. Elections and
   * restarts do not change it.
   */
  readonly instance: string;
  /**
   * The ids of up to 16 other instances of the same group. If there are any, the group has a
   * **split brain**, and an operator must choose which instance to keep.
   */
  readonly conflicts: readonly string[];
  /** The voters and learners of the group. Observers are not listed. */
  readonly members: readonly GroupMember[];
  /**
   * The protocol version that all members have agreed on, or 0 until they have. It decides which
   * features the group uses. It never decreases, and members whose release does not support it are
   * refused.
   */
  readonly version: number;
  /**
   * The version of the state machine that is in force on this member. During a rollout it stays the previous version
   * until the group switches. Before the first command, it is the version with which the group would begin. It is
   * `undefined` while a member with several versions has seen neither a command nor a leader. In the group of a space,
   * it is the level of the store's rules.
   */
  readonly machineVersion: number | undefined;
  /**
   * The settings that all members use, regardless of their own options. {@link Group.configure}
   * changes them. They are `undefined` until the first leader has committed them, and each member
   * uses its own options until then.
   */
  readonly settings: GroupSettings | undefined;
  /** The position of the last entry in the local log. */
  readonly lastPosition: number;
  /** The last position that this member knows to be committed. */
  readonly committed: number;
  /** The last position that this member has applied. */
  readonly applied: number;
  /** How many entries are known to be committed, but are not applied on this member yet. */
  readonly lag: number;
  /**
   * The peers that this member has a bond with, sorted. An observer has bonds with only a few
   * members.
   */
  readonly bonds: readonly PeerId[];
  /** The number of observers that follow this member. */
  readonly observers: number;
  /**
   * The member that this observer receives committed entries from, or `undefined` if this member is
   * not an observer.
   */
  readonly source: MemberId | undefined;
  /**
   * True if this member is ready for use. It leads or follows a leader, has all entries that were
   * committed when it joined or started, and is not catching up.
   */
  readonly online: boolean;
  /**
   * The progress of this member while it is catching up, otherwise `undefined`. A member catches up
   * after it has joined or started, if it needs a snapshot, and if it falls more than 5 seconds behind.
   */
  readonly catchUp: CatchUpProgress | undefined;
  /**
   * True if this member does its part: it has been {@link settled} since it started, it is online,
   * and no write has been waiting for its disk for 10 seconds. It stays true when another member fails.
   */
  readonly ready: boolean;
  /**
   * True if this member is ready and has all committed entries, every voter answers, and no spare is
   * waiting for a free vote. It says nothing about the disks of the others, so check it on every
   * remaining member before you stop one.
   *
   * A voter that has been away for longer than `demoteAfterMs` is not waited for. So **two
   * remaining members out of three are settled, although the group needs both**.
   */
  readonly settled: boolean;
  /**
   * The latest 16 alarms, oldest first. They name peers that violated the protocol or were banned,
   * whose bonds are closed. They also report this node's own problems, such as failing snapshots,
   * which let its log grow in memory and on disk.
   */
  readonly alarms: readonly GroupAlarm[];
}

/** Options of {@link Group.query}. */
export interface QueryOptions {
  /**
   * A `weak` query reads the local state, which may be out of date. A `strong` query is
   * linearizable: it sees every command that was acknowledged anywhere before the query began.
   * Default: `weak`.
   */
  readonly consistency?: "weak" | "strong";
  /** Aborts the wait of a strong query, or of a member that has not caught up yet. */
  readonly signal?: AbortSignal;
}

/** The result of a query. */
export interface QueryResult<Answer> {
  /** What the machine's `query` returned. */
  readonly value: Answer;
  /** The log position of the state that was read. */
  readonly position: number;
  /**
   * How old the result may be: the milliseconds since this member received the latest commit
   * position that it has applied, or `Infinity` if there is none. It grows while the member lags or
   * has no leader, but leaves out the time that entries spend on their way to the member.
   *
   * It is 0 for a strong query. It is also 0 on a leader, although a leader can be out of date for
   * up to an election timeout before it notices that it was replaced.
   */
  readonly staleMs: number;
}

/** What {@link Group.lead} passes to its function. */
export interface GroupLeadership {
  /**
   * Aborts when this leadership ends or a planned hand-over begins, when `lead` is stopped, and when the function
   * throws. Commands to this group need no signal: without it, the function can still finish its work in a hand-over.
   */
  readonly signal: AbortSignal;
  /** The leader's term. To use it as a fencing token, have your resource refuse a token below the highest it has seen. */
  readonly token: number;
}

/**
 * A handle to a group that this node has joined, such as `Group<typeof Seats>`. Its commands are applied once each and in the
 * order of the calls, even if the leader changes.
 *
 * Commands and queries do not hang. Without a leader, they fail with `NO_QUORUM` after about four
 * election timeouts.
 */
export interface Group<Machine extends MachineDefinition = MachineDefinition>
  extends AsyncDisposable {
  /** The group's id, which is derived from the key and the machine's name. */
  readonly id: GroupId;
  /** The id of this member. */
  readonly me: MemberId;
  /**
   * The state of the group as this member sees it. Read `status.value`, or subscribe to changes.
   */
  readonly status: Watch<GroupStatus>;
  /**
   * Like `status`, but positions such as `commit` and `lag` are brought up to date only about once per heartbeat.
   * Subscribe to it to follow the leader or the members without being called for every command.
   * @internal
   */
  readonly overview: Watch<GroupStatus>;
  /** Conditions that you can wait for, such as `when.online()`. */
  readonly when: GroupConditions;
  /**
   * Executes the command with this name. Resolves with its handler's result once the command is durable on a
   * majority of the voters and applied on this member.
   *
   * Aborting `signal` ends the wait and rejects with the signal's reason. The command is then not sent,
   * or not sent again. If it was sent before, it may still be applied, but never after a later command
   * of this handle.
   *
   * Consecutive calls of one handle share a log entry, and so a `position`, if they are made in one turn of the event
   * loop with the same signal or none. Such an entry has up to 16 commands and 16 KiB, which are applied without a
   * pause. Calls share no entries while commands take more than 4 ms on average. To keep a sudden burst of slow
   * commands apart, give each its own signal. Positions, `lag` and `snapshotEntries` count entries, not calls.
   *
   * A snapshot keeps the latest 256 KiB of each handle's results. A call with an older result fails with
   * `UNKNOWN_OUTCOME` if its member passes it by restoring a snapshot. Of an entry that exceeds this limit by itself,
   * only the results within an equal share are kept.
   *
   * @throws `REJECTED` if the handler threw a `Rejection`, or the group switched to a version that does not accept the
   * command. `data.reason` says why.
   * @throws `HANDLER_FAILED` if the handler threw anything else or returned a promise, or if the codec cannot encode its
   * result. The state may have changed, so read it before you retry.
   * @throws `NO_QUORUM` if there was no leader in time. The command was not applied, and you can
   * retry.
   * @throws `UNKNOWN_OUTCOME` if the command was sent but not confirmed. It is applied at most
   * once, so read the state before you retry.
   * @throws `OVERLOADED` if the group was too far behind to send the command in time, or if this
   * handle has more than 4,096 calls or 16 MiB pending. The command was not applied, and you can retry.
   * @throws `INVALID_VALUE` if the command does not match the schema or codec, or `TOO_LARGE` if it
   * is larger than about 512 KiB.
   * @throws `INCOMPATIBLE` with the detail `rollout` if the version in force lacks the command, which was not applied.
   * `TypeError` if the latest version lacks it.
   * @throws `NOT_ALLOWED` if `allow.write` refuses this node.
   * @throws `STORAGE_FAILED` or `HALTED` if the member has stopped. The command may have been
   * applied.
   * @throws `CLOSED` if the handle was closed before the command was sent, or if the command comes from
   * {@link Group.lead} and that leadership has ended. The command was not applied.
   * @example
   * ```ts
   * const total = await group.execute("add", 3);
   * ```
   */
  execute<Name extends CommandName<Machine>>(
    name: Name,
    ...call: CallArguments<CommandInput<Machine, Name>, Wait>
  ): Promise<CommandOutput<Machine, Name>>;
  /**
   * Executes 1 to 1,024 pairs of name and input as one log entry, and resolves with their results. They are
   * applied in order with no other command between them, and either all or none are committed. This
   * is not a transaction: if the machine rejects one command, the others still take effect.
   *
   * @throws `HANDLER_FAILED` if that is the error of any command, or else `REJECTED` if any was rejected.
   * `data.outcomes` has the outcome of each, whose `kind` is `"result"` with a `result`, `"rejected"` or `"failed"` with a
   * `reason`, or `"lost-result"` if the codec cannot encode the result.
   * @throws `RangeError` if there are no commands or too many, and the errors of
   * {@link Group.execute}.
   * @example
   * ```ts
   * const [afterFirst, afterSecond] = await group.executeMany([["add", 3], ["add", 4]]);
   * ```
   */
  executeMany<const Batch extends readonly BatchCommand<Machine>[]>(
    commands: Batch,
    options?: { readonly signal?: AbortSignal },
  ): Promise<BatchOutput<Machine, Batch>>;
  /**
   * Sends a command without waiting for its result. Resolves with its log position once a leader
   * has appended it, which is before it is committed. If that leader is lost, the command is sent
   * again and gets another position. It may be lost if the handle closes, or if it is not committed
   * within its time limit. The node then logs a warning.
   *
   * Its `signal` works as for {@link Group.execute}, even after the call has resolved.
   *
   * @throws The errors of {@link Group.execute}, except `REJECTED` and `HANDLER_FAILED`.
   * @example
   * ```ts
   * const position = await group.feed("add", 1);
   * await group.when.committed(position);
   * ```
   */
  feed<Name extends CommandName<Machine>>(
    name: Name,
    ...call: CallArguments<CommandInput<Machine, Name>, Wait>
  ): Promise<number>;
  /**
   * Like {@link Group.feed}, but puts 1 to 1,024 commands into one log entry.
   *
   * @throws The errors of {@link Group.executeMany}, except `REJECTED` and `HANDLER_FAILED`.
   */
  feedMany(
    commands: readonly BatchCommand<Machine>[],
    options?: { readonly signal?: AbortSignal },
  ): Promise<number>;
  /**
   * Reads the state with the query that has this name. By default it reads the local copy, which may
   * be out of date. A member that started without stored state waits, as for a strong query, until it
   * has first caught up.
   *
   * On a member that has restarted from its folder, a weak query answers at once, also without a majority.
   *
   * @throws `HANDLER_FAILED` if the query's handler threw.
   * @throws `INCOMPATIBLE` with the detail `rollout` if the version in force lacks the query, or `TypeError` if the latest
   * version lacks it.
   * @throws `NO_QUORUM` if a query that waits found no leader in time, or `OVERLOADED` if too many are
   * waiting.
   * @throws `STORAGE_FAILED` or `HALTED` if the member has stopped, `CLOSED` if the handle is
   * closed, or the reason of `signal`.
   * @example
   * ```ts
   * const { value: total } = await group.query("total", undefined, { consistency: "strong" });
   * ```
   */
  query<Name extends QueryName<Machine>>(
    name: Name,
    ...call: CallArguments<QueryInput<Machine, Name>, QueryOptions>
  ): Promise<QueryResult<QueryOutput<Machine, Name>>>;
  /**
   * Yields the answer of a weak query now, and again whenever its `value` differs. The query runs only while you wait
   * for the next answer, and at most once for each batch of applied commands, so a slow reader skips to the latest answer.
   *
   * Watches on one member share a query if their names and plain inputs are equal, so its answer must depend only on the
   * state and the input. Each reader gets a copy of its own, and a slow reader delays no other.
   *
   * The input is copied when the loop begins, and the order of its fields counts. A watch whose input is not plain
   * data runs its query alone. Wait for `when.online()` first if even the first answer must not fail for want of a
   * leader.
   *
   * The loop continues through elections. It ends without an error when `signal` aborts, or the handle or node closes.
   *
   * @throws The errors of a weak {@link Group.query}, from the loop. Only the first answer can fail with `NO_QUORUM`.
   * @example
   * ```ts
   * await group.feed("add", 3);
   * for await (const { value: total } of group.watch("total")) {
   *   if (total >= 3) break;
   * }
   * ```
   */
  watch<Name extends QueryName<Machine>>(
    name: Name,
    ...call: CallArguments<QueryInput<Machine, Name>, Wait>
  ): ChangeStream<QueryResult<QueryOutput<Machine, Name>>>;
  /**
   * Calls `run` whenever `when.isLeader()` begins to hold, and aborts its signal when that leadership ends. Returning
   * ends nothing, and the result is ignored. The runs of one call never overlap. Runs on two members may overlap, so
   * pass `token` to whatever must refuse a former leader.
   *
   * Code that `run` starts stays in that leadership for good, unless it is started in `node.outside()`. That includes
   * its timers, its sockets and the listeners of its signal. mosaik does not stop such code, so end it with the signal.
   *
   * - The workers and served functions that it opens close when the signal aborts, or at once if it has aborted.
   * - The commands that it sends to this group enter the log in that term, or fail with `CLOSED`. If they still come
   *   five seconds after the term, the node reports `group.commands-fenced`.
   * - The same holds for the handlers of its streams and functions. Handlers of jobs and of a log's events have a lease
   *   of their own, so their commands are accepted in any term.
   * - A `lead` or `schedule` that it calls has a leadership of its own, and ends only if you pass it the signal.
   *
   * If `run` throws, its signal aborts, the error is logged, and it is called again after a pause that grows from 0.1 to
   * 10 seconds.
   *
   * Once `run` has thrown three times over at least 30 seconds in one term, the node reports `handler.failing` and hands
   * over to the next connected normal voter, if there is one. Five minutes without a throw reset the count, and errors
   * with the detail `rollout` do not count.
   *
   * A throw therefore means "this member cannot lead". Catch the errors that every member would get, such as a partner's
   * outage, or the leadership keeps moving. Give requests a timeout, because a run that hangs does not hand over.
   *
   * If `run` has not ended five seconds after its signal has aborted, the node reports `leader.hung`. A member that leads
   * while that run lasts gives way after five seconds, the next time after five minutes, and then after an hour.
   *
   * A planned hand-over aborts the run's signal, waits up to five seconds for the run and its handlers, and then passes
   * the leadership on. It does not wait for a streamed output without a deadline, and only 250 ms for a run that has
   * called `node.close()`. Aborting `signal`, or closing the handle or the node, aborts the run too, and `lead` rejects
   * once the run has ended. Such a run is not reported as hung.
   *
   * Several calls of `lead` are independent. On an observer, `run` is never called. The problem `handler.failing`
   * lasts until `lead` ends, or for five minutes after the last throw. Bad arguments throw at once.
   *
   * @returns A promise that never resolves, so do not await it before other work.
   * @throws `CLOSED` or the reason of `signal` when it is stopped, or `INCOMPATIBLE` if the machine cannot continue the
   * group's state. If you ignore the promise, these do not count as unhandled rejections.
   * @example
   * ```ts
   * void group.lead(async ({ signal, token }) => {
   *   for await (const { value: total } of group.watch("total", undefined, { signal })) {
   *     console.log(`the leader of term ${token} reports ${total}`);
   *   }
   * });
   * ```
   */
  lead(
    run: (leadership: GroupLeadership) => unknown,
    options?: { readonly signal?: AbortSignal },
  ): Promise<never>;
  /**
   * Like `execute`, but sends the command only once, and the group does not remember its result. Use it if your machine
   * recognises repeated commands itself. A command is applied at most once. The proposals of one member keep their order,
   * but a later one may succeed after an earlier one has failed. Concurrent proposals may share a position.
   * With `startsEntry: true`, the command is the first at its position.
   *
   * @throws `NO_QUORUM` or `OVERLOADED` if the command was certainly not applied. It does not wait for an election.
   * @throws `UNKNOWN_OUTCOME` as soon as the leader or the route to it changes, or after twice the time limit of
   * `execute`, and the other errors of `execute`.
   * @internal
   */
  propose(
    command: Parameters<RawApply<Machine>>[0],
    options?: { readonly startsEntry?: boolean },
  ): Promise<ReturnType<RawApply<Machine>>>;
  /**
   * Waits until this member has applied every command that was acknowledged before the call, as a strong query does.
   * Returns `undefined` if there is nothing to wait for, because this member is the only voter and is up to date.
   *
   * @throws The errors of a strong query, through the promise.
   * @internal
   */
  readBarrier(): Promise<void> | undefined;
  /**
   * True if a read needs no barrier, provided that its reader uses the result only after these witnesses have testified
   * to the instance and the term. It must have asked them after the read began.
   *
   * @internal
   */
  mayReadWitnessed(witnesses: ReadWitnesses): boolean;
  /**
   * The instance and the term that this member is in, or `undefined` if it cannot be a witness of a read.
   *
   * @internal
   */
  testify(): Testimony | undefined;
  /**
   * Makes another voter the leader, and resolves when it leads. Commands wait meanwhile, usually for a few round trips,
   * and for about one election timeout if the voter does not take over.
   *
   * The leader first stops its functions of {@link Group.lead}, and waits up to five seconds for them, which does not count
   * towards the timeout. It does not wait for a function that makes this call. If the transfer fails, they start again.
   *
   * Any node that may write can call it, and nothing changes if the peer leads already. A call without a peer tries
   * the next voter if the first does not take over. If only the leader knows that the peer cannot lead, as when an
   * observer calls, writes go on and the call times out. A function of `lead` may pass its `signal`, because being
   * told to stop for this transfer does not cancel it.
   *
   * @param to - The peer id of a normal voter. Without it, this member hands over to the next connected normal voter in
   * a fixed order, so that each gets its turn. That does nothing if this member does not lead.
   * @throws `UNAVAILABLE` if the target is known to be unreachable or there is no next voter, `REJECTED` if the target is
   * reluctant or has no vote, or `NOT_FOUND` if it is not a member. These come at once, and stop no writes or functions.
   * @throws `TIMEOUT` if it does not lead after four election timeouts (10 seconds by default, and at least 5).
   * @throws `NOT_ALLOWED` if this node may not write, `HALTED`, `STORAGE_FAILED`, `CLOSED`, or the reason of `signal`.
   * @example
   * ```ts
   * await group.transferLeadership(node.peer); // this node leads now
   * ```
   */
  transferLeadership(to?: PeerId, options?: { readonly signal?: AbortSignal }): Promise<void>;
  /** @internal Tells the leader of a placed group whom to admit and whom to dismiss. Other members ignore it. */
  place(placement: Placement): void;
  /** @internal True if the list of members in the status is known to be committed. */
  readonly areMembersCommitted: boolean;
  /**
   * Changes the settings of all members at once, and resolves when the change is committed.
   * Settings that you leave out stay as they are.
   *
   * You can change the timings, `minVoters` and `maxVoters`. `maxVoters` is the number of members
   * that vote. It starts at 3, or at the number of founders if that is higher.
   *
   * @throws `RangeError` if the group could not work with these settings.
   * @throws `TIMEOUT` if the change was not committed in time, `HALTED`, `CLOSED`, or the reason of
   * `signal`.
   * @example
   * ```ts
   * await group.configure({ ...lanTimings, maxVoters: 5 });
   * ```
   */
  configure(
    settings: Partial<GroupSettings>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<void>;
  /**
   * Removes this node from the group for good, and closes all of its handles. A leader first stops its functions
   * of `lead` and hands over to another voter. To end a group, let all of its members leave, in turns or at once.
   *
   * If all leave at once, the leader removes the others one by one, and goes last. It waits for up to four election
   * timeouts until they have heard of their removal. A member that has closed or left has no metrics, no problems and
   * no offer in the catalog any more.
   *
   * @throws `NO_QUORUM` if the group would lose its majority, or did not confirm the removal in
   * time. The member then keeps running and keeps its files, and you can retry.
   * @throws `CLOSED`, `HALTED` or `STORAGE_FAILED` if the member stopped first. Its files stay.
   * @throws `STORAGE_FAILED` if the member has left, but its files could not be deleted.
   * @example
   * ```ts
   * await group.leave({ deleteFiles: true }); // the game is over
   * ```
   */
  leave(options?: {
    /**
     * Deletes this member's log, snapshots and archives, once its removal is committed or if it was
     * the last member. **The state of the group is lost with the last member's files.** After a
     * crash, the log is either complete or gone. Default: `false`.
     *
     * The same key then begins an empty group. The archives are the folders that end with `.damaged` and `.former`.
     * Observers, and members of a group that never began, delete their folder at once and keep the archives. What a
     * crash leaves in `ID.gone` is removed when the next process first joins a group.
     */
    readonly deleteFiles?: boolean;
  }): Promise<void>;
  /**
   * Closes the handle. Calling it again does nothing. If its functions of `lead` are running, it tells them to stop, and
   * keeps working for up to five seconds until they have ended.
   *
   * When its last handle is closed, the member hands over leadership, gives up its vote if the
   * others can do without it, and stops. A member without durable storage also leaves the group. A follower
   * that has called `lead` first stays for up to five seconds if its leader would have no majority without it.
   */
  close(): Promise<void>;
}

type RawApply<Machine extends MachineDefinition> = ReturnType<Machine["~raw"]["create"]>["apply"];

interface Wait {
  /** Aborts the wait. */
  readonly signal?: AbortSignal;
}

/**
 * Conditions to wait for, available as {@link Group.when}. Each condition rejects with `CLOSED`
 * once the group is closed, and with `INCOMPATIBLE` if the machine cannot continue the group's state.
 *
 * @example
 * ```ts
 * await group.when.isLeader({ signal: AbortSignal.timeout(10_000) });
 * const fencingToken = group.status.value.term;
 * ```
 */
export interface GroupConditions {
  /** Waits until this member knows of a leader. */
  leaderElected(options?: Wait): Condition;
  /** Waits for a leader other than the current leader. If there is none now, any leader counts. */
  leaderChanged(options?: Wait): Condition;
  /** Waits until the node with this peer id is the leader. */
  leaderIs(peer: PeerId, options?: Wait): Condition;
  /** Waits until this member is the leader, and has applied all commands that earlier leaders acknowledged. */
  isLeader(options?: Wait): Condition;
  /** Waits until this member follows a leader. */
  isFollower(options?: Wait): Condition;
  /**
   * Waits until this member is {@link GroupStatus.online | online}: it has a leader and has caught
   * up.
   */
  online(options?: Wait): Condition;
  /**
   * Waits until the group is {@link GroupStatus.settled | settled}, so that a rolling restart may
   * stop the next member.
   */
  settled(options?: Wait): Condition;
  /** Waits until this member is not online, for example because it has lost its leader. */
  offline(options?: Wait): Condition;
  /** Waits until all entries up to a log position are committed, and applied on this member. */
  committed(position: number, options?: Wait): Condition;
  /**
   * Waits until this member has bonds with `atLeast` that many members, and with all of the given
   * `peers`.
   */
  bonded(
    what: { readonly atLeast?: number; readonly peers?: readonly PeerId[] },
    options?: Wait,
  ): Condition;
}

/** True if the member can neither save nor replace its state. One that has halted before an entry can. */
export function hasStopped({ state, haltedBy }: GroupStatus): boolean {
  return state === "closed" || (state === "halted" && haltedBy !== "entry");
}
