import { type RaftLimits, timeoutDecayElections } from "./limits.ts";

/** The owner of the time and of the limits, which may change. */
interface TimeoutHost {
  readonly limits: RaftLimits;
  readonly now: number;
}

/**
 * A factor that extends the timeouts of a member that has been slow itself, because the others are
 * then likely to be slow too. It has an upper limit, and falls back to 1 at a steady rate.
 *
 * The lateness of a leader never counts at its followers, or they would grow more patient as their
 * leader gets sicker. A load that would block any leader still causes few elections: each former
 * leader remembers its own delays, and refuses to help depose the next leader as quickly.
 *
 * A single pause of a follower is no sign of load yet. That follower is slower to suspect its leader,
 * but it does not hold up a member that suspects the leader after the usual timeout.
 *
 * Safety does not depend on it: it only decides when a member starts an election or steps down.
 */
export class AdaptiveTimeout {
  readonly #core: TimeoutHost;
  #peak = 1;
  #peakAtMs = Number.NEGATIVE_INFINITY;
  #isSinglePause = false;

  constructor(core: TimeoutHost) {
    this.#core = core;
  }

  /** Makes the shortest timeout twice as long as the silence that such a delay of another member would cause. */
  allowFor(delayMs: number): void {
    const { heartbeatMs, minElectionMs, maxElectionMs, timeoutFactorMax } = this.#core.limits;
    // A delay that no timeout would survive was a failure, not load.
    if (delayMs >= maxElectionMs * timeoutFactorMax) return;
    const needed = Math.min(timeoutFactorMax, (2 * (heartbeatMs + delayMs)) / minElectionMs);
    if (needed > 1) this.#isSinglePause = false;
    if (needed <= this.factor) return;
    this.#peak = needed;
    this.#peakAtMs = this.#core.now;
  }

  /** Like {@link allowFor}, for a pause of the event loop of a member that does not lead. */
  allowForFollowerPause(pauseMs: number): void {
    const wasExtended = this.isExtended;
    this.allowFor(pauseMs);
    if (!wasExtended) this.#isSinglePause = true;
  }

  /** True if the timeouts are extended only because this member has paused once as a follower. */
  get hasPausedOnce(): boolean {
    return this.#isSinglePause && this.isExtended;
  }

  /** The factor of the time for which this member refuses to vote against a silent leader. */
  get voteFactor(): number {
    return this.#isSinglePause ? 1 : this.factor;
  }

  /** True if this member has been slow lately. */
  get isExtended(): boolean {
    return this.factor > 1;
  }

  get factor(): number {
    const { limits, now } = this.#core;
    const decay = (now - this.#peakAtMs) / (timeoutDecayElections * limits.maxElectionMs);
    return 1 + (this.#peak - 1) * Math.max(0, 1 - decay);
  }
}
