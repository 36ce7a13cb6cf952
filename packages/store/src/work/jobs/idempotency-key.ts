import { encodeHex, encodeUtf8, sha256 } from "@mosaik/primitives/internal";

/** Derives a key for other systems from the strings and numbers that identify a piece of work. */
export function idempotencyKeyOf(identity: readonly unknown[]): string {
  // 128 bits are 32 characters, which even the strictest providers accept.
  return encodeHex(sha256(encodeUtf8(JSON.stringify(identity))).subarray(0, 16));
}
