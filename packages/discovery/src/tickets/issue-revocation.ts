import { type Digest, networkId, type PeerId } from "@mosaik/primitives";
import { checkOptions, isId, type OptionNames } from "@mosaik/primitives/internal";
import { ed25519, systemClock } from "@mosaik/primitives/system";
import { signRevocation, ticketId } from "@mosaik/transport/internal";
import { decodeJwt } from "jose";

/** The peer or ticket to revoke, and the key to sign it with. */
export type RevocationContent = {
  /**
   * The 32-byte secret key of an authority. Its peer id must be listed in the `authorities` option
   * of the nodes.
   */
  readonly secretKey: Uint8Array;
  /** The name of the network. */
  readonly network: string;
  /**
   * How long the revocation lasts, in milliseconds. By default, bans and revocations by ticket id
   * never end, the revocation of a JWT ends one day after the JWT expires, and a `lift` ends after
   * one year.
   */
  readonly lifetimeMs?: number;
  /** Undoes an earlier revocation of this peer or ticket. Default: false. */
  readonly lift?: boolean;
} & (
  | { /** The peer to shut out. */ readonly peer: PeerId }
  | { /** The ticket, or its id. */ readonly ticket: string }
);

const contentNames: OptionNames<RevocationContent> = {
  secretKey: true,
  network: true,
  lifetimeMs: true,
  lift: "boolean",
  peer: true,
  ticket: true,
};

const dayMs = 86_400_000;

/**
 * Signs a ban of a peer or the revocation of a ticket. It returns one line of text, which takes
 * effect when you pass it to `node.revoke()` on any node.
 *
 * **A banned peer that knows the network's secret can come back with a new key**, unless the nodes
 * also require tickets with `createNode({ admit })`.
 *
 * @throws `TypeError` if an option is unknown, or if both or neither of `peer` and `ticket` are
 * given.
 * @throws `RangeError` if `lifetimeMs` is not a finite number of at least 0.
 * @example
 * ```ts
 * import { issueRevocation } from "mosaik/tickets";
 *
 * // `issuer` is the peer id of `secretKey`.
 * const admin = await createNode({ network: "shop", authorities: [issuer], listen: [] });
 * await admin.revoke(issueRevocation({ secretKey, network: "shop", peer }));
 * ```
 */
export function issueRevocation(content: RevocationContent): string {
  checkOptions("issueRevocation()", content, contentNames);
  const subjects = ["peer", "ticket"].filter((name) => name in content);
  if (subjects.length !== 1) {
    throw new TypeError('issueRevocation() takes either "peer" or "ticket": revoke one at a time');
  }
  const { secretKey, network, lifetimeMs, lift = false } = content;
  if (lifetimeMs !== undefined && !(lifetimeMs >= 0 && Number.isFinite(lifetimeMs))) {
    throw new RangeError(`lifetimeMs must be a finite number of at least 0, got ${lifetimeMs}`);
  }
  const at = systemClock.now();
  const revoked =
    "peer" in content
      ? ({ kind: "peer", id: content.peer } as const)
      : ({ kind: "ticket", id: idOf(content.ticket) } as const);
  const until = Math.ceil(lifetimeMs === undefined ? defaultEnd(content, at) : at + lifetimeMs);
  const revocation = { ...revoked, network: networkId(network), at, until, isLifted: lift };
  return signRevocation(revocation, ed25519.identity(secretKey));
}

function defaultEnd(content: RevocationContent, now: number): number {
  // A lift has to outlast only the nodes that were away and still have the revocation.
  if (content.lift) return now + 365 * dayMs;
  const expiresAt = "ticket" in content ? expiryOf(content.ticket) : Number.POSITIVE_INFINITY;
  // The extra day covers nodes whose clocks are behind.
  return Math.min(Math.max(now, expiresAt) + dayMs, Number.MAX_SAFE_INTEGER);
}

/**
 * When a ticket expires, in milliseconds since 1970. It is `Infinity` if the ticket is not a JWT
 * with an expiry.
 */
function expiryOf(ticket: string): number {
  try {
    const { exp } = decodeJwt(ticket);
    return typeof exp === "number" ? exp * 1_000 : Number.POSITIVE_INFINITY;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

function idOf(ticket: string): Digest {
  return isId(ticket) ? (ticket as Digest) : ticketId(ticket); // checked
}
