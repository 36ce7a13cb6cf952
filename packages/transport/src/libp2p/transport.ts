import type { Connection as LibConnection, Stream } from "@libp2p/interface";
import { MosaikError, type PeerId, type Timer, type Watch, WatchSource } from "@mosaik/primitives";
import {
  type AddressControl,
  type AddressNames,
  type Connection,
  type DialTarget,
  type ProtocolTraits,
  pathOf,
  type ReachabilityPorts,
  type ReachabilityWatch,
  type RelayControl,
  type SimultaneousDial,
  type Transport,
  type TransportContext,
  type TransportListener,
} from "../transport.ts";
import {
  circuitOf,
  isSameHost,
  isServiceName,
  isWebRtcDirect,
  loopbackLast,
  parseAddress,
  withoutPeer,
} from "./addressing/addresses.ts";
import { orderAddresses } from "./addressing/announced-addresses.ts";
import { limitBeforeAdmission } from "./connecting/before-admission.ts";
import { Libp2pConnection } from "./connecting/connection.ts";
import { dialFirst, listenFailure, routesTo } from "./connecting/dial.ts";
import { createLibp2pNode, type LibNode } from "./node.ts";
import { addressRefreshMs, type Libp2pSettings, unusedConnectionMs } from "./options.ts";
import { fromLibPeer, privateKeyOf, toLibPeer } from "./peers.ts";
import type { AddressFilter, Platform } from "./platform.ts";
import { Relaying } from "./relays/relaying.ts";
import type { Tunnelling } from "./relays/tunnelling.ts";
import { WebRtcDirect } from "./sockets/webrtc-direct.ts";

/** Creates a transport with a libp2p node of its own. */
export async function createLibp2pTransport(
  settings: Libp2pSettings,
  context: TransportContext,
  platform: Platform,
): Promise<Transport> {
  let transport: Libp2pTransport | undefined;
  const node = await createLibp2pNode({
    settings,
    platform,
    privateKey: privateKeyOf(context.identity),
    log: context.log,
    isAdmitted: (peer) => transport?.isAdmitted(fromLibPeer(peer)) ?? false,
  });
  transport = new Libp2pTransport(settings, context, node, platform);
  return transport;
}

class Libp2pTransport implements Transport {
  readonly peer: PeerId;
  readonly #settings: Libp2pSettings;
  readonly #context: TransportContext;
  readonly #node: LibNode;
  readonly #addressFilter: AddressFilter;
  readonly #addresses = new WatchSource<readonly string[]>([]);
  readonly #connections = new Map<LibConnection, Libp2pConnection>();
  /**
   * Outbound connections that have not been handed to the dialler yet, with the channels opened on
   * them.
   */
  readonly #underway = new Map<LibConnection, Stream[]>();
  readonly #served = new Set<string>();
  /** The protocols that are for peers before their admission. */
  readonly #open: string[] = [];
  /** For each connection whose peer is not admitted yet, the function that lifts its limits. */
  readonly #limited = new WeakMap<LibConnection, () => void>();
  readonly #closed = new AbortController();
  readonly #exit: Disposable;
  readonly #relaying: Relaying;
  readonly #webRtcDirect: WebRtcDirect;
  readonly #platform: Platform;
  /** The listening addresses, as of the last time that the interfaces could be listed. */
  #listening: readonly string[] = [];
  #confirmed: readonly string[] = [];
  #learned: readonly string[] = [];
  #tunnelling: Tunnelling | undefined;
  #lan: { close(): Promise<void> } | undefined;
  #listener: TransportListener | undefined;
  #refresh: Timer | undefined;
  #closing: Promise<void> | undefined;

  constructor(
    settings: Libp2pSettings,
    context: TransportContext,
    node: LibNode,
    platform: Platform,
  ) {
    this.#platform = platform;
    this.#addressFilter = platform.reach();
    this.#exit = platform.onExit(() => this.#tell((listener) => listener.exiting?.()));
    this.#settings = settings;
    this.#context = context;
    this.#node = node;
    this.peer = context.identity.peer;
    this.#webRtcDirect = new WebRtcDirect(node, settings);
    const { log, diagnostics, meter, clock, random } = context;
    this.#relaying = new Relaying({
      node,
      settings,
      log,
      diagnostics,
      meter,
      clock,
      random,
      isAdmitted: (peer) => this.isAdmitted(fromLibPeer(peer)),
      changed: () => this.#reservationsChanged(),
      loadCircuits: platform.loadCircuits,
      createRelay: platform.createRelay,
    });
    node.libp2p.addEventListener("connection:open", (event) => this.#connected(event.detail));
  }

  get addresses(): Watch<readonly string[]> {
    return this.#addresses;
  }

  isLearnedAddress(address: string): boolean {
    return this.#learned.includes(address);
  }

  get dialsOnly(): boolean {
    return this.#settings.listen.length === 0;
  }

  get isDiscovering(): boolean {
    return this.#settings.mdns;
  }

  async start(listener: TransportListener): Promise<void> {
    this.#closed.signal.throwIfAborted();
    this.#listener = listener;
    try {
      if (this.#settings.listen.some(isWebRtcDirect)) await this.#webRtcDirect.add();
      await this.#node.libp2p.start();
      this.#readListening();
    } catch (error) {
      throw listenFailure(error, this.#settings.listen);
    }
    await this.#relaying.start(listener);
    this.#refreshAddresses();
    if (this.#settings.mdns) await this.#discover();
  }

  /**
   * Begins to look for nodes on the LAN. They may connect to this node immediately, so it must
   * already be listening.
   */
  async #discover(): Promise<void> {
    const { networkId: network, clock, random, log } = this.#context;
    const { isThisMachineOnly = false } = this.#settings;
    const { peerId } = this.#node.libp2p;
    this.#lan = await this.#platform.discovery?.({
      network,
      clock,
      random,
      log,
      isThisMachineOnly,
      addresses: () =>
        this.#addresses.value.map((address) => `${withoutPeer(address)}/p2p/${peerId}`),
      found: (addresses) => {
        if (addresses.some((address) => address.endsWith(`/p2p/${peerId}`))) return;
        this.#tell((listener) => listener.discovered(loopbackLast(addresses)));
      },
    });
  }

  watchReachability(ports: ReachabilityPorts): Promise<ReachabilityWatch> | undefined {
    this.#tunnelling = this.#platform.tunnelling?.({
      ...ports,
      components: this.#node.components,
      settings: this.#settings,
      context: this.#context,
      hosts: () => this.#platform.hosts(),
    });
    const relays: RelayControl = {
      isAutomatic: this.#settings.viaRelays === undefined && this.#settings.listen.length > 0,
      offer: () => this.#relaying.offer(),
      onExhausted: (exhausted) => this.#relaying.onExhausted(exhausted),
      use: (relay) => this.#relaying.use(toLibPeer(relay)),
    };
    const addressControl: AddressControl = {
      listening: () => this.#listening,
      setConfirmed: (addresses) => {
        this.#confirmed = addresses;
        if (!this.#closed.signal.aborted) this.#refreshAddresses();
      },
    };
    return this.#platform.watchReachability?.({
      ...ports,
      relays,
      addressControl: this.#settings.announce.length === 0 ? addressControl : undefined,
      transport: this,
      dialSimultaneously: (dial, signal) => this.#dialSimultaneously(dial, signal),
    });
  }

  async #dialSimultaneously(
    { peer, address, seenBy, isInitiator }: SimultaneousDial,
    given: AbortSignal,
  ): Promise<Connection | undefined> {
    const ports = [...this.#connections].flatMap(([connection, ours]) =>
      ours.peer === seenBy ? (this.#platform.localPort?.(connection) ?? []) : [],
    );
    const [localPort] = ports;
    if (localPort === undefined) return undefined;
    const signal = AbortSignal.any([given, this.#closed.signal]);
    const target = `${address}/p2p/${toLibPeer(peer)}`;
    const connection = await this.#node.dial(target, signal, { localPort, initiator: isInitiator });
    return isInitiator ? this.#handOver(connection) : undefined;
  }

  get names(): AddressNames | undefined {
    return this.#platform.names;
  }

  checkAddress(address: string): void {
    if (this.names === undefined || !isServiceName(address)) parseAddress(address);
  }

  serve(protocol: string, traits: ProtocolTraits = {}): Disposable {
    const { runOnLimitedConnection = false, beforeAdmission = false } = traits;
    if (this.#served.has(protocol)) throw new RangeError(`${protocol} is served already`);
    this.#served.add(protocol);
    if (beforeAdmission) this.#open.push(protocol);
    const { channelsMax } = this.#settings;
    const limits = {
      maxInboundStreams: channelsMax,
      maxOutboundStreams: channelsMax,
      runOnLimitedConnection,
    };
    const { libp2p } = this.#node;
    const opened = (stream: Stream, connection: LibConnection) => this.#opened(stream, connection);
    libp2p.handle(protocol, opened, limits).catch((error) => this.#unexpected(error));
    return {
      [Symbol.dispose]: () => {
        if (!this.#served.delete(protocol)) return;
        libp2p.unhandle(protocol).catch((error) => this.#unexpected(error));
      },
    };
  }

  async dial(target: DialTarget, options: { readonly signal: AbortSignal }): Promise<Connection> {
    const signal = AbortSignal.any([options.signal, this.#closed.signal]);
    signal.throwIfAborted();
    this.#throwIfFull();
    const direct = (given: AbortSignal) => this.#dialAddresses(target, given);
    const dialling = this.#tunnelling?.dial(target, direct, signal) ?? direct(signal);
    return this.#handOver(await dialling);
  }

  #dialAddresses(target: DialTarget, signal: AbortSignal): Promise<LibConnection> {
    const routes = routesTo(target);
    return dialFirst({
      addresses: [...routes.keys()],
      signal,
      clock: this.#context.clock,
      attempt: async (address, given) => {
        const circuit = circuitOf(address);
        if (circuit !== undefined) {
          return this.#relaying.dial(circuit, routes.get(address) ?? [], given);
        }
        const refusal = this.#addressFilter(address, target.peer === undefined);
        if (refusal) throw new MosaikError("UNAVAILABLE", refusal, { detail: "unreachable" });
        if (isWebRtcDirect(address)) await this.#webRtcDirect.add();
        return this.#node.dial(address, given);
      },
      discard: (late) => late.abort(new Error("the dial was aborted")),
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#exit[Symbol.dispose]();
    this.#refresh?.cancel();
    this.#closed.abort(new MosaikError("CLOSED", "the node is closed"));
    await Promise.all([...this.#connections.values()].map((connection) => connection.close()));
    try {
      await this.#lan?.close();
      await this.#relaying.stop();
      await this.#node.libp2p.stop();
      await this.#webRtcDirect.stop();
    } catch (error) {
      this.#unexpected(error);
    }
    this.#addresses.close();
  }

  #connected(connection: LibConnection): void {
    // Connections through a relay, and the WebRTC connections that they set up, are between peers
    // that the relay has admitted.
    if (pathOf(connection.remoteAddr.toString()) === "direct") {
      try {
        this.#limited.set(connection, limitBeforeAdmission(connection, this.#open));
      } catch (error) {
        // These fields exist only on a connection, so they cannot be checked when the node starts.
        this.#context.log.error("closed a connection whose limits cannot be enforced", { error });
        return connection.abort(new Error("the limits before admission cannot be enforced"));
      }
    }
    if (connection.direction === "outbound") {
      this.#underway.set(connection, []);
      connection.addEventListener("close", () => this.#underway.delete(connection));
    } else if (pathOf(connection.remoteAddr.toString()) === "direct") this.#welcome(connection);
    else this.#awaitUse(connection);
  }

  /** Passes an inbound connection to the listener, once. */
  #welcome(connection: LibConnection): Libp2pConnection {
    const known = this.#connections.get(connection);
    if (known !== undefined) return known;
    const adopted = this.#adopt(connection);
    if (adopted.direction === "inbound") this.#tell((listener) => listener.connected(adopted));
    return adopted;
  }

  /**
   * Waits for the first channel of a connection that came through a relay or by WebRTC. The
   * connection may be meant only for signalling, or the other end may already have dropped it.
   */
  #awaitUse(connection: LibConnection): void {
    const timer = this.#context.clock.after(unusedConnectionMs, () => {
      if (!this.#connections.has(connection))
        connection.abort(new Error("the connection was not used"));
    });
    connection.addEventListener("close", () => timer.cancel());
  }

  /** Returns a connection to the dialler, and passes on its first channels afterwards. */
  #handOver(connection: LibConnection): Connection {
    const adopted = this.#adopt(connection);
    this.#context.clock.soon(() => {
      const early = this.#underway.get(connection) ?? [];
      this.#underway.delete(connection);
      for (const stream of early) this.#opened(stream, connection);
    });
    return adopted;
  }

  #opened(stream: Stream, connection: LibConnection): void {
    const early = this.#underway.get(connection);
    if (early !== undefined) return void early.push(stream);
    const adopted = this.#welcome(connection);
    const channel = adopted.adopt(stream);
    this.#tell((listener) => listener.opened(adopted, channel));
  }

  /**
   * Returns the wrapper of a libp2p connection. The same connection always gets the same wrapper.
   */
  #adopt(connection: LibConnection): Libp2pConnection {
    const known = this.#connections.get(connection);
    if (known !== undefined) return known;
    const peer = fromLibPeer(connection.remotePeer);
    const { clock, log } = this.#context;
    const { channelsMax } = this.#settings;
    const adopted = new Libp2pConnection({
      connection,
      peer,
      clock,
      log,
      channelsMax,
      isFromHere: isSameHost(connection.remoteAddr.toString(), this.#platform.hosts()),
      hasReservation: () => this.#relaying.hasReservation(connection),
      isUpgradable: () => this.#relaying.isUpgradable(connection),
      onAdmitted: () => {
        this.#limited.get(connection)?.();
        this.#relaying.admitted(connection);
      },
    });
    this.#connections.set(connection, adopted);
    adopted.onClose(() => this.#connections.delete(connection));
    return adopted;
  }

  /** True for peers that were admitted to the network on a direct connection. */
  isAdmitted(peer: PeerId): boolean {
    const connections = [...this.#connections.values()];
    return connections.some((one) => one.peer === peer && one.isAdmitted && one.path !== "relay");
  }

  #reservationsChanged(): void {
    if (this.#closed.signal.aborted) return;
    this.#refreshAddresses();
  }

  #throwIfFull(): void {
    if (this.#connections.size < this.#settings.maxConnections) return;
    throw new MosaikError(
      "OVERLOADED",
      "this node has reached maxConnections: close connections or raise the limit",
      { detail: "no-capacity" },
    );
  }

  /** @throws if the interfaces cannot be listed, for example because the process has no free file descriptor. */
  #readListening(): void {
    if (this.#settings.announce.length === 0) this.#listening = this.#node.listening();
  }

  #refreshAddresses(): void {
    try {
      this.#readListening();
    } catch (error) {
      this.#context.log.warn(
        "the network interfaces cannot be listed, so this node keeps its last addresses",
        { error },
      );
    }
    const now = orderAddresses({
      ...this.#settings,
      listening: this.#listening,
      confirmed: this.#confirmed,
      relayed: this.#relaying.addresses,
    });
    const learned = this.#confirmed.filter((address) => !this.#listening.includes(address));
    const isSame =
      now.join() === this.#addresses.value.join() && learned.join() === this.#learned.join();
    this.#learned = learned;
    this.#refresh?.cancel();
    if (!isSame) this.#addresses.set(now);
    this.#refresh = this.#context.clock.after(addressRefreshMs, () => this.#refreshAddresses());
  }

  #tell(call: (listener: TransportListener) => void): void {
    if (this.#listener === undefined) return;
    try {
      call(this.#listener);
    } catch (error) {
      this.#context.log.error("the listener of the transport threw an error", { error });
    }
  }

  #unexpected(error: unknown): void {
    this.#context.log.warn("libp2p failed", { error });
  }
}
