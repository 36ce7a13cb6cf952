import { fail, isMosaikError, MosaikError, ok, type PeerId, type Result } from "@mosaik/primitives";
import {
  checkDate,
  checkOptions,
  checkStrings,
  checkType,
  clampedDate,
  decodeUtf8,
  encodeUtf8,
  equalBytes,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { AsyncTicketRule } from "@mosaik/transport";
import { fromBase64Url } from "@mosaik/transport/internal";
import { base64url, createLocalJWKSet, jwtVerify } from "jose";
import { issuerKeySet, signTicket, type TicketContent } from "./issue-ticket.ts";
import { retryRefusalMs, verifyOnce } from "./verified-tickets.ts";

/** Verifies one format of attestation evidence, which proves what software a machine runs. */
export interface EvidenceVerifier {
  /** The name of the format, such as `tdx`. Tickets with such evidence begin with this name. */
  readonly format: string;
  /** Describes a risk of this verifier. A node logs it when it first uses the verifier. */
  readonly warning?: string;
  /**
   * Resolves with the time until which the evidence is valid for a peer. `now` is in milliseconds since 1970.
   *
   * @throws `VERIFICATION_FAILED`. Its `detail` is `expired` (the collateral is not valid at this time), `revoked`
   * (the vendor has revoked a certificate), `outdated` (the machine lacks updates), `other-measurements` or
   * `other-peer`. Evidence that is damaged or not genuine has no detail.
   */
  verify(evidence: Uint8Array, peer: PeerId, now: number): Promise<Date>;
}

/**
 * Creates a rule that allows the peers that prove which software they run. Use it in any `allow`
 * option, or as `admit`. A peer shows its evidence as a ticket: see {@link evidenceTicket}.
 *
 * If all the evidence of a peer is refused, the rule throws the reason, and the node logs it.
 * Valid evidence is verified again only when its time ends, or when its peer was away for a minute.
 *
 * @throws `TypeError` if an argument is not a verifier.
 * @example
 * ```ts
 * import { attestedPeers, softwareVerifier } from "mosaik/tickets";
 *
 * const isAttested = attestedPeers(softwareVerifier({ issuer, measurements: ["billing-1.4"] }));
 * const Cards = defineStream("cards", { schema: z.string(), allow: { consume: isAttested } });
 * ```
 */
export function attestedPeers(...verifiers: readonly EvidenceVerifier[]): AsyncTicketRule {
  for (const verifier of verifiers) {
    const isVerifier = typeof verifier?.verify === "function";
    checkType("each argument of attestedPeers()", "a verifier", verifier, isVerifier);
  }
  const endOf = async (ticket: string, peer: PeerId, now: number): Promise<number> => {
    const [format, text = ""] = ticket.split(":");
    const verifier = verifiers.find((each) => each.format === format);
    if (verifier === undefined) return 0;
    const evidence = fromBase64Url(text);
    if (evidence === undefined || ticket !== evidenceTicket(verifier.format, evidence))
      throw rewritten();
    const until = await verifier.verify(evidence, peer, now);
    checkDate("the result of verify()", until);
    return until.getTime();
  };
  const verdictOn = verifyOnce<Result<number, unknown>>(async (ticket, { peer }, now) => {
    try {
      const until = await endOf(ticket, peer, now);
      return { value: ok(until), until };
    } catch (error) {
      if (!isMosaikError(error, "VERIFICATION_FAILED")) throw error;
      const mayBeCollateral = error.detail === undefined || error.detail === "expired";
      return {
        value: fail(error),
        until: mayBeCollateral ? now + retryRefusalMs : Number.POSITIVE_INFINITY,
      };
    }
  });
  const rule: AsyncTicketRule = async (holder, now) => {
    const results = await Promise.allSettled(
      holder.tickets.map((ticket) => verdictOn(ticket, holder, now)),
    );
    const verdicts = results.flatMap((result) =>
      result.status === "fulfilled" ? result.value : [],
    );
    const until = Math.max(0, ...verdicts.map((verdict) => (verdict.ok ? verdict.value : 0)));
    const failed = results.find((result) => result.status === "rejected");
    if (until > now) return { until: new Date(until), ...(failed && { failure: failed.reason }) };
    // Evidence that could not be verified may be valid, so its error comes before any refusal.
    if (failed) throw failed.reason;
    for (const verdict of verdicts) if (!verdict.ok) throw verdict.error;
    return false;
  };
  const warnings = verifiers.flatMap(({ warning }) => warning ?? []);
  return warnings.length === 0 ? rule : Object.assign(rule, { warning: warnings.join("; ") });
}

/**
 * Wraps attestation evidence in a ticket, so that a node can show it to its peers.
 *
 * @example
 * ```ts
 * import { evidenceTicket } from "mosaik/tickets";
 *
 * const showQuote = (quote: Uint8Array) => node.discovery.addTicket(evidenceTicket("tdx", quote));
 * ```
 */
export function evidenceTicket(format: string, evidence: Uint8Array): string {
  return `${format}:${base64url.encode(evidence)}`;
}

const software = "software";

/**
 * Issues fake evidence for development machines, which cannot attest what they run. The result
 * is a ticket in which the issuer claims that a peer runs `measurement`, a name of your choice. It
 * expires after `lifetimeMs`, by default after one hour.
 *
 * @throws `RangeError` if `lifetimeMs` is not a finite number of at least 0.
 * @example
 * ```ts
 * import { softwareEvidence } from "mosaik/tickets";
 *
 * const evidence = await softwareEvidence({ secretKey, peer: node.peer, measurement: "billing-1.4" });
 * node.discovery.addTicket(evidence);
 * ```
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
 * Creates a verifier for {@link softwareEvidence}, to pass to {@link attestedPeers} during
 * development. **Such evidence proves nothing about a machine**, so the node logs a warning.
 *
 * @throws `TypeError` if `measurements` is not an array of strings.
 */
export function softwareVerifier(options: {
  /** The peer id of the issuer's key. */
  readonly issuer: PeerId;
  /** The measurements that peers are allowed to run. */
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
      return clampedDate((payload.exp ?? 0) * 1_000);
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
