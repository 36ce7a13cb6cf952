import type { Discovery, PeerEntry, PeerInfo } from "@mosaik/discovery";
import { LinkSupervisor } from "@mosaik/discovery/internal";
import { encodeId, MosaikError, type PeerId, type Timer } from "@mosaik/primitives";
import type { Right, ServiceContext } from "@mosaik/transport";
import { reconnectBackoff, switchMs, takeoverMs } from "./config.ts";
import type { ZoneDefinition } from "./define-zone.ts";
import { KeyRing } from "./key-ring.ts";
import { type ZoneLink, type ZoneMessage, ZoneProtocol } from "./wire.ts";

/** The kind under which the catalog has the zones of a node. */
const memberOffer = "zone.member";

/**
 * This node's membership in a zone, in which it either receives the keys or hands them out.
 *
 * The coordinator is the member that has run the longest. It creates the keys, and every other
 * member keeps a link to it. If a link ends, or the zone's rule no longer allows the peer, that
 * member has left and the coordinator creates the next key. If the coordinator itself leaves, its
 * successor continues with the keys it has. If a member with a longer uptime joins later, it takes
 * over and receives the keys of the others.
 *
 * Invariants:
 * 1. Keys are given only to peers that the rule allows, and accepted only from such peers.
 * 2. A key is used only after it was sent to all connected members.
 */
export class ZoneMembership {
  readonly keys: KeyRing;
  readonly #definition: ZoneDefinition;
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #membership: Right<PeerInfo>;
  readonly #subscriptions: readonly Disposable[];
  /** The links of the members that this node gives keys to, as their coordinator. */
  readonly #followers = new Map<PeerId, ZoneLink>();
  #coordinator: PeerId | undefined;
  /** Keeps the link to the coordinator, if that is another node. */
  #supervisor: LinkSupervisor<ZoneMessage> | undefined;
  /** Runs from the creation of the next key until its first use. */
  #switching: Timer | undefined;
  /** True if a member has left since the next key was made. */
  #isStale = false;
  #isRefusalLogged = false;
  #isClosed = false;
  readonly #joined = Promise.withResolvers<void>();

  constructor(definition: ZoneDefinition, context: ServiceContext, discovery: Discovery) {
    this.#definition = definition;
    this.#context = context;
    this.#discovery = discovery;
    this.keys = new KeyRing(context.random);
    this.#membership = {
      rule: definition.rules.join,
      log: {
        error: (message, facts) => context.log.error(message, { zone: definition.name, ...facts }),
      },
    };
    this.#subscriptions = [
      context.gate.onReview(() => this.#review()),
      discovery.offer(memberOffer, definition.id),
      discovery.catalog.subscribe(() => this.#review()),
      discovery.joined.subscribe(() => this.#review()),
    ];
    context.clock.soon(() => this.#review());
  }

  /** Resolves when this node has the keys, and rejects with `CLOSED` if it leaves the zone before that. */
  get joined(): Promise<void> {
    return this.#joined.promise;
  }

  /** Gives the keys to a peer that asks for them, if it is a member, and this node the coordinator. */
  async accept(
    link: ZoneLink,
    { entry, current, keys }: Extract<ZoneMessage, { kind: "join" }>,
  ): Promise<void> {
    this.#discovery.addEntry(entry);
    this.#review(); // it may know an older member by now
    const { gate } = this.#context;
    const info = this.#discovery.info(link.peer);
    if (info !== undefined && !gate.allows(info, this.#membership))
      await gate.decide(info, this.#membership);
    if (this.#isClosed || !this.#isCoordinator) return link.close("not-coordinator");
    if (info === undefined || !gate.allows(info, this.#membership))
      return link.close("not-allowed");
    if (link.closed) return;
    const former = this.#followers.get(link.peer);
    this.#followers.set(link.peer, link);
    former?.close();
    const isNew = this.keys.add(keys);
    if (this.keys.current === undefined && current !== undefined) {
      this.#begin(current);
      this.#renewKey(); // a member may have left while the coordinator changed
    } else if (this.keys.current === undefined) {
      if (this.#hasAllFollowers) this.#begin(this.keys.create().id);
    } else this.#send(isNew ? [...this.#followers.values()] : [link]);
  }

  /** Removes a peer whose link has ended. */
  left(link: ZoneLink): void {
    if (this.#followers.get(link.peer) !== link) return;
    this.#followers.delete(link.peer);
    this.#renewKey();
  }

  /** Leaves the zone. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const message = `the node has closed before it had joined the zone "${this.#definition.name}"`;
    this.#joined.reject(new MosaikError("CLOSED", message));
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]();
    this.#switching?.cancel();
    this.#supervisor?.close();
    this.#dismissFollowers();
  }

  get #isCoordinator(): boolean {
    return this.#coordinator === this.#context.peer;
  }

  #isMember(peer: PeerId): boolean {
    const info = this.#discovery.info(peer);
    return info !== undefined && this.#context.gate.stillAllows(info, this.#membership);
  }

  /**
   * Drops the peers that the rule no longer allows, and switches to another coordinator if there is
   * one.
   */
  #review(): void {
    if (this.#isClosed || !this.#discovery.joined.value) return;
    for (const [peer, link] of this.#followers)
      if (!this.#isMember(peer)) link.close("not-allowed");
    this.#leaveRefusedCoordinator();
    const members = this.#visibleMembers();
    if (members === undefined) return;
    const [oldest] = members;
    if (oldest === undefined) return this.#logRefusal();
    if (oldest.peer === this.#coordinator) return;
    this.#coordinator = oldest.peer;
    this.#supervisor?.close();
    this.#switching?.cancel();
    this.#switching = undefined;
    if (!this.#isCoordinator) {
      this.#dismissFollowers();
      this.#follow(oldest.peer);
    } else if (this.keys.current !== undefined) this.#renewKey();
    else if (members.length === 1) this.#begin(this.keys.create().id);
    else {
      // The other members bring the keys that they have, but we cannot wait forever for members
      // that are unreachable.
      this.#switching = this.#context.clock.after(takeoverMs, () =>
        this.#begin(this.keys.create().id),
      );
    }
  }

  /**
   * Stops accepting keys from a coordinator that is no longer a member, even while its successor is
   * unknown.
   */
  #leaveRefusedCoordinator(): void {
    if (this.#coordinator === undefined || this.#isCoordinator) return;
    if (this.#isMember(this.#coordinator)) return;
    this.#coordinator = undefined;
    this.#supervisor?.close();
  }

  /** Uses the first key, as the coordinator. */
  #begin(id: Uint8Array): void {
    this.#switching?.cancel();
    this.#switching = undefined;
    this.keys.use(id);
    this.#send([...this.#followers.values()]);
    this.#joined.resolve();
  }

  /**
   * The members in the catalog that the rule allows, longest uptime first. Returns `undefined`
   * while a new member is still asking peers for the others, or while the rule has not decided
   * about a peer. Another review follows in both cases.
   */
  #visibleMembers(): PeerEntry[] | undefined {
    const isNew = this.keys.current === undefined;
    if (isNew && this.#discovery.isAsking(memberOffer, this.#definition.id)) return undefined;
    const { value: catalog } = this.#discovery.catalog;
    const others = catalog.offering(memberOffer, this.#definition.id);
    const members = others.filter(({ peer }) => this.#isMember(peer));
    const { gate } = this.#context;
    if (gate.stillAllows({ ...catalog.me, rttMs: 0 }, this.#membership)) members.push(catalog.me);
    const isDecided = [catalog.me, ...others].every(
      (entry) => gate.pending({ ...entry, rttMs: undefined }, this.#membership) === undefined,
    );
    return isDecided ? members.sort(byAge) : undefined;
  }

  #dismissFollowers(): void {
    const links = [...this.#followers.values()];
    this.#followers.clear();
    for (const link of links) link.close("not-coordinator");
  }

  /** Makes the next key, gives it to all members, and uses it when they have it. */
  #renewKey(): void {
    if (this.#isClosed || !this.#isCoordinator) return;
    this.#isStale = this.#switching !== undefined;
    if (this.#isStale) return;
    const { clock } = this.#context;
    const { id } = this.keys.create();
    this.#send([...this.#followers.values()]);
    const latest = clock.monotonic() + takeoverMs;
    const wait = (): void => {
      this.#switching = clock.after(switchMs, () => {
        if (!this.#hasAllFollowers && clock.monotonic() < latest) return wait();
        this.#switching = undefined;
        this.keys.use(id);
        this.#send([...this.#followers.values()]);
        if (this.#isStale) this.#renewKey();
      });
    };
    wait();
  }

  get #hasAllFollowers(): boolean {
    const { peer: me } = this.#context;
    const members = this.#visibleMembers();
    return members?.every(({ peer }) => peer === me || this.#followers.has(peer)) ?? false;
  }

  #send(links: readonly ZoneLink[]): void {
    const { current, keys } = this.keys;
    if (current === undefined) return;
    for (const link of links) link.send({ kind: "keys", current: current.id, keys });
  }

  #follow(coordinator: PeerId): void {
    this.#supervisor = new LinkSupervisor(this.#context, {
      protocol: ZoneProtocol,
      peer: coordinator,
      backoff: reconnectBackoff,
      opened: (link) => this.#join(link),
    });
    this.#supervisor.dial();
  }

  /** Asks the coordinator for the keys, over a new link. */
  #join(link: ZoneLink): void {
    link.listen({
      message: (message) => {
        if (message.kind !== "keys") return link.close("protocol-violation");
        this.#supervisor?.answered();
        this.#takeKeys(message);
      },
      closed: ({ name }) => {
        if (name === "not-allowed") this.#logRefusal();
        this.#supervisor?.lost(link);
      },
    });
    const { current, keys } = this.keys;
    link.send({
      kind: "join",
      zone: encodeId(this.#definition.id),
      entry: this.#discovery.signedEntry,
      ...(current && { current: current.id }),
      keys,
    });
  }

  #takeKeys({ current, keys }: Extract<ZoneMessage, { kind: "keys" }>): void {
    this.keys.add(keys);
    this.keys.use(current);
    this.#isRefusalLogged = false;
    this.#joined.resolve();
  }

  #logRefusal(): void {
    if (this.#isRefusalLogged) return;
    this.#isRefusalLogged = true;
    const message =
      "the zone does not admit this node: give it the tags or the ticket that `join` of the zone asks for";
    this.#context.log.warn(message, { zone: this.#definition.name });
  }
}

/** Orders nodes by uptime, longest first, and by id if they started at the same time. */
function byAge(one: PeerEntry, other: PeerEntry): number {
  return one.version.epoch - other.version.epoch || (one.peer < other.peer ? -1 : 1);
}
