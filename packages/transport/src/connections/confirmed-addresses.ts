import type { PeerId } from "@mosaik/primitives";
import { reachabilityLimits as limits } from "../config.ts";

/**
 * The addresses at which peers say that they have reached this node. A peer can lie, so each peer stands for one
 * address at most. An address stays when its testers leave, because it is needed most when a seed has stopped.
 *
 * All peers together can add four addresses. Each has the node's own port, is neither loopback nor link-local, and
 * counts only after a direct connection from its tester has arrived. The node cannot see which address was dialled, so
 * a liar can keep its address alive while it stays connected. A refusal at such an address never counts as a crash.
 */
export class ConfirmedAddresses {
  readonly #addresses = new Map<string, { readonly testers: Set<PeerId>; failures: number }>();

  get all(): readonly string[] {
    return [...this.#addresses.keys()];
  }

  get isFull(): boolean {
    return this.#addresses.size >= limits.confirmedMax;
  }

  /** Adds an address in place of the tester's earlier address. Returns `false` if there is no room for it. */
  add(address: string, tester: PeerId): boolean {
    for (const [other, { testers }] of this.#addresses) {
      if (other !== address) testers.delete(tester);
      if (testers.size === 0) this.#addresses.delete(other);
    }
    if (this.isFull && !this.#addresses.has(address)) return false;
    const testers = this.#addresses.get(address)?.testers ?? new Set();
    if (testers.size < limits.asksMax) testers.add(tester);
    this.#addresses.set(address, { testers, failures: 0 });
    return true;
  }

  /**
   * Chooses who tests an address again. It may work only for some peers, so those who have reached it come first, and
   * each failure gives the turn to another peer.
   */
  nextTester(address: string, peers: readonly PeerId[]): PeerId | undefined {
    const known = this.#addresses.get(address);
    if (known === undefined || peers.length === 0) return undefined;
    const inTurn = [...new Set([...peers.filter((peer) => known.testers.has(peer)), ...peers])];
    return inTurn[known.failures % inTurn.length];
  }

  /** Records a repeated test. Returns `true` if that has withdrawn the address. */
  retested(address: string, hasAnswered: boolean): boolean {
    const known = this.#addresses.get(address);
    if (known === undefined) return false; // its tester has named another address meanwhile
    known.failures = hasAnswered ? 0 : known.failures + 1;
    return known.failures >= limits.failuresMax && this.#addresses.delete(address);
  }
}
