import type { PeerId } from "@mosaik/primitives";
import { Cleanup, every } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { compareVersions, type EntryId } from "./catalog/entry.ts";
import type { ReceivedEntry, ReplicatedCatalog } from "./catalog/store.ts";
import { CatalogSync, isUnansweredDial } from "./catalog/sync.ts";
import {
  type DiscoveryTuning,
  departureLimits,
  failureDetectorLimits,
  reunionMs,
  smallNetworkPeers,
} from "./config.ts";
import type { EntryVersion } from "./discovery.ts";
import { type CheckReason, FailureDetector } from "./failure-detector.ts";
import { type Announcer, type Dissemination, Gossip } from "./gossip/gossip.ts";
import { Suspicions } from "./suspicions.ts";

/**
 * The protocols that keep the catalogs of all nodes the same: gossip spreads changes, the catalog sync
 * finds what gossip missed, and the failure detector removes peers that are gone.
 */
export class Replication {
  /** Announces changes of the local entry. */
  readonly announcer: Pick<Announcer, "changed" | "superseded">;
  readonly #context: ServiceContext;
  readonly #store: ReplicatedCatalog;
  readonly #gossip: Dissemination;
  readonly #sync: CatalogSync;
  readonly #failureDetector: FailureDetector;
  readonly #suspicions: Suspicions;
  /** When an unreachable peer last came back, in monotonic milliseconds. */
  #backAtMs = Number.NEGATIVE_INFINITY;
  readonly #cleanup = new Cleanup();

  constructor(
    context: ServiceContext,
    options: Required<DiscoveryTuning>,
    store: ReplicatedCatalog,
    listener: {
      /** Called whenever an exchange of catalogs is complete. */
      synced(): void;
    },
    /** The link to the source of a partial catalog, which takes the place of gossip. */
    watcher?: Dissemination,
  ) {
    this.#context = context;
    this.#store = store;
    this.#failureDetector = this.#createFailureDetector();
    this.#suspicions = new Suspicions({
      clock: context.clock,
      peerCount: () => store.catalog.peers.size,
      expired: (id) => this.removed(id),
    });
    this.#sync = new CatalogSync(context, options, store, {
      ingested: (ingested, from) => this.ingested(ingested, from),
      forged: (from) => this.#gossip.neighbours.ban(from, "forged"),
      metUnknownSeed: (peer) => {
        // Our gossip does not reach that seed, and on both sides every node may already have enough neighbours.
        if (this.#gossip instanceof Gossip) this.#gossip.neighbours.reunite(peer);
      },
      synced: () => {
        listener.synced();
        this.#gossip.neighbours.fill();
      },
      failed: (peer) => {
        if (this.#canCheck(peer)) this.#failureDetector.check(peer, "silent");
      },
      referred: () => this.#gossip.neighbours.fill(),
      neighbours: () => this.neighbours,
      isBanned: (peer) => this.#gossip.neighbours.isBanned(peer),
    });
    this.#gossip = watcher ?? this.#createGossip(options);
    this.announcer = this.#gossip.announcer;
    this.#cleanup.add(() => this.#gossip.close());
    this.#cleanup.add(() => this.#sync.close());
    this.#cleanup.add(() => this.#failureDetector.close());
    this.#cleanup.add(() => this.#suspicions.close());
    this.#cleanup.add(() => this.#depart());
    context.lifecycle.onTerminate("leave", () => this.#depart());
    this.#follow();
  }

  /** The neighbours, in ascending order. */
  get neighbours(): readonly PeerId[] {
    return this.#gossip.neighbours.all;
  }

  /**
   * Synchronises the catalog with a seed soon, unless we have learned of that seed from another
   * peer by then.
   */
  meet(peer: PeerId): void {
    this.#sync.meet(peer);
  }

  /** Synchronises the catalog with a peer soon, and retries if that fails. */
  want(peer: PeerId): void {
    this.#sync.want(peer);
  }

  /**
   * Synchronises the catalog with a peer now. If that fails, the peer may have died together with all nodes that were
   * connected to it, and callers would go on waiting for it. So it is suspected if the dial has timed out, or if its
   * entry is overdue. A quick failure alone is no sign, because many live peers cannot be dialled.
   *
   * @throws `UNAVAILABLE`.
   */
  sync(peer: PeerId): Promise<void> {
    const version = this.#store.versionOf(peer);
    const complete = this.#sync.sync(peer);
    complete.catch((error: unknown) => {
      if (!isUnansweredDial(error) && !this.#store.isOverdue(peer)) return;
      // A live peer that only this node cannot dial hears of the suspicion through our neighbours.
      if (version === undefined || this.neighbours.length === 0) return;
      const isSilent = compareVersions(this.#store.versionOf(peer) ?? version, version) === 0;
      if (isSilent && this.#store.catalog.peers.has(peer)) this.#suspect({ peer, version });
    });
    return complete;
  }

  /** Joins the catalog and the gossip of this node to those of a peer from across a partition. */
  reunite(peer: PeerId): void {
    this.#isBack();
    this.#sync.meet(peer);
    // On both sides, every node may already have as many neighbours as it wants.
    this.#gossip.neighbours.reunite(peer);
  }

  /** Forgets that a peer refused to be a neighbour, as it has restarted. */
  resetBackoff(peer: PeerId): void {
    this.#gossip.neighbours.resetBackoff(peer);
  }

  /** Handles an entry that did not arrive by gossip. */
  ingested({ id, outcome, isBack }: ReceivedEntry, from: PeerId): void {
    if (isBack === true) this.#isBack();
    if (id === undefined) return;
    if (outcome === "new") this.#gossip.synced(id, from);
    else if (outcome === "disputed") this.#disputed(id, from);
  }

  /**
   * Handles the entry that a node with a partial catalog has announced to this node, which is its
   * source.
   */
  announced(entry: ReceivedEntry, from: PeerId): void {
    if (entry.outcome === "new" && this.#gossip instanceof Gossip) this.#gossip.publish(entry);
    else this.ingested(entry, from);
  }

  /** Handles a report, received from `from`, that `by` could not reach some peers. */
  suspected(ids: readonly EntryId[], by: PeerId, from: PeerId): void {
    const { connections, peer: own } = this.#context;
    const news = ids.filter((id) => {
      const { peer, version } = id;
      if (peer === own) this.#store.refute(version);
      if (!this.#store.catalog.peers.has(peer)) return false;
      // A node with a partial catalog has no neighbours to confirm a suspicion, so its source's
      // neighbours do.
      const isConfirming = by === from && this.#store.isPartial(peer);
      const canCheck = this.#canCheck(peer);
      if (canCheck && (this.#isSmall || isConfirming || connections.value.has(peer))) {
        this.#failureDetector.check(peer, "suspected");
      }
      const known = this.#store.versionOf(peer);
      const isRefuted = known !== undefined && compareVersions(known, version) > 0;
      // In a small network our own check decides. Otherwise the peer gets time to refute the suspicion.
      const isDecidedHere = this.#isSmall && canCheck;
      return !isDecidedHere && !isRefuted && this.#suspicions.add(id, by);
    });
    this.#gossip.suspect(news, by, from);
  }

  /**
   * Removes a peer that has not refuted a suspicion, or that the source of this partial catalog has
   * removed. If we are connected to that peer, we check it ourselves instead.
   */
  removed({ peer, version }: EntryId): void {
    const known = this.#store.versionOf(peer);
    if (known === undefined || compareVersions(known, version) > 0) return;
    if (this.#context.connections.value.has(peer)) this.#failureDetector.check(peer, "suspected");
    else this.#store.lose(peer, known);
  }

  /** Checks a peer that no other node has heard from. */
  check(peer: PeerId): void {
    this.#failureDetector.check(peer, "silent");
  }

  /** Asks for missing neighbours, and checks the peers that have long been silent. It is called every second. */
  sweep(): void {
    this.#gossip.announcer.adjust();
    this.#gossip.neighbours.fill();
    for (const peer of this.#store.silent()) this.check(peer);
  }

  /** Sends the leave message in this turn, without waiting for anything. */
  leave(): void {
    this.#gossip.depart();
  }

  /** Leaves the network: sends the leave message, then ends everything. */
  close(): Promise<void> {
    return this.#cleanup.close();
  }

  #createGossip(options: Required<DiscoveryTuning>): Gossip {
    return new Gossip(this.#context, options, this.#store, {
      joined: (peer) => this.#sync.want(peer),
      suspected: (ids, by, from) => this.suspected(ids, by, from),
      disputed: (id, from) => this.#disputed(id, from),
      isBack: () => this.#isBack(),
    });
  }

  #createFailureDetector(): FailureDetector {
    return new FailureDetector({
      clock: this.#context.clock,
      random: this.#context.random,
      versionOf: (peer) => this.#store.versionOf(peer),
      reach: (peer, suspected) => this.#sync.reach(peer, suspected),
      hasTransferred: (peer, sinceMs) => {
        const connection = this.#context.connections.value.get(peer);
        return connection?.isResponsive === true && (connection.transferredAt ?? 0) > sinceMs;
      },
      reached: (peer) => this.#store.revive(peer),
      failed: (peer, version, cause) => this.#unreachable(peer, version, cause),
    });
  }

  #follow(): void {
    const { clock, connections, random } = this.#context;
    let connected = connections.value;
    const subscriptions = [
      connections.subscribe((now) => {
        const before = connected;
        connected = now;
        for (const [peer, { isResponsive }] of now) {
          const known = before.get(peer);
          if (known?.isResponsive === isResponsive) continue;
          if (isResponsive) this.#answered(peer, known === undefined);
          else this.#failureDetector.check(peer, "unresponsive");
        }
      }),
      this.#context.onDisconnect((peer, { by, name }) => {
        const wasMeant = name === "idle" || (by === "local" && name !== "timeout");
        if (!wasMeant && this.#store.catalog.peers.has(peer))
          this.#failureDetector.check(peer, "lost");
      }),
    ];
    this.#cleanup.add(() => {
      for (const subscription of subscriptions) subscription[Symbol.dispose]();
    });
    const revive = (): void => {
      const { size } = this.#store.catalog.peers;
      // Skip checks at random, so that a large network makes no more checks in total than a small
      // network.
      if (size > smallNetworkPeers && random.next() * size > smallNetworkPeers) return;
      this.#failureDetector.checkAny(this.#store.unreachable(), "removed");
    };
    this.#cleanup.add(every(clock, failureDetectorLimits.reviveIntervalMs, revive));
  }

  /** Handles a peer that has connected or answers again. It is alive, even if we had removed it. */
  #answered(peer: PeerId, isNew: boolean): void {
    const version = this.#store.versionOf(peer);
    const wasUnreachable = this.#store.isUnreachable(peer);
    this.#store.revive(peer);
    if (!wasUnreachable || version === undefined) return;
    if (isNew) {
      this.#isBack();
      this.#gossip.neighbours.reunite(peer);
    }
    // Tell the peer that it was suspected, so that it announces a newer entry to everyone.
    void this.#sync.reach(peer, version);
  }

  /** Notes that an unreachable peer is back, which suggests that a partition has healed. */
  #isBack(): void {
    this.#backAtMs = this.#context.clock.monotonic();
  }

  #unreachable(peer: PeerId, version: EntryVersion, cause: CheckReason): void {
    const isRemoved = this.#store.lose(peer, version);
    if (isRemoved) {
      const { log, names } = this.#context;
      const message = `${names.of(peer)} cannot be reached and was removed from the catalog`;
      log.info(message, { reason: cause });
    }
    // A neighbour that disputes the removal joined after the others were told, and would otherwise
    // never learn of it.
    if (isRemoved || cause === "disputed") {
      this.#gossip.suspect([{ peer, version }], this.#context.peer);
    }
  }

  /**
   * Handles another node still having the entry of a peer that this node has removed as
   * unreachable.
   */
  #disputed(id: EntryId, from: PeerId): void {
    const { clock } = this.#context;
    if (this.#isSmall) return this.#failureDetector.check(id.peer, "disputed");
    if (clock.monotonic() - this.#backAtMs < reunionMs) {
      this.#store.revive(id.peer);
      this.#gossip.synced(id, from);
    } else this.#suspect(id);
  }

  /** Spreads a suspicion of this node. The peer refutes it, or is removed. */
  #suspect(id: EntryId): void {
    const { peer: own } = this.#context;
    if (!this.#cleanup.closed && this.#suspicions.add(id, own)) this.#gossip.suspect([id], own);
  }

  /**
   * False for a peer that has neither an address nor a connection to this node. Every attempt to reach it fails, even
   * while it is alive, so only the suspicions of its own neighbours or its silence can show that it is gone.
   */
  #canCheck(peer: PeerId): boolean {
    return this.#context.connections.value.has(peer) || !this.#store.lacksAddress(peer);
  }

  get #isSmall(): boolean {
    return this.#store.catalog.peers.size <= smallNetworkPeers;
  }

  /** Sends the leave message to the neighbours, and waits until one peer has confirmed it. Never fails. */
  async #depart(): Promise<void> {
    this.#gossip.depart();
    const timeoutMs = this.#context.lifecycle.limitMs(departureLimits.timeoutMs);
    const peers = [...this.#context.connections.value.keys()].slice(0, departureLimits.peersMax);
    await Promise.any(peers.map((peer) => this.#sync.tell(peer, timeoutMs))).catch(() => undefined);
  }
}
