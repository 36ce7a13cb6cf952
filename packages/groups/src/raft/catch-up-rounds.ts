/**
 * Decides whether a member has caught up with a log that keeps growing, by the rounds of the Raft thesis (§4.2.1).
 *
 * 1. A round ends when the member has confirmed all that was committed when the round began.
 * 2. The member has caught up if a round took less than an election timeout.
 * 3. It has also caught up if a round took as long as the round before, give or take an election timeout. The thesis
 *    lacks this rule, without which a distant member or a member with a slow disk gets no vote while the load lasts.
 */
export class CatchUpRounds {
  #round: { readonly index: number; readonly sinceMs: number } | undefined;
  #previousMs = 0;
  #hasCaughtUp = false;

  /** The verdict lasts through the next round, because a lone voter needs two learners that are ready at once. */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  /** Ends the round if the member has confirmed enough, and begins the next. Call it with each heartbeat. */
  review(match: number, commit: number, nowMs: number, electionMs: number): void {
    if (this.#round !== undefined) {
      const roundMs = nowMs - this.#round.sinceMs;
      if (match < this.#round.index) {
        if (roundMs >= this.#previousMs + electionMs) this.#hasCaughtUp = false;
        return;
      }
      this.#hasCaughtUp = roundMs < electionMs || Math.abs(roundMs - this.#previousMs) < electionMs;
      this.#previousMs = roundMs;
    }
    this.#round = { index: commit, sinceMs: nowMs };
  }
}
