import type { PeerId } from "@mosaik/primitives";

/** What all producers of a node keep for the case of a lost connection. Beyond these limits, consumers get gaps. */
export const keptLimits = {
  /** The memory of all kept items, which is enough for 32 full queues. */
  bytesMax: 256 * 1024 * 1024,
  /** The memory of the items for one peer, so that it cannot crowd out the others. */
  bytesPerPeerMax: 64 * 1024 * 1024,
  /** The memory is measured after this many new bytes, so it can exceed its limits by this much. */
  measureBytes: 4 * 1024 * 1024,
  /** The absent consumers of all peers. */
  absentMax: 8_192,
  /** The absent consumers of one peer, which is about as many links as a connection carries. */
  absentPerPeerMax: 1_024,
} as const;

/** The kept items of one producer, as the budget sees them. */
export interface BudgetedItems {
  /** True if they are given up before any others. */
  readonly isEvictedFirst?: boolean;
  /** The memory that they use, in bytes. */
  readonly bytes: number;
  /** The memory that the items for each peer use. Bytes that peers share count for each of them. */
  bytesByPeer(): ReadonlyMap<PeerId, number>;
  /** Gives up the oldest items, for one peer or for all, until the rest uses at most so many bytes. */
  shrinkTo(bytes: number, peer?: PeerId): void;
}

/** What one producer keeps, for one peer or for all. */
interface Holding {
  readonly items: BudgetedItems;
  readonly bytes: number;
}

/**
 * Limits what all producers of a node keep for consumers that may lose their connection, or have lost it. It is apart
 * from the memory of the queues, so that absent consumers never slow down or disconnect the present consumers.
 */
export class KeptBudget {
  readonly #producers = new Set<BudgetedItems>();
  readonly #absentByPeer = new Map<PeerId, number>();
  /** The places that an absent consumer of another kind may take over, oldest first. */
  readonly #evictable = new Set<{ readonly peer: PeerId; readonly evict: () => void }>();
  #absent = 0;
  #bytes = 0;
  /** The bytes that were added since the limits were last enforced. */
  #newBytes = 0;

  /** Includes the items of a producer, until the result is disposed. */
  add(items: BudgetedItems): Disposable {
    this.#producers.add(items);
    return { [Symbol.dispose]: () => void this.#producers.delete(items) };
  }

  /**
   * Takes the place of an absent consumer, until the result is disposed. Returns `undefined` if none is free.
   *
   * @param evict - Set if a consumer without this function may take the place over. It must dispose of the result.
   */
  admitAbsent(peer: PeerId, evict?: () => void): Disposable | undefined {
    const isPeerFull = (this.#absentByPeer.get(peer) ?? 0) >= keptLimits.absentPerPeerMax;
    if (isPeerFull || this.#absent >= keptLimits.absentMax) {
      if (evict !== undefined) return undefined;
      const oldest = [...this.#evictable].find((each) => !isPeerFull || each.peer === peer);
      if (oldest === undefined) return undefined;
      oldest.evict();
    }
    const evictable = evict && { peer, evict };
    if (evictable !== undefined) this.#evictable.add(evictable);
    this.#countAbsent(peer, 1);
    return {
      [Symbol.dispose]: () => {
        if (evictable !== undefined) this.#evictable.delete(evictable);
        this.#countAbsent(peer, -1);
      },
    };
  }

  /** Counts bytes that a producer has begun to keep, or has freed if they are negative. It may shrink any producer's items. */
  count(bytes: number): void {
    this.#bytes += bytes;
    if (bytes <= 0 || this.#bytes <= keptLimits.bytesPerPeerMax) return;
    this.#newBytes += bytes;
    if (this.#newBytes < keptLimits.measureBytes) return;
    this.#newBytes = 0;
    this.#enforce();
  }

  #countAbsent(peer: PeerId, by: 1 | -1): void {
    const absent = (this.#absentByPeer.get(peer) ?? 0) + by;
    if (absent === 0) this.#absentByPeer.delete(peer);
    else this.#absentByPeer.set(peer, absent);
    this.#absent += by;
  }

  /** The shares come first, so that a peer which exceeds its share costs the others nothing. */
  #enforce(): void {
    const byPeer = new Map<PeerId, Holding[]>();
    for (const items of this.#producers) {
      for (const [peer, bytes] of items.bytesByPeer()) {
        const holdings = byPeer.get(peer) ?? [];
        holdings.push({ items, bytes });
        byPeer.set(peer, holdings);
      }
    }
    for (const [peer, holdings] of byPeer) shrink(holdings, keptLimits.bytesPerPeerMax, peer);
    const all = Array.from(this.#producers, (items) => ({ items, bytes: items.bytes }));
    shrink(all, keptLimits.bytesMax);
  }
}

/** Shrinks holdings until all of them together are within a limit: those that are evicted first, and then the largest. */
function shrink(holdings: readonly Holding[], bytesMax: number, peer?: PeerId): void {
  let excess = holdings.reduce((sum, { bytes }) => sum + bytes, 0) - bytesMax;
  if (excess <= 0) return;
  const rankOf = ({ items }: Holding): number => (items.isEvictedFirst ? 0 : 1);
  const ordered = holdings.toSorted(
    (one, other) => rankOf(one) - rankOf(other) || other.bytes - one.bytes,
  );
  for (const { items, bytes } of ordered) {
    items.shrinkTo(Math.max(0, bytes - excess), peer);
    excess -= bytes;
    if (excess <= 0) return;
  }
}
