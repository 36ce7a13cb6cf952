import type { Discovery } from "@mosaik/discovery";
import type { PreferredPeers } from "@mosaik/discovery/internal";
import {
  isMosaikError,
  type Logger,
  MosaikError,
  type PeerId,
  type Watch,
} from "@mosaik/primitives";
import type { Grant, ServiceContext } from "@mosaik/transport";
import { Carryover } from "../client/carryover.ts";
import { ClientSessions } from "../client/client-sessions.ts";
import { LeaderClient, ReadIndexQueue } from "../client/leader-client.ts";
import {
  bondLimits,
  orphanElections,
  requestTimeoutMsOf,
  retryHeartbeats,
  writesPerDurableLogByte,
} from "../config.ts";
import type { GroupIdentity } from "../group-key.ts";
import type { GroupStatus } from "../groups.ts";
import type { GroupPolicy, RawDefinition } from "../machine/machine-definition.ts";
import { UnknownVersion } from "../machine/machine-versions.ts";
import { outlinesOf, UsedOutlines } from "../machine/outline.ts";
import type { Frame } from "../peers/frames.ts";
import { PeerLinks, type PeerLinksListener } from "../peers/peer-links.ts";
import { digestOutlines } from "../peers/signature-check.ts";
import type { RaftLimits } from "../raft/limits.ts";
import type { RaftEntry, SnapshotMeta } from "../raft/log.ts";
import {
  isMemoryInstance,
  type MemberId,
  type MemberKind,
  memberId,
  noInstance,
  votersOf,
} from "../raft/membership.ts";
import type { InstallSnapshot } from "../raft/messages.ts";
import type { Input, Placement, ProposalOutcome, RaftEvent, ReadOutcome } from "../raft/node.ts";
import { ApplyQueue } from "../replica/apply-queue.ts";
import { Checkpoints } from "../replica/checkpoints.ts";
import { ReplayCheck } from "../replica/replay-check.ts";
import { type Applied, Replica } from "../replica/replica.ts";
import type { StoredMachine } from "../replica/stored-state.ts";
import { SnapshotTransfer } from "../snapshots/snapshot-transfer.ts";
import { Departure, type Predecessor } from "./departure.ts";
import { FailureDomains } from "./failure-domains.ts";
import { noGroupText } from "./group-problems.ts";
import { type Conflict, DepartedNodes, DuplicateWatch, mayBeMember } from "./instances.ts";
import { MachineChecks } from "./machine-checks.ts";
import { OperatorActions } from "./operator-actions.ts";
import { createRaftNode, RaftDriver, type RaftNodeInit } from "./raft-driver.ts";
import { commandTime, countStorageError, GroupStatusSource, logWriteTime } from "./status.ts";
import { StorageWatch } from "./storage-watch.ts";
import { SwitchWatch } from "./switch-watch.ts";

const snapshotAlarm = "taking snapshots fails";
const existsObstacle = "it exists on other nodes, and this node has not been given a copy";

/**
 * A running member of a group: connects the Raft core with storage, bonds, sessions and the
 * replicated state.
 */
export class GroupNode<Command, Result, Query, Answer> implements PeerLinksListener {
  readonly id: MemberId;
  /** The replicated state machine. */
  readonly definition: RawDefinition<Command, Result, Query, Answer>;
  readonly replica: Replica<Command, Result, Query, Answer>;
  /** Present if the machine keeps its state in files. */
  readonly checkpoints: Checkpoints | undefined;
  readonly commands: ClientSessions<Result>;
  /** Called when a member of another instance of the group was met. */
  onConflict: (conflict: Conflict) => void = () => {};
  /** Called with a member that its storage keeps apart from this member (R25), and again when there is none. */
  onMixed: (other: MemberId | undefined) => void = () => {};
  /** Called when the stored data is older than what this member had confirmed. */
  onOutdated: () => void = () => {};
  /** Called when the leader is gone, after a member has announced the end of the group. */
  onGroupEnded: () => void = () => {};
  /** Called when this member has stopped, but may continue once `mayContinue` resolves. */
  onStopped: (cause: unknown, mayContinue: Promise<void>) => void = () => {};
  readonly reads: ReadIndexQueue;
  readonly bonds: PeerLinks;
  readonly departure: Departure;
  readonly operator: OperatorActions;
  readonly #init: GroupNodeInit<Command, Result, Query, Answer>;
  readonly #log: Logger;
  readonly #driver: RaftDriver;
  readonly #domains: FailureDomains;
  readonly #leaderClient: LeaderClient;
  readonly #queue: ApplyQueue<Result>;
  readonly #snapshots: SnapshotTransfer;
  readonly #checks: MachineChecks;
  /** Present if the log outlives the process, and the application's next release may read it with other rules. */
  readonly #replay: ReplayCheck | undefined;
  readonly #outlines: UsedOutlines;
  readonly #started = Promise.withResolvers<void>();
  /** The position at which the member has started, until it gets there. */
  #startPosition: number | undefined;
  readonly #statusSource: GroupStatusSource;
  #failure: MosaikError | undefined;
  #blockedBy: MosaikError | undefined;
  #hasStopped = false;
  /**
   * Failures that happen while the constructor applies the first entries. They are deferred until
   * the member is fully built and can be stopped.
   */
  #earlyFailures: (() => void)[] | undefined = [];
  #isBacklogFull = false;
  #isReadable: boolean;
  /** True if commands were applied while the member was not online, and the machine has not been told yet. */
  #hasReplayed = false;
  /**
   * Resolves once the commands of the member that this member replaced have been applied here, so
   * that handles can show this member's state.
   */
  readonly #settled = Promise.withResolvers<void>();
  #carryover: Carryover | undefined;
  readonly #storageWatch: StorageWatch;
  readonly #departed: DepartedNodes;
  readonly #closing = new AbortController();
  #isRetired = false;
  #mixedWith: MemberId | undefined;
  #obstacle: string | undefined = "";
  readonly #duplicates: DuplicateWatch;
  readonly #recordWrite: (ms: number) => void;
  readonly #watching: Disposable[];

  constructor(init: GroupNodeInit<Command, Result, Query, Answer>) {
    const { context, identity, storage, definition, kind } = init;
    const limits =
      init.isVolatile || init.stored
        ? init.limits
        : { ...init.limits, writesPerLogByte: writesPerDurableLogByte };
    const { clock, random } = context;
    this.#init = init;
    this.definition = definition;
    this.#log = context.log.child(identity.announced.slice(0, 8));
    this.id = memberId(context.peer, storage.incarnation);
    const positionOf = (member: MemberId): number | undefined => this.#driver.positionOf(member);
    this.#statusSource = new GroupStatusSource({
      me: this.id,
      clock,
      positionOf,
      snapshotProgress: () => this.#snapshots.download ?? this.#queue.restoring,
      machineVersion: ({ online, members }) =>
        online || !this.#hasChoiceOfVersions ? this.#versionAmong(members) : undefined,
      leaderContactMs: () => this.#driver.leaderContactMs,
      isShown: () => this.#carryover === undefined,
    });
    const { predecessor, stored, crashNote } = init;
    this.#started.promise.catch(() => {}); // nobody waits for a member that replaces another
    if (!init.isVolatile && !definition.isBuiltIn) {
      this.#replay = new ReplayCheck(definition.name, storage.stored, init.acceptChangedResults);
      const snapshotIndex = storage.stored?.snapshot?.index ?? 0;
      this.#startPosition = Math.max(snapshotIndex, this.#replay.results.position);
    }
    if (!this.#startPosition) this.#started.resolve();
    this.#outlines = new UsedOutlines(definition, storage.stored?.hard.outlines);
    this.replica = new Replica(
      definition,
      (error, position) => this.#log.warn("the machine threw", { position, error }),
      predecessor !== undefined,
      stored,
    );
    const send = (to: MemberId, frame: Frame): void => this.bonds.send(to, frame);
    const post = (...inputs: readonly Input[]): void => this.#driver.post(...inputs);
    this.checkpoints =
      stored &&
      new Checkpoints({
        stored,
        replica: this.replica,
        storage,
        clock,
        hash: init.hash,
        log: this.#log,
        isOnHold: () => this.#replay?.isPending === true,
        saved: (meta, bytes) => post({ kind: "snapshot-saved", meta, bytes }),
        failed: (error) => this.broken("a checkpoint cannot be taken", error),
      });
    const { checkpoints } = this;
    this.#snapshots = new SnapshotTransfer({
      storage,
      exportSnapshot: checkpoints && (() => checkpoints.exportSnapshot()),
      clock,
      hash: init.hash,
      log: this.#log,
      kind,
      status: () => this.#driver.status,
      send,
      isFull: (to) => this.bonds.isFull(to),
      post,
      storageFailed: (error) => this.storageFailed(error),
    });
    const isObserver = (member: MemberId): boolean => this.bonds.isObserver(member);
    this.#leaderClient = new LeaderClient({
      me: this.id,
      status: () => this.#driver.status,
      post,
      send,
      isObserver,
    });
    this.#queue = new ApplyQueue<Result>({
      replica: this.replica,
      checkpoints,
      guard: crashNote && {
        note: crashNote,
        isReplaying: () => !this.overview.value.online,
        blocked: (entry) => this.#block(crashNote.describe(entry, definition)),
      },
      storage,
      limits,
      clock,
      log: this.#log,
      listener: this,
      snapshots: {
        isOnHold: () => !definition.isBuiltIn && !this.#checks.isTrusted,
        saved: (meta, bytes) => {
          this.#statusSource.clearAlarm("snapshots");
          post({ kind: "snapshot-saved", meta, bytes });
        },
        missed: (error) => {
          if (error !== undefined)
            this.#statusSource.raiseAlarm(context.peer, "snapshots", snapshotAlarm);
          post({ kind: "snapshot-missed" });
        },
      },
    });
    this.#checks = new MachineChecks({
      context,
      facts: { group: identity.id, machine: definition.name },
      peers: {
        me: this.id,
        isObserver: kind === "observer",
        voters: () => votersOf(this.#driver.status.configuration),
        instance: () => this.#driver.status.instance,
        broadcast: (frame, to) => this.bonds.broadcast(frame, to),
      },
      replica: this.replica,
      queue: this.#queue,
      replay: this.#replay,
      refuse: (error) => this.#refuse(error),
      halt: (reason) => this.broken(reason),
    });
    const timeoutMs = requestTimeoutMsOf(limits);
    const retryMs = retryHeartbeats * limits.heartbeatMs;
    const position = (): number => this.#queue.position;
    const recordDuration = commandTime(context.meter, identity.id);
    this.#recordWrite = logWriteTime(context.meter, identity.id);
    const sessions = { peer: context.peer, clock, random, timeoutMs, retryMs, recordDuration };
    this.commands = predecessor?.commands ?? new ClientSessions<Result>(sessions);
    const isOpen = (): boolean => this.#leaderClient.isOpen && this.#carryover === undefined;
    const whyNoGroup = (): string | undefined => {
      const { obstacle, mixedWith } = this.#driver.status;
      return kind === "observer" || mixedWith !== undefined ? obstacle : undefined;
    };
    this.commands.connect({
      position,
      isOpen,
      whyNoGroup,
      isCongested: () => this.bonds.isCongested,
      replica: this.replica,
      submit: (entries, answered) => this.#leaderClient.submit(entries, answered),
    });
    this.reads = predecessor?.reads ?? new ReadIndexQueue({ clock, timeoutMs, retryMs });
    this.reads.connect({
      position,
      isOpen,
      whyNoGroup,
      ask: (answered) => this.#leaderClient.read(answered),
    });
    if (predecessor) this.#carryover = this.#carryOver(predecessor, retryMs);
    const node = createRaftNode({ ...init, limits }, this.id);
    const hasStoredState = storage.stored !== undefined && node.status().commit > 0;
    this.#isReadable = hasStoredState || definition.isBuiltIn === true;
    this.overview.subscribe(({ online, isLeader }) => {
      if (online || isLeader) this.caughtUp();
    });
    this.#driver = new RaftDriver({
      node,
      storage,
      clock,
      log: this.#log,
      listener: this,
      replay: this.#replay,
      outlines: this.#outlines,
    });
    this.bonds = new PeerLinks({
      context,
      discovery: init.discovery,
      protocol: init.protocol,
      identity,
      machine: {
        name: definition.name,
        signature: definition.signature,
        outlines: digestOutlines(outlinesOf(definition), init.hash),
        hasUsed: (version) => this.#outlines.has(version),
        latestVersion: definition.versions.at(-1)?.version ?? 0,
        holdsState: () => this.#driver.status.instance !== noInstance || this.bringsCommands,
        refuse: (error) => this.#refuse(error),
      },
      incarnation: storage.incarnation,
      memberKind: kind,
      allow: init.allow,
      grant: init.grant,
      preferred: init.preferred,
      listener: this,
    });
    this.#domains = new FailureDomains(init.discovery, (domains) =>
      post({ kind: "domains", domains }),
    );
    this.departure = new Departure({
      id: this.id,
      clock,
      driver: this.#driver,
      bonds: this.bonds,
      statusSource: this.#statusSource,
    });
    this.operator = new OperatorActions({
      id: this.id,
      kind,
      isVolatile: init.isVolatile,
      context,
      storage,
      driver: this.#driver,
      limits,
      commands: this.commands,
      log: this.#log,
      staleMs: () => this.staleMs,
      status: this.status,
      askLeader: (settings) => this.#leaderClient.configure(settings),
    });
    this.#departed = new DepartedNodes(init.discovery, this.#closing.signal);
    this.#driver.start();
    this.#storageWatch = new StorageWatch({
      storage,
      checkpoints,
      clock,
      log: this.#log,
      host: context.host,
      alarms: this.#statusSource,
      peer: context.peer,
      announceStarvation: () => init.discovery.offer("group.starved", identity.announced),
      writingMs: () => this.#driver.writingMs,
      failed: (error) => this.storageFailed(error),
    });
    this.#membersChanged();
    if (!predecessor) this.#settled.resolve();
    const { catalog, joined } = init.discovery;
    const look = (): void => this.#updateObstacle();
    const { connections } = init.context; // each of them may have another clock
    this.#watching = [catalog, joined, connections].map((watch) => watch.subscribe(look));
    if (init.placed) this.#watching.push(init.placed.exists.subscribe(look));
    look();
    this.#duplicates = new DuplicateWatch({
      duplicate: init.discovery.duplicate,
      clock,
      // A script that only borrows the key has confirmed nothing in this member's name. Observers
      // do not announce their groups, so an observer cannot tell.
      isRival: (other) => kind === "observer" || mayBeMember(other, identity.announced),
      wasMet: predecessor?.hadDuplicate === true,
      met: () => {
        if (!init.isVolatile && kind !== "observer") post({ kind: "duplicate-met" });
      },
      mustStop: (error, mayContinue) => {
        // Keep announcing the group, because the other node may not have seen yet that we were a
        // member.
        const offer =
          kind === "observer"
            ? undefined
            : init.discovery.offer("group.member", identity.announced);
        void mayContinue.then(() => offer?.[Symbol.dispose]());
        this.#suspend(error, mayContinue);
      },
    });
    const switchWatch = new SwitchWatch({
      context,
      facts: { group: identity.id, machine: definition.name },
      status: this.overview,
      latestVersionOf: (peer) => this.bonds.machineVersionOf(peer),
    });
    this.#watching.push(this.#duplicates, this.#checks, switchWatch);
    const [stop] = this.#earlyFailures ?? [];
    this.#earlyFailures = undefined;
    stop?.();
  }

  /**
   * Resolves when the member is back at the state that it had stored, or has stopped on the way. Rejects with
   * `INCOMPATIBLE` if this release cannot continue that state.
   */
  get started(): Promise<void> {
    return this.#started.promise;
  }

  /** The oldest version of the machine that may apply a command which is sent now. */
  get oldestVersion(): number {
    const machine = this.replica.versions;
    // A young group in memory may still bring its commands into an instance with an older version.
    const hasLeftFirst =
      machine?.hasBegun && machine.switchedTo && !(this.#init.isVolatile && this.hasCompleteLog);
    return (hasLeftFirst ? machine.rules : this.definition.versions[0])?.version ?? 0;
  }

  /** The version that would apply a command now. A group begins with the latest one that all its voters are known to have. */
  get presentVersion(): number {
    return this.#versionAmong(this.overview.value.members);
  }

  #versionAmong(members: GroupStatus["members"]): number {
    const machine = this.replica.versions;
    if (machine === undefined) return this.oldestVersion;
    if (machine.hasBegun) return machine.rules.version;
    if (members.some(({ voting, bonded }) => voting && !bonded)) return this.oldestVersion;
    const common = Math.min(...this.bonds.machineVersions);
    return (
      this.definition.versions.findLast(({ version }) => version <= common)?.version ??
      this.oldestVersion
    );
  }

  /**
   * True if this leader should begin the group without waiting for a command. An observer has no bond with some of
   * the members, so it would never learn that they all have a later version.
   */
  get shouldBegin(): boolean {
    if (!this.#hasChoiceOfVersions) return false;
    const { role, members } = this.overview.value;
    return (
      role === "leader" &&
      members.length > bondLimits.sourcesMax &&
      this.presentVersion > this.oldestVersion
    );
  }

  /** False while the member is offline, and the group may have begun with a later version or switched to one. */
  get knowsVersion(): boolean {
    const { versions } = this.definition;
    if (versions.length <= 1 || this.overview.value.online) return true;
    return !this.#hasChoiceOfVersions && this.presentVersion === versions.at(-1)?.version;
  }

  get #hasChoiceOfVersions(): boolean {
    return this.definition.versions.length > 1 && !this.replica.versions?.hasBegun;
  }

  /** True if the next release may find commands in this member's log, unless the member saves its state first. */
  get keepsResults(): boolean {
    return this.#replay !== undefined;
  }

  /** Resolves when this member's state may be shown: at once, unless it replaces another member. */
  get settled(): Promise<void> {
    return this.#settled.promise;
  }

  /**
   * True if this member brought commands from another instance that have not taken effect here yet.
   */
  get bringsCommands(): boolean {
    return this.#carryover?.isPending === true;
  }

  get status(): Watch<GroupStatus> {
    return this.#statusSource.watch;
  }

  get overview(): Watch<GroupStatus> {
    return this.#statusSource.overview;
  }

  /** Calls a listener when the status may have other positions than the overview. */
  onMoved(listener: () => void): Disposable {
    return this.#statusSource.onMoved(listener);
  }

  /** The limits in use: this member's options, overridden by the group's settings. */
  get limits(): RaftLimits {
    return this.#driver.status.limits;
  }

  /** Time since the leader was last heard, ms; 0 at the leader. */
  get staleMs(): number {
    const { status, leaderContactMs } = this.#driver;
    return status.role === "leader" ? 0 : this.#init.context.clock.monotonic() - leaderContactMs;
  }

  /** How old the state may be, in milliseconds. Unlike `staleMs`, it grows while this member lags. */
  get stateAgeMs(): number {
    return this.#statusSource.stateAgeMs(this.position);
  }

  /** False until a member that started without stored state has first caught up. Weak queries wait for that. */
  get isReadable(): boolean {
    return this.#isReadable;
  }

  /** Notes that this member has applied all that was committed when it started. */
  caughtUp(): void {
    this.#isReadable = true;
  }

  /** The number of writes that its disk has finished, if it has a disk. */
  get diskWrites(): number | undefined {
    return this.#storageWatch.writes;
  }

  /** The error that stopped the member. */
  get failure(): MosaikError | undefined {
    return this.#failure;
  }

  /** The error of commands and strong queries while the member is halted before an entry. */
  get blockedBy(): MosaikError | undefined {
    return this.#blockedBy;
  }

  get position(): number {
    return this.#queue.position;
  }

  /** The term of the last entry in this member's log. */
  get lastTerm(): number {
    return this.#driver.status.lastTerm;
  }

  /** The last position that this member knows to be committed. */
  get committed(): number {
    return this.#driver.status.commit;
  }

  /** True if the state has every acknowledged command, and no other member needs to confirm that. */
  get mayReadAtOnce(): boolean {
    if (this.#hasStopped || this.#isRetired || this.#carryover) return false;
    const index = this.#driver.soleReadIndex;
    return index !== undefined && index <= this.#queue.position;
  }

  /** Asks the leader to transfer leadership to a voter. */
  transfer(to: MemberId): void {
    this.#leaderClient.transfer(to);
  }

  /** Replaces the placement, if this member leads. */
  place(placement: Placement): void {
    this.#driver.post({ kind: "place", placement });
  }

  /** True if the latest configuration is known to be committed. */
  get areMembersCommitted(): boolean {
    const { configurationIndex, commit } = this.#driver.status;
    return configurationIndex <= commit;
  }

  /** True if an in-memory group has had no leader for long, and may start again (R22). */
  get #isOrphaned(): boolean {
    const status = this.#statusSource.overview.value;
    const { instance, leader } = status;
    const mayBegin = this.#init.kind !== "observer"; // an observer waits for a member to do it
    if (leader !== undefined || !isMemoryInstance(instance) || !mayBegin) return false;
    const timeoutMs = orphanElections * this.limits.electionMaxMs;
    if (this.staleMs <= timeoutMs) return false;
    return this.#departed.mayStartAgain({
      id: this.id,
      status,
      isBonded: (member) => this.bonds.has(member),
      isLeaving: (member) => this.#driver.isLeaving(member),
      restartCandidates: this.#driver.restartCandidates,
      founders: this.limits.founders,
    });
  }

  /** True if the log contains all commands since the bootstrap. */
  get hasCompleteLog(): boolean {
    return this.#driver.entries(1, 1)[0]?.index === 1;
  }

  /**
   * Stops accepting commands, and returns what this member's replacement needs. If the log is not
   * kept, pending commands fail with `error` or have an unknown outcome.
   */
  retire(keepsCommands: boolean, error?: MosaikError): Predecessor {
    const { commands, reads } = this;
    this.#isRetired = true;
    commands.connect(undefined);
    reads.connect(undefined);
    if (!keepsCommands) commands.abandon(error);
    const unfinished = this.#carryover ? (this.#init.predecessor?.logs ?? []) : [];
    const own = keepsCommands ? [this.#driver.entries(1, Number.MAX_SAFE_INTEGER)] : [];
    const { term, instance } = this.#driver.status;
    const before = this.#init.predecessor;
    const isShown = this.#carryover !== undefined && before?.instance === instance;
    const position = Math.max(this.position, isShown ? before.position : 0);
    const logs = [...unfinished, ...own];
    const hadDuplicate = this.#duplicates.isMet;
    return { commands, reads, logs, term, instance, position, hadDuplicate };
  }

  /** Log entries from a position on, as far as they are in memory. */
  entries(from: number, countMax: number): readonly RaftEntry[] {
    return this.#driver.entries(from, countMax);
  }

  /** Stops the member. Pending commands and queries fail with `error`. */
  async close(error: MosaikError): Promise<void> {
    const saves = !this.#hasStopped && this.#checks.isTrusted;
    this.#stop(error, "going-away");
    this.#statusSource.closed();
    await this.#driver.idle;
    if (this.checkpoints) await this.checkpoints.close(saves);
    else if (saves && this.#needsLastSnapshot) await this.#queue.saveLast();
    if (this.#blockedBy && !this.#isRetired) this.#init.crashNote?.allowRetry();
    await this.#init.crashNote?.close();
    await this.#init.storage.close();
  }

  get #needsLastSnapshot(): boolean {
    return this.keepsResults && !this.#isRetired && !this.#blockedBy && this.#driver.hasStoredTerm;
  }

  // Events of the bonds.

  up(member: MemberId, memberKind: MemberKind, level: number): void {
    this.#leaderClient.bonded(member);
    this.#driver.post({ kind: "bond", member, memberKind, level, up: true });
    this.#snapshots.bonded(member, memberKind);
    this.#checks.repeat();
    this.#updateObstacle();
  }

  down(member: MemberId): void {
    this.#snapshots.lost(member);
    this.#driver.post({ kind: "bond", member, memberKind: "data", up: false });
    this.#updateObstacle();
  }

  candidatesChanged(): void {
    this.#updateObstacle();
  }

  receiving(from: MemberId): void {
    this.#snapshots.receiving(from);
  }

  drained(): void {
    this.#snapshots.drained();
  }

  /** Consecutive Raft messages are handled as one step. */
  received(from: MemberId, frames: readonly Frame[]): void {
    let inputs: Input[] = [];
    for (const frame of frames) {
      if (frame.kind === "raft") {
        inputs.push({ kind: "received", from, message: frame.message });
        continue;
      }
      if (inputs.length > 0) this.#driver.post(...inputs);
      inputs = [];
      this.#receive(from, frame);
    }
    if (inputs.length > 0) this.#driver.post(...inputs);
  }

  #receive(from: MemberId, frame: Exclude<Frame, { kind: "raft" }>): void {
    // Another instance has its own members and positions, so its frames mean nothing here. But a
    // newcomer can take back its request to join before it has learnt the instance.
    const isOfOther = "instance" in frame && frame.instance !== this.#driver.status.instance;
    if (isOfOther && !(frame.kind === "leave" && frame.instance === noInstance)) return;
    if (this.#blockedBy && frame.kind === "snapshot-offer") return;
    switch (frame.kind) {
      case "snapshot-offer":
      case "snapshot-fetch":
      case "snapshot-chunk":
      case "snapshot-gone":
      case "snapshot-progress":
        return this.#snapshots.received(from, frame);
      case "state-hash":
        return this.#checks.received(from, frame);
      case "leave":
        return this.#driver.post({ kind: "leave", member: from, wish: frame.wish });
      case "left":
        return this.departure.confirmed();
      case "ended":
        return this.departure.groupEnded();
      case "submit":
      case "read":
        this.#driver.expedite(from);
        return this.#leaderClient.received(from, frame);
      default:
        return this.#leaderClient.received(from, frame);
    }
  }

  alarm(peer: PeerId, reason: string): void {
    this.#statusSource.raiseAlarm(peer, "peer", reason);
  }

  // Events of the Raft driver.

  send(to: MemberId, frame: Uint8Array, sent?: () => void, isUrgent?: boolean): void {
    this.bonds.sendEncoded(to, frame, sent, isUrgent);
  }

  sendSnapshot(to: MemberId, message: InstallSnapshot): void {
    this.#snapshots.offer(to, message);
  }

  restore(meta: SnapshotMeta, durable: Promise<void> | undefined): void {
    this.#snapshots.installed();
    this.#queue.restore(meta, durable);
  }

  /**
   * Applies entries after the write has started, because other members wait for our write but not
   * for our state.
   */
  apply(entries: readonly RaftEntry[], snapshot: SnapshotMeta | undefined, writes: boolean): void {
    this.#queue.push(entries, snapshot, writes ? "soon" : "now");
    this.#reviewBacklog();
  }

  /** Tells the core when the state machine falls too far behind the log, and when it has recovered. */
  #reviewBacklog(): void {
    const isFull = this.#queue.waitingBytes > this.#init.limits.applyBacklogBytes;
    if (isFull === this.#isBacklogFull) return;
    this.#isBacklogFull = isFull;
    this.#driver.post({ kind: "apply-backlog", isFull });
  }

  outcome(outcome: ProposalOutcome): void {
    this.#leaderClient.outcome(outcome);
  }

  read(read: ReadOutcome): void {
    this.#leaderClient.readOutcome(read);
  }

  event(event: RaftEvent): void {
    const { context, storage } = this.#init;
    switch (event.kind) {
      case "message-refused":
        return this.bonds.reportViolation(event.from, event.reason);
      case "instance-conflict":
        this.#statusSource.conflict(event.instance, event.from);
        return context.clock.soon(() => this.onConflict(event));
      case "outdated":
        return context.clock.soon(() => this.onOutdated());
      case "copy-accepted":
        return void storage.acceptCopy().catch((error) => this.storageFailed(error));
      case "left": {
        if (event.member === this.id) return this.departure.confirmed();
        const { instance } = this.#driver.status;
        return this.bonds.send(event.member, { kind: "left", instance });
      }
      case "throttled": {
        const { member } = event;
        if (member === undefined) return this.#log.info("writes are no longer slowed down");
        const message = "writes are slowed down, because a member cannot catch up at their rate";
        const remedy = "if this recurs, give that member a faster disk, processor or network";
        return this.#log.warn(message, { member, remedy });
      }
      case "useless-source":
        return this.bonds.replaceBond(event.member);
      case "configuration-changed":
        return context.clock.soon(() => this.#membersChanged());
      case "role-changed":
      case "leader-changed":
      case "halted":
        return this.#log.debug("raft", event);
      default:
        return event satisfies never;
    }
  }

  #membersChanged(): void {
    this.#domains.review(this.#statusSource.peers);
    const { level, settings } = this.#driver.status.configuration;
    this.bonds.setMembers(this.#statusSource.peers, level);
    this.operator.compareSettings(settings);
  }

  performed(): void {
    const status = this.#driver.status;
    this.#statusSource.show(status, this.#queue.position, this.bonds);
    this.#showMix(status.mixedWith);
    this.departure.review();
    if (this.departure.hasGroupEnded && status.leader === undefined)
      this.#init.context.clock.soon(() => this.onGroupEnded());
    if (this.#isOrphaned && this.#driver.hasLongestLog) this.operator.continueAlone();
    if (!this.#leaderClient.update(status, (member) => this.bonds.has(member))) return;
    this.#carryover?.look();
    this.commands.routeChanged();
    this.reads.routeChanged();
  }

  #showMix(other: MemberId | undefined): void {
    if (other === this.#mixedWith) return;
    this.#mixedWith = other;
    this.onMixed(other);
  }

  broken(reason: unknown, cause?: unknown): void {
    if (this.#earlyFailures) return void this.#earlyFailures.push(() => this.broken(reason, cause));
    if (isMosaikError(cause, "STORAGE_FAILED")) return this.storageFailed(cause);
    if (cause instanceof UnknownVersion)
      return this.#refuse(
        new MosaikError("INCOMPATIBLE", cause.message, { detail: "machine", cause }),
      );
    const text = typeof reason === "string" ? reason : "an invariant was broken";
    this.#log.error("the member stops", { reason: text, error: cause ?? reason });
    const data = { reason: text };
    this.#fail(new MosaikError("HALTED", text, { cause: cause ?? reason, data }), text);
  }

  /** Stops a member whose release cannot continue the state. If it is still starting, `join` rejects. */
  #refuse(error: MosaikError): void {
    this.#queue.close();
    this.#started.reject(error);
    if (this.#earlyFailures) return void this.#earlyFailures.push(() => this.#refuse(error));
    this.#log.error("the member stops", { error });
    this.#fail(error, error.message);
  }

  storageFailed(cause: unknown): void {
    if (this.#hasStopped) return;
    countStorageError(this.#init.context.meter, cause);
    this.#log.error("the storage failed; the member stops", { error: cause });
    const text =
      cause instanceof Error ? `the storage failed: ${cause.message}` : "the storage failed";
    const detail = isMosaikError(cause, "STORAGE_FAILED") ? cause.detail : undefined;
    this.#suspend(new MosaikError("STORAGE_FAILED", text, { detail, cause }), Promise.resolve());
  }

  /** Stops the member temporarily. Its sessions continue with the member that replaces it. */
  #suspend(error: MosaikError, mayContinue: Promise<void>): void {
    this.#failure = error;
    this.retire(false, error);
    this.#fail(error, error.message);
    this.#init.context.clock.soon(() => this.onStopped(error.cause, mayContinue));
  }

  // Events of the apply queue.

  applied(applied: Applied<Result>): void {
    this.#hasReplayed ||= !this.overview.value.online;
    this.#carryover?.applied(applied);
    this.commands.applied(applied);
  }

  reached(hasAppliedCommands: boolean): void {
    this.#checks.advanced(hasAppliedCommands);
    const machine = this.replica.versions;
    // A replay that may still be refused must leave no trace of its release.
    const hasNewOutline =
      machine?.hasBegun &&
      !this.#replay?.isPending &&
      this.#outlines.useUpTo(machine.rules.version);
    if (hasAppliedCommands || hasNewOutline) this.#driver.resultsChanged();
    if (this.#startPosition === undefined || this.position < this.#startPosition) return;
    this.#startPosition = undefined;
    this.#started.resolve();
  }

  advanced(): void {
    if (this.#hasReplayed && !this.#replay?.isPending) {
      this.#hasReplayed = false;
      this.replica.versions?.replayed();
    }
    this.#reviewBacklog();
    this.reads.advanced();
    this.#carryover?.look();
    if (this.#queue.isBehind) return;
    this.#statusSource.show(this.#driver.status, this.#queue.position, this.bonds);
  }

  restored(): void {
    this.#replay?.restored(this.position);
    this.commands.restored();
    if (this.#blockedBy === undefined) return;
    this.#blockedBy = undefined;
    this.#statusSource.setBlocked(undefined);
    this.bonds.setHalted(false);
    this.#driver.post({ kind: "apply-blocked", isBlocked: false });
  }

  /**
   * Halts before an entry that ends the process. Unlike after other halts the state is intact, so the
   * member keeps its files and bonds: an operator can save the state, or replace it here or elsewhere.
   */
  #block(reason: string): void {
    const remedy =
      "its data is intact; restart the node to try the entry once more, or run `mosaik status` to see how to discard it";
    this.#log.error(`the member halts, because ${reason}`, { remedy });
    this.#blockedBy = new MosaikError("HALTED", `${reason}; ${remedy}`, { data: { reason } });
    this.commands.abandon(this.#blockedBy);
    this.#started.resolve();
    this.#statusSource.setBlocked(reason);
    this.bonds.setHalted(true);
    this.#driver.post({ kind: "apply-blocked", isBlocked: true });
  }

  written(tookMs: number): void {
    this.#recordWrite(tookMs);
    this.#storageWatch.written(tookMs);
  }

  /** Updates the reason why this node may not bootstrap a group, until it has a group's log. */
  #updateObstacle(): void {
    this.#domains.review(this.#statusSource.peers);
    if (this.#hasStopped || this.#driver.status.lastIndex > 0) return;
    const exists = this.#init.placed?.exists.value === true;
    const { kind, lacksStorage } = this.#init;
    let obstacle = exists ? existsObstacle : this.bonds.obstacle;
    if (kind === "observer")
      obstacle = noGroupText({ hasBonds: this.bonds.peers.length > 0, obstacle, lacksStorage });
    if (obstacle === this.#obstacle) return;
    this.#obstacle = obstacle;
    this.#init.context.log.debug("before the group begins", { obstacle });
    const { wallMs } = this.#init.discovery.clock;
    this.#driver.post({ kind: "bootstrap-conditions", obstacle, exists, wallMs });
  }

  #carryOver({ logs, instance, position }: Predecessor, retryMs: number): Carryover {
    return new Carryover({
      clock: this.#init.context.clock,
      definition: this.definition as RawDefinition, // the log was written with the same definition
      logs,
      isCarried: (session) => this.#init.kind !== "observer" || this.commands.has(session),
      replica: this.replica,
      retryMs,
      isOpen: () => this.#leaderClient.isOpen,
      isCurrent: () => {
        if (this.#driver.status.instance === instance && this.position < position) return false;
        return this.#init.kind !== "observer" || this.#hasStart;
      },
      submit: (commands) => this.#leaderClient.submit(commands, () => {}), // it sees them applied
      over: (applied, loss) => this.#onCarryoverDone(applied, loss),
    });
  }

  /**
   * True once this observer has all entries that were committed when it joined. Readers never see
   * an older state.
   */
  get #hasStart(): boolean {
    const { startIndex } = this.#driver.status;
    return startIndex !== undefined && this.#queue.position >= startIndex;
  }

  #onCarryoverDone(applied: number, loss: string | undefined): void {
    this.#carryover = undefined;
    this.replica.begin();
    this.#settled.resolve();
    this.commands.resume();
    this.commands.routeChanged();
    this.reads.routeChanged();
    if (applied > 0) this.#log.info("commands of another instance took effect here", { applied });
    if (loss === undefined) return;
    this.#log.warn(loss);
    this.#statusSource.raiseAlarm(this.#init.context.peer, "data-loss", loss);
  }

  #fail(error: MosaikError, reason: string): void {
    if (this.#hasStopped) return;
    this.#stop(error, "internal");
    this.#statusSource.halted(error, reason);
  }

  #stop(error: MosaikError, reason: "going-away" | "internal"): void {
    this.#hasStopped = true;
    this.#started.resolve();
    this.#failure ??= this.#isRetired ? undefined : error; // a replaced member has not failed
    for (const watching of this.#watching) watching[Symbol.dispose]();
    this.#carryover?.close();
    this.#storageWatch.close();
    this.#closing.abort();
    this.#driver.close();
    this.#queue.close();
    this.checkpoints?.stop();
    this.#snapshots.close();
    if (!this.#isRetired) {
      this.commands.close(error);
      this.reads.close(error);
    }
    this.bonds.close(reason);
    this.#showMix(undefined);
  }
}

export interface GroupNodeInit<Command, Result, Query, Answer> extends RaftNodeInit {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly identity: GroupIdentity;
  readonly definition: RawDefinition<Command, Result, Query, Answer>;
  /** True for an observer that would be a member if a storage had been chosen. */
  readonly lacksStorage: boolean;
  readonly allow: GroupPolicy;
  readonly grant?: Grant | undefined;
  readonly acceptChangedResults?: string | undefined;
  /** Scores of the members that an observer can have bonds with. Default: any. */
  readonly preferred?: PreferredPeers;
  readonly predecessor: Predecessor | undefined;
  /** The open files of a persistent machine. */
  readonly stored: StoredMachine | undefined;
}
