import { networkInterfaces } from "node:os";

/** An IP address of this machine. */
export interface OwnAddress {
  /** The name of its interface. */
  readonly name: string;
  readonly address: string;
  readonly netmask: string;
}

let last: readonly OwnAddress[] = [
  { name: "lo", address: "127.0.0.1", netmask: "255.0.0.0" },
  { name: "lo", address: "::1", netmask: "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff" },
];

/** The addresses of this machine's interfaces, as of the last time that they could be listed. */
export function ownAddresses(): readonly OwnAddress[] {
  try {
    last = Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
      all.map(({ address, netmask }) => ({ name, address, netmask })),
    );
  } catch {
    // The process has no free file descriptor, or a sandbox forbids it. A node that needs the list reports that itself.
  }
  return last;
}

/** The IP addresses of {@link ownAddresses}. */
export function ownHosts(): readonly string[] {
  return ownAddresses().map(({ address }) => address);
}
