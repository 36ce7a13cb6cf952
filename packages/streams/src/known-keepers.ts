import { decodeId, encodeId, type PeerId } from "@mosaik/primitives";
import { keeperMemoryMs, namedKeepersMax } from "./config.ts";

/** A keeper as it appears in a message. */
export interface NamedKeeper {
  /** The keeper's encoded peer id. */
  readonly peer: Uint8Array;
  /** The time since the sender last heard from the keeper, in milliseconds. */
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

  /**
   * Returns the keepers that are still remembered, each with the time at which it was last heard
   * from.
   */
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
   * Adds the keepers that another node has named, if `counts` accepts them. A keeper that is
   * already known keeps its time. Otherwise this node would wait forever for a keeper that answers
   * only other nodes.
   */
  learn(named: readonly NamedKeeper[], now: number, counts: (peer: PeerId) => boolean): void {
    for (const { peer: bytes, awayMs } of named) {
      const peer = decodeId<PeerId>(bytes);
      if (!this.#seenAt.has(peer) && counts(peer)) this.see(peer, now - awayMs);
    }
  }

  /** Removes a keeper, so that it is no longer waited for or named to readers. */
  forget(peer: PeerId): void {
    this.#seenAt.delete(peer);
  }

  /** Returns the keepers in the form that messages carry. */
  named(now: number): NamedKeeper[] {
    return [...this.at(now)].map(([peer, seenAt]) => ({
      peer: encodeId(peer),
      awayMs: Math.ceil(now - seenAt),
    }));
  }
}
