import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { type Multiaddr, multiaddr } from "@multiformats/multiaddr";

/**
 * Converts the address of a node to a multiaddr. It accepts `host:port`, `[v6]:port`, `ws://` and
 * `wss://` URLs without a path, and multiaddrs for TCP, WebSockets, `webrtc-direct` or a peer
 * behind a relay. A multiaddr may end with the peer's id.
 *
 * @throws `INVALID_CONFIG` if the address has none of these forms.
 * @example
 * ```ts
 * import { parseAddress } from "@mosaik/transport/internal/libp2p";
 *
 * console.log(parseAddress("seed.example:4100")); // /dns/seed.example/tcp/4100
 * console.log(parseAddress("wss://seed.example")); // /dns/seed.example/tcp/443/tls/ws
 * ```
 */
export function parseAddress(text: string): string {
  const { address, shape } = parse(text);
  if ((shape.port ?? shape.udp) === "0") throw badAddress(text, "port 0 is for listening only");
  if (shape.circuit !== undefined && shape.peer === undefined) {
    throw badAddress(text, "add the id of the peer behind the relay: /p2p/… at the end");
  }
  if (shape.udp !== undefined && shape.hash === undefined) {
    throw badAddress(text, "add the hash of the certificate: /certhash/…");
  }
  return address.toString();
}

/**
 * Converts an address to listen on to a multiaddr. It accepts the forms of {@link parseAddress},
 * but the host must be an IP address or `localhost`, and TLS and peer ids are not allowed. Port 0
 * means any free port.
 *
 * @throws `INVALID_CONFIG` if the address has another form.
 */
export function parseListenAddress(text: string): string {
  const { address, shape } = parse(text);
  if (shape.tls !== undefined) {
    throw badAddress(
      text,
      "listen on ws:// behind a proxy that terminates TLS, and announce its address",
    );
  }
  if (shape.circuit !== undefined) {
    throw badAddress(text, "nodes get relayed addresses by themselves: use the option viaRelays");
  }
  if (shape.hash !== undefined) throw badAddress(text, "remove the hash of the certificate");
  if (shape.peer !== undefined) throw badAddress(text, "remove the peer's id");
  if (shape.name === "localhost") {
    return address.toString().replace(/^\/dns[46]?\/localhost/, "/ip4/127.0.0.1");
  }
  if (shape.name !== undefined) throw badAddress(text, "use an IP address, not a name");
  return address.toString();
}

/** The text of a multiaddr without the peer's id at its end. */
export function withoutPeer(address: string): string {
  return address.replace(/\/(p2p|ipfs)\/[^/]+$/, "");
}

/** Sorts multiaddrs: loopback addresses last. */
export function loopbackLast(addresses: readonly string[]): readonly string[] {
  return [
    ...addresses.filter((address) => !isLocalAddress(address)),
    ...addresses.filter((address) => isLocalAddress(address)),
  ];
}

/**
 * Chooses which listening addresses to announce. Loopback addresses come last. The IPv6 loopback
 * address is left out if there is an IPv4 loopback address, because every machine with IPv6 has
 * both.
 */
export function withoutDoubles(listening: readonly string[]): readonly string[] {
  const hasLoopback = listening.some((address) => address.startsWith("/ip4/127."));
  return loopbackLast(listening.filter((one) => !(hasLoopback && one.startsWith("/ip6/::1/"))));
}

/** True if the address has one of the IP addresses of this machine. */
export function isSameHost(address: string, hosts: readonly string[]): boolean {
  if (address.includes("/p2p-circuit")) return false; // the address belongs to the relay
  const host = /^\/ip[46]\/([^/]+)\//.exec(address)?.[1];
  return host !== undefined && hosts.includes(host);
}

/** True for addresses that only this machine reaches. */
export function isLocalAddress(address: string): boolean {
  return /^\/(ip4\/127\.|ip6\/::1\/|dns[46]?\/localhost\/)/.test(address);
}

/** True for the name of a service with SRV records, such as `_mosaik._tcp.seeds.example` (RFC 2782). */
export function isServiceName(address: string): boolean {
  return /^_[a-z\d-]+\._tcp(\.[a-z\d_-]+)+\.?$/i.test(address);
}

/**
 * The DNS name and port of an address that may lead to several nodes. Returns `undefined` for an IP
 * address, for an address with a peer id, and for WebSockets, which a proxy may route by their
 * name.
 */
export function hostNameOf(
  text: string,
): { readonly name: string; readonly port: number; readonly family: 0 | 4 | 6 } | undefined {
  if (isServiceName(text)) return undefined;
  const form = /^\/dns([46]?)\/([^/]+)\/tcp\/(\d+)$/;
  const [, family = "", name, port] = form.exec(parseAddress(text)) ?? [];
  if (name === undefined || name === "localhost") return undefined;
  return { name, port: Number(port), family: family === "" ? 0 : family === "4" ? 4 : 6 };
}

/** A path to a peer through a relay. */
export interface Circuit {
  /** The relay's id in libp2p's format, and its address. */
  readonly relay: string;
  readonly base: string;
  /** True if both ends connect by WebRTC, and use the relay only for signalling. */
  readonly webrtc: boolean;
  /** The id of the peer behind the relay, in libp2p's format. */
  readonly peer: string;
}

/** Parses a relayed address; `undefined` for other addresses. */
export function circuitOf(address: string): Circuit | undefined {
  const form = /^(.+)\/p2p\/([^/]+)\/p2p-circuit(\/webrtc)?\/p2p\/([^/]+)$/;
  const [, base, relay, webrtc, peer] = form.exec(address) ?? [];
  if (base === undefined || relay === undefined || peer === undefined) return undefined;
  return { base, relay, peer, webrtc: webrtc !== undefined };
}

/** True for WebSocket addresses. */
export function isWebSocket(address: string): boolean {
  return /\/wss?(\/|$)/.test(address);
}

/** True for webrtc-direct addresses. */
export function isWebRtcDirect(address: string): boolean {
  return /\/webrtc-direct(\/|$)/.test(address) && circuitOf(address) === undefined;
}

/**
 * True for addresses of this machine or of private networks: by RFC 1918, 3927, 4193, 4291, 6598, or by
 * a local name.
 */
export function isLocal(address: string): boolean {
  return isLocalAddress(address) || localForms.some((form) => form.test(address));
}

const localForms = [
  /^\/ip4\/(0|10|192\.168|169\.254|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\./,
  /^(\/ip6zone\/[^/]+)?\/ip6\/(f[cd][0-9a-f]{2}|fe[89ab][0-9a-f]):/i,
  /^\/ip6\/::/, // unspecified, loopback, and IPv4 in the form of IPv6
  /^\/dns[46]?\/([^./]+|[^/]+\.(local|localhost|internal|lan|home\.arpa))\.?\//i,
];

interface Shape {
  readonly name?: string;
  readonly port?: string;
  readonly tls?: string;
  readonly udp?: string;
  readonly hash?: string;
  readonly circuit?: string;
  readonly peer?: string;
}

const shapes =
  /^(?:(?:\/ip6zone\/[^/]+)?\/ip[46]\/[^/]+|\/dns[46]?\/(?<name>[^/]+))\/(?:tcp\/(?<port>\d+)(?:\/ws|(?<tls>(?:\/tls(?:\/sni\/[^/]+)?)\/ws|\/wss))?|udp\/(?<udp>\d+)\/webrtc-direct(?:\/certhash\/(?<hash>[\w-]+))?)(?<circuit>\/p2p\/12D3KooW[1-9A-HJ-NP-Za-km-z]{44}\/p2p-circuit(?:\/webrtc)?)?(?:\/p2p\/(?<peer>12D3KooW[1-9A-HJ-NP-Za-km-z]{44}))?$/;

function parse(text: string): { address: Multiaddr; shape: Shape } {
  let address: Multiaddr;
  try {
    address = multiaddr(text.startsWith("/") ? text : toMultiaddr(text));
  } catch (cause) {
    if (isMosaikError(cause)) throw cause;
    throw badAddress(text, "use host:port, ws://host:port or a multiaddr", cause);
  }
  const shape = shapes.exec(address.toString());
  if (shape === null)
    throw badAddress(text, "only TCP, WebSockets and webrtc-direct are supported");
  return { address, shape: shape.groups ?? {} };
}

function toMultiaddr(text: string): string {
  const parts = /^(?:(wss?):\/\/)?(?:\[([^\]]+)\]|([^:/?#\s@[\]]+))(?::(\d{1,5}))?(\/?)$/i.exec(
    text,
  );
  const [, scheme, v6, host, port, slash] = parts ?? [];
  const secure = scheme?.toLowerCase() === "wss";
  const name = v6 ?? host;
  const number = port ?? (scheme === undefined ? undefined : secure ? "443" : "80");
  if (name === undefined || number === undefined || (scheme === undefined && slash !== "")) {
    throw badAddress(text, "use host:port, ws://host:port or a multiaddr");
  }
  const tail = scheme === undefined ? "" : secure ? "/tls/ws" : "/ws";
  return `/${kindOf(name, v6 !== undefined)}/${name}/tcp/${number}${tail}`;
}

function kindOf(host: string, bracketed: boolean): "ip4" | "ip6" | "dns" {
  if (bracketed) return "ip6";
  return /^[\d.]+$/.test(host) ? "ip4" : "dns";
}

function badAddress(address: string, advice: string, cause?: unknown): MosaikError {
  return new MosaikError("INVALID_CONFIG", `invalid address "${address}": ${advice}`, {
    detail: "address",
    cause,
    data: { address },
  });
}
