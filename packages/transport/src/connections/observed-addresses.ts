// Behind a published port, a node answers at the host at which its peers see it, and at the port on which it listens.
import * as v from "valibot";
import { reachabilityLimits } from "../config.ts";

const IpAddress = { ip4: v.pipe(v.string(), v.ipv4()), ip6: v.pipe(v.string(), v.ipv6()) };

/**
 * The hosts that can mean the same machine to others. That excludes unspecified, loopback, link-local and multicast
 * addresses. IPv6 has many ways to write those, so only its global and unique local addresses are allowed.
 */
const routable = {
  ip4: /^(?!(0|127|169\.254|22[4-9]|2[3-5]\d)\.)/,
  ip6: /^([23][\da-f]|f[cd])[\da-f]{2}:/,
};

/** Splits a direct TCP or WebSocket address with a routable IP address. Other addresses give `undefined`. */
function split(address: string) {
  const [, version, host, port] = /^\/ip([46])\/([^/]+)(\/tcp\/\d+(?:\/ws)?)$/.exec(address) ?? [];
  const family = version === "4" ? "ip4" : "ip6";
  if (!v.is(IpAddress[family], host) || !routable[family].test(host)) return undefined;
  return { family, host, port };
}

/** Picks one address for each port on which a node listens for other machines. */
export function listenersAmong(addresses: readonly string[]): readonly string[] {
  const listeners = new Map<string, string>();
  for (const address of addresses) {
    const parts = split(address);
    if (parts !== undefined) listeners.set(`${parts.family}${parts.port}`, address);
  }
  return [...listeners.values()].slice(0, reachabilityLimits.listenersMax);
}

/** Combines the host of `seenAt` with the port of each listener. A relayed address has no such host. */
export function observedAddresses(seenAt: string, listeners: readonly string[]): readonly string[] {
  const seen = split(seenAt);
  if (seen === undefined) return [];
  return listeners
    .map(split)
    .flatMap((listener) =>
      listener?.family === seen.family ? [`/${seen.family}/${seen.host}${listener.port}`] : [],
    );
}
