import type { Clock, Timer } from "@mosaik/primitives";
import {
  appendHoldMs,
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
  /** From this time on, its next entries are sent at once, so that it can prove to be faster than the others. */
  raceAtMs: number;
  /** When there were last new entries for it, and how long after the entries before them. */
  lastEntriesMs: number;
  gapMs: number;
  expeditedUntilMs: number;
  held: Append | undefined;
}

/**
 * Decides when a leader's appends leave, for one term and configuration. While writes follow each other quickly, two
 * kinds of append are held back for a moment and merged with the next: a commit index without entries, and entries for
 * a voter that the majority does not need, because others answer faster. To Raft this is a slow network, so safety does
 * not depend on it.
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
  #timer: Timer | undefined;

  constructor(
    clock: Clock,
    { configuration, leader, limits }: Pick<RaftStatus, "configuration" | "leader" | "limits">,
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
    for (const { id, voting } of configuration.members) {
      if (id === leader) continue;
      const follower = {
        id,
        confirmed: 0,
        raceAtMs: never,
        lastEntriesMs: never,
        gapMs: Number.POSITIVE_INFINITY,
        expeditedUntilMs: never,
        held: undefined,
      };
      this.#followers.set(id, follower);
      if (voting) this.#ranking.push(follower);
    }
  }

  /** Sends an append now or within {@link appendHoldMs}. The appends for one member keep their order. */
  send(to: MemberId, next: Append): void {
    const follower = this.#followers.get(to);
    if (follower === undefined) return this.#send(to, next); // it is being removed
    if (follower.held && !this.#canMerge(follower.held, next)) this.#release(follower);
    const append = follower.held ? merge(follower.held, next) : next;
    follower.held = append;
    const nowMs = this.#clock.monotonic();
    if (next.entries.length > 0) {
      follower.gapMs = nowMs - follower.lastEntriesMs;
      follower.lastEntriesMs = nowMs;
    }
    // If entries come slowly, there would be nothing to merge, and holding back would only add latency.
    const isPrompt = follower.gapMs > appendHoldMs / 2 || nowMs < follower.expeditedUntilMs;
    if (append.entries.length === 0) {
      if (isPrompt || append.answered) return this.#releaseAfterTurn(follower);
    } else if (nowMs >= follower.raceAtMs) {
      follower.raceAtMs = nowMs + followerRaceMs;
      return this.#release(follower);
    } else if (isPrompt || !this.#mayWait(follower, append)) return this.#release(follower);
    this.#timer ??= this.#clock.after(appendHoldMs, () => this.flush());
  }

  /** Records that a member has confirmed the log up to a position. */
  confirmed(member: MemberId, index: number): void {
    const follower = this.#followers.get(member);
    if (follower === undefined) return;
    follower.confirmed = index;
    // The sort is stable, so of two followers at the same position, the first to get there stays ahead.
    if (follower !== this.#ranking[0]) this.#ranking.sort((a, b) => b.confirmed - a.confirmed);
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

  /** Sends everything that is held. */
  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const follower of this.#followers.values()) this.#release(follower);
  }

  #mayWait(follower: PacedFollower, append: Append): boolean {
    return this.#ranking.indexOf(follower) >= this.needed && this.#isSmall(append);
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
    if (held) this.#send(id, held);
  }
}

/** One append that says the same as two consecutive appends. */
function merge(first: Append, second: Append): Append {
  const entries = first.entries.concat(second.entries);
  return { ...first, entries, commit: second.commit, answered: first.answered || second.answered };
}
