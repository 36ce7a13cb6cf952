import { hkdf } from "@noble/hashes/hkdf.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { encodeUtf8 } from "../bytes.ts";
import type { MosaikError } from "../error.ts";
import { type Digest, encodeId, type PeerId } from "./ids.ts";

/** The key pair of a node. */
export interface Identity {
  /** The public key: the id of the node. */
  readonly peer: PeerId;
  /**
   * Signs bytes and returns the 64-byte Ed25519 signature (RFC 8032). It is deterministic and
   * synchronous.
   */
  sign(bytes: Uint8Array): Uint8Array;
  /** The 32-byte secret key. **Store it where no other user can read it.** */
  exportSecretKey(): Uint8Array;
}

/** The stored identity of a node, and the other facts that the node must not forget in a restart. */
export interface StoredIdentity {
  /** The node's 32-byte secret key. */
  readonly secretKey: Uint8Array;
  /** The revocations that were stored by the previous run. */
  readonly revocations: readonly string[];
  /** Stores the revocations of the running node, replacing the previous list. */
  keepRevocations(texts: readonly string[]): Promise<void>;
  /**
   * Resolves with an error if the storage is removed or replaced while it is open. Whatever is
   * written after that is lost when the process ends.
   */
  readonly removed: Promise<MosaikError>;
  /** Releases the storage for other processes. Close the node first. Idempotent. */
  close(): Promise<void>;
}

/**
 * Synchronous Ed25519 signatures. `@mosaik/primitives/system` implements it with `node:crypto` in
 * Node.js and with `@noble/curves` in browsers. Both create the same signatures.
 */
export interface Ed25519 {
  /**
   * Creates the identity of a 32-byte secret key.
   *
   * @throws `RangeError` if the key has another length.
   */
  identity(secretKey: Uint8Array): Identity;
  /** Verifies the peer's signature of the bytes. Never throws. */
  verify(peer: PeerId, bytes: Uint8Array, signature: Uint8Array): boolean;
}

/** Derives a 32-byte key for one purpose from a secret, with HKDF-SHA256 (RFC 5869). */
export function deriveKey(secret: Uint8Array, purpose: string): Uint8Array {
  return hkdf(sha256, secret, undefined, encodeUtf8(purpose), 32);
}

/**
 * Computes the 32-byte HMAC-SHA256 (RFC 2104) of the concatenated parts. **Use parts of a fixed
 * length**, or two different lists can have the same HMAC.
 */
export function hmacSha256(key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array {
  const mac = hmac.create(sha256, key);
  for (const part of parts) mac.update(part);
  return mac.digest();
}

/** The facts that a proof of a shared key covers, so that it is valid for one link only. */
export interface Challenge {
  /**
   * The ids that both ends share: the network's id, and the group's id if the key belongs to a
   * group.
   */
  readonly scope: readonly Digest[];
  /** The peers at both ends, as the secure channel authenticated them. */
  readonly dialler: PeerId;
  readonly acceptor: PeerId;
  /** 32 fresh random bytes from each end. */
  readonly diallerNonce: Uint8Array;
  readonly acceptorNonce: Uint8Array;
}

/**
 * Computes the proof that one end of a link knows a shared key. Compare proofs with `equalBytes`.
 *
 * @param claim - A number from 0 to 255 that says what is being proven, such as which end is
 * proving it. A proof of one claim is not valid for another claim.
 */
export function proveKey(key: Uint8Array, claim: number, challenge: Challenge): Uint8Array {
  return hmacSha256(
    key,
    Uint8Array.of(claim),
    ...challenge.scope.map(encodeId),
    encodeId(challenge.dialler),
    encodeId(challenge.acceptor),
    challenge.diallerNonce,
    challenge.acceptorNonce,
  );
}
