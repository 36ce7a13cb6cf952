/**
 * The browser version of `@mosaik/transport/libp2p`, which bundlers pick automatically. Its {@link libp2pTransport}
 * dials WebSockets and WebRTC, and cannot listen.
 *
 * @module
 */

import type { TransportFactory } from "../transport.ts";
import { type Libp2pTransportOptions, readOptions } from "./options.ts";

export { libp2pLog } from "./log.ts";
export type { Libp2pTransportOptions, Libp2pTuning } from "./options.ts";

/**
 * Creates the transport for browsers and web workers. It dials WebSockets and WebRTC, and cannot
 * listen. Connections are encrypted with Noise and multiplexed with yamux.
 *
 * An HTTPS page can dial `wss://` addresses, and `ws://` addresses on its own machine. The node
 * dials addresses in local networks only if one of its seeds is such an address, so that peers
 * cannot make a page scan its user's network.
 *
 * @throws `INVALID_CONFIG` if an address is malformed.
 * @throws `RangeError` if a limit is not a positive integer, or if the options ask to listen or to
 * use mDNS.
 * @example
 * ```ts
 * // not run: needs a browser, and a node that listens
 * import { composeNode, diagnostics } from "@mosaik/transport";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 *
 * const node = await composeNode({
 *   network: "weather",
 *   seeds: ["wss://seed.example"],
 *   transport: libp2pTransport(),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *   },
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
    const { createBrowserTransport } = await import("./browser-platform.ts");
    return createBrowserTransport(settings, context);
  };
}
