import type { Clock, PeerId } from "@mosaik/primitives";
import { TokenBucket } from "@mosaik/primitives/internal";
import { peerLimits } from "../../config.ts";
import type { PeerActivity } from "./fair-scheduler.ts";
import { RequestRate } from "./request-rate.ts";
import { PeerWriteQueue } from "./write-queue.ts";

/** The resources that one peer uses on a data node, summed over all its links. `peerLimits` bounds them. */
export class PeerLoad implements PeerActivity {
  links = 0;
  watches = 0;
  watchBytes = 0;
  /** Reads that have not been answered. */
  reads = 0;
  /** The cost of the writes for which it has taken turns with other busy peers. */
  servedCost = 0;
  busyUntilMs: number = Number.NEGATIVE_INFINITY;
  politeUntilMs: number = Number.NEGATIVE_INFINITY;
  activeSinceMs: number = Number.NEGATIVE_INFINITY;
  activeAtMs: number = Number.NEGATIVE_INFINITY;
  asksLittle = true;
  readonly writes: PeerWriteQueue;
  readonly readRate: RequestRate;
  /**
   * How many bytes of the log the peer may still use for frames that have no grant to change
   * anything.
   */
  readonly idleBytes: TokenBucket;
  /**
   * The work of its links that is waiting for a time slice. `resume` runs all of it, so the peer
   * gets one turn in total, not one turn per link.
   */
  readonly waiting: Set<() => void> = new Set();

  constructor(clock: Clock) {
    this.writes = new PeerWriteQueue(clock);
    this.readRate = new RequestRate(clock);
    this.idleBytes = new TokenBucket({ ...peerLimits.idleBytes, nowMs: clock.monotonic() });
  }

  readonly resume = (): void => {
    const all = [...this.waiting];
    this.waiting.clear();
    for (const work of all) work();
  };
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
    this.#forgetIdle(this.#clock.monotonic());
    const load = new PeerLoad(this.#clock);
    this.#loads.set(peer, load);
    return load;
  }

  #forgetIdle(nowMs: number): void {
    for (const [peer, { links, reads, readRate, writes, idleBytes }] of this.#loads) {
      const isIdle = links + reads === 0 && readRate.isUnused && writes.rate.isUnused;
      if (isIdle && idleBytes.available(nowMs) === idleBytes.burst) this.#loads.delete(peer);
    }
  }
}
