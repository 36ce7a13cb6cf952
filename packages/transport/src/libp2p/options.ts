import {
  checkOptions,
  checkStrings,
  checkType,
  hideOptions,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { transportConnectionsMax } from "../config.ts";
import { parseAddress, parseListenAddress } from "./addressing/addresses.ts";

/** Options of `libp2pTransport()`. */
export interface Libp2pTransportOptions {
  /**
   * The addresses to listen on: `host:port`, `ws://host:port` or multiaddrs. The host is an IP
   * address or `localhost`, and port 0 picks a free port. `/ip4/…/udp/…/webrtc-direct` also needs
   * the `webrtc` option. With an empty list, the node only dials, and takes the time from its seeds.
   *
   * Default: a free TCP port. **With a `secret`, an `admit` rule or `openNetwork`, the node listens
   * on all IPv4 and IPv6 interfaces.** Otherwise it listens on this machine only, and refuses other
   * addresses, because anyone who reaches it could join.
   */
  readonly listen?: readonly string[];
  /**
   * The addresses that peers should dial, if they differ from the listening addresses, for example
   * behind a proxy, or a port that is published under another number. Default: the listening
   * addresses, and those at which peers have reached the listening port.
   *
   * The node has such a learned address tested every 30 seconds, and withdraws it after three failures in a row. Peers
   * learn of at most 16 addresses. If a node has more, it keeps room for its relays, and then takes the addresses that
   * its options name, those at which a peer has reached it, and the others. A node that has this option, or is
   * confined to its machine, learns no address.
   */
  readonly announce?: readonly string[];
  /**
   * The origins of web pages that may connect by WebSocket, such as `https://app.example`, or `*`
   * for any origin. Pages from `http://localhost:…` may always connect to a node on their own
   * machine, and programs, which send no origin, are not affected.
   *
   * **By default, connections from this machine accept no other origins**, because any page that is
   * open in a browser could otherwise reach the node. Connections over the network accept any
   * origin, and so do all connections if `announce` has a `wss://` address, as it does behind a
   * proxy.
   */
  readonly origins?: readonly string[];
  /**
   * Runs a relay for nodes that cannot be dialled, such as browsers. It serves only peers that were
   * admitted to the network. `false` turns relaying off, also for commands that reach the other nodes
   * through this node. Default: a small relay, for at most 64
   * nodes and 4 GiB an hour, which starts when a peer behind a NAT needs it.
   *
   * The tunnels of commands have no limit of bytes for operators. All other peers share 192 tunnels and, by default, 4
   * GiB per hour. A relay that was given a limit of bytes or time carries tunnels only for operators.
   */
  readonly relay?: boolean | CircuitRelayOptions;
  /**
   * Makes this node reachable through the first two relays that it connects to. Default: `true` in
   * a browser. Elsewhere, relays are used once a peer has found that it cannot dial this node, and
   * only by a node with a `secret`, an `admit` rule or `openNetwork`. `false` also refuses commands
   * that come through another node.
   *
   * A node asks its seeds and its first peers on other machines whether they can dial it. While it has fewer than two
   * reservations, it asks again: at once on a new connection, at least every ten seconds if the peer has offered to
   * relay, and otherwise at least once a minute.
   */
  readonly viaRelays?: boolean;
  /**
   * Upgrades relayed connections to direct WebRTC connections. Pass `webrtc()` from
   * `@mosaik/transport/webrtc`. Default: none, so all traffic goes through the relay.
   */
  readonly webrtc?: WebRtc;
  /**
   * Finds nodes of the same network on the LAN by multicast DNS (mDNS). A node that listens only on
   * this machine searches only this machine. Default: `true` if the node has no seeds, has no
   * addresses in `listen` or `announce`, and does not set `relay`.
   *
   * The environment variable `MOSAIK_MDNS=off` changes the default to `false`. A number in that
   * variable replaces the UDP port 5353.
   */
  readonly mdns?: boolean;
  /** Limits for experts. The defaults suit most networks. */
  readonly tuning?: Libp2pTuning | undefined;
}

/** The `tuning` of `libp2pTransport()`, and `tuning.transport` of `createNode()`. All are positive integers. */
export interface Libp2pTuning {
  /**
   * The maximum number of inbound and outbound connections. Further connections are refused. Each
   * takes a file descriptor and about 200 KiB. Default: 1,280, which is a little more than a node
   * admits, so that the peers it turns away are told why. In `createNode()`, the default grows with
   * `tuning.connections.maxConnections`.
   */
  readonly maxConnections?: number;
  /**
   * How many connections one host may open per second. Further connections are refused. Default:
   * 256, so that many processes on one machine can start at once. Use a lower limit on the
   * internet.
   */
  readonly maxConnectionsPerSecond?: number;
  /**
   * The maximum number of inbound connections that have not finished the TLS handshake. At the
   * limit, a new connection displaces the oldest connection of the host that has the most, so that
   * a flood does not block other hosts. The same number again may wait without having sent
   * anything. Default: 256.
   * @internal
   */
  readonly handshakesMax?: number;
  /**
   * The maximum number of channels per connection and direction. Further channels are refused.
   * Default: 1,024.
   * @internal
   */
  readonly channelsMax?: number;
}

/** The limits of a relay. The defaults suit private networks, and limit neither bytes nor time. */
interface CircuitRelayOptions {
  /**
   * How many nodes may be reachable through this relay. Further nodes are refused. Default: 1,024.
   */
  readonly maxReservations?: number;
  /**
   * How many bytes one relayed connection may carry, counting both directions, before it is closed.
   * If you set this option or `maxDurationMs`, only admission, discovery and diagnostics use the
   * relay, and other protocols fail with `UNAVAILABLE`. Default: no limit.
   */
  readonly maxBytes?: number;
  /**
   * How long a relayed connection may last, in milliseconds. It must be below 2^31. Default: no
   * limit.
   */
  readonly maxDurationMs?: number;
  /**
   * How many bytes all relayed connections together may carry per hour, counting both directions.
   * At the limit, the relay closes them, tells both ends why, and refuses new connections until the
   * hour is over. Default: no limit.
   */
  readonly maxBytesPerHour?: number;
}

/** The value of the `webrtc` option of `libp2pTransport()`. Create it with `webrtc()`. */
export interface WebRtc {
  /** Loads the implementation. Used by the transport. */
  readonly load: () => Promise<WebRtcTransports>;
}

/** Factories of libp2p's WebRTC transports: with a relay for signalling, and direct to a listening node. */
export interface WebRtcTransports {
  readonly signalled: (components: never) => object;
  readonly direct: (components: never) => object;
}

/** Validated options with defaults; addresses are multiaddrs. */
export interface Libp2pSettings
  extends Required<Pick<Libp2pTransportOptions, "listen" | "announce" | "mdns">>,
    Required<Libp2pTuning> {
  readonly origins: readonly string[] | undefined;
  readonly relay: RelaySettings | undefined;
  /** True if a relay is started when a peer needs it. */
  readonly relaysOnDemand: boolean;
  /** If it is `undefined`, relays are used once the node turns out not to be dialable. */
  readonly viaRelays: boolean | undefined;
  readonly webrtc: WebRtc | undefined;
  /** Looks for other nodes on this machine only. Default: on the LAN. */
  readonly isThisMachineOnly?: boolean;
}

/** Validated limits of a relay. */
export interface RelaySettings {
  readonly maxReservations: number;
  /** The maximum number of relayed connections of one node, in each direction. */
  readonly circuitsPerPeerMax: number;
  /** The limits of each relayed connection, if any. */
  readonly perCircuit: { readonly bytes: number; readonly durationMs: number } | undefined;
  readonly maxBytesPerHour: number;
}

const optionNames: OptionNames<Libp2pTransportOptions> = {
  listen: true,
  announce: true,
  origins: true,
  relay: true,
  viaRelays: "boolean",
  webrtc: true,
  mdns: "boolean",
  tuning: true,
};
const tuningNames: OptionNames<Libp2pTuning> = {
  maxConnections: true,
  maxConnectionsPerSecond: true,
  handshakesMax: true,
  channelsMax: true,
};
const relayNames: OptionNames<CircuitRelayOptions> = {
  maxReservations: true,
  maxBytes: true,
  maxDurationMs: true,
  maxBytesPerHour: true,
};

const everywhere = ["/ip4/0.0.0.0/tcp/0", "/ip6/::/tcp/0"];

/**
 * Validates the options and fills in the defaults.
 *
 * @param listenDefault - The addresses to listen on if the options name none.
 * @throws `INVALID_CONFIG` if an address is malformed. `RangeError` if a limit is not a positive
 * integer, or an origin is malformed.
 */
export function readOptions(
  options: Libp2pTransportOptions,
  listenDefault = everywhere,
): Libp2pSettings {
  checkOptions("libp2pTransport()", options, optionNames);
  const known = hideOptions(tuningNames, ["handshakesMax", "channelsMax"]);
  checkOptions("the tuning of the transport", options.tuning, known);
  checkStrings("announce", options.announce);
  checkStrings("origins", options.origins);
  const { listen, origins, tuning = {} } = options;
  const bad = origins?.find((origin) => !/^(\*|[a-z][a-z\d+.-]*:\/\/[^/\s]+)$/.test(origin));
  if (bad !== undefined) {
    throw new RangeError(`origins has "${bad}": expected one such as https://app.example, or *`);
  }
  checkType(
    "listen",
    "an array of addresses",
    listen,
    listen === undefined || Array.isArray(listen),
  );
  return {
    listen: (options.listen ?? listenDefault).map(parseListenAddress),
    announce: (options.announce ?? []).map(parseAddress),
    origins,
    relay: readRelay(options.relay ?? false),
    webrtc: options.webrtc,
    relaysOnDemand: options.relay === undefined,
    viaRelays: options.viaRelays,
    mdns: options.mdns ?? false,
    maxConnections: limit("maxConnections", tuning.maxConnections ?? transportConnectionsMax()),
    maxConnectionsPerSecond: limit(
      "maxConnectionsPerSecond",
      tuning.maxConnectionsPerSecond ?? maxConnectionsPerSecondDefault,
    ),
    handshakesMax: limit("handshakesMax", tuning.handshakesMax ?? 256),
    channelsMax: limit("channelsMax", tuning.channelsMax ?? channelsMaxDefault),
  };
}

function readRelay(relay: boolean | CircuitRelayOptions): RelaySettings | undefined {
  if (relay === false) return undefined;
  const options = relay === true ? {} : relay;
  checkOptions("relay", options, relayNames);
  const { maxBytes, maxDurationMs } = options;
  const isLimited = maxBytes !== undefined || maxDurationMs !== undefined;
  const durationMs = limit("maxDurationMs", maxDurationMs ?? timerMaxMs);
  if (durationMs > timerMaxMs)
    throw new RangeError(`maxDurationMs must be below 2^31, got ${durationMs}`);
  const bytes = limit("maxBytes", maxBytes ?? Number.MAX_SAFE_INTEGER);
  return {
    maxReservations: limit("maxReservations", options.maxReservations ?? 1024),
    circuitsPerPeerMax: 256,
    perCircuit: isLimited ? { bytes, durationMs } : undefined,
    maxBytesPerHour: limit("maxBytesPerHour", options.maxBytesPerHour ?? Number.MAX_SAFE_INTEGER),
  };
}

/**
 * The limits of the relay that starts on demand if the `relay` option is not set. They suffice for
 * a small network without burdening the node.
 */
export const relayOnDemand: RelaySettings = {
  maxReservations: 64,
  circuitsPerPeerMax: 64,
  perCircuit: undefined,
  maxBytesPerHour: 4 * 1024 ** 3,
};

/** The period to which `maxBytesPerHour` applies, in milliseconds. */
export const relayPeriodMs = 3_600_000;

/** The longest delay of a timer, in milliseconds. Timers with longer delays fire at once. */
const timerMaxMs = 2 ** 31 - 1;

function limit(name: string, value: number): number {
  if (Number.isInteger(value) && value > 0) return value;
  throw new RangeError(`${name} must be a positive integer, got ${value}`);
}

/** The default of {@link Libp2pTuning.maxConnectionsPerSecond}. */
export const maxConnectionsPerSecondDefault = 256;

/** The default limit of concurrent channels on one connection, in each direction. */
export const channelsMaxDefault = 1024;

/**
 * The maximum size of a peer's TLS certificate, together with about 100 other bytes of its session. A larger
 * certificate ends the connection before we decode it. Ours have less than 500 bytes.
 */
export const certificateBytesMax = 2_048;

/**
 * How many channels a peer can open before it is admitted, and how many bytes it can send. A
 * handshake takes one channel, and less than 80 KiB with all tickets.
 */
export const channelsBeforeAdmissionMax = 16;
export const receivedBeforeAdmissionMax: number = 128 * 1024;

/**
 * How long a stranger may take to secure an inbound connection, in milliseconds. That needs up to
 * three round trips.
 */
export const handshakeTimeoutMs = 5_000;

/**
 * How long the other end has to confirm the end of a channel before the channel is aborted, in
 * milliseconds.
 */
export const channelEndTimeoutMs = 5_000;

/**
 * How long a connection and its channels may take to close before they are aborted, in
 * milliseconds.
 */
export const connectionCloseTimeoutMs = 1_000;

/** How often the addresses of the machine are read again, in milliseconds. */
export const addressRefreshMs = 30_000;

/**
 * Small writes are joined into pieces of at most this many bytes. That is less than four TLS
 * records, and less than one Noise message, which holds 65,519 bytes.
 */
export const joinedBytesMax = 65_000;

/**
 * Window updates for at most this many bytes per stream, and for at most this many streams, wait
 * until something else is written. This is a quarter of the smallest window, so the sender never
 * comes close to using up its window.
 */
export const heldWindowBytesMax: number = 64 * 1024;
export const heldWindowsMax = 64;

/**
 * Larger buffers are written in pieces of this many bytes. Larger pieces would keep other channels
 * waiting, because the other end takes a piece only when it is complete. Smaller pieces have more
 * overhead.
 */
export const pieceBytesMax = 256 * 1024;

/**
 * A larger WebSocket message ends the connection. A node sends less than 400 KiB in one message.
 */
export const webSocketMessageBytesMax = 1024 * 1024;

/**
 * A channel without a listener is aborted if it receives more than this many bytes. A peer that
 * respects the yamux window, which starts at 256 KiB, never reaches the limit.
 */
export const readBufferBytesMax = 1024 * 1024;

/**
 * A channel whose user ignores `full` is aborted if more than this many bytes wait in it, because
 * it would fill the memory. The limit is far above the largest write of a link.
 */
export const writeBufferBytesMax = 64 * 1024 * 1024;

/** The delays between mDNS queries. Shorter delays cause traffic that wakes every machine on the LAN. */
export const lanQueryBackoff = {
  firstMs: 1_000,
  factor: 3,
  longestMs: 60_000,
  jitter: 0.2,
} as const;

/** How long a name waits for its turn to be looked up, in milliseconds, before it tries to skip the queue. */
export const lookupPatienceMs = 50;

/** How long an SRV name waits for the addresses of its other servers once one is known, in milliseconds. */
export const lateServersMs = 1_000;

/** How often mDNS looks for new interfaces, in milliseconds. */
export const lanInterfacesMs = 5_000;

/** How many addresses of a node are listed in an mDNS answer, which must fit into a packet. */
export const lanAddressesMax = 8;

/**
 * At how many relays a node keeps a reservation. A single relay is not enough, because it may stop.
 */
export const relaysMax = 2;

/** The delays before a peer that has not granted a reservation is asked again on the same connection. */
export const reservationBackoff = {
  /** It has offered or granted a reservation before, so it is probably starting or full. */
  knownRelay: { firstMs: 250, longestMs: 10_000 },
  /** Most peers never relay, and every page asks each peer that it has dialled. */
  otherPeer: { firstMs: 1_000, longestMs: 60_000 },
} as const;

/** How many peers a node remembers as relays. Beyond that, it forgets the oldest. */
export const knownRelaysMax = 64;

/**
 * How many addresses of one relay are announced. WebSocket addresses come first, because all peers
 * can dial them.
 */
export const relayAddressesMax = 3;

/** The timeout of an unused inbound connection through a relay or by WebRTC, in milliseconds. */
export const unusedConnectionMs = 15_000;

/**
 * A WebRTC channel counts as full when the browser buffers this many bytes, well below the 16 MiB
 * at which browsers close it. If the limit is too low, the buffer runs empty and the channel idles.
 */
export const webRtcBufferBytesMax: number = 1024 * 1024;

/**
 * The timeout of a WebRTC connection attempt, in milliseconds. It is shorter than the timeout of a
 * dial to one address.
 */
export const webRtcTimeoutMs = 4_000;

/**
 * How often a WebRTC attempt is checked, and after how long it counts as hanging, in milliseconds.
 */
export const webRtcLookMs = 50;
export const webRtcHangsMs = 250;

/** How long a relayed connection stays open after it was used for signalling, in milliseconds. */
export const relayedLingerMs = 2_000;
