import { circuitRelayTransport } from "@libp2p/circuit-relay-v2";
import {
  type Connection as LibConnection,
  type PeerId as LibPeerId,
  type Stream,
  start,
  stop,
  type Transport,
} from "@libp2p/interface";
import { peerIdFromString } from "@libp2p/peer-id";
import { type Clock, type Logger, MosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import { multiaddr } from "@multiformats/multiaddr";
import type { DialTarget } from "../../transport.ts";
import { type Circuit, isWebSocket, loopbackLast, withoutPeer } from "../addressing/addresses.ts";
import { directFirst, replacing } from "../components.ts";
import type { LibNode } from "../node.ts";
import type { WebRtcTransports } from "../options.ts";
import {
  relayAddressesMax,
  relayedLingerMs,
  webRtcHangsMs,
  webRtcLookMs,
  webRtcTimeoutMs,
} from "../options.ts";
import { fromLibPeer } from "../peers.ts";

/** Options of {@link Circuits}. */
export interface CircuitsInit {
  readonly node: LibNode;
  readonly clock: Clock;
  readonly log: Logger;
  /** Ensures an admitted connection to a relay. */
  readonly connectTo: (relay: DialTarget, signal: AbortSignal) => Promise<void>;
  /** True for admitted peers with a direct connection. */
  readonly isAdmitted: (peer: LibPeerId) => boolean;
  /** Creates the WebRTC transport, if enabled. */
  readonly makeWebRtc: WebRtcTransports["signalled"] | undefined;
}

/**
 * The client side of relays. It connects to other peers through relays, and requests this node's
 * reservations.
 */
export class Circuits {
  readonly #init: CircuitsInit;
  readonly #transport: Transport;
  readonly #webrtc: Transport | undefined;
  readonly #upgradable = new WeakSet<LibConnection>();

  constructor(init: CircuitsInit) {
    const { components } = init.node;
    this.#init = init;
    this.#transport = circuitRelayTransport()(
      replacing(components, {
        connectionManager: directFirst(components),
        // This client does not know of our reservations, and would request its own when it is dialled.
        transportManager: replacing(components.transportManager, { listen: async () => {} }),
      }),
    );
    components.transportManager.add(this.#transport);
    // Both sides of this cast belong to libp2p, whose types we keep out of ours.
    this.#webrtc = init.makeWebRtc?.(components as never) as Transport | undefined;
    if (this.#webrtc) components.transportManager.add(this.#webrtc);
  }

  async start(): Promise<void> {
    await start(this.#transport, this.#webrtc);
  }

  async stop(): Promise<void> {
    await stop(this.#webrtc, this.#transport);
  }

  /** True for relayed connections that WebRTC may replace later. */
  isUpgradable(connection: LibConnection): boolean {
    return this.#upgradable.has(connection);
  }

  /**
   * Requests a reservation from the peer at the other end, and returns this node's addresses there.
   * Our relays keep a reservation until its peer disconnects, so it needs no renewal.
   *
   * @throws if the peer is not a relay, refuses, or does not answer within five seconds.
   */
  async reserve(connection: LibConnection): Promise<readonly string[]> {
    const { components, libp2p } = this.#init.node;
    // Each request gets a client of its own. A client of libp2p never asks a peer again that once was
    // not a relay, and drops its waiting requests when another request succeeds.
    const client = circuitRelayTransport()(
      replacing(components, {
        // It would take any connection to the peer, even one that is not admitted.
        connectionManager: { openConnection: async () => connection },
        // It must leave no listener, address or tag behind in the node.
        events: { addEventListener: () => {}, removeEventListener: () => {} },
        addressManager: { confirmObservedAddr: () => {} },
        peerStore: { merge: (peer) => components.peerStore.merge(peer, {}) },
      }),
    );
    const listener = client.createListener({ upgrader: components.upgrader });
    const base = withoutPeer(connection.remoteAddr.toString());
    try {
      const reached = `${base}/p2p/${connection.remotePeer}/p2p-circuit`;
      await listener.listen(multiaddr(reached));
      // A relay names its interfaces, which may all be bridges, or lie behind a published port.
      const relayed = best([reached, ...listener.getAddrs().map(String)]);
      const ways = this.#webrtc === undefined ? [""] : ["/webrtc", ""];
      return ways.flatMap((way) =>
        relayed.map((address) => `${address}${way}/p2p/${libp2p.peerId}`),
      );
    } finally {
      await listener.close(); // this only ends the client's timer, and the relay is not told
    }
  }

  /** Connects to a peer through a relay, which may be reached at several addresses. */
  async dial(
    circuit: Circuit,
    bases: readonly string[],
    signal: AbortSignal,
  ): Promise<LibConnection> {
    const { node, connectTo } = this.#init;
    if (circuit.relay === node.libp2p.peerId.toString()) {
      const message = "this node is the relay of the address, and has no connection to the peer";
      throw new MosaikError("UNAVAILABLE", message, { detail: "unreachable" });
    }
    const relay = fromLibPeer(peerIdFromString(circuit.relay));
    await connectTo({ peer: relay, addresses: bases }, signal);
    signal.throwIfAborted();
    const address = `${circuit.base}/p2p/${circuit.relay}/p2p-circuit/p2p/${circuit.peer}`;
    const relayed = await node.dial(address, signal);
    if (!circuit.webrtc || this.#webrtc === undefined) return relayed;
    this.#upgradable.add(relayed);
    return this.#upgrade(relayed, circuit, signal);
  }

  /**
   * Connects by WebRTC, using the relayed connection for signalling. If that fails, it falls back
   * to the relayed connection.
   */
  async #upgrade(
    relayed: LibConnection,
    circuit: Circuit,
    signal: AbortSignal,
  ): Promise<LibConnection> {
    const { node, clock, log } = this.#init;
    const { base, relay, peer } = circuit;
    const connections = () => node.libp2p.getConnections(relayed.remotePeer);
    if (this.#givesWay(connections())) return this.#awaitSimultaneousDial(relayed, signal);
    const address = `${base}/p2p/${relay}/p2p-circuit/webrtc/p2p/${peer}`;
    const dial = (given: AbortSignal) => node.dial(address, given);
    try {
      const straight = await dialWebRtc({ relayed, connections, signal, clock, dial });
      this.#closeLater(relayed);
      return straight;
    } catch (error) {
      log.debug("WebRTC failed: the relayed connection is used", { peer, error });
      if (!signal.aborted) return relayed;
      relayed.abort(new Error("the dial was aborted"));
      throw error;
    }
  }

  /**
   * Avoids duplicate WebRTC connections between peers that dial each other. One peer waits, chosen
   * by its id or because the other is already dialling.
   */
  #givesWay(connections: readonly LibConnection[]): boolean {
    if (isSignalling(connections)) return true;
    const other = connections.find(({ direction }) => direction === "inbound");
    return other !== undefined && `${this.#init.node.libp2p.peerId}` > `${other.remotePeer}`;
  }

  /**
   * Waits for the connection that the other end dials. If it does not come, the relayed connection
   * is used.
   */
  async #awaitSimultaneousDial(
    relayed: LibConnection,
    signal: AbortSignal,
  ): Promise<LibConnection> {
    const { clock, isAdmitted } = this.#init;
    const endsAt = clock.monotonic() + webRtcTimeoutMs;
    while (!isAdmitted(relayed.remotePeer)) {
      if (signal.aborted) relayed.abort(new Error("the dial was aborted"));
      signal.throwIfAborted();
      if (clock.monotonic() >= endsAt) return relayed;
      await sleep(clock, webRtcLookMs);
    }
    this.#closeLater(relayed);
    throw new MosaikError("UNAVAILABLE", "it has connected to us", { detail: "unreachable" });
  }

  /** Closes the relayed connection later: the other end may still need it for signalling. */
  #closeLater(relayed: LibConnection): void {
    const close = (): void => void relayed.close().catch((error) => relayed.abort(error));
    const timer = this.#init.clock.after(relayedLingerMs, close);
    relayed.addEventListener("close", () => timer.cancel());
  }
}

/** The best addresses of a relay: WebSockets first, which every peer can dial. */
function best(addresses: readonly string[]): readonly string[] {
  const ordered = loopbackLast([...new Set(addresses)]);
  const webSockets = ordered.filter(isWebSocket);
  const others = ordered.filter((address) => !isWebSocket(address));
  return [...webSockets, ...others].slice(0, relayAddressesMax);
}

/** A dial by WebRTC, with a relayed connection for signalling. */
export interface WebRtcDial {
  readonly relayed: LibConnection;
  /** All connections to the peer: libp2p uses any of them for signalling. */
  readonly connections: () => readonly LibConnection[];
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** Tries once; gives up when the signal aborts. */
  readonly dial: (signal: AbortSignal) => Promise<LibConnection>;
}

/**
 * Dials by WebRTC. About one attempt in six hangs in libp2p, which waits for a channel that the other
 * end has closed already. Such an attempt is recognised by closed signalling streams, and repeated at
 * once.
 *
 * @throws the error of the last attempt.
 */
export async function dialWebRtc(arrangement: WebRtcDial): Promise<LibConnection> {
  const { relayed, signal, clock } = arrangement;
  const endsAt = clock.monotonic() + webRtcTimeoutMs;
  for (;;) {
    try {
      return await attempt(arrangement, endsAt);
    } catch (error) {
      if (error !== hangs || signal.aborted || relayed.status !== "open") throw error;
    }
  }
}

const hangs = new Error("the attempt hangs: the other end has finished");

/**
 * Dials once with its own signal, because a signal that aborts later would close the connection.
 */
async function attempt(arrangement: WebRtcDial, endsAt: number): Promise<LibConnection> {
  const { signal, clock, dial } = arrangement;
  const given = new AbortController();
  const abort = (): void => given.abort(signal.reason);
  signal.addEventListener("abort", abort);
  let doneSince: number | undefined;
  const look = (): void => {
    const now = clock.monotonic();
    doneSince = isOtherDone(arrangement.connections()) ? (doneSince ?? now) : undefined;
    if (now >= endsAt) given.abort(new Error("no answer in time"));
    else if (now - (doneSince ?? now) >= webRtcHangsMs) given.abort(hangs);
    else timer = clock.after(webRtcLookMs, look);
  };
  let timer = clock.after(webRtcLookMs, look);
  try {
    return await dial(given.signal);
  } catch (error) {
    throw given.signal.aborted ? given.signal.reason : error;
  } finally {
    timer.cancel();
    signal.removeEventListener("abort", abort);
  }
}

/** True if the other end has finished signalling. */
function isOtherDone(connections: readonly LibConnection[]): boolean {
  const said = signals(connections, "outbound");
  return said.length > 0 && said.every(({ remoteWriteStatus }) => remoteWriteStatus === "closed");
}

/** True while the other end dials this one by WebRTC. */
function isSignalling(connections: readonly LibConnection[]): boolean {
  return signals(connections, "inbound").length > 0;
}

function signals(connections: readonly LibConnection[], way: "inbound" | "outbound"): Stream[] {
  return connections
    .flatMap(({ streams }) => streams)
    .filter(({ protocol, direction }) => direction === way && protocol.startsWith(signaling));
}

const signaling = "/webrtc-signaling/";
