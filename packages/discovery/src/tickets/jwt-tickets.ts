import { networkId, type PeerId } from "@mosaik/primitives";
import {
  checkOptions,
  checkType,
  clampedDate,
  isId,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { AsyncTicketRule, TicketGrants, TicketHolder, TicketLimits } from "@mosaik/transport";
import {
  createLocalJWKSet,
  decodeJwt,
  errors,
  type JSONWebKeySet,
  type JWTPayload,
  type JWTVerifyGetKey,
  type JWTVerifyOptions,
  type JWTVerifyResult,
  jwtVerify,
} from "jose";
import { issuerKeySet } from "./issue-ticket.ts";
import { retryRefusalMs, verifyOnce } from "./verified-tickets.ts";

/** Options of {@link jwtTickets}. */
export interface JwtTicketsOptions {
  /**
   * The issuer that a ticket must name in its `iss` claim. For tickets from `issueTicket()`, it is
   * the peer id of the signing key. To replace an issuer without downtime, pass a list: a ticket
   * from any of them is valid.
   */
  readonly issuer: string | readonly string[];
  /**
   * The issuer's public keys: a JWK set, or a function that finds the key for a ticket, such as
   * `createRemoteJWKSet(url)` from `jose`. Default: the public key that the peer id in `issuer`
   * stands for.
   *
   * A `Uint8Array` of at least 32 bytes is a secret that the issuer shares with this node (HS256).
   * **Every node that can check such tickets can also issue them**, so the node logs a warning.
   */
  readonly keys?: JSONWebKeySet | JWTVerifyGetKey | Uint8Array;
  /**
   * The audience that a ticket must name in its `aud` claim. Default: none, and tickets that name
   * an audience are refused.
   */
  readonly audience?: string;
  /**
   * The class that a ticket must name in its `class` claim. Default: none, and tickets that name a
   * class are refused.
   */
  readonly class?: string;
  /**
   * Accepts tickets that name no peer in their `sub` claim. **Every node in the network sees all
   * tickets, and can use such a ticket as its own.** Default: false.
   */
  readonly anyPeer?: boolean;
  /**
   * Accepts tickets without a `network` claim, for an identity provider that cannot add it. **Such
   * a ticket is valid in every network that trusts its issuer**, so also set `audience`. Default:
   * false.
   */
  readonly anyNetwork?: boolean;
}

const optionNames: OptionNames<JwtTicketsOptions> = {
  issuer: true,
  keys: true,
  audience: true,
  class: true,
  anyPeer: "boolean",
  anyNetwork: "boolean",
};

/**
 * Creates a rule that allows a peer for as long as it has a valid ticket. A valid ticket is a JWT
 * that the issuer has signed with EdDSA, ES256 or RS256, that names this peer and this network, and
 * that has not expired.
 *
 * Use the rule in any `allow` option, or as `createNode({ admit })`, which also applies the
 * `grants` and `limits` in the tickets. Peers show their tickets with `createNode({ tickets })` or
 * `node.discovery.addTicket()`.
 *
 * A ticket is verified when its holder shows it, and not again while that peer is in use. If
 * the keys cannot be fetched and no ticket is known to be valid, the rule throws.
 *
 * A key that is withdrawn later takes effect when the ticket expires, or when its peer has been away for a minute. To
 * end its access sooner, ban the peer.
 *
 * @throws `TypeError` if `keys` is missing and `issuer` is not a peer id.
 * @throws `RangeError` if a shared secret has fewer than 32 bytes.
 * @example
 * ```ts
 * import { jwtTickets } from "mosaik/tickets";
 *
 * // `mosaik id peer KEY` prints the `issuer` of a key.
 * const Invoices = defineStream("invoices", {
 *   schema: z.object({ cents: z.number() }),
 *   allow: { consume: jwtTickets({ issuer, class: "billing" }) },
 * });
 * ```
 */
export function jwtTickets(options: JwtTicketsOptions): AsyncTicketRule {
  checkOptions("jwtTickets()", options, optionNames);
  const { issuer, audience, anyPeer = false } = options;
  // Without an issuer, jose would accept the tickets of every issuer that shares the keys.
  const names = [issuer].flat();
  const isNamed = names.length > 0 && names.every((name) => typeof name === "string");
  checkType("issuer", "a string or a list of at least one string", issuer, isNamed);
  const issuers = [...new Set(names)].map((name) => trustedIssuer(name, options.keys));
  const rules = {
    requiredClaims: ["exp", ...(anyPeer ? [] : ["sub"])],
    ...(audience !== undefined && { audience }),
  };

  /** Returns what a ticket grants its holder, or `undefined` if the ticket is not valid. */
  const read = verifyOnce<TicketGrants | undefined>(async (ticket, holder, now) => {
    try {
      // The tickets of other issuers must not depend on our issuer's keys being available.
      const { iss } = decodeJwt(ticket);
      const trusted = issuers.find(({ name }) => name === iss);
      if (trusted === undefined) return invalid;
      const { name, key, algorithms } = trusted;
      const { payload } = await verifyWithAnyKey(ticket, key, {
        ...rules,
        issuer: name,
        algorithms,
        currentDate: new Date(now),
      });
      if (!isFor(payload, holder, options)) return invalid;
      const listed: readonly unknown[] = Array.isArray(payload.grants) ? payload.grants : [];
      const grants = listed.filter((grant) => typeof grant === "string");
      const { exp = 0, limits } = payload;
      const value = {
        ticket,
        until: clampedDate(exp * 1_000),
        grants,
        ...(limits !== undefined && { limits }),
      };
      return { value, until: value.until.getTime() };
    } catch (error) {
      if (!isInvalidTicket(error)) throw error;
      return { value: undefined, until: invalidUntil(error, now) };
    }
  });
  const rule: AsyncTicketRule = async (holder, now) => {
    const results = await Promise.allSettled(
      holder.tickets.map((ticket) => read(ticket, holder, now)),
    );
    const valid = results.flatMap(
      (result) => (result.status === "fulfilled" && result.value) || [],
    );
    const failed = results.find((result) => result.status === "rejected");
    if (valid.length === 0) {
      if (failed) throw failed.reason;
      return false;
    }
    const until = new Date(Math.max(...valid.map((each) => each.until.getTime())));
    const grants = valid.filter((each) => each.grants.length > 0 || each.limits !== undefined);
    return {
      until,
      ...(grants.length > 0 && { grants }),
      ...(failed && { failure: failed.reason }),
    };
  };
  if (!(options.keys instanceof Uint8Array)) return rule;
  const warning =
    "tickets are checked with a shared secret (HS256): every node that has it can issue them. Use a key pair";
  return Object.assign(rule, { warning });
}

/** A ticket without a `kid` can match several keys of a set, and jose leaves it to its caller to try them. */
async function verifyWithAnyKey(
  ticket: string,
  keys: JWTVerifyGetKey,
  options: JWTVerifyOptions,
): Promise<JWTVerifyResult<Claims>> {
  try {
    return await jwtVerify<Claims>(ticket, keys, options);
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    for await (const key of error) {
      try {
        return await jwtVerify<Claims>(ticket, key, options);
      } catch (failure) {
        if (!(failure instanceof errors.JWSSignatureVerificationFailed)) throw failure;
      }
    }
    throw new errors.JWSSignatureVerificationFailed();
  }
}

const invalid = { value: undefined, until: Number.POSITIVE_INFINITY };

/** jose reports an HTTP error, or a response that is no JSON, with the code of its base class. */
const keyFailures = [errors.JOSEError, errors.JWKSTimeout, errors.JWKSInvalid, errors.JWKInvalid];

/** True if an error is about the ticket, and not about getting the keys. */
function isInvalidTicket(error: unknown): boolean {
  return error instanceof errors.JOSEError && !keyFailures.some(({ code }) => code === error.code);
}

/** A ticket can become valid if its time has not begun, or if its key has not been published yet. */
function invalidUntil(error: unknown, now: number): number {
  if (error instanceof errors.JWTClaimValidationFailed && error.claim === "nbf")
    return Number(error.payload.nbf) * 1_000;
  const lacksKey =
    error instanceof errors.JWKSNoMatchingKey ||
    error instanceof errors.JWSSignatureVerificationFailed;
  return lacksKey ? now + retryRefusalMs : invalid.until;
}

/** An issuer, with the keys that may sign in its name. */
interface TrustedIssuer {
  readonly name: string;
  readonly key: JWTVerifyGetKey;
  readonly algorithms: string[];
}

function trustedIssuer(name: string, keys: JwtTicketsOptions["keys"]): TrustedIssuer {
  if (keys instanceof Uint8Array) {
    if (keys.byteLength < 32) {
      throw new RangeError(`a shared secret must have at least 32 bytes, got ${keys.byteLength}`);
    }
    return { name, key: async () => keys, algorithms: ["HS256"] };
  }
  const algorithms = ["EdDSA", "Ed25519", "ES256", "RS256"];
  if (typeof keys === "function") return { name, key: keys, algorithms };
  if (keys !== undefined) return { name, key: createLocalJWKSet(keys), algorithms };
  if (!isId(name)) {
    const message = `the issuer "${name}" is not a peer id: pass its public keys as \`keys\``;
    throw new TypeError(message);
  }
  return { name, key: createLocalJWKSet(issuerKeySet(name as PeerId)), algorithms }; // checked
}

/** The claims of a ticket that are not part of the JWT standard. */
interface Claims {
  readonly network?: unknown;
  readonly class?: unknown;
  readonly grants?: unknown;
  /** The gate checks them, and refuses the peer if they are malformed. */
  readonly limits?: TicketLimits;
}

/** True if a ticket is meant for its holder, for this network and for this rule. */
function isFor(
  claims: JWTPayload & Claims,
  holder: TicketHolder,
  options: JwtTicketsOptions,
): boolean {
  if (claims.sub !== undefined && claims.sub !== holder.peer) return false;
  if (claims.aud !== undefined && options.audience === undefined) return false;
  if (claims.class !== options.class) return false;
  const { network } = claims;
  if (network === undefined) return options.anyNetwork === true;
  return typeof network === "string" && network !== "" && networkId(network) === holder.networkId;
}
