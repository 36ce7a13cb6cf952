import type { BackoffPolicy } from "mosaik/internal/adapters";

/** The maps that the stores use unless they are given a `name`. */
export const defaultNames = {
  sessions: "sessions",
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
/**
 * How many keys of failed writes a node remembers for each Keyv map, until it can delete them. That takes some
 * tens of megabytes. Further keys keep their old values, and the store logs that.
 */
export const staleKeysMax = 100_000;
/** When a node tries again to delete those keys. Other processes can read the old values until then. */
export const staleRetryBackoff: BackoffPolicy = { firstMs: 20, longestMs: 500 };
/** How long a refused write waits for that deletion unless the store has a `timeoutMs`, in milliseconds. */
export const staleWaitMsDefault = 10_000;
