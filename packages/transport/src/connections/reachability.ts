import type { Infer, PeerId, Timer } from "@mosaik/primitives";
import { Deadline, every, waitAtMost } from "@mosaik/primitives/internal";
import { reachabilityLimits as limits } from "../config.ts";
import { defineProblem, type ProblemReporter } from "../diagnostics/problem.ts";
import { ReachabilitySection } from "../diagnostics/sections.ts";
import type { Link } from "../protocol.ts";
import type { ConnectionInfo } from "../service.ts";
import {
  type Connection,
  pathOf,
  type ReachabilityPorts,
  type ReachabilityWatch,
  type RelayControl,
} from "../transport.ts";
import { AddressTests, type AddressTestsInit } from "./address-tests.ts";
import { HolePunching, type HolePunchingInit } from "./hole-punching.ts";
import { observedAddresses } from "./observed-addresses.ts";
import { type DialBackRequest, type ReachMessage, ReachProtocol } from "./reach-protocol.ts";

/** This is only a notice, because a client behind a load balancer works without being dialled. */
export const NodeUnreachable = defineProblem("node.unreachable", {
  severity: "notice",
  title: (_, node) => `${node} cannot be dialled`,
  remedy: "open its port, set `announce`, or run a relay",
});

export const RelayExhausted = defineProblem<{ relay: string }>("relay.exhausted", {
  severity: "warning",
  title: (_, node) => `${node} has met the limit of a relay`,
  remedy: "raise the relay's limit, or let the nodes connect directly",
});

const relayRemedy =
  "raise `relay: { maxBytesPerHour }` there, or open the port of one of the nodes behind it";

/** Options of {@link Reachability}. */
export interface ReachabilityInit extends ReachabilityPorts, AddressTestsInit {
  readonly relays: RelayControl;
  readonly dialSimultaneously: HolePunchingInit["dial"];
}

/**
 * Finds out whether other nodes can dial this node, by asking its seeds and the first peers on
 * other machines that it has connected to. If any of them cannot reach the node, because it is
 * behind a NAT or a firewall, the node becomes reachable through relays.
 */
export class Reachability implements ReachabilityWatch {
  readonly #init: ReachabilityInit;
  readonly #answers = new Map<PeerId, "asked" | "reached" | "relays" | "failed">();
  readonly #seenAt = new Map<PeerId, string>();
  /** For each peer, the start time of the connection on which it was asked. */
  readonly #askedOn = new Map<PeerId, number>();
  /** One connected peer for each seed. A DNS name may stand for many, and asking them all would slow down a start. */
  readonly #seeds = new Map<string, PeerId>();
  /** The peers that have left a question unanswered since the last periodic check. */
  readonly #unanswered = new Set<PeerId>();
  readonly #dialling = new Set<PeerId>();
  readonly #tests: AddressTests;
  readonly #holePunching: HolePunching;
  readonly #ends: Disposable[];
  #own = "";
  #hasHadReservation = false;
  /** How many periodic checks in a row have found that peers offer to relay, and none reaches this node. */
  #relayedChecks = 0;
  /** Runs after an offer, while it is too early to report that no reservation has followed. */
  #reserving: Timer | undefined;
  readonly #problems: ProblemReporter;

  constructor(init: ReachabilityInit) {
    this.#init = init;
    this.#tests = new AddressTests(init);
    this.#problems = init.diagnostics.problems();
    const { connections, transport, diagnostics } = init;
    diagnostics.addSection(ReachabilitySection, () => this.#describe());
    this.#holePunching = new HolePunching({
      ...init,
      dial: init.dialSimultaneously,
      seenAt: this.#seenAt,
    });
    init.relays.onExhausted((ends, resumesInMs) => this.#tellExhausted(ends, resumesInMs));
    this.#ends = [
      this.#holePunching,
      { [Symbol.dispose]: every(init.clock, limits.askAgainMs, () => this.#askAgain()) },
      connections.serve(ReachProtocol, (link) => this.#serve(link)),
      connections.connections.subscribe((open) => this.#look(open)),
      transport.addresses.subscribe(() => this.#look(connections.connections.value)),
    ];
  }

  claimTrial(connection: Connection): boolean {
    return this.#tests.claimTrial(connection);
  }

  punch(peer: PeerId): Promise<Connection | undefined> {
    return this.#holePunching.connect(peer);
  }

  seedAnswered(seed: string, peer: PeerId): void {
    const open = this.#init.connections.connections.value;
    if (this.#seeds.has(seed) || !this.#canAsk(open.get(peer))) return;
    this.#seeds.set(seed, peer);
    this.#look(open);
  }

  close(): void {
    this.#problems[Symbol.dispose]();
    this.#reserving?.cancel();
    for (const end of this.#ends.splice(0)) end[Symbol.dispose]();
  }

  #describe(): Infer<typeof ReachabilitySection.value> {
    const answers = [...this.#answers].filter(([, answer]) => answer !== "asked");
    const failed = answers.filter(([, answer]) => answer !== "reached").map(([peer]) => peer);
    const viaRelays = this.#hasReservation();
    const state = answers.length === 0 ? "unknown" : failed.length === 0 ? "direct" : "hidden";
    return { state, viaRelays, reachedBy: answers.length - failed.length, failedBy: failed };
  }

  #hasReservation(): boolean {
    return this.#init.transport.addresses.value.some((one) => pathOf(one) !== "direct");
  }

  /**
   * A node that has lost its last relay asks every peer. A restarted seed starts its relay only when it
   * is asked, and peers in the node's own network may have taken its turn meanwhile.
   */
  #hasAskedEnough(): boolean {
    const hasLostRelays = this.#hasHadReservation && !this.#hasReservation();
    return this.#answers.size >= limits.asksMax && !hasLostRelays;
  }

  /** True for a direct connection that this node has dialled to another machine. */
  #canAsk(connection: ConnectionInfo | undefined): connection is ConnectionInfo {
    if (connection === undefined) return false;
    const { direction, address, isFromHere } = connection;
    const isDialled = direction === "outbound" && !this.#holePunching.hasOpened(address);
    return isDialled && !isFromHere && pathOf(address) === "direct";
  }

  /** Asks the seeds, and other peers as long as too few have answered. */
  #look(open: ReadonlyMap<PeerId, ConnectionInfo>): void {
    const own = this.#ownAddresses();
    if (own.join() !== this.#own) this.#answers.clear();
    this.#own = own.join();
    this.#hasHadReservation ||= this.#hasReservation();
    for (const [peer, since] of this.#askedOn) {
      if (open.get(peer)?.since.getTime() === since) continue; // a new connection has another port
      for (const facts of [this.#askedOn, this.#answers, this.#seenAt]) facts.delete(peer);
    }
    for (const [seed, peer] of this.#seeds) if (!open.has(peer)) this.#seeds.delete(seed);
    this.#report();
    if (own.length === 0) return;
    if (!this.#init.relays.isAutomatic) return this.#tests.explore();
    for (const peer of this.#seeds.values()) {
      // The first peers to answer are the nearest, and may all be behind the same NAT, so every seed is asked.
      // If it was too busy to answer, it is left alone until the next periodic check.
      if (!this.#unanswered.has(peer)) this.#askOnce(peer, open.get(peer));
    }
    for (const [peer, connection] of open) {
      if (this.#hasAskedEnough()) return;
      this.#askOnce(peer, connection);
    }
    if (this.#answers.size === 0) this.#tests.explore(); // it has dialled nobody, like a first seed
  }

  #askOnce(peer: PeerId, connection: ConnectionInfo | undefined): void {
    if (this.#answers.has(peer) || !this.#canAsk(connection)) return;
    this.#askedOn.set(peer, connection.since.getTime());
    void this.#ask(peer);
  }

  /** A dial also fails if this node is too busy to answer it, as it often is while its program starts. */
  #askAgain(): void {
    this.#unanswered.clear();
    for (const [peer, answer] of this.#answers) if (answer === "failed") void this.#ask(peer);
    void this.#tests.retest().then((hasWithdrawn) => {
      if (this.#ends.length === 0) return; // closed meanwhile
      if (hasWithdrawn) this.#answers.clear(); // the node may need a relay now
      this.#look(this.#init.connections.connections.value);
      this.#exploreIfRelayed();
    });
  }

  /**
   * One failed test must not leave a published port behind a relay for good. But most such nodes are behind a NAT and
   * would keep their seeds dialling in vain, so the time between the tests doubles.
   */
  #exploreIfRelayed(): void {
    const answers = [...this.#answers.values()];
    const isRelayed = answers.includes("relays") && !answers.includes("reached");
    this.#relayedChecks = isRelayed ? this.#relayedChecks + 1 : 0;
    if (!Number.isInteger(Math.log2(this.#relayedChecks))) return;
    for (const [peer, answer] of this.#answers)
      if (answer === "relays") this.#tests.learnFrom(peer);
  }

  /** The direct addresses, without what tests change: their order, and the learned addresses. */
  #ownAddresses(): string[] {
    const { transport } = this.#init;
    return transport.addresses.value
      .filter((one) => pathOf(one) === "direct" && !transport.isLearnedAddress?.(one))
      .sort();
  }

  async #ask(peer: PeerId): Promise<void> {
    this.#answers.set(peer, "asked");
    const { relays, log } = this.#init;
    try {
      const answer = await this.#tests.test(peer, { wantsRelay: true });
      if (this.#answers.get(peer) !== "asked") return; // the addresses changed, or it has gone
      if (answer.seenAt) this.#seenAt.set(peer, answer.seenAt);
      const isReached = answer.reachedAt !== undefined;
      const offers = answer.relays;
      this.#answers.set(peer, isReached ? "reached" : offers ? "relays" : "failed");
      if (isReached) return;
      log.info("a peer cannot dial this node", { peer, addresses: this.#own, offersRelay: offers });
      if (!offers) return;
      relays.use(peer);
      this.#awaitReservation();
    } catch (error) {
      this.#answers.delete(peer); // no answer: the next connection is asked
      this.#unanswered.add(peer);
      log.debug("a peer did not say whether it can dial this node", { peer, error });
    } finally {
      this.#report();
    }
  }

  #awaitReservation(): void {
    this.#reserving ??= this.#init.clock.after(limits.answerMs, () => {
      this.#reserving = undefined;
      this.#report();
    });
  }

  /** Reports a node that others can reach neither directly nor through a relay. */
  #report(): void {
    const answers = [...this.#answers.values()];
    const isStillInDoubt = this.#problems.has(NodeUnreachable) && answers.includes("asked");
    const isHidden = answers.includes("failed") || answers.includes("relays") || isStillInDoubt;
    if (!isHidden || this.#hasReservation()) return this.#problems.clear(NodeUnreachable);
    if (this.#reserving !== undefined) return;
    const message =
      "other nodes cannot dial this one, and none that it knows relays for it: open its port, set `announce` to its " +
      "public address, or run a node with `relay: true` that all can reach";
    this.#problems.set(NodeUnreachable, {}, message, { addresses: this.#own });
  }

  #serve(link: Link<ReachMessage>): void {
    const { peer } = link;
    const closed = Promise.withResolvers<void>();
    link.listen({
      message: (message) => {
        const isBusy = this.#dialling.has(peer) || this.#dialling.size >= limits.dialsMax;
        if (message.kind === "exhausted") {
          const text = `a relay has reached its limit of bytes, so connections through it have ended: ${relayRemedy}`;
          return this.#reportExhausted(peer, text, message.resumesInMs);
        }
        if (isBusy || message.kind !== "dial") return link.close("overloaded");
        void this.#dialBack(link, message, closed.promise);
      },
      closed: () => closed.resolve(),
    });
  }

  /**
   * Reports that this relay has used up its bytes for now, and tells the peers whose connections it
   * has closed.
   */
  #tellExhausted(ends: readonly PeerId[], resumesInMs: number): void {
    const { connections, clock, log } = this.#init;
    const text = `this node has relayed as many bytes as it may in an hour: ${relayRemedy}`;
    this.#reportExhausted("self", text, resumesInMs);
    for (const peer of ends) {
      const deadline = new Deadline(clock, limits.answerMs);
      connections
        .open(ReachProtocol, peer, { signal: deadline.signal })
        .then((link) => {
          link.send({ kind: "exhausted", resumesInMs });
          link.close();
        })
        .catch((error) =>
          log.debug("a peer was not told why its connection ended", { peer, error }),
        )
        .finally(() => deadline[Symbol.dispose]());
    }
  }

  /** Shows the limit of a relay in the status of this node, until the relay works again. */
  #reportExhausted(relay: PeerId | "self", message: string, resumesInMs: number): void {
    const details = { resumesInMs: Math.round(resumesInMs) };
    const ttlMs = Math.max(0, resumesInMs);
    this.#problems.set(RelayExhausted, { relay }, message, details, { ttlMs });
  }

  async #dialBack(
    link: Link<ReachMessage>,
    request: DialBackRequest,
    closed: Promise<void>,
  ): Promise<void> {
    const { peer } = link;
    const { connections, dial, relays, clock } = this.#init;
    const seen = connections.connections.value.get(peer);
    const answer = { kind: "dialled", seenAt: seen?.address } as const;
    this.#dialling.add(peer);
    try {
      const connection = await dial({ peer, addresses: addressesToTest(request, seen) });
      link.send({ ...answer, reachedAt: connection.address, relays: false });
      // The node believes the answer only after its end of the handshake has finished too.
      await waitAtMost(clock, limits.dialMs, closed);
      connection.abort();
    } catch {
      const isHidden = this.#describe().state === "hidden"; // others could not reach its relay
      link.send({ ...answer, relays: request.wantsRelay && !isHidden && (await relays.offer()) });
    } finally {
      this.#dialling.delete(peer);
      link.close();
    }
  }
}

/** The addresses that a tester dials, in order. `seen` is its connection to the node that asks. */
function addressesToTest(
  { addresses, listeners }: DialBackRequest,
  seen: ConnectionInfo | undefined,
): readonly string[] {
  const named = addresses.filter((one) => pathOf(one) === "direct");
  if (seen === undefined) return named;
  const observed = observedAddresses(seen.address, listeners);
  // The host from which a node connects is the likeliest to answer. A host that we have dialled may be a load balancer.
  return seen.direction === "inbound" ? [...observed, ...named] : [...named, ...observed];
}
