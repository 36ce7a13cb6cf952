import type { PeerId, Random } from "@mosaik/primitives";
import { backoffMs, sample } from "@mosaik/primitives/internal";
import { bondLimits } from "../config.ts";

interface Prospect {
  /** Earliest time of the next dial, monotonic ms. */
  dialAtMs: number;
  /** Failed dials since the last bond. */
  failures: number;
  /** Its last known addresses, joined. */
  addresses?: string;
  /** Handshakes since the last bond in which it was not in the group, or had another key. */
  denials: number;
  /** Times of its protocol violations, monotonic ms, oldest first. */
  violationsMs: number[];
  bannedUntilMs: number;
  state: "idle" | "dialling" | "accepting" | "bonded";
  /** True if the log, the catalog or a member lists it as a member. */
  wanted: boolean;
}

/**
 * The plan for dialling: decides which peers to dial and when, so that every two members get one
 * bond.
 *
 * 1. Of two peers the one with the lower id dials at once, the other a little later.
 * 2. After a failure the wait doubles up to a limit, and the dial is then repeated without further
 * cause.
 * 3. A peer with five protocol violations or failed proofs is neither dialled nor accepted for ten
 * minutes.
 * 4. Concurrent dials and remembered peers are limited.
 * 5. No member dials an observer. An observer dials a few peers, and others when it loses one.
 */
export class BondDialer {
  readonly #me: PeerId;
  readonly #random: Random;
  readonly #isObserver: boolean;
  readonly #prospects = new Map<PeerId, Prospect>();

  constructor(me: PeerId, random: Random, isObserver = false) {
    this.#me = me;
    this.#random = random;
    this.#isObserver = isObserver;
  }

  /** Sets the peers that are members; others are no longer dialled. */
  wanted(peers: Iterable<PeerId>, nowMs: number): void {
    for (const prospect of this.#prospects.values()) prospect.wanted = false;
    for (const peer of peers) {
      if (peer === this.#me) continue;
      const prospect = this.#known(peer, nowMs);
      if (prospect) prospect.wanted = true;
    }
    for (const [peer, prospect] of this.#prospects) {
      if (isIdle(prospect) && !isRemembered(prospect, nowMs)) this.#prospects.delete(peer);
    }
  }

  /** Ends the backoff of a peer that has new addresses, because its failures were those of the old addresses. */
  located(peer: PeerId, addresses: readonly string[], nowMs: number): void {
    const prospect = this.#prospects.get(peer);
    if (!prospect || prospect.addresses === addresses.join()) return;
    prospect.addresses = addresses.join();
    if (prospect.failures > 0) prospect.dialAtMs = nowMs + this.#firstWaitMs(peer);
    prospect.failures = 0;
  }

  /** The peers that could be dialled now. */
  ready(nowMs: number): PeerId[] {
    return [...this.#prospects].flatMap(([peer, prospect]) =>
      isReady(prospect, nowMs) ? [peer] : [],
    );
  }

  /**
   * The peers to dial now, in order; they count as being dialled. `scoreOf`: an observer dials those with the lowest
   * score. Default: any.
   */
  due(nowMs: number, scoreOf?: (peer: PeerId) => number): PeerId[] {
    const ready = [...this.#prospects].filter(([, prospect]) => isReady(prospect, nowMs));
    const { freeDials } = this;
    const chosen = this.#isObserver
      ? sample(this.#random, ready, scoreOf ? ready.length : freeDials)
      : ready.sort(byPeer);
    if (this.#isObserver && scoreOf) chosen.sort(([a], [b]) => scoreOf(a) - scoreOf(b));
    return chosen.slice(0, freeDials).map(([peer, prospect]) => {
      prospect.state = "dialling";
      return peer;
    });
  }

  /** Number of further dials allowed now. */
  get freeDials(): number {
    const states = [...this.#prospects.values()].map(({ state }) => state);
    const busy = states.filter((state) => state !== "idle").length;
    if (this.#isObserver) return Math.max(0, bondLimits.sourcesMax - busy);
    return Math.max(0, bondLimits.dialsMax - states.filter((state) => state === "dialling").length);
  }

  /** True if there is another peer that could be dialled now. */
  hasOther(nowMs: number): boolean {
    return this.ready(nowMs).length > 0;
  }

  /** The time of the next dial; infinite if there is none. */
  get nextMs(): number {
    let next = Number.POSITIVE_INFINITY;
    if (this.#isObserver && this.freeDials === 0) return next;
    for (const prospect of this.#prospects.values()) {
      if (isDialled(prospect)) next = Math.min(next, readyAt(prospect));
    }
    return next;
  }

  /**
   * True if this node is dialling the peer and has the lower id: the peer's own dial is refused.
   */
  prefersOwn(peer: PeerId): boolean {
    return this.isDialling(peer) && this.#me < peer;
  }

  isBanned(peer: PeerId, nowMs: number): boolean {
    return (this.#prospects.get(peer)?.bannedUntilMs ?? 0) > nowMs;
  }

  /**
   * Handles an inbound dial of a peer: the own dial is cancelled, and no other starts until this
   * one is over.
   */
  accepting(peer: PeerId, nowMs: number): void {
    const prospect = this.#known(peer, nowMs);
    if (prospect && prospect.state !== "bonded") prospect.state = "accepting";
  }

  isDialling(peer: PeerId): boolean {
    return this.#prospects.get(peer)?.state === "dialling";
  }

  bonded(peer: PeerId, nowMs: number): void {
    const prospect = this.#known(peer, nowMs);
    if (!prospect) return;
    prospect.state = "bonded";
    prospect.dialAtMs = nowMs;
    prospect.failures = 0;
    prospect.denials = 0;
  }

  /** Handles a lost bond: the peer is dialled again soon. */
  lost(peer: PeerId, nowMs: number): void {
    const prospect = this.#prospects.get(peer);
    if (!prospect) return;
    prospect.state = "idle";
    prospect.dialAtMs = Math.max(prospect.dialAtMs, nowMs + this.#firstWaitMs(peer));
  }

  /** Handles a failed dial, outbound or inbound. */
  failed(peer: PeerId, nowMs: number): void {
    const prospect = this.#prospects.get(peer);
    if (!prospect || prospect.state === "bonded") return;
    prospect.state = "idle";
    prospect.failures++;
    prospect.dialAtMs = nowMs + backoffMs(bondLimits.backoff, prospect.failures, this.#random);
  }

  /** Counts a handshake in which a peer was not in the group, or had another key. True if it is a stranger now. */
  denied(peer: PeerId): boolean {
    const prospect = this.#prospects.get(peer);
    if (prospect) prospect.denials++;
    return this.isStranger(peer);
  }

  /** True if a peer has shown several times that it is no member. Once is not enough: a member may be restarting. */
  isStranger(peer: PeerId): boolean {
    return (this.#prospects.get(peer)?.denials ?? 0) >= bondLimits.denialsMax;
  }

  /** Postpones the next dial of a peer that does not help for now. */
  postpone(peer: PeerId, nowMs: number): void {
    const prospect = this.#prospects.get(peer);
    if (prospect)
      prospect.dialAtMs = nowMs + bondLimits.backoff.longestMs * (1 + this.#random.next());
  }

  /** Counts a protocol violation. True if the peer is banned now. */
  violated(peer: PeerId, nowMs: number): boolean {
    const prospect = this.#known(peer, nowMs);
    if (!prospect) return false;
    const { failuresMax, failuresWithinMs, banMs } = bondLimits;
    const recent = prospect.violationsMs.filter((atMs) => atMs >= nowMs - failuresWithinMs);
    prospect.violationsMs = [...recent, nowMs];
    if (prospect.violationsMs.length < failuresMax) return false;
    prospect.violationsMs = [];
    prospect.bannedUntilMs = nowMs + banMs;
    return true;
  }

  #known(peer: PeerId, nowMs: number): Prospect | undefined {
    const known = this.#prospects.get(peer);
    if (known) return known;
    if (this.#prospects.size >= bondLimits.peersMax && !this.#forgetOne()) return undefined;
    const prospect: Prospect = {
      dialAtMs: nowMs + this.#firstWaitMs(peer),
      failures: 0,
      denials: 0,
      violationsMs: [],
      bannedUntilMs: 0,
      state: "idle",
      wanted: false,
    };
    this.#prospects.set(peer, prospect);
    return prospect;
  }

  /**
   * Forgets a peer of which only violations are known, to make room: anyone can create as many as
   * it likes.
   */
  #forgetOne(): boolean {
    for (const [peer, prospect] of this.#prospects) {
      if (isIdle(prospect)) return this.#prospects.delete(peer);
    }
    return false;
  }

  #firstWaitMs(peer: PeerId): number {
    return this.#isObserver || this.#me < peer ? 0 : bondLimits.dialDeferMs;
  }
}

/** True if only violations are remembered of the peer. */
function isIdle({ wanted, state }: Prospect): boolean {
  return !wanted && state === "idle";
}

function isRemembered({ violationsMs, bannedUntilMs }: Prospect, nowMs: number): boolean {
  const last = violationsMs.at(-1) ?? Number.NEGATIVE_INFINITY;
  return bannedUntilMs > nowMs || last >= nowMs - bondLimits.failuresWithinMs;
}

function isDialled({ wanted, state }: Prospect): boolean {
  return wanted && state === "idle";
}

function isReady(prospect: Prospect, nowMs: number): boolean {
  return isDialled(prospect) && readyAt(prospect) <= nowMs;
}

function byPeer([one]: readonly [PeerId, unknown], [other]: readonly [PeerId, unknown]): number {
  return one < other ? -1 : 1;
}

function readyAt({ dialAtMs, bannedUntilMs }: Prospect): number {
  return Math.max(dialAtMs, bannedUntilMs);
}

const none: readonly PeerId[] = [];

/** The bonds of other members, as each last announced them. */
export class BondedPeers {
  readonly #lists = new Map<PeerId, readonly PeerId[]>();
  /** Number of lists that contain a peer. */
  readonly #named = new Map<PeerId, number>();

  /** All peers in any of the lists. */
  get peers(): Iterable<PeerId> {
    return this.#named.keys();
  }

  /** The list of a member; empty if it has not announced one. */
  of(member: PeerId): readonly PeerId[] {
    return this.#lists.get(member) ?? none;
  }

  /** Replaces a member's list. True if it contains a peer that was in no list before. */
  set(member: PeerId, peers: readonly PeerId[]): boolean {
    const size = this.#named.size;
    for (const peer of peers) this.#named.set(peer, (this.#named.get(peer) ?? 0) + 1);
    const isNews = this.#named.size > size;
    this.delete(member);
    this.#lists.set(member, peers);
    return isNews;
  }

  delete(member: PeerId): void {
    for (const peer of this.of(member)) {
      const count = (this.#named.get(peer) ?? 0) - 1;
      if (count > 0) this.#named.set(peer, count);
      else this.#named.delete(peer);
    }
    this.#lists.delete(member);
  }
}
