import type { Clock, PeerId, Random, Timer } from "@mosaik/primitives";
import { jitter, sample } from "@mosaik/primitives/internal";
import { compareVersions } from "./catalog/entry.ts";
import { failureDetectorLimits } from "./config.ts";
import type { EntryVersion } from "./discovery.ts";

/** The reason for which a peer is checked. */
export type CheckReason =
  /** Our connection to it was lost. */
  | "lost"
  /** It does not answer on our connection to it. */
  | "unresponsive"
  /** Another node could not reach it. */
  | "suspected"
  /** It has not announced itself for a long time. */
  | "silent"
  /** We removed it, but another node has it. */
  | "disputed"
  /** We removed it, and it is time to check again. */
  | "removed";

/** Options of a {@link FailureDetector}. */
export interface FailureDetectorInit {
  readonly clock: Clock;
  readonly random: Random;
  /** The newest known version of a peer, even if the peer has departed. */
  readonly versionOf: (peer: PeerId) => EntryVersion | undefined;
  /**
   * Resolves to `true` if the peer answers. The peer is told which version of its entry is under
   * suspicion.
   */
  readonly reach: (peer: PeerId, suspected: EntryVersion | undefined) => Promise<boolean>;
  /** True if a bulk transfer with the peer has advanced since a monotonic time, so that an answer may wait behind it. */
  readonly hasTransferred?: (peer: PeerId, sinceMs: number) => boolean;
  /** A peer answered. */
  readonly reached: (peer: PeerId) => void;
  /** A peer does not answer. */
  readonly failed: (peer: PeerId, version: EntryVersion, cause: CheckReason) => void;
}

/**
 * A failure detector based on SWIM (Das, Gupta, Motivala, DSN 2002). Each node checks a suspected
 * peer itself before it removes it, and passes a suspicion on only if it has confirmed it. A live
 * peer refutes the suspicion with a newer entry.
 */
export class FailureDetector {
  readonly #init: FailureDetectorInit;
  /** Peers that are being checked or wait for it, with the reason. */
  readonly #checks = new Map<PeerId, CheckReason>();
  readonly #waiting: PeerId[] = [];
  /** For each peer that has answered, the time until which it is not checked again. */
  readonly #skipUntil = new Map<PeerId, number>();
  readonly #timers = new Set<Timer>();
  #running = 0;
  #closed = false;

  constructor(init: FailureDetectorInit) {
    this.#init = init;
  }

  /** Checks a peer, unless a check is running or it has just answered. */
  check(peer: PeerId, cause: CheckReason): void {
    const isSkipped = (this.#skipUntil.get(peer) ?? 0) > this.#init.clock.monotonic();
    if (cause === "unresponsive" && this.#checks.has(peer)) this.#checks.set(peer, cause);
    if (this.#closed || this.#checks.has(peer) || (isSkipped && cause !== "lost")) return;
    if (this.#init.versionOf(peer) === undefined) return;
    if (this.#checks.size >= failureDetectorLimits.waitingMax) return;
    this.#checks.set(peer, cause);
    this.#waiting.push(peer);
    this.#startNext();
  }

  /** Checks one of the peers at random. */
  checkAny(peers: readonly PeerId[], cause: CheckReason): void {
    for (const peer of sample(this.#init.random, peers, 1)) this.check(peer, cause);
  }

  /** Ends all checks. */
  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) timer.cancel();
    this.#waiting.length = 0;
  }

  #startNext(): void {
    while (this.#running < failureDetectorLimits.parallelMax) {
      const peer = this.#waiting.shift();
      if (peer === undefined) return;
      this.#running += 1;
      void this.#run(peer).finally(() => {
        this.#checks.delete(peer);
        this.#running -= 1;
        this.#startNext();
      });
    }
  }

  async #run(peer: PeerId): Promise<void> {
    const cause = this.#checks.get(peer) ?? "suspected";
    const version = this.#init.versionOf(peer);
    if (version === undefined) return;
    const beganAtMs = this.#init.clock.monotonic();
    for (const [attempt, pauseMs] of failureDetectorLimits.pausesMs.entries()) {
      // The unanswered pings on the connection count as one attempt.
      if (attempt > 0 && this.#checks.get(peer) === "unresponsive") break;
      await this.#pause(jitter(this.#init.random, pauseMs, 0.5));
      // The peer needs to refute a suspicion only if other nodes have heard of it.
      const isSuspectedByOthers = !isOwnReason(cause);
      if (await this.#answers(peer, isSuspectedByOthers ? version : undefined)) {
        this.#remember(peer);
        return this.#init.reached(peer);
      }
    }
    if (this.#closed) return;
    // A full link is not a dead peer. If the peer falls silent after all, its connection starts another check.
    if (this.#init.hasTransferred?.(peer, beganAtMs)) return this.#init.reached(peer);
    // The last announcement of a peer may arrive after the loss of the connection.
    const latest = this.#init.versionOf(peer) ?? version;
    if ((cause === "lost" || cause === "unresponsive") && compareVersions(latest, version) > 0)
      return this.#run(peer);
    this.#init.failed(peer, version, cause);
  }

  /** Resolves to `true` if the peer answers in time. */
  #answers(peer: PeerId, suspected: EntryVersion | undefined): Promise<boolean> {
    const { attemptTimeoutMs, attemptSteps, busyMs, stepsMax } = failureDetectorLimits;
    const { clock } = this.#init;
    const stepMs = attemptTimeoutMs / attemptSteps;
    return new Promise((resolve) => {
      let timer: Timer;
      let [steps, counted] = [0, 0];
      const wait = (): void => {
        const dueAtMs = clock.monotonic() + stepMs;
        timer = this.#after(stepMs, () => {
          steps += 1;
          if (clock.monotonic() - dueAtMs <= busyMs) counted += 1;
          if (counted === attemptSteps || steps === stepsMax) resolve(false);
          else wait();
        });
      };
      wait();
      void this.#init.reach(peer, suspected).then((reached) => {
        timer.cancel();
        this.#timers.delete(timer);
        resolve(reached);
      });
    });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#after(ms, resolve));
  }

  #after(ms: number, run: () => void): Timer {
    const timer = this.#init.clock.after(ms, () => {
      this.#timers.delete(timer);
      run();
    });
    this.#timers.add(timer);
    return timer;
  }

  #remember(peer: PeerId): void {
    const nowMs = this.#init.clock.monotonic();
    for (const [other, untilMs] of this.#skipUntil)
      if (untilMs <= nowMs) this.#skipUntil.delete(other);
    this.#skipUntil.set(peer, nowMs + failureDetectorLimits.restMs);
  }
}

/** True for a reason that only this node knows about. */
function isOwnReason(cause: CheckReason): boolean {
  return cause === "lost" || cause === "unresponsive" || cause === "silent";
}
