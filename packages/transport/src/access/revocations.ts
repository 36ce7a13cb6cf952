import {
  type Digest,
  decodeId,
  defineMessage,
  digest,
  type Ed25519,
  encodeId,
  type Identity,
  type NetworkId,
  type PeerId,
} from "@mosaik/primitives";
import { compareBytes, encodeHex, openSigned, signMessage } from "@mosaik/primitives/internal";
import * as v from "valibot";
import { fromBase64Url, toBase64Url } from "../base64url.ts";
import { revocationsMax } from "../config.ts";

const bytes32 = v.pipe(v.instance(Uint8Array), v.length(32));
const time = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const RevocationMessage = defineMessage("mosaik/revocation/1", {
  maxBytes: 256,
  schema: v.object({
    network: bytes32,
    kind: v.picklist(["peer", "ticket"]),
    /** The peer id, or the id of the ticket. */
    id: bytes32,
    /**
     * When it was signed, in milliseconds since 1970. Of two revocations with the same subject, the
     * later counts.
     */
    at: time,
    /** When it ends, in milliseconds since 1970. */
    until: time,
    /** True if the peer or ticket is valid again. */
    isLifted: v.boolean(),
  }),
});

/** The ban of a peer, or the revocation of a ticket, in one network. */
export interface Revocation {
  readonly network: NetworkId;
  readonly kind: "peer" | "ticket";
  /** The peer id, or the id of the ticket. */
  readonly id: PeerId | Digest;
  /**
   * When it was signed, in milliseconds since 1970. Of two revocations with the same subject, the
   * later counts.
   */
  readonly at: number;
  /** When it ends, in milliseconds since 1970. */
  readonly until: number;
  /** True if the peer or ticket is valid again. */
  readonly isLifted: boolean;
}

/** Signs a revocation, as one line of text. */
export function signRevocation(revocation: Revocation, authority: Identity): string {
  const { network, id, ...rest } = revocation;
  const value = { ...rest, network: encodeId(network), id: encodeId(id) };
  return toBase64Url(signMessage(RevocationMessage, value, authority).bytes);
}

/**
 * The id of a ticket, by which it is revoked. It covers what the issuer signed, and not the signature, which the holder
 * could write in another way.
 */
export function ticketId(ticket: string): Digest {
  const end = ticket.split(".").length === 3 ? ticket.lastIndexOf(".") : ticket.length;
  return digest("mosaik/ticket", ticket.slice(0, end));
}

/**
 * The outcome of adding a revocation. It is `refused` if it is not from an authority, or is meant
 * for another network.
 */
export type RevocationOutcome = "added" | "known" | "ended" | "refused" | "no-room";

interface StoredRevocation {
  readonly signed: Uint8Array;
  readonly text: string;
  readonly revocation: Revocation;
}

/**
 * The revocations that a node enforces, which must be signed by an authority of its network. Each
 * node passes them on.
 *
 * Invariants:
 * 1. The order in which they arrive does not matter. Of two revocations for the same peer or
 *    ticket, the later revocation counts.
 * 2. No revocation is forgotten before it ends. Once `revocationsMax` revocations of one kind are
 *    held, further revocations of that kind are refused.
 */
export class Revocations {
  readonly #network: NetworkId;
  readonly #authorities: ReadonlySet<string>;
  readonly #ed25519: Ed25519;
  readonly #held = new Map<string, StoredRevocation>();
  /** The signatures of the revocations that are held. Most revocations arrive many times. */
  readonly #signatures = new Set<string>();
  /** The results of `withoutRevoked()`, each with the time at which a revocation in it ends. */
  #filtered = new WeakMap<readonly string[], { valid: readonly string[]; until: number }>();

  constructor(init: {
    readonly network: NetworkId;
    /** The peer ids of the keys that may sign revocations. */
    readonly authorities: readonly string[];
    readonly ed25519: Ed25519;
  }) {
    this.#network = init.network;
    this.#authorities = new Set(init.authorities);
    this.#ed25519 = init.ed25519;
  }

  /** All revocations, as signed bytes. */
  get all(): readonly Uint8Array[] {
    return [...this.#held.values()].map(({ signed }) => signed);
  }

  /** All revocations, each as one line of text. */
  get texts(): readonly string[] {
    return [...this.#held.values()].map(({ text }) => text);
  }

  /** Adds a signed revocation. */
  add(signed: Uint8Array, nowMs: number): RevocationOutcome {
    if (this.#signatures.has(signatureOf(signed))) return "known";
    if (!this.#authorities.has(encodeHex(signed.subarray(0, 32)))) return "refused"; // a signature takes longer
    const opened = openSigned(RevocationMessage, signed, this.#ed25519);
    if (!opened.ok) return "refused";
    const { value } = opened.value;
    const revocation = {
      ...value,
      network: decodeId<NetworkId>(value.network),
      id: decodeId<Digest>(value.id),
    };
    if (revocation.network !== this.#network) return "refused";
    if (revocation.until <= nowMs) return "ended";
    const key = `${revocation.kind} ${revocation.id}`;
    const known = this.#held.get(key);
    const held = { signed: Uint8Array.from(signed), text: toBase64Url(signed), revocation };
    if (known !== undefined && !isLater(held, known)) return "known";
    if (known === undefined && !this.#makeRoom(revocation.kind, nowMs)) return "no-room";
    this.#delete(key);
    this.#held.set(key, held);
    this.#signatures.add(signatureOf(signed));
    this.#filtered = new WeakMap();
    return "added";
  }

  /** True if a peer is banned. */
  isBanned(peer: PeerId, nowMs: number): boolean {
    return this.#held.size > 0 && this.#endOf(`peer ${peer}`, nowMs) !== undefined;
  }

  /**
   * Filters out revoked tickets, and returns the same list if there are none. The result is cached
   * per list, because every request needs it.
   */
  withoutRevoked(tickets: readonly string[], nowMs: number): readonly string[] {
    if (this.#held.size === 0) return tickets;
    const known = this.#filtered.get(tickets);
    if (known !== undefined && nowMs < known.until) return known.valid;
    const ends = tickets.map((ticket) => this.#endOf(`ticket ${ticketId(ticket)}`, nowMs));
    const rest = tickets.filter((_, at) => ends[at] === undefined);
    const valid = rest.length === tickets.length ? tickets : rest;
    this.#filtered.set(tickets, { valid, until: Math.min(...ends.flatMap((end) => end ?? [])) });
    return valid;
  }

  /** When the revocation of a peer or ticket ends; `undefined` if none is in force. */
  #endOf(key: string, nowMs: number): number | undefined {
    const revocation = this.#held.get(key)?.revocation;
    const isInForce = revocation !== undefined && !revocation.isLifted && nowMs < revocation.until;
    return isInForce ? revocation.until : undefined;
  }

  /**
   * Drops the revocations that have ended, and returns whether there is room for another revocation
   * of this kind.
   */
  #makeRoom(kind: Revocation["kind"], nowMs: number): boolean {
    let count = 0;
    for (const [key, { revocation }] of this.#held) {
      if (revocation.until <= nowMs) this.#delete(key);
      else if (revocation.kind === kind) count++;
    }
    return count < revocationsMax;
  }

  #delete(key: string): void {
    const held = this.#held.get(key);
    if (held === undefined) return;
    this.#held.delete(key);
    this.#signatures.delete(signatureOf(held.signed));
  }
}

/** Decodes a signed revocation from its text; `undefined` if it is not base64url. */
export function decodeRevocation(text: string): Uint8Array | undefined {
  return fromBase64Url(text.trim());
}

function isLater(one: StoredRevocation, other: StoredRevocation): boolean {
  const order = one.revocation.at - other.revocation.at;
  return order === 0 ? compareBytes(one.signed, other.signed) > 0 : order > 0;
}

/** Returns the signature in signed bytes, which follows the 32 bytes of the signer. */
function signatureOf(signed: Uint8Array): string {
  return encodeHex(signed.subarray(32, 96));
}
