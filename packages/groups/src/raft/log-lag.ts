import { caughtUpMs, fallenBehindMs } from "./limits.ts";
import type { Log } from "./log.ts";

/** What a {@link LogLag} needs to know of its member. */
interface LaggingMember {
  readonly now: number;
  readonly instance: string;
  readonly term: number;
  readonly commit: number;
  readonly log: Pick<Log, "termAt">;
}

/**
 * Decides whether the log of a member is too old for observers. The member's status cannot tell, because it is about the
 * applied state, and observers need only the log.
 *
 * 1. A member is behind from its start, until it has an entry of the present term, and all that was committed a second ago.
 * 2. It is behind again if it lacks committed entries, and was last known to have them all five seconds ago.
 */
export class LogLag {
  #isBehind = true;
  /** A commit index of the leader that this member has not reached, and when it heard of that index. */
  #goal: { readonly index: number; readonly heardMs: number } | undefined;
  /** When it heard of the latest commit index that it has reached. */
  #currentMs = Number.NEGATIVE_INFINITY;
  /** The highest commit index that it has heard of. Heartbeats overtake appends, whose index is then out of date. */
  #leaderCommit = 0;
  #instance = "";
  #pausedMs = 0;

  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** The member's clock stands still while its process is paused, but its log ages all the same. */
  paused(delayMs: number): void {
    this.#pausedMs += delayMs;
  }

  /** Compares the member's commit index with the leader's, of which it has just heard. */
  review(member: LaggingMember, heardCommit: number): void {
    const { instance, commit, log, term } = member;
    const now = member.now + this.#pausedMs;
    const leaderCommit = Math.max(
      heardCommit,
      instance === this.#instance ? this.#leaderCommit : 0,
    );
    this.#instance = instance;
    this.#leaderCommit = leaderCommit;
    const goal = this.#goal;
    if (commit >= leaderCommit) {
      this.#currentMs = now;
      this.#goal = undefined;
    } else if (goal === undefined || commit >= goal.index) {
      this.#currentMs = goal?.heardMs ?? this.#currentMs;
      this.#goal = { index: leaderCommit, heardMs: now };
    }
    const ageMs = now - this.#currentMs;
    // Until it has committed in its term, even a leader may not know what was committed before.
    if (this.#isBehind) this.#isBehind = ageMs > caughtUpMs || log.termAt(commit) !== term;
    else this.#isBehind = ageMs > fallenBehindMs;
  }
}
