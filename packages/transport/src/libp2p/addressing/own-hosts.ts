import { networkInterfaces } from "node:os";

let last: readonly string[] = ["127.0.0.1", "::1"];

/** The IP addresses of this machine, as of the last time that its interfaces could be listed. */
export function ownHosts(): readonly string[] {
  try {
    last = Object.values(networkInterfaces()).flatMap((all = []) =>
      all.map(({ address }) => address),
    );
  } catch {
    // The process has no free file descriptor, or a sandbox forbids it. A node that needs the list reports that itself.
  }
  return last;
}
