import type { Clock, Timer } from "@mosaik/primitives";
import {
  appendHoldMs,
  batchHoldMs,
  expediteMs,
  followerRaceMs,
  heldAppendBytesMax,
  heldEntriesMax,
} from "../config.ts";
import type { RaftStatus } from "../raft/effects.ts";
import { rangeBytes } from "../raft/log.ts";
import { type MemberId, votersOf } from "../raft/membership.ts";
import type { Append } from "../raft/messages.ts";

interface PacedFollower {
  readonly id: MemberId;
  /** The last position that it has confirmed. */
  confirmed: number;
  /** The position up to which the appends that have left let it apply the log, and when that last rose. */
  told: number;
  toldMs: number;
  /** From this time on, its next entries are sent at once, so that it can prove to be faster than the others. */
  raceAtMs: number;
  expeditedUntilMs: number;
  held: Append | undefined;
  /** Set from the start of a hold until its end. */
  timer: Timer | undefined;
}

interface LogEnd {
  readonly index: number;
  readonly atMs: number;
}

type PacerStatus = Pick<RaftStatus, "configuration" | "leader" | "limits" | "commit" | "lastIndex">;

/**
 * Decides when a leader's appends leave, for one term and configuration. Two things wait for up to {@link batchHoldMs}:
 * entries for a voter that the majority does not need, so that it syncs them together, and the commit index, so that
 * followers apply entries together. An entry that is not committed after {@link appendHoldMs} goes to everybody.
 *
 * An append may leave with an earlier or later commit index than Raft gave it, but always with one that the leader has
 * had in this term. Otherwise this is a slow network to Raft, so safety does not depend on it.
 */
export class AppendPacer {
  readonly #clock: Clock;
  readonly #send: (to: MemberId, append: Append) => void;
  readonly #followers = new Map<MemberId, PacedFollower>();
  /** The other voters, fastest first. */
  readonly #ranking: PacedFollower[] = [];
  /** How many followers make a majority with the leader. */
  readonly needed: number;
  readonly #entriesMax: number;
  #commit: number;
  /** The end of the log and the time at which it got there, and the same for each earlier end that is not committed. */
  #newest: LogEnd;
  readonly #uncommitted: LogEnd[] = [];
  /** The time between the last two ends of the log, and the time that the last commit took. */
  #gapMs = Number.POSITIVE_INFINITY;
  #commitMs = 0;
  /** When a held entry last had to be sent because it was not committed. */
  #stalledMs = Number.NEGATIVE_INFINITY;
  /** Nothing is held back from a follower until it may apply the log up to this position. */
  #urgentIndex: number;
  /** Runs while an entry is held that is not committed. */
  #stall: { readonly index: number; readonly timer: Timer } | undefined;

  constructor(
    clock: Clock,
    { configuration, leader, limits, commit, lastIndex }: PacerStatus,
    send: (to: MemberId, append: Append) => void,
  ) {
    this.#clock = clock;
    this.#send = send;
    this.needed = Math.floor(votersOf(configuration).length / 2);
    // Held appends count as in flight, and must not fill the follower's window.
    this.#entriesMax = Math.min(
      heldEntriesMax,
      limits.maxAppendEntries,
      limits.inflightMessagesMax / 2,
    );
    const never = Number.NEGATIVE_INFINITY;
    this.#commit = commit;
    this.#newest = { index: lastIndex, atMs: never };
    // The log ends with the entry that has begun this term or configuration, and members wait for that.
    this.#urgentIndex = lastIndex;
    for (const { id, voting } of configuration.members) {
      if (id === leader) continue;
      const follower = {
        id,
        confirmed: 0,
        told: 0,
        toldMs: never,
        raceAtMs: never,
        expeditedUntilMs: never,
        held: undefined,
        timer: undefined,
      };
      this.#followers.set(id, follower);
      if (voting) this.#ranking.push(follower);
    }
  }

  /** Records the leader's positions after a step, before the appends of that step are sent. */
  advanced({ commit, lastIndex }: Pick<RaftStatus, "commit" | "lastIndex">): void {
    if (commit === this.#commit && lastIndex === this.#newest.index) return;
    const nowMs = this.#clock.monotonic();
    if (lastIndex > this.#newest.index) {
      this.#gapMs = nowMs - this.#newest.atMs;
      this.#newest = { index: lastIndex, atMs: nowMs };
      this.#uncommitted.push(this.#newest);
      // After a pause, nobody knows who is fastest, and the write is likely to remain alone.
      if (this.#gapMs >= followerRaceMs) this.#urgentIndex = lastIndex;
    }
    this.#commit = commit;
    for (let end = this.#uncommitted[0]; end && end.index <= commit; end = this.#uncommitted[0]) {
      this.#commitMs = nowMs - end.atMs;
      this.#uncommitted.shift();
    }
    if (this.#stall === undefined || this.#stall.index > commit) return;
    this.#stall.timer.cancel();
    this.#stall = undefined;
    for (const { held } of this.#ranking) if (held) this.#watchForStall(held, nowMs);
  }

  /** Sends an append now or within {@link batchHoldMs}. The appends for one member keep their order. */
  send(to: MemberId, next: Append): void {
    const follower = this.#followers.get(to);
    if (follower === undefined) return this.#send(to, next); // it is being removed
    if (follower.held && !this.#canMerge(follower.held, next)) this.#release(follower);
    const append = follower.held ? merge(follower.held, next) : next;
    const isNotice = append.entries.length === 0 && !append.answered;
    const nowMs = this.#clock.monotonic();
    // Raft does not know that an append which was held has just taken a later commit index along.
    const isKnown = applicable(append) <= follower.told && nowMs - follower.toldMs < batchHoldMs;
    if (isNotice && isKnown && !follower.held) return;
    follower.held = append;
    const isPrompt = follower.told < this.#urgentIndex || nowMs < follower.expeditedUntilMs;
    if (append.entries.length === 0) {
      if (isPrompt || append.answered) return this.#releaseAfterTurn(follower);
    } else if (nowMs >= follower.raceAtMs) {
      follower.raceAtMs = nowMs + followerRaceMs;
      return this.#release(follower);
    } else if (isPrompt || !this.#isSmall(append)) return this.#release(follower);
    else if (this.#mayWait(follower, nowMs)) this.#watchForStall(append, nowMs);
    else if (this.#mayApplyLater(follower, append, nowMs)) {
      follower.held = noticeAfter(append);
      this.#send(to, { ...append, commit: follower.told });
    } else return this.#release(follower);
    follower.timer ??= this.#clock.after(batchHoldMs, () => this.#release(follower));
  }

  /** Records that a member has confirmed the log up to a position. */
  confirmed(member: MemberId, index: number): void {
    const follower = this.#followers.get(member);
    if (follower === undefined) return;
    follower.confirmed = index;
    // The sort is stable, so of two followers at the same position, the first to get there stays ahead.
    if (follower !== this.#ranking[0]) this.#ranking.sort((a, b) => b.confirmed - a.confirmed);
  }

  /** Records that a member may not know the commit index that it was sent, as after a refusal, a snapshot or a restart. */
  missed(member: MemberId): void {
    const follower = this.#followers.get(member);
    if (follower === undefined) return;
    this.#release(follower);
    follower.told = 0;
  }

  /** Holds nothing back from a member for a while, because its callers wait for it to apply entries. */
  expedite(member: MemberId): void {
    const follower = this.#followers.get(member);
    if (follower === undefined) return;
    const nowMs = this.#clock.monotonic();
    if (nowMs >= follower.expeditedUntilMs) this.#release(follower);
    follower.expeditedUntilMs = nowMs + expediteMs;
  }

  /** True if an append that is held has an entry up to this position. */
  holdsUpTo(index: number): boolean {
    for (const { held } of this.#followers.values())
      if (held !== undefined && held.entries.length > 0 && held.prevIndex < index) return true;
    return false;
  }

  /** Sends everything that is held, and holds nothing more until the followers may apply the present log. */
  flush(): void {
    this.#stall?.timer.cancel();
    this.#stall = undefined;
    this.#urgentIndex = this.#newest.index;
    for (const follower of this.#followers.values()) this.#release(follower);
  }

  /** If neither the commit nor another entry comes before the hold would count as a stall, it only adds latency. */
  #mayWait(follower: PacedFollower, nowMs: number): boolean {
    // After a stall, commits may be quick only because all followers get the entries, as when our own disk is slow.
    const isCommitQuick =
      this.#commitMs < appendHoldMs && nowMs - this.#stalledMs >= followerRaceMs;
    const isUseful = isCommitQuick || this.#gapMs < appendHoldMs;
    return isUseful && this.#ranking.indexOf(follower) >= this.needed;
  }

  /** In the second half of a hold, entries take the commit index along, which saves it a message of its own. */
  #mayApplyLater({ told, toldMs }: PacedFollower, { commit }: Append, nowMs: number): boolean {
    return commit > told && commit - told < this.#entriesMax && nowMs - toldMs < batchHoldMs / 2;
  }

  /** Sends all held entries if the first that is not committed stays so, as when a follower or our own disk stalls. */
  #watchForStall({ prevIndex, entries }: Append, nowMs: number): void {
    if (this.#stall !== undefined || entries.length === 0) return;
    const end = this.#uncommitted.find(({ index }) => index > prevIndex);
    if (end === undefined) return;
    const timer = this.#clock.after(Math.max(0, end.atMs + appendHoldMs - nowMs), () => {
      this.#stall = undefined;
      this.#stalledMs = this.#clock.monotonic();
      for (const follower of this.#ranking)
        if (follower.held?.entries.length) this.#release(follower);
    });
    this.#stall = { index: end.index, timer };
  }

  #isSmall({ entries }: Append): boolean {
    return entries.length < this.#entriesMax && rangeBytes(entries) < heldAppendBytesMax;
  }

  #canMerge(held: Append, next: Append): boolean {
    const count = held.entries.length;
    if (held.term !== next.term || held.prevIndex + count !== next.prevIndex) return false;
    return count === 0 || (count + next.entries.length <= this.#entriesMax && this.#isSmall(next));
  }

  /** Waits for one turn of the event loop, because the answer to a command often causes the next append. */
  #releaseAfterTurn(follower: PacedFollower): void {
    const { held } = follower;
    const release = (): void => {
      if (follower.held?.prevIndex === held?.prevIndex) this.#release(follower);
    };
    this.#clock.soon(() => this.#clock.soon(release));
  }

  #release(follower: PacedFollower): void {
    const { id, held } = follower;
    follower.held = undefined;
    follower.timer?.cancel();
    follower.timer = undefined;
    if (held === undefined) return;
    const append = held.commit < this.#commit ? { ...held, commit: this.#commit } : held;
    if (applicable(append) > follower.told) follower.toldMs = this.#clock.monotonic();
    follower.told = applicable(append);
    this.#send(id, append);
  }
}

/** The position up to which an append lets its receiver apply the log. */
function applicable({ prevIndex, entries, commit }: Append): number {
  return Math.min(commit, prevIndex + entries.length);
}

/** The append that follows another and has only its commit index. */
function noticeAfter(append: Append): Append {
  const prevIndex = append.prevIndex + append.entries.length;
  const prevTerm = append.entries.at(-1)?.term ?? append.prevTerm;
  return { ...append, prevIndex, prevTerm, entries: [], answered: false };
}

/** One append that says the same as two consecutive appends. */
function merge(first: Append, second: Append): Append {
  const entries = first.entries.concat(second.entries);
  return { ...first, entries, commit: second.commit, answered: first.answered || second.answered };
}
