import {
  type Clock,
  decodeId,
  encodeId,
  type PeerId,
  type Random,
  type Timer,
} from "@mosaik/primitives";
import { jitter, TokenBucket } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { compareVersions, decodeEntryIds, type EntryId, encodeEntryIds } from "../catalog/entry.ts";
import type { ReceivedEntry, ReplicatedCatalog } from "../catalog/store.ts";
import { announceTimings, gossipLimits } from "../config.ts";
import { discoveryMetrics } from "../diagnostics.ts";
import type { GossipMessage } from "../wire.ts";
import { Broadcast, type BroadcastEffect } from "./broadcast.ts";
import { Neighbours } from "./neighbours.ts";

/** The callbacks of {@link Gossip}. */
export interface GossipListener {
  /** A peer has accepted our request to become a neighbour. */
  joined(peer: PeerId): void;
  /** The neighbour `from` reports that `by` could not reach these peers at these versions. */
  suspected(ids: readonly EntryId[], by: PeerId, from: PeerId): void;
  /** A neighbour has an entry of a peer that we removed as unreachable. */
  disputed(id: EntryId, from: PeerId): void;
  /** A peer that we removed as unreachable has sent a newer entry. */
  isBack(): void;
}

/**
 * How a node receives the entries of others and spreads its own entry: by gossip, or through the
 * source of its partial catalog.
 */
export interface Dissemination {
  readonly announcer: Announcer;
  readonly neighbours: Pick<
    Neighbours,
    "all" | "fill" | "ban" | "isBanned" | "reunite" | "resetBackoff"
  >;
  /** Sends the leave message. No announcement follows it. */
  depart(): void;
  /** Passes on the id of an entry that did not arrive by gossip. */
  synced(id: EntryId, from: PeerId): void;
  /** Tells all other nodes except `from` that `by` cannot reach some peers. */
  suspect(suspected: readonly EntryId[], by: PeerId, from?: PeerId): void;
  /** Closes all links once their pending messages have been sent. */
  close(): void;
}

/** Gossip: spreads entries through the neighbours. */
export class Gossip implements Dissemination {
  readonly neighbours: Neighbours;
  readonly announcer: Announcer;
  readonly #context: ServiceContext;
  readonly #store: ReplicatedCatalog;
  readonly #listener: GossipListener;
  readonly #broadcast: Broadcast;
  readonly #limits = new Map<PeerId, TokenBucket>();
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #closed = false;

  constructor(
    context: ServiceContext,
    options: { readonly announceIntervalMs: number },
    store: ReplicatedCatalog,
    listener: GossipListener,
  ) {
    this.#broadcast = new Broadcast(options.announceIntervalMs * gossipLimits.calmDelayIntervals);
    this.#context = context;
    this.#store = store;
    this.#listener = listener;
    this.announcer = new Announcer({
      clock: context.clock,
      random: context.random,
      intervalMs: () => store.repeatMs,
      announce: (options) => this.#announce(options),
    });
    this.neighbours = new Neighbours(context, () => store.fullPeers(), {
      up: (peer, ours) => this.#up(peer, ours),
      down: (peer) => this.#down(peer),
      message: (peer, message) => this.#receive(peer, message),
    });
  }

  /** Sends the leave message to all neighbours. No announcement follows it. */
  depart(): void {
    this.announcer.close();
    const { bytes } = this.#store.signLeave();
    for (const to of this.neighbours.all) this.neighbours.send(to, { kind: "entry", entry: bytes });
  }

  /** Spreads the entry of a node with a partial catalog, as its source. */
  publish({ id, isRepeated }: ReceivedEntry): void {
    if (id === undefined) return;
    this.#perform(this.#broadcast.published(id, isRepeated ? "repeated" : "new", this.#now()));
  }

  /** Passes on the id of an entry that did not arrive by gossip. */
  synced(id: EntryId, from: PeerId): void {
    this.#broadcast.synced(id, from, this.#now());
    this.#arm();
  }

  /** Tells all neighbours except `from` that `by` cannot reach some peers. */
  suspect(suspected: readonly EntryId[], by: PeerId, from?: PeerId): void {
    if (suspected.length === 0) return;
    this.#expectRefutation();
    const ids = encodeEntryIds(suspected);
    for (const to of this.neighbours.all) {
      if (to !== from) this.neighbours.send(to, { kind: "suspect", ids, by: encodeId(by) });
    }
  }

  /** Closes all links once their pending messages have been sent. */
  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.neighbours.close();
  }

  #announce(options: { readonly anew: boolean }): void {
    this.#store.sign(options);
    this.#context.meter.counter(discoveryMetrics.announcements).add();
    const outcome = options.anew ? "repeated" : "new";
    this.#perform(this.#broadcast.published(this.#store.ownId, outcome, this.#now()));
  }

  #up(peer: PeerId, ours: boolean): void {
    const { messagesPerSecond: perSecond, messagesBurst: burst } = gossipLimits;
    this.#limits.set(peer, new TokenBucket({ perSecond, burst, nowMs: this.#now() }));
    this.#broadcast.neighbourUp(peer);
    this.#countNeighbours();
    this.#context.log.debug("a peer became a neighbour", { peer, ours });
    if (ours) this.#listener.joined(peer);
  }

  #down(peer: PeerId): void {
    this.#limits.delete(peer);
    this.#countNeighbours();
    this.#broadcast.neighbourDown(peer);
  }

  #countNeighbours(): void {
    const { meter } = this.#context;
    meter.gauge(discoveryMetrics.neighbours).set(this.neighbours.all.length);
  }

  #receive(from: PeerId, message: GossipMessage): void {
    if (this.#limits.get(from)?.take(this.#now()) !== true) {
      this.#context.meter.counter(discoveryMetrics.gossipDropped).add();
      return; // the catalog sync brings the entry, if it is valid
    }
    switch (message.kind) {
      case "entry":
        return this.#take(from, message.entry);
      case "have":
        return this.#lacking(from, decodeEntryIds(message.ids));
      case "graft":
        return this.#perform(this.#broadcast.grafted(decodeEntryIds(message.ids), from));
      case "prune":
        return this.#broadcast.pruned(from);
      case "suspect":
        this.#expectRefutation();
        this.#listener.suspected(decodeEntryIds(message.ids), decodeId<PeerId>(message.by), from);
    }
  }

  #expectRefutation(): void {
    this.#broadcast.suspected(this.#now());
    this.#arm();
  }

  #take(from: PeerId, entry: Uint8Array): void {
    const [ingested] = this.#store.ingest([entry], from);
    if (ingested === undefined) return;
    const { id, outcome, isBack, isRepeated } = ingested;
    if (isBack === true) this.#listener.isBack();
    if (outcome === "forged") this.neighbours.ban(from, "forged");
    else if (outcome === "disputed" && id !== undefined) this.#listener.disputed(id, from);
    else if ((outcome === "new" || outcome === "duplicate") && id !== undefined) {
      const news = isRepeated === true ? "repeated" : outcome;
      this.#perform(this.#broadcast.received(id, from, news, this.#now()));
    }
  }

  #lacking(from: PeerId, ids: readonly EntryId[]): void {
    const unknown: EntryId[] = [];
    const older: EntryId[] = [];
    for (const id of ids) {
      // Asking for our own entry would reshape the tree after each announcement. A newer version of
      // it is fetched, because it comes from an earlier run or from a node with the same key.
      const isOwn = id.peer === this.#context.peer;
      if (isOwn && compareVersions(this.#store.ownId.version, id.version) >= 0) continue;
      const known = this.#store.versionOf(id.peer);
      const order = known === undefined ? undefined : compareVersions(known, id.version);
      if (order === undefined) unknown.push(id);
      else if (order < 0) older.push(id);
      else if (order === 0 && this.#store.isUnreachable(id.peer)) this.#listener.disputed(id, from);
    }
    this.#broadcast.advertised(unknown, from, true, this.#now());
    this.#broadcast.advertised(older, from, false, this.#now());
    this.#arm();
  }

  #perform(effects: readonly BroadcastEffect[]): void {
    for (const effect of effects) {
      if (effect.kind === "push") this.#push(effect.to, effect.peer);
      else if (effect.kind === "prune") this.neighbours.send(effect.to, { kind: "prune" });
      else {
        const ids = encodeEntryIds(effect.ids);
        this.neighbours.send(effect.to, { kind: effect.kind, ids });
      }
    }
    this.#arm();
  }

  #push(to: PeerId, peer: PeerId): void {
    const entry = this.#store.bytesOf(peer);
    const version = this.#store.versionOf(peer);
    if (entry === undefined || version === undefined) return;
    if (this.neighbours.hasRoom(to)) this.neighbours.send(to, { kind: "entry", entry });
    else this.#broadcast.defer(to, { peer, version }, this.#now());
  }

  /** Schedules the next tick of the broadcast. */
  #arm(): void {
    const dueAtMs = this.#broadcast.dueAtMs ?? Number.POSITIVE_INFINITY;
    if (this.#closed || dueAtMs >= this.#timerAtMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = dueAtMs;
    this.#timer = this.#context.clock.after(Math.max(0, dueAtMs - this.#now()), () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#perform(this.#broadcast.tick(this.#now(), (peer) => this.neighbours.hasRoom(peer)));
    });
  }

  #now(): number {
    return this.#context.clock.monotonic();
  }
}

/** The schedule of announcements of the local entry: soon after a change, and periodically. */
export class Announcer {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #intervalMs: () => number;
  readonly #announce: (options: { readonly anew: boolean }) => void;
  #timer: Timer | undefined;
  #announcedAtMs = Number.NEGATIVE_INFINITY;
  #supersededAtMs = Number.NEGATIVE_INFINITY;
  /** The time of the next repetition, in monotonic milliseconds. */
  #repeatAtMs = 0;
  #isDue = false;
  #closed = false;

  constructor(init: {
    readonly clock: Clock;
    readonly random: Random;
    /** Returns the current interval, which may change. */
    readonly intervalMs: () => number;
    /** Announces the entry. With `anew`, it gets a new version even if it has not changed. */
    readonly announce: (options: { readonly anew: boolean }) => void;
  }) {
    this.#clock = init.clock;
    this.#random = init.random;
    this.#intervalMs = init.intervalMs;
    this.#announce = init.announce;
    this.#wait();
  }

  /** Announces a change at the end of this turn, or as soon as the gap allows. */
  changed(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#clock.soon(() => {
      const gapMs = announceTimings.gapMs - (this.#clock.monotonic() - this.#announcedAtMs);
      if (gapMs <= 0) this.#now(false);
      else this.#after(gapMs, false);
    });
  }

  /**
   * Supersedes a newer entry of this node. The first announcement is immediate, and further
   * announcements are rate-limited.
   */
  superseded(): void {
    if (this.#isDue) return;
    const nowMs = this.#clock.monotonic();
    const gapMs = announceTimings.supersededGapMs - (nowMs - this.#supersededAtMs);
    if (gapMs <= 0) {
      this.#supersededAtMs = nowMs;
      return this.changed();
    }
    this.#isDue = true;
    this.#supersededAtMs = nowMs + gapMs;
    this.#after(gapMs, false);
  }

  /** Repeats the entry earlier if the interval has become much shorter. */
  adjust(): void {
    const latestMs =
      this.#clock.monotonic() + (1 + announceTimings.jitterFraction) * this.#intervalMs();
    if (!this.#isDue && this.#repeatAtMs > latestMs) this.#wait();
  }

  /** Stops announcing. */
  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  #now(anew: boolean): void {
    if (this.#closed) return;
    this.#isDue = false;
    this.#announcedAtMs = this.#clock.monotonic();
    this.#wait();
    this.#announce({ anew });
  }

  #wait(): void {
    const waitMs = jitter(this.#random, this.#intervalMs(), announceTimings.jitterFraction);
    this.#repeatAtMs = this.#clock.monotonic() + waitMs;
    this.#after(waitMs, true);
  }

  #after(ms: number, anew: boolean): void {
    this.#timer?.cancel();
    if (!this.#closed) this.#timer = this.#clock.after(ms, () => this.#now(anew));
  }
}
