import { checkOptions, checkStrings, checkType, type OptionNames } from "@mosaik/primitives";
import { parseAddress, parseListenAddress } from "./addresses.ts";

/** Options of `libp2pTransport()`. All have defaults. */
export interface Libp2pTransportOptions {
  /**
   * Addresses to listen on: multiaddrs, `host:port` or `ws://host:port`, with an IP address or
   * `localhost` and a port, 0 for any free one. `/ip4/…/udp/…/webrtc-direct` needs the option `webrtc`.
   * An empty list: the node only dials. **Default: any free TCP port, on all interfaces if the network has a
   * secret, of IPv4 and of IPv6.** Without a secret, anyone who reaches the node can join, so it listens on this machine only.
   */
  readonly listen?: readonly string[];
  /** Addresses to announce instead of those listened on: behind a NAT or a proxy, in a container. */
  readonly announce?: readonly string[];
  /**
   * Origins of pages that may connect by WebSocket, such as `https://app.example`; `*` for any. Pages of this machine
   * (`http://localhost:…`) may always connect to it, and programs, which have no origin. **Default: no others on this
   * machine**, where any page in a browser can reach the node; any over the network, or if `announce` has a `wss://`
   * address, as behind a proxy.
   */
  readonly origins?: readonly string[];
  /**
   * Runs a relay for nodes that cannot be dialled, such as browsers. It serves admitted peers of the network only.
   * Default: a relay with at most 64 places and 4 GiB an hour, started when a peer behind a NAT needs it. `false`:
   * never.
   */
  readonly relay?: boolean | RelayOptions;
  /**
   * Makes the node reachable through relays: it reserves a place at the first two that it is connected
   * to. Default: if a peer has found that it cannot dial this node; in a browser, `true`.
   */
  readonly viaRelays?: boolean;
  /**
   * Connects directly to nodes that are reached through relays: `webrtc()` of
   * `@mosaik/transport/webrtc`. Default: none, all traffic goes through the relay.
   */
  readonly webrtc?: WebRtc;
  /**
   * Discovers nodes of the same network on the LAN by multicast DNS; on this machine only, where the node listens on
   * no other address. Default: `true` if the node has neither seeds nor addresses in `listen` or `announce`, and is no
   * relay. The environment variable `MOSAIK_MDNS=off` makes it `false`, and a number there is the UDP port instead of 5353.
   */
  readonly mdns?: boolean;
  /** Limits for experts. The defaults suit most networks. */
  readonly tuning?: Libp2pTuning | undefined;
}

/** The `tuning` of `libp2pTransport()`, and `tuning.transport` of `createNode()`. All are positive integers. */
export interface Libp2pTuning {
  /**
   * Connections at once, in and out. More are refused. Default: 1280, somewhat more than a node admits,
   * so that peers beyond that limit get the reason. Each takes a file descriptor and about 200 KiB.
   */
  readonly connectionsMax?: number;
  /**
   * Inbound connections from one host in a second. More are refused. Default: 256, so that a cluster of
   * processes on one machine can start at once. Use a lower limit on the internet.
   */
  readonly connectionsPerSecondMax?: number;
  /**
   * Inbound connections before the end of the TLS handshake. A further one ends the oldest of the host that has most,
   * so that a flood does not block others. As many again may wait without having sent anything. Default: 256.
   */
  readonly handshakesMax?: number;
  /** Channels of one connection at once, in each direction. More are refused. Default: 1024. */
  readonly channelsMax?: number;
}

/**
 * Limits of a relay. The defaults are for private networks: no limit of bytes and time.
 */
interface RelayOptions {
  /** Nodes with a reservation, which others can reach. More are refused. Default: 1024. */
  readonly reservationsMax?: number;
  /**
   * Bytes of one relayed connection, in both directions; then it is closed. Where this or
   * `durationMaxMs` is given, only protocols that send little (admission, discovery, diagnostics) run
   * through the relay; others fail with `UNAVAILABLE`. Default: no limit.
   */
  readonly bytesMax?: number;
  /** The maximum duration of a relayed connection, milliseconds, below 2^31. Default: no limit. */
  readonly durationMaxMs?: number;
  /**
   * Bytes that all relayed connections may carry in an hour, in both directions. Then they are closed, both ends are
   * told why, and new ones are refused until the hour is over. Default: no limit.
   */
  readonly bytesPerHourMax?: number;
}

/** WebRTC, for `libp2pTransport({ webrtc })`. Made by `webrtc()`. */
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
  /** `undefined`: when the node cannot be dialled. */
  readonly viaRelays: boolean | undefined;
  readonly webrtc: WebRtc | undefined;
  /** Looks for other nodes on this machine only. Default: on the LAN. */
  readonly isThisMachineOnly?: boolean;
}

/** Validated limits of a relay. */
export interface RelaySettings {
  readonly reservationsMax: number;
  /** Relayed connections of one node, in each direction. */
  readonly circuitsPerPeerMax: number;
  /** The limits of each relayed connection, if any. */
  readonly perCircuit: { readonly bytes: number; readonly durationMs: number } | undefined;
  readonly bytesPerHourMax: number;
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
  connectionsMax: true,
  connectionsPerSecondMax: true,
  handshakesMax: true,
  channelsMax: true,
};
const relayNames: OptionNames<RelayOptions> = {
  reservationsMax: true,
  bytesMax: true,
  durationMaxMs: true,
  bytesPerHourMax: true,
};

const everywhere = ["/ip4/0.0.0.0/tcp/0", "/ip6/::/tcp/0"];

/**
 * Validates options and adds the defaults. `listenDefault`: the addresses to listen on without others.
 *
 * @throws `INVALID_CONFIG`; `RangeError` where a limit is not a positive
 * integer, or an origin is not one.
 */
export function readOptions(
  options: Libp2pTransportOptions,
  listenDefault = everywhere,
): Libp2pSettings {
  checkOptions("libp2pTransport()", options, optionNames);
  checkOptions("the tuning of the transport", options.tuning, tuningNames);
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
    connectionsMax: limit("connectionsMax", tuning.connectionsMax ?? 1280),
    connectionsPerSecondMax: limit(
      "connectionsPerSecondMax",
      tuning.connectionsPerSecondMax ?? 256,
    ),
    handshakesMax: limit("handshakesMax", tuning.handshakesMax ?? 256),
    channelsMax: limit("channelsMax", tuning.channelsMax ?? channelsMaxDefault),
  };
}

function readRelay(relay: boolean | RelayOptions): RelaySettings | undefined {
  if (relay === false) return undefined;
  const options = relay === true ? {} : relay;
  checkOptions("relay", options, relayNames);
  const { bytesMax, durationMaxMs } = options;
  const isLimited = bytesMax !== undefined || durationMaxMs !== undefined;
  const durationMs = limit("durationMaxMs", durationMaxMs ?? timerMaxMs);
  if (durationMs > timerMaxMs)
    throw new RangeError(`durationMaxMs must be below 2^31, got ${durationMs}`);
  const bytes = limit("bytesMax", bytesMax ?? Number.MAX_SAFE_INTEGER);
  return {
    reservationsMax: limit("reservationsMax", options.reservationsMax ?? 1024),
    circuitsPerPeerMax: 256,
    perCircuit: isLimited ? { bytes, durationMs } : undefined,
    bytesPerHourMax: limit("bytesPerHourMax", options.bytesPerHourMax ?? Number.MAX_SAFE_INTEGER),
  };
}

/** The relay of a node that was not told whether to be one: enough for a small network, and no burden. */
export const relayOnDemand: RelaySettings = {
  reservationsMax: 64,
  circuitsPerPeerMax: 64,
  perCircuit: undefined,
  bytesPerHourMax: 4 * 1024 ** 3,
};

/** The time for which `bytesPerHourMax` holds, milliseconds. */
export const relayPeriodMs = 3_600_000;

/** The longest timer, milliseconds: longer ones fire at once. */
const timerMaxMs = 2 ** 31 - 1;

function limit(name: string, value: number): number {
  if (Number.isInteger(value) && value > 0) return value;
  throw new RangeError(`${name} must be a positive integer, got ${value}`);
}

/** Channels of one connection at once, each way. */
export const channelsMaxDefault = 1024;

/**
 * Channels that a peer can open before it is admitted, and bytes that it can send: a handshake takes one channel, and
 * less than 80 KiB with all tickets.
 */
export const channelsBeforeAdmissionMax = 16;
export const receivedBeforeAdmissionMax: number = 128 * 1024;

/** Timeout of the TLS handshake, milliseconds. Slow networks need a second. */
export const handshakeTimeoutMs = 5_000;

/** Timeout of a dial to one address, milliseconds. */
export const dialAddressTimeoutMs = 5_000;

/** Delay before the next address is dialled as well, milliseconds (RFC 8305, section 8). */
export const dialStaggerMs = 250;

/** The number of addresses of a peer that are dialled. */
export const dialAddressesMax = 16;

/** Time for the other end to confirm the end of a channel, milliseconds; then it is aborted. */
export const channelEndTimeoutMs = 5_000;

/** Time to close a connection and its channels, milliseconds; then it is aborted. */
export const connectionCloseTimeoutMs = 1_000;

/** Interval at which the addresses of the machine are read again, milliseconds. */
export const addressRefreshMs = 30_000;

/**
 * Small writes are joined to pieces of at most this many bytes: below four TLS records and below
 * one message of noise, which holds 65,519.
 */
export const joinedBytesMax = 65_000;

/**
 * Window updates for at most this many bytes of a stream, and of this many streams, wait until
 * something else is written. A quarter of the smallest window: the sender never gets near its end.
 */
export const heldWindowBytesMax: number = 64 * 1024;
export const heldWindowsMax = 64;

/**
 * Larger buffers are written in parts of this many bytes. Larger parts would keep other channels
 * waiting, and the other end takes a part only when it is whole; smaller ones cost more each.
 */
export const pieceBytesMax = 256 * 1024;

/** A larger WebSocket message ends the connection. A node sends less than 400 KiB in one. */
export const webSocketMessageBytesMax = 1024 * 1024;

/**
 * Bytes that a channel without a listener may receive; one with more is aborted. A peer that respects
 * the window of yamux (256 KiB at first) never reaches it.
 */
export const readBufferBytesMax = 1024 * 1024;

/**
 * Bytes that may wait in a channel whose user ignores `full`; one with more is aborted, as it would fill
 * the memory. Far above the largest write of a link.
 */
export const writeBufferBytesMax = 64 * 1024 * 1024;

/** The delays between mDNS queries. Shorter delays cause traffic that wakes every machine on the LAN. */
export const lanQueryBackoff = {
  firstMs: 1_000,
  factor: 3,
  longestMs: 60_000,
  jitter: 0.2,
} as const;

/** Addresses of a node in an answer by multicast DNS, which must fit into a packet. */
export const lanAddressesMax = 8;

/** The number of relays with a reservation. One is not enough: it may stop. */
export const relaysMax = 2;

/** The number of addresses of one relay that are announced: WebSockets first, which all peers can dial. */
export const relayAddressesMax = 3;

/** Timeout of an unused inbound connection through a relay or by WebRTC, milliseconds. */
export const unusedConnectionMs = 15_000;

/**
 * Bytes in the browser's buffer at which a WebRTC channel is full, below the 16 MiB at which browsers
 * close it. Too few: the channel is idle whenever the buffer is empty.
 */
export const webRtcBufferBytesMax: number = 1024 * 1024;

/** Timeout of a WebRTC connection, milliseconds: less than that of an address. */
export const webRtcTimeoutMs = 4_000;

/** Interval of checks whether a WebRTC attempt hangs, and the time after which it does, milliseconds. */
export const webRtcLookMs = 50;
export const webRtcHangsMs = 250;

/** Time after which a relayed connection that was used for signalling is closed, milliseconds. */
export const relayedLingerMs = 2_000;
