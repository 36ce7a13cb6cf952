import { caughtUpMs, fallenBehindMs } from "./limits.ts";
import type { Core } from "./state.ts";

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

  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Compares the member's commit index with the leader's, of which it has just heard. */
  review({ commit, now, log, term }: Core, leaderCommit: number): void {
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
