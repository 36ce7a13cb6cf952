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
 * The interface that a transport implements: authenticated, encrypted connections that each carry
 * many channels. `@mosaik/transport/libp2p` and `@mosaik/transport/memory` implement it.
 */
export interface Transport {
  /** True if it looks for peers by itself (mDNS), and reports them to {@link TransportListener.discovered}. */
  readonly isDiscovering?: boolean;
  /** True if it listens nowhere, as in a browser. It may still have addresses at relays. */
  readonly dialsOnly?: boolean;
  /** The id of this node. */
  readonly peer: PeerId;
  /** The addresses of this node, as multiaddrs without its id. */
  readonly addresses: Watch<readonly string[]>;
  /** True for an address in `addresses` that this node knows only from its peers, such as a published port. */
  isLearnedAddress?(address: string): boolean;
  /**
   * Starts listening for connections, and reports them to `listener`.
   *
   * @throws `LISTEN_FAILED` if it cannot listen on an address.
   */
  start(listener: TransportListener): Promise<void>;
  /**
   * Checks the syntax of an address without dialling it.
   *
   * @throws `INVALID_CONFIG` if the address is malformed.
   */
  checkAddress(address: string): void;
  /**
   * Resolves addresses that contain DNS names. It is absent if the transport has no such addresses.
   */
  readonly names?: AddressNames | undefined;
  /**
   * Watches whether others can dial this node, and uses relays if they cannot. It is absent in
   * browsers, which are never dialled and so need not load this code.
   */
  watchReachability?(ports: ReachabilityPorts): Promise<ReachabilityWatch> | undefined;
  /**
   * Serves a protocol, so that its inbound channels are passed to the listener. Channels of other
   * protocols are refused.
   */
  serve(protocol: string, options?: ProtocolTraits): Disposable;
  /**
   * Creates a new connection, even if there already is a connection to the peer. It tries the
   * addresses in turn, and does not report the result to the listener.
   *
   * @throws `UNAVAILABLE` with the detail `unreachable` if nobody answers, or a peer other than
   * `target.peer` does. `data.attempts` lists the `address`, the `reason` and the `outcome`
   * (`refused`, `silent`, `self` or `other`) of each attempt.
   * @throws `INVALID_CONFIG` if no address has a known form.
   * @throws `CLOSED` if the transport is closed, or the reason of `signal` if it aborts.
   */
  dial(target: DialTarget, options: { readonly signal: AbortSignal }): Promise<Connection>;
  /** Ends all connections and stops listening. Idempotent. */
  close(): Promise<void>;
}

/** The parts of a node that {@link Transport.watchReachability} uses. */
export interface ReachabilityPorts {
  readonly connections: Pick<ServiceContext, "connections" | "serve" | "open" | "gate">;
  /** Dials a target with the timeout of the node, without admission. */
  readonly dial: (target: DialTarget) => Promise<Connection>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly diagnostics: Diagnostics;
}

/** A running watch of {@link Transport.watchReachability}. */
export interface ReachabilityWatch {
  /**
   * Takes note of an inbound connection. Returns `true` if its peer has been asked to dial this node as a test. Such
   * a connection is used for nothing else.
   */
  claimTrial(connection: Connection): boolean;
  /**
   * Tries hole punching: replaces a relayed connection with a direct connection by letting both
   * peers dial at the same time. Resolves with `undefined` if their NATs do not allow it, and also
   * at the end that is not the initiator.
   */
  punch(peer: PeerId): Promise<Connection | undefined>;
  /** Takes note that a connected peer has answered for a seed, which is an address or a DNS name. */
  seedAnswered(seed: string, peer: PeerId): void;
  close(): void;
}

/**
 * One of the two simultaneous dials of hole punching. Each NAT lets the other node's dial in,
 * because it looks like the answer to its own node's dial.
 */
export interface SimultaneousDial {
  readonly peer: PeerId;
  /** The public address that the peer's NAT has given it. */
  readonly address: string;
  /**
   * The connected peer that observed this node's public address. The dial reuses the local port of
   * that connection.
   */
  readonly seenBy: PeerId;
  /**
   * True at the end whose dial returns the connection. At the other end, the transport's listener
   * receives it.
   */
  readonly isInitiator: boolean;
}

/** Lets the tests of a node's reachability decide which addresses it announces. */
export interface AddressControl {
  /** The listening addresses, with their ports and interfaces resolved. */
  listening(): readonly string[];
  /** Replaces the addresses that have answered a test. */
  setConfirmed(addresses: readonly string[]): void;
}

/** Controls relays, which forward traffic to nodes that cannot be dialled. */
export interface RelayControl {
  /**
   * True if this node starts using relays by itself when it cannot be dialled. False if its options
   * decide.
   */
  readonly isAutomatic: boolean;
  /** Lets this node act as a relay for its peers. Returns `false` if its options forbid that. */
  offer(): Promise<boolean>;
  /**
   * Registers the function to call when this relay has used up its bytes for the hour. It receives
   * the peers whose relayed connections are being closed.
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
   * Returns the addresses that the name currently stands for, at least one.
   *
   * @param signal - Aborts when the node closes.
   * @throws `UNAVAILABLE` with the detail `unreachable` if the name cannot be resolved.
   */
  resolve(address: string, signal?: AbortSignal): Promise<readonly string[]>;
}

/** Properties of a protocol that matter to a transport. */
export interface ProtocolTraits {
  /** Allows channels to run through a relay that limits bytes or time. Default: `false`. */
  readonly runOnLimitedConnection?: boolean;
  /**
   * Serves peers that have not been admitted yet. Default: `false`, so they are told that this node
   * does not speak the protocol.
   */
  readonly beforeAdmission?: boolean;
}

/** The target of a dial. */
export interface DialTarget {
  /** The peer that must answer. Default: any peer. */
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
  /**
   * The browser is closing the page in this turn of the event loop. What is sent now may still
   * arrive.
   */
  exiting?(): void;
  /**
   * Ensures that there is an admitted connection to a relay, through which another peer will be
   * dialled. Without this callback, no peer is dialled through relays.
   *
   * @throws a `MosaikError`, or the reason of `signal` if it aborts.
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
  /** True if the other end has an IP address of this machine. */
  readonly isFromHere?: boolean;
  /**
   * True if the connection holds a reservation at a relay, so it is not idle even without channels.
   */
  readonly inUse?: boolean;
  /**
   * True if the connection runs through a relay, and another dial might give a direct connection.
   */
  readonly upgradable?: boolean;
  /**
   * Called once, when the peer has been admitted to the network. Until then, the transport should
   * serve it only the protocols that have `beforeAdmission`.
   */
  admitted(): void;
  /** Called if the node counts the connection as lost, but keeps it open until its last channels have ended. */
  retired?(): void;
  /**
   * Opens a channel of a protocol.
   *
   * @throws `UNSUPPORTED` with the detail `protocol`, `UNAVAILABLE` with the detail
   * `connection-lost` or `limited-relay`, or `OVERLOADED` with the detail `no-capacity`.
   * @throws The reason of `signal` if it aborts.
   */
  open(
    protocol: string,
    options: ProtocolTraits & { readonly signal: AbortSignal },
  ): Promise<Channel>;
  /**
   * Calls `closed` once when the connection has ended for any reason, or immediately if it has
   * already ended.
   */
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
  /** @internal When bytes last left a channel that takes turns with others, or began to wait there, in milliseconds of the monotonic clock. */
  readonly sentAt?: number;
  /** @internal How long the peer took to confirm the last bytes that left, in milliseconds. It is 0 until then. */
  readonly deliveryMs?: number;
  /** @internal True while such a channel has bytes that wait for their turn. */
  readonly isWaiting?: boolean;
  /**
   * Writes bytes. After the channel has ended, it does nothing.
   *
   * @param bytes - Do not change them until `sent` has been called.
   * @param sent - Called when the channel no longer reads the bytes. A channel that cannot tell
   * never calls it.
   * @returns `false` if the buffers are now full. The bytes are sent all the same.
   */
  write(bytes: Uint8Array, sent?: () => void): boolean;
  /**
   * Sets the listener, which also receives the bytes that have already arrived. Call it only once.
   */
  listen(listener: ChannelListener): void;
  /** Sends everything that was written, then ends the channel at both ends. Idempotent. */
  end(): void;
  /** Ends the channel at once; written bytes may be lost. Idempotent. */
  abort(): void;
}

/** The callbacks of a channel. None is called after `ended`. */
export interface ChannelListener {
  /**
   * Called when bytes arrive. They stay unchanged, unless the listener returns `"copied"` to say
   * that it has copied what it needs and that their memory may be freed. Any other result is
   * ignored.
   */
  received(bytes: Uint8Array): unknown;
  /** The buffers have room again, after a `write` that returned `false`. */
  drained(): void;
  /**
   * Called when the channel has ended, whether the other end closed it, the connection was lost, or
   * this end called `end` or `abort`.
   */
  ended(): void;
}

/** What a node gives to its transport. */
export interface TransportContext {
  /**
   * True if peers that cannot be dialled are reached through a connected peer. The command line sets it. Default:
   * `false`.
   */
  readonly opensTunnels?: boolean;
  readonly networkId: NetworkId;
  readonly identity: Identity;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** False if the network has no secret, so that anyone who reaches the node can join. Default: true. */
  readonly isProtected?: boolean;
  /** True if other machines may reach the node although it is not protected. Default: false. */
  readonly isOpen?: boolean;
  /**
   * False if the node has no seeds. A transport that can search for other nodes should then do so.
   * Default: true.
   */
  readonly hasSeeds?: boolean;
  /** The diagnostics of the node, to which the transport adds its own. Default: none. */
  readonly diagnostics?: Diagnostics;
  /** A meter for the metrics of the transport. Default: none. */
  readonly meter?: Meter;
}

/**
 * Creates the transport of a node when the node starts. Pass it as `composeNode({ transport })`.
 */
export type TransportFactory = (context: TransportContext) => Transport | Promise<Transport>;

/** The path of a connection: direct, through a relay, or direct by WebRTC (with a relay for signalling). */
export type ConnectionPath = "direct" | "relay" | "webrtc";

/** Derives the path of a connection from its address. */
export function pathOf(address: string): ConnectionPath {
  if (/\/webrtc(\/|$)/.test(address)) return "webrtc";
  return address.includes("/p2p-circuit") ? "relay" : "direct";
}
