import { isMosaikError, MosaikError } from "@mosaik/primitives";

/**
 * An address whose dial has failed. The error of a dial lists all such addresses in
 * `data.attempts`.
 */
export interface FailedDial {
  readonly address: string;
  /** A readable explanation of the failure. */
  readonly reason: string;
  /**
   * `refused`: the machine has answered that the peer does not listen there. `silent`: there was no answer, so the peer
   * may be busy or cut off. `self`: the address leads to the node that dialled.
   * `other`: any other failure, such as a missing route.
   */
  readonly outcome: "refused" | "silent" | "self" | "other";
}

/** Creates the error of a dial whose addresses all failed. */
export function unreachable(failures: readonly FailedDial[]): MosaikError {
  const listed = failures
    .map(({ address, reason }) => `${formatAddress(address)}: ${reason}`)
    .join("; ");
  return new MosaikError("UNAVAILABLE", `no address answered (${listed || "none given"})`, {
    detail: "unreachable",
    data: { attempts: failures },
  });
}

/** Returns the addresses that a failed dial has tried, or an empty list for any other error. */
export function failedDials(error: unknown): readonly FailedDial[] {
  if (!isMosaikError(error, "UNAVAILABLE", "unreachable")) return [];
  return (error.data["attempts"] as readonly FailedDial[] | undefined) ?? []; // see `unreachable`
}

/**
 * Whether a dial was refused, as it is after the process of the peer has ended. An address without an answer outweighs
 * the refusals of the others, because the peer may be alive behind it.
 */
export function wasRefused(error: unknown): boolean {
  const outcomes = failedDials(error).map(({ outcome }) => outcome);
  return outcomes.includes("refused") && !outcomes.includes("silent");
}

/** True if every address of a failed dial has led to this node itself. */
export function reachedSelf(error: unknown): boolean {
  const dials = failedDials(error);
  return dials.length > 0 && dials.every(({ outcome }) => outcome === "self");
}

/**
 * Returns an address as people write it, such as `10.0.0.2:4180` for `/ip4/10.0.0.2/tcp/4180/p2p/12D3…`. An address
 * that has no such form is returned unchanged.
 */
export function formatAddress(address: string): string {
  const form = /^\/(ip[46]|dns[46]?)\/([^/]+)\/tcp\/(\d+)(?:\/(wss?))?(?:\/p2p\/\w+)?$/;
  const [, family, host, port, scheme] = form.exec(address) ?? [];
  if (host === undefined) return address;
  return `${scheme ? `${scheme}://` : ""}${family === "ip6" ? `[${host}]` : host}:${port}`;
}
