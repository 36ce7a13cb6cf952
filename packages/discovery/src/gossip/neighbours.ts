import type { PeerId, Random } from "@mosaik/primitives";
import { backoffMs, OncePerTurn, randomInteger, sample } from "@mosaik/primitives/internal";
import type { CloseReason, Link, ServiceContext } from "@mosaik/transport";
import { viewLimits } from "../config.ts";
import { type GossipMessage, GossipProtocol } from "../wire.ts";

type GossipLink = Link<GossipMessage, typeof GossipProtocol.reasons>;

/** The callbacks of {@link Neighbours}. */
export interface NeighboursListener {
  /** A peer has become a neighbour. `ours` is true if we asked for that. */
  up(peer: PeerId, ours: boolean): void;
  /** A peer is no longer a neighbour. */
  down(peer: PeerId): void;
  /** A neighbour sent a message. */
  message(peer: PeerId, message: GossipMessage): void;
}

/** The number of inbound links without a request yet. More are refused. */
const pendingMax = 64;

/** Keeps the links to the neighbours, and asks other peers if there are too few. */
export class Neighbours {
  readonly #context: ServiceContext;
  readonly #listener: NeighboursListener;
  readonly #known: () => Iterable<PeerId>;
  readonly #view: ActiveView;
  /** The link to each neighbour, and to each peer with a pending request. */
  readonly #links = new Map<PeerId, GossipLink>();
  readonly #pending = new Set<GossipLink>();
  readonly #served: Disposable;
  readonly #nextFill: OncePerTurn;
  #closed = false;

  constructor(
    context: ServiceContext,
    /** The peers to choose from. */
    known: () => Iterable<PeerId>,
    listener: NeighboursListener,
  ) {
    this.#nextFill = new OncePerTurn(context.clock, () => this.#fillNow());
    this.#context = context;
    this.#known = known;
    this.#listener = listener;
    this.#view = new ActiveView({ me: context.peer, random: context.random });
    this.#served = context.serve(GossipProtocol, (link) => this.#accept(link));
  }

  /** The neighbours, in ascending order. */
  get all(): PeerId[] {
    return this.#view.neighbours;
  }

  /** True for a peer that has recently violated the protocol. */
  isBanned(peer: PeerId): boolean {
    return this.#view.isBanned(peer, this.#now());
  }

  /** Sends a message to a neighbour. It does nothing if the peer is no longer a neighbour. */
  send(to: PeerId, message: GossipMessage): void {
    if (this.#view.isNeighbour(to)) this.#links.get(to)?.send(message);
  }

  /** True if the link to a neighbour has room for another message. */
  hasRoom(to: PeerId): boolean {
    return this.#links.get(to)?.full === false;
  }

  /** Asks for more neighbours at the end of this turn, if there are too few. */
  fill(): void {
    if (!this.#closed && this.#view.needsMore) this.#nextFill.schedule();
  }

  #fillNow(): void {
    if (this.#closed) return;
    const { peers, priority } = this.#view.pick(this.#known(), this.#now());
    for (const peer of peers) void this.#ask(peer, priority);
  }

  /**
   * Asks a peer to become a neighbour even if we have enough, to link the sides of a healed
   * partition, or parts of a network that have started apart.
   */
  reunite(peer: PeerId): void {
    if (this.#view.request(peer, this.#now())) void this.#ask(peer, "high");
  }

  /** Forgets that a peer refused us, as it has restarted. */
  resetBackoff(peer: PeerId): void {
    this.#view.resetBackoff(peer);
  }

  /** Closes the link of a peer that violated the protocol, and refuses it for a while. */
  ban(peer: PeerId, reason: "forged" | "protocol-violation"): void {
    this.#context.log.warn("a peer violated the protocol: it is refused for a minute", {
      peer,
      reason,
    });
    const wasNeighbour = this.#view.isNeighbour(peer);
    this.#view.ban(peer, this.#now());
    this.#drop(peer, reason);
    if (wasNeighbour) this.#listener.down(peer);
    this.fill();
  }

  /** Closes all links once their pending messages have been sent. */
  close(): void {
    this.#closed = true;
    this.#served[Symbol.dispose]();
    for (const link of [...this.#pending, ...this.#links.values()]) link.close("going-away");
    this.#pending.clear();
    this.#links.clear();
  }

  async #ask(peer: PeerId, priority: Priority): Promise<void> {
    const { clock, log } = this.#context;
    try {
      // There is no timeout, because dialling other peers instead would slow down a busy machine
      // even more.
      const link = await this.#context.open(GossipProtocol, peer);
      // Meanwhile the slot may have gone to a link that the other end opened.
      if (this.#closed || this.#view.isNeighbour(peer) || this.#links.has(peer)) {
        return link.close("duplicate");
      }
      const timer = clock.after(viewLimits.requestTimeoutMs, () => link.close("timeout"));
      this.#links.set(peer, link);
      link.listen({
        message: (message) => this.#receive(link, message, () => timer.cancel()),
        closed: (reason) => {
          timer.cancel();
          this.#ended(link, reason);
        },
      });
      link.send({ kind: "neighbour", priority });
    } catch (error) {
      log.debug("a peer could not be asked to be a neighbour", { peer, error });
      if (this.#links.has(peer) || this.#view.isNeighbour(peer)) return;
      this.#view.refused(peer, this.#now());
      this.fill();
    }
  }

  #accept(link: GossipLink): void {
    if (this.#closed) return link.close("going-away");
    if (this.#pending.size >= pendingMax) return link.close("overloaded");
    this.#pending.add(link);
    const timer = this.#context.clock.after(viewLimits.requestTimeoutMs, () =>
      link.close("timeout"),
    );
    link.listen({
      message: (message) => {
        timer.cancel();
        if (this.#links.get(link.peer) === link) this.#listen(link, message);
        else if (this.#pending.delete(link) && message.kind === "neighbour") {
          this.#answer(link, message.priority);
        } else link.close("protocol-violation");
      },
      closed: (reason) => {
        timer.cancel();
        this.#pending.delete(link);
        this.#ended(link, reason);
      },
    });
  }

  #answer(link: GossipLink, priority: Priority): void {
    const { peer } = link;
    const wasNeighbour = this.#view.isNeighbour(peer);
    const answer = this.#view.answer(peer, priority, this.#now());
    if (!answer.accept) return link.close(answer.reason);
    if (answer.replaces) this.#drop(peer, "duplicate");
    if (wasNeighbour) this.#listener.down(peer);
    if (answer.evicted !== undefined) {
      this.#drop(answer.evicted, "evicted");
      this.#listener.down(answer.evicted);
    }
    this.#links.set(peer, link);
    link.send({ kind: "welcome" });
    this.#listener.up(peer, false);
  }

  #receive(link: GossipLink, message: GossipMessage, onAnswer: () => void): void {
    if (this.#links.get(link.peer) !== link) return;
    if (this.#view.isNeighbour(link.peer)) return this.#listen(link, message);
    onAnswer();
    if (message.kind !== "welcome") return link.close("protocol-violation");
    this.#view.accepted(link.peer, this.#now());
    this.#listener.up(link.peer, true);
  }

  #listen(link: GossipLink, message: GossipMessage): void {
    if (message.kind === "neighbour" || message.kind === "welcome") {
      this.ban(link.peer, "protocol-violation");
    } else this.#listener.message(link.peer, message);
  }

  #ended(link: GossipLink, reason: CloseReason): void {
    const { peer } = link;
    if (this.#links.get(peer) !== link) return;
    this.#links.delete(peer);
    const wasNeighbour = this.#view.isNeighbour(peer);
    if (reason.by === "local" && reason.name === "protocol-violation") {
      this.#view.ban(peer, this.#now());
    } else if (wasNeighbour && reason.name !== "evicted" && reason.name !== "duplicate") {
      this.#view.left(peer);
    } else this.#view.refused(peer, this.#now());
    if (wasNeighbour) this.#listener.down(peer);
    this.fill();
  }

  /** Closes a link and ignores its end. */
  #drop(peer: PeerId, reason: "duplicate" | "evicted" | "forged" | "protocol-violation"): void {
    const link = this.#links.get(peer);
    this.#links.delete(peer);
    link?.close(reason);
  }

  #now(): number {
    return this.#context.clock.monotonic();
  }
}

/** The priority of a request to become neighbours. It is `high` if the node has no neighbours. */
export type Priority = "high" | "low";

/** The answer to a request to become neighbours. */
export type NeighbourResponse =
  | {
      readonly accept: true;
      /** True if the new link replaces another link to the same peer. */
      readonly replaces: boolean;
      /** The neighbour that is dropped to make room, if any. */
      readonly evicted: PeerId | undefined;
    }
  | { readonly accept: false; readonly reason: "full" | "duplicate" | "banned" };

interface NeighbourSlot {
  readonly state: "requested" | "neighbour";
  readonly ours: boolean;
  readonly sinceMs: number;
}

interface Backoff {
  readonly failures: number;
  readonly untilMs: number;
  readonly isBan: boolean;
}

/** The number of peers that are not asked for a while, because they refused us or violated the protocol. */
const backoffsMax = 1_024;

/**
 * The active view of HyParView (Leitao, Pereira, Rodrigues, DSN 2007, section 4), which is a small
 * set of random, symmetric neighbours. The passive view is the catalog, of which each of these
 * nodes has a complete copy. So a new node picks its neighbours itself, and neither forwarded joins
 * nor shuffles are needed.
 *
 * Invariants:
 * 1. There are never more than `neighboursMax` neighbours, including pending requests.
 * 2. A node without neighbours is accepted by every peer that has not banned it.
 * 3. If two peers open links to each other at the same time, both keep the link of the peer with
 *    the smaller id.
 */
export class ActiveView {
  readonly #me: PeerId;
  readonly #random: Random;
  readonly #slots = new Map<PeerId, NeighbourSlot>();
  readonly #backoffs = new Map<PeerId, Backoff>();

  constructor(init: { readonly me: PeerId; readonly random: Random }) {
    this.#me = init.me;
    this.#random = init.random;
  }

  /** The neighbours, in ascending order. */
  get neighbours(): PeerId[] {
    const peers: PeerId[] = [];
    for (const [peer, { state }] of this.#slots) if (state === "neighbour") peers.push(peer);
    return peers.sort();
  }

  /** True if there are too few neighbours, even if all pending requests are accepted. */
  get needsMore(): boolean {
    return this.#slots.size < viewLimits.neighboursTarget;
  }

  /** True for a neighbour. */
  isNeighbour(peer: PeerId): boolean {
    return this.#slots.get(peer)?.state === "neighbour";
  }

  /** True for a peer that has recently violated the protocol. */
  isBanned(peer: PeerId, nowMs: number): boolean {
    const backoff = this.#backoffs.get(peer);
    return backoff?.isBan === true && backoff.untilMs > nowMs;
  }

  /** Picks the peers to ask now; each then has a pending request. */
  pick(
    candidates: Iterable<PeerId>,
    nowMs: number,
  ): { readonly peers: readonly PeerId[]; readonly priority: Priority } {
    const neighbours = this.neighbours.length;
    const requested = this.#slots.size - neighbours;
    const wanted = Math.min(
      viewLimits.neighboursTarget - this.#slots.size,
      viewLimits.pendingMax - requested,
    );
    const priority = neighbours === 0 ? "high" : "low";
    if (wanted <= 0) return { peers: [], priority };
    const open = [...candidates].filter(
      (peer) => !this.#slots.has(peer) && (this.#backoffs.get(peer)?.untilMs ?? 0) <= nowMs,
    );
    const peers = sample(this.#random, open, wanted);
    for (const peer of peers) {
      this.#slots.set(peer, { state: "requested", ours: true, sinceMs: nowMs });
    }
    return { peers, priority };
  }

  /** Adds a request to a specific peer. Returns `false` if no request should be made. */
  request(peer: PeerId, nowMs: number): boolean {
    const isPossible =
      this.#slots.size < viewLimits.neighboursMax &&
      !this.#slots.has(peer) &&
      !this.isBanned(peer, nowMs);
    if (isPossible) this.#slots.set(peer, { state: "requested", ours: true, sinceMs: nowMs });
    return isPossible;
  }

  /** Answers the request of a peer. An accepted peer is a neighbour at once. */
  answer(peer: PeerId, priority: Priority, nowMs: number): NeighbourResponse {
    if (this.isBanned(peer, nowMs)) return { accept: false, reason: "banned" };
    const slot = this.#slots.get(peer);
    if (slot !== undefined) {
      if (this.#prefersOurs(peer, slot, nowMs)) return { accept: false, reason: "duplicate" };
      this.#addNeighbour(peer, false, nowMs);
      return { accept: true, replaces: true, evicted: undefined };
    }
    const evicted =
      this.#slots.size >= viewLimits.neighboursMax ? this.#randomNeighbour() : undefined;
    if (evicted !== undefined) {
      if (priority === "low") return { accept: false, reason: "full" };
      this.#slots.delete(evicted);
    }
    this.#addNeighbour(peer, false, nowMs);
    return { accept: true, replaces: false, evicted };
  }

  /** Records that a peer has accepted our request. */
  accepted(peer: PeerId, nowMs: number): void {
    this.#addNeighbour(peer, true, nowMs);
  }

  /**
   * Records that our request was refused or has failed. The peer is not asked again for a while.
   */
  refused(peer: PeerId, nowMs: number): void {
    this.#slots.delete(peer);
    const failures = (this.#backoffs.get(peer)?.failures ?? 0) + 1;
    const untilMs = nowMs + backoffMs(viewLimits.refusedBackoff, failures, this.#random);
    this.#backOff(peer, { failures, untilMs, isBan: false });
  }

  /** Removes a neighbour that has gone. It can be asked again at once. */
  left(peer: PeerId): void {
    this.#slots.delete(peer);
  }

  /** Removes a peer that violated the protocol, and refuses it for a while. */
  ban(peer: PeerId, nowMs: number): void {
    this.#slots.delete(peer);
    this.#backOff(peer, { failures: 1, untilMs: nowMs + viewLimits.bannedMs, isBan: true });
  }

  /** Forgets that a peer refused us, as it has restarted. */
  resetBackoff(peer: PeerId): void {
    if (this.#backoffs.get(peer)?.isBan === false) this.#backoffs.delete(peer);
  }

  #prefersOurs(peer: PeerId, slot: NeighbourSlot, nowMs: number): boolean {
    const isRecent =
      slot.state === "requested" || nowMs - slot.sinceMs < viewLimits.requestTimeoutMs;
    return slot.ours && isRecent && this.#me < peer;
  }

  #addNeighbour(peer: PeerId, ours: boolean, nowMs: number): void {
    this.#slots.set(peer, { state: "neighbour", ours, sinceMs: nowMs });
    this.resetBackoff(peer);
  }

  #randomNeighbour(): PeerId | undefined {
    const { neighbours } = this;
    if (neighbours.length === 0) return undefined;
    return neighbours[randomInteger(this.#random, 0, neighbours.length - 1)];
  }

  #backOff(peer: PeerId, backoff: Backoff): void {
    this.#backoffs.delete(peer);
    const [oldest] = this.#backoffs.keys();
    if (this.#backoffs.size >= backoffsMax && oldest !== undefined) this.#backoffs.delete(oldest);
    this.#backoffs.set(peer, backoff);
  }
}
