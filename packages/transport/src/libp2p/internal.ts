/**
 * What `mosaik` and the command line need to know about the libp2p transport. Applications must not import it.
 *
 * @module
 */

import { readVariable } from "@mosaik/primitives/internal";
import type { Libp2pTransportOptions } from "./options.ts";

export { isServiceName, parseAddress } from "./addressing/addresses.ts";

/** True if a transport with these options looks for other nodes by mDNS. In a browser it never does. */
export function usesMdns(options: Libp2pTransportOptions, hasSeeds: boolean): boolean {
  return options.mdns ?? (!hasSeeds && isLeftToUs(options));
}

/** True if the options say neither how this node finds others nor how they find it. */
function isLeftToUs({ listen, announce, relay }: Libp2pTransportOptions): boolean {
  const isSwitchedOff = readVariable(process.env, "MOSAIK_MDNS") === "off";
  const isDefault = listen === undefined || listen.length === 0;
  return !isSwitchedOff && isDefault && announce === undefined && relay === undefined;
}
