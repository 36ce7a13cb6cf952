import { type Clock, type PeerId, TokenBucket } from "@mosaik/primitives";
import { peerLimits } from "../config.ts";

/**
 * The resources that one peer uses on a data node, summed over all its links. `peerLimits` bounds
 * each number.
 */
export interface PeerLoad {
  links: number;
  watches: number;
  watchBytes: number;
  /** Reads that have not been answered. */
  reads: number;
  /** The bytes of frames that are on their way into the log. */
  frameBytes: number;
  /**
   * How many bytes of the log the peer may still use for frames that have no grant to change
   * anything.
   */
  readonly idleBytes: TokenBucket;
  /**
   * The work of its links that is waiting for a time slice. `resume` runs all of it, so the peer
   * gets one turn in total, not one turn per link.
   */
  readonly waiting: Set<() => void>;
  readonly resume: () => void;
}

/**
 * The loads of a data node's clients. A peer gains nothing by opening more links, or by reopening
 * them.
 */
export class PeerLoads {
  readonly #clock: Clock;
  readonly #loads = new Map<PeerId, PeerLoad>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  of(peer: PeerId): PeerLoad {
    const known = this.#loads.get(peer);
    if (known !== undefined) return known;
    const nowMs = this.#clock.monotonic();
    this.#forgetIdle(nowMs);
    const idleBytes = new TokenBucket({ ...peerLimits.idleBytes, nowMs });
    const waiting = new Set<() => void>();
    const resume = (): void => {
      const all = [...waiting];
      waiting.clear();
      for (const work of all) work();
    };
    const load = {
      waiting,
      resume,
      links: 0,
      watches: 0,
      watchBytes: 0,
      reads: 0,
      frameBytes: 0,
      idleBytes,
    };
    this.#loads.set(peer, load);
    return load;
  }

  #forgetIdle(nowMs: number): void {
    for (const [peer, { links, reads, frameBytes, idleBytes }] of this.#loads) {
      const isIdle = links + reads + frameBytes === 0;
      if (isIdle && idleBytes.available(nowMs) === idleBytes.burst) this.#loads.delete(peer);
    }
  }
}
