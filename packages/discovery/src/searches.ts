import type { Clock, Digest } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { differsOnlyInOffers } from "./catalog/entry.ts";
import type { Catalog, CatalogChange, OfferSearch, PeerEntry } from "./discovery.ts";

/** One call of `holdSearch`. */
interface Holder {
  readonly changed: (() => void) | undefined;
}

/**
 * The ids that this node searches for, and who has to look at the catalog again after a change. A node can have thousands
 * of searches, and offers are what changes most often, so a change of offers concerns only the holders of those ids. Every
 * other change, such as a new peer or a tag, concerns all holders.
 *
 * Invariants:
 * 1. A holder is called at the end of the turn, and once for all changes of that turn.
 * 2. A holder is not called after its disposal.
 */
export class Searches {
  /** The holders by kind and id. No inner map and no set is empty. */
  readonly #holders = new Map<string, Map<Digest, Set<Holder>>>();
  readonly #followingAll = new Set<Holder>();
  readonly #due = new Set<Holder>();
  readonly #turnEnd: OncePerTurn;
  readonly #ended: (kind: string, id: Digest) => void;
  #me: PeerEntry;

  /** @param ended - Called when the last holder of a search has disposed of it. */
  constructor(clock: Clock, me: PeerEntry, ended: (kind: string, id: Digest) => void) {
    this.#me = me;
    this.#ended = ended;
    this.#turnEnd = new OncePerTurn(clock, () => {
      for (const holder of [...this.#due]) if (this.#due.delete(holder)) holder.changed?.();
    });
  }

  /** Adds a holder to the search for an id. See `Discovery.holdSearch`. */
  hold(kind: string, id: Digest, changed?: () => void): OfferSearch {
    const holder = { changed };
    const ids = this.#holders.get(kind) ?? new Map<Digest, Set<Holder>>();
    const holders = ids.get(id) ?? new Set();
    this.#holders.set(kind, ids.set(id, holders.add(holder)));
    return {
      followAll: (isFollowing) => {
        if (isFollowing && holders.has(holder)) this.#followingAll.add(holder);
        else this.#followingAll.delete(holder);
      },
      [Symbol.dispose]: () => {
        if (!holders.delete(holder)) return;
        this.#followingAll.delete(holder);
        this.#due.delete(holder);
        if (holders.size > 0) return;
        ids.delete(id);
        if (ids.size === 0) this.#holders.delete(kind);
        this.#ended(kind, id);
      },
    };
  }

  /** Handles a new snapshot of the catalog. It is the only sign that this node's own entry has changed. */
  catalogChanged({ me }: Catalog): void {
    const before = this.#me;
    this.#me = me;
    if (me === before || differsOnlyInOffers(before, me)) this.#schedule(this.#followingAll);
    else this.notifyAll();
  }

  /** Handles a change of another peer's entry. */
  apply(event: CatalogChange): void {
    if (event.kind !== "updated" || !differsOnlyInOffers(event.previous, event.entry))
      return this.notifyAll();
    const { previous, entry } = event;
    this.#notifyUnlisted(previous, entry);
    this.#notifyUnlisted(entry, previous);
    // An entry that has just outgrown its limit may hide any id, and the peer is asked about the ids that are looked up.
    for (const kind of entry.more?.keys() ?? []) {
      if (!previous.more?.has(kind)) this.#notifyKind(kind);
    }
  }

  /** Notifies the holders of some ids. */
  notify(kind: string, ids: Iterable<Digest>): void {
    for (const id of ids) this.#schedule(this.#holders.get(kind)?.get(id) ?? []);
  }

  /** Notifies every holder. */
  notifyAll(): void {
    for (const kind of this.#holders.keys()) this.#notifyKind(kind);
  }

  #notifyKind(kind: string): void {
    for (const holders of this.#holders.get(kind)?.values() ?? []) this.#schedule(holders);
  }

  /** Notifies the holders of the ids that `entry` lists, and `other` does not. */
  #notifyUnlisted(entry: PeerEntry, other: PeerEntry): void {
    for (const [kind, ids] of entry.offers) {
      const unlisted = [...ids].filter((id) => !other.offers.get(kind)?.has(id));
      this.notify(kind, unlisted);
    }
  }

  #schedule(holders: Iterable<Holder>): void {
    for (const holder of holders) if (holder.changed !== undefined) this.#due.add(holder);
    if (this.#due.size > 0) this.#turnEnd.schedule();
  }
}
