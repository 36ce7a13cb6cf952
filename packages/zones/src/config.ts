/** Keys that a zone keeps, those of the last departures: items of a history with an older key are unreadable. */
export const keysMax = 512;

/** Zones that a node can be in at the same time. */
export const zonesMax = 64;

/**
 * Time between a new key and its first use, ms, so that all members have it by then. Too short: items are lost as gaps
 * at members with slow connections. Too long: a node that left can read what it still gets hold of.
 */
export const switchMs = 1_000;

/** Longest time for which a new coordinator waits until all members have connected to it, ms. */
export const takeoverMs = 5_000;

/**
 * The delays before a member connects to the coordinator again. The longest delay must stay well below
 * {@link takeoverMs}.
 */
export const reconnectBackoff = { firstMs: 500, longestMs: 1_000 } as const;
