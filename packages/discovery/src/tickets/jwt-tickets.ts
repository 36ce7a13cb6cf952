import { checkOptions, checkType, isId, type OptionNames, type PeerId } from "@mosaik/primitives";
import type { TicketRule } from "@mosaik/transport";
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
  /** Name of the permission that a ticket must give (`class`). Default: none, and tickets that name one are refused. */
  readonly class?: string;
  /**
   * True to accept tickets that name no peer (`sub`). **Every node of the network sees all tickets, and can use such a
   * one as its own.** Default: false.
   */
  readonly anyPeer?: boolean;
}

const optionNames: OptionNames<JwtTicketsOptions> = {
  issuer: true,
  keys: true,
  audience: true,
  class: true,
  anyPeer: "boolean",
};

/**
 * A rule that allows the peers with a valid ticket until it expires: a JWT signed by an issuer with EdDSA, ES256 or
 * RS256. For `accept`, `from`, `admit` and `serve`, and `createNode({ admit })`. Peers show their tickets with `discovery.addTicket()`.
 *
 * @throws `TypeError` if there are no keys, and the issuer is not a peer id. `RangeError` if a shared secret has fewer
 * than 32 bytes.
 * @example
 * ```ts
 * import { issueTicket, jwtTickets } from "@mosaik/discovery/tickets";
 * import { ed25519, systemRandom } from "@mosaik/primitives/system";
 *
 * const secretKey = systemRandom.bytes(32); // of the issuer; `mosaik keygen` writes one to a file
 * const { peer } = ed25519.identity(systemRandom.bytes(32));
 * const { ticket, issuer } = await issueTicket({ secretKey, peer, class: "orders" });
 * console.log(ticket.split(".").length); // 3
 *
 * const accept = jwtTickets({ issuer, class: "orders" }); // for streams.produce(Orders, { allow: accept })
 * console.log(typeof accept); // function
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

  /** The end of a ticket, ms since 1970; 0 if it is not valid for the peer. */
  const endOf = async (ticket: string, peer: PeerId, now: number): Promise<number> => {
    try {
      const { payload } = await jwtVerify(ticket, key, { ...rules, currentDate: new Date(now) });
      return isFor(payload, peer, options) ? (payload.exp ?? 0) * 1_000 : 0;
    } catch (error) {
      const isInvalid = error instanceof errors.JOSEError && !(error instanceof errors.JWKSTimeout);
      if (isInvalid) return 0;
      throw error;
    }
  };
  const rule: TicketRule = async ({ peer, tickets }, now) => {
    const ends = await Promise.all(tickets.map((ticket) => endOf(ticket, peer, now)));
    const until = Math.max(0, ...ends);
    return until > 0 && { until };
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

/** True if what a ticket is restricted to is what the rule asks for. */
function isFor(
  payload: JWTPayload & { readonly class?: unknown },
  peer: PeerId,
  options: JwtTicketsOptions,
): boolean {
  if (payload.sub !== undefined && payload.sub !== peer) return false;
  if (payload.aud !== undefined && options.audience === undefined) return false;
  return payload.class === options.class;
}
