import {
  checkOptions,
  type Digest,
  isId,
  networkId,
  type OptionNames,
  type PeerId,
} from "@mosaik/primitives";
import { ed25519, systemClock } from "@mosaik/primitives/system";
import { signRevocation, ticketId } from "@mosaik/transport/advanced";
import { decodeJwt } from "jose";

/** The peer or ticket to revoke, and the key to sign it with. */
export type RevocationContent = {
  /** The secret key of an authority of the network, 32 bytes: its peer id is among the `authorities` of the nodes. */
  readonly secretKey: Uint8Array;
  /** The network's name. */
  readonly network: string;
  /**
   * The time after which the revocation ends, in milliseconds. Default: a ban never ends, and neither does the
   * revocation of a ticket by its id. That of a JWT ends a day after the ticket expires, and a `lift` after a year.
   */
  readonly lifetimeMs?: number;
  /** True to take an earlier revocation back. Default: false. */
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
 * Signs that a peer is shut out of a network, or a ticket no longer valid there: one line of text for `node.revoke()`.
 *
 * **A peer that knows the secret of the network can come back with a new key**, unless nodes also ask for tickets
 * (`createNode({ admit })`).
 *
 * @throws `TypeError` if an option is unknown, or if both or neither of `peer` and `ticket` are given.
 * @throws `RangeError` if `lifetimeMs` is not a finite number of at least 0.
 * @example
 * ```ts
 * import { createNode } from "mosaik";
 * import { issueRevocation } from "@mosaik/discovery/tickets";
 * import { ed25519, systemRandom } from "@mosaik/primitives/system";
 *
 * const secretKey = systemRandom.bytes(32); // of the authority; `mosaik keygen` writes one to a file
 * const authorities = [ed25519.identity(secretKey).peer];
 * const network = "example";
 * await using node = await createNode({ network, authorities, listen: ["127.0.0.1:0"] });
 * const lost = ed25519.identity(systemRandom.bytes(32)).peer;
 * await node.revoke(issueRevocation({ secretKey, network, peer: lost }));
 * console.log(node.revocations.value.length); // 1
 * ```
 */
export function issueRevocation(content: RevocationContent): string {
  checkOptions("issueRevocation()", content, contentNames);
  if ("peer" in content === "ticket" in content) {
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

/** When a ticket expires, in milliseconds since 1970; never, as far as is known, if it is not a JWT. */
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
