import type { PeerId } from "@mosaik/primitives";
import { detached } from "@mosaik/primitives/internal";
import type { PeerInfo } from "./discovery.ts";

/**
 * Says which peers to prefer:
 *
 * - `"nearest"`: the peers with the shortest round-trip time, which is estimated if they are not
 *   connected.
 * - `"least-busy"`: the peers with the least work.
 * - A function that returns a score, where lower is better. It can read `tags`, `rttMs` and
 *   `estimatedRttMs`. Scores are compared exactly, so 10 beats 11. Only the round-trip times have a
 *   margin of 20%, for which the function is also called with times that are that much off.
 */
export type PeerPreference = "nearest" | "least-busy" | ((peer: PeerInfo) => number);

/** The fraction by which another peer must be better, so that small changes cause no switch. */
const better = 0.2;
/** How much shorter the round-trip time of another peer must be, in milliseconds. */
const betterMs = 1;

/**
 * Tracks which peers are preferred: the best peer and all that are nearly as good, so that they
 * share the load. With `least-busy`, all peers are preferred, because only the caller knows how
 * busy they are.
 *
 * To avoid flapping, a preferred peer stays preferred until it is worse than the best peer by twice
 * the margin that let it in.
 */
export class PreferredPeers {
  readonly #prefer: PeerPreference;
  #peers: ReadonlySet<PeerId> = new Set();

  /** @throws `RangeError` if `prefer` is not a {@link PeerPreference}. */
  constructor(prefer: PeerPreference) {
    if (prefer !== "nearest" && prefer !== "least-busy" && typeof prefer !== "function") {
      const expected = `expected "nearest", "least-busy" or a function`;
      throw new RangeError(`unknown prefer "${prefer}": ${expected}`);
    }
    this.#prefer = prefer;
  }

  /** True if a peer was preferred at the last review. */
  has(peer: PeerId): boolean {
    return this.#peers.has(peer);
  }

  /**
   * Compares the peers again. Peers that have not been measured rank last.
   *
   * @throws Whatever the scoring function throws.
   */
  review(peers: readonly PeerInfo[]): void {
    const scored = peers.map((info) => {
      return { info, score: this.scoreOf(info) ?? Number.MAX_VALUE };
    });
    const best = scored.reduce(
      (least, { score }) => Math.min(least, score),
      Number.POSITIVE_INFINITY,
    );
    const isPreferred = ({ info, score }: (typeof scored)[number]): boolean => {
      if (score <= best) return true;
      const margins = this.#peers.has(info.peer) ? 2 : 1;
      return typeof this.#prefer === "function"
        ? this.#favouredScore(info, score, 1 / (1 + margins * better)) <= best
        : score <= best + margins * this.#marginOf(best);
    };
    this.#peers = new Set(scored.filter(isPreferred).map(({ info }) => info.peer));
  }

  /**
   * Returns the score of a peer, where lower is better, or `undefined` if the peer must be measured
   * first.
   */
  scoreOf(info: PeerInfo): number | undefined {
    if (this.#prefer === "least-busy") return 0;
    const rttMs = info.rttMs ?? info.estimatedRttMs;
    const prefer = this.#prefer;
    const score = prefer === "nearest" ? rttMs : detached(() => prefer(info));
    if (score !== undefined && !Number.isNaN(score)) return score;
    return rttMs === undefined ? undefined : Number.MAX_VALUE;
  }

  /** Returns the score that another peer must stay below to replace this peer, which has `score`. */
  scoreToBeat(info: PeerInfo, score: number): number {
    return typeof this.#prefer === "function"
      ? this.#favouredScore(info, score, 1 - better)
      : score - this.#marginOf(score);
  }

  /**
   * Returns the score that a peer would have if its round trip were off by a factor in its favour. A margin on the score
   * itself would blur fixed priorities, and one in milliseconds would not fit a function that has another unit.
   */
  #favouredScore(info: PeerInfo, score: number, factor: number): number {
    const scoreAt = (scale: number): number => {
      const rttMs = info.rttMs && info.rttMs * scale;
      const estimatedRttMs = info.estimatedRttMs && info.estimatedRttMs * scale;
      return this.scoreOf({ ...info, rttMs, estimatedRttMs }) ?? score;
    };
    const ifNearer = scoreAt(factor);
    // A function may prefer distant peers, for example for a backup.
    return ifNearer <= score ? ifNearer : Math.min(score, scoreAt(1 / factor));
  }

  #marginOf(score: number): number {
    const margin = Math.abs(score) * better;
    return this.#prefer === "nearest" ? Math.max(margin, betterMs) : margin;
  }
}
