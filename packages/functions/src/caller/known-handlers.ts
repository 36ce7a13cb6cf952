import type { Catalog, PeerEntry, PeerInfo, PeerPreference, PeerRule } from "@mosaik/discovery";
import { PreferredPeers } from "@mosaik/discovery/internal";
import type { PeerId } from "@mosaik/primitives";
import { CircuitBreaker, sample } from "@mosaik/primitives/internal";
import type { Right } from "@mosaik/transport";
import {
  dialsAtOnce,
  type FunctionsEnvironment,
  openLinksMax,
  preferenceReviewMs,
} from "../config.ts";
import type { FunctionId, FunctionIdentity } from "../define-function.ts";
import type { CallRefusal } from "../frames.ts";
import { outranks, type Rank } from "../ranks.ts";
import { chooseByKey, chooseByLoad, type HandlerLoad } from "./choice.ts";
import type { HandlerLink } from "./handler-link.ts";

/** The kind of offer under which the catalog lists the functions that a node serves. */
export const handlerOffer = "function.handler";

/** A refusal after which the call is not sent to that handler again. Only `not-found` can end. */
export type LastingRefusal = Exclude<CallRefusal, "answers-waiting" | "busy">;

/**
 * The reason why a call could not be sent to a handler, or why the handler refused it. It appears
 * in `data.refusals` of an `UNAVAILABLE` error.
 */
export type HandlerRefusal =
  | LastingRefusal
  /** The caller's `peers` rule rejects the handler. */
  | "not-wanted"
  /** The handler is a former leader, and a later leader serves the function. */
  | "replaced"
  /** There is no connection to the handler yet, or it was lost. */
  | "unreachable";

/** The handlers that may get a call. */
export interface HandlerFilter {
  /**
   * The rule that a handler must pass, which combines `peers` and the definition's `allow.serve`.
   */
  readonly from: Right<PeerInfo> | undefined;
  /** Which of the allowed handlers are preferred. */
  readonly prefer: PeerPreference | undefined;
  /** Calls with the same key go to the same handler. */
  readonly key: string | undefined;
  /** The only handler that may get the call. */
  readonly only: PeerId | undefined;
}

/** The handlers that refused a call: the reasons, and their catalog entries at that time. */
export type Refusals = ReadonlyMap<
  PeerId,
  { readonly reason: LastingRefusal; readonly entry: PeerEntry }
>;

/** One node that serves a function, as a caller knows it. */
export class KnownHandler implements HandlerLoad {
  readonly entry: PeerEntry;
  /** The rank of its offer, if a leadership owns the served function. */
  readonly rank: Rank | undefined;
  readonly link: HandlerLink;
  readonly circuit: CircuitBreaker;
  /** The `shardBy` key of its last call, if that call has failed, with a circuit for that key alone. */
  failedKey: { readonly key: string; readonly circuit: CircuitBreaker } | undefined;
  readonly #function: FunctionId;

  constructor(
    id: FunctionId,
    entry: PeerEntry,
    rank: Rank | undefined,
    link: HandlerLink,
    circuit: CircuitBreaker,
  ) {
    this.#function = id;
    this.entry = entry;
    this.rank = rank;
    this.link = link;
    this.circuit = circuit;
  }

  /** True if no circuit keeps a call with this key away. */
  allows(now: number, key: string | undefined): boolean {
    const { failedKey } = this;
    if (failedKey !== undefined && failedKey.key === key && !failedKey.circuit.allows(now))
      return false;
    return this.circuit.allows(now);
  }

  start(now: number, key: string | undefined): void {
    this.circuit.start(now);
    if (key === this.failedKey?.key) this.failedKey?.circuit.start(now);
  }

  /** Records that a call has ended without telling anything about the handler. */
  release(): void {
    this.circuit.release();
    this.failedKey?.circuit.release();
  }

  get peer(): PeerId {
    return this.link.peer;
  }

  get pending(): number {
    return this.link.loadFor(this.#function);
  }

  get rttMs(): number {
    return this.link.rttMs;
  }
}

/**
 * The nodes that serve one function according to the catalog, and the choice between them.
 *
 * After a minute without calls of the function, the caller forgets its handlers and their statistics.
 */
export class KnownHandlers {
  readonly identity: FunctionIdentity;
  readonly #environment: FunctionsEnvironment;
  readonly #linkTo: (peer: PeerId) => HandlerLink;
  #catalog: Catalog | undefined;
  #all: readonly KnownHandler[] = [];
  /** The handlers that are leaders. There are several during a failover, or if each leads something else. */
  #leaders: readonly KnownHandler[] = [];
  /** The handlers that have an open link. */
  #open: readonly KnownHandler[] = [];
  #isStale = true;
  /**
   * For each preference, the preferred handlers and the monotonic time of their last comparison.
   */
  readonly #preferred = new Map<string, Preferred>();
  readonly #preferredBy = new WeakMap<object, Preferred>();

  constructor(
    environment: FunctionsEnvironment,
    identity: FunctionIdentity,
    linkTo: (peer: PeerId) => HandlerLink,
  ) {
    this.#environment = environment;
    this.identity = identity;
    this.#linkTo = linkTo;
  }

  /** The current handlers. */
  get all(): readonly KnownHandler[] {
    this.#followCatalog();
    return this.#all;
  }

  /** Must be called when a link has opened or ended. */
  invalidate(): void {
    this.#isStale = true;
  }

  /**
   * Chooses a handler with an open link. Returns `waiting` if there is none yet but links are being
   * opened, and `refused` if no handler takes the call.
   */
  choose(filter: HandlerFilter, refused?: Refusals): KnownHandler | "waiting" | "refused" {
    this.#refresh();
    const { clock, random } = this.#environment.context;
    if (refused === undefined && isAny(filter)) {
      const handler = chooseByLoad(random, this.#open);
      const isUsable = handler !== undefined && !handler.circuit.isOpen;
      if (isUsable && !this.#hasSuccessor(handler, filter, refused)) return handler;
    }
    const reasons = this.refusals(filter, refused);
    const able = this.#all.filter(({ peer }) => !reasons.has(peer));
    const now = clock.monotonic();
    const healthy = able.filter((one) => one.allows(now, filter.key));
    let handler = this.#chooseAmong(healthy, filter);
    // An open circuit steers calls to other handlers. If there is no other handler, refusing the
    // call would only turn a possible failure into a certain failure.
    const isLastResort = handler === undefined && healthy.length < able.length;
    if (isLastResort && !healthy.some(({ link }) => link.isOpen || link.isAboutToOpen)) {
      const avoided = able.filter((one) => !one.allows(now, filter.key));
      handler = this.#chooseAmong(avoided, filter);
    }
    if (handler !== undefined) return handler;
    if (able.some(({ link }) => link.isOpening)) return "waiting";
    if (filter.only !== undefined) return "refused";
    if (![...reasons.values()].some(isFinal)) return "waiting";
    // A peer that has not yet said whether it serves the function may still take the call.
    return this.#environment.discovery.expectsAnswer(handlerOffer, this.identity.id)
      ? "waiting"
      : "refused";
  }

  /**
   * Chooses a handler with an open link if possible, and dials the handlers that should get the
   * call.
   */
  #chooseAmong(able: readonly KnownHandler[], filter: HandlerFilter): KnownHandler | undefined {
    if (filter.key !== undefined) return chooseOwner(filter.key, able);
    const { random } = this.#environment.context;
    const preferred = this.#preferredOf(able, filter.prefer);
    const handler = chooseByLoad(random, preferred.filter(isOpen));
    if (handler !== undefined) return handler;
    for (const { link } of sample(random, preferred, dialsAtOnce)) link.connect();
    return preferred === able ? undefined : chooseByLoad(random, able.filter(isOpen));
  }

  /** Records that a handler has answered a call. */
  succeed(handler: KnownHandler, filter: HandlerFilter, refused?: Refusals): void {
    if (handler.circuit.isOpen) {
      const candidates = this.#candidates(filter, refused);
      // If all handlers have failed, they probably shared the cause. The first to recover must not get all calls.
      if (candidates.every(({ circuit }) => circuit.isOpen)) {
        for (const { circuit } of candidates) circuit.succeed();
      }
    }
    handler.failedKey = undefined;
    handler.circuit.succeed();
  }

  /** Records that a handler has failed a call. Returns true if that opened its circuit. */
  fail(handler: KnownHandler, { key }: HandlerFilter): boolean {
    const isRepeated = key !== undefined && key === handler.failedKey?.key;
    const now = this.#environment.context.clock.monotonic();
    if (key !== undefined && !isRepeated)
      handler.failedKey = { key, circuit: new CircuitBreaker(this.#environment.circuit) };
    // The key may also be the only one that a broken handler gets, so it has to be tried elsewhere.
    handler.failedKey?.circuit.fail(now);
    // A bad key would open this circuit, move to the next handler, and open that circuit too. A failed trial always
    // counts, or every call with that key would be the next trial.
    if (isRepeated && !handler.circuit.isOpen) return false;
    return handler.circuit.fail(now);
  }

  /** The handlers that could get a call now, if there were no circuits. */
  #candidates(filter: HandlerFilter, refused: Refusals | undefined): readonly KnownHandler[] {
    try {
      const reasons = this.refusals(filter, refused);
      return this.#all.filter(({ peer, link }) => link.isOpen && !reasons.has(peer));
    } catch {
      // The `peers` rule has thrown, which must not cost a call its answer.
      return [];
    }
  }

  /** The handlers that do not get a call, and the reasons. */
  refusals(filter: HandlerFilter, refused?: Refusals): ReadonlyMap<PeerId, HandlerRefusal> {
    this.#followCatalog();
    const reasons = new Map<PeerId, HandlerRefusal>();
    for (const handler of this.#all) {
      const reason = this.#refusalOf(handler, filter, refused);
      if (reason !== undefined) reasons.set(handler.peer, reason);
    }
    return reasons;
  }

  /**
   * True if `peers` still allows the handler of a running call. @throws whatever that rule throws.
   */
  isWanted({ peer, entry, link }: KnownHandler, { from }: HandlerFilter): boolean {
    if (from === undefined) return true;
    const current = this.all.find((handler) => handler.peer === peer)?.entry ?? entry;
    return this.#environment.context.gate.stillAllows(this.#info(current, link), from);
  }

  /**
   * True if the handler of a running call is a former leader. If so, it opens the link to the successor, which the call
   * may soon need.
   */
  isReplaced(handler: KnownHandler, filter: HandlerFilter, refused: Refusals | undefined): boolean {
    // A node that leads again may have got the call in its new term.
    const current = this.all.find(({ peer }) => peer === handler.peer) ?? handler;
    try {
      if (!this.#hasSuccessor(current, filter, refused)) return false;
    } catch {
      return false; // The `peers` rule has thrown about another node, which must not cost a call its answer.
    }
    this.#refresh();
    return true;
  }

  /** True if a node that the call could go to offers the function with a later token of the same leadership. */
  #hasSuccessor(
    { rank }: KnownHandler,
    { from }: HandlerFilter,
    refused: Refusals | undefined,
  ): boolean {
    if (rank === undefined) return false;
    return this.#leaders.some((other) => {
      if (!outranks(other.rank, rank)) return false;
      // Its offer has ended, although the catalog still has it.
      if (standingRefusal(other, refused) === "not-found") return false;
      return this.#isAllowed(other, from);
    });
  }

  /** Lets a rule renew its answers about the handlers with open links, so that the next call need not wait for it. */
  keepInUse(rule: PeerRule): void {
    const { gate } = this.#environment.context;
    for (const { entry, link } of this.all) {
      if (link.isOpen) gate.stillAllows(this.#info(entry, link), { rule });
    }
  }

  /** The decisions about handlers that `peers` has not made yet. */
  pending({ from }: HandlerFilter): Promise<void>[] {
    if (from === undefined) return [];
    const { gate } = this.#environment.context;
    return this.all.flatMap(
      ({ entry, link }) => gate.pending(this.#info(entry, link), from, openOrNew(link)) ?? [],
    );
  }

  #refusalOf(
    handler: KnownHandler,
    filter: HandlerFilter,
    refused: Refusals | undefined,
  ): HandlerRefusal | undefined {
    if (filter.only !== undefined && handler.peer !== filter.only) return "not-wanted";
    const earlier = standingRefusal(handler, refused);
    if (earlier !== undefined) return earlier;
    if (!this.#isAllowed(handler, filter.from)) return "not-wanted";
    return this.#hasSuccessor(handler, filter, refused) ? "replaced" : undefined;
  }

  #isAllowed({ entry, link }: KnownHandler, from: HandlerFilter["from"]): boolean {
    if (from === undefined) return true;
    return this.#environment.context.gate.allows(this.#info(entry, link), from, openOrNew(link));
  }

  /**
   * Returns the preferred handlers among the reachable handlers, or all of them if the call has no
   * preference.
   */
  #preferredOf(
    able: readonly KnownHandler[],
    prefer: PeerPreference | undefined,
  ): readonly KnownHandler[] {
    if (prefer === undefined) return able;
    const reachable = able.filter(isReachable);
    const known = this.#comparisonOf(prefer);
    const now = this.#environment.context.clock.monotonic();
    const isCurrent = now - known.atMs < preferenceReviewMs;
    if (!isCurrent || !reachable.some(({ peer }) => known.peers.has(peer))) {
      known.atMs = now;
      known.peers.review(reachable.map(({ entry, link }) => this.#info(entry, link)));
    }
    return reachable.filter(({ peer }) => known.peers.has(peer));
  }

  #comparisonOf(prefer: PeerPreference): Preferred {
    const isFunction = typeof prefer === "function";
    const before = isFunction ? this.#preferredBy.get(prefer) : this.#preferred.get(prefer);
    if (before !== undefined) return before;
    const created = { peers: new PreferredPeers(prefer), atMs: Number.NEGATIVE_INFINITY };
    if (isFunction) this.#preferredBy.set(prefer, created);
    else this.#preferred.set(prefer, created);
    return created;
  }

  #info(entry: PeerEntry, { rttMs, isOpen }: HandlerLink): PeerInfo {
    const { context, discovery } = this.#environment;
    if (entry.peer === context.peer) return { ...entry, rttMs: 0 };
    const known = discovery.info(entry.peer);
    const measured = isOpen ? rttMs : known?.rttMs;
    return { ...entry, rttMs: measured, estimatedRttMs: known?.estimatedRttMs };
  }

  #followCatalog(): void {
    const catalog = this.#environment.discovery.catalog.value;
    if (catalog === this.#catalog) return;
    this.#all = this.#handlersIn(catalog);
    this.#leaders = this.#all.filter(({ rank }) => rank !== undefined);
    this.#catalog = catalog;
    this.#isStale = true;
  }

  /** Follows the catalog and the links, and opens links for the next calls. */
  #refresh(): void {
    this.#followCatalog();
    if (!this.#isStale) return;
    this.#isStale = false;
    const closed = this.#all.filter(({ link }) => !link.isOpen && !link.isOpening);
    const wanted = openLinksMax - (this.#all.length - closed.length);
    const { random } = this.#environment.context;
    if (wanted > 0) for (const { link } of sample(random, closed, wanted)) link.connect();
    this.#open = this.#all.filter(isOpen);
  }

  #handlersIn(catalog: Catalog): KnownHandler[] {
    const { id } = this.identity;
    const known = new Map(this.#all.map((handler) => [handler.peer, handler]));
    const entries = this.#environment.withdrawn.has(id)
      ? [...catalog.offering(handlerOffer, id), catalog.me]
      : handlerEntries(catalog, id);
    return entries.map((entry) => {
      const before = known.get(entry.peer);
      const rank = catalog.noteOf(entry, handlerOffer, id);
      if (before?.entry === entry && before.rank === rank) return before;
      const isSameRun = before?.entry.version.epoch === entry.version.epoch;
      if (!isSameRun) before?.link.retryNow();
      const circuit = isSameRun ? before.circuit : new CircuitBreaker(this.#environment.circuit);
      const handler = new KnownHandler(id, entry, rank, this.#linkTo(entry.peer), circuit);
      if (isSameRun) handler.failedKey = before.failedKey;
      return handler;
    });
  }
}

/** The catalog entries of the nodes that serve a function, including this node. */
export function handlerEntries(catalog: Catalog, id: FunctionId): readonly PeerEntry[] {
  const others = catalog.offering(handlerOffer, id);
  return catalog.me.offers.get(handlerOffer)?.has(id) ? [...others, catalog.me] : others;
}

/** The handlers that a preference has chosen, and the monotonic time of the choice. */
interface Preferred {
  readonly peers: PreferredPeers;
  atMs: number;
}

/** Returns the handler of a key, or `undefined` if the call has to wait for a link. */
function chooseOwner(key: string, able: readonly KnownHandler[]): KnownHandler | undefined {
  const owner = chooseByKey(key, able);
  if (owner === undefined || owner.link.isOpen) return owner;
  owner.link.connect();
  if (owner.link.isAboutToOpen) return undefined;
  // After a failure, the next dial may well hang too. It goes on in the background, and another handler stands in.
  const others = able.filter((handler) => handler !== owner);
  return chooseOwner(key, others);
}

/** The reason for which a handler has refused a call, unless it has begun to serve the function again. */
function standingRefusal(
  { peer, entry }: KnownHandler,
  refused: Refusals | undefined,
): LastingRefusal | undefined {
  const earlier = refused?.get(peer);
  // A handler that has begun to serve the function again has a new catalog entry.
  return earlier?.reason === "not-found" && earlier.entry !== entry ? undefined : earlier?.reason;
}

function isAny({ from, prefer, key, only }: HandlerFilter): boolean {
  return from === undefined && prefer === undefined && key === undefined && only === undefined;
}

/** True if a handler decided against the call, so that waiting would not help. */
function isFinal(reason: HandlerRefusal): boolean {
  return reason !== "not-wanted" && reason !== "not-found" && reason !== "replaced";
}

function isOpen({ link }: KnownHandler): boolean {
  return link.isOpen;
}

function isReachable({ link }: KnownHandler): boolean {
  return link.isOpen || link.isOpening || link.isDue;
}

function openOrNew(link: HandlerLink): object | "new" {
  return link.isOpen ? link.current : "new";
}
