import {
  type GroupId,
  isMosaikError,
  type MeterScope,
  MosaikError,
  WatchSource,
} from "@mosaik/primitives";
import { backoffMs, encodeHex, type LeaderScope, waitAtMost } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import {
  closeWaitMs,
  fullDiskRetryMs,
  leadStopMs,
  reopenBackoff,
  settleWaitMs,
} from "../config.ts";
import type { GroupMember, GroupStatus, Participation } from "../groups.ts";
import type { PeerLinks } from "../peers/peer-links.ts";
import { firstLevel } from "../raft/limits.ts";
import type { VersionOutline } from "../raft/log.ts";
import { hasReplaced, type InstanceId, mayJoin, noInstance } from "../raft/membership.ts";
import { closingVotersMin, staysAlone } from "../raft/membership-changes.ts";
import type { StoredState } from "../raft/node.ts";
import { CrashNote } from "../replica/crash-note.ts";
import type { OpenMachine } from "../replica/machine-folder.ts";
import { ResultsNote } from "../replica/results-note.ts";
import { openStoredMachine, type StoredMachine } from "../replica/stored-state.ts";
import type { GroupLog, LogStorage } from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";
import type { GroupNode } from "./group-node.ts";
import { LeaderWork } from "./handle/leader-work.ts";
import { SharedQueries } from "./handle/shared-queries.ts";
import type { MemberListener } from "./member-init.ts";
import type { Predecessor } from "./membership/departure.ts";
import { type Conflict, decideMove, type SwitchingMember } from "./membership/instances.ts";
import { GroupProblems } from "./monitoring/group-problems.ts";
import {
  countStorageError,
  groupMeter,
  removeMetrics,
  reportChanges,
} from "./monitoring/status.ts";

/** A member with any state machine. */
// biome-ignore lint/suspicious/noExplicitAny: the machine's type follows from the group's id
export type AnyMember = GroupNode<any, any, any, any>;

/** The result of asking a member to join another instance of its group. */
export interface InstanceMove {
  /**
   * `advanced` means that more was committed than the caller has seen, and `unmet` that the member
   * has not met the other instance. Nothing has changed in either case.
   */
  readonly outcome: "moved" | "advanced" | "unmet";
  /** The last position that was committed in the member's original instance. */
  readonly position: number;
  /** The archived log, where the storage keeps one. */
  readonly archive?: string;
}

/** The label of the archive of a damaged log. */
const damagedLabel = "damaged";
/** The label of the archive of a log that was given up. It is always the same, so that archives do not pile up. */
const formerLabel = "former";
const replacedArchive = "to keep it, move it elsewhere, because the next such archive replaces it";

/** The log of a member, and the files of its machine if that is a persistent one. */
interface OpenedStorage {
  readonly log: GroupLog;
  readonly stored: StoredMachine | undefined;
  readonly crashNote: CrashNote | undefined;
  readonly resultsNote: ResultsNote | undefined;
}

/** What happens before and after the member stops. The group cannot be joined again until both are done. */
interface ClosingSteps {
  /** The function or handler of the leader that has asked for the end, if one has. */
  readonly asker?: LeaderScope | undefined;
  readonly before?: (member: AnyMember) => Promise<void>;
  readonly after?: () => Promise<void>;
}

export interface JoinedGroupInit {
  readonly context: ServiceContext;
  readonly storage: LogStorage;
  readonly participation: Participation;
  readonly group: GroupId;
  readonly machineName: string;
  /** True for the machine of a data node. */
  readonly isBuiltIn: boolean;
  readonly signature: string;
  readonly outlines: readonly VersionOutline[];
  /** The latest feature level that this node knows (R20). */
  readonly level: number;
  /** The latest level of the machine that this node knows, if the machine has levels. */
  readonly machineLevel: number | undefined;
  /** Opens the machine in files, if it is a persistent one. */
  readonly openMachine: OpenMachine | undefined;
  readonly givesWay: SwitchingMember["givesWay"];
  /** As in `JoinOptions`. */
  readonly readiness: boolean;
  readonly hash: Hash;
  readonly create: (
    opened: OpenedStorage,
    predecessor: Predecessor | undefined,
    joinsOnly: boolean,
    listener: MemberListener,
  ) => AnyMember;
  /** Called when the member has stopped: the group may be joined again. */
  readonly over: () => void;
}

/**
 * A group that this node has joined, shared by all its handles, from opening the storage to closing
 * it. Its member is replaced when its instance of the group gives way to another instance.
 */
export class JoinedGroup {
  readonly queries: SharedQueries = new SharedQueries();
  readonly work: LeaderWork;
  readonly storage: LogStorage;
  readonly participation: Participation;
  readonly machineName: string;
  readonly signature: string;
  readonly outlines: readonly VersionOutline[];
  readonly readiness: boolean;
  /** The first member; resolves once the storage is open. */
  readonly opened: Promise<AnyMember>;
  readonly #init: JoinedGroupInit;
  readonly #followers = new Set<(member: AnyMember | undefined) => void>();
  #present: AnyMember | undefined;
  #handles = 0;
  readonly #problems: GroupProblems;
  readonly #meter: MeterScope;
  #ending: Promise<void> | undefined;
  #isTerminated = false;
  #moving: Promise<void> | undefined;
  /** The attempt to leave, which all callers share. */
  #leaving: Promise<void> | undefined;
  /** True if one of those callers has asked to delete the files. */
  #deletesFiles = false;
  #deletion: Promise<void> | undefined;
  /**
   * When the storage of a persistent machine last failed, and how many failures came shortly
   * before.
   */
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #repeatedFailures = 0;
  /** Resolves when it begins to close. */
  readonly #ends = Promise.withResolvers<void>();
  /** Closes at the same time. Unlike a promise, it lets go of listeners. */
  readonly #lifetime = new WatchSource(undefined);

  constructor(init: JoinedGroupInit) {
    this.#init = init;
    this.storage = init.storage;
    this.participation = init.participation;
    this.machineName = init.machineName;
    this.signature = init.signature;
    this.outlines = init.outlines;
    this.readiness = init.readiness;
    this.#problems = new GroupProblems(init.context, init.group, init.machineName, !this.#hasState);
    this.#meter = groupMeter(init.context.meter, init.group);
    this.work = new LeaderWork({
      context: init.context,
      group: init.group,
      machineName: init.machineName,
      member: () => this.#present,
      retired: () => this.#stopLeading(),
    });
    this.opened = this.#open(undefined);
    this.opened.catch(() => {}); // callers of `join` handle it
  }

  /** The current member; `undefined` until the storage is open, and during a move. */
  get present(): AnyMember | undefined {
    return this.#present;
  }

  get isBuiltIn(): boolean {
    return this.#init.isBuiltIn;
  }

  get bonds(): PeerLinks | undefined {
    return this.#present?.bonds;
  }

  /** True from the start of closing. */
  get isEnding(): boolean {
    return this.#ending !== undefined;
  }

  /** True if the member stops because its process is about to end. Its handles conceal that from the program. */
  get isTerminated(): boolean {
    return this.#isTerminated;
  }

  /** Calls a listener when it begins to close, or at once if it has. */
  onEnding(listener: () => void): Disposable {
    return this.#lifetime.subscribe(() => {}, listener);
  }

  /** Resolves when it is closed. */
  get ended(): Promise<void> {
    return this.#ending ?? Promise.resolve();
  }

  /** Keeps the member running for a handle, until the returned function is called. */
  retain(): () => Promise<void> {
    this.#handles++;
    let isHeld = true;
    return async () => {
      if (isHeld) this.#handles--;
      isHeld = false;
      if (this.#handles === 0) await this.end();
    };
  }

  /**
   * Calls `follow` with `undefined` when the member is about to be replaced, and then with the next
   * member.
   */
  onReplaced(follow: (member: AnyMember | undefined) => void): Disposable {
    this.#followers.add(follow);
    return { [Symbol.dispose]: () => void this.#followers.delete(follow) };
  }

  /** As {@link end}, for a terminating node. */
  terminate(): Promise<void> {
    this.#isTerminated ||= !this.isEnding;
    return this.end();
  }

  /** Transfers leadership and vote, then stops the member for all handles. */
  end(): Promise<void> {
    this.#ending ??= this.#end({
      before: async (member) => {
        await this.#settle(member);
        if (needsCatchUp(member)) await this.#catchUp(member);
        if (this.participation !== "observer") await this.#handOver(member);
      },
    });
    return this.#ending;
  }

  /**
   * Removes the member from the group for good, then stops it.
   *
   * @throws The errors of `Group.leave`.
   */
  async leave({ deleteFiles }: { readonly deleteFiles: boolean }): Promise<void> {
    this.#deletesFiles ||= deleteFiles;
    if (this.#leaving !== undefined) this.work.caller?.asksForHandOver();
    this.#leaving ??= this.#leave(this.work.caller).finally(() => {
      this.#leaving = undefined;
      this.#deletesFiles = false;
    });
    await this.#leaving;
    if (!deleteFiles) return;
    if (this.#deletion === undefined)
      throw new MosaikError("CLOSED", "the member had already stopped, so its files were kept");
    await this.#deletion;
  }

  /**
   * Moves this member to the instance that an operator chose after a split brain. Its log is
   * archived, not deleted, and it joins the other instance with an empty log.
   *
   * @param position - The last position that the operator has saved. The member refuses to give up
   * anything later.
   * @throws `RangeError` if this member cannot move.
   */
  async joinInstance(instance: string, position: number): Promise<InstanceMove> {
    await this.#moving;
    const member = this.#present;
    if (member === undefined || this.isEnding || this.#moving) {
      throw new RangeError("the member is starting or stopping; try again");
    }
    const { instance: own, conflicts } = member.status.value;
    if (own === instance) return { outcome: "moved", position: 0 };
    const { storage } = this;
    if (storage.durable && storage.archive === undefined) {
      throw new RangeError("the storage of this member cannot archive its log");
    }
    if (!this.#mayJoin(instance)) {
      throw new RangeError(
        `this member has a disk, so it cannot join ${instance}, which is in memory`,
      );
    }
    const { committed } = member;
    if (!conflicts.includes(instance)) return { outcome: "unmet", position: committed };
    if (committed > position) return { outcome: "advanced", position: committed };
    this.#init.context.log.warn("an operator chose another instance of the group", {
      instance: own,
      other: instance,
    });
    const moving = this.#moveTo(member, instance as InstanceId); // a conflict names one
    this.#track(moving);
    const archive = await moving;
    return { outcome: "moved", position: committed, ...(archive !== undefined && { archive }) };
  }

  /** True unless the member is an observer. */
  get #hasState(): boolean {
    return this.participation !== "observer";
  }

  #mayJoin(instance: string): boolean {
    return !this.#hasState || mayJoin({ isVolatile: !this.storage.durable }, instance);
  }

  async #open(predecessor: Predecessor | undefined, isRepair = false): Promise<AnyMember> {
    const { context, group, create } = this.#init;
    let opened: OpenedStorage;
    let joinsOnly = isRepair;
    try {
      // A new log says only after its first write that the member must not bootstrap the group. If the process
      // ends before that, the archive is all that keeps a lone founder from starting again with no data.
      joinsOnly ||= (await this.storage.hasArchive?.(group, damagedLabel)) === true;
      opened = await this.#openStorage().catch(async (cause: unknown) => {
        await this.#setAside(cause);
        joinsOnly = true;
        return this.#openStorage();
      });
    } catch (cause) {
      countStorageError(context.meter, cause);
      if (isMosaikError(cause)) throw cause;
      const reason = cause instanceof Error ? `: ${cause.message}` : "";
      const message = `cannot open the storage of the group${reason}`;
      throw new MosaikError("STORAGE_FAILED", message, { cause });
    }
    const hadData =
      this.storage.durable && predecessor !== undefined && predecessor.instance !== noInstance;
    if (
      hadData &&
      !joinsOnly &&
      opened.log.stored === undefined &&
      predecessor.joins === undefined
    ) {
      joinsOnly = true; // beginning the group again would split it
      context.log.warn("the log of a group was removed: the member gets the data from others", {
        group,
      });
    }
    let member: AnyMember;
    try {
      member = create(opened, predecessor, joinsOnly, {
        conflict: (conflict) => this.#met(member, conflict),
        mixed: (other) => this.#problems.showMix(other, this.storage.durable),
        refused: (reason) => this.#problems.showRefusal(reason),
        outdated: () => this.#rejoin(member),
        groupEnded: () => this.#forgetGroup(member),
        needsSuccessor: (cause, mayContinue) => this.#reopen(member, cause, mayContinue),
      });
      member.start();
    } catch (error) {
      // The machine's `create` may throw. A log that stayed open would be locked until the process ends.
      await opened.stored?.folder.close();
      await opened.crashNote?.close();
      await opened.resultsNote?.close();
      await opened.log.close().catch(() => {}); // report the first failure
      throw error;
    }
    reportChanges(
      { diagnostics: context.diagnostics, meter: this.#meter },
      group,
      member,
      this.#problems,
    );
    this.#present = member;
    for (const follow of [...this.#followers]) follow(member);
    return member;
  }

  async #openStorage(): Promise<OpenedStorage> {
    const log = await this.#openLog();
    let stored: StoredMachine | "log-changed" | undefined;
    let crashNote: CrashNote | undefined;
    let resultsNote: ResultsNote | undefined;
    try {
      if (this.#hasState) crashNote = await CrashNote.open(log);
      resultsNote = await ResultsNote.open(log);
      stored = await this.#openMachine(log);
    } catch (error) {
      await crashNote?.close();
      await resultsNote?.close();
      await log.close().catch(() => {}); // report the first failure
      throw error;
    }
    if (stored !== "log-changed") return { log, stored, crashNote, resultsNote };
    await crashNote?.close();
    await resultsNote?.close();
    await log.close();
    return this.#openStorage();
  }

  async #openMachine(log: GroupLog): Promise<StoredMachine | "log-changed" | undefined> {
    const { folder } = log;
    const { openMachine, hash } = this.#init;
    if (folder === undefined) return undefined;
    if (openMachine !== undefined) return openStoredMachine(log, folder, openMachine, hash);
    if (folder.checkpoint === undefined) return undefined;
    const message = `the state in ${folder.place} is in the files of a persistent machine, but this definition of the machine has no \`open\`: use the definition that wrote it`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }

  async #openLog(): Promise<GroupLog> {
    const { storage, context, group, signature, outlines } = this.#init;
    const freshIncarnation = encodeHex(context.random.bytes(8));
    const log = await storage.open({
      group,
      peer: context.peer,
      signature,
      outlines,
      freshIncarnation,
    });
    if (!this.#mayJoin(log.stored?.hard.instance ?? noInstance)) {
      await log.close();
      const message = `the storage holds an observer's copy of group ${group}, which lives in memory and takes no member with a disk: join as an observer, or delete the folder of that group`;
      throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
    }
    const why = whyTooNew(log.stored, this.#init);
    if (why === undefined) return log;
    await log.close();
    const message = `${why}: install the release that wrote it, or a later one`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }

  /**
   * Archives a damaged log, so that this node fetches the data from other members. Rethrows any
   * other error.
   */
  async #setAside(cause: unknown): Promise<void> {
    const { storage, context, group } = this.#init;
    if (!isDamage(cause) || storage.archive === undefined) throw cause;
    const archive = await storage.archive(group, damagedLabel);
    const remedy = `the member gets the data from others; delete the archive once the group is healthy; ${replacedArchive}`;
    context.log.warn("the log of a group is damaged", { error: cause, archive, remedy });
    context.diagnostics.emit("group.log-damaged", { group });
  }

  async #end(steps: ClosingSteps): Promise<void> {
    try {
      await this.opened.catch(() => {});
      this.#ends.resolve();
      this.#lifetime.close();
      const stopped = this.work.stopped(steps.asker);
      if (stopped !== undefined) await stopped;
      await this.#moving;
      const member = this.#present;
      if (member === undefined) return;
      await steps.before?.(member);
      await member.close(new MosaikError("CLOSED", "the group is closed"));
      await steps.after?.();
    } finally {
      this.work.close();
      this.#problems.close();
      this.#meter[Symbol.dispose]();
      if (this.#deletesFiles) removeMetrics(this.#init.context.meter, this.#init.group);
      this.#init.over();
    }
  }

  /**
   * Waits until the commands that an in-memory member brought from its former instance have been
   * applied, because no other process has them.
   */
  async #settle(member: AnyMember): Promise<void> {
    if (!member.requests.bringsCommands) return;
    const { clock, lifecycle } = this.#init.context;
    await waitAtMost(clock, lifecycle.limitMs(settleWaitMs), member.requests.serving);
  }

  /**
   * Applies what has been acknowledged so far, so that the last snapshot has it. On the leader, this also tells the
   * others what is committed, in case they are closing too.
   */
  async #catchUp(member: AnyMember): Promise<void> {
    const { clock, lifecycle } = this.#init.context;
    // The heartbeats of the read below tell a member only about commits that it has confirmed.
    await member.departure.awaitFollowers(lifecycle.limitMs(member.limits.heartbeatMs));
    if (!hasQuorum(member.overview.value)) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    using _watching = member.overview.subscribe((status) => {
      if (!hasQuorum(status)) resolve();
    });
    member.requests.reads.read(resolve, () => resolve());
    await waitAtMost(clock, lifecycle.limitMs(member.limits.heartbeatMs), promise);
  }

  /** Gives up the leadership of a closing node, whose member keeps serving its handlers. */
  async #stopLeading(): Promise<void> {
    const member = this.#present;
    if (member === undefined || member.failure || !this.#hasState || this.isEnding) return;
    // Members do not wait for each other once they have announced that they close.
    if (needsCatchUp(member)) await this.#catchUp(member);
    if (this.isEnding) return;
    // From now on it hands over whenever it leads, and no leader chooses it as a successor.
    member.departure.announceClose();
    await this.#awaitSuccessor(member);
  }

  /** Gives up leadership and the vote if other members can take them. */
  async #handOver(member: AnyMember): Promise<void> {
    const electionMs = member.limits.maxElectionMs;
    const { durable } = this.storage;
    if (!durable && hasGivenUp(member, durable)) member.departure.cancelJoin();
    else member.departure.announceClose();
    const canLeave = (): boolean => canBeSpared(member, durable, 2 * electionMs);
    // Once the leader has begun the change, only its confirmation says that it will not be rolled back.
    const isPossible = (): boolean =>
      (hasGivenUp(member, durable) && !member.departure.areAllLeaving) || canLeave();
    const { lifecycle } = this.#init.context;
    const withinMs = lifecycle.limitMs(electionMs + closeWaitMs);
    if (canLeave())
      await member.departure.leave(durable ? "retired" : "removed", withinMs, isPossible);
    if (this.work.isUsed) await this.#stayForLeader(member);
    await this.#awaitSuccessor(member);
  }

  /**
   * If all members close at once, the leader needs a majority until its functions have stopped. Only then does it say
   * that it closes, so a follower cannot tell it from a leader that goes on.
   */
  async #stayForLeader(member: AnyMember): Promise<void> {
    if (member.status.value.role !== "follower") return;
    // Two followers must not count on each other. During this round trip, each hears that the other closes too.
    await this.#catchUp(member);
    await member.departure.stayForLeader(this.#init.context.lifecycle.limitMs(leadStopMs));
  }

  async #awaitSuccessor(member: AnyMember): Promise<void> {
    const withinMs = this.#init.context.lifecycle.limitMs(member.limits.maxElectionMs);
    const leads = member.status.value.leader === member.id;
    const hasSuccessor = member.departure.staying.some(({ voting }) => voting);
    if (leads && hasSuccessor) await member.departure.handOver(withinMs);
  }

  async #leave(asker: LeaderScope | undefined): Promise<void> {
    // A member that has nobody to hand over to stops its functions only once it has left.
    const hasOthers = (this.#present?.departure.staying.length ?? 0) > 0;
    using pause = hasOthers ? this.work.pause(asker) : undefined;
    if (pause?.stopped !== undefined) await pause.stopped;
    await this.#moving;
    const member = this.#present;
    if (member === undefined || this.isEnding) return this.ended;
    const isRunning = (): boolean => !this.isEnding && member.failure === undefined;
    const hasLeft = !this.#hasState || (await member.departure.leaveForGood(isRunning));
    if (this.isEnding)
      throw new MosaikError("CLOSED", "the group was closed while this member was leaving it");
    if (!hasLeft) this.#stay(member);
    if (this.#deletesFiles || !this.storage.durable) member.departure.announceEnd();
    // A member that has never reached its group may have the only copy of the state in an archive.
    const wasMember = this.#hasState && member.status.value.instance !== noInstance;
    this.#ending = this.#end({
      asker,
      after: async () => {
        if (!this.#deletesFiles) return;
        this.#deletion = this.#deleteFiles(wasMember ? [damagedLabel, formerLabel] : []);
        await this.#deletion.catch(() => {}); // only those who asked for it get its error
      },
    });
    await this.#ending;
  }

  /** Deletes the log last, so that after a crash the member can leave again and delete the rest. */
  async #deleteFiles(archives: readonly string[]): Promise<void> {
    const { storage, group } = this.#init;
    for (const label of archives) await storage.destroyArchive?.(group, label);
    await storage.destroy(group);
  }

  /** Gives up an attempt to leave, and throws the reason. */
  #stay(member: AnyMember): never {
    if (member.status.value.state === "halted" && member.failure) throw member.failure;
    member.departure.withdraw();
    const { members } = member.status.value;
    const others = members.filter(({ id }) => id !== member.id);
    const voters = others.filter(({ voting }) => voting);
    if (voters.length === 0 && others.length > 0) {
      const spares = others.map(({ peer }) => peer).join(", ");
      const message =
        `cannot leave: this is the last voter, and no spare can take over (${spares}); start the ` +
        "spares that are down, let the spares leave first, or use close() to stop this member only";
      throw new MosaikError("NO_QUORUM", message);
    }
    const there = voters.filter(({ bonded }) => bonded).length;
    const message =
      `cannot leave: only ${there} of the ${voters.length} other voters can be reached, and a ` +
      "majority of them must agree; start the missing ones, or use close() to stop this member only";
    throw new MosaikError("NO_QUORUM", message);
  }

  /** Handles contact with another instance of the group, which may continue this one. */
  #met(member: AnyMember, conflict: Conflict): void {
    const { durable, archive } = this.storage;
    if (this.isEnding || this.#moving || member !== this.#present) return;
    const move = decideMove(conflict, {
      id: member.id,
      status: member.status.value,
      staleMs: member.staleMs,
      timeoutMs: 4 * member.limits.maxElectionMs,
      hasState: this.#hasState,
      bringsLog: member.hasCompleteLog,
      givesWay: this.#init.givesWay,
    });
    if (move === "stay" || (durable && archive === undefined)) return;
    const { instance } = member.status.value;
    const other = conflict.instance;
    const { log } = this.#init.context;
    log.warn("this member joins another instance of the group", { instance, other });
    if (durable || hasReplaced(other, instance)) this.#track(this.#moveTo(member, other));
    else this.#startMove(member, move === "move-with-commands");
  }

  /** Archives the data of a member that was restored to an older state, and joins as a new member. */
  #rejoin(member: AnyMember): void {
    if (this.isEnding || this.#moving || member !== this.#present) return;
    const { instance } = member.status.value;
    const reason =
      "the data of this member is older than what it had confirmed, as after a restore";
    if (this.storage.archive === undefined) return member.halt(`${reason}: delete it`);
    this.#init.context.log.warn(`${reason}: it joins as a new member`, { instance });
    this.#track(this.#moveTo(member, instance as InstanceId)); // the status has an instance's id
  }

  /**
   * Lets an observer of an ended group start empty. It would otherwise keep the same key from beginning another group,
   * or take its commands there.
   */
  #forgetGroup(member: AnyMember): void {
    if (this.#hasState || this.isEnding || this.#moving || member !== this.#present) return;
    this.#track(this.#moveTo(member, noInstance));
  }

  /** Reopens the storage after a failure, and sets damaged data aside. */
  #reopen(member: AnyMember, cause: unknown, mayContinue: Promise<void>): void {
    if (this.isEnding || this.#moving || member !== this.#present) return;
    const isRepair = isDamage(cause);
    const pauseMs = this.#pauseAfterFailure(member, cause);
    const reopen = async (): Promise<void> => {
      const predecessor = await this.#stop(member, false);
      await Promise.race([mayContinue, this.#ends.promise]);
      if (pauseMs > 0) await waitAtMost(this.#init.context.clock, pauseMs, this.#ends.promise);
      try {
        if (isRepair) await this.#setAside(cause);
      } catch (error) {
        const message =
          "the damaged data of a group cannot be set aside, so the member stays stopped: check the disk, and restart the node";
        return this.#init.context.log.error(message, { error });
      }
      await this.#restart(predecessor, isRepair);
    };
    this.#track(reopen());
  }

  /**
   * The pause before a storage that has failed is opened again, in milliseconds. A log that cannot be written
   * fails to open, but a persistent machine may open, and then fail at the same entry or checkpoint again.
   */
  #pauseAfterFailure(member: AnyMember, cause: unknown): number {
    if (member.machine.checkpoints === undefined || !isMosaikError(cause, "STORAGE_FAILED"))
      return 0;
    const nowMs = this.#init.context.clock.monotonic();
    const isRepeated = nowMs - this.#failedAtMs < 2 * reopenBackoff.longestMs;
    this.#repeatedFailures = isRepeated ? this.#repeatedFailures + 1 : 0;
    this.#failedAtMs = nowMs;
    if (!isRepeated) return 0;
    if (isFullDisk(cause)) return reopenBackoff.firstMs;
    return backoffMs(reopenBackoff, this.#repeatedFailures, "no-jitter");
  }

  #startMove(member: AnyMember, keepsCommands: boolean): void {
    this.#track(
      this.#stop(member, keepsCommands).then((predecessor) => this.#restart(predecessor)),
    );
  }

  /** Notes that the member is being replaced. */
  #track(moving: Promise<unknown>): void {
    const over = (): void => {
      this.#moving = undefined;
    };
    this.#moving = moving.then(over, over);
  }

  /**
   * Replaces the member with a member that has an empty log. Returns where the old log was
   * archived.
   */
  async #moveTo(member: AnyMember, joins: InstanceId): Promise<string | undefined> {
    const { instance } = member.status.value;
    const predecessor = await this.#stop(member, false);
    let archive: string | undefined;
    try {
      archive = await this.storage.archive?.(this.#init.group, formerLabel);
    } catch (error) {
      await this.#restart(predecessor); // with the log that it had
      throw error;
    }
    if (archive !== undefined) {
      const remedy = `delete the archive once the group is healthy; ${replacedArchive}`;
      this.#init.context.log.warn("the former data of a group was set aside", {
        instance,
        archive,
        remedy,
      });
    }
    if (joins === noInstance)
      await this.#restart(predecessor, true); // it does not know which one
    else await this.#restart({ ...predecessor, joins });
    return archive;
  }

  async #stop(member: AnyMember, keepsCommands: boolean): Promise<Predecessor> {
    for (const follow of [...this.#followers]) follow(undefined);
    const predecessor = member.retire(keepsCommands);
    await member.close(new MosaikError("CLOSED", "the member is moving to another instance"));
    return predecessor;
  }

  /** Opens the storage for the next member, and retries until that works. */
  async #restart(predecessor: Predecessor, isRepair = false): Promise<void> {
    const { clock, log } = this.#init.context;
    for (let attempt = 1; !this.isEnding; attempt++) {
      const startMs = clock.monotonic();
      try {
        await this.#open(predecessor, isRepair);
        return;
      } catch (error) {
        if (attempt === 1) log.warn("the member cannot continue yet", { error });
        // Each attempt reads the log, which must not take more than half of this process's time.
        const pauseMs = isFullDisk(error)
          ? Math.max(fullDiskRetryMs, clock.monotonic() - startMs)
          : backoffMs(reopenBackoff, attempt, "no-jitter");
        await waitAtMost(clock, pauseMs, this.#ends.promise);
      }
    }
  }
}

/** Only an application changes the rules of its machine without noticing. */
function needsCatchUp({ machine, definition }: AnyMember): boolean {
  return machine.keepsResults && !definition.isBuiltIn;
}

/** Says which level of a log this release does not know, if there is one (R20). */
function whyTooNew(
  stored: StoredState | undefined,
  known: Pick<JoinedGroupInit, "level" | "machineLevel" | "machineName">,
): string | undefined {
  const latest = stored?.entries.findLast(({ configuration }) => configuration !== undefined);
  const { level = 0, machineLevel = firstLevel } =
    latest?.configuration ?? stored?.snapshot?.configuration ?? {};
  if (level > known.level)
    return `the log is of feature level ${level}, and this release knows ${known.level}`;
  const latestLevel = known.machineLevel ?? firstLevel;
  if (machineLevel <= latestLevel) return undefined;
  return `the data of '${known.machineName}' is at level ${machineLevel} and is unchanged, but this release knows only level ${latestLevel}`;
}

/** True if a member is connected to its leader and to a majority of the voters. */
function hasQuorum({ online, leader, members }: GroupStatus): boolean {
  const voters = members.filter(({ voting }) => voting);
  const present = voters.filter(({ bonded }) => bonded);
  return online && present.some(({ id }) => id === leader) && 2 * present.length > voters.length;
}

function isFullDisk(cause: unknown): boolean {
  return isMosaikError(cause, "STORAGE_FAILED", "full");
}

function isDamage(cause: unknown): boolean {
  return isMosaikError(cause, "STORAGE_FAILED", "corrupt");
}

/** True if the latest configuration, committed or not, has no place or no vote for this member. */
function hasGivenUp(member: AnyMember, durable: boolean): boolean {
  const own = member.status.value.members.find(({ id }) => id === member.id);
  return own === undefined || (durable && !own.voting);
}

/**
 * True if a closing member can give up its place (if in memory) or its vote (if durable). That
 * needs a current or very recent leader, and a spare or enough voters among the members that stay.
 */
function canBeSpared(member: AnyMember, durable: boolean, leaderlessMsMax: number): boolean {
  const { members } = member.status.value;
  const own = members.find(({ id }) => id === member.id);
  const { staying } = member.departure;
  if (own === undefined || staying.length === 0 || member.staleMs > leaderlessMsMax) return false;
  if (!durable) return true;
  const isSpare = (one: GroupMember): boolean => one.kind === "data" && !one.voting && one.durable;
  const voters = members.filter(({ voting }) => voting);
  const spares = staying.filter(isSpare).length;
  if (staysAlone(voters.length, spares, member.limits.minVoters)) return false;
  return own.voting && (voters.length > closingVotersMin || spares > 0);
}
