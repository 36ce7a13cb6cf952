import { type Ed25519, type NetworkId, networkId, type PeerId } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import * as v from "valibot";
import { fromBase64Url } from "../base64url.ts";
import { GrantSet } from "./grants.ts";

/** What decides whether a ticket makes its holder an operator. */
export interface Authorities {
  readonly network: NetworkId;
  /** The peer ids of the keys that may appoint operators. */
  readonly authorities: readonly string[];
  readonly ed25519: Ed25519;
}

const headerSchema = v.object({ alg: v.picklist(["EdDSA", "Ed25519"]) });

const claimsSchema = v.object({
  iss: v.string(),
  sub: v.string(),
  network: v.string(),
  exp: v.number(),
  grants: v.array(v.string()),
  // A ticket that is limited in a way which is not checked here must not count.
  aud: v.optional(v.never()),
  nbf: v.optional(v.never()),
});

/**
 * Returns the time until which an authority's ticket makes a peer an operator, in milliseconds
 * since 1970, or 0 if it does not. The ticket must name the peer and the network, and grant
 * `operate:node`.
 *
 * This lets networks without `admit` have operators. It reads the tickets of `issueTicket()`
 * without a JWT library, because those libraries are asynchronous, and because every node and page
 * would have to load such a library.
 */
export function operatorUntil(ticket: string, peer: PeerId, trusted: Authorities): number {
  const [header = "", payload = "", signed = "", ...rest] = ticket.split(".");
  const parsed = v.safeParse(claimsSchema, decodePart(payload));
  if (rest.length > 0 || !parsed.success || !v.is(headerSchema, decodePart(header))) return 0;
  const { iss, sub, network, exp, grants } = parsed.output;
  if (!trusted.authorities.includes(iss) || sub !== peer) return 0;
  if (networkId(network) !== trusted.network || !new GrantSet(grants).has("operate:node")) return 0;
  const signature = fromBase64Url(signed) ?? new Uint8Array();
  const content = encodeUtf8(`${header}.${payload}`);
  return trusted.ed25519.verify(iss as PeerId, content, signature) ? exp * 1_000 : 0; // authorities are peer ids
}

function decodePart(part: string): unknown {
  try {
    return JSON.parse(decodeUtf8(fromBase64Url(part) ?? new Uint8Array()));
  } catch {
    return undefined; // Tickets for other rules need not be JWTs.
  }
}
