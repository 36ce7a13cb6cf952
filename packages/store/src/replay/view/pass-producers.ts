import type { PeerId } from "@mosaik/primitives";
import type { ProducerStanding, ProducerSurvey } from "@mosaik/streams/internal";
import { producerWaitMs } from "./config.ts";

/** What a pass knows about a producer. It is forgotten when the producer leaves the catalog. */
interface Known {
  standing: ProducerStanding;
  /** True if the pass knew it before any producer had accepted, so it began before any of those left. */
  readonly isOriginal: boolean;
  /** False if it may be the successor of a producer whose state the pass has. */
  isAdmitted: boolean;
  /** True once the pass has caught up with it. */
  hasAnswered: boolean;
  /** True if a subscription has ended before the pass had caught up, after which acceptance alone is no answer. */
  hasBrokenOff: boolean;
  /** When the wait for its answer ends, by the monotonic clock. */
  dueMs: number | undefined;
}

/**
 * Decides whose states a pass of a view takes, and whom it waits for.
 *
 * Invariants:
 * 1. Once the pass is outdated, it takes only the states of producers that it knew from its beginning, or was
 *    subscribed to by then.
 * 2. The pass waits for a producer without a subscription for at most `producerWaitMs`. The producers that appear later
 *    share one such wait, so a feed that keeps restarting under new identities cannot prolong it.
 */
export class PassProducers {
  readonly #known = new Map<PeerId, Known>();
  readonly #withState = new Set<PeerId>();
  #isOutdated = false;
  #hasBegun = false;
  #nowMs = 0;
  /** When the wait for the producers that are not original ends. It begins when the first producer accepts. */
  #newcomersDueMs: number | undefined;

  /** True once a producer whose state the pass has is gone, or has sent another state. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  /** True if the pass has caught up with a producer, and waits for no other. */
  get isComplete(): boolean {
    return this.#hasBegun && ![...this.#known.values()].some((known) => this.#isAwaited(known));
  }

  /** The producers that have not answered in time, each with its latest refusal. */
  get overdue(): Map<PeerId, ProducerStanding["refusal"]> {
    const overdue = [...this.#known].filter(([, known]) => this.#isOverdue(known));
    return new Map(overdue.map(([peer, { standing }]) => [peer, standing.refusal]));
  }

  /** When the next wait ends, or infinity. */
  get nextDueMs(): number {
    const times = [this.#newcomersDueMs, ...[...this.#known.values()].map(({ dueMs }) => dueMs)];
    return Math.min(...times.filter((ms): ms is number => ms !== undefined && ms > this.#nowMs));
  }

  hasState(producer: PeerId): boolean {
    return this.#withState.has(producer);
  }

  /** True if the producer is wanted and in the catalog, and the pass is not up to date with it. */
  lacks(producer: PeerId): boolean {
    const standing = this.#known.get(producer)?.standing;
    return standing !== undefined && isLacking(standing);
  }

  /** Takes note of the consumer's subscriptions and of the time. */
  update({ hasBegun, producers }: ProducerSurvey, nowMs: number): void {
    this.#hasBegun = hasBegun;
    this.#nowMs = nowMs;
    for (const peer of this.#known.keys()) if (!producers.has(peer)) this.#known.delete(peer);
    for (const [peer, standing] of producers) this.#note(peer, standing);
    if ([...producers.values()].some(({ isSubscribed }) => isSubscribed))
      this.#newcomersDueMs ??= nowMs + producerWaitMs;
    if ([...this.#withState].some((peer) => !producers.get(peer)?.isSubscribed)) this.outdate();
  }

  /** Returns true if the pass is to fold this state, which has just arrived. */
  takeState(producer: PeerId): boolean {
    const known = this.#known.get(producer);
    if (this.#withState.has(producer) || known?.hasAnswered) {
      this.outdate();
      return false;
    }
    if (this.#isOutdated && !known?.isAdmitted) return false;
    this.#withState.add(producer);
    return true;
  }

  /** Takes note that another pass has to follow this one. */
  outdate(): void {
    if (this.#isOutdated) return;
    this.#isOutdated = true;
    // The catalog can show a successor before the end of its predecessor's subscription has arrived.
    for (const known of this.#known.values())
      known.isAdmitted = known.isOriginal || known.standing.isSubscribed;
  }

  #note(peer: PeerId, standing: ProducerStanding): void {
    const known: Known = this.#known.get(peer) ?? {
      standing,
      isOriginal: this.#newcomersDueMs === undefined,
      isAdmitted: !this.#isOutdated,
      hasAnswered: false,
      hasBrokenOff: false,
      dueMs: undefined,
    };
    this.#known.set(peer, known);
    const before = known.standing;
    known.standing = standing;
    known.hasAnswered ||= standing.isCaughtUp;
    if (!isLacking(standing)) {
      known.hasBrokenOff = false;
      known.dueMs = undefined;
    } else if (!standing.isSubscribed) {
      known.hasBrokenOff ||= before.isSubscribed && !before.isCaughtUp;
      known.dueMs ??= this.#nowMs + producerWaitMs;
    } else if (!known.hasBrokenOff && !this.#isOverdue(known)) {
      // A large state may take as long as it needs.
      known.dueMs = undefined;
    }
  }

  #isOverdue({ dueMs }: Known): boolean {
    return dueMs !== undefined && dueMs <= this.#nowMs;
  }

  #isAwaited(known: Known): boolean {
    const { standing, isOriginal, isAdmitted, hasAnswered } = known;
    if (!standing.isBehind || !isAdmitted || hasAnswered || this.#isOverdue(known)) return false;
    return isOriginal || standing.isSubscribed || this.#nowMs < (this.#newcomersDueMs ?? 0);
  }
}

function isLacking({ isCaughtUp, isBehind, refusal }: ProducerStanding): boolean {
  return isBehind || (!isCaughtUp && refusal !== "not-wanted");
}
