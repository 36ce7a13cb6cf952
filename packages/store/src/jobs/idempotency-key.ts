import { encodeHex, encodeUtf8, sha256 } from "@mosaik/primitives/internal";

/** Derives a key for other systems from the strings and numbers that identify a piece of work. */
export function idempotencyKeyOf(identity: readonly unknown[]): string {
  // 128 bits are 32 characters, which even the strictest providers accept.
  return encodeHex(sha256(encodeUtf8(JSON.stringify(identity))).subarray(0, 16));
}

/** Under this symbol, an object has the function that returns its identity. */
const identify = Symbol("identify");

interface Identified {
  [identify]: () => readonly unknown[];
}

/** All objects share the getter: with a new one for each, a worker spends several times as long on collecting garbage. */
const lazyKey: PropertyDescriptor = {
  enumerable: true,
  get(this: Identified) {
    return idempotencyKeyOf(this[identify]());
  },
};

/** Gives an object a key that is derived only if it is read. It is an own property, so that `{ ...run }` copies it. */
export function withIdempotencyKey<Target extends object>(
  target: Target,
  identity: () => readonly unknown[],
): Target & { readonly idempotencyKey: string } {
  const keyed = target as Target & Identified & { idempotencyKey: string }; // the next lines add both
  keyed[identify] = identity;
  return Object.defineProperty(keyed, "idempotencyKey", lazyKey);
}
