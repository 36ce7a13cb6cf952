import { announcedAddressesMax } from "../../config.ts";
import type { Libp2pSettings } from "../options.ts";
import { isSameHost, loopbackLast, withoutDoubles } from "./addresses.ts";

/** Everything that a node could announce. */
export interface AddressSources extends Pick<Libp2pSettings, "listen" | "announce"> {
  /** `listen`, with its ports and interfaces resolved. */
  readonly listening: readonly string[];
  /** The addresses that have answered a test. */
  readonly confirmed: readonly string[];
  readonly relayed: readonly string[];
}

/**
 * Orders the addresses of a node so that those that work fit into its catalog entry. Relays always have room. Then
 * come the addresses that the options name, those that have answered a test, and the others. The addresses that do
 * not fit stay at the end, so that discovery can report them.
 */
export function orderAddresses(sources: AddressSources): readonly string[] {
  const { announce, relayed } = sources;
  const room = announcedAddressesMax - relayed.length;
  if (announce.length > 0) return [...announce.slice(0, room), ...relayed, ...announce.slice(room)];

  const own = withoutDoubles(sources.listening);
  const atHostsOf = (addresses: readonly string[]) => {
    const hosts = addresses.flatMap((address) => address.split("/")[2] ?? []);
    return own.filter((address) => isSameHost(address, hosts));
  };
  const { listen, confirmed } = sources;
  const direct = [
    ...new Set([...atHostsOf(listen), ...atHostsOf(confirmed), ...confirmed, ...own]),
  ];
  return [...loopbackLast(direct.slice(0, room)), ...relayed, ...direct.slice(room)];
}
