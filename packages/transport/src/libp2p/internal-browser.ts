/**
 * The browser version of `@mosaik/transport/internal/libp2p`.
 *
 * @module
 */

import type { Libp2pTransportOptions } from "./options.ts";

export { isServiceName, parseAddress } from "./addressing/addresses.ts";

/** Whether a transport with these options looks for other nodes by mDNS. In a browser it never does. */
export function usesMdns(_options: Libp2pTransportOptions, _hasSeeds: boolean): boolean {
  return false;
}
