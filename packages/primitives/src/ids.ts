import { blake3 } from "@noble/hashes/blake3.js";
import { sha256 as nobleSha256 } from "@noble/hashes/sha2.js";
import { decodeHex, encodeHex, encodeUtf8 } from "./bytes.ts";

/** A 32-byte BLAKE3 digest as 64 lower-case hexadecimal digits, so that it can be a Map key. */
export type Digest = string & { readonly __digest: never };

/**
 * The BLAKE3 digest of a domain and parts. Each is preceded by its length, so two different lists
 * never run together into the same bytes, and digests of different domains never meet.
 *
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
 * The 32-byte SHA-256 of bytes, in a third of the time of {@link digest}: for large data, or where
 * other programs check it. It has no domains, so its use must say what the bytes are.
 *
 * @example
 * ```ts
 * import { encodeHex, encodeUtf8, sha256 } from "@mosaik/primitives";
 *
 * console.log(encodeHex(sha256(encodeUtf8("abc"))).slice(0, 8)); // ba7816bf
 * ```
 */
export function sha256(bytes: Uint8Array): Uint8Array {
  return nobleSha256(bytes);
}

/** The id of a network. */
export type NetworkId = Digest & { readonly __id: "network" };
/** The id of a node: its Ed25519 public key. */
export type PeerId = Digest & { readonly __id: "peer" };
/** The id of a stream. */
export type StreamId = Digest & { readonly __id: "stream" };
/** The id of a group. */
export type GroupId = Digest & { readonly __id: "group" };
/** The id of a network, from its name. */
export function networkId(name: string): NetworkId {
  return digest("mosaik/network", name) as NetworkId; // branded by its domain
}

/** The id of a stream, from its name. */
export function streamId(name: string): StreamId {
  return digest("mosaik/stream", name) as StreamId; // branded by its domain
}

/** The id of a peer, from its 32-byte Ed25519 public key. */
export function peerId(publicKey: Uint8Array): PeerId {
  return decodeId<PeerId>(publicKey);
}

/** The 32 bytes of an id, as sent over the wire. */
export function encodeId(id: Digest): Uint8Array {
  return decodeHex(id);
}

/**
 * The id of 32 bytes from the wire.
 *
 * @throws `RangeError` where there are not 32 of them.
 */
export function decodeId<Id extends Digest = Digest>(bytes: Uint8Array): Id {
  if (bytes.byteLength !== 32)
    throw new RangeError(`an id must have 32 bytes, got ${bytes.byteLength}`);
  return encodeHex(bytes) as Id; // the caller names which id the protocol says stands here
}

/** A type guard for the text of an id: 64 lower-case hexadecimal digits. */
export function isId(text: string): text is Digest {
  return /^[0-9a-f]{64}$/.test(text);
}

/** The first eight digits of an id, for display. */
export function shortId(id: Digest): string {
  return id.slice(0, 8);
}
