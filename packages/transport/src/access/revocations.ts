import {
  compareBytes,
  type Digest,
  decodeId,
  defineMessage,
  digest,
  type Ed25519,
  encodeHex,
  encodeId,
  type Identity,
  type NetworkId,
  openSigned,
  type PeerId,
  signMessage,
} from "@mosaik/primitives";
import * as v from "valibot";
import { fromBase64Url, toBase64Url } from "../base64url.ts";
import { revocationsMax } from "../config.ts";

const bytes32 = v.pipe(v.instance(Uint8Array), v.length(32));
const time = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const RevocationMessage = defineMessage("mosaik/revocation/1", {
  bytesMax: 256,
  schema: v.object({
    network: bytes32,
    kind: v.picklist(["peer", "ticket"]),
    /** The peer id, or the id of the ticket. */
    id: bytes32,
    /** The time of the signature, ms since 1970: of two about the same, the later one counts. */
    at: time,
    /** The time from which on it is forgotten, ms since 1970. */
    until: time,
    /** True if the peer or ticket is valid again. */
    isLifted: v.boolean(),
  }),
});

/** A peer that is shut out of a network, or a ticket that is no longer valid there. */
export interface Revocation {
  readonly network: NetworkId;
  readonly kind: "peer" | "ticket";
  /** The peer id, or the id of the ticket. */
  readonly id: PeerId | Digest;
  /** The time of the signature, milliseconds since 1970: of two about the same, the later one counts. */
  readonly at: number;
  /** The time from which on it is forgotten, milliseconds since 1970. */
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

interface Held {
  readonly signed: Uint8Array;
  readonly revocation: Revocation;
}

/**
 * The revocations that a node obeys: those that an authority of its network has signed. Each node passes them on.
 *
 * Invariants:
 * 1. The order in which they arrive does not matter: of two about the same peer or ticket, the later one counts.
 * 2. There are at most `revocationsMax`: the one that ends first is forgotten.
 */
export class Revocations {
  readonly #network: NetworkId;
  readonly #authorities: ReadonlySet<string>;
  readonly #ed25519: Ed25519;
  readonly #held = new Map<string, Held>();
  /** The signatures of those that are held: most arrive many times. */
  readonly #signatures = new Set<string>();
  /** The results of `withoutRevoked()`, each with the time at which a revocation in it ends. */
  #filtered = new WeakMap<readonly string[], { valid: readonly string[]; until: number }>();

  constructor(init: {
    readonly network: NetworkId;
    /** The peer ids of the keys that may sign them. */
    readonly authorities: readonly string[];
    readonly ed25519: Ed25519;
  }) {
    this.#network = init.network;
    this.#authorities = new Set(init.authorities);
    this.#ed25519 = init.ed25519;
  }

  /** All of them, signed. */
  get all(): readonly Uint8Array[] {
    return [...this.#held.values()].map(({ signed }) => signed);
  }

  /** Adds one. `refused`: it is not of an authority, for another network, or over. */
  add(signed: Uint8Array, nowMs: number): "added" | "known" | "refused" {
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
    if (revocation.network !== this.#network || revocation.until <= nowMs) return "refused";
    const key = `${revocation.kind} ${revocation.id}`;
    const known = this.#held.get(key);
    if (known !== undefined && !isLater({ signed, revocation }, known)) return "known";
    this.#delete(key);
    this.#held.set(key, { signed: Uint8Array.from(signed), revocation });
    this.#signatures.add(signatureOf(signed));
    this.#filtered = new WeakMap();
    this.#makeRoom(nowMs);
    return this.#held.has(key) ? "added" : "refused";
  }

  /** True if a peer is shut out. */
  isBanned(peer: PeerId, nowMs: number): boolean {
    return this.#held.size > 0 && this.#isInForce(`peer ${peer}`, nowMs);
  }

  /** True if a ticket was revoked. */
  isRevoked(ticket: string, nowMs: number): boolean {
    return this.#held.size > 0 && this.#isInForce(`ticket ${ticketId(ticket)}`, nowMs);
  }

  /** The tickets that are not revoked: the same list if none is. Remembered by list, as every request asks for it. */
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
    return this.#isInForce(key, nowMs) ? this.#held.get(key)?.revocation.until : undefined;
  }

  #isInForce(key: string, nowMs: number): boolean {
    const revocation = this.#held.get(key)?.revocation;
    return revocation !== undefined && !revocation.isLifted && nowMs < revocation.until;
  }

  #makeRoom(nowMs: number): void {
    for (const [key, { revocation }] of this.#held) {
      if (revocation.until <= nowMs) this.#delete(key);
    }
    if (this.#held.size <= revocationsMax) return;
    const untilOf = ([, { revocation }]: readonly [string, Held]): number => revocation.until;
    const [first] = [...this.#held].sort((one, other) => untilOf(one) - untilOf(other));
    if (first !== undefined) this.#delete(first[0]);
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

/** Encodes a signed revocation as text. */
export const encodeRevocation: (signed: Uint8Array) => string = toBase64Url;

function isLater(one: Held, other: Held): boolean {
  const order = one.revocation.at - other.revocation.at;
  return order === 0 ? compareBytes(one.signed, other.signed) > 0 : order > 0;
}

/** The signature of signed bytes, which stands after the 32 bytes of the signer. */
function signatureOf(signed: Uint8Array): string {
  return encodeHex(signed.subarray(32, 96));
}
