import { MosaikError } from "@mosaik/primitives";
import { costs, reservationLimits, reservationMs } from "../config.ts";
import type { Budget } from "./budget.ts";
import type { CollectionKeys, Head, Reservation, ReservationState } from "./head.ts";
import { type KeySpan, RangeSet } from "./transaction/range-set.ts";

export const noReservations: ReservationState = {
  queue: [],
  charges: [],
  dueAt: null,
};

/** Keys by the names of their collections. */
export class KeysByCollection {
  readonly #sets = new Map<string, RangeSet>();

  add(name: string, span: KeySpan): void {
    const set = this.#sets.get(name) ?? new RangeSet();
    this.#sets.set(name, set);
    set.add(span);
  }

  overlaps(keys: readonly CollectionKeys[]): boolean {
    return keys.some(({ name, spans }) => {
      const set = this.#sets.get(name);
      return set !== undefined && spans.some((span) => set.overlaps(span));
    });
  }
}

/**
 * The keys that transactions have reserved because they kept losing. A reservation only delays other writes. Commits
 * check their reads as always, so nothing here can make a transaction commit wrongly.
 *
 * 1. Reservations that share a key are held one after the other, in the order of their requests.
 * 2. A reservation is held for at most `reservationMs`.
 * 3. If it has held up a write, its collections rest afterwards for as long as it was held. No reservation begins in
 *    them until then, so the write waits only for reservations that had begun before it.
 * 4. A client is charged twice the time for which it has held keys, and is passed over while it owes more than
 *    `reservationMs`. In the long run it therefore holds keys for at most half of the time.
 */
export class Reservations {
  readonly #head: Head;
  readonly #budget: Budget;

  constructor(head: Head, budget: Budget) {
    this.#head = head;
    this.#budget = budget;
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** The time at which {@link review} has something to do. The leader commits that time if no write does. */
  get dueAt(): number {
    return this.#head.reservations.dueAt ?? Number.POSITIVE_INFINITY;
  }

  get held(): Reservation[] {
    return this.#queue.filter(({ state }) => state === "held");
  }

  get #queue(): readonly Reservation[] {
    return this.#head.reservations.queue;
  }

  /** Adds a reservation to the queue, or keeps its place there. It can only begin at the end of the command. */
  request(peer: string, id: number, keys: readonly CollectionKeys[]): "waiting" | "held" {
    if (bytesOfKeys(keys) > reservationLimits.bytes)
      throw new MosaikError("TOO_LARGE", "the reservation has too many keys");
    const head = this.#head;
    // A client asks again after `reservationMs`. If it has crashed, its reservation leaves the queue.
    const until = head.now + 2 * reservationMs;
    const own = this.#openOf(peer);
    const known = own.find((one) => one.id === id);
    if (known?.state === "held") return "held";
    if (known !== undefined) this.#replace(known, { until });
    else {
      const isFull =
        own.length >= reservationLimits.perClient || this.#queue.length >= reservationLimits.total;
      if (isFull) throw new MosaikError("OVERLOADED", "too many transactions have reserved keys");
      const token = ++head.version;
      const added = { token, peer, id, keys, state: "waiting", until, hasHeldUp: false } as const;
      head.reservations = { ...head.reservations, queue: [...this.#queue, added], dueAt: head.now };
    }
    return "waiting";
  }

  /** Ends a reservation, if it is still there. The next one can only begin at the end of the command. */
  end(peer: string, id: number): void {
    const known = this.#openOf(peer).find((one) => one.id === id);
    if (known !== undefined) this.#end(known);
  }

  /** The reservations that are held on any of these keys. */
  inTheWayOf(changed: KeysByCollection): Reservation[] {
    const { now } = this.#head;
    return this.held.filter(({ until, keys }) => until > now && changed.overlaps(keys));
  }

  /** Notes that a write is waiting for a reservation. */
  holdUp(reservation: Reservation): void {
    if (!reservation.hasHeldUp) this.#replace(reservation, { hasHeldUp: true });
  }

  /** Ends the reservations whose time is over, and begins those whose turn has come. */
  review(): void {
    const head = this.#head;
    const { now } = head;
    if (now < this.dueAt) return;
    for (const one of this.#queue) if (one.until <= now) this.#end(one);
    const charges = head.reservations.charges.filter(({ paidAt }) => paidAt > now);
    const readyAt = new Map(charges.map(({ peer, paidAt }) => [peer, paidAt - reservationMs]));
    const taken = new KeysByCollection();
    const take = ({ keys }: Reservation): void => {
      for (const { name, spans } of keys) for (const span of spans) taken.add(name, span);
    };
    this.held.forEach(take);
    const resting = new Set(
      this.#queue.flatMap(({ hasHeldUp, keys }) => (hasHeldUp ? keys.map(({ name }) => name) : [])),
    );
    let dueAt = Number.POSITIVE_INFINITY;
    const queue = this.#queue.map((one): Reservation => {
      for (const { spans } of one.keys) this.#budget.add(spans.length * costs.lookup);
      if (one.state !== "waiting") return one;
      const clientReadyAt = readyAt.get(one.peer) ?? now;
      if (clientReadyAt > now) {
        dueAt = Math.min(dueAt, clientReadyAt);
        return one;
      }
      const mustWait = taken.overlaps(one.keys) || one.keys.some(({ name }) => resting.has(name));
      // Even if it waits, later reservations must not take its keys, or a large one might never get all of them.
      take(one);
      return mustWait ? one : { ...one, state: "held", until: now + reservationMs };
    });
    for (const { until } of queue) dueAt = Math.min(dueAt, until);
    head.reservations = { queue, charges, dueAt: queue.length === 0 ? null : dueAt };
  }

  #openOf(peer: string): Reservation[] {
    this.#budget.charge(this.#queue.length * costs.step);
    return this.#queue.filter((one) => one.peer === peer && one.state !== "resting");
  }

  #end(ended: Reservation): void {
    const head = this.#head;
    const { now } = head;
    let { queue, charges } = head.reservations;
    queue = queue.filter((one) => one !== ended);
    if (ended.state === "held") {
      const heldMs = reservationMs - Math.max(0, ended.until - now);
      const before = charges.find(({ peer }) => peer === ended.peer);
      const paidAt = Math.max(before?.paidAt ?? now, now) + 2 * heldMs;
      const others = charges.filter((one) => one !== before).slice(-reservationLimits.total);
      charges = [...others, { peer: ended.peer, paidAt }];
      const until = now + Math.max(heldMs, reservationLimits.restMsMin);
      if (ended.hasHeldUp) queue = [...queue, { ...ended, state: "resting", until }];
    }
    head.reservations = { queue, charges, dueAt: now };
  }

  /** The state is never changed in place, because a snapshot that is being written may share it. */
  #replace(before: Reservation, change: Partial<Reservation>): void {
    const queue = this.#queue.map((one) => (one === before ? { ...one, ...change } : one));
    this.#head.reservations = { ...this.#head.reservations, queue };
  }
}

/** The size of the keys of a reservation, as `reservationLimits.bytes` counts it. */
export function bytesOfKeys(keys: readonly CollectionKeys[]): number {
  let bytes = 0;
  for (const { name, spans } of keys) {
    bytes += name.length;
    for (const { start, end } of spans) bytes += start.length + end.length + 8;
  }
  return bytes;
}
