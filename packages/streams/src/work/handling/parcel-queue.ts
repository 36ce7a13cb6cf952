import { LinkedList } from "../linked-list.ts";
import type { Settlements } from "./assignments.ts";
import type { Parcel, ParcelState } from "./parcel.ts";

/** The parcels of one producer that have the same state, linked by their `nextAlike`. */
interface AlikeParcels {
  first: Parcel | undefined;
  last: Parcel | undefined;
}

/**
 * Parcels that wait for a handler, oldest first. It finds the parcels that can share a batch in
 * constant time each, however they are interleaved with others.
 */
export class ParcelQueue {
  readonly #all = new LinkedList<Parcel>();
  readonly #alike = new WeakMap<Settlements, Record<ParcelState, AlikeParcels>>();

  get oldest(): Parcel | undefined {
    return this.#all.first;
  }

  /** Adds a parcel. Its state must not change until it is taken. */
  push(parcel: Parcel): void {
    const alike = this.#alikeOf(parcel.settlements, parcel.state);
    if (alike.last === undefined) alike.first = parcel;
    else alike.last.nextAlike = parcel;
    alike.last = parcel;
    this.#all.append(parcel);
  }

  /** Removes and returns the oldest parcel of a producer that has this state, if there is one. */
  take(settlements: Settlements, state: ParcelState): Parcel | undefined {
    if (this.oldest === undefined) return undefined;
    const alike = this.#alikeOf(settlements, state);
    const parcel = alike.first;
    if (parcel === undefined) return undefined;
    alike.first = parcel.nextAlike;
    if (alike.first === undefined) alike.last = undefined;
    parcel.nextAlike = undefined;
    this.#all.remove(parcel);
    return parcel;
  }

  /** Removes all parcels, and gives them back to their producers. */
  giveBack(): void {
    for (let parcel = this.oldest; parcel !== undefined; parcel = this.oldest) {
      this.take(parcel.settlements, parcel.state);
      parcel.giveBack("not-begun");
    }
  }

  /** Removes the parcels of a producer. */
  drop(settlements: Settlements): void {
    for (const { first } of Object.values(this.#alike.get(settlements) ?? {})) {
      for (let parcel = first; parcel !== undefined; parcel = parcel.nextAlike)
        this.#all.remove(parcel);
    }
    this.#alike.delete(settlements);
  }

  #alikeOf(settlements: Settlements, state: ParcelState): AlikeParcels {
    let byState = this.#alike.get(settlements);
    if (byState === undefined) {
      byState = { fresh: noParcels(), suspect: noParcels(), failed: noParcels() };
      this.#alike.set(settlements, byState);
    }
    return byState[state];
  }
}

function noParcels(): AlikeParcels {
  return { first: undefined, last: undefined };
}
