import { detached, type PeerId } from "@mosaik/primitives";
import type { PeerInfo } from "./discovery.ts";

/**
 * A preference among peers. `nearest`: those with the shortest round-trip time, estimated while there is no
 * connection. `least-busy`: those with the least to do. Or a function that returns a score, of which lower is better;
 * it can read tags, `rttMs` and `estimatedRttMs`.
 */
export type PeerPreference = "nearest" | "least-busy" | ((peer: PeerInfo) => number);

/** Part by which another peer must be better, so that small changes do not move anything. */
const better = 0.2;
/** Round-trip time by which another peer must be better, milliseconds. */
const betterMs = 1;

/**
 * The preferred ones of some peers: the best, and all that are hardly worse, so that they share the load. With
 * `least-busy` these are all: the caller knows how busy they are.
 *
 * Invariant: a preferred peer stays so until it is worse than the best by twice the margin at which others join.
 */
export class PreferredPeers {
  readonly #prefer: PeerPreference;
  #peers: ReadonlySet<PeerId> = new Set();

  /** @throws `RangeError` if it is not a preference. */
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

  /** Compares peers anew. Those that were not measured are the worst. @throws what the function throws. */
  review(peers: readonly PeerInfo[]): void {
    const scored = peers.map((info) => {
      return { peer: info.peer, score: this.scoreOf(info) ?? Number.MAX_VALUE };
    });
    const best = scored.reduce((least, { score }) => Math.min(least, score), Number.MAX_VALUE);
    const margin = this.marginOf(best);
    const isPreferred = ({ peer, score }: (typeof scored)[number]): boolean =>
      score <= best + (this.#peers.has(peer) ? 2 * margin : margin);
    this.#peers = new Set(scored.filter(isPreferred).map(({ peer }) => peer));
  }

  /** The score of a peer, of which lower is better. `undefined` if the peer must be measured first. */
  scoreOf(info: PeerInfo): number | undefined {
    if (this.#prefer === "least-busy") return 0;
    const rttMs = info.rttMs ?? info.estimatedRttMs;
    const prefer = this.#prefer;
    const score = prefer === "nearest" ? rttMs : detached(() => prefer(info));
    if (score !== undefined && !Number.isNaN(score)) return score;
    return rttMs === undefined ? undefined : Number.MAX_VALUE;
  }

  /** The difference by which another peer must be better than one with this score. */
  marginOf(score: number): number {
    const margin = Math.abs(score) * better;
    return this.#prefer === "nearest" ? Math.max(margin, betterMs) : margin;
  }
}
