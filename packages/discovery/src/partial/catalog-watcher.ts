import type { Digest, PeerId } from "@mosaik/primitives";
import { every, inBatches, OncePerTurn } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { decodeEntryIds, type EntryId, encodeEntryIds } from "../catalog/entry.ts";
import type { CatalogStore } from "../catalog/store.ts";
import { sweepIntervalMs, watchLimits } from "../config.ts";
import { discoveryMetrics } from "../diagnostics.ts";
import { Announcer, type Dissemination } from "../gossip/gossip.ts";
import { CatalogUnavailable } from "../problems.ts";
import type { WatchMessage } from "../wire.ts";
import { matchesSelectors, selectors } from "./selectors.ts";
import { SourceLink } from "./source-link.ts";

/** The remedy for a network without sources. */
export const fullSeedsRemedy =
  'start its seeds, and one node in a hundred, without `catalog: "partial"`';

/** The callbacks of a {@link CatalogWatcher}. */
export interface WatcherListener {
  /** The source has answered all questions. */
  answered(): void;
  /** Some selectors have begun or ceased to count as answered. `selectors.all` stands for any of them. */
  answersChanged(changed: readonly string[]): void;
  /** The source has removed a peer, because it could not reach the peer at this version. */
  removed(id: EntryId): void;
  /** A new source does not know a peer of the catalog, which may have gone meanwhile. */
  unknown(peer: PeerId): void;
  /**
   * True for a connected peer whose clock differs too much, so that it may refuse the entries of
   * others.
   */
  hasOtherClock(peer: PeerId): boolean;
}

/**
 * Keeps a partial catalog. The node takes no part in the gossip, but has a link to one source. The
 * source sends it the entries that it selects, and announces the node's own entry. Like a watch in
 * Kubernetes, the link delivers a list first and then the changes.
 *
 * Invariants:
 * 1. Each entry in the catalog is selected, so the source reports its changes. Other entries are
 *    dropped within a second.
 * 2. A selector counts as answered only if the current source has answered it, and that source has
 *    not just restarted.
 */
export class CatalogWatcher implements Dissemination {
  readonly announcer: Announcer;
  readonly neighbours: SourceLink;
  readonly #context: ServiceContext;
  readonly #store: CatalogStore;
  readonly #listener: WatcherListener;
  /** The selectors, and whether the source has answered each. */
  readonly #wanted = new Map<string, boolean>();
  /**
   * The peers that are selected by id, each with the monotonic time at which the selection ends.
   */
  readonly #peers = new Map<PeerId, number>();
  /** Peers with the full catalog, for when the source is lost. */
  readonly #spares = new Set<PeerId>();
  #unsent: string[] = [];
  readonly #nextQuestion: OncePerTurn;
  /** The selectors of each `watch` message without an answer, in order. */
  #asked: (readonly string[])[] = [];
  /** The peers that the present source has not mentioned since it was first asked. */
  #unconfirmed = new Set<PeerId>();
  #hasSource = false;
  #hadSource = false;
  /**
   * The monotonic time until which the answers of a source that has just started do not count as
   * complete.
   */
  #doubtsUntilMs: number | undefined;
  #withoutSourceSinceMs: number;
  readonly #problems: ProblemReporter;
  readonly #following: Disposable;
  readonly #stopSweeping: () => void;

  constructor(context: ServiceContext, store: CatalogStore, listener: WatcherListener) {
    this.#nextQuestion = new OncePerTurn(context.clock, () => this.#ask());
    const { clock, random } = context;
    this.#context = context;
    this.#problems = context.diagnostics.problems();
    this.#store = store;
    this.#listener = listener;
    this.#withoutSourceSinceMs = clock.monotonic();
    this.announcer = new Announcer({
      clock,
      random,
      intervalMs: () => store.repeatMs,
      announce: (options) => {
        context.meter.counter(discoveryMetrics.announcements).add();
        this.neighbours.send({ kind: "entry", entry: store.sign(options).bytes });
      },
    });
    this.neighbours = new SourceLink(context, {
      candidates: () => store.sources().filter((peer) => !listener.hasOtherClock(peer)),
      opened: () => this.#opened(),
      message: (from, message) => this.#receive(from, message),
      ended: () => this.#ended(),
    });
    this.#following = context.connections.subscribe((connections) => {
      for (const peer of connections.keys()) this.wantPeer(peer);
    });
    this.#stopSweeping = every(clock, sweepIntervalMs, () => this.#sweep());
  }

  /** True while a source answers. */
  get hasSource(): boolean {
    return this.#hasSource;
  }

  /**
   * Follows the entries that match a selector from now on. Returns `true` if the source has already
   * sent them.
   */
  want(selector: string): boolean {
    const isAnswered = this.#wanted.get(selector);
    if (isAnswered !== undefined) return isAnswered && this.#doubtsUntilMs === undefined;
    if (selector.length > watchLimits.selectorLengthMax) return true; // no entry has so long a label
    const isFull = this.#wanted.size >= watchLimits.selectorsMax;
    if (isFull && selector !== selectors.all) return this.want(selectors.all);
    this.#wanted.set(selector, false);
    this.#unsent.push(selector);
    this.#nextQuestion.schedule();
    return false;
  }

  /** Follows the peers that may offer an id. Returns `true` if the source has already sent them. */
  wantOffer(kind: string, id: Digest): boolean {
    const answers = [this.want(selectors.offer(kind, id)), this.want(selectors.more(kind))];
    return answers.every(Boolean);
  }

  /** Stops following the peers that offer an id. */
  forgetOffer(kind: string, id: Digest): void {
    const selector = selectors.offer(kind, id);
    if (!this.#wanted.delete(selector)) return;
    this.#unsent = this.#unsent.filter((unsent) => unsent !== selector);
    this.neighbours.send({ kind: "unwatch", selectors: [selector] });
    this.#store.touch(); // a listener that still needs the id looks it up again
  }

  /**
   * Follows a peer for a while, and for as long as it is connected. Returns `true` if the source
   * has already answered.
   */
  wantPeer(peer: PeerId): boolean {
    this.#peers.set(peer, this.#context.clock.monotonic() + watchLimits.peerMs);
    return this.want(selectors.peer(peer));
  }

  depart(): void {
    this.announcer.close();
    this.neighbours.send({ kind: "entry", entry: this.#store.signLeave().bytes });
  }

  /** Passes nothing on, because the source gets the entries of other nodes by gossip. */
  synced(): void {}

  suspect(suspected: readonly EntryId[]): void {
    if (suspected.length > 0)
      this.neighbours.send({ kind: "suspect", ids: encodeEntryIds(suspected) });
  }

  close(): void {
    this.#stopSweeping();
    this.#following[Symbol.dispose]();
    this.#problems[Symbol.dispose]();
    this.announcer.close();
    this.neighbours.close();
  }

  #opened(): void {
    this.neighbours.send({ kind: "entry", entry: this.#store.own });
    // Select the known peers by id, because a peer that has left or changed since the last source
    // reported it may match no other selector.
    this.#unconfirmed = new Set(this.#store.catalog.peers.keys());
    for (const peer of this.#unconfirmed) this.wantPeer(peer);
    this.#unsent = [...this.#wanted.keys()];
    this.#ask();
  }

  #ended(): void {
    for (const selector of this.#wanted.keys()) this.#wanted.set(selector, false);
    this.#asked = [];
    if (!this.#hasSource) return;
    this.#hasSource = false;
    this.#hadSource = true;
    this.#withoutSourceSinceMs = this.#context.clock.monotonic();
    this.#answersChanged([selectors.all]);
  }

  #ask(): void {
    const unsent = this.#unsent.splice(0);
    if (this.neighbours.all.length === 0) return; // the next source is asked for all
    for (const some of inBatches(unsent, { itemsMax: watchLimits.selectorsAtOnce })) {
      this.#asked.push(some);
      this.neighbours.send({ kind: "watch", selectors: some });
    }
  }

  #receive(from: PeerId, message: WatchMessage): void {
    if (message.kind !== "update" || message.answered > this.#asked.length) {
      return this.neighbours.ban(from, "protocol-violation");
    }
    this.#store.sourceRepeatMs = message.repeatMs;
    for (const { id, outcome } of this.#store.ingest(message.entries, from)) {
      if (outcome === "forged") return this.neighbours.ban(from, "forged");
      if (id === undefined) continue;
      this.#unconfirmed.delete(id.peer);
      if (outcome === "disputed") this.#store.revive(id.peer);
    }
    for (const id of decodeEntryIds(message.gone)) this.#listener.removed(id);
    if (this.#hadSource && message.upMs < watchLimits.returnMs) {
      this.#doubtsUntilMs = this.#context.clock.monotonic() + watchLimits.returnMs - message.upMs;
    }
    if (message.answered > 0) this.#answered(this.#asked.splice(0, message.answered).flat());
  }

  #answered(answered: readonly string[]): void {
    for (const selector of answered)
      if (this.#wanted.has(selector)) this.#wanted.set(selector, true);
    this.#hasSource = true;
    this.#problems.clear(CatalogUnavailable);
    this.#answersChanged(answered);
    if (this.#asked.length > 0) return;
    const { peers } = this.#store.catalog;
    for (const peer of this.#unconfirmed) if (peers.has(peer)) this.#listener.unknown(peer);
    this.#unconfirmed.clear();
    this.#listener.answered();
  }

  #answersChanged(changed: readonly string[]): void {
    this.#store.touch();
    this.#listener.answersChanged(changed);
  }

  #sweep(): void {
    if (this.#context.clock.monotonic() >= (this.#doubtsUntilMs ?? Number.POSITIVE_INFINITY)) {
      this.#doubtsUntilMs = undefined;
      this.#answersChanged([selectors.all]);
    }
    if (this.neighbours.all.some(this.#listener.hasOtherClock)) this.neighbours.renew();
    this.neighbours.fill();
    this.#keepSpares();
    this.#expirePeers();
    const unwanted = [...this.#store.catalog.peers.values()].filter(
      (entry) => !matchesSelectors(entry, this.#wanted),
    );
    this.#store.drop(unwanted.map(({ peer }) => peer));
    this.#reportMissingSource();
  }

  #keepSpares(): void {
    const { neighbours } = this;
    const isSpare = (peer: PeerId) =>
      !neighbours.isWaitedFor(peer) && !neighbours.all.includes(peer);
    const usable = this.#store.sources().filter(isSpare);
    for (const peer of this.#spares) if (!usable.includes(peer)) this.#spares.delete(peer);
    for (const peer of usable)
      if (this.#spares.size < watchLimits.sparesMax) this.#spares.add(peer);
    for (const peer of this.#spares) this.wantPeer(peer);
  }

  #expirePeers(): void {
    const { clock, connections } = this.#context;
    for (const peer of connections.value.keys()) this.wantPeer(peer);
    const expired: string[] = [];
    for (const [peer, untilMs] of this.#peers) {
      if (untilMs > clock.monotonic()) continue;
      this.#peers.delete(peer);
      if (this.#wanted.delete(selectors.peer(peer))) expired.push(selectors.peer(peer));
    }
    for (const some of inBatches(expired, { itemsMax: watchLimits.selectorsAtOnce }))
      this.neighbours.send({ kind: "unwatch", selectors: some });
  }

  #reportMissingSource(): void {
    const { clock, connections, seeds } = this.#context;
    const isLong = clock.monotonic() - this.#withoutSourceSinceMs >= watchLimits.reportAfterMs;
    const isSaidOfSeeds = seeds.length > 0 && connections.value.size === 0;
    if (this.#hasSource || !isLong || isSaidOfSeeds) return;
    const message = `this node has a partial catalog, and no node with the full one answers, so it finds no new peers: ${fullSeedsRemedy}`;
    this.#problems.set(CatalogUnavailable, {}, message);
  }
}
