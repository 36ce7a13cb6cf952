import {
  checkOptions,
  checkType,
  type Digest,
  decodeHex,
  isId,
  type OptionNames,
  type PeerId,
} from "@mosaik/primitives";
import { ed25519, systemClock } from "@mosaik/primitives/system";
import type { Grant } from "@mosaik/transport";
import { checkGrants, ticketId } from "@mosaik/transport/advanced";
import { base64url, importJWK, type JSONWebKeySet, SignJWT } from "jose";

/** The content of a ticket, and the key to sign it with. */
export interface TicketContent {
  /** The issuer's secret key, 32 bytes, as `mosaik keygen` generates them. Its peer id is the issuer's name. */
  readonly secretKey: Uint8Array;
  /** The name of the network in which the ticket is valid. */
  readonly network: string;
  /**
   * The peer that may use the ticket, or `any`. **Every node of the network sees all tickets, and can use one for any
   * peer as its own:** rules refuse those by default.
   */
  readonly peer: PeerId | "any";
  /** The class of the ticket, such as `join` or `billing`: a rule accepts the class that it asks for. Default: none. */
  readonly class?: string;
  /**
   * What the peer may do with shared data, such as `["add:queue:emails", "read:collection:prices.*"]`. Grants count in
   * tickets that the `admit` rule of the nodes accepts. Default: none.
   */
  readonly grants?: readonly Grant[];
  /** The audience that the ticket is for: a name that the rule asks for. Default: none. */
  readonly audience?: string;
  /** Time until the ticket expires, milliseconds; rounded up to a second. Default: one hour. */
  readonly lifetimeMs?: number;
  /** Additional claims. */
  readonly claims?: Readonly<Record<string, unknown>>;
}

const contentNames: OptionNames<TicketContent> = {
  secretKey: true,
  network: true,
  peer: true,
  class: true,
  grants: true,
  audience: true,
  lifetimeMs: true,
  claims: true,
};

/** A ticket with what its holder should know of it. */
export interface IssuedTicket {
  /** The ticket, a JWT: pass it to `discovery.addTicket()` of the peer. */
  readonly ticket: string;
  /** The id of the ticket, by which it can be revoked. */
  readonly id: Digest;
  /** The peer id of the issuer's key, for `jwtTickets({ issuer })`. */
  readonly issuer: PeerId;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
}

/** Lifetime of a ticket without another one, milliseconds. */
const lifetimeMsDefault = 3_600_000;

/**
 * Issues a ticket for `jwtTickets()`: a JWT, signed with Ed25519. Let it expire soon and renew it: add the next ticket
 * before the last one expires. `issueRevocation()` ends it earlier.
 *
 * @throws `TypeError` if an option is unknown, `network` is missing, or `peer` is neither a peer id nor `any`.
 * @throws `RangeError` if a grant is unknown, or `lifetimeMs` is not a finite number of at least 0.
 */
export async function issueTicket(content: TicketContent): Promise<IssuedTicket> {
  checkOptions("issueTicket()", content, contentNames);
  const { network, grants, claims } = content;
  const isName = typeof network === "string" && network !== "";
  checkType("network", "the name of the network that the ticket is for", network, isName);
  if (grants !== undefined) checkGrants("grants", grants);
  return signTicket({ ...content, claims: { ...claims, network, ...(grants && { grants }) } });
}

/** Signs a JWT with the claims that tickets and software evidence have in common. */
export async function signTicket(
  content: Omit<TicketContent, "network" | "grants">,
): Promise<IssuedTicket> {
  const { secretKey, peer, audience, claims, lifetimeMs = lifetimeMsDefault } = content;
  // A ticket without a subject is valid for every peer, which must never happen by omission.
  if (peer !== "any" && !isId(peer)) {
    throw new TypeError(`peer must be a peer id or "any", got ${JSON.stringify(peer)}`);
  }
  if (!(lifetimeMs >= 0 && Number.isFinite(lifetimeMs))) {
    throw new RangeError(`lifetimeMs must be a finite number of at least 0, got ${lifetimeMs}`);
  }
  const { peer: issuer } = ed25519.identity(secretKey);
  const [jwk] = issuerKeySet(issuer).keys;
  const key = await importJWK({ ...jwk, kty: "OKP", d: base64url.encode(secretKey) }, algorithm);
  const now = Math.floor(systemClock.now() / 1_000);
  const expiresAt = now + Math.ceil(lifetimeMs / 1_000);
  const payload = { ...claims, ...(content.class !== undefined && { class: content.class }) };
  const token = new SignJWT(payload)
    .setProtectedHeader({ alg: algorithm, typ: "JWT", kid: issuer })
    .setIssuer(issuer)
    .setIssuedAt(now)
    .setExpirationTime(expiresAt)
    .setJti(crypto.randomUUID());
  if (peer !== "any") token.setSubject(peer);
  if (audience !== undefined) token.setAudience(audience);
  const ticket = await token.sign(key);
  return { ticket, id: ticketId(ticket), issuer, expiresAt: expiresAt * 1_000 };
}

const algorithm = "EdDSA";

/** The public key of an issuer as a JWK set, from its peer id, which is that key. */
export function issuerKeySet(issuer: PeerId): JSONWebKeySet {
  const x = base64url.encode(decodeHex(issuer));
  return { keys: [{ kty: "OKP", crv: "Ed25519", alg: algorithm, kid: issuer, x }] };
}
