/** After this many long rounds in a row, more waiting would not bring a member closer. It is the number in the thesis. */
const longRoundsMax = 10;

/**
 * Decides whether a member has caught up with a log that keeps growing (Raft thesis §4.2.1).
 *
 * 1. A round ends when the member has confirmed all that was committed when the round began.
 * 2. The member has caught up if a round took less than an election timeout.
 * 3. Ten longer rounds in a row count as well. The thesis gives up then, but a distant member or a member with a slow
 *    disk would never get a vote while the load lasts.
 */
export class CatchUpRounds {
  #round: { readonly index: number; readonly sinceMs: number } | undefined;
  #longRounds = 0;
  #hasCaughtUp = false;

  /** True if the member caught up in a round that ended at the latest review. */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  /** Ends the round if the member has confirmed enough, and begins the next. Call it with each heartbeat. */
  review(match: number, commit: number, nowMs: number, electionMs: number): void {
    const round = this.#round;
    this.#hasCaughtUp = false;
    if (round !== undefined) {
      if (match < round.index) return;
      this.#hasCaughtUp =
        nowMs - round.sinceMs < electionMs || this.#longRounds + 1 === longRoundsMax;
      this.#longRounds = this.#hasCaughtUp ? 0 : this.#longRounds + 1;
    }
    this.#round = { index: commit, sinceMs: nowMs };
  }
}
