import { isMosaikError, MosaikError, type PeerId, type Timer } from "@mosaik/primitives";
import { backoffMs, jitter, sample } from "@mosaik/primitives/internal";
import type { CloseReason, Link, ServiceContext } from "@mosaik/transport";
import { afterIdle } from "@mosaik/transport/internal";
import { smallNetworkPeers, summaryRowBytes, syncLimits } from "../config.ts";
import { discoveryMetrics } from "../diagnostics.ts";
import type { EntryVersion } from "../discovery.ts";
import { type SyncMessage, SyncProtocol } from "../wire.ts";
import type { ReceivedEntry, ReplicatedCatalog } from "./store.ts";
import { hello, referral, SyncSession } from "./sync-session.ts";

type SyncLink = Link<SyncMessage, typeof SyncProtocol.reasons>;

/** The callbacks of a {@link CatalogSync}. */
export interface CatalogSyncListener {
  /** An entry came from a peer. */
  ingested(ingested: ReceivedEntry, from: PeerId): void;
  /** A peer sent an entry whose signature is wrong. */
  forged(from: PeerId): void;
  /** An exchange is complete with a seed that none of our peers knew. */
  metUnknownSeed(peer: PeerId): void;
  /** An exchange is complete. */
  synced(): void;
  /** A peer did not answer. */
  failed(peer: PeerId): void;
  /**
   * An exchange ended early, because one end is busy or has a partial catalog. It may have referred
   * us to other peers.
   */
  referred(): void;
  neighbours(): readonly PeerId[];
  isBanned(peer: PeerId): boolean;
}

/** A running session that this node opened. */
interface SyncExchange {
  /** Settles when the other end has answered. */
  readonly answered: Promise<void>;
  /** Settles when the exchange is complete. */
  readonly complete: Promise<void>;
}

/** An exchange that waits for its turn. */
interface QueuedExchange {
  /** How often it failed. */
  readonly failures: number;
  /** True if the exchange is skipped when we have learned of the peer from another node by then. */
  readonly isMeeting: boolean;
}

interface Conversation {
  readonly role: "opener" | "responder";
  readonly suspected?: EntryVersion | undefined;
  readonly onAnswered: () => void;
  readonly onEnd: (outcome: "complete" | CloseReason) => void;
}

/**
 * Synchronises the catalog with other peers, on request and periodically with a random peer. Each
 * session has its own deadline.
 */
export class CatalogSync {
  readonly #context: ServiceContext;
  readonly #store: ReplicatedCatalog;
  readonly #listener: CatalogSyncListener;
  /** When each session last received a message. */
  readonly #received = new WeakMap<SyncLink, number>();
  readonly #idsMax: number;
  readonly #exchanges = new Map<PeerId, SyncExchange>();
  readonly #inbound = new Set<SyncLink>();
  /** The number of sessions that are comparing whole catalogs. */
  #comparing = 0;
  /** Peers to synchronise with next. */
  readonly #wanted = new Map<PeerId, QueuedExchange>();
  readonly #timers = new Set<Timer>();
  readonly #served: Disposable;
  /** The peers whose turn it is. */
  readonly #running: PeerId[] = [];
  #hasSynced = false;
  #closed = false;

  constructor(
    context: ServiceContext,
    options: { readonly syncIntervalMs: number; readonly maxCatalogPeers: number },
    store: ReplicatedCatalog,
    listener: CatalogSyncListener,
  ) {
    this.#context = context;
    this.#store = store;
    this.#listener = listener;
    this.#idsMax = 2 * options.maxCatalogPeers + 1;
    this.#served = context.serve(SyncProtocol, (link) => this.#accept(link));
    this.#repeat(options.syncIntervalMs);
  }

  /**
   * Synchronises with a peer that answered at a seed's address, unless we have learned of it from
   * another node by then. This spares the seeds, which are the busiest nodes when a large network
   * starts.
   */
  meet(peer: PeerId): void {
    this.#want(peer, true);
  }

  /** Synchronises with a peer soon, and retries if that fails. */
  want(peer: PeerId): void {
    this.#want(peer, false);
  }

  /**
   * Synchronises with a peer now, or joins the running session.
   *
   * @throws `UNAVAILABLE`.
   */
  sync(peer: PeerId): Promise<void> {
    return this.#exchange(peer).complete;
  }

  /**
   * Resolves to `true` if the peer answers. The peer is told which version of its entry is under
   * suspicion.
   */
  async reach(peer: PeerId, suspected: EntryVersion | undefined): Promise<boolean> {
    try {
      await this.#exchange(peer, suspected).answered;
      return true;
    } catch (error) {
      return isRefusal(error);
    }
  }

  /**
   * Sends the current local entry to a peer in a separate session, and resolves when the peer
   * answers.
   *
   * @throws `UNAVAILABLE`.
   */
  tell(peer: PeerId, withinMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#run(peer, { withinMs, onAnswered: resolve }).then(resolve, reject);
    });
  }

  /** Ends all sessions. */
  close(): void {
    this.#closed = true;
    this.#served[Symbol.dispose]();
    for (const timer of this.#timers) timer.cancel();
    for (const link of [...this.#inbound]) link.close("going-away");
    this.#wanted.clear();
  }

  #exchange(peer: PeerId, suspected?: EntryVersion): SyncExchange {
    const underWay = this.#exchanges.get(peer);
    if (underWay !== undefined) return underWay;
    const answered = Promise.withResolvers<void>();
    const onAnswered = answered.resolve;
    const complete = this.#run(peer, { suspected, onAnswered }).finally(() => {
      this.#exchanges.delete(peer);
    });
    complete.then(answered.resolve, answered.reject);
    answered.promise.catch(() => {}); // callers get the error; there may be none
    const exchange = { answered: answered.promise, complete };
    this.#exchanges.set(peer, exchange);
    return exchange;
  }

  async #run(
    peer: PeerId,
    init: Pick<Conversation, "suspected" | "onAnswered"> & { readonly withinMs?: number },
  ): Promise<void> {
    const { withinMs = syncLimits.sessionMsMax, ...conversation } = init;
    const deadline = new AbortController();
    const links: SyncLink[] = [];
    const timer = this.#limitSession(links, withinMs, () =>
      deadline.abort(new MosaikError("UNAVAILABLE", "it took too long")),
    );
    let outcome: "complete" | CloseReason;
    try {
      const { signal } = deadline;
      const link = await this.#context.open(SyncProtocol, peer, { signal });
      links.push(link);
      outcome = await new Promise((resolve) => {
        signal.addEventListener("abort", () => link.close("timeout"), { once: true });
        if (this.#isPartial) this.#greet(link, { ...conversation, onEnd: resolve });
        else this.#converse(link, { ...conversation, role: "opener", onEnd: resolve });
      });
    } catch (cause) {
      const isUnanswered = deadline.signal.aborted && !this.#context.connections.value.has(peer);
      throw failed(peer, { cause, isUnanswered });
    } finally {
      timer.cancel();
    }
    if (outcome === "complete") return this.#synced();
    if (outcome.name !== "partial") throw failed(peer, { reason: outcome });
    this.#listener.referred();
  }

  /** Calls `expire` when a session is idle, or after `withinMs`. `links` is empty until its link is open. */
  #limitSession(links: readonly SyncLink[], withinMs: number, expire: () => void): Timer {
    const { clock } = this.#context;
    const endsAt = clock.monotonic() + withinMs;
    const limit = {
      limitMs: (ms: number) => Math.max(0, Math.min(ms, endsAt - clock.monotonic())),
    };
    const watched = () =>
      links.flatMap((link) => [
        link,
        { stalledMs: clock.monotonic() - (this.#received.get(link) ?? Number.NEGATIVE_INFINITY) },
      ]);
    return afterIdle(clock, { idleMs: syncLimits.deadlineMs, watched, limit }, expire);
  }

  get #isPartial(): boolean {
    return this.#store.isPartial(this.#context.peer);
  }

  /**
   * Opens a session on behalf of a node with a partial catalog. It takes only the entry of the
   * other end and the entries of the peers that it is referred to.
   */
  #greet(link: SyncLink, { suspected, onAnswered, onEnd }: Omit<Conversation, "role">): void {
    link.listen({
      message: (message) => {
        if (message.kind === "listing") return;
        const isHello = message.kind === "hello";
        if (!this.#ingest(isHello ? [message.entry] : message.entries, link)) {
          return link.close("forged");
        }
        if (isHello) onAnswered();
        const isReferral = isHello && message.summary.byteLength === 0;
        if (!isReferral || this.#listener.neighbours().length > 0) link.close("partial");
      },
      closed: onEnd,
    });
    link.send(hello(this.#store.own, new Uint8Array(), suspected));
  }

  #synced(): void {
    this.#hasSynced = true;
    this.#listener.synced();
  }

  #accept(link: SyncLink): void {
    if (this.#closed) return link.close("going-away");
    if (this.#listener.isBanned(link.peer)) return link.close("banned");
    if (this.#inbound.size >= syncLimits.inboundMax) return link.close("overloaded");
    for (const other of this.#inbound) if (other.peer === link.peer) other.close("overloaded");
    this.#inbound.add(link);
    const timer = this.#limitSession([link], syncLimits.sessionMsMax, () => link.close("timeout"));
    const ended = (): void => {
      timer.cancel();
      this.#inbound.delete(link);
    };
    if (this.#isBusy || this.#isPartial || this.#store.isPartial(link.peer))
      return this.#refer(link, ended);
    this.#comparing += 1;
    this.#converse(link, {
      role: "responder",
      onAnswered: () => {},
      onEnd: (outcome) => {
        ended();
        this.#comparing -= 1;
        if (outcome === "complete") this.#synced();
      },
    });
  }

  get #isBusy(): boolean {
    const { comparedMax, comparedEntriesMax } = syncLimits;
    const { size } = this.#store.catalog.peers;
    return this.#comparing >= comparedMax || this.#comparing * size > comparedEntriesMax;
  }

  /**
   * Refers a newcomer to some less busy peers, and refuses everything else. When a large network
   * starts, all its nodes ask the same few seeds. This is also the answer if either end has a
   * partial catalog.
   */
  #refer(link: SyncLink, ended: () => void): void {
    link.listen({
      message: (message) => {
        if (message.kind !== "hello") return link.close("protocol-violation");
        if (!this.#ingest([message.entry], link)) return link.close("forged");
        const [epoch, sequence] = message.suspected ?? [];
        if (epoch !== undefined && sequence !== undefined) this.#store.refute({ epoch, sequence });
        const isPartial = this.#isPartial || this.#store.isPartial(link.peer);
        const { referredMax } = syncLimits;
        if (isPartial || message.summary.byteLength < referredMax * summaryRowBytes) {
          // A source tells its watchers about other peers itself.
          const peers = isPartial && !this.#isPartial ? [] : [...this.#store.fullPeers()];
          const some = sample(this.#context.random, peers, referredMax);
          for (const answer of referral(this.#store, some)) link.send(answer);
        }
        link.close(isPartial ? "partial" : "overloaded");
      },
      closed: ended,
    });
  }

  #converse(link: SyncLink, { role, suspected, onAnswered, onEnd }: Conversation): void {
    const session = new SyncSession(this.#store, { role, idsMax: this.#idsMax, suspected });
    const sendOn = (): void => {
      while (!link.full && !link.closed) {
        const message = session.next();
        if (message === undefined) break;
        link.send(message);
      }
      if (session.done && role === "opener") link.close("done");
    };
    link.listen({
      message: (message) => {
        this.#received.set(link, this.#context.clock.monotonic());
        const { entries, refuse, suspected } = session.receive(message);
        if (refuse !== undefined) return link.close("protocol-violation", refuse);
        if (suspected !== undefined) this.#store.refute(suspected);
        if (!this.#ingest(entries, link)) return link.close("forged");
        if (message.kind === "hello") onAnswered();
        sendOn();
      },
      drained: sendOn,
      closed: (reason) => onEnd(session.done ? "complete" : reason),
    });
    sendOn();
  }

  /** Merges entries. Returns `false` if one of them was forged. */
  #ingest(entries: readonly Uint8Array[], link: SyncLink): boolean {
    let isHonest = true;
    for (const ingested of this.#store.ingest(entries, link.peer)) {
      if (ingested.outcome === "forged") isHonest = false;
      else this.#listener.ingested(ingested, link.peer);
    }
    if (!isHonest) this.#listener.forged(link.peer);
    return isHonest;
  }

  #want(peer: PeerId, isMeeting: boolean): void {
    const waiting = this.#wanted.get(peer);
    if (waiting === undefined && this.#wanted.size >= syncLimits.waitingMax) return;
    this.#wanted.set(peer, { failures: 0, isMeeting: isMeeting && waiting?.isMeeting !== false });
    this.#takeTurns();
  }

  #takeTurns(): void {
    const answers = (peer: PeerId) => this.#context.connections.value.get(peer)?.isResponsive;
    for (const [peer, { failures, isMeeting }] of this.#wanted) {
      // A seed that has answered must not wait behind the dial of an address that may be outdated.
      const ahead = isMeeting && answers(peer) ? this.#running.filter(answers) : this.#running;
      if (ahead.length >= syncLimits.outboundMax || this.#closed) continue;
      this.#wanted.delete(peer);
      const isFurtherSeed = isMeeting && this.#hasSynced;
      if (isFurtherSeed && this.#store.catalog.peers.has(peer)) continue;
      this.#running.push(peer);
      this.sync(peer).then(
        () => {
          this.#context.meter.counter(discoveryMetrics.syncs, "ok").add();
          // A busy seed refuses the exchange, so a large start does not keep evicting that seed's neighbours.
          if (isFurtherSeed && !this.#closed) this.#listener.metUnknownSeed(peer);
          this.#tookTurn(peer);
        },
        (error: unknown) => {
          this.#context.meter.counter(discoveryMetrics.syncs, "failed").add();
          this.#context.log.debug("a catalog sync failed", { peer, error });
          this.#tookTurn(peer);
          if (isRefusal(error)) this.#listener.referred();
          else this.#listener.failed(peer);
          this.#retry(peer, { failures: failures + 1, isMeeting });
        },
      );
    }
  }

  #tookTurn(peer: PeerId): void {
    this.#running.splice(this.#running.indexOf(peer), 1);
    this.#takeTurns();
  }

  #retry(peer: PeerId, turn: QueuedExchange): void {
    const { failures } = turn;
    if (failures >= syncLimits.attemptsMax || this.#closed) return;
    this.#after(backoffMs(syncLimits.backoff, failures, this.#context.random), () => {
      if (!this.#store.catalog.peers.has(peer) || this.#wanted.has(peer)) return;
      this.#wanted.set(peer, turn);
      this.#takeTurns();
    });
  }

  #repeat(intervalMs: number, round = 1): void {
    this.#after(jitter(this.#context.random, intervalMs, 0.5), () => {
      const { random } = this.#context;
      for (const peer of sample(random, this.#candidates(round), 1)) {
        this.want(peer);
        // A sync with a partial catalog only checks that its node is alive, so also compare with a
        // full catalog.
        if (this.#isPartial || !this.#store.isPartial(peer)) continue;
        for (const full of sample(random, [...this.#store.fullPeers()], 1)) this.want(full);
      }
      this.#repeat(intervalMs, round + 1);
    });
  }

  /** The peers from which a periodic session picks its partner. */
  #candidates(round: number): readonly PeerId[] {
    const { peers } = this.#store.catalog;
    const neighbours = this.#listener.neighbours();
    // A large network repeats entries rarely, so it needs these sessions to find peers that have
    // died unnoticed. A partial catalog does not show how large its network is.
    const isSmall = !this.#isPartial && peers.size <= smallNetworkPeers;
    const isRandom = !isSmall || round % syncLimits.roundsPerRandomPeer === 0;
    return isRandom || neighbours.length === 0 ? [...peers.keys()] : neighbours;
  }

  #after(ms: number, run: () => void): Timer {
    const timer = this.#context.clock.after(ms, () => {
      this.#timers.delete(timer);
      run();
    });
    this.#timers.add(timer);
    return timer;
  }
}

/**
 * True if the other end refused the session, for example because it has too many. That shows that
 * it is alive.
 */
function isRefusal(error: unknown): boolean {
  if (!isMosaikError(error)) return false;
  const { reason } = error.data as { readonly reason?: CloseReason }; // see `failed`
  return reason?.by === "remote" && reason.name !== "going-away";
}

/** True if a session ran out of time before there was a connection to its peer. */
export function isUnansweredDial(error: unknown): boolean {
  return isMosaikError(error) && error.data["isUnanswered"] === true;
}

function failed(
  peer: PeerId,
  {
    cause,
    ...why
  }: { readonly cause?: unknown; readonly reason?: CloseReason; readonly isUnanswered?: boolean },
): MosaikError {
  const ending = why.reason === undefined ? "" : `: ${why.reason.name} ${why.reason.text}`;
  return new MosaikError("UNAVAILABLE", `the catalog sync failed${ending}`, {
    cause,
    data: { peer, ...why },
  });
}
