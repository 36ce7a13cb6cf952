import type { Clock, PeerId, Timer } from "@mosaik/primitives";
import { compareVersions, type EntryId } from "./catalog/entry.ts";
import { suspicionLimits } from "./config.ts";
import type { EntryVersion } from "./discovery.ts";

interface Suspicion {
  readonly version: EntryVersion;
  /** The nodes that could not reach the peer themselves. */
  readonly by: Set<PeerId>;
  readonly sinceMs: number;
  timer: Timer | undefined;
}

/**
 * Tracks the peers that other nodes could not reach, and gives each of them time to refute the
 * suspicion. As in Lifeguard (Dadgar, Phillips, Currey, DSN 2018), the more nodes suspect a peer,
 * the shorter that time is. So one node with a bad connection does not get the others removed.
 */
export class Suspicions {
  readonly #clock: Clock;
  readonly #peerCount: () => number;
  readonly #expired: (id: EntryId) => void;
  readonly #suspicions = new Map<PeerId, Suspicion>();

  constructor(init: {
    readonly clock: Clock;
    /** The number of peers in the network. */
    readonly peerCount: () => number;
    /** Called if a peer has not refuted the suspicion in time. */
    readonly expired: (id: EntryId) => void;
  }) {
    this.#clock = init.clock;
    this.#peerCount = init.peerCount;
    this.#expired = init.expired;
  }

  /**
   * Records that `by` could not reach a peer at a version. Returns `false` if the report need not
   * be passed on.
   */
  add({ peer, version }: EntryId, by: PeerId): boolean {
    const known = this.#suspicions.get(peer);
    const order = known === undefined ? 1 : compareVersions(version, known.version);
    if (order < 0) return false;
    if (known !== undefined && order === 0) {
      if (known.by.has(by) || known.by.size >= suspicionLimits.nodesMax) return false;
      known.by.add(by);
      this.#wait(peer, known);
      return true;
    }
    known?.timer?.cancel();
    const sinceMs = this.#clock.monotonic();
    const suspicion = { version, by: new Set([by]), sinceMs, timer: undefined };
    this.#suspicions.set(peer, suspicion);
    this.#wait(peer, suspicion);
    return true;
  }

  /** Drops all suspicions. */
  close(): void {
    for (const { timer } of this.#suspicions.values()) timer?.cancel();
    this.#suspicions.clear();
  }

  #wait(peer: PeerId, suspicion: Suspicion): void {
    const dueAtMs = suspicion.sinceMs + this.#timeoutMs(suspicion.by.size);
    suspicion.timer?.cancel();
    const waitMs = Math.max(0, dueAtMs - this.#clock.monotonic());
    suspicion.timer = this.#clock.after(waitMs, () => this.#end(peer, suspicion, dueAtMs));
  }

  #end(peer: PeerId, suspicion: Suspicion, dueAtMs: number): void {
    const { lateMs, timeoutMs } = suspicionLimits;
    // This process itself was paused, so the refutation may be waiting to be read.
    if (this.#clock.monotonic() - dueAtMs > lateMs) {
      suspicion.timer = this.#clock.after(timeoutMs, () => {
        this.#end(peer, suspicion, this.#clock.monotonic());
      });
      return;
    }
    this.#suspicions.delete(peer);
    this.#expired({ peer, version: suspicion.version });
  }

  #timeoutMs(nodes: number): number {
    const { timeoutMs, aloneFactor, nodesMax } = suspicionLimits;
    const leastMs = timeoutMs * Math.max(1, Math.log10(this.#peerCount()));
    const part = Math.log(nodes) / Math.log(nodesMax);
    return leastMs * (aloneFactor - (aloneFactor - 1) * part);
  }
}
