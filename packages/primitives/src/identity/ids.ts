import { blake3 } from "@noble/hashes/blake3.js";
import { sha256 as nobleSha256 } from "@noble/hashes/sha2.js";
import { decodeHex, encodeHex, encodeUtf8 } from "../bytes.ts";

/**
 * A 32-byte hash or key, written as 64 lower-case hexadecimal digits so that it can be the key of a
 * `Map`.
 */
export type Digest = string & { readonly __digest: never };

/**
 * Computes the BLAKE3 hash of a domain and some parts. Each input is prefixed with its length, so
 * different lists of parts never produce the same bytes, and hashes from different domains never
 * collide.
 * @example
 * ```ts
 * import { digest } from "@mosaik/primitives";
 *
 * console.log(digest("example", "ab", "c") === digest("example", "a", "bc")); // false
 * ```
 */
export function digest(domain: string, ...parts: readonly (string | Uint8Array)[]): Digest {
  const hash = blake3.create({ dkLen: 32 });
  for (const part of [domain, ...parts]) {
    const bytes = typeof part === "string" ? encodeUtf8(part) : part;
    const length = new Uint8Array(4);
    new DataView(length.buffer).setUint32(0, bytes.byteLength);
    hash.update(length).update(bytes);
  }
  return encodeHex(hash.digest()) as Digest; // the one place that makes a digest
}

/**
 * Computes the 32-byte SHA-256 hash of some bytes. It takes a third of the time of {@link digest},
 * so use it for large data, or if other programs must check the hash. It has no domain, so the
 * context must make clear what was hashed.
 * @example
 * ```ts
 * import { encodeHex, encodeUtf8, sha256 } from "@mosaik/primitives/internal";
 *
 * console.log(encodeHex(sha256(encodeUtf8("abc"))).slice(0, 8)); // ba7816bf
 * ```
 */
export function sha256(bytes: Uint8Array): Uint8Array {
  return nobleSha256(bytes);
}

/** The id of a network. */
export type NetworkId = Digest & { readonly __id: "network" };
/**
 * The id of a node: its Ed25519 public key, as 64 lower-case hexadecimal digits. Read your own from
 * `node.peer`.
 */
export type PeerId = Digest & { readonly __id: "peer" };
/** The id of a stream. */
export type StreamId = Digest & { readonly __id: "stream" };
/** The id of a group. */
export type GroupId = Digest & { readonly __id: "group" };
/** Derives the id of a network from its name. */
export function networkId(name: string): NetworkId {
  return digest("mosaik/network", name) as NetworkId; // branded by its domain
}

/** Derives the id of a stream from its name. */
export function streamId(name: string): StreamId {
  return digest("mosaik/stream", name) as StreamId; // branded by its domain
}

/**
 * Converts a 32-byte Ed25519 public key to a peer id.
 *
 * @throws `RangeError` if the key does not have 32 bytes.
 */
export function peerId(publicKey: Uint8Array): PeerId {
  return decodeId<PeerId>(publicKey);
}

/** Converts an id to the 32 bytes that are sent over the wire. */
export function encodeId(id: Digest): Uint8Array {
  return decodeHex(id);
}

/**
 * Converts 32 bytes from the wire to an id.
 *
 * @throws `RangeError` if there are not exactly 32 bytes.
 */
export function decodeId<Id extends Digest = Digest>(bytes: Uint8Array): Id {
  if (bytes.byteLength !== 32)
    throw new RangeError(`an id must have 32 bytes, got ${bytes.byteLength}`);
  return encodeHex(bytes) as Id; // the caller names which id the protocol says stands here
}

/** True if the text has the form of an id: 64 lower-case hexadecimal digits. */
export function isId(text: string): text is Digest {
  return /^[0-9a-f]{64}$/.test(text);
}

/**
 * Returns the first eight digits of an id, for logs and user interfaces.
 *
 * @example
 * ```ts
 * console.log(`node ${shortId(node.peer)} has started`);
 * ```
 */
export function shortId(id: Digest): string {
  return id.slice(0, 8);
}
