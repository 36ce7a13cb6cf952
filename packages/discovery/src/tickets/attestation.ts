import {
  checkOptions,
  checkStrings,
  checkType,
  decodeUtf8,
  encodeUtf8,
  equalBytes,
  MosaikError,
  type OptionNames,
  type PeerId,
} from "@mosaik/primitives";
import type { TicketRule } from "@mosaik/transport";
import { base64url, createLocalJWKSet, jwtVerify } from "jose";
import { issuerKeySet, signTicket, type TicketContent } from "./issue-ticket.ts";

/** Checks evidence of one format about what a machine runs. */
export interface EvidenceVerifier {
  /** The name of the format, with which its tickets begin: `tdx`. */
  readonly format: string;
  /** A risk, which a node logs when it begins to use the verifier. */
  readonly warning?: string;
  /**
   * Resolves with the time until which the evidence is valid for a peer. Times are in milliseconds since 1970.
   *
   * @throws `VERIFICATION_FAILED`. Its `detail` is `expired` (the collateral is not valid at this time), `revoked`
   * (the vendor has revoked a certificate), `outdated` (the machine lacks updates), `other-measurements` or
   * `other-peer`. Evidence that is damaged or not genuine has no detail.
   */
  verify(evidence: Uint8Array, peer: PeerId, now: number): Promise<number>;
}

/**
 * A rule that allows the peers that prove what they run. For any `allow`, and for `admit`. Peers show their
 * evidence as a ticket: `discovery.addTicket(evidenceTicket("tdx", quote))`.
 *
 * If a peer shows only evidence that is refused, the rule throws the reason, and the node logs it.
 */
export function attestedPeers(...verifiers: readonly EvidenceVerifier[]): TicketRule {
  for (const verifier of verifiers) {
    const isVerifier = typeof verifier?.verify === "function";
    checkType("each argument of attestedPeers()", "a verifier", verifier, isVerifier);
  }
  const endOf = async (ticket: string, peer: PeerId, now: number): Promise<number> => {
    const [format, text = ""] = ticket.split(":");
    const verifier = verifiers.find((each) => each.format === format);
    if (verifier === undefined) return 0;
    const evidence = base64url.decode(text);
    if (ticket !== evidenceTicket(verifier.format, evidence)) throw rewritten();
    return verifier.verify(evidence, peer, now);
  };
  const rule: TicketRule = async ({ peer, tickets }, now) => {
    const results = await Promise.allSettled(tickets.map((ticket) => endOf(ticket, peer, now)));
    const ends = results.map((result) => (result.status === "fulfilled" ? result.value : 0));
    const until = Math.max(0, ...ends);
    if (until > now) return { until };
    for (const result of results) if (result.status === "rejected") throw result.reason;
    return false;
  };
  const warnings = verifiers.flatMap(({ warning }) => warning ?? []);
  return warnings.length === 0 ? rule : Object.assign(rule, { warning: warnings.join("; ") });
}

/** The ticket with which a peer shows evidence of a format. */
export function evidenceTicket(format: string, evidence: Uint8Array): string {
  return `${format}:${base64url.encode(evidence)}`;
}

const software = "software";

/**
 * Issues evidence for development, where no machine can attest what it runs: a ticket in which the issuer claims that
 * a peer runs `measurement`, a name of your choice. It expires as other tickets do.
 *
 * @throws `RangeError` if `lifetimeMs` is not a finite number of at least 0.
 */
export async function softwareEvidence(
  content: Pick<TicketContent, "secretKey" | "lifetimeMs"> & {
    readonly peer: PeerId;
    readonly measurement: string;
  },
): Promise<string> {
  const names: OptionNames<typeof content> = {
    secretKey: true,
    lifetimeMs: true,
    peer: true,
    measurement: true,
  };
  checkOptions("softwareEvidence()", content, names);
  const { measurement, ...rest } = content;
  const { ticket } = await signTicket({ ...rest, class: measurement, audience: software });
  return evidenceTicket(software, encodeUtf8(ticket));
}

/**
 * Verifies {@link softwareEvidence} of an issuer, in place of the evidence of real machines. **It proves nothing about
 * a machine**, and the node warns of it.
 */
export function softwareVerifier(options: {
  /** The peer id of the issuer's key. */
  readonly issuer: PeerId;
  /** Names of what peers may run. */
  readonly measurements: readonly string[];
}): EvidenceVerifier {
  const names: OptionNames<typeof options> = { issuer: true, measurements: true };
  checkOptions("softwareVerifier()", options, names);
  const { issuer, measurements } = options;
  checkStrings("measurements", measurements); // a single string would match all its substrings
  const key = createLocalJWKSet(issuerKeySet(issuer));
  return {
    format: software,
    warning:
      "software evidence is accepted: it proves nothing about a machine. Use it for development only",
    verify: async (evidence, peer, now) => {
      const rules = { issuer, audience: software, requiredClaims: ["exp", "sub"] };
      const token = decodeUtf8(evidence);
      const { payload } = await jwtVerify<{ readonly class?: unknown }>(token, key, {
        ...rules,
        currentDate: new Date(now),
      }).catch((cause: unknown) => {
        const message = "the software evidence is not a valid ticket of the issuer";
        throw new MosaikError("VERIFICATION_FAILED", message, { cause });
      });
      const [header, claims, signature = ""] = token.split(".");
      const asIssued = `${header}.${claims}.${base64url.encode(base64url.decode(signature))}`;
      if (!equalBytes(evidence, encodeUtf8(asIssued))) throw rewritten();
      if (payload.sub !== peer) throw otherPeer(peer);
      const { class: measurement } = payload;
      if (!measurements.includes(String(measurement))) {
        const message = `the peer runs "${measurement}": expected ${measurements.join(" or ")}`;
        throw new MosaikError("VERIFICATION_FAILED", message, {
          detail: "other-measurements",
          data: { peer },
        });
      }
      return (payload.exp ?? 0) * 1_000;
    },
  };
}

/** Evidence is revoked by the digest of its ticket, so a second way to write the same evidence would evade that. */
function rewritten(): MosaikError {
  const message = "the evidence is not written as it was issued: show its ticket unchanged";
  return new MosaikError("VERIFICATION_FAILED", message);
}

/** Creates the error for evidence of another peer. */
export function otherPeer(peer: PeerId): MosaikError {
  const message = "the evidence was made for another peer: make it for the id of this node";
  return new MosaikError("VERIFICATION_FAILED", message, { detail: "other-peer", data: { peer } });
}
