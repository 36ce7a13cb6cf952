import type { TicketHolder } from "@mosaik/transport";

/** How long a refusal is remembered if newer keys or collateral could reverse it, in milliseconds. */
export const retryRefusalMs = 30_000;

/** What the verification of a ticket has found, and until when that holds, in milliseconds since 1970. */
interface Verification<Value> {
  readonly value: Value;
  readonly until: number;
}

type Verify<Value> = (ticket: string, holder: TicketHolder, now: number) => Promise<Value>;

/**
 * Remembers the results of `verify`, so that the renewal of an answer costs no signature and no request. Errors are
 * not remembered.
 *
 * The results belong to the array in which a peer has shown its tickets. They are thus freed with it, and a peer that
 * connects again is verified again, with the keys and the revocation lists of that time.
 */
export function verifyOnce<Value>(verify: Verify<Verification<Value>>): Verify<Value> {
  type Remembered = Verification<Value> & { readonly of: string; readonly since: number };
  const shown = new WeakMap<readonly string[], Map<string, Remembered>>();
  return async (ticket, holder, now) => {
    const results = shown.get(holder.tickets) ?? new Map<string, Remembered>();
    shown.set(holder.tickets, results);
    const of = `${holder.networkId} ${holder.peer}`;
    const known = results.get(ticket);
    if (known?.of === of && known.since <= now && now < known.until) return known.value;
    const verified = await verify(ticket, holder, now);
    results.set(ticket, { ...verified, of, since: now });
    return verified.value;
  };
}
