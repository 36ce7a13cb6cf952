import type { Clock, Timer } from "@mosaik/primitives";
import { fairnessLimits } from "../../config.ts";

/** What {@link FairScheduler} notes about a peer. The times are monotonic. */
export interface PeerActivity {
  busyUntilMs: number;
  politeUntilMs: number;
  /** Since when it has been making polite requests without a long pause, and when it last asked or was answered. */
  activeSinceMs: number;
  activeAtMs: number;
  /** Whether its latest requests were small. */
  asksLittle: boolean;
}

/**
 * Keeps a data node free for its polite clients.
 *
 * A peer is **busy** while it asks for more than `fairnessLimits.politeCost` at a time, and **polite**
 * otherwise. Serving polite peers first is not enough, because a request cannot be interrupted:
 * they would always arrive in the middle of a costly one. So while a polite peer is active, the busy
 * peers rest for as long as their work has taken, and most polite requests find the data node idle.
 * Nobody rests for a polite peer that sends batches. It loses little by waiting for one short turn,
 * and it may be the producer whose jobs the busy peer has to keep up with.
 *
 * A polite peer counts as active for about as long again as it has been making requests. A lone
 * request therefore slows the busy peers down only for a moment, and may have to wait for a full turn.
 */
export class FairScheduler {
  readonly #clock: Pick<Clock, "monotonic" | "after">;
  readonly #polite = new Set<PeerActivity>();
  /** The work that waits for the end of the rest, oldest first. */
  readonly #waiting = new Set<() => void>();
  /** The time that busy peers have worked and not yet rested for. */
  #owedMs = 0;
  #rest: Timer | undefined;

  constructor(clock: Pick<Clock, "monotonic" | "after">) {
    this.#clock = clock;
  }

  /** Whether a polite peer has made a request recently. */
  get hasPolitePeers(): boolean {
    for (const peer of this.#polite) {
      if (this.#clock.monotonic() < peer.politeUntilMs) return true;
      this.#polite.delete(peer);
    }
    return false;
  }

  isBusy(peer: PeerActivity): boolean {
    return this.#clock.monotonic() < peer.busyUntilMs;
  }

  /** Notes that a request of a peer has arrived. */
  arrived(peer: PeerActivity): void {
    const nowMs = this.#clock.monotonic();
    if (nowMs < peer.busyUntilMs) return;
    const { pauseMsMax, politeMsMin, politeMsMax } = fairnessLimits;
    if (nowMs - peer.activeAtMs > pauseMsMax) peer.activeSinceMs = nowMs;
    peer.activeAtMs = nowMs;
    const politeMs = Math.min(politeMsMin + nowMs - peer.activeSinceMs, politeMsMax);
    peer.politeUntilMs = Math.max(peer.politeUntilMs, nowMs + politeMs);
    peer.asksLittle = true;
    this.#polite.add(peer);
  }

  /** Notes the cost of all that a peer has asked for at one time. */
  demanded(peer: PeerActivity, cost: number): void {
    // The wait for an answer is not a pause, or a peer that the busy ones hold up would never count as steady.
    peer.activeAtMs = this.#clock.monotonic();
    if (cost > fairnessLimits.smallCost) peer.asksLittle = false;
    if (cost <= fairnessLimits.politeCost) return;
    peer.busyUntilMs = this.#clock.monotonic() + fairnessLimits.busyMs;
    this.#polite.delete(peer);
  }

  /** Forgets a peer whose last link has closed. */
  left(peer: PeerActivity): void {
    this.#polite.delete(peer);
  }

  /** True if work for a busy peer may begin now. If not, `resume` is called after the rest. */
  admit(resume: () => void): boolean {
    if (this.#rest !== undefined) this.#waiting.add(resume);
    return this.#rest === undefined;
  }

  /** Notes how long some work for busy peers has taken. */
  worked(ms: number): void {
    if (!this.#expectsSmallRequests()) return;
    this.#owedMs += ms;
    if (this.#rest !== undefined || this.#owedMs < fairnessLimits.restMsMin) return;
    const restMs = Math.min(Math.ceil(this.#owedMs), fairnessLimits.restMsMax);
    this.#owedMs = 0;
    this.#rest = this.#clock.after(restMs, () => this.#resume());
  }

  [Symbol.dispose](): void {
    this.#rest?.cancel();
    this.#polite.clear();
  }

  #expectsSmallRequests(): boolean {
    const nowMs = this.#clock.monotonic();
    for (const peer of this.#polite) if (peer.asksLittle && nowMs < peer.politeUntilMs) return true;
    return false;
  }

  #resume(): void {
    this.#rest = undefined;
    for (const resume of this.#waiting) {
      // If the work before has begun another rest, this work is the first after it.
      if (this.#rest !== undefined) return;
      this.#waiting.delete(resume);
      resume();
    }
  }
}
