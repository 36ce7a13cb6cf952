import type {
  Connection,
  ConnectionGater,
  PeerId as LibPeerId,
  MultiaddrConnection,
  PeerStore,
  PrivateKey,
} from "@libp2p/interface";
import type { Logger } from "@mosaik/primitives";
import { multiaddr } from "@multiformats/multiaddr";
import { createLibp2p, type Libp2p, type Libp2pInit } from "libp2p";
import { HalfOpen } from "../connections/half-open.ts";
import type { LibComponents } from "./components.ts";
import { libp2pLoggers } from "./log.ts";
import {
  handshakeTimeoutMs,
  type Libp2pSettings,
  readBufferBytesMax,
  writeBufferBytesMax,
} from "./options.ts";
import { privateFields } from "./private-fields.ts";

/** A libp2p node, as far as it is used here. */
export interface LibNode {
  readonly libp2p: Libp2p;
  /** Makes a new connection to an address, even if a connection exists already. */
  dial(address: string, signal: AbortSignal, from?: DialOrigin): Promise<Connection>;
  /** The listening addresses, with their ports and interfaces resolved. */
  listening(): readonly string[];
  /** The components of libp2p. */
  readonly components: LibComponents;
}

/** The local end of a dial. */
interface DialOrigin {
  readonly localPort: number;
  /** False for the end of a simultaneous dial that acts as if it had accepted the connection. */
  readonly initiator: boolean;
}

/** Options of {@link createLibp2pNode}. */
export interface LibNodeInit {
  readonly settings: Libp2pSettings;
  readonly platform: LibParts;
  readonly privateKey: PrivateKey;
  readonly log: Logger;
  /** True for peers that were admitted to the network. */
  readonly isAdmitted: (peer: LibPeerId) => boolean;
}

/**
 * Creates a libp2p node, not started yet, without automatic dialling, pings, routing or relaying.
 */
export async function createLibp2pNode(init: LibNodeInit): Promise<LibNode> {
  const { settings, platform, privateKey, log, isAdmitted } = init;
  let parts: Omit<LibNode, "libp2p"> | undefined;
  const libp2p: Libp2p = await createLibp2p({
    start: false,
    logger: libp2pLoggers,
    privateKey,
    addresses: { listen: [...settings.listen], announce: [...settings.announce] },
    transports: await platform.transports(settings, log),
    connectionEncrypters: platform.encrypters(),
    streamMuxers: [platform.muxer(muxerLimits(settings))],
    connectionGater: admission(settings, () => libp2p.getConnections().length, isAdmitted),
    connectionManager: {
      // Our own gater limits connections, because libp2p would close connections that are in use.
      maxConnections: Number.MAX_SAFE_INTEGER,
      maxIncomingPendingConnections: Number.MAX_SAFE_INTEGER,
      inboundConnectionThreshold: settings.maxConnectionsPerSecond,
      inboundUpgradeTimeout: handshakeTimeoutMs,
      inboundStreamProtocolNegotiationTimeout: handshakeTimeoutMs,
      outboundStreamProtocolNegotiationTimeout: handshakeTimeoutMs,
      reconnectRetries: 0,
    },
    connectionMonitor: { enabled: false },
    services: {
      parts: (components) => {
        const { transportManager, addressManager, peerStore } = components;
        privateFields("transport manager", transportManager, { add: "function" });
        forgetProtocols(peerStore);
        // libp2p writes our addresses to the peer store one second after each change. The last
        // write comes after the node has stopped, and keeps the process alive. Nothing uses these
        // addresses.
        privateFields("address manager", addressManager, { _updatePeerStoreAddresses: "function" });
        Object.assign(addressManager, { _updatePeerStoreAddresses: () => {} });
        parts = {
          dial: (address, signal, from) =>
            transportManager.dial(multiaddr(address), { signal, ...from }),
          // libp2p passes all of its components to every service.
          components: components as unknown as LibComponents,
          listening: () => transportManager.getAddrs().map((address) => address.toString()),
        };
        return {};
      },
    },
  });
  if (parts === undefined) throw new Error("libp2p did not build its services");
  return { libp2p, ...parts };
}

/**
 * Keeps protocols of peers out of the peer store. Nothing here reads them, and libp2p would keep a record in memory
 * for every key that has opened a channel, including those of strangers who were never admitted.
 */
function forgetProtocols(peerStore: PeerStore): void {
  for (const method of ["merge", "patch"] as const) {
    const write = peerStore[method].bind(peerStore);
    peerStore[method] = async (id, data, options) => {
      const isRead = Object.keys(data).some((field) => field !== "protocols");
      if (isRead) return write(id, data, options);
      return { id, addresses: [], protocols: [], metadata: new Map(), tags: new Map() };
    };
  }
}

/** The limits of a muxer: streams of a connection in each direction, and bytes that wait in one. */
export interface MuxerLimits {
  readonly maxInboundStreams: number;
  readonly maxOutboundStreams: number;
  readonly maxEarlyStreams: number;
  readonly streamOptions: {
    readonly maxReadBufferLength: number;
    readonly maxWriteBufferLength: number;
  };
}

function muxerLimits(settings: Libp2pSettings): MuxerLimits {
  return {
    maxInboundStreams: settings.channelsMax,
    maxOutboundStreams: settings.channelsMax,
    maxEarlyStreams: settings.channelsMax,
    streamOptions: {
      maxReadBufferLength: readBufferBytesMax,
      maxWriteBufferLength: writeBufferBytesMax,
    },
  };
}

/**
 * Creates a connection gater that limits connections and unfinished handshakes, and accepts only
 * Ed25519 keys. It allows all addresses, including private and loopback addresses.
 */
function admission(
  settings: Libp2pSettings,
  countConnections: () => number,
  isAdmitted: (peer: LibPeerId) => boolean,
): ConnectionGater {
  const handshakes = new HalfOpen<MultiaddrConnection>();
  return {
    denyDialMultiaddr: () => false,
    denyInboundConnection(socket) {
      if (countConnections() >= settings.maxConnections) return true;
      if (handshakes.size >= settings.handshakesMax) {
        handshakes.evict()?.abort(new Error("too many handshakes at once"));
      }
      handshakes.add(socket, socket.remoteAddr.toString());
      socket.addEventListener("close", () => handshakes.delete(socket), { once: true });
      return false;
    },
    denyInboundEncryptedConnection: (peer) => peer.type !== "Ed25519",
    // Only admitted peers may use this node as a relay.
    denyInboundRelayReservation: (peer) => !isAdmitted(peer),
    denyOutboundRelayedConnection: (source) => !isAdmitted(source),
    denyOutboundEncryptedConnection: (peer) => peer.type !== "Ed25519",
    denyInboundUpgradedConnection(_peer, socket) {
      handshakes.delete(socket);
      return false;
    },
  };
}

/** The parts of libp2p that differ between Node and a browser. */
export interface LibParts {
  transports(settings: Libp2pSettings, log: Logger): Promise<NonNullable<Libp2pInit["transports"]>>;
  /** The encrypters, in order of preference. */
  encrypters(): NonNullable<Libp2pInit["connectionEncrypters"]>;
  /** Yamux. */
  muxer(limits: MuxerLimits): NonNullable<Libp2pInit["streamMuxers"]>[number];
}
