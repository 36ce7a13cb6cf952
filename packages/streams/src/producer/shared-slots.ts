import type { PeerId } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";

/**
 * A limited number of slots that all peers share, such as open links. A peer gets another slot only
 * while it holds fewer slots than are still free. A single peer therefore takes at most half of
 * them, and a peer without a slot can get the last one.
 */
export class SharedSlots {
  readonly #byPeer = new Map<PeerId, number>();
  #free: number;

  constructor(slots: number) {
    this.#free = slots;
  }

  /** Takes a slot for a peer. Returns false if the peer already has its share. */
  take(peer: PeerId): boolean {
    const taken = this.#byPeer.get(peer) ?? 0;
    if (taken >= this.#free) return false;
    this.#byPeer.set(peer, taken + 1);
    this.#free--;
    return true;
  }

  /** Frees a slot that {@link take} has given to a peer. */
  release(peer: PeerId): void {
    const taken = this.#byPeer.get(peer) ?? 0;
    invariant(taken > 0, "a peer releases only slots that it has taken");
    if (taken === 1) this.#byPeer.delete(peer);
    else this.#byPeer.set(peer, taken - 1);
    this.#free++;
  }
}
