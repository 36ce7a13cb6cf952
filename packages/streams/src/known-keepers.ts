import { decodeId, encodeId, type PeerId } from "@mosaik/primitives";
import { keeperMemoryMs, namedKeepersMax } from "./config.ts";

/** A keeper as a message names it, with the time since the sender last heard from it. */
export interface NamedKeeper {
  readonly peer: Uint8Array;
  readonly awayMs: number;
}

/**
 * The nodes that are known to keep a stream on a disk, whether or not they are running. The catalog forgets a keeper
 * that stops, but its items are still there, so producers and histories tell their readers about it.
 *
 * All times are milliseconds of the monotonic clock. Messages carry durations, because clocks differ between nodes.
 */
export class KnownKeepers {
  readonly #seenAt = new Map<PeerId, number>();

  /** The keepers that are not forgotten, each with the time at which it was last heard from. */
  at(now: number): ReadonlyMap<PeerId, number> {
    for (const [peer, seenAt] of this.#seenAt) {
      if (now - seenAt >= keeperMemoryMs) this.#seenAt.delete(peer);
    }
    return this.#seenAt;
  }

  /** Notes that a keeper was running at this time. */
  see(peer: PeerId, seenAt: number): void {
    if (this.#seenAt.has(peer) || this.#seenAt.size < namedKeepersMax)
      this.#seenAt.set(peer, seenAt);
  }

  /**
   * Adds the keepers that another node has named. A known keeper keeps its time: if it answers others but never this
   * node, this node must not wait for it again and again.
   */
  learn(named: readonly NamedKeeper[], now: number, counts: (peer: PeerId) => boolean): void {
    for (const { peer: bytes, awayMs } of named) {
      const peer = decodeId<PeerId>(bytes);
      if (!this.#seenAt.has(peer) && counts(peer)) this.see(peer, now - awayMs);
    }
  }

  forget(peer: PeerId): void {
    this.#seenAt.delete(peer);
  }

  /** The keepers for a message. */
  named(now: number): NamedKeeper[] {
    return [...this.at(now)].map(([peer, seenAt]) => ({
      peer: encodeId(peer),
      awayMs: Math.ceil(now - seenAt),
    }));
  }
}
