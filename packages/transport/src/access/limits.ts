import { checkInteger, checkOptions, type OptionNames } from "@mosaik/primitives/internal";

/**
 * How much of the shared data a peer may use. Each limit is a positive integer. If several of the
 * peer's tickets set the same limit, the lowest value applies. A peer chooses which tickets it
 * shows, so put the limits into the ticket that has the grants.
 *
 * A peer that shows a ticket with an unknown or malformed limit is refused.
 */
export interface TicketLimits {
  /**
   * How many bytes the peer may store. An entry counts against the last peer with a quota that wrote it, until it is
   * removed. Further writes fail with `QUOTA_EXCEEDED`. Default: only the quota of the key space applies.
   */
  readonly quotaBytes?: number | undefined;
  /**
   * How many reads, and how many writes, a data node carries out for the peer in a second. Further
   * requests wait. A bulk write counts once, and lease renewals do not count.
   * Default: no limit, but the peer takes turns with other clients.
   */
  readonly requestsPerSecond?: number | undefined;
  /** The longest lease that the peer may ask for, in milliseconds, up to 24 hours. Default: ten minutes. */
  readonly maxLeaseMs?: number | undefined;
}

const limitNames: OptionNames<TicketLimits> = {
  quotaBytes: true,
  requestsPerSecond: true,
  maxLeaseMs: true,
};

/**
 * Checks the limits of a ticket. Ignoring a misspelt limit would lift it, so unknown names are errors.
 *
 * @throws `TypeError` if a limit is unknown, or `RangeError` if it is not a positive integer.
 */
export function checkTicketLimits(limits: unknown): asserts limits is TicketLimits | undefined {
  checkOptions("limits", limits, limitNames);
  for (const [name, value] of Object.entries<number | undefined>({ ...(limits ?? {}) })) {
    if (value !== undefined) checkInteger(`limits.${name}`, value, 1);
  }
}

/** The lowest value of each limit. */
export function lowestLimits(all: readonly TicketLimits[]): TicketLimits {
  const lowest = (name: keyof TicketLimits): number | undefined => {
    const values = all.flatMap((limits) => limits[name] ?? []);
    return values.length === 0 ? undefined : Math.min(...values);
  };
  return {
    quotaBytes: lowest("quotaBytes"),
    requestsPerSecond: lowest("requestsPerSecond"),
    maxLeaseMs: lowest("maxLeaseMs"),
  };
}
