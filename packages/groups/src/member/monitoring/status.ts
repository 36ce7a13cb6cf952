import {
  type Clock,
  type GroupId,
  isMosaikError,
  type Meter,
  type MeterRegistry,
  type MeterScope,
  type MosaikError,
  type PeerId,
  type Watch,
  WatchSource,
} from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { alarmsMax, conflictHeartbeats, conflictsMax, currentHeartbeats } from "../../config.ts";
import { type GroupAlarm, type GroupMember, type GroupStatus, hasStopped } from "../../groups.ts";
import type { PeerLinks } from "../../peers/peer-links.ts";
import {
  findMember,
  hasReplaced,
  isMemoryInstance,
  type MemberId,
  peerOf,
} from "../../raft/membership.ts";
import { closingVotersMin, staysAlone } from "../../raft/membership-changes.ts";
import { lostDataObstacle, type RaftStatus } from "../../raft/node.ts";
import type { SnapshotProgress } from "../../snapshots/snapshot-transfer.ts";
import { CatchUp } from "./catch-up.ts";
import type { GroupProblems } from "./group-problems.ts";
import { groupsMetrics } from "./metrics.ts";
import { Staleness } from "./staleness.ts";

/** The initial status. */
const blankStatus: GroupStatus = {
  state: "running",
  reason: undefined,
  role: "follower",
  isLeader: false,
  term: 0,
  leader: undefined,
  instance: "",
  conflicts: [],
  members: [],
  version: 0,
  machineVersion: undefined,
  settings: undefined,
  lastPosition: 0,
  committed: 0,
  applied: 0,
  lag: 0,
  bonds: [],
  observers: 0,
  source: undefined,
  online: false,
  catchUp: undefined,
  ready: false,
  settled: false,
  alarms: [],
};

/** Position and lag of a member, as the leader last saw it. */
type FollowerPosition = Pick<GroupMember, "position" | "lag">;

const unknownPosition: FollowerPosition = { position: undefined, lag: undefined };

/** The same status with new positions; `before` itself if they are the same. */
function moved(before: GroupStatus, raft: RaftStatus, applied: number): GroupStatus {
  const { lastIndex: lastPosition, commit: committed } = raft;
  const lag = lagOf(raft, applied);
  const isSame =
    before.lastPosition === lastPosition &&
    before.committed === committed &&
    before.applied === applied &&
    before.lag === lag;
  return isSame ? before : { ...before, lastPosition, committed, applied, lag };
}

function differOnlyInPositions(one: RaftStatus, other: RaftStatus): boolean {
  return (
    one.role === other.role &&
    one.term === other.term &&
    one.leader === other.leader &&
    one.instance === other.instance &&
    one.configuration === other.configuration &&
    one.settings === other.settings &&
    one.isChanging === other.isChanging &&
    one.obstacle === other.obstacle &&
    one.observers === other.observers &&
    one.source === other.source &&
    one.startIndex === other.startIndex
  );
}

/** True if all entries known to be committed are applied here and the leader is known. */
function hasAll(raft: RaftStatus, applied: number): boolean {
  return hasHeard(raft) && lagOf(raft, applied) === 0;
}

/** True if it leads, or a leader has sent it a commit index. */
function hasHeard({ role, sentCommit }: RaftStatus): boolean {
  return role === "leader" || sentCommit > 0;
}

/** Number of committed entries that are not applied here. */
function lagOf({ role, commit, sentCommit }: RaftStatus, applied: number): number {
  return Math.max(0, Math.max(commit, role === "leader" ? 0 : sentCommit) - applied);
}

function isSame<Value extends object>(one: Value, other: Value): boolean {
  const keys = Object.keys(one) as (keyof Value)[]; // both are of the same shape
  return keys.every((key) => one[key] === other[key]);
}

function same<Item>(now: readonly Item[], before: readonly Item[]): readonly Item[] {
  const isEqual = now.length === before.length && now.every((item, at) => item === before[at]);
  return isEqual ? before : now;
}

export interface GroupStatusSourceInit {
  readonly me: MemberId;
  readonly clock: Clock;
  /** The last position at which a member's log matches this leader's. */
  readonly positionOf: (member: MemberId) => number | undefined;
  readonly snapshotProgress: () => SnapshotProgress;
  readonly machineVersion: (status: Pick<GroupStatus, "online" | "members">) => number | undefined;
  /** The time of the last contact with the leader, in monotonic milliseconds. */
  readonly leaderContactMs: () => number;
  /** False while queries still read the state of the member that this member replaces. */
  readonly isShown: () => boolean;
}

/** A contact with a peer in another instance of the group. */
interface InstanceContact {
  readonly seenMs: number;
  /** The members of this instance at that time. */
  readonly members: readonly GroupMember[];
}

/** The source of the status that handles show. */
export class GroupStatusSource {
  readonly watch: WatchSource<GroupStatus> = new WatchSource(blankStatus);
  /** The same status, but new positions alone change it only once per heartbeat. */
  readonly overview: WatchSource<GroupStatus> = new WatchSource(blankStatus);
  readonly #init: GroupStatusSourceInit;
  /** Other instances of the group, with the last contact to each of their peers. */
  readonly #conflicts = new Map<string, Map<string, InstanceContact>>();
  readonly #catchUp = new CatchUp();
  #staleness = new Staleness();
  /** The first commit position of this leader's own term. It covers all that earlier leaders acknowledged. */
  #takeover: { readonly term: number; readonly position: number } | undefined;
  #alarms: readonly GroupAlarm[] = [];
  /** Time when everything known to be committed was last applied here. */
  #currentAtMs = Number.NEGATIVE_INFINITY;
  /** The position from which on it has all entries that were committed when it joined or started. */
  #startIndex: number | undefined;
  /** Since when each voter without a bond has had none, in monotonic milliseconds. */
  readonly #absentSinceMs = new Map<MemberId, number>();
  /** What the overview was made from; `undefined` if it must be made again. */
  #reviewed:
    | {
        readonly raft: RaftStatus;
        readonly revision: number;
        readonly isCurrent: boolean;
        readonly atMs: number;
      }
    | undefined;
  #blockReason: string | undefined;
  #hasBeenSettled = false;
  readonly #moveListeners = new Set<() => void>();

  constructor(init: GroupStatusSourceInit) {
    this.#init = init;
  }

  /** True until the first status is published. */
  get isBlank(): boolean {
    return this.overview.value === blankStatus;
  }

  /** Peers of all members in the configuration. */
  get peers(): PeerId[] {
    return this.watch.value.members.map(({ peer }) => peer);
  }

  /** How old the state at a position may be, in milliseconds. */
  stateAgeMs(applied: number): number {
    if (this.overview.value.isLeader) return 0;
    return this.#staleness.ageMs(applied, this.#init.clock.monotonic());
  }

  /** Records contact with another instance of the group. */
  conflict(instance: string, from: MemberId): void {
    // Members of an instance that a restore has replaced follow by themselves, or report the conflict if they cannot.
    if (hasReplaced(this.watch.value.instance, instance)) return;
    if (this.#conflicts.size >= conflictsMax && !this.#conflicts.has(instance)) return;
    const contacts = this.#conflicts.get(instance) ?? new Map<string, InstanceContact>();
    const { members } = this.watch.value;
    contacts.set(peerOf(from), { seenMs: this.#init.clock.monotonic(), members });
    this.#conflicts.set(instance, contacts);
    this.#reviewed = undefined;
  }

  /** Forgets an instance when each of its peers has fallen silent or has joined this one, as after a recovery. */
  #forgetConflicts({ configuration, limits }: RaftStatus, now: number): void {
    for (const [other, contacts] of this.#conflicts) {
      for (const [peer, { seenMs, members }] of contacts) {
        // A peer joins under a new member id. An id that was here before may be left over from its past.
        const hasJoined = configuration.members.some(
          ({ id }) => peerOf(id) === peer && !members.some((member) => member.id === id),
        );
        if (hasJoined || now - seenMs > conflictHeartbeats * limits.heartbeatMs)
          contacts.delete(peer);
      }
      if (contacts.size === 0) this.#conflicts.delete(other);
    }
  }

  /** Adds an alarm: a peer violated the protocol, or a task of this member failed. */
  raiseAlarm(peer: PeerId, kind: GroupAlarm["kind"], reason: string): void {
    const isIt = (alarm: GroupAlarm): boolean => alarm.peer === peer && alarm.reason === reason;
    const count = (this.#alarms.find(isIt)?.count ?? 0) + 1;
    const others = this.#alarms.filter((alarm) => !isIt(alarm));
    // Readiness rests on the member's own alarms, so those about peers make room first.
    const oldest = others.findIndex((alarm) => alarm.kind === "peer");
    if (others.length >= alarmsMax && oldest >= 0) others.splice(oldest, 1);
    this.#showAlarms([...others, { peer, kind, reason, count }].slice(-alarmsMax));
  }

  /** Clears the alarms of a kind, because their cause is gone. */
  clearAlarm(kind: GroupAlarm["kind"]): void {
    const others = this.#alarms.filter((alarm) => alarm.kind !== kind);
    if (others.length < this.#alarms.length) this.#showAlarms(others);
  }

  /** Sets or clears the reason why the member has halted before an entry. The next `show` publishes it. */
  setBlocked(reason: string | undefined): void {
    this.#blockReason = reason;
    this.#reviewed = undefined;
  }

  /** Calls a listener when `watch` may have other positions, although the overview stays as it is. */
  onMoved(listener: () => void): Disposable {
    this.#moveListeners.add(listener);
    return { [Symbol.dispose]: () => void this.#moveListeners.delete(listener) };
  }

  /** Publishes the present status. Most commands change only positions, which are worked out when somebody asks. */
  show(raft: RaftStatus, applied: number, bonds: PeerLinks): void {
    const { value } = this.overview;
    if (hasStopped(value)) return;
    const now = this.#init.clock.monotonic();
    const { heartbeatMs } = raft.limits;
    if (hasAll(raft, applied)) this.#currentAtMs = now;
    const isCurrent = now - this.#currentAtMs <= currentHeartbeats * heartbeatMs;
    const snapshot = this.#init.snapshotProgress();
    if (raft.instance !== value.instance) {
      this.#staleness = new Staleness();
      this.#takeover = undefined;
    }
    const isLeader = this.#hasTakenOver(raft, applied);
    // A member that downloads a snapshot hears from the leader, but not what is committed.
    const knowsLag = raft.sentCommit > 0 && snapshot?.phase !== "download";
    if (isLeader) this.#staleness.received(applied, now, applied);
    else if (knowsLag && raft.role !== "leader")
      this.#staleness.received(
        applied + lagOf(raft, applied),
        this.#init.leaderContactMs(),
        applied,
      );
    const reviewed = this.#reviewed;
    const isSteady =
      value.online &&
      value.isLeader === isLeader &&
      snapshot === undefined &&
      reviewed !== undefined &&
      now - reviewed.atMs < heartbeatMs &&
      reviewed.isCurrent === isCurrent &&
      reviewed.revision === bonds.revision &&
      value.machineVersion === this.#init.machineVersion(value) &&
      differOnlyInPositions(reviewed.raft, raft);
    if (isSteady) {
      this.watch.setLater((before) => moved(before, raft, applied));
      for (const listener of this.#moveListeners) listener();
      return;
    }
    this.#reviewed = { raft, revision: bonds.revision, isCurrent, atMs: now };
    this.#forgetConflicts(raft, now);
    const hasStarted = this.#takesPart(raft, applied);
    const lag = lagOf(raft, applied);
    this.#catchUp.update({ raft, applied, lag, snapshot, hasStarted, nowMs: now });
    this.#publish(this.#statusOf(raft, applied, isCurrent, bonds));
  }

  /** True if this member leads, and its queries see all that earlier leaders acknowledged. */
  #hasTakenOver({ role, term, commit, knowsCommits }: RaftStatus, applied: number): boolean {
    if (role !== "leader" || !knowsCommits || this.#blockReason !== undefined) return false;
    if (this.#takeover?.term !== term) this.#takeover = { term, position: commit };
    return applied >= this.#takeover.position && this.#init.isShown();
  }

  #publish(status: GroupStatus): void {
    this.watch.set(status);
    this.overview.set(this.watch.value); // a listener may have caused a later status
  }

  /** The present status; the former one itself if nothing changed. */
  #statusOf(raft: RaftStatus, applied: number, isCurrent: boolean, links: PeerLinks): GroupStatus {
    const before = this.watch.value;
    const bonds = same(links.peers, before.bonds);
    const members = this.#membersOf(raft, links, bonds);
    this.#noteAbsentVoters(members);
    const { role, term, leader, instance, lastIndex, commit, observers, source } = raft;
    const reason = this.#blockReason;
    const online =
      reason === undefined &&
      leader !== undefined &&
      this.#takesPart(raft, applied) &&
      !this.#catchUp.isBehind;
    const isWorking = online && !this.#alarms.some(({ kind }) => kind === "hung-disk");
    const settled = isWorking && isCurrent && this.#isSettled(raft, members);
    this.#hasBeenSettled ||= settled;
    const next: GroupStatus = {
      state: "running",
      reason: raft.obstacle,
      ...(raft.obstacle === lostDataObstacle && { hasLostData: true }),
      role,
      isLeader: this.#hasTakenOver(raft, applied),
      term,
      leader,
      instance,
      conflicts: same([...this.#conflicts.keys()], before.conflicts),
      members,
      version: raft.configuration.level ?? 0,
      machineVersion: this.#init.machineVersion({ online, members }),
      settings: raft.settings,
      lastPosition: lastIndex,
      committed: commit,
      applied,
      lag: lagOf(raft, applied),
      bonds,
      observers,
      source,
      online,
      catchUp: this.#catchUp.progress,
      ready: isWorking && this.#hasBeenSettled,
      settled,
      alarms: same(this.#alarms, before.alarms),
      ...(reason !== undefined && {
        state: "halted",
        haltedBy: "entry",
        reason,
        catchUp: undefined,
      }),
    };
    return isSame(next, before) ? before : next;
  }

  /**
   * True for an observer or a member of the configuration that has all entries that were committed
   * when it joined or started.
   */
  #takesPart(raft: RaftStatus, applied: number): boolean {
    const { configuration, startIndex, knowsCommits, commit, sentCommit, role } = raft;
    if (startIndex !== undefined) return applied >= startIndex; // an observer
    if (raft.instance !== this.watch.value.instance) this.#startIndex = undefined; // a position there
    if (knowsCommits && hasHeard(raft))
      this.#startIndex ??= role === "leader" ? commit : Math.max(commit, sentCommit);
    const hasStart = this.#startIndex !== undefined && applied >= this.#startIndex;
    return hasStart && findMember(configuration, this.#init.me) !== undefined;
  }

  #noteAbsentVoters(members: readonly GroupMember[]): void {
    const absent = members.filter(({ voting, bonded }) => voting && !bonded).map(({ id }) => id);
    const since = this.#absentSinceMs;
    for (const id of since.keys()) if (!absent.includes(id)) since.delete(id);
    for (const id of absent) if (!since.has(id)) since.set(id, this.#init.clock.monotonic());
  }

  /** True if a voter is absent, and has not been for `demoteAfterMs` yet. */
  #isVoterExpected({ limits }: RaftStatus): boolean {
    const nowMs = this.#init.clock.monotonic();
    return [...this.#absentSinceMs.values()].some((ms) => nowMs - ms < limits.demoteAfterMs);
  }

  /** True if all voters answer or have been away for long, and no spare waits for a free vote. */
  #isSettled(raft: RaftStatus, members: readonly GroupMember[]): boolean {
    if (raft.source !== undefined) return true; // an observer has bonds with a few members only
    const voters = members.filter(({ voting }) => voting);
    const isSpare = ({ kind, voting, bonded, durable }: GroupMember): boolean =>
      kind === "data" && !voting && bonded && (durable || isMemoryInstance(raft.instance));
    const { minVoters, maxVoters } = raft.limits;
    const spares = members.filter(isSpare).length;
    const isWaiting =
      voters.length < maxVoters && spares > 0 && !staysAlone(voters.length, spares, minVoters);
    if (isWaiting || raft.isChanging) return false;
    // The third durable voter keeps its vote while it is away, and must not keep the two others from being ready.
    const keepsVote =
      voters.length === closingVotersMin && spares === 0 && !isMemoryInstance(raft.instance);
    return keepsVote ? !this.#isVoterExpected(raft) : this.#absentSinceMs.size === 0;
  }

  #membersOf(
    { configuration, lastIndex }: RaftStatus,
    links: PeerLinks,
    bonds: readonly PeerId[],
  ): readonly GroupMember[] {
    const before = this.watch.value.members;
    const bonded = new Set(bonds.filter((peer) => !links.isHalted(peer)));
    const members = configuration.members.map(({ id, kind, voting, isVolatile }, at) => {
      const peer = peerOf(id) as PeerId; // a member id starts with its peer id
      const isMe = id === this.#init.me;
      const member: GroupMember = {
        id,
        peer,
        kind,
        voting,
        durable: isVolatile !== true,
        bonded: isMe || bonded.has(peer),
        bonds: isMe ? bonds : links.bondsOf(peer),
        version: isMe ? links.version : links.versionOf(peer),
        ...positionAt(this.#init.positionOf(id), lastIndex),
      };
      const old = before[at];
      return old !== undefined && isSame(old, member) ? old : member;
    });
    return same(members, before);
  }

  /** Publishes that the member was closed. */
  closed(): void {
    this.#stopped({ state: "closed", reason: undefined });
    this.watch.close();
    this.overview.close();
  }

  /** Publishes that the member has stopped because of an error. */
  halted(error: MosaikError, reason: string): void {
    const storage = error.detail === "full" ? "full-disk" : "storage";
    const haltedBy = error.code === "STORAGE_FAILED" ? storage : "check";
    this.#stopped({ state: "halted", reason, haltedBy });
  }

  #stopped(end: Pick<GroupStatus, "state" | "reason" | "haltedBy">): void {
    const { value } = this.watch;
    if (hasStopped(value)) return;
    const gone = {
      isLeader: false,
      leader: undefined,
      bonds: [],
      online: false,
      catchUp: undefined,
      ready: false,
      settled: false,
    };
    this.#publish({ ...value, ...gone, role: "follower", ...end });
  }

  #showAlarms(alarms: readonly GroupAlarm[]): void {
    this.#alarms = alarms;
    this.#reviewed = undefined;
    const { value } = this.watch;
    if (value.state === "running") this.#publish({ ...value, alarms });
  }
}

function positionAt(position: number | undefined, lastIndex: number): FollowerPosition {
  if (position === undefined) return unknownPosition;
  return { position, lag: Math.max(0, lastIndex - position) };
}

/** Emits events and metrics for changes of a group's status, and shows its problems, until it closes. */
export function reportChanges(
  { diagnostics, meter }: Pick<ServiceContext, "diagnostics"> & { readonly meter: Meter },
  group: GroupId,
  { id, overview: status }: { readonly id: MemberId; readonly overview: Watch<GroupStatus> },
  problems: GroupProblems,
): void {
  let before = status.value;
  const count = groupCounts(meter, group);
  problems.update(status);
  status.subscribe((now) => {
    for (const [name, facts] of changes(before, now)) diagnostics.emit(name, { group, ...facts });
    count(before, now, now.leader === id);
    if (!haveSameProblems(before, now)) problems.update(status);
    before = now;
  });
}

/** True if the facts that problems rest on are the same. Most changes are of positions only. */
function haveSameProblems(one: GroupStatus, other: GroupStatus): boolean {
  const isSame = one.state === other.state && one.online === other.online;
  if (one.catchUp?.phase !== other.catchUp?.phase) return false;
  if (one.bonds !== other.bonds || one.reason !== other.reason) return false;
  return isSame && one.conflicts === other.conflicts && one.alarms === other.alarms;
}

function groupCounts(meter: Meter, group: GroupId) {
  const metrics = groupsMetrics;
  const stood = meter.counter(metrics.elections, group);
  const changed = meter.counter(metrics.leaderChanges, group);
  const alarmed = meter.counter(metrics.alarms, group);
  const gauges = {
    members: meter.gauge(metrics.members, group),
    voters: meter.gauge(metrics.voters, group),
    bonds: meter.gauge(metrics.bonds, group),
    offline: meter.gauge(metrics.offline, group),
    failureMargin: meter.gauge(metrics.failureMargin, group),
    halted: meter.gauge(metrics.halted, group),
    conflicts: meter.gauge(metrics.conflicts, group),
    term: meter.gauge(metrics.term, group),
    leads: meter.gauge(metrics.leads, group),
    committed: meter.gauge(metrics.committed, group),
    lag: meter.gauge(metrics.lag, group),
  };
  return (before: GroupStatus, now: GroupStatus, isLeader: boolean): void => {
    if (before.role !== "candidate" && now.role === "candidate") stood.add();
    if (before.leader !== now.leader) changed.add();
    if (newAlarm(before, now) !== undefined) alarmed.add();
    gauges.term.set(now.term);
    gauges.leads.set(isLeader ? 1 : 0);
    gauges.committed.set(now.committed);
    gauges.lag.set(now.lag);
    gauges.offline.set(now.online || now.state === "closed" ? 0 : 1);
    gauges.halted.set(now.state === "halted" ? 1 : 0);
    gauges.conflicts.set(now.state === "closed" ? 0 : now.conflicts.length);
    if (before.members === now.members && before.bonds === now.bonds) return;
    const all = now.members.filter(({ voting }) => voting);
    const present = all.filter(({ bonded }) => bonded);
    gauges.members.set(now.members.length);
    gauges.voters.set(all.length);
    gauges.failureMargin.set(present.length - Math.floor(all.length / 2) - 1);
    gauges.bonds.set(now.bonds.length);
  };
}

/** Creates the owner of a group's series. It also owns the histograms, which one member hands on to the next. */
export function groupMeter(meter: MeterRegistry, group: GroupId): MeterScope {
  const scope = meter.scope();
  scope.counter(groupsMetrics.refused, group);
  scope.histogram(groupsMetrics.commandTime, group);
  scope.histogram(groupsMetrics.logWriteTime, group);
  return scope;
}

/** Removes the series of a deleted group at once. */
export function removeMetrics(meter: MeterRegistry, group: GroupId): void {
  for (const metric of Object.values(groupsMetrics)) {
    if (metric.label === "group") meter.remove(metric, group);
  }
}

/** A recorder for the duration of commands, ms. */
export function commandTime(meter: Meter, group: GroupId): (ms: number) => void {
  const seconds = meter.histogram(groupsMetrics.commandTime, group);
  return (ms) => seconds.observe(ms / 1_000);
}

/** A recorder for the duration of writes to the log, ms. */
export function logWriteTime(meter: Meter, group: GroupId): (ms: number) => void {
  const seconds = meter.histogram(groupsMetrics.logWriteTime, group);
  return (ms) => seconds.observe(ms / 1_000);
}

/** Counts a failure of the storage. */
export function countStorageError(meter: Meter, error: unknown): void {
  const detail = isMosaikError(error, "STORAGE_FAILED") ? error.detail : undefined;
  const failure = isMosaikError(error, "STORAGE_LOCKED") ? "locked" : (detail ?? "io");
  meter.counter(groupsMetrics.storageErrors, failure).add();
}

type StatusChange = readonly [name: string, facts: Readonly<Record<string, string | number>>];

function changes(before: GroupStatus, now: GroupStatus): StatusChange[] {
  const found: StatusChange[] = [];
  const { term } = now;
  if (before.leader !== now.leader) {
    const leader = now.leader === undefined ? {} : { leader: now.leader };
    found.push([
      now.leader === undefined ? "group.leader-lost" : "group.leader-changed",
      { term, ...leader },
    ]);
  }
  if (before.role !== now.role) found.push(["group.role-changed", { term, role: now.role }]);
  if (before.state !== now.state) {
    found.push([`group.${now.state}`, now.reason === undefined ? {} : { reason: now.reason }]);
  }
  if (haveOtherMembers(before, now)) {
    const voters = now.members.filter(({ voting }) => voting).length;
    found.push(["group.members-changed", { members: now.members.length, voters }]);
  }
  const alarm = newAlarm(before, now);
  if (alarm !== undefined) {
    found.push(["group.alarm", { peer: alarm.peer, reason: alarm.reason }]);
  }
  return found;
}

/** The alarm that was raised between two statuses, if any. */
function newAlarm(before: GroupStatus, now: GroupStatus): GroupAlarm | undefined {
  const latest = now.alarms.at(-1);
  return latest === undefined || before.alarms.includes(latest) ? undefined : latest;
}

/** True if members or their votes changed. */
function haveOtherMembers(
  { members: before }: GroupStatus,
  { members: now }: GroupStatus,
): boolean {
  if (before === now) return false;
  const isSame = ({ id, voting }: GroupStatus["members"][number], at: number): boolean =>
    now[at]?.id === id && now[at].voting === voting;
  return before.length !== now.length || !before.every(isSame);
}
