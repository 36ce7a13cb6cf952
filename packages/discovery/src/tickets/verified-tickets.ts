import { digest } from "@mosaik/primitives";
import type { TicketHolder } from "@mosaik/transport";

/** How long a refusal is remembered if newer keys or collateral could reverse it, in milliseconds. */
export const retryRefusalMs = 30_000;

/** How long a result is remembered after its last use, in milliseconds. That spans several renewals. */
const unusedMsMax = 60_000;

/** How many results a rule remembers. Beyond that, the least recently used ticket is verified again. */
const resultsMax = 65_536;

/** What the verification of a ticket has found, and until when that holds, in milliseconds since 1970. */
interface Verification<Value> {
  readonly value: Value;
  readonly until: number;
}

type Verify<Value> = (ticket: string, holder: TicketHolder, now: number) => Promise<Value>;

/**
 * Remembers the results of `verify`, so that the renewal of an answer costs no signature and no request. Errors are
 * not remembered. A peer that was away for a minute is verified again, with the keys and revocation lists of that time.
 */
export function verifyOnce<Value>(verify: Verify<Verification<Value>>): Verify<Value> {
  /** In the order of their last use. */
  const results = new Map<string, Verification<Value> & { since: number; usedAt: number }>();
  return async (ticket, holder, now) => {
    for (const [key, { usedAt }] of results) {
      if (Math.abs(now - usedAt) <= unusedMsMax && results.size < resultsMax) break;
      results.delete(key);
    }
    const key = digest("mosaik/verified-ticket", `${holder.networkId} ${holder.peer} ${ticket}`);
    const known = results.get(key);
    const isKnown = known !== undefined && known.since <= now && now < known.until;
    const result = isKnown ? known : { ...(await verify(ticket, holder, now)), since: now };
    results.delete(key);
    results.set(key, { ...result, usedAt: now });
    return result.value;
  };
}
