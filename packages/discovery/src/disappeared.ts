import type { PeerId } from "@mosaik/primitives";
import { programOf } from "@mosaik/primitives/internal";
import { disappearedLimits } from "./config.ts";
import type { CatalogChange, PeerEntry } from "./discovery.ts";

/** A peer that disappeared. */
interface DisappearedRecord {
  /** Its last entry. */
  readonly entry: PeerEntry;
  /** When the peer was found missing, in milliseconds since 1970. */
  readonly at: number;
  /**
   * When the peer last answered on a connection to this node, in milliseconds since 1970. It is
   * `undefined` if the two were never connected.
   */
  readonly aliveAt: number | undefined;
  /** When this node first learned of the peer, in milliseconds since 1970. */
  readonly foundAt: number | undefined;
  /** True if an operator declared that it is gone for good. */
  readonly dismissed: boolean;
}

/** A peer that left gracefully after another run of its program had disappeared. It may have replaced that run. */
interface LeftRecord {
  readonly program: string;
  /** When this node first learned of the peer, and when the peer left, in milliseconds since 1970. */
  readonly foundAt: number;
  readonly at: number;
}

/** The peers that disappeared without a leave message in the last hour, and have not returned. */
export class DisappearedPeers {
  readonly #peers = new Map<PeerId, DisappearedRecord>();
  readonly #left = new Map<PeerId, LeftRecord>();
  readonly #aliveAt = new Map<PeerId, number>();
  readonly #foundAt = new Map<PeerId, number>();

  /** Records that a peer in the catalog was still alive at a wall-clock time. */
  noteAlive(peer: PeerId, at: number): void {
    this.#aliveAt.set(peer, at);
  }

  /** Applies an event that happened at a wall-clock time. */
  apply(event: Extract<CatalogChange, { kind: "discovered" | "departed" }>, at: number): void {
    const { entry } = event;
    // A peer that returns may only have been cut off, so it is not new.
    if (event.kind === "discovered")
      this.#foundAt.set(entry.peer, this.#peers.get(entry.peer)?.foundAt ?? at);
    this.#peers.delete(entry.peer);
    if (event.kind === "discovered") return;
    const foundAt = this.#foundAt.get(entry.peer);
    this.#foundAt.delete(entry.peer);
    const aliveAt = this.#aliveAt.get(entry.peer);
    this.#aliveAt.delete(entry.peer);
    if (event.reason === "left") this.#noteLeft(entry, foundAt, at);
    if (event.reason === "left" || event.reason === "evicted") return;
    this.#peers.set(entry.peer, { entry, at, aliveAt, foundAt, dismissed: false });
    const [oldest] = this.#peers.keys();
    if (this.#peers.size > disappearedLimits.peersMax && oldest) this.#peers.delete(oldest);
  }

  /** Marks a peer as gone for good. Returns false if the peer is not remembered. */
  dismiss(peer: PeerId): boolean {
    const known = this.#peers.get(peer);
    if (known !== undefined) this.#peers.set(peer, { ...known, dismissed: true });
    return known !== undefined;
  }

  /** Forgets peers after an hour, or as soon as their leave message has arrived after all. */
  sweep(now: number, hasLeft: (peer: PeerId) => boolean): void {
    for (const [peer, { entry, foundAt, at }] of this.#peers) {
      if (now - at >= disappearedLimits.ageMaxMs) this.#peers.delete(peer);
      else if (hasLeft(peer)) {
        this.#peers.delete(peer);
        this.#noteLeft(entry, foundAt, at);
      }
    }
    for (const [peer, { at }] of this.#left) {
      if (now - at >= disappearedLimits.ageMaxMs) this.#left.delete(peer);
    }
  }

  /** The peers that have left since a disappearance. Each is listed once, under the last disappeared run of its program. */
  leftSince(): ReadonlyMap<PeerId, Record<string, { foundAt: number; at: number }>> {
    const lastRuns = new Map(this.all.map(({ entry }) => [programOf(entry.tags), entry.peer]));
    const lists = new Map<PeerId, Record<string, { foundAt: number; at: number }>>();
    for (const [peer, { program, foundAt, at }] of this.#left) {
      const run = lastRuns.get(program);
      if (run !== undefined) lists.set(run, { ...lists.get(run), [peer]: { foundAt, at } });
    }
    return lists;
  }

  /** The peers, in the order in which they disappeared. */
  get all(): readonly DisappearedRecord[] {
    return [...this.#peers.values()];
  }

  #noteLeft({ peer, tags }: PeerEntry, foundAt: number | undefined, at: number): void {
    const program = programOf(tags);
    if (foundAt === undefined || !this.all.some(({ entry }) => programOf(entry.tags) === program))
      return;
    // A peer that keeps its key may leave several times, and counts as one run.
    const firstFoundAt = this.#left.get(peer)?.foundAt ?? foundAt;
    this.#left.delete(peer);
    this.#left.set(peer, { program, foundAt: firstFoundAt, at });
    const [oldest] = this.#left.keys();
    if (this.#left.size > disappearedLimits.peersMax && oldest) this.#left.delete(oldest);
  }
}
