/** The maps that the stores use unless they are given a `name`. */
export const defaultNames = {
  sessions: "sessions",
  rateLimits: "rate-limits",
  keyv: "keyv",
} as const;

/** How long an idle session is kept if its cookie has no expiry, in milliseconds: 24 hours. */
export const sessionTtlMsDefault = 86_400_000;
/** How far the expiry of a session must move before it is written again, in milliseconds. */
export const touchAfterMsDefault = 60_000;
/** The same as a share of the session's lifetime, so that a short session does not expire while it is in use. */
export const touchAfterShareMax = 0.1;

/**
 * The longest key that is stored as it is, in UTF-16 code units. Longer keys are hashed. A unit takes up to three bytes,
 * so a namespace and a key of this length fit into one key of a map.
 */
export const plainKeyLengthMax = 250;
/** A Keyv store logs at most one failure in this time, in milliseconds. */
export const failureLogIntervalMs = 10_000;
