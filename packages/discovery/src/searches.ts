import type { Clock, Digest } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { differsOnlyInOffers } from "./catalog/entry.ts";
import type { Catalog, CatalogChange, OfferSearch, PeerEntry } from "./discovery.ts";
import { concernsManyOffers, selectors } from "./partial/selectors.ts";

/** One call of `holdSearch`. */
interface Holder {
  readonly kind: string;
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
  /** The holders by the selector of their offer. No set is empty. */
  readonly #holders = new Map<string, Set<Holder>>();
  readonly #followingAll = new Set<Holder>();
  readonly #due = new Set<Holder>();
  #hasCatalogChanged = false;
  readonly #turnEnd: OncePerTurn;
  readonly #ended: (kind: string, id: Digest) => void;
  #me: PeerEntry;

  /** @param ended - Called when the last holder of a search has disposed of it. */
  constructor(clock: Clock, me: PeerEntry, ended: (kind: string, id: Digest) => void) {
    this.#me = me;
    this.#ended = ended;
    this.#turnEnd = new OncePerTurn(clock, () => this.#callDue());
  }

  /** Adds a holder to the search for an id. See `Discovery.holdSearch`. */
  hold(kind: string, id: Digest, changed?: () => void): OfferSearch {
    const holder = { kind, changed };
    const selector = selectors.offer(kind, id);
    const holders = this.#holders.get(selector) ?? new Set();
    this.#holders.set(selector, holders.add(holder));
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
        this.#holders.delete(selector);
        this.#ended(kind, id);
      },
    };
  }

  /** Handles a new snapshot of the catalog. It is the only sign that this node's own entry has changed. */
  catalogChanged({ me }: Catalog): void {
    const before = this.#me;
    this.#me = me;
    if (me !== before && !differsOnlyInOffers(before, me)) this.notifyAll();
    if (this.#followingAll.size === 0) return;
    this.#hasCatalogChanged = true;
    this.#turnEnd.schedule();
  }

  /** Handles a change of another peer's entry. */
  apply(event: CatalogChange): void {
    if (event.kind !== "updated" || !differsOnlyInOffers(event.previous, event.entry))
      return this.notifyAll();
    const { previous, entry } = event;
    this.#notifyDifference(previous, entry);
    this.#notifyDifference(entry, previous);
    // An entry that has just outgrown its limit may hide any id, and the peer is asked about the ids that are looked up.
    for (const kind of entry.more?.keys() ?? []) {
      if (!previous.more?.has(kind)) this.notifyAll(kind);
    }
  }

  /** Handles the answer of a partial catalog's source about some selectors. */
  sourceAnswered(answered: readonly string[]): void {
    if (answered.some(concernsManyOffers)) return this.notifyAll();
    for (const selector of answered) this.#schedule(this.#holders.get(selector) ?? []);
  }

  /** Notifies the holders of some ids. */
  notify(kind: string, ids: Iterable<Digest>): void {
    for (const id of ids) this.#schedule(this.#holders.get(selectors.offer(kind, id)) ?? []);
  }

  /** Notifies every holder, or those of one kind. */
  notifyAll(kind?: string): void {
    for (const holders of this.#holders.values())
      this.#schedule([...holders].filter((holder) => kind === undefined || holder.kind === kind));
  }

  /** Notifies the holders of the ids that `entry` lists, and `other` does not. */
  #notifyDifference(entry: PeerEntry, other: PeerEntry): void {
    for (const [kind, ids] of entry.offers) {
      const difference = [...ids].filter((id) => !other.offers.get(kind)?.has(id));
      this.notify(kind, difference);
    }
  }

  #schedule(holders: Iterable<Holder>): void {
    for (const holder of holders) if (holder.changed !== undefined) this.#due.add(holder);
    if (this.#due.size > 0) this.#turnEnd.schedule();
  }

  #callDue(): void {
    if (this.#hasCatalogChanged) for (const holder of this.#followingAll) this.#due.add(holder);
    this.#hasCatalogChanged = false;
    for (const holder of [...this.#due]) if (this.#due.delete(holder)) holder.changed?.();
  }
}
