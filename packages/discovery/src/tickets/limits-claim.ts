import type { TicketLimits } from "@mosaik/transport";

/** The `limits` claim of a ticket, in which `maxLeaseMs` has the key `leaseMsMax`. */
export interface LimitsClaim extends Omit<TicketLimits, "maxLeaseMs"> {
  readonly leaseMsMax?: number | undefined;
}

/** Converts limits to the claim that a ticket carries. */
export function limitsToClaim({ maxLeaseMs, ...others }: TicketLimits): LimitsClaim {
  return { ...others, leaseMsMax: maxLeaseMs };
}

/** Reads the claim. Whatever is malformed or unknown stays as it is, so that the gate refuses it. */
export function limitsFromClaim(claim: LimitsClaim): TicketLimits {
  if (!Object.hasOwn(Object(claim), "leaseMsMax")) return claim;
  const { leaseMsMax, ...others } = claim;
  return { ...others, maxLeaseMs: leaseMsMax };
}
