import { type RaftLimits, rememberedElections } from "./limits.ts";

/** The last message of the leader of a term. */
interface LeaderContact {
  readonly term: number;
  atMs: number;
}

/**
 * A factor that extends election timeouts on busy machines and networks: 1 while the leader is
 * heard regularly. It is based on twice the longest recent gap between two messages of a leader. A
 * gap that is longer than all timeouts was a failure, not load, and does not count.
 *
 * Safety does not depend on it: it only decides when a member starts an election.
 */
export class AdaptiveTimeout {
  readonly #core: { readonly limits: RaftLimits };
  /**
   * The last contact with the leader of the latest term, and of the one before, which may turn out
   * to have been busy only.
   */
  #contacts: readonly LeaderContact[] = [];
  /** The longest gap in the present period, and in the one before. */
  #longestMs = 0;
  #previousLongestMs = 0;
  #periodBeganMs = Number.NEGATIVE_INFINITY;

  /** @param core - The owner of the limits, which may change. */
  constructor(core: { readonly limits: RaftLimits }) {
    this.#core = core;
  }

  /** Records a message from the leader of a term, even if that term is over. */
  heardLeader(term: number, nowMs: number): void {
    this.#beginPeriod(nowMs);
    const contact = this.#contacts.find((one) => one.term === term);
    if (contact === undefined) return this.#newLeader(term, nowMs);
    const gapMs = nowMs - contact.atMs;
    contact.atMs = nowMs;
    const { electionMaxMs, timeoutFactorMax } = this.#core.limits;
    if (gapMs < electionMaxMs * timeoutFactorMax)
      this.#longestMs = Math.max(this.#longestMs, gapMs);
  }

  get factor(): number {
    const { electionMinMs, timeoutFactorMax } = this.#core.limits;
    const longestMs = Math.max(this.#longestMs, this.#previousLongestMs);
    return Math.min(timeoutFactorMax, Math.max(1, (2 * longestMs) / electionMinMs));
  }

  #newLeader(term: number, atMs: number): void {
    const [latest] = this.#contacts;
    if (latest && term < latest.term) return;
    this.#contacts = [{ term, atMs }, ...(latest ? [latest] : [])];
  }

  #beginPeriod(nowMs: number): void {
    const periodMs = rememberedElections * this.#core.limits.electionMaxMs;
    const ageMs = nowMs - this.#periodBeganMs;
    if (ageMs < periodMs) return;
    this.#previousLongestMs = ageMs < 2 * periodMs ? this.#longestMs : 0;
    this.#longestMs = 0;
    this.#periodBeganMs = nowMs;
  }
}
