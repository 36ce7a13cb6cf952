import { CircuitBreaker, invariant, workerCircuit } from "@mosaik/primitives/internal";
import type { GroupItem } from "./work-queue.ts";

/**
 * The circuits of the members of a consumer group. A member that throws at once always has room, so
 * without them it would get most items, and delay each of them and its key.
 *
 * A member is healthy if its circuit is closed and it is not stuck.
 *
 * Invariants:
 * 1. A member with an open circuit gets only trials, and the items that no healthy member can read.
 *    So no circuit counts while no member is healthy.
 * 2. If a circuit closes while no member is healthy, all close, because they probably had the same cause.
 */
export class MemberCircuits<Member extends object> {
  readonly #circuits = new Map<Member, CircuitBreaker>();
  /** The members that are reported as stuck. No item should wait for them. */
  stuck: ReadonlySet<Member> = new Set();

  add(member: Member): void {
    this.#circuits.set(member, new CircuitBreaker(workerCircuit));
  }

  remove(member: Member): void {
    this.#circuits.delete(member);
  }

  /** True if the member's circuit keeps items away from it. */
  isAvoided(member: Member): boolean {
    return this.#of(member).isOpen && this.#healthy().length > 0;
  }

  /** Decides whether an avoided member gets the parcel that begins with this item. That may start a trial. */
  admit(member: Member, item: GroupItem, now: number): boolean {
    return this.#needsOthers(item) || this.#of(member).start(now);
  }

  /** Answers as {@link admit} would, but starts no trial. */
  wouldAdmit(member: Member, item: GroupItem, now: number): boolean {
    return this.#needsOthers(item) || this.#of(member).allows(now);
  }

  /** Records that a member has finished items. */
  succeed(member: Member): void {
    const own = this.#of(member);
    if (own.isOpen && this.#healthy().length === 0) {
      for (const circuit of this.#circuits.values()) circuit.succeed();
    } else own.succeed();
  }

  /** Records that a member has given back parcels, of which `firstFailures` have failed for the first time. */
  giveBack(member: Member, firstFailures: number, now: number): void {
    const circuit = this.#of(member);
    for (let count = 0; count < firstFailures; count++) circuit.fail(now);
    // An item that fails again may be bad itself, so it uses up no trial. Nor does an item that was not handled.
    circuit.release();
  }

  /** True if no healthy member can read the item. */
  #needsOthers({ unreadableFor }: GroupItem): boolean {
    return this.#healthy().every((other) => unreadableFor?.has(other));
  }

  #healthy(): Member[] {
    const members = [...this.#circuits.keys()];
    return members.filter((member) => !this.#of(member).isOpen && !this.stuck.has(member));
  }

  #of(member: Member): CircuitBreaker {
    const circuit = this.#circuits.get(member);
    invariant(circuit !== undefined, "each member has a circuit");
    return circuit;
  }
}
