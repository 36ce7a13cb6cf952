import { resolveSrv } from "node:dns/promises";
import { setTimeout as pause } from "node:timers/promises";
import { MosaikError } from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";
import { unreachable } from "../../failed-dials.ts";
import type { AddressNames } from "../../transport.ts";
import { dialReason } from "../connecting/dial.ts";
import { lateServersMs } from "../options.ts";
import { hostNameOf, isServiceName } from "./addresses.ts";
import { lookUp } from "./lookups.ts";

/** Resolves names as other programs of this machine do (A, AAAA, `/etc/hosts`), and services by their SRV records. */
export const dnsNames: AddressNames = {
  isName: (address) => isServiceName(address) || hostNameOf(address) !== undefined,
  resolve: async (address, signal) => {
    try {
      const host = hostNameOf(address);
      return await (host ? hostAddresses(host, signal) : serviceAddresses(address, signal));
    } catch (error) {
      throw unreachable([{ address, reason: dialReason(error), outcome: "other" }]);
    }
  },
};

async function hostAddresses(
  { name, port, family = 0 }: { name: string; port: number; family?: 0 | 4 | 6 },
  signal?: AbortSignal,
): Promise<string[]> {
  const found = await lookUp(name, { family }, signal);
  return found.map((one) => `/ip${one.family}/${one.address}/tcp/${port}`);
}

/** The addresses of a service's servers. Once one is known, it waits only briefly for the others. */
async function serviceAddresses(service: string, closed?: AbortSignal): Promise<string[]> {
  const servers = await resolveSrv(service).catch((error: NodeJS.ErrnoException) => {
    const isUnknown = error.code === "ENOTFOUND" || error.code === "ENODATA";
    throw isUnknown ? new MosaikError("UNAVAILABLE", unknownService) : error;
  });
  const waiting = new AbortController();
  const { signal } = waiting;
  using _ = onAbort(closed, (reason) => waiting.abort(reason));
  const found = servers.map((): string[] => []);
  const lookups = servers.map(async (server, index) => {
    found[index] = await hostAddresses(server, signal);
  });
  try {
    await Promise.any(lookups).catch(({ errors }: AggregateError) => {
      throw errors[0] ?? new Error("ENODATA");
    });
    await Promise.race([Promise.allSettled(lookups), pause(lateServersMs, undefined, { signal })]);
    return found.flat();
  } finally {
    waiting.abort();
  }
}

/** Node asks for SRV records with `ares_query`, which never uses the search list of resolv.conf. */
const unknownService =
  "no SRV records have this name, which must be complete because search domains are not added to it";
