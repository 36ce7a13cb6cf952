import { isMosaikError, type PeerId } from "@mosaik/primitives";
import { isTool } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { bootstrapLimits, lostPeerLimits, smallNetworkPeers } from "./config.ts";
import type { CatalogChange } from "./discovery.ts";

/** All times are in monotonic milliseconds. */
interface LostPeer {
  /** It is not known for a peer of an earlier run. */
  readonly peer?: PeerId;
  addresses: readonly string[];
  /** How long the peer was in the catalog. */
  readonly knownMs: number;
  readonly lostAtMs: number;
  dialledAtMs: number;
}

/** The callbacks of {@link LostPeers}. */
interface LostPeersListener {
  /** True if an address belongs to this node or to a peer in the catalog. */
  isKnown(address: string): boolean;
  /** True if the leave message of a peer has arrived. */
  hasLeft(peer: PeerId): boolean;
  /** A node of this network has answered at the address of a lost peer. */
  reached(peer: PeerId): void;
}

/**
 * Keeps the addresses of a few peers that disappeared, and dials them in turn without a time limit,
 * so that a partition heals even if it outlasts the catalog's entries and the seeds. It accepts any
 * node that answers, because a peer may have restarted with a new key.
 */
export class LostPeers {
  readonly #context: ServiceContext;
  readonly #listener: LostPeersListener;
  /** Since when each peer in the catalog has been known. */
  readonly #knownSinceMs = new Map<PeerId, number>();
  /** In the order in which they will be dialled. */
  #lost: LostPeer[] = [];
  #nextAtMs = 0;
  #closed = false;

  constructor(context: ServiceContext, listener: LostPeersListener) {
    this.#context = context;
    this.#listener = listener;
  }

  /** One list of addresses for each lost peer. */
  get addresses(): readonly (readonly string[])[] {
    return this.#lost.map(({ addresses }) => addresses);
  }

  /** Notes that a peer has entered or left the catalog. */
  apply(event: CatalogChange): void {
    const { peer, addresses, partial, tags } = event.entry;
    const nowMs = this.#context.clock.monotonic();
    if (event.kind === "discovered") {
      const before = this.#lost.find(
        (lost) => lost.peer === peer || lost.addresses.every((each) => addresses.includes(each)),
      );
      this.#lost = this.#lost.filter((lost) => lost !== before);
      // A link that flaps before it fails must not make an old peer look like a visitor.
      this.#knownSinceMs.set(peer, nowMs - (before?.knownMs ?? 0));
    } else if (event.kind === "departed") {
      const knownMs = nowMs - (this.#knownSinceMs.get(peer) ?? nowMs);
      this.#knownSinceMs.delete(peer);
      const isLost = event.reason === "unreachable" || event.reason === "expired";
      // Only a full catalog tells this node about the whole other side.
      if (isLost && !partial && !isTool(tags)) this.#add({ peer, addresses, knownMs });
    }
  }

  /**
   * Adds the peers of an earlier run, which may have ended during a partition. Any of them may be on
   * the other side, so there are extra places for those that were alive, until they are found again.
   */
  remember(peers: readonly (readonly string[])[]): void {
    const places = lostPeerLimits.peersMax + bootstrapLimits.rememberedMax;
    for (const addresses of peers.slice(0, places)) {
      this.#add({ addresses, knownMs: lostPeerLimits.establishedMs }, places);
    }
  }

  /** Dials the next peer if its time has come. Call it every second. */
  review(): void {
    const { clock, random } = this.#context;
    const { isKnown, hasLeft } = this.#listener;
    const nowMs = clock.monotonic();
    if (nowMs < this.#nextAtMs) return;
    this.#nextAtMs = nowMs + lostPeerLimits.gapMs;
    this.#lost = this.#lost.filter(({ peer }) => peer === undefined || !hasLeft(peer));
    const next = this.#lost[0];
    if (next === undefined || nowMs < next.dialledAtMs + lostPeerLimits.redialMs) return;
    this.#lost.shift();
    const unknown = next.addresses.filter((address) => !isKnown(address));
    if (unknown.length === 0) return;
    next.dialledAtMs = nowMs;
    this.#lost.push(next);
    // Skip dials at random, so that a large network makes no more in total than a small network.
    const { size } = this.#knownSinceMs;
    if (size > smallNetworkPeers && random.next() * size > smallNetworkPeers) return;
    for (const address of unknown) void this.#dial(next, address);
  }

  close(): void {
    this.#closed = true;
  }

  #add(
    peer: Pick<LostPeer, "peer" | "addresses" | "knownMs">,
    places: number = lostPeerLimits.peersMax,
  ): void {
    const { peersMax, establishedMs, halfWorthMs } = lostPeerLimits;
    const nowMs = this.#context.clock.monotonic();
    // A peer behind a relay is found through that relay, which is a peer too.
    const addresses = peer.addresses.filter((address) => !address.includes("/p2p-circuit"));
    if (addresses.length === 0) return;
    this.#lost.push({ ...peer, addresses, lostAtMs: nowMs, dialledAtMs: nowMs });
    if (this.#lost.length <= places) return;
    // Half of the places go to the peers that were known longest, so that visitors cannot displace
    // them. The rest favour recent losses, so that long-retired machines cannot fill all places.
    const worth = ({ knownMs, lostAtMs }: LostPeer): number =>
      Math.min(knownMs, establishedMs) / (halfWorthMs + nowMs - lostAtMs);
    const [least] = this.#lost
      .toSorted((a, b) => b.knownMs - a.knownMs)
      .slice(peersMax / 2)
      .sort((a, b) => worth(a) - worth(b));
    this.#lost = this.#lost.filter((lost) => lost !== least);
  }

  async #dial(lost: LostPeer, address: string): Promise<void> {
    const { log, peer: local } = this.#context;
    try {
      // Most lost peers are gone for good, and their failures would displace all other events.
      const peer = await this.#context.connect(address, { quiet: true });
      const isNew = peer !== local && !this.#knownSinceMs.has(peer);
      if (isNew && !this.#closed) this.#listener.reached(peer);
    } catch (error) {
      log.debug("cannot connect to a lost peer", { address, error });
      if (!isMosaikError(error) || error.detail !== "different-network") return;
      lost.addresses = lost.addresses.filter((other) => other !== address);
      this.#lost = this.#lost.filter(({ addresses }) => addresses.length > 0);
    }
  }
}
