import type { TransportFactory } from "../transport.ts";
import { type Libp2pTransportOptions, readOptions } from "./options.ts";

export { isServiceName, parseAddress } from "./addresses.ts";
export { libp2pLog } from "./log.ts";
export type { Libp2pTransportOptions, Libp2pTuning } from "./options.ts";

/**
 * The transport for browsers and workers. It dials WebSockets and WebRTC, and cannot listen. Connections
 * are encrypted with noise and multiplexed by yamux.
 *
 * A page of https can dial `wss://`, and `ws://` on its own machine. Addresses of local networks are
 * dialled only after a seed was one, so that peers cannot make a page scan the network of its user.
 *
 * @throws `INVALID_CONFIG`; `RangeError` where a limit is not a positive
 * integer, or for options to listen or to use mDNS.
 * @example
 * ```ts
 * // not run: needs a browser, and a node that listens
 * import { composeNode } from "@mosaik/transport";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 *
 * await using node = await composeNode({
 *   network: "weather",
 *   seeds: ["wss://seed.example"],
 *   transport: libp2pTransport(),
 *   services: {},
 * });
 * console.log(node.peer);
 * ```
 */
export function libp2pTransport(options: Libp2pTransportOptions = {}): TransportFactory {
  const viaRelays = options.viaRelays ?? true;
  const settings = readOptions({ ...options, viaRelays, listen: options.listen ?? [] });
  if (settings.relay)
    throw new RangeError(
      "relay is not supported in browsers, which cannot listen: run a relay in Node",
    );
  if (settings.listen.length > 0)
    throw new RangeError("listen is not supported in browsers: use viaRelays to be reachable");
  if (settings.mdns) throw new RangeError("mdns is not supported in browsers: use seeds");
  return async (context) => {
    const [{ createLibp2pTransport }, { browserPlatform }] = await Promise.all([
      import("./transport.ts"),
      import("./browser-platform.ts"),
    ]);
    return createLibp2pTransport(settings, context, browserPlatform);
  };
}

/** Whether a transport with these options looks for other nodes by mDNS. In a browser it never does. */
export function usesMdns(_options: Libp2pTransportOptions, _hasSeeds: boolean): boolean {
  return false;
}
