import { invariant, type PeerId } from "@mosaik/primitives";

/**
 * A limited number of places that all peers share, such as open links. A peer gets another place only while it has
 * fewer than are still free. So one peer takes at most half of them, and a peer without any gets the last one.
 */
export class SharedPlaces {
  readonly #byPeer = new Map<PeerId, number>();
  #free: number;

  constructor(places: number) {
    this.#free = places;
  }

  /** Takes a place for a peer. Returns false if the peer has its share already. */
  take(peer: PeerId): boolean {
    const taken = this.#byPeer.get(peer) ?? 0;
    if (taken >= this.#free) return false;
    this.#byPeer.set(peer, taken + 1);
    this.#free--;
    return true;
  }

  /** Frees a place that {@link take} has given to a peer. */
  release(peer: PeerId): void {
    const taken = this.#byPeer.get(peer) ?? 0;
    invariant(taken > 0, "a peer releases only places that it has taken");
    if (taken === 1) this.#byPeer.delete(peer);
    else this.#byPeer.set(peer, taken - 1);
    this.#free++;
  }
}
