import { checkType, digest, durationMsMax } from "mosaik/internal/adapters";
import { plainKeyLengthMax } from "../config.ts";

// The libraries accept keys and TTLs that a map does not. These functions make them fit.

const hashedPrefix = "#hash:";

/** The key under which a library's key is stored: the key itself, or its hash if it is long. */
export function storedKey(key: string): string {
  // A key that looks like a hash is hashed too. Otherwise a client could choose the stored key of another client.
  if (key.length <= plainKeyLengthMax && !key.startsWith(hashedPrefix)) return key;
  // JSON escapes lone surrogates, which UTF-8 would all turn into the same character.
  return hashedPrefix + digest("mosaik/adapters/key", JSON.stringify(key));
}

/**
 * Rounds a TTL up to whole milliseconds, and cuts it to the 30 years that a map can keep.
 *
 * @returns 0 if the entry has expired already.
 * @throws `TypeError` if the TTL is not a number, and `RangeError` if it is `NaN`.
 */
export function storedTtlMs(name: string, ttlMs: number): number {
  checkType(name, "a number of milliseconds", ttlMs, typeof ttlMs === "number");
  if (Number.isNaN(ttlMs))
    throw new RangeError(`${name} must be a number of milliseconds, got NaN`);
  return Math.min(Math.max(Math.ceil(ttlMs), 0), durationMsMax);
}
