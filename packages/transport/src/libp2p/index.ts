/**
 * The transport for real networks, built on libp2p. Pass {@link libp2pTransport} to `composeNode`. It provides TCP,
 * WebSockets, relays and mDNS. Bundlers for browsers pick a version of this entry point that only dials.
 *
 * @module
 */

import type { TransportFactory } from "../transport.ts";
import { settingsFor } from "./addressing/exposure.ts";
import { usesMdns } from "./internal.ts";
import { type Libp2pTransportOptions, readOptions } from "./options.ts";

export { libp2pLog } from "./log.ts";
export type { Libp2pTransportOptions, Libp2pTuning } from "./options.ts";

/**
 * Creates the transport for real networks: libp2p over TCP and WebSockets, encrypted with TLS 1.3
 * or Noise, and multiplexed with yamux. It contacts no public infrastructure. libp2p itself is
 * loaded when the node starts.
 *
 * @throws `INVALID_CONFIG` if an address is malformed.
 * @throws `RangeError` if a limit is not a positive integer, or an origin is malformed.
 * @example
 * ```ts
 * import { composeNode, diagnostics } from "@mosaik/transport";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 *
 * const node = await composeNode({
 *   network: "shop",
 *   // TCP for other processes, and WebSockets for browsers.
 *   transport: libp2pTransport({ listen: ["127.0.0.1:0", "ws://127.0.0.1:0"] }),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *   },
 * });
 * ```
 */
export function libp2pTransport(options: Libp2pTransportOptions = {}): TransportFactory {
  readOptions(options); // a wrong option fails here, and not when the node starts
  return async (context) => {
    const settings = settingsFor(options, context);
    const mdns = usesMdns(options, context.hasSeeds ?? true);
    // Import these in sequence, because Deno 2.8.0 fails to load a Node.js module that two concurrent
    // imports need. It rejects the second import with `Unsupported scheme "node"`.
    const { createLibp2pTransport } = await import("./transport.ts");
    const { nodePlatform } = await import("./node-platform.ts");
    return createLibp2pTransport({ ...settings, mdns }, context, nodePlatform);
  };
}
