/**
 * How many keys a zone keeps. Each departure adds a key, and items that were encrypted with a
 * dropped key are unreadable.
 */
export const keysMax = 512;

/** How many zones a node can be in at the same time. */
export const zonesMax = 64;

/**
 * The time between creating a key and using it, in milliseconds, so that all members have it by
 * then. If it is too short, members with slow connections lose items as gaps. If it is too long, a
 * node that has left can still read the items it intercepts.
 */
export const switchMs = 1_000;

/** How long a new coordinator waits at most for all members to connect to it, in milliseconds. */
export const takeoverMs = 5_000;

/**
 * The delays before a member connects to the coordinator again. The longest delay must stay well below
 * {@link takeoverMs}.
 */
export const reconnectBackoff = { firstMs: 500, longestMs: 1_000 } as const;

/** How long a peer that has opened a link may take to say which zone it joins, in milliseconds. */
export const joinMessageTimeoutMs = 10_000;
