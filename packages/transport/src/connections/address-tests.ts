import { isMosaikError, type PeerId } from "@mosaik/primitives";
import { Deadline, waitAtMost } from "@mosaik/primitives/internal";
import { announcedAddressesMax, reachabilityLimits as limits } from "../config.ts";
import {
  type AddressControl,
  type Connection,
  pathOf,
  type ReachabilityPorts,
  type Transport,
} from "../transport.ts";
import { ConfirmedAddresses } from "./confirmed-addresses.ts";
import { listenersAmong, observedAddresses } from "./observed-addresses.ts";
import { type DialBackAnswer, type DialBackRequest, ReachProtocol } from "./reach-protocol.ts";
import { replyOf } from "./reply.ts";

/** Options of {@link AddressTests}. */
export interface AddressTestsInit extends Pick<ReachabilityPorts, "connections" | "clock" | "log"> {
  readonly transport: Pick<Transport, "addresses" | "isLearnedAddress">;
  /** It is absent if the node has `announce`, and so learns nothing. */
  readonly addressControl?: AddressControl | undefined;
}

/** A running test, which waits for the connection of its tester. */
interface Trial {
  readonly arrived: () => void;
  readonly ended: Promise<void>;
}

/**
 * Asks peers to dial this node, and has the transport announce the addresses that have answered. Such an address is
 * *learned* if none of the node's interfaces has it, as behind a port that Docker publishes.
 */
export class AddressTests {
  readonly #init: AddressTestsInit;
  readonly #confirmed = new ConfirmedAddresses();
  readonly #trials = new Map<PeerId, Trial>();
  /** The connected peers that {@link explore} has asked. */
  readonly #explored = new Set<PeerId>();
  /** The connected peers that have not answered. Browsers never do, and the others get another chance. */
  readonly #unanswered = new Map<PeerId, "unable" | "silent">();
  #isRetesting = false;

  constructor(init: AddressTestsInit) {
    this.#init = init;
  }

  /** See `ReachabilityWatch.claimTrial`. */
  claimTrial({ peer, address }: Connection): boolean {
    const trial = this.#trials.get(peer);
    if (pathOf(address) === "direct") trial?.arrived();
    return trial !== undefined;
  }

  /**
   * Asks a peer to dial this node at any address. The result has `reachedAt` only if the node announces that address.
   *
   * @throws if the peer does not answer.
   */
  async test(
    peer: PeerId,
    { wantsRelay }: Pick<DialBackRequest, "wantsRelay">,
  ): Promise<DialBackAnswer> {
    const { transport, addressControl } = this.#init;
    const direct = transport.addresses.value.filter((one) => pathOf(one) === "direct");
    const answer = await this.#request(peer, {
      addresses: direct.slice(0, announcedAddressesMax),
      listeners: this.#confirmed.isFull ? [] : this.#listeners(),
      wantsRelay,
    });
    const { reachedAt } = answer;
    if (reachedAt === undefined) return answer;
    const isPlausible = observedAddresses(reachedAt, this.#listeners()).includes(reachedAt);
    if (isPlausible && this.#confirmed.add(reachedAt, peer)) {
      addressControl?.setConfirmed(this.#confirmed.all);
      return answer;
    }
    // An address in `announce` may have a name or a peer id, which the tester does not repeat.
    const isAnnounced = addressControl === undefined || direct.includes(reachedAt);
    return isAnnounced ? answer : { ...answer, reachedAt: undefined };
  }

  /**
   * Asks a few peers, also those that have dialled this node, only to learn addresses. Their failures mean nothing,
   * because they may have come through a load balancer or another port.
   */
  explore(): void {
    if (this.#listeners().length === 0) return;
    for (const peer of this.#testers()) {
      if (this.#explored.size >= limits.asksMax) return;
      if (this.#explored.has(peer)) continue;
      this.#explored.add(peer);
      this.learnFrom(peer);
    }
  }

  /** Asks one peer, only to learn an address. */
  learnFrom(peer: PeerId): void {
    this.test(peer, { wantsRelay: false }).catch((error) => this.#gotNoAnswer(peer, error));
  }

  /** Tests each learned address once more. Resolves with `true` if an address was withdrawn. */
  async retest(): Promise<boolean> {
    if (this.#isRetesting) return false;
    this.#isRetesting = true;
    let hasWithdrawn = false;
    for (const address of this.#confirmed.all) {
      if (this.#init.transport.isLearnedAddress?.(address) && (await this.#retest(address)))
        hasWithdrawn = true;
    }
    // Silent peers wait until nobody else is left, so that they cannot keep an address from being tested.
    if (this.#testers().length === 0) {
      for (const [peer, why] of this.#unanswered)
        if (why === "silent") this.#unanswered.delete(peer);
    }
    // The port may have been opened since.
    if (this.#confirmed.all.length === 0) this.#explored.clear();
    this.#isRetesting = false;
    return hasWithdrawn;
  }

  async #retest(address: string): Promise<boolean> {
    const peer = this.#confirmed.nextTester(address, this.#testers());
    if (peer === undefined) return false;
    try {
      const { reachedAt } = await this.#request(peer, {
        addresses: [address],
        listeners: [],
        wantsRelay: false,
      });
      if (!this.#confirmed.retested(address, reachedAt !== undefined)) return false;
    } catch (error) {
      this.#gotNoAnswer(peer, error);
      return false;
    }
    this.#init.log.info("peers no longer reach this node at a learned address", { address });
    this.#init.addressControl?.setConfirmed(this.#confirmed.all);
    return true;
  }

  #listeners(): readonly string[] {
    return listenersAmong(this.#init.addressControl?.listening() ?? []);
  }

  /** Forgets the peers that have left, and returns those on other machines that are connected directly. */
  #testers(): readonly PeerId[] {
    const open = this.#init.connections.connections.value;
    for (const peers of [this.#explored, this.#unanswered]) {
      for (const peer of peers.keys()) if (!open.has(peer)) peers.delete(peer);
    }
    return [...open].flatMap(([peer, { isFromHere, address }]) =>
      isFromHere || pathOf(address) !== "direct" || this.#unanswered.has(peer) ? [] : [peer],
    );
  }

  #gotNoAnswer(peer: PeerId, error: unknown): void {
    this.#explored.delete(peer);
    this.#unanswered.set(peer, isMosaikError(error, "UNSUPPORTED") ? "unable" : "silent");
    this.#init.log.debug("a peer did not test the addresses of this node", { peer, error });
  }

  /** Runs one test. A success counts only if the tester's connection has arrived. */
  async #request(peer: PeerId, request: DialBackRequest): Promise<DialBackAnswer> {
    // A connection does not say to which test it belongs, so a peer runs one at a time.
    while (this.#trials.has(peer)) await this.#trials.get(peer)?.ended;
    const { connections, clock } = this.#init;
    const arrival = Promise.withResolvers<void>();
    const end = Promise.withResolvers<void>();
    this.#trials.set(peer, { arrived: arrival.resolve, ended: end.promise });
    using deadline = new Deadline(clock, limits.answerMs);
    try {
      const link = await connections.open(ReachProtocol, peer, { signal: deadline.signal });
      using _ = { [Symbol.dispose]: () => link.close() };
      const answer = await replyOf(link, { kind: "dial", ...request }, deadline.signal);
      if (answer.kind !== "dialled") return { relays: false };
      if (answer.reachedAt === undefined) return answer;
      // The end that dials finishes its handshake first, so the answer can overtake the connection.
      const hasArrived = await waitAtMost(clock, limits.dialMs, arrival.promise);
      return hasArrived ? answer : { ...answer, reachedAt: undefined };
    } finally {
      this.#trials.delete(peer);
      end.resolve();
    }
  }
}
