import { invariant } from "@mosaik/primitives/internal";
import type { LogRead } from "./effects.ts";
import {
  observerMessageBytes,
  observerSendMs,
  observerWindowBytes,
  probeBytesMax,
} from "./limits.ts";
import { entryBytes, type RaftEntry, rangeBytes } from "./log.ts";
import { LogLag } from "./log-lag.ts";
import { isMajority, type MemberId, reachedBy } from "./membership.ts";
import type { CheckpointRange, Committed, Follow } from "./messages.ts";
import { Progress } from "./progress.ts";
import type { Core, Feeding, Leader } from "./state.ts";

/*
 * The messages from a leader to its members (R6): entries as soon as there are any and the window
 * has room, without waiting for its own disk; the commit index with them, or alone if nothing else
 * is in flight.
 */

/** Sends every member the messages that are allowed now. */
export function replicate(core: Core, leader: Leader): void {
  for (const [id, progress] of leader.progress) replicateTo(core, leader, id, progress);
}

/**
 * Asks a member to confirm the end of its log, even if the window is full. If an append was lost,
 * the member refuses and is probed again (R6).
 */
export function askForEnd(core: Core, to: MemberId, progress: Progress): void {
  const prevTerm = core.log.termAt(progress.next - 1);
  if (prevTerm === undefined) progress.probeFrom(progress.match + 1);
  else sendAppend(core, to, progress, prevTerm, [], true);
}

function replicateTo(core: Core, leader: Leader, to: MemberId, progress: Progress): void {
  const { limits, log } = core;
  while (progress.hasRoom(limits.inflightMessagesMax, limits.inflightBytesMax)) {
    const prevIndex = progress.next - 1;
    const prevTerm = log.termAt(prevIndex);
    // The entries that the member needs have been compacted away.
    if (prevTerm === undefined) return sendSnapshot(core, to, progress);
    const isNew = progress.next <= log.lastIndex;
    // The commit index normally travels with entries. Send it alone if nothing is in flight, or the
    // member would not apply the last command until the next heartbeat.
    const tells = progress.sentCommit < core.commit && progress.inflight === 0;
    if (!isNew && !tells && progress.state !== "probe") return;
    if (isNew && offerCheckpoint(core, leader, to, progress)) return;
    const most = Math.min(limits.maxAppendEntries, log.lastIndex - prevIndex);
    const entries = nextEntries(core, to, progress, most, limits.appendBytesMax);
    if (entries === undefined) return;
    const isProbe = progress.state === "probe";
    const sent = isProbe && rangeBytes(entries) > probeBytesMax ? [] : entries;
    sendAppend(core, to, progress, prevTerm, sent, isNew || isProbe);
  }
}

/**
 * The next entries for a member. If they are evicted and not loaded yet, it requests them from the
 * disk and returns `undefined`. Each member has one read at a time, of two messages.
 */
function nextEntries(
  core: Core,
  member: MemberId,
  progress: Progress,
  entriesMax: number,
  bytesMax: number,
): readonly RaftEntry[] | undefined {
  const { log } = core;
  const { next, loaded } = progress;
  if (next > log.evictedIndex) return log.slice(next, entriesMax, bytesMax);
  progress.isCatchingUp = true;
  if (loaded[0]?.index === next) {
    let bytes = 0;
    const beyond = loaded.findIndex((entry, at) => {
      bytes += entryBytes(entry);
      return at > 0 && (at >= entriesMax || bytes > bytesMax);
    });
    const count = beyond < 0 ? loaded.length : beyond;
    progress.loaded = loaded.slice(count);
    return loaded.slice(0, count);
  }
  if (!progress.isLoading) {
    progress.isLoading = true;
    core.logReads.push({ member, from: next, to: log.evictedIndex, bytesMax: 2 * bytesMax });
  }
  return undefined;
}

/** Handles entries that were read from disk. They are sent with the next effects. */
export function onLogRead(core: Core, read: LogRead, entries: readonly RaftEntry[]): void {
  const { role, log, feed } = core;
  const isCompacted = read.from <= log.baseIndex;
  // Entries with the same position and term are equal, so this proves that they belong to our log.
  const isOurs = (entry: RaftEntry, at: number): boolean =>
    entry.index === read.from + at && entry.term === log.termAt(entry.index);
  invariant(isCompacted || (entries.length > 0 && entries.every(isOurs)), "the disk has the log");
  const ofMember = role.state === "leader" ? role.progress.get(read.member) : undefined;
  for (const progress of [ofMember, feed.wake(read.member)]) {
    if (!progress?.isLoading) continue;
    progress.isLoading = false;
    // During the read, the log may have been compacted or the member rewound. Then read again.
    progress.loaded = !isCompacted && progress.next === read.from ? entries : [];
  }
}

function sendAppend(
  core: Core,
  to: MemberId,
  progress: Progress,
  prevTerm: number,
  entries: readonly RaftEntry[],
  answered: boolean,
): void {
  const prevIndex = progress.next - 1;
  core.send(to, {
    kind: "append",
    instance: core.instance,
    term: core.term,
    prevIndex,
    prevTerm,
    entries,
    commit: core.commit,
    answered,
  });
  progress.sentCommit = core.commit;
  if (entries.length === 0 && progress.state !== "probe") return;
  progress.sent(prevIndex + entries.length, rangeBytes(entries));
}

export function sendHeartbeat(core: Core, leader: Leader, to: MemberId, progress: Progress): void {
  core.send(to, {
    kind: "heartbeat",
    instance: core.instance,
    term: core.term,
    // A heartbeat does not check that the logs match. Beyond `match` the member may have an old
    // leader's entries, and a higher commit index would make it apply them (R15).
    commit: Math.min(progress.match, core.commit),
    round: leader.round,
    ...(progress.match < core.commit && { lag: core.commit - progress.match }),
  });
}

/**
 * Offers a snapshot. It offers the previous snapshot again if our log still continues from it,
 * because a slow member would never finish if every newer snapshot restarted its download.
 */
function sendSnapshot(core: Core, to: MemberId, progress: Progress): void {
  const offered = progress.snapshot;
  const isFollowed = offered !== undefined && offered.index >= core.log.baseIndex;
  const meta = isFollowed ? offered : core.snapshot;
  invariant(meta !== undefined, "what is no longer in the log is in a snapshot");
  progress.awaitSnapshot(core.now + core.limits.snapshotTimeoutMs, meta);
  core.send(to, { kind: "snapshot", instance: core.instance, term: core.term, meta });
}

/** Lets a member that is far behind fetch the log from other members, if any can serve it (R13). */
function offerCheckpoint(core: Core, leader: Leader, to: MemberId, progress: Progress): boolean {
  const { limits, commit } = core;
  const behind = commit - progress.match;
  if (limits.peerFetchEntries === 0 || behind < limits.peerFetchEntries) return false;
  if (progress.state !== "replicate" || progress.inflight > 0) return false;
  // Offer each checkpoint once. If the member could not fetch it, we send the entries ourselves.
  if (progress.checkpointIndex > progress.match) return false;
  if (progress.match < core.log.evictedIndex) return false; // digests are made of entries in memory
  progress.nextCheckpoint ??= { end: checkpointEnd(core, progress.match), ranges: [] };
  const { end, ranges } = progress.nextCheckpoint;
  const providers = [...leader.progress]
    .filter(([id, other]) => {
      const recent = core.now - other.lastContactMs < limits.minElectionMs;
      // Members serve only entries that they know to be committed (R13).
      const has = other.match >= end && other.sentCommit >= end;
      return id !== to && recent && has;
    })
    .map(([id]) => id);
  if (providers.length === 0) return false;
  if (!hashRanges(core, progress.match, end, ranges)) return true; // continues with the next step
  progress.nextCheckpoint = undefined;
  progress.checkpointIndex = end;
  progress.awaitSnapshot(core.now + 4 * limits.minElectionMs);
  core.send(to, {
    kind: "checkpoint",
    instance: core.instance,
    term: core.term,
    fromIndex: progress.match,
    ranges,
    providers,
  });
  return true;
}

/** The position of the next checkpoint: after as many bytes as two appends have. */
function checkpointEnd({ limits, log, commit }: Core, after: number): number {
  const most = Math.min(limits.checkpointEntriesMax, commit - after);
  return log.endOf(after + 1, most, 2 * limits.appendBytesMax);
}

/** Continues hashing the ranges up to a checkpoint; true if all are hashed. */
function hashRanges(core: Core, after: number, end: number, ranges: CheckpointRange[]): boolean {
  const { log, rangeDigests } = core;
  for (let from = (ranges.at(-1)?.index ?? after) + 1; from <= end; ) {
    if (rangeDigests.isSpent) return false;
    const index = Math.min(end, rangeEnd(core, from));
    const range = rangeDigests.of(log, from, index);
    if (range === undefined) return false;
    ranges.push({ index, ...range });
    from = index + 1;
  }
  return true;
}

/**
 * The end of the range that contains a position. Ranges start at the same positions for all
 * members, so that one digest serves several.
 */
function rangeEnd({ limits, log }: Core, position: number): number {
  const { fetchEntriesMax, fetchBytesMax } = limits;
  const blockStart = position - ((position - 1) % fetchEntriesMax);
  const blockEnd = blockStart + fetchEntriesMax - 1;
  for (let from = Math.max(blockStart, log.evictedIndex + 1); ; ) {
    const end = log.endOf(from, blockEnd - from + 1, fetchBytesMax);
    if (end >= position) return end;
    from = end + 1;
  }
}

/**
 * The last position that a leader may commit (R2, R5): a majority of the voters has the entry,
 * durably. During a change of the voters, it takes a majority of the old and of the new voters. If
 * one of the two sets is silent, the other commits the change or its rollback, and with it all
 * earlier entries, so that nothing remains pending in between.
 */
export function committedIndex(core: Core, leader: Leader): number {
  const [latest = [], old] = core.commitQuorums;
  const held = heldBy(core, leader, latest);
  // During a change, both sets of voters must have an entry. Then either set can continue alone if
  // the other is lost, without losing anything that was acknowledged (R2).
  if (old && hears(core, leader, old)) return Math.min(held, heldBy(core, leader, old));
  // The old voters are silent. The new voters may decide alone, but only by committing the change
  // itself. Otherwise the old voters could still return and roll it back (R2).
  if (old) return held < core.membership.latestIndex ? core.commit : held;
  // A change and its rollback are committed together. A member that took the change alone for
  // committed would count only the new voters, which we have given up on (R2).
  const undone = core.membership.undone(core.commit);
  const isGap = undone !== undefined && held >= undone && held < core.membership.latestIndex;
  return isGap ? undone - 1 : held;
}

function heldBy(core: Core, leader: Leader, voters: readonly MemberId[]): number {
  const own = core.durability.durableIndex;
  const matchOf = (id: MemberId): number =>
    id === core.id ? own : (leader.progress.get(id)?.match ?? 0);
  return reachedBy(voters, matchOf);
}

/**
 * True if a majority of these voters is reachable and has answered within two election timeouts. A
 * leader that was just elected gives them that long to answer.
 */
export function hears(core: Core, leader: Leader, voters: readonly MemberId[]): boolean {
  return isMajority(voters, (id) => {
    if (core.unreachable.has(id)) return false;
    const contactMs = id === core.id ? core.now : (leader.progress.get(id)?.lastContactMs ?? 0);
    return core.now - contactMs < 2 * core.limits.maxElectionMs;
  });
}

type SentStatus = Pick<Committed, "leader" | "term" | "commit">;

/**
 * The messages of a member with data to its bonded observers. Those that follow it receive every
 * committed entry. All of them receive its status, at intervals and at each change of leader.
 *
 * 1. Only committed entries are sent: an observer never has to remove any.
 * 2. Observers at the same position receive the same message, which is encoded once.
 * 3. The more observers, the more entries are sent together: their cost is limited.
 * 4. A member that is catching up names no leader, so that no observer takes its old log for current.
 */
export class ObserverFeed implements Feeding {
  readonly #observers = new Set<MemberId>();
  readonly #followers = new Map<MemberId, Progress>();
  #sentStatus: SentStatus = { leader: undefined, term: 0, commit: 0 };
  readonly #lag = new LogLag();
  #isAsked = false;
  /** Time of the next status message, and the time before which no entries are sent. */
  #statusDueMs = Number.POSITIVE_INFINITY;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  /** Number of observers with this member as their source. */
  get size(): number {
    return this.#followers.size;
  }

  /** Latest time of the next message. */
  get deadlineMs(): number {
    return this.#isAsked ? this.#notBeforeMs : this.#statusDueMs;
  }

  get isBehind(): boolean {
    return this.#lag.isBehind;
  }

  /** Handles the commit index in a message of the leader. */
  heard(core: Core, leaderCommit: number): void {
    this.#lag.review(core, leaderCommit);
  }

  /** Handles a new bond with an observer: sends it the status at once. */
  bonded(core: Core, observer: MemberId): void {
    this.#observers.add(observer);
    if (core.leader !== undefined && core.isFounded) core.send(observer, statusMessage(core));
    this.#statusDueMs = Math.min(this.#statusDueMs, core.now + core.limits.minElectionMs);
  }

  /** Handles a lost bond. */
  lost(member: MemberId): void {
    this.#followers.delete(member);
    this.#observers.delete(member);
    if (this.#observers.size > 0) return;
    this.#statusDueMs = Number.POSITIVE_INFINITY;
    this.#isAsked = false;
  }

  /** Handles an observer's message. */
  received(core: Core, from: MemberId, { want, index }: Follow): void {
    const progress = this.#followers.get(from);
    if (!this.#observers.has(from)) return;
    if (want === "end") this.#followers.delete(from);
    else if (want === "begin") this.#followers.set(from, startAfter(index, core.now));
    else if (progress === undefined) return;
    else if (index < progress.next) progress.matched(index);
    else {
      // It has installed a snapshot, or has received more from another member.
      const later = startAfter(index, core.now);
      later.isCatchingUp = progress.isCatchingUp;
      this.#followers.set(from, later);
      core.send(from, statusMessage(core)); // it needs the commit index, even if no entries follow
    }
    this.#isAsked = want !== "end" || this.#isAsked;
  }

  /** Records progress of a snapshot transfer to an observer. */
  progressed(core: Core, observer: MemberId): void {
    this.#followers.get(observer)?.extendSnapshot(core.now + core.limits.snapshotTimeoutMs);
  }

  /** Ends a snapshot transfer to an observer, and sends the entries it needs now. */
  retry(observer: MemberId): void {
    const progress = this.#followers.get(observer);
    if (progress?.state !== "snapshot") return;
    progress.retrySnapshot();
    this.#isAsked = true;
  }

  /** The progress of the observers that follow this member. */
  get progress(): Iterable<Progress> {
    return this.#followers.values();
  }

  /** Returns the progress of an observer, and makes the next `send` look for entries to send. */
  wake(observer: MemberId): Progress | undefined {
    const progress = this.#followers.get(observer);
    this.#isAsked ||= progress !== undefined;
    return progress;
  }

  /** Sends due messages. */
  send(core: Core): void {
    if (core.role.state === "leader") this.#lag.review(core, core.commit);
    if (this.#observers.size === 0) return;
    const { term, commit, now, limits } = core;
    const leader = namedLeader(core);
    if (!core.isFounded || core.kind !== "data") {
      this.#statusDueMs = now + limits.minElectionMs;
      return;
    }
    const isOtherLeader =
      leader !== this.#sentStatus.leader ||
      (leader !== undefined && term !== this.#sentStatus.term);
    if (isOtherLeader || now >= this.#statusDueMs) this.#tellAll(core);
    this.#isAsked ||= this.#followers.size > 0 && commit > this.#sentStatus.commit;
    if (!this.#isAsked || now < this.#notBeforeMs) return;
    this.#isAsked = false;
    this.#notBeforeMs = now + this.#followers.size * observerSendMs;
    this.#sentStatus = { ...this.#sentStatus, commit };
    const made = new Map<string, Committed>();
    for (const [id, progress] of this.#followers) sendEntries(core, id, progress, made);
  }

  #tellAll(core: Core): void {
    const { term, now, limits } = core;
    this.#sentStatus = { ...this.#sentStatus, leader: namedLeader(core), term };
    this.#statusDueMs = now + limits.minElectionMs;
    const message = statusMessage(core);
    for (const observer of this.#observers) core.send(observer, message);
    for (const [id, progress] of this.#followers) {
      if (progress.isSnapshotLate(now)) this.retry(id);
    }
  }
}

function startAfter(index: number, nowMs: number): Progress {
  const progress = new Progress(index + 1, nowMs);
  progress.matched(index);
  return progress;
}

function sendEntries(
  core: Core,
  to: MemberId,
  progress: Progress,
  made: Map<string, Committed>,
): void {
  const { limits, log, commit } = core;
  const { inflightMessagesMax: messagesMax } = limits;
  while (progress.next <= commit && progress.hasRoom(messagesMax, observerWindowBytes)) {
    if (log.termAt(progress.next - 1) === undefined) return sendSnapshot(core, to, progress);
    const answered = !progress.hasRoom(messagesMax / 2 - 1, observerWindowBytes / 2);
    const name = `${progress.next} ${answered}`;
    const message = made.get(name) ?? entriesMessage(core, to, progress, answered);
    if (message === undefined) return;
    made.set(name, message);
    core.send(to, message);
    progress.sent(message.prevIndex + message.entries.length, rangeBytes(message.entries));
  }
}

function entriesMessage(
  core: Core,
  to: MemberId,
  progress: Progress,
  answered: boolean,
): Committed | undefined {
  const { log, limits, commit } = core;
  const from = progress.next;
  const most = Math.min(limits.maxAppendEntries, commit - from + 1);
  const entries = nextEntries(core, to, progress, most, observerMessageBytes);
  if (entries === undefined) return undefined;
  const prevTerm = log.termAt(from - 1) ?? 0;
  return { ...statusMessage(core), prevIndex: from - 1, prevTerm, entries, answered };
}

function namedLeader({ leader, feed }: Core): MemberId | undefined {
  return feed.isBehind ? undefined : leader;
}

function statusMessage(core: Core): Committed {
  const { instance, term, commit, log, now, leaderContactMs } = core;
  const leader = namedLeader(core);
  const isHeard = leader !== undefined && leader !== core.id;
  return {
    kind: "committed",
    instance,
    term,
    leader,
    silentMs: isHeard ? Math.max(0, Math.round(now - leaderContactMs)) : 0,
    observers: core.feed.size,
    commit,
    prevIndex: commit,
    prevTerm: log.termAt(commit) ?? 0,
    entries: [],
    answered: false,
  };
}
