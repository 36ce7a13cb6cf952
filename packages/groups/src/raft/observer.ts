import { sourceTimeoutElections } from "./limits.ts";
import { type MemberId, type MemberKind, noInstance } from "./membership.ts";
import type { Committed, Follow, InstallSnapshot } from "./messages.ts";
import { type Core, install, joinInstance, type Observing } from "./state.ts";

/** A bonded member with data. */
interface BondedMember {
  /** Its last message, and the time when it came. */
  received: Committed | undefined;
  statusMs: number;
  /** Time when it could last serve as source, or when the bond was made. */
  usefulMs: number;
}

/**
 * The observer's role: receives committed entries from a source, one of the few members that it has
 * bonds with, and does not vote.
 *
 * 1. Its log is committed. So any member can continue where another stopped, without a gap.
 * 2. A source that is gone, silent, without a leader, in an earlier term, or behind another member
 * is replaced.
 * 3. Members that cannot serve for long are reported, so that their bonds can be replaced.
 */
export class ObserverRole implements Observing {
  readonly #candidates = new Map<MemberId, BondedMember>();
  #source: MemberId | undefined;
  /** The commit index of the first source when it was chosen. */
  #startIndex: number | undefined;
  /** Time when it last had all committed entries, or made progress. */
  #movedMs: number;
  /**
   * A position that other members have reached and the source must reach, and the time when they
   * did.
   */
  #goal = { index: 0, sinceMs: 0 };
  #askedMs = Number.NEGATIVE_INFINITY;
  #deadlineMs = Number.POSITIVE_INFINITY;
  /** True if the source waits for a confirmation that was withheld as backpressure. */
  #isWithholding = false;

  /**
   * Removes entries that may be uncommitted, left over from a time as a voter. An observer treats
   * its whole log as committed, and would otherwise apply them.
   */
  constructor(core: Core) {
    this.#movedMs = core.now;
    if (core.log.lastIndex > core.commit) core.truncateFrom(core.commit + 1);
  }

  /** The member that sends committed entries, and forwards commands and reads to the leader. */
  get source(): MemberId | undefined {
    return this.#source;
  }

  /**
   * The position from which on it has all entries that were committed when it joined; unknown
   * before it has a source.
   */
  get startIndex(): number | undefined {
    return this.#startIndex;
  }

  /** Latest time of the next check. */
  get deadlineMs(): number {
    return this.#deadlineMs;
  }

  /** Handles a bond that was established or, without `kind`, lost. */
  bond(core: Core, member: MemberId, kind: MemberKind | undefined): void {
    if (kind === "data") {
      this.#candidates.set(member, { received: undefined, statusMs: core.now, usefulMs: core.now });
      this.#deadlineMs = Math.min(this.#deadlineMs, core.now + core.limits.minElectionMs);
    } else if (kind !== undefined) core.events.push({ kind: "useless-source", member });
    else if (this.#candidates.delete(member) && this.#source === member) {
      this.#source = undefined;
      this.#choose(core);
    }
  }

  /** Handles a member's report. */
  received(core: Core, from: MemberId, message: Committed): void {
    const candidate = this.#candidates.get(from);
    if (candidate === undefined) return;
    const isLatest = !isOvertaken(message, candidate.received);
    if (isLatest) candidate.received = message;
    candidate.statusMs = core.now;
    const { instance, leader } = message;
    if (core.instance !== noInstance && instance !== core.instance) {
      core.events.push({ kind: "instance-conflict", from, instance, isLed: leader !== undefined });
    }
    if (from === this.#source) this.#take(core, from, message, isLatest);
    if (this.#source === undefined || !this.#isUseful(core, this.#source)) this.#choose(core);
  }

  /** Records progress of a snapshot transfer. */
  progressed(core: Core): void {
    this.#movedMs = core.now;
  }

  /** Confirms the entries that it left unconfirmed, once its state machine or its disk has made progress. */
  resume(core: Core): void {
    if (!this.#isWithholding || core.isBacklogFull) return;
    this.#isWithholding = false;
    this.#say(core, "further");
  }

  /** Installs a staged snapshot if it is ahead. */
  restored(core: Core, { meta, instance }: InstallSnapshot): void {
    if (instance !== core.instance) return;
    if (meta.index > core.commit) install(core, meta);
    this.#movedMs = core.now;
    this.#say(core, "further");
  }

  /** Checks if the source is still suitable. */
  tick(core: Core): void {
    const { now, limits } = core;
    if (now < this.#deadlineMs) return;
    this.#deadlineMs = now + limits.minElectionMs;
    if (now - core.leaderContactMs > sourceTimeoutMs(core)) core.setLeader(undefined);
    const most = this.#review(core);
    // While we work off a backlog, the source is not to blame for the delay. Another source would
    // not have kept the log for us either.
    if (core.commit >= most || this.#isWithholding || core.isBacklogFull) this.#movedMs = now;
    const isStuck = now - this.#movedMs > limits.snapshotTimeoutMs;
    const source = this.#source;
    if (
      source === undefined ||
      isStuck ||
      !this.#isUseful(core, source) ||
      this.#isLate(core, most)
    )
      this.#choose(core);
    else this.#balance(core, source);
  }

  /**
   * Reports members that cannot serve for long. Returns the highest commit index that others
   * report.
   */
  #review(core: Core): number {
    let most = 0;
    for (const [id, candidate] of this.#candidates) {
      if (this.#isUseful(core, id)) {
        candidate.usefulMs = core.now;
        most = Math.max(most, candidate.received?.commit ?? 0);
      } else if (core.now - candidate.usefulMs > sourceTimeoutMs(core)) {
        candidate.usefulMs = core.now;
        core.events.push({ kind: "useless-source", member: id });
      }
    }
    return most;
  }

  /** True if the source has not reached a position that others reached long ago. */
  #isLate(core: Core, most: number): boolean {
    const { received } = this.#candidates.get(this.#source as MemberId) ?? {};
    if ((received?.commit ?? 0) >= this.#goal.index)
      this.#goal = { index: most, sinceMs: core.now };
    return core.now - this.#goal.sinceMs > sourceTimeoutMs(core);
  }

  /**
   * True if a member can be the source: it is heard, and follows or leads the latest known term.
   */
  #isUseful(core: Core, member: MemberId): boolean {
    const { received, statusMs } = this.#candidates.get(member) ?? {};
    if (received?.leader === undefined || statusMs === undefined) return false;
    const isOurs = received.instance === core.instance || core.instance === noInstance;
    return isOurs && received.term >= core.term && core.now - statusMs <= sourceTimeoutMs(core);
  }

  /**
   * Switches to the suitable member with the lowest load. It chooses the current source again if no
   * other member is suitable.
   */
  #choose(core: Core): void {
    const useful = [...this.#candidates.keys()].filter((id) => this.#isUseful(core, id));
    const others = useful.filter((id) => id !== this.#source);
    const [best] = (others.length > 0 ? others : useful).sort(
      (a, b) => this.#load(a) - this.#load(b),
    );
    if (best !== undefined) this.#follow(core, best);
  }

  /** Moves to a member with much less load than the source, so that observers spread evenly. */
  #balance(core: Core, source: MemberId): void {
    const load = this.#load(source);
    for (const id of this.#candidates.keys()) {
      const less = load - this.#load(id);
      if (less < 4 + load / 4 || !this.#isUseful(core, id)) continue;
      // All observers see the same loads. If all of them moved at once, they would overload that
      // member.
      if (core.random.next() < less / load / 2) return this.#follow(core, id);
    }
  }

  /** The load of a member; a leader's counts more. */
  #load(member: MemberId): number {
    const { received } = this.#candidates.get(member) ?? {};
    if (received === undefined) return Number.POSITIVE_INFINITY;
    return (received.observers + 1) * (received.leader === member ? 2 : 1);
  }

  #follow(core: Core, source: MemberId): void {
    const { received } = this.#candidates.get(source) ?? {};
    if (received === undefined) return;
    if (this.#source !== source) this.#say(core, "end");
    if (core.instance === noInstance) joinInstance(core, received.instance);
    this.#source = source;
    this.#startIndex ??= received.commit;
    this.#movedMs = core.now;
    this.#goal = { index: 0, sinceMs: core.now };
    this.#learn(core, received);
    this.#ask(core);
  }

  /** Asks the source for further entries. */
  #ask(core: Core): void {
    this.#askedMs = core.now;
    this.#say(core, "begin");
  }

  #say(core: Core, want: Follow["want"]): void {
    if (this.#source === undefined) return;
    const { instance, term, log } = core;
    core.send(this.#source, { kind: "follow", instance, term, want, index: log.lastIndex });
  }

  /** Records the leader of a term. */
  #learn(core: Core, { term, leader, silentMs, commit }: Committed): void {
    if (term < core.term) return;
    core.raiseTerm(term);
    core.setLeader(leader);
    core.sentCommit = Math.max(core.sentCommit, commit);
    if (leader !== undefined)
      core.leaderContactMs = Math.max(core.leaderContactMs, core.now - silentMs);
  }

  #take(core: Core, from: MemberId, message: Committed, isLatest: boolean): void {
    const { log } = core;
    const { entries, prevIndex, prevTerm, answered } = message;
    if (message.instance !== core.instance) return;
    if (isLatest) this.#learn(core, message);
    if (entries.length === 0) return;
    if (prevIndex > log.lastIndex) {
      const isDue = core.now - this.#askedMs > core.limits.heartbeatMs;
      if (isDue) this.#ask(core); // a message was lost
      return;
    }
    // Committed logs never differ, so one of the two is damaged. Appending would hide that (R7).
    if (prevIndex >= log.baseIndex && log.termAt(prevIndex) !== prevTerm) {
      return core.refuseMessage(from, "its committed log contradicts the local one");
    }
    const added = entries.filter(({ index }) => index > log.lastIndex);
    for (const entry of added) core.append(entry);
    if (added.length > 0) {
      core.durability.appended();
      core.commitTo(log.lastIndex);
      this.#movedMs = core.now;
    }
    if (!answered) return;
    // An observer confirms without waiting for its disk. Entries that are not durable cannot be evicted,
    // so too many entries in memory mean that the disk is behind.
    const { logMemoryBytes, applyBacklogBytes } = core.limits;
    const isDiskBehind =
      core.canReadLog &&
      core.durability.durableIndex < log.lastIndex &&
      log.memoryBytes > logMemoryBytes + applyBacklogBytes;
    this.#isWithholding = core.isBacklogFull || isDiskBehind;
    if (!this.#isWithholding) this.#say(core, "further");
  }
}

/** True if a later report has passed these entries on a full link, so that their news of the member is out of date. */
function isOvertaken(message: Committed, last: Committed | undefined): boolean {
  if (message.entries.length === 0 || message.instance !== last?.instance) return false;
  if (message.term !== last.term) return message.term < last.term;
  if (message.commit !== last.commit) return message.commit < last.commit;
  // A member announces each change of leader in a report without entries, so entries need not be believed.
  return message.leader !== last.leader;
}

/** The time after which a silent or unsuitable source is replaced, in milliseconds. */
function sourceTimeoutMs({ limits }: Core): number {
  return sourceTimeoutElections * limits.minElectionMs;
}
