/**
 * The real clock, randomness and cryptography of a browser. Bundlers pick this version of `@mosaik/primitives/system`
 * automatically.
 *
 * @module
 */

import { ed25519 as curve } from "@noble/curves/ed25519.js";
import { encodeId, isId, peerId } from "../identity/ids.ts";
import type { Ed25519 } from "../identity/keys.ts";
import type { ProcessFacts } from "../identity/node-name.ts";
import type { Random } from "../random.ts";
import type { Host } from "../telemetry/host.ts";
import type { Clock } from "../time/clock.ts";
import { pooledRandom, startTimer } from "./portable.ts";

/**
 * Computes the 32-byte SHA-256 hash in JavaScript, because browsers have no synchronous
 * implementation.
 *
 * @internal
 */
export { sha256 as systemSha256 } from "../identity/ids.ts";

// Verifies strictly by RFC 8032, as OpenSSL does: keys of small order and non-canonical numbers are
// refused.
const strict = { zip215: false };

/** Ed25519 signatures, implemented with `@noble/curves`. */
export const ed25519: Ed25519 = {
  identity(secretKey) {
    if (secretKey.byteLength !== 32)
      throw new RangeError(`a secret key must have 32 bytes, got ${secretKey.byteLength}`);
    const secret = Uint8Array.from(secretKey);
    return {
      peer: peerId(curve.getPublicKey(secret)),
      sign: (bytes) => curve.sign(bytes, secret),
      exportSecretKey: () => Uint8Array.from(secret),
    };
  },
  verify(peer, bytes, signature) {
    try {
      return isId(peer) && curve.verify(signature, bytes, encodeId(peer), strict);
    } catch {
      return false; // no point of the curve, or a signature of another length
    }
  },
};

/** The most bytes that `getRandomValues` fills in one call. */
const fillBytesMax = 65_536;
const waiting: (() => void)[] = [];
let turns: MessagePort | undefined;

/**
 * Creates a port on which each message runs the oldest waiting function, in a new turn of the event
 * loop.
 */
function openTurns(): MessagePort {
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => waiting.shift()?.();
  return port2;
}

/** The clock of the machine. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  after: startTimer,
  soon(run) {
    turns ??= openTurns();
    waiting.push(run);
    turns.postMessage(null);
  },
  load: (importing) => importing,
};

/** Cryptographically secure randomness from the browser. */
export const systemRandom: Random = pooledRandom((bytes) => {
  for (let at = 0; at < bytes.length; at += fillBytesMax) {
    crypto.getRandomValues(bytes.subarray(at, at + fillBytesMax));
  }
});

/**
 * Does nothing: a browser has no diagnostics channels.
 *
 * @internal
 */
export function countRead(_bytes: number): void {}

/**
 * A page has no script, and its host is the site that serves it.
 *
 * @internal
 */
export function processFacts(): ProcessFacts {
  return { script: "page", host: globalThis.location?.hostname ?? "" };
}

/**
 * A host that measures nothing, because browsers delay the timers of hidden pages on purpose.
 *
 * @internal
 */
export function systemHost(_clock: Clock): Host {
  return { id: undefined, watchEventLoop: () => ({ stalls: () => [], close() {} }) };
}
