import { MosaikError, type PeerId, WatchSource } from "@mosaik/primitives";
import {
  abortable,
  backoffMs,
  checkOptions,
  Deadline,
  detached,
  waitAtMost,
  waitOptions,
} from "@mosaik/primitives/internal";
import { type GateInit, type GateWiring, NodeGate } from "../access/gate.ts";
import { decodeRevocation, type RevocationOutcome, Revocations } from "../access/revocations.ts";
import { TicketClock } from "../access/ticket-clock.ts";
import {
  clocksAgreeMs,
  discoveredEarlyMax,
  halfOpenMax,
  pingBatches,
  reachabilityLimits,
  revocationConfirmMs,
  revocationsMax,
  simultaneousDialMs,
  upgradeBackoff,
} from "../config.ts";
import { raceDials } from "../dial-race.ts";
import { reachedSelf } from "../failed-dials.ts";
import { LinkMigrations, migrationProtocol } from "../link-migration.ts";
import { Loopbacks } from "../loopback.ts";
import type { CloseReason, Link, Protocol, ReasonTable } from "../protocol.ts";
import type { ConnectionInfo, ServiceContext } from "../service.ts";
import type {
  Channel,
  Connection,
  DialTarget,
  ReachabilityWatch,
  Transport,
} from "../transport.ts";
import { type ConnectionEnvironment, ManagedConnection } from "./connection.ts";
import { ConnectionLimit } from "./connection-limit.ts";
import { ControlProtocol } from "./control-protocol.ts";
import { CoordinateEstimator } from "./coordinates.ts";
import { HalfOpen } from "./half-open.ts";
import { ConnectionHistory } from "./history.ts";
import { UnreachablePeers } from "./unreachable-peers.ts";

// A function, because the first use of `toLocaleString` loads 7 MB of locale data.
const noRoomMessage = (): string =>
  `a ban or a revoked ticket does not count here, because this node already keeps ${revocationsMax.toLocaleString("en")} of its kind: ` +
  "lift some that are no longer needed with `--lift --ttl 1m`, or ban the peer instead of revoking its ticket";

type Accept = (managed: ManagedConnection, channel: Channel) => void;

/**
 * Manages the connections of a node. It keeps one connection to each peer if possible, and creates
 * it when a link needs it.
 */
export class ConnectionManager {
  readonly #transport: Transport;
  readonly #environment: ConnectionEnvironment;
  readonly #connections = new Map<Connection, ManagedConnection>();
  readonly #admitted = new Map<PeerId, ManagedConnection[]>();
  /** Connections that have timed out, and stay open only for links that are finishing their work. */
  readonly #retired = new Set<ManagedConnection>();
  readonly #gate: NodeGate;
  readonly #revocations: Revocations;
  /**
   * The connections of each peer, until the transport has closed them. Links still deliver while a
   * connection closes.
   */
  readonly #unclosed = new Map<PeerId, Set<ManagedConnection>>();
  readonly #halfOpen = new HalfOpen<Connection>();
  readonly #dialling = new Map<string, Promise<ManagedConnection>>();
  readonly #addresses = new Map<PeerId, readonly string[]>();
  readonly #served = new Map<string, Accept>();
  readonly #loopbacks: Loopbacks;
  readonly #lost = new Set<(peer: PeerId, reason: CloseReason) => void>();
  readonly #discovered = new Set<(addresses: readonly string[], isSeed: boolean) => void>();
  /**
   * Addresses that the transport discovered before any service was listening. The answers to its
   * first query can arrive that early.
   */
  readonly #discoveredEarly: (readonly string[])[] = [];
  readonly #exiting = new Set<() => void>();
  readonly #open = new WatchSource<ReadonlyMap<PeerId, ConnectionInfo>>(new Map());
  readonly #history: ConnectionHistory;
  readonly #limit: ConnectionLimit;
  readonly #migrations: LinkMigrations;
  readonly #unreachable: UnreachablePeers;
  /** The part of the services' context that is about connections. */
  readonly context: Pick<
    ServiceContext,
    | "connections"
    | "coordinates"
    | "tickets"
    | "showTickets"
    | "gate"
    | "isRevoked"
    | "revocations"
    | "onDisconnect"
    | "onDiscovered"
    | "isDiscovering"
    | "dialsOnly"
    | "isName"
    | "resolve"
    | "onExit"
    | "setAddresses"
    | "serve"
    | "open"
    | "connect"
    | "probe"
  >;
  readonly #revocationTexts = new WatchSource<readonly string[]>([]);
  #tickets: readonly string[];
  #closing = false;
  /**
   * True for connections that only prove that this node can be dialled. They are dropped.
   */
  claimTrial: ReachabilityWatch["claimTrial"] = () => false;
  /**
   * Connects directly to a peer that is connected through a relay, if the NATs of both nodes allow
   * it.
   */
  punch: ReachabilityWatch["punch"] = () => Promise.resolve(undefined);
  /** Called when the dial of a seed has succeeded. */
  seedAnswered: ReachabilityWatch["seedAnswered"] = () => {};

  constructor(
    transport: Transport,
    environment: Omit<
      ConnectionEnvironment,
      | "tickets"
      | "coordinates"
      | "gate"
      | "revoked"
      | "ticketClock"
      | "dialsOnly"
      | "clockWitnesses"
      | "makeRoom"
      | "pingSchedule"
      | "admitted"
      | "direct"
      | "serve"
      | "awaitMigration"
      | "measured"
      | "changed"
      | "retired"
      | "ended"
    > &
      Pick<GateInit, "hasSecret" | "admit" | "grants"> &
      ConstructorParameters<typeof Revocations>[0] & {
        /** The initial tickets of this node. */
        readonly ownTickets: readonly string[];
        readonly gateWiring?: GateWiring | undefined;
      },
  ) {
    this.#transport = transport;
    this.#loopbacks = new Loopbacks(environment);
    this.#migrations = new LinkMigrations(environment.clock);
    this.#tickets = environment.ownTickets;
    const revocations = new Revocations(environment);
    this.#revocations = revocations;
    const { dialsOnly = false } = transport;
    const problems = environment.diagnostics.problems();
    const ticketClock = new TicketClock(environment.clock, problems);
    const gate = new NodeGate({
      ...environment,
      revocations,
      operators: environment,
      ticketClock,
      problems,
      ...environment.gateWiring,
    });
    this.#gate = gate;
    gate.show(environment.local, this.#tickets);
    gate.onReview(() => this.#expelRefused());
    gate.onReview(() => ticketClock.review());
    const coordinates = new CoordinateEstimator(environment.local);
    const startedAt = environment.clock.monotonic();
    let scheduled = 0;
    this.#environment = {
      ...environment,
      gate,
      coordinates,
      ticketClock,
      dialsOnly,
      clockWitnesses: () =>
        [...this.#open.value.values()].filter(
          ({ clockAheadMs }) =>
            clockAheadMs !== undefined && Math.abs(clockAheadMs) <= clocksAgreeMs,
        ).length,
      tickets: () => this.#tickets,
      revoked: (managed, revocations) => this.#obey(revocations, managed).filter(isInForce).length,
      makeRoom: (isTool) => this.#limit.makeRoom(isTool),
      pingSchedule: () => {
        // The batches take turns, so that they stay even while connections come and go.
        const batches = Math.floor(this.#admitted.size / pingBatches.maxConnections) + 1;
        const batch = Math.floor(scheduled++ / pingBatches.maxConnections) % batches;
        return startedAt + batch * pingBatches.gapMs;
      },
      admitted: (managed) => this.#addAdmitted(managed),
      direct: (peer) => this.#direct(peer),
      serve: (managed, channel) => this.#serve(managed, channel),
      awaitMigration: (peer, token, take) => this.#migrations.linkArrived(peer, token, take),
      measured: (managed, ms) => this.#history.measured(managed, ms),
      changed: () => this.#publish(),
      retired: (managed, reason) => {
        this.#retired.add(managed);
        this.#ended(managed, reason, true);
      },
      ended: (managed, reason, wasAdmitted) => {
        // The end of a retired connection was reported when it timed out.
        if (!this.#retired.delete(managed)) this.#ended(managed, reason, wasAdmitted);
      },
    };
    this.#history = new ConnectionHistory({
      ...environment,
      admitted: () => this.#all(),
    });
    this.#limit = new ConnectionLimit({
      ...environment,
      admitted: () => [...this.#admitted.values()].flat(),
    });
    this.#unreachable = new UnreachablePeers(environment);
    this.context = {
      connections: this.#open,
      coordinates,
      tickets: environment.ownTickets,
      showTickets: (tickets) => {
        this.#tickets = tickets;
        gate.show(environment.local, tickets);
        for (const managed of [...this.#connections.values(), ...this.#retired])
          managed.showTickets();
      },
      gate,
      isRevoked: (ticket) =>
        revocations.withoutRevoked([ticket], environment.clock.now()).length === 0,
      revocations: this.#revocationTexts,
      onDisconnect: (lost) => addListener(this.#lost, lost),
      onDiscovered: (found) => {
        const early = this.#discoveredEarly.splice(0);
        if (early.length > 0) {
          environment.clock.soon(() => {
            for (const addresses of early) if (this.#discovered.has(found)) found(addresses, false);
          });
        }
        return addListener(this.#discovered, found);
      },
      isDiscovering: transport.isDiscovering ?? false,
      dialsOnly,
      isName: (address) => transport.names?.isName(address) ?? false,
      resolve: (address) => this.#resolve(address),
      onExit: (exiting) => addListener(this.#exiting, exiting),
      setAddresses: (peer, addresses) => {
        if (addresses.length > 0) return this.#setAddresses(peer, addresses);
        this.#addresses.delete(peer);
        this.#unreachable.settled(peer);
      },
      serve: (protocol, accept) => this.#serveProtocol(protocol, accept),
      open: async (protocol, peer, options) => {
        checkOptions("open()", options, waitOptions);
        return await this.#openLink(protocol, peer, this.#orClosing(options?.signal));
      },
      probe: (peer, address) => detached(() => this.#probe(peer, address)),
      connect: async (address, options) => {
        checkOptions("connect()", options, { ...waitOptions, quiet: "boolean", seed: true });
        try {
          const peer = await this.#connect(
            address,
            this.#orClosing(options?.signal),
            options?.quiet,
          );
          if (options?.seed !== undefined) this.seedAnswered(options.seed, peer);
          return peer;
        } catch (error) {
          if (reachedSelf(error)) return environment.local;
          throw error;
        }
      },
    };
  }

  /** The newest dials, by target. */
  get dials(): ConnectionHistory["dials"] {
    return this.#history.dials;
  }

  /**
   * Enforces a revocation and passes it on. Resolves with the connected peers, and whether each
   * enforces it too.
   *
   * @throws `VERIFICATION_FAILED` or `QUOTA_EXCEEDED`.
   */
  async revoke(text: string): Promise<ReadonlyMap<PeerId, boolean>> {
    const signed = decodeRevocation(text);
    const [outcome] = signed === undefined ? [] : this.#obey([signed]);
    if (outcome === "no-room") throw new MosaikError("QUOTA_EXCEEDED", noRoomMessage());
    if (signed === undefined || !isInForce(outcome)) {
      const message =
        "the revocation is not valid here: it must be for this network, and signed by one of the `authorities` of this node";
      throw new MosaikError("VERIFICATION_FAILED", message, { detail: "revocation" });
    }
    const answers = this.#all().map(async (managed) => {
      const confirming = managed.revoke([signed]);
      const hasAnswered = await waitAtMost(
        this.#environment.clock,
        revocationConfirmMs,
        confirming,
      );
      return [managed.connection.peer, hasAnswered && (await confirming) > 0] as const;
    });
    return new Map(await Promise.all(answers));
  }

  /** Enforces the revocations of an earlier run. */
  restoreRevocations(texts: readonly string[]): void {
    const outcomes = this.#obey(texts.map((text) => decodeRevocation(text) ?? new Uint8Array()));
    const count = outcomes.filter((outcome) => outcome === "refused").length;
    if (count === 0) return;
    const message =
      "saved bans or revoked tickets no longer count, because they are damaged, for another network, or signed by a key that is not among the `authorities` of this node";
    this.#environment.log.warn(message, { count });
  }

  /**
   * Dials a target without admission.
   *
   * @throws the errors of `Transport.dial`.
   */
  async dialOnly(target: DialTarget, timeoutMs: number): Promise<Connection> {
    const { clock, signal } = this.#environment;
    using deadline = new Deadline(clock, timeoutMs, {
      signal,
      reason: () => new MosaikError("UNAVAILABLE", "no answer in time", { detail: "unreachable" }),
    });
    return await this.#transport.dial(target, { signal: deadline.signal });
  }

  /** Dials a target and starts its handshake, which gets what the dial has left of `dialTimeoutMs`. */
  async #dialManaged(target: DialTarget): Promise<ManagedConnection> {
    const { clock, options } = this.#environment;
    const startedAt = clock.monotonic();
    const connection = await this.dialOnly(target, options.dialTimeoutMs);
    return this.#manage(connection, this.#dialMsLeft(startedAt));
  }

  #dialMsLeft(startedAt: number): number {
    const { clock, options } = this.#environment;
    return Math.max(0, startedAt + options.dialTimeoutMs - clock.monotonic());
  }

  /** Starts the transport. */
  async start(): Promise<void> {
    const { runOnLimitedConnection } = ControlProtocol;
    for (const id of ControlProtocol.ids) {
      this.#transport.serve(id, { runOnLimitedConnection, beforeAdmission: true });
    }
    this.#transport.serve(migrationProtocol);
    await this.#transport.start({
      connected: (connection) => this.#connected(connection),
      opened: (connection, channel) => {
        const managed = this.#connections.get(connection);
        if (managed === undefined) channel.abort();
        else managed.accept(channel);
      },
      discovered: (addresses) => {
        if (this.#discovered.size === 0 && this.#discoveredEarly.length < discoveredEarlyMax)
          this.#discoveredEarly.push(addresses);
        for (const found of [...this.#discovered]) found(addresses, false);
      },
      exiting: () => {
        for (const exiting of [...this.#exiting]) exiting();
      },
      connectTo: (relay, signal) => this.#connectTo(relay, signal),
    });
  }

  #serveProtocol<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    accept: (link: Link<Value, Reasons>) => void,
  ): Disposable {
    if (this.#served.has(protocol.id)) throw new RangeError(`${protocol.id} is served already`);
    const servingHere = this.#loopbacks.serve(protocol, accept);
    const serving = protocol.ids.map((id) => {
      this.#served.set(id, (managed, channel) =>
        accept(managed.link(protocol, channel, "inbound")),
      );
      return this.#transport.serve(id, protocol);
    });
    return {
      [Symbol.dispose]: () => {
        servingHere[Symbol.dispose]();
        if (!this.#served.has(protocol.id)) return;
        for (const id of protocol.ids) this.#served.delete(id);
        for (const served of serving) served[Symbol.dispose]();
      },
    };
  }

  async #openLink<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    peer: PeerId,
    signal: AbortSignal,
  ): Promise<Link<Value, Reasons>> {
    if (peer === this.#environment.local) return this.#loopbacks.open(protocol);
    const managed = await this.#toPeer(peer, signal);
    return managed.open(protocol, signal);
  }

  /**
   * Connects to the first of these addresses that answers. The node then uses that address as a
   * seed.
   *
   * @throws the error of `ServiceContext.connect` for the address that failed last.
   */
  async connectToSeed(addresses: readonly string[], given?: AbortSignal): Promise<PeerId> {
    const { clock } = this.#environment;
    const { seed, peer } = await raceDials({
      addresses,
      clock,
      signal: this.#orClosing(given),
      attempt: async (seed, signal) => ({ seed, peer: await this.#reachSeed(seed, signal) }),
    });
    for (const found of [...this.#discovered]) found([seed], true);
    return peer;
  }

  /** Returns a signal that also aborts when the node closes. */
  #orClosing(signal: AbortSignal | undefined): AbortSignal {
    const { signal: closing } = this.#environment;
    return signal === undefined ? closing : AbortSignal.any([closing, signal]);
  }

  async #reachSeed(seed: string, signal: AbortSignal): Promise<PeerId> {
    return await raceDials({
      addresses: this.context.isName(seed) ? await this.#resolve(seed) : [seed],
      clock: this.#environment.clock,
      signal,
      attempt: (address, racing) => this.#connect(address, racing),
    });
  }

  async #resolve(address: string): Promise<readonly string[]> {
    const { signal } = this.#environment;
    const resolving = this.#transport.names?.resolve(address, signal) ?? Promise.resolve([address]);
    resolving.catch(() => this.#history.dialling(address, resolving)); // a dial that failed
    return resolving;
  }

  /** Each call dials anew, because a load balancer may have passed a running dial to a node that hangs. */
  async #connect(address: string, signal: AbortSignal, quiet = false): Promise<PeerId> {
    const before = this.#open.value;
    const managed = await abortable(
      this.#dialAnew(address, { addresses: [address] }, quiet),
      signal,
    );
    const { peer, address: reached } = managed.connection;
    // Repeated dials must not use up the connections of the peer.
    if (before.get(peer)?.address === reached && this.#admitted.get(peer)?.[0] !== managed)
      void managed.close("idle");
    return peer;
  }

  async #probe(peer: PeerId, address: string): Promise<void> {
    const before = this.#direct(peer);
    const managed = await this.#dialManaged({ peer, addresses: [address] });
    // If the connection ended before its admission, the peer would report it as refused.
    await managed.admitted;
    // Without an older direct connection, the peer may have chosen this one for its links, so it stays until it is idle.
    if (before?.isAdmitted) void managed.close("idle");
  }

  #setAddresses(peer: PeerId, addresses: readonly string[]): void {
    const isDialOutdated =
      this.#dialling.has(peer) && this.#addresses.get(peer)?.join() !== addresses.join();
    this.#addresses.set(peer, addresses);
    if (isDialOutdated) void this.#dialAnew(peer, { peer, addresses });
  }

  /** Closes all connections, then the transport. */
  async close(withinMs: number): Promise<void> {
    this.#closing = true;
    this.#limit.close();
    for (const managed of [...this.#retired]) managed.abort();
    const open = [...this.#connections.values()];
    const closed = Promise.allSettled(open.map((managed) => managed.close("going-away")));
    if (!(await waitAtMost(this.#environment.clock, withinMs, closed))) {
      for (const { connection } of open) connection.abort();
    }
    await this.#transport.close();
    this.#gate.close();
    this.#revocationTexts.close();
    this.#open.close();
  }

  /** The connections to admitted peers, one for each peer. */
  #all(): readonly ManagedConnection[] {
    return [...this.#admitted.values()].flatMap(([first]) => first ?? []);
  }

  /**
   * Adds revocations, ends whatever they forbid, and passes on the new revocations that came from a
   * peer.
   */
  #obey(signed: readonly Uint8Array[], from?: ManagedConnection): readonly RevocationOutcome[] {
    const { clock, log } = this.#environment;
    const outcomes = signed.map((each) => this.#revocations.add(each, clock.now()));
    if (outcomes.includes("no-room")) log.error(noRoomMessage());
    const added = signed.filter((_, at) => outcomes[at] === "added");
    if (added.length === 0) return outcomes;

    log.info("peers were shut out, or tickets revoked", { count: added.length });
    this.#revocationTexts.set(this.#revocations.texts);
    if (from !== undefined) {
      for (const managed of this.#all()) if (managed !== from) void managed.revoke(added);
    }
    this.#gate.review();
    return outcomes;
  }

  /** Closes the connections to peers that are no longer admitted. */
  #expelRefused(): void {
    for (const ofPeer of [...this.#unclosed.values()]) {
      for (const managed of [...ofPeer]) managed.review();
    }
  }

  async #connectTo(relay: DialTarget, signal: AbortSignal): Promise<void> {
    const { peer, addresses } = relay;
    const isKnown = peer !== undefined && this.#admitted.has(peer);
    if (!isKnown) await abortable(this.#dial(peer ?? addresses.join(" "), relay), signal);
  }

  async #toPeer(peer: PeerId, signal: AbortSignal): Promise<ManagedConnection> {
    const known = this.#admitted.get(peer)?.[0];
    if (known !== undefined) return known;
    const addresses = this.#addresses.get(peer);
    if (addresses === undefined) {
      const message =
        "no address of the peer is known: it is not in the catalog, or has no address";
      throw new MosaikError("UNAVAILABLE", message, { detail: "no-address", data: { peer } });
    }
    // The dial may hang while the peer connects in another way, such as through a load balancer.
    const { promise, resolve, reject } = Promise.withResolvers<ManagedConnection>();
    using _ = this.#open.subscribe(() => {
      const connected = this.#admitted.get(peer)?.[0];
      if (connected !== undefined) resolve(connected);
    });
    this.#dial(peer, { peer, addresses }).then(resolve, reject);
    return await abortable(promise, signal);
  }

  /**
   * Avoids duplicate connections between peers that dial each other at the same time: the peer with
   * the greater id waits briefly. Returns the connection if the other peer has dialled in that
   * time.
   */
  async #awaitSimultaneousDial(peer: PeerId | undefined): Promise<ManagedConnection | undefined> {
    if (peer === undefined) return undefined;
    const { local, clock } = this.#environment;
    if (local > peer) {
      const connected = Promise.withResolvers<void>();
      using _ = this.#open.subscribe((open) => {
        if (open.has(peer)) connected.resolve();
      }, connected.resolve);
      await waitAtMost(clock, simultaneousDialMs, connected.promise);
    }
    return this.#admitted.get(peer)?.[0];
  }

  /** Dials a target, or joins a running dial to the same target. */
  #dial(target: string, to: DialTarget): Promise<ManagedConnection> {
    const underWay = this.#dialling.get(target);
    if (underWay !== undefined) return underWay;
    const dial = this.#dialAnew(target, to).finally(() => this.#dialling.delete(target));
    this.#dialling.set(target, dial);
    return dial;
  }

  #dialAnew(target: string, to: DialTarget, quiet = false): Promise<ManagedConnection> {
    // A socket keeps the context in which it was created, and this connection will serve all requests.
    const dial = detached(() => this.#dialAndAdmit(to));
    // Both branches handle its rejection, as the caller may have aborted.
    if (quiet) dial.catch(() => {});
    else this.#history.dialling(target, dial);
    return dial;
  }

  async #dialAndAdmit(target: DialTarget): Promise<ManagedConnection> {
    if (this.#closing) throw new MosaikError("CLOSED", "the node is closed");
    const accepted = await this.#awaitSimultaneousDial(target.peer);
    if (accepted !== undefined) return accepted;
    try {
      const managed = await this.#dialManaged(target);
      await managed.admitted;
      return managed;
    } catch (error) {
      const other = target.peer && this.#admitted.get(target.peer)?.[0];
      if (other !== undefined) return other; // it has connected to us meanwhile
      const { peer, addresses } = target;
      const isInCatalog = peer !== undefined && this.#addresses.has(peer) && !this.#closing;
      if (isInCatalog) this.#unreachable.failed(peer, addresses, error);
      throw error;
    }
  }

  #direct(peer: PeerId): ManagedConnection | undefined {
    return this.#admitted.get(peer)?.find(({ isRelayed }) => !isRelayed);
  }

  /**
   * Tries to replace a relayed connection, by dialling the peer's addresses and by hole punching.
   * Returns `true` if there is a direct connection afterwards.
   */
  async #upgradeConnection(peer: PeerId): Promise<boolean> {
    const addresses = this.#addresses.get(peer);
    const isDirect = this.#direct(peer) !== undefined;
    if (isDirect || addresses === undefined || this.#closing) return isDirect;
    const target = { peer, addresses, isUpgrade: true };
    const { clock, options } = this.#environment;
    let startedAt = clock.monotonic();
    try {
      const connection = await this.dialOnly(target, options.dialTimeoutMs).catch(async (error) => {
        const punched = this.#direct(peer) ? undefined : await this.punch(peer);
        if (punched === undefined) throw error;
        startedAt = clock.monotonic(); // hole punching has limits of its own
        return punched;
      });
      if (connection.upgradable) {
        connection.abort();
        return false;
      }
      await this.#manage(connection, this.#dialMsLeft(startedAt)).admitted;
      return true;
    } catch (error) {
      if (this.#direct(peer)) return true; // the other end has connected meanwhile
      this.#environment.log.debug("no direct connection yet: the peer is reached through a relay", {
        peer,
        error,
      });
      return false;
    }
  }

  #connected(connection: Connection): void {
    if (this.claimTrial(connection)) return this.#leaveTrial(connection);
    const { maxConnections, handshakeTimeoutMs } = this.#environment.options;
    const isStranger = !this.#addresses.has(connection.peer);
    const isFull = (): boolean => this.#connections.size >= maxConnections + halfOpenMax;
    // Strangers that do not complete the handshake must not keep members out.
    if (isFull() || (isStranger && this.#halfOpen.size >= halfOpenMax))
      this.#halfOpen.evict()?.abort();
    if (this.#closing || isFull()) return connection.abort();
    if (isStranger) this.#halfOpen.add(connection, connection.address);
    this.#manage(connection, handshakeTimeoutMs);
  }

  /**
   * Leaves it to the peer to close a trial connection. If we closed it, the peer would count its
   * dial as failed.
   */
  #leaveTrial(connection: Connection): void {
    const { clock } = this.#environment;
    const timer = clock.after(reachabilityLimits.answerMs, () => connection.abort());
    connection.onClose(() => timer.cancel());
  }

  #manage(connection: Connection, admitWithinMs: number): ManagedConnection {
    const known = this.#connections.get(connection);
    if (known !== undefined) return known;
    const managed = new ManagedConnection(connection, this.#environment, admitWithinMs);
    this.#connections.set(connection, managed);
    const { peer } = connection;
    const ofPeer = this.#unclosed.get(peer) ?? new Set();
    this.#unclosed.set(peer, ofPeer.add(managed));
    connection.onClose(() => {
      ofPeer.delete(managed);
      if (ofPeer.size > 0) return;
      this.#unclosed.delete(peer);
      this.#gate.forget(peer);
    });
    return managed;
  }

  #addAdmitted(managed: ManagedConnection): void {
    const { peer } = managed.connection;
    this.#halfOpen.delete(managed.connection);
    const known = this.#admitted.get(peer) ?? [];
    const relayed = managed.isRelayed ? [] : known.filter(({ isRelayed }) => isRelayed);
    const others = known.filter((other) => !relayed.includes(other));
    this.#admitted.set(peer, [...others, managed, ...relayed]);
    for (const other of relayed) other.migrateLinks();
    if (managed.connection.upgradable) {
      scheduleUpgrades(managed, this.#environment, () => this.#upgradeConnection(peer));
    }
    this.#history.opened(managed);
    this.#limit.watch();
    void managed.revoke(this.#revocations.all);
    this.#unreachable.settled(peer);
    this.#publish();
  }

  #ended(managed: ManagedConnection, reason: CloseReason, wasAdmitted: boolean): void {
    this.#connections.delete(managed.connection);
    this.#halfOpen.delete(managed.connection);
    if (!wasAdmitted) {
      this.#history.refused(managed, reason);
      return;
    }
    const { peer } = managed.connection;
    this.#history.closed(managed, reason);
    const left = (this.#admitted.get(peer) ?? []).filter((other) => other !== managed);
    if (reason.name === "going-away" && reason.by === "remote" && left.length > 0) {
      this.#admitted.set(peer, left);
      return left[0]?.follow(reason); // the other node closes, with all its connections
    }
    if (left.length > 0) this.#admitted.set(peer, left);
    else this.#admitted.delete(peer);
    this.#publish();
    if (left.length > 0) return;
    if (reason.name === "lost" && this.#addresses.has(peer)) this.#unreachable.lost(peer);
    for (const lost of [...this.#lost]) lost(peer, reason);
  }

  #publish(): void {
    const infos = new Map<PeerId, ConnectionInfo>();
    for (const [peer, [first]] of this.#admitted)
      if (first !== undefined) infos.set(peer, first.info);
    this.#open.set(infos);
    this.#history.connected(infos.size);
  }

  #serve(managed: ManagedConnection, channel: Channel): void {
    if (channel.protocol === migrationProtocol) {
      return this.#migrations.channelArrived(managed.connection.peer, managed, channel);
    }
    const accept = this.#served.get(channel.protocol);
    if (accept === undefined) return channel.abort();
    try {
      accept(managed, channel);
    } catch (error) {
      this.#environment.log.error("the handler of a protocol threw an error: the link is refused", {
        error,
      });
      channel.abort();
    }
  }
}

/**
 * Schedules attempts to replace a relayed connection with a direct connection, at growing
 * intervals. They continue for as long as the relayed connection lasts, because the direct
 * connection may be lost again. `upgrade` returns whether a direct connection exists.
 */
function scheduleUpgrades(
  managed: ManagedConnection,
  { clock, random }: ConnectionEnvironment,
  upgrade: () => Promise<boolean>,
): void {
  let failures = 1; // the dial that ended at a relay counts as the first
  const arm = () => clock.after(backoffMs(upgradeBackoff, failures, random), () => void attempt());
  const attempt = async (): Promise<void> => {
    const found = await upgrade();
    failures = found ? 1 : failures + 1;
    if (managed.isAdmitted) timer = arm();
  };
  let timer = arm();
  managed.connection.onClose(() => timer.cancel());
}

function isInForce(outcome: RevocationOutcome | undefined): boolean {
  return outcome === "added" || outcome === "known";
}

function addListener<Listener>(listeners: Set<Listener>, listener: Listener): Disposable {
  listeners.add(listener);
  return { [Symbol.dispose]: () => void listeners.delete(listener) };
}
