import {
  checkOptions,
  checkType,
  isId,
  networkId,
  type OptionNames,
  type PeerId,
} from "@mosaik/primitives";
import type { TicketGrants, TicketHolder, TicketRule } from "@mosaik/transport";
import {
  createLocalJWKSet,
  errors,
  type JSONWebKeySet,
  type JWTPayload,
  type JWTVerifyGetKey,
  jwtVerify,
} from "jose";
import { issuerKeySet } from "./issue-ticket.ts";

/** Options of {@link jwtTickets}. */
export interface JwtTicketsOptions {
  /** The issuer that a ticket must name (`iss`): for tickets of `issueTicket`, the peer id of its key. */
  readonly issuer: string;
  /**
   * Public keys of the issuer: a JWK set, or a function that finds the key of a ticket, such as
   * `createRemoteJWKSet(url)` of `jose`. Default: the key that the issuer's peer id stands for.
   *
   * Bytes are a secret that the issuer shares with this node (HS256), at least 32: **every node that can check such
   * tickets can issue them**, and the node warns of it.
   */
  readonly keys?: JSONWebKeySet | JWTVerifyGetKey | Uint8Array;
  /** The audience that a ticket must name (`aud`). Default: none, and tickets that name one are refused. */
  readonly audience?: string;
  /** The class that a ticket must have (`class`). Default: none, and tickets that name one are refused. */
  readonly class?: string;
  /**
   * True to accept tickets that name no peer (`sub`). **Every node of the network sees all tickets, and can use such a
   * one as its own.** Default: false.
   */
  readonly anyPeer?: boolean;
  /**
   * True to accept tickets that name no network (`network`), for an identity provider that cannot add this claim.
   * **Such a ticket is valid in every network that trusts its issuer**, so ask for an `audience`. Default: false.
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
 * A rule that allows the peers with a valid ticket until it expires: a JWT signed by an issuer with EdDSA, ES256 or
 * RS256, for this peer and this network. Use it for any `allow`, or as `createNode({ admit })`, which also makes the
 * `grants` of the tickets count. Peers show their tickets with `createNode({ tickets })` or `discovery.addTicket()`.
 *
 * @throws `TypeError` if there are no keys, and the issuer is not a peer id. `RangeError` if a shared secret has fewer
 * than 32 bytes.
 * @example
 * ```ts
 * import { defineStream } from "mosaik";
 * import { jwtTickets } from "mosaik/tickets";
 *
 * const issuer = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"; // from `mosaik id peer KEY`
 * export const Invoices = defineStream<{ cents: number }>("invoices", {
 *   allow: { consume: jwtTickets({ issuer, class: "billing" }) },
 * });
 * ```
 */
export function jwtTickets(options: JwtTicketsOptions): TicketRule {
  checkOptions("jwtTickets()", options, optionNames);
  const { issuer, audience, anyPeer = false } = options;
  // Without an issuer, jose would accept the tickets of every issuer that shares the keys.
  checkType("issuer", "a string", issuer, typeof issuer === "string");
  const { key, algorithms } = keysOf(options);
  const rules = {
    issuer,
    algorithms,
    requiredClaims: ["exp", ...(anyPeer ? [] : ["sub"])],
    ...(audience !== undefined && { audience }),
  };

  /** What a ticket gives to its holder; `undefined` if it is not valid. */
  const read = async (
    ticket: string,
    holder: TicketHolder,
    now: number,
  ): Promise<TicketGrants | undefined> => {
    try {
      const { payload } = await jwtVerify<Claims>(ticket, key, {
        ...rules,
        currentDate: new Date(now),
      });
      if (!isFor(payload, holder, options)) return undefined;
      const listed: readonly unknown[] = Array.isArray(payload.grants) ? payload.grants : [];
      const grants = listed.filter((grant) => typeof grant === "string");
      return { ticket, until: (payload.exp ?? 0) * 1_000, grants };
    } catch (error) {
      const isInvalid = error instanceof errors.JOSEError && !(error instanceof errors.JWKSTimeout);
      if (isInvalid) return undefined;
      throw error;
    }
  };
  const rule: TicketRule = async (holder, now) => {
    const results = await Promise.all(holder.tickets.map((ticket) => read(ticket, holder, now)));
    const valid = results.filter((result) => result !== undefined);
    if (valid.length === 0) return false;
    const until = Math.max(...valid.map((each) => each.until));
    const grants = valid.filter((each) => each.grants.length > 0);
    return grants.length === 0 ? { until } : { until, grants };
  };
  if (!(options.keys instanceof Uint8Array)) return rule;
  const warning =
    "tickets are checked with a shared secret (HS256): every node that has it can issue them. Use a key pair";
  return Object.assign(rule, { warning });
}

function keysOf({ issuer, keys }: JwtTicketsOptions): {
  readonly key: JWTVerifyGetKey;
  readonly algorithms: string[];
} {
  if (keys instanceof Uint8Array) {
    if (keys.byteLength < 32) {
      throw new RangeError(`a shared secret must have at least 32 bytes, got ${keys.byteLength}`);
    }
    return { key: async () => keys, algorithms: ["HS256"] };
  }
  const algorithms = ["EdDSA", "Ed25519", "ES256", "RS256"];
  if (typeof keys === "function") return { key: keys, algorithms };
  if (keys !== undefined) return { key: createLocalJWKSet(keys), algorithms };
  if (!isId(issuer)) {
    const message = `the issuer "${issuer}" is not a peer id: pass its public keys as \`keys\``;
    throw new TypeError(message);
  }
  return { key: createLocalJWKSet(issuerKeySet(issuer as PeerId)), algorithms }; // checked
}

/** The claims of a ticket that are not part of the JWT standard. */
interface Claims {
  readonly network?: unknown;
  readonly class?: unknown;
  readonly grants?: unknown;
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
  return typeof network === "string" && network !== "" && networkId(network) === holder.network;
}
