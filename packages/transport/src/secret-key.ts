import { decodeHex } from "@mosaik/primitives/internal";
import { fromBase64Url } from "./base64url.ts";

/** The start of a key in libp2p's format: its type, and the length of the secret and the public key. */
export const libp2pKeyHead: Uint8Array = /* @__PURE__ */ Uint8Array.of(0x08, 0x01, 0x12, 0x40);

/**
 * Parses the 32-byte secret key of a node from hex, base64 or libp2p's format. Returns `undefined`
 * if the text has none of these formats.
 */
export function parseSecretKey(text: string): Uint8Array | undefined {
  const trimmed = text.trim();
  if (/^[0-9a-f]{64}$/i.test(trimmed)) return decodeHex(trimmed);
  const bytes = fromBase64Url(trimmed); // it reads plain base64 too
  if (bytes?.byteLength === 32) return bytes;
  const isLibp2p =
    bytes?.byteLength === 68 && libp2pKeyHead.every((byte, at) => bytes[at] === byte);
  return isLibp2p ? bytes.slice(4, 36) : undefined;
}
