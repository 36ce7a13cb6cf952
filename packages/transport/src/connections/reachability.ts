import { defineMessage, type Infer, type PeerId, type Timer } from "@mosaik/primitives";
import { Deadline, every } from "@mosaik/primitives/internal";
import * as v from "valibot";
import { reachabilityLimits as limits } from "../config.ts";
import { defineProblem, type ProblemReporter } from "../diagnostics/problem.ts";
import { ReachabilitySection } from "../diagnostics/sections.ts";
import { defineProtocol, type Link } from "../protocol.ts";
import type { ConnectionInfo } from "../service.ts";
import {
  type Connection,
  pathOf,
  type ReachabilityPorts,
  type ReachabilityWatch,
  type RelayControl,
  type Transport,
} from "../transport.ts";
import { HolePunching, type HolePunchingInit } from "./hole-punching.ts";
import { replyOf } from "./reply.ts";

/** This is only a notice, because a client behind a load balancer works without being dialled. */
const NodeUnreachable = defineProblem("node.unreachable", {
  severity: "notice",
  title: (_, node) => `${node} cannot be dialled`,
  remedy: "open its port, set `announce`, or run a relay",
});

const RelayExhausted = defineProblem<{ relay: string }>("relay.exhausted", {
  severity: "warning",
  title: (_, node) => `${node} has met the limit of a relay`,
  remedy: "raise the relay's limit, or let the nodes connect directly",
});

const address = v.pipe(v.string(), v.maxLength(512));

type ReachMessage =
  /** A node asks a peer to dial it. */
  | { readonly kind: "dial"; readonly addresses: readonly string[] }
  /** `relays` is true if the peer could not reach the node, and so offers to relay for it. */
  | {
      readonly kind: "dialled";
      readonly reached: boolean;
      readonly relays: boolean;
      /**
       * The address from which the peer sees the node connect. Behind a NAT, this is the NAT's
       * address.
       */
      readonly seenAt?: string | undefined;
    }
  /** The sender has relayed as many bytes as it may, and closes the connections that ran through it. */
  | { readonly kind: "exhausted"; readonly resumesInMs: number };

/** The protocol by which a node learns whether others can dial it. */
export const ReachProtocol = defineProtocol<ReachMessage>("reach", {
  version: 1,
  message: defineMessage<ReachMessage>("mosaik/reach", {
    maxBytes: 16 * 1024,
    schema: v.variant("kind", [
      v.object({ kind: v.literal("dial"), addresses: v.pipe(v.array(address), v.maxLength(16)) }),
      v.object({
        kind: v.literal("dialled"),
        reached: v.boolean(),
        relays: v.boolean(),
        seenAt: v.optional(address),
      }),
      v.object({
        kind: v.literal("exhausted"),
        resumesInMs: v.pipe(v.number(), v.minValue(0), v.maxValue(86_400_000)),
      }),
    ]),
  }),
});

const relayRemedy =
  "raise `relay: { maxBytesPerHour }` there, or open the port of one of the nodes behind it";

/** Options of {@link Reachability}. */
export interface ReachabilityInit extends ReachabilityPorts {
  readonly transport: Pick<Transport, "addresses">;
  readonly relays: RelayControl;
  readonly dialSimultaneously: HolePunchingInit["dial"];
}

/**
 * Finds out whether other nodes can dial this node, by asking the first peers on other machines
 * that it has connected to. If any of them cannot reach the node, because it is behind a NAT or a
 * firewall, the node becomes reachable through relays.
 */
export class Reachability implements ReachabilityWatch {
  readonly #init: ReachabilityInit;
  readonly #answers = new Map<PeerId, "asked" | "reached" | "relays" | "failed">();
  readonly #seenAt = new Map<PeerId, string>();
  /** For each peer, the start time of the connection on which it was asked. */
  readonly #askedOn = new Map<PeerId, number>();
  readonly #dialling = new Set<PeerId>();
  readonly #holePunching: HolePunching;
  readonly #ends: Disposable[];
  readonly #exhausted = new Map<PeerId | "self", Timer>();
  #own = "";
  #hasHadReservation = false;
  /** Runs after an offer, while it is too early to report that no reservation has followed. */
  #reserving: Timer | undefined;
  readonly #problems: ProblemReporter;

  constructor(init: ReachabilityInit) {
    this.#init = init;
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

  /**
   * True while the peer has been asked to dial this node as a test. Such a connection is used for
   * nothing else.
   */
  isTrial(peer: PeerId): boolean {
    return this.#answers.get(peer) === "asked";
  }

  punch(peer: PeerId): Promise<Connection | undefined> {
    return this.#holePunching.connect(peer);
  }

  close(): void {
    this.#problems[Symbol.dispose]();
    this.#reserving?.cancel();
    for (const timer of this.#exhausted.values()) timer.cancel();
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

  /** Asks peers, as long as too few have answered. */
  #look(open: ReadonlyMap<PeerId, ConnectionInfo>): void {
    const own = this.#directAddresses();
    if (own.join() !== this.#own) this.#answers.clear();
    this.#own = own.join();
    this.#hasHadReservation ||= this.#hasReservation();
    for (const [peer, since] of this.#askedOn) {
      if (open.get(peer)?.since.getTime() === since) continue; // a new connection has another port
      for (const facts of [this.#askedOn, this.#answers, this.#seenAt]) facts.delete(peer);
    }
    this.#report();
    if (!this.#init.relays.isAutomatic || own.length === 0) return;
    for (const [peer, { direction, address: at, isFromHere, since }] of open) {
      if (this.#hasAskedEnough()) return;
      const isDialled = direction === "outbound" && !this.#holePunching.hasOpened(at);
      const isOutside = isDialled && !isFromHere && pathOf(at) === "direct";
      if (!isOutside || this.#answers.has(peer)) continue;
      this.#askedOn.set(peer, since.getTime());
      void this.#ask(peer, own.slice(0, 16));
    }
  }

  /** A dial also fails if this node is too busy to answer it, as it often is while its program starts. */
  #askAgain(): void {
    for (const [peer, answer] of this.#answers)
      if (answer === "failed") void this.#ask(peer, this.#directAddresses().slice(0, 16));
  }

  #directAddresses(): string[] {
    return this.#init.transport.addresses.value.filter((one) => pathOf(one) === "direct");
  }

  async #ask(peer: PeerId, addresses: readonly string[]): Promise<void> {
    this.#answers.set(peer, "asked");
    const { connections, relays, clock, log } = this.#init;
    using deadline = new Deadline(clock, limits.answerMs);
    try {
      const link = await connections.open(ReachProtocol, peer, { signal: deadline.signal });
      const answer = await replyOf(link, { kind: "dial", addresses }, deadline.signal);
      link.close();
      if (this.#answers.get(peer) !== "asked") return; // the addresses changed, or it has gone
      if (answer.kind === "dialled" && answer.seenAt) this.#seenAt.set(peer, answer.seenAt);
      const isReached = answer.kind === "dialled" && answer.reached;
      const offers = answer.kind === "dialled" && answer.relays;
      this.#answers.set(peer, isReached ? "reached" : offers ? "relays" : "failed");
      if (isReached) return;
      log.info("a peer cannot dial this node", { peer, addresses, offersRelay: offers });
      if (!offers) return;
      relays.use(peer);
      this.#awaitReservation();
    } catch (error) {
      this.#answers.delete(peer); // no answer: the next connection is asked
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
    link.listen({
      message: (message) => {
        const isBusy = this.#dialling.has(peer) || this.#dialling.size >= limits.dialsMax;
        if (message.kind === "exhausted") {
          const text = `a relay has reached its limit of bytes, so connections through it have ended: ${relayRemedy}`;
          return this.#reportExhausted(peer, text, message.resumesInMs);
        }
        if (isBusy || message.kind !== "dial") return link.close("overloaded");
        void this.#dialBack(peer, message.addresses).then((answer) => {
          const seenAt = this.#init.connections.connections.value.get(peer)?.address;
          link.send({ kind: "dialled", ...answer, seenAt });
          link.close();
        });
      },
      closed: () => {},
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
    this.#problems.set(RelayExhausted, { relay }, message, {
      resumesInMs: Math.round(resumesInMs),
    });
    this.#exhausted.get(relay)?.cancel();
    const timer = this.#init.clock.after(resumesInMs, () => {
      this.#exhausted.delete(relay);
      this.#problems.clear(RelayExhausted, { relay });
    });
    this.#exhausted.set(relay, timer);
  }

  async #dialBack(peer: PeerId, addresses: readonly string[]) {
    this.#dialling.add(peer);
    try {
      const direct = addresses.filter((one) => pathOf(one) === "direct");
      const connection = await this.#init.dial({ peer, addresses: direct });
      connection.abort();
      return { reached: true, relays: false };
    } catch {
      const isHidden = this.#describe().state === "hidden"; // others could not reach its relay
      return { reached: false, relays: !isHidden && (await this.#init.relays.offer()) };
    } finally {
      this.#dialling.delete(peer);
    }
  }
}
