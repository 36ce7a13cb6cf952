import type {
  Clock,
  Identity,
  Logger,
  Meter,
  NetworkId,
  PeerId,
  Random,
  Watch,
} from "@mosaik/primitives";
import type { Diagnostics } from "./diagnostics/diagnostics.ts";
import type { ServiceContext } from "./service.ts";

/**
 * The transport port: authenticated, encrypted connections that carry many channels.
 * Adapters: `@mosaik/transport/libp2p`, `@mosaik/transport/memory`. Each passes
 * `@mosaik/transport/conformance`.
 */
export interface Transport {
  /** True if it looks for peers by itself (mDNS), and reports them to {@link TransportListener.discovered}. */
  readonly isDiscovering?: boolean;
  /** The id of this node. */
  readonly peer: PeerId;
  /** The addresses of this node, as multiaddrs without its id. */
  readonly addresses: Watch<readonly string[]>;
  /**
   * Starts to listen for connections, and calls `listener` from now on.
   *
   * @throws `LISTEN_FAILED`.
   */
  start(listener: TransportListener): Promise<void>;
  /**
   * Checks the form of an address to dial, without dialling it.
   *
   * @throws `INVALID_CONFIG`.
   */
  checkAddress(address: string): void;
  /** The DNS names among addresses, if the transport knows any. */
  readonly names?: AddressNames | undefined;
  /**
   * Watches whether others can dial this node, and uses relays if they cannot. Absent where a node is never dialled, so
   * that pages do not load it.
   */
  watchReachability?(ports: ReachabilityPorts): Promise<ReachabilityWatch> | undefined;
  /** Serves a protocol: its inbound channels are passed to the listener. Others are refused. */
  serve(protocol: string, options?: ProtocolTraits): Disposable;
  /**
   * Creates a new connection, whether or not there is one. The addresses are tried in turn. The listener
   * is not called for it.
   *
   * @throws `UNAVAILABLE` with the detail `unreachable`, also where the peer at the address is not
   * `target.peer`. Its `data.attempts` has the `address`, the `reason` and the `outcome` (`refused`, `silent` or
   * `other`) of each address. `INVALID_CONFIG` where no address is of a known form; `CLOSED`; the
   * reason of `signal` when it aborts.
   */
  dial(target: DialTarget, options: { readonly signal: AbortSignal }): Promise<Connection>;
  /** Ends all connections and stops listening. Idempotent. */
  close(): Promise<void>;
}

/** The parts of a node that {@link Transport.watchReachability} uses. */
export interface ReachabilityPorts {
  readonly connections: Pick<ServiceContext, "connections" | "serve" | "open">;
  /** Dials a target with the timeout of the node, without admission. */
  readonly dial: (target: DialTarget) => Promise<Connection>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly diagnostics: Diagnostics;
}

/** A running watch of {@link Transport.watchReachability}. */
export interface ReachabilityWatch {
  /** True while a peer was asked to dial this node: such a connection has no other use. */
  isTrial(peer: PeerId): boolean;
  /**
   * Creates a direct connection to a peer that is connected through a relay, where the NATs of both let them dial each
   * other at the same time. Resolves with `undefined` if they do not, and at the end that leaves it to the other.
   */
  punch(peer: PeerId): Promise<Connection | undefined>;
  close(): void;
}

/** One of two dials at the same time: each is let in by the other node's NAT as the answer to that node's own dial. */
export interface SimultaneousDial {
  readonly peer: PeerId;
  /** The address at which the NAT of the peer lets it appear. */
  readonly address: string;
  /** The connected peer to which this node appears where the other one dials it: its local port is used again. */
  readonly seenBy: PeerId;
  /** True at one end, which gets the connection. At the other end, the listener of the transport does. */
  readonly isInitiator: boolean;
}

/** Relays: nodes through which others are reached that cannot be dialled. */
export interface RelayControl {
  /** True if this node uses relays when it cannot be dialled; otherwise its options say what it does. */
  readonly isAutomatic: boolean;
  /** Lets this node relay for peers of the network. Returns `false` where its options forbid it. */
  offer(): Promise<boolean>;
  /**
   * Sets what is called when this node has relayed as many bytes as it may, with the peers whose relayed connections it
   * closes.
   */
  onExhausted(exhausted: (ends: readonly PeerId[], resumesInMs: number) => void): void;
  /** Makes this node reachable through a connected peer that relays. */
  use(relay: PeerId): void;
}

/** Resolves DNS names to addresses. */
export interface AddressNames {
  /** True for an address with a name that may stand for several nodes. */
  isName(address: string): boolean;
  /**
   * The addresses that it stands for now, at least one.
   *
   * @throws `UNAVAILABLE` with the detail `unreachable`.
   */
  resolve(address: string): Promise<readonly string[]>;
}

/** Properties of a protocol that matter to a transport. */
export interface ProtocolTraits {
  /** Allows channels to run through a relay that limits bytes or time. Default: `false`. */
  readonly runOnLimitedConnection?: boolean;
  /** Serves peers that are not admitted yet. Default: `false`, they are told that this node does not speak it. */
  readonly beforeAdmission?: boolean;
}

/** The target of a dial. */
export interface DialTarget {
  /** The peer that must answer. Default: any. */
  readonly peer?: PeerId | undefined;
  /** Multiaddrs, `host:port` or `ws://` URLs. */
  readonly addresses: readonly string[];
  /** Leaves out routes on which all traffic would run through a relay. */
  readonly isUpgrade?: boolean;
}

/** The callbacks of a transport. */
export interface TransportListener {
  /** A peer has connected to this node. */
  connected(connection: Connection): void;
  /** The other end of a connection has opened a channel. */
  opened(connection: Connection, channel: Channel): void;
  /** The transport has discovered addresses of possible peers (mDNS). */
  discovered(addresses: readonly string[]): void;
  /** The page of this node is closed in this turn. What is sent now may still arrive. */
  exiting?(): void;
  /**
   * Ensures an admitted connection to a relay, through which another peer is to be dialled. Without this
   * callback, no peer is dialled through relays.
   *
   * @throws MosaikError; the reason of `signal` when it aborts.
   */
  connectTo?(relay: DialTarget, signal: AbortSignal): Promise<void>;
}

/** An authenticated, encrypted connection to a peer. */
export interface Connection {
  /** The peer at the other end, authenticated by the secure channel. */
  readonly peer: PeerId;
  readonly direction: "inbound" | "outbound";
  /** The address at the other end, as a multiaddr. */
  readonly address: string;
  /** True where the other end has an IP address of this machine. */
  readonly isFromHere?: boolean;
  /** True where it is in use without channels, for a reservation at a relay: it is not idle then. */
  readonly inUse?: boolean;
  /** True where it runs through a relay, and another dial may give a direct connection. */
  readonly upgradable?: boolean;
  /**
   * Called once, when the peer was admitted to the network. Until then a transport may serve it no more than the
   * protocols that are for others too.
   */
  admitted(): void;
  /** Called if the node counts the connection as lost, but keeps it open until its last channels have ended. */
  retired?(): void;
  /**
   * Opens a channel of a protocol.
   *
   * @throws `UNSUPPORTED` with the detail `protocol`; `UNAVAILABLE` with `connection-lost` or `limited-relay`;
   * `OVERLOADED` with `no-capacity`; the reason of `signal` when it aborts.
   */
  open(
    protocol: string,
    options: ProtocolTraits & { readonly signal: AbortSignal },
  ): Promise<Channel>;
  /** Calls `closed` once, when the connection has ended for any reason; at once where it has. */
  onClose(closed: () => void): void;
  /** Sends everything that was written, then ends the connection and its channels. Idempotent. */
  close(): Promise<void>;
  /** Ends the connection at once. Idempotent. */
  abort(): void;
}

/** An ordered, reliable, bidirectional stream of bytes. Chunks may be split and joined on the way. */
export interface Channel {
  /** The id of its protocol. */
  readonly protocol: string;
  /** True while the buffers are full: wait for `drained` before writing more. */
  readonly full: boolean;
  /**
   * Writes bytes, which must not change afterwards, or not before the call of `sent`: they are read no
   * more. A channel that cannot tell never calls it. Returns `false` where the buffers are full now; the
   * bytes are sent all the same. Ignored once the channel has ended.
   */
  write(bytes: Uint8Array, sent?: () => void): boolean;
  /** Sets the listener; called once. Bytes that arrived before are delivered to it. */
  listen(listener: ChannelListener): void;
  /** Sends everything that was written, then ends the channel at both ends. Idempotent. */
  end(): void;
  /** Ends the channel at once; written bytes may be lost. Idempotent. */
  abort(): void;
}

/** The callbacks of a channel. None is called after `ended`. */
export interface ChannelListener {
  /**
   * Bytes arrived. They do not change afterwards, unless the listener returns `copied`: it has copied what it needs of
   * them, and their memory may be freed at once. Any other value, or none, means nothing.
   */
  received(bytes: Uint8Array): unknown;
  /** The buffers have room again, after a `write` that returned `false`. */
  drained(): void;
  /** The channel has ended: by the other end, by a lost connection, or after our own `end` or `abort`. */
  ended(): void;
}

/** The surroundings of a transport. */
export interface TransportContext {
  readonly network: NetworkId;
  readonly identity: Identity;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** False if the network has no secret, so that anyone who reaches the node can join. Default: true. */
  readonly isProtected?: boolean;
  /** False if the node was given no seed: a transport that can look for other nodes does so. Default: true. */
  readonly hasSeeds?: boolean;
  /** The diagnostics of the node, to which the transport adds its own. Default: none. */
  readonly diagnostics?: Diagnostics;
  /** A meter for the metrics of the transport. Default: none. */
  readonly meter?: Meter;
}

/** A factory of transports, for `composeNode({ transport })`. */
export type TransportFactory = (context: TransportContext) => Transport | Promise<Transport>;

/** The path of a connection: direct, through a relay, or direct by WebRTC (with a relay for signalling). */
export type ConnectionPath = "direct" | "relay" | "webrtc";

/** The path of a connection, from its address. */
export function pathOf(address: string): ConnectionPath {
  if (/\/webrtc(\/|$)/.test(address)) return "webrtc";
  return address.includes("/p2p-circuit") ? "relay" : "direct";
}
