import {
  type ErrorDetail,
  isMosaikError,
  type MosaikError,
  type PeerId,
  type Timer,
  type Watch,
  WatchSource,
} from "@mosaik/primitives";
import { backoffMs, sample } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { failedDials, formatAddress, raceDials } from "@mosaik/transport/internal";
import { bootstrapLimits } from "./config.ts";
import { SeedRefused, SeedUnreachable } from "./problems.ts";

/**
 * Where a contact comes from. A `seed` was given to the node. A `name` is a DNS name among the
 * seeds, which may resolve to several seeds. A `remembered` contact is a peer from an earlier run.
 * A `discovered` contact was found by the transport.
 */
type ContactOrigin = "seed" | "name" | "remembered" | "discovered";

/** Addresses to dial. */
interface Contact {
  /** Possible addresses of one peer, in the order in which they are tried. */
  readonly addresses: readonly string[];
  readonly origin: ContactOrigin;
  /** The DNS name that a seed was resolved from. */
  readonly name: string | undefined;
  /** True for a seed that was added at run time. */
  readonly isAdded: boolean;
  /** True for a name that has been resolved at least once. */
  isResolved: boolean;
  /** True for a name once another node has answered at one of its addresses. */
  wasReached: boolean;
  /** The peer that last answered at these addresses. */
  peer: PeerId | undefined;
  /** True if that peer announces these addresses itself, so that they are not those of a load balancer. */
  isDirect: boolean;
  /** The failures since a peer last answered. */
  failures: SeedFailures | undefined;
  /** How often the contact has been dialled since its peer was last in the catalog. */
  attempts: number;
  /** How many dials have led to this node itself. */
  selfDials: number;
  isDialling: boolean;
  /** True once a dial has ended. */
  wasDialled: boolean;
  /** The time of the next dial, in monotonic milliseconds. */
  nextAtMs: number;
}

interface SeedFailures {
  /** The time of the first failure, in monotonic milliseconds. */
  readonly sinceMs: number;
  readonly problems: ProblemReporter;
  /** The error of the last dial. */
  error?: unknown;
  /** The same error, if the seed has answered and refused this node. */
  refusal?: MosaikError | undefined;
  /** True if the last dial has taken at least `slowDialMs` to fail. */
  hasTimedOut?: boolean;
}

/** The callbacks of {@link Bootstrap}. */
export interface BootstrapListener {
  /** A peer answered at an address. */
  reached(peer: PeerId): void;
  /** True if the peer is in the catalog, and the catalog has been synchronised at least once. */
  isKnown(peer: PeerId): boolean;
  /** True if these addresses belong to this node or to a peer in the catalog. */
  areKnown(addresses: readonly string[]): boolean;
  /** The addresses that a peer announces, if it is in the catalog. */
  addressesOf(peer: PeerId): readonly string[] | undefined;
  /** Called if there is no seed to reach, because none was given or this node is the only seed. */
  alone(): void;
}

/**
 * Dials each seed and each discovered address until its peer is in the catalog, and again whenever
 * that peer drops out. It never gives up on a seed, so that the two halves of a partitioned network
 * find each other again.
 */
export class Bootstrap {
  readonly #context: ServiceContext;
  readonly #listener: BootstrapListener;
  readonly #contacts = new Map<string, Contact>();
  readonly #discovered: Disposable;
  readonly #searched: WatchSource<boolean>;
  #searchTimer: Timer | undefined;
  #timer: Timer | undefined;
  #staysConnected = false;
  /** The backoff of {@link redial}, in monotonic milliseconds. */
  readonly #redials = { count: 0, nextAtMs: 0, askedAtMs: 0 };
  /** How often the tickets of this node have changed. A refusal counts only for the tickets that were shown. */
  #ticketChanges = 0;
  /** The last refusal by a node that the transport has discovered. */
  #refusalNearby: string | undefined;
  #closed = false;

  constructor(context: ServiceContext, listener: BootstrapListener) {
    this.#context = context;
    this.#listener = listener;
    this.#searched = new WatchSource(!context.isDiscovering);
    if (context.isDiscovering) this.#search(1);
    for (const seed of context.seeds) this.#addSeed(seed);
    this.#discovered = context.onDiscovered((addresses, isSeed) => {
      if (isSeed) for (const address of addresses) this.#addSeed(address, true);
      else this.#add(addresses, "discovered");
      this.review();
    });
    context.clock.soon(() => {
      if (!this.#closed) this.#lookAtSeeds();
      this.review();
    });
  }

  /** True once the transport's first search is over, or if the transport does not search. */
  get searched(): Watch<boolean> {
    return this.#searched;
  }

  /** True while a seed is being dialled, has failed at most once, or is connected and answers pings. */
  get isReachingSeed(): boolean {
    const { connections } = this.#context;
    return [...this.#contacts.values()].some((contact) => {
      if (!isSeed(contact) || contact.isResolved) return false;
      if (contact.peer === undefined) return contact.isDialling || contact.attempts < 2;
      return connections.value.get(contact.peer)?.isResponsive === true;
    });
  }

  /** The error of one seed, if no peer is connected and every seed refuses this node. */
  get refusal(): MosaikError | undefined {
    if (this.#context.connections.value.size > 0) return undefined;
    // A peer of an earlier run may still admit this node, if it is the seeds that have the wrong settings.
    for (const { origin, wasDialled, addresses } of this.#contacts.values()) {
      if (origin === "remembered" && !wasDialled && !this.#isOwn(addresses)) return undefined;
    }
    const errors = this.#otherSeeds().map(({ failures }) => failures?.refusal);
    return errors.includes(undefined) ? undefined : errors[0];
  }

  /** Why no peer is connected, with the remedy. */
  get whyAlone(): string | undefined {
    if (this.#context.connections.value.size > 0) return undefined;
    const seeds = this.#otherSeeds();
    if (seeds.length === 0) {
      return this.#refusalNearby ?? "it has no seeds that lead to another node, and has found none";
    }
    const reasons = seeds
      .slice(0, bootstrapLimits.seedsInErrorMax)
      .map((seed) => `${labelOf(seed)}: ${reasonOf(seed.failures?.error)}`);
    // A seed that is full has answered, and its reason names the remedy.
    const areFull = seeds.every(({ failures }) =>
      isMosaikError(failures?.error, "OVERLOADED", "no-capacity"),
    );
    const advice = areFull ? "" : ": check their addresses, and that nodes run there";
    return `it cannot join through its seeds (${reasons.join("; ")})${advice}`;
  }

  /** True for the peer that has last answered at the address of a seed. */
  isSeed(peer: PeerId): boolean {
    return [...this.#contacts.values()].some((contact) => contact.peer === peer && isSeed(contact));
  }

  /** Forgets the refusals that new tickets may have ended, and dials those seeds again. */
  ticketsChanged(): void {
    this.#ticketChanges += 1;
    const refusing = [...this.#contacts.values()].filter(({ failures }) =>
      isMosaikError(failures?.refusal, "NOT_ALLOWED"),
    );
    for (const { failures } of refusing) if (failures !== undefined) failures.refusal = undefined;
    if (refusing.length > 0) this.hurry();
  }

  /** From now on, dials a seed whenever it is not connected, and with short pauses. */
  stayConnected(): void {
    this.#staysConnected = true;
  }

  /**
   * Adds the addresses of peers from an earlier run. They are dialled only while no peer is
   * connected.
   */
  remember(peers: readonly (readonly string[])[]): void {
    const waitMs = this.#contacts.size === 0 ? 0 : bootstrapLimits.seedsFirstMs;
    const nextAtMs = this.#context.clock.monotonic() + waitMs;
    for (const addresses of peers.slice(0, bootstrapLimits.rememberedMax)) {
      this.#add(addresses, "remembered", { nextAtMs });
    }
    this.review();
  }

  /** Dials every contact whose peer is not in the catalog now, skipping the backoff. */
  hurry(): void {
    for (const contact of this.#contacts.values()) {
      contact.attempts = 0;
      contact.nextAtMs = 0;
    }
    this.review();
  }

  /** See `Discovery.redialSeeds`. */
  redial(): void {
    const { clock, random } = this.#context;
    const { redialBackoff, redialQuietMs } = bootstrapLimits;
    const redials = this.#redials;
    const nowMs = clock.monotonic();
    if (nowMs - redials.askedAtMs > redialQuietMs) redials.count = 0;
    redials.askedAtMs = nowMs;
    if (redials.count > 0 && nowMs < redials.nextAtMs) return;
    redials.nextAtMs = nowMs + backoffMs(redialBackoff, ++redials.count, random);
    for (const contact of this.#contacts.values()) {
      const { peer, addresses, failures } = contact;
      if (!isSeed(contact) || failures?.refusal) continue;
      this.#checkDirect(contact);
      // The seed may be too busy for its handshakes, and more dials would keep it so.
      if (contact.isDirect && failures?.hasTimedOut) continue;
      contact.nextAtMs = 0;
      // A load balancer may lead to another node this time, even while an earlier dial still hangs.
      if (peer !== undefined && !contact.isDirect && !this.#isOwn(addresses))
        void this.#dial(contact, "anew");
    }
    this.review();
  }

  /** Stops dialling, and withdraws the problems that it has reported. */
  close(): void {
    this.#closed = true;
    this.#searchTimer?.cancel();
    this.#timer?.cancel();
    this.#discovered[Symbol.dispose]();
    for (const contact of this.#contacts.values()) answered(contact);
    this.#contacts.clear();
  }

  /** The result outlasts the peer's entry, so that a seed which has left is not taken for a load balancer. */
  #checkDirect(contact: Contact): void {
    const announced = contact.peer && this.#listener.addressesOf(contact.peer);
    if (announced) contact.isDirect = areAmong(contact.addresses, announced);
  }

  #search(step: number): void {
    const { stepMs, stepsMin, stepsMax } = bootstrapLimits.search;
    // A contact that has failed once is not waited for: it may be a node that has just ended.
    const isBeingMet = (contact: Contact): boolean =>
      contact.origin === "discovered" &&
      (contact.peer !== undefined || (contact.isDialling && contact.attempts === 1)) &&
      !this.#isKnown(contact);
    this.#searchTimer = this.#context.clock.after(stepMs, () => {
      const goesOn = step < stepsMin || [...this.#contacts.values()].some(isBeingMet);
      if (goesOn && step < stepsMax) this.#search(step + 1);
      else this.#searched.set(true);
    });
  }

  #lookAtSeeds(): void {
    if (this.#otherSeeds().length === 0) this.#listener.alone();
  }

  /** The seeds that may lead to another node. A resolved name is represented by its addresses. */
  #otherSeeds(): Contact[] {
    const { peer: local } = this.#context;
    const leadsHere = ({ origin, addresses, peer, isResolved }: Contact): boolean => {
      if (origin === "name") return isResolved;
      return peer === local || this.#isOwn(addresses);
    };
    return [...this.#contacts.values()].filter((contact) => isSeed(contact) && !leadsHere(contact));
  }

  /** True if this node itself listens at these addresses. A learned address may be a load balancer. */
  #isOwn(addresses: readonly string[]): boolean {
    const own = this.#context.addresses.value.filter((one) => !this.#context.isLearnedAddress(one));
    return areAmong(addresses, own);
  }

  #addSeed(address: string, isAdded = false): void {
    if (isAdded && !this.#contacts.has(address)) this.#makeRoomForSeed();
    this.#add([address], this.#context.isName(address) ? "name" : "seed", { isAdded });
  }

  /**
   * If too many seeds were added at run time, forgets the oldest failing seed among them, or else
   * the oldest.
   */
  #makeRoomForSeed(): void {
    const added = [...this.#contacts].filter(([, { isAdded }]) => isAdded);
    if (added.length < bootstrapLimits.addedSeedsMax) return;
    const [key, contact] =
      added.find(([, { failures }]) => failures !== undefined) ?? added[0] ?? [];
    if (key === undefined || contact === undefined) return;
    answered(contact);
    this.#contacts.delete(key);
    if (contact.origin === "name") this.#replaceSeeds(key, []);
  }

  #add(addresses: readonly string[], origin: ContactOrigin, more: Partial<Contact> = {}): void {
    const key = addresses.join(" ");
    if (addresses.length === 0 || this.#contacts.has(key)) return;
    if (origin === "discovered" && !this.#makeRoomForDiscovered()) return;
    this.#contacts.set(key, {
      addresses,
      origin,
      name: undefined,
      isAdded: false,
      isResolved: false,
      wasReached: false,
      peer: undefined,
      isDirect: false,
      failures: undefined,
      attempts: 0,
      isDialling: false,
      wasDialled: false,
      nextAtMs: 0,
      selfDials: 0,
      ...more,
    });
  }

  /**
   * If there are too many discovered contacts, forgets the oldest. Returns `false` if all of them
   * are being dialled. The limit is needed because anyone on the LAN can claim to be a node, any
   * number of times.
   */
  #makeRoomForDiscovered(): boolean {
    const found = [...this.#contacts].filter(([, { origin }]) => origin === "discovered");
    if (found.length < bootstrapLimits.discoveredMax) return true;
    const [key] = found.find(([, { isDialling }]) => !isDialling) ?? [];
    return key !== undefined && this.#contacts.delete(key);
  }

  /** Dials every contact whose peer is not in the catalog and whose time has come. Call it every second. */
  review(): void {
    if (this.#closed) return;
    this.#timer?.cancel();
    const nowMs = this.#context.clock.monotonic();
    let pauseMs = Number.POSITIVE_INFINITY;
    for (const [key, contact] of this.#contacts) {
      if (isSeed(contact)) this.#checkDirect(contact);
      if (contact.isDialling) continue;
      // A peer may be found in another way while its contact backs off.
      const isFound = contact.peer !== undefined && this.#isFound(contact.peer, contact.origin);
      if (isFound || contact.nextAtMs <= nowMs) this.#look(key, contact);
      else pauseMs = Math.min(pauseMs, contact.nextAtMs - nowMs);
    }
    if (pauseMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#context.clock.after(pauseMs, () => this.review());
  }

  #look(key: string, contact: Contact): void {
    const { origin, attempts } = contact;
    if (origin === "name") return void this.#resolve(contact);
    const isNeeded = origin !== "remembered" || this.#context.connections.value.size === 0;
    if (!isNeeded || this.#isKnown(contact)) {
      answered(contact);
      contact.attempts = 0;
    } else if (origin === "discovered" && attempts >= bootstrapLimits.discoveredAttemptsMax) {
      this.#contacts.delete(key);
    } else void this.#dial(contact);
  }

  #isKnown({ peer, addresses, origin, name, selfDials }: Contact): boolean {
    const { peer: local, connections } = this.#context;
    if (peer === local) {
      // The address may belong to a load balancer, so a node that has met nobody tries it a few
      // more times.
      const mayLeadElsewhere = origin === "seed" && selfDials < bootstrapLimits.selfDialsMax;
      return !mayLeadElsewhere || connections.value.size > 0 || this.#isOwn(addresses);
    }
    if (peer !== undefined) return this.#isFound(peer, origin);
    if (this.#isOwn(addresses)) return true;
    // We only know for sure which peer is behind a configured seed once it has answered.
    // A name must be reached once too, because it may lead to the only node that can relay for this node.
    const mustAnswer = origin === "seed" && !this.#contacts.get(name ?? "")?.wasReached;
    return !mustAnswer && this.#listener.areKnown(addresses);
  }

  #isFound(peer: PeerId, origin: ContactOrigin): boolean {
    // The catalog still lists a seed that has crashed, while a new node may already listen at its address.
    const needsConnection = this.#staysConnected && origin === "seed";
    if (needsConnection && !this.#context.connections.value.has(peer)) return false;
    return this.#listener.isKnown(peer);
  }

  /** Resolves a DNS name again, and replaces the seeds that came from it. */
  async #resolve(contact: Contact): Promise<void> {
    const { clock, random } = this.#context;
    const [name = ""] = contact.addresses;
    contact.isDialling = true;
    contact.attempts += 1;
    contact.failures ??= {
      sinceMs: clock.monotonic(),
      problems: this.#context.diagnostics.problems(),
    };
    const startedAtMs = clock.monotonic();
    const found = await this.#context.resolve(name).catch((error: unknown) => {
      if (!this.#closed) this.#failed(contact, name, error);
      return [];
    });
    contact.isDialling = false;
    if (this.#closed) return;
    if (found.length === 0) {
      // A lookup without an answer holds a thread that the application needs too, so a node with peers seldom repeats it.
      const { backoff, resolveMs, slowDialMs } = bootstrapLimits;
      const isSilent = clock.monotonic() - startedAtMs >= slowDialMs;
      const canWait = isSilent && this.#context.connections.value.size > 0;
      contact.nextAtMs =
        clock.monotonic() + (canWait ? resolveMs : backoffMs(backoff, contact.attempts, random));
    } else {
      answered(contact);
      contact.attempts = 0;
      contact.isResolved = true;
      contact.nextAtMs = clock.monotonic() + bootstrapLimits.resolveMs;
      // A random sample spreads the nodes over all the addresses of a large service.
      const { addressesPerNameMax } = bootstrapLimits;
      const areMany = found.length > addressesPerNameMax;
      this.#replaceSeeds(name, areMany ? sample(random, found, addressesPerNameMax) : found);
      this.#lookAtSeeds();
    }
    this.review();
  }

  #replaceSeeds(name: string, addresses: readonly string[]): void {
    for (const [key, contact] of this.#contacts) {
      if (contact.name !== name || addresses.includes(key)) continue;
      answered(contact);
      this.#contacts.delete(key);
    }
    for (const address of addresses) this.#add([address], "seed", { name });
  }

  async #dial(contact: Contact, how?: "anew"): Promise<void> {
    const { clock, random, connections } = this.#context;
    contact.isDialling = true;
    contact.attempts += 1;
    // A peer that is still connected has only had no time to compare catalogs.
    const isConnected = contact.peer !== undefined && connections.value.has(contact.peer);
    const peer = await (isConnected && how !== "anew" ? contact.peer : this.#connect(contact));
    contact.isDialling = false;
    contact.wasDialled = true;
    const isUrgent = this.#staysConnected && isSeed(contact) && contact.peer !== undefined;
    const backoff = isUrgent ? bootstrapLimits.reconnectBackoff : bootstrapLimits.backoff;
    contact.nextAtMs = clock.monotonic() + backoffMs(backoff, contact.attempts, random);
    if (this.#closed) return;
    if (peer !== undefined) {
      contact.peer = peer;
      answered(contact);
    }
    // The node may have moved, so its name is resolved sooner, even if no service asks for that.
    const name = this.#contacts.get(contact.name ?? "");
    if (peer === undefined && name !== undefined)
      name.nextAtMs = Math.min(name.nextAtMs, clock.monotonic() + backoff.longestMs);
    if (peer === this.#context.peer) {
      contact.selfDials += 1;
      this.#lookAtSeeds();
    }
    if (peer !== undefined && peer !== this.#context.peer) {
      if (name !== undefined) name.wasReached = true;
      this.#listener.reached(peer);
    }
    this.review();
  }

  /** The peer that answers at one of a contact's addresses. */
  async #connect(contact: Contact): Promise<PeerId | undefined> {
    const { clock, log, signal } = this.#context;
    contact.failures ??= {
      sinceMs: clock.monotonic(),
      problems: this.#context.diagnostics.problems(),
    };
    const ticketChanges = this.#ticketChanges;
    const attempt = async (address: string, racing: AbortSignal): Promise<PeerId> => {
      try {
        const seed = isSeed(contact) ? (contact.name ?? address) : undefined;
        return await this.#context.connect(address, { signal: racing, seed });
      } catch (error) {
        racing.throwIfAborted();
        log.debug("cannot connect to a seed or a discovered address", { address, error });
        const isOutdated =
          ticketChanges !== this.#ticketChanges && isMosaikError(error, "NOT_ALLOWED");
        if (this.#closed || isOutdated) throw error;
        if (isSeed(contact)) this.#failed(contact, address, error);
        else if (isRefusal(error)) {
          this.#refusalNearby = `it cannot join the node at ${formatAddress(address)} (${error.message})`;
        }
        throw error;
      }
    };
    const { addresses } = contact;
    const startedAtMs = clock.monotonic();
    try {
      return await raceDials({ addresses, clock, signal, attempt });
    } catch {
      if (contact.failures !== undefined)
        contact.failures.hasTimedOut =
          clock.monotonic() - startedAtMs >= bootstrapLimits.slowDialMs;
      return undefined;
    }
  }

  /**
   * Reports a failing seed once for each cause. A seed that refuses this node is reported at once,
   * and other failures only while no peer is connected.
   */
  #failed(contact: Contact, address: string, error: unknown): void {
    const { failures } = contact;
    const { clock, connections } = this.#context;
    if (failures === undefined) return;
    failures.error = error;
    failures.refusal = isRefusal(error) ? error : undefined;
    const { code = "", detail } = isMosaikError(error) ? error : {};
    const { problems } = failures;
    const remedy = detail && refusals[detail];
    const isAlone = connections.value.size === 0;
    if (remedy === undefined && !isAlone) problems[Symbol.dispose]();
    const isLong = clock.monotonic() - failures.sinceMs >= bootstrapLimits.reportAfterMs;
    if (remedy === undefined && !(isAlone && isLong)) return;
    const problem = remedy === undefined ? SeedUnreachable : SeedRefused;
    const advice =
      remedy ??
      (detail && hindrances[detail]) ??
      `${reasonOf(error)}; check its address and that a node runs there, still trying`;
    const message = `cannot join through the seed ${labelOf(contact)}: ${advice}`;
    const facts = { address, code, detail: detail ?? "" };
    problems.replace(() => problems.set(problem, facts, message, { error }));
  }
}

/** True if a node has announced all these addresses, each of which is a multiaddr or `host:port`. */
function areAmong(addresses: readonly string[], announced: readonly string[]): boolean {
  const own = announced.flatMap((address) => {
    const [, family, host, port] =
      /^\/ip([46])\/([^/]+)\/tcp\/(\d+)(\/p2p\/\w+)?$/.exec(address) ?? [];
    if (host === undefined) return [address];
    const short = family === "6" ? `[${host}]:${port}` : `${host}:${port}`;
    return [address, `/ip${family}/${host}/tcp/${port}`, short];
  });
  return addresses.every((address) => own.includes(address));
}

/** A seed as the user has given it, with the address that its name was resolved to. */
function labelOf({ name, addresses: [address = ""] }: Contact): string {
  const text = formatAddress(address);
  return name === undefined ? text : `${formatAddress(name)} at ${text}`;
}

/** Why a dial has failed, without its address. */
function reasonOf(error: unknown): string {
  if (!isMosaikError(error)) return "no answer in time";
  return failedDials(error)[0]?.reason ?? error.message;
}

/** True if a node has answered, and the settings of the two nodes do not let them connect. */
function isRefusal(error: unknown): error is MosaikError {
  return isMosaikError(error) && error.detail !== undefined && error.detail in refusals;
}

function isSeed({ origin }: Contact): boolean {
  return origin === "seed" || origin === "name";
}

/** The remedies for a seed that refuses this node, by the detail of the error. */
const refusals: Readonly<Partial<Record<ErrorDetail, string>>> = {
  "different-network": "use the same `network` on all nodes, or another seed",
  "wrong-secret": "use the same `secret` on all nodes",
  "not-admitted":
    "give both nodes a valid ticket as `tickets`, and the same `admit`, unless one was shut out",
  "peer-version": "use releases that work together",
};

/** The remedies for temporary errors, by their detail. */
const hindrances: Readonly<Partial<Record<ErrorDetail, string>>> = {
  "no-capacity":
    "it has reached its limit of connections, still trying: raise its `tuning.connections.maxConnections`, or run fewer processes that use it",
};

/** Resets the failures of a contact, and withdraws the problem that was reported for it. */
function answered(contact: Contact): void {
  contact.failures?.problems[Symbol.dispose]();
  contact.failures = undefined;
}
