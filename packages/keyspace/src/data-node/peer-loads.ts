import { type Clock, type PeerId, TokenBucket } from "@mosaik/primitives";
import { peerLimits } from "../config.ts";

/** What one peer takes of a data node, over all its links. `peerLimits` bounds each number. */
export interface PeerLoad {
  links: number;
  watches: number;
  watchBytes: number;
  /** Reads that have not been answered. */
  reads: number;
  /** The bytes of frames that are on their way into the log. */
  frameBytes: number;
  /** The bytes of the log that it may still use for frames that rest on no grant to change anything. */
  readonly idleBytes: TokenBucket;
  /** The work of its links that waits for a slice of time. `resume` runs it all, so the peer gets one turn, not one per link. */
  readonly waiting: Set<() => void>;
  readonly resume: () => void;
}

/** The loads of a data node's clients. A peer gains nothing by opening more links, or by opening them anew. */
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
