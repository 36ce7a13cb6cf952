import { lookup, resolveSrv } from "node:dns/promises";
import { unreachable } from "../../failed-dials.ts";
import type { AddressNames } from "../../transport.ts";
import { dialReason } from "../connecting/dial.ts";
import { hostNameOf, isServiceName } from "./addresses.ts";

/** Resolves names as other programs of this machine do (A, AAAA, `/etc/hosts`), and services by their SRV records. */
export const dnsNames: AddressNames = {
  isName: (address) => isServiceName(address) || hostNameOf(address) !== undefined,
  resolve: async (address) => {
    try {
      const host = hostNameOf(address);
      if (host !== undefined) return await hostAddresses(host.name, host.port, host.family);
      const servers = await resolveSrv(address);
      const found = await Promise.allSettled(
        servers.map(({ name, port }) => hostAddresses(name, port)),
      );
      const addresses = found.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
      if (addresses.length > 0) return addresses;
      throw found.find((one) => one.status === "rejected")?.reason ?? new Error("ENODATA");
    } catch (error) {
      throw unreachable([{ address, reason: dialReason(error), outcome: "other" }]);
    }
  },
};

async function hostAddresses(name: string, port: number, family: 0 | 4 | 6 = 0): Promise<string[]> {
  const found = await lookup(name, { all: true, family });
  return found.map((one) => `/ip${one.family}/${one.address}/tcp/${port}`);
}
