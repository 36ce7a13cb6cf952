import type { Ed25519 } from "@mosaik/primitives";
import { encodeHex, equalBytes } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";

/** Verified signatures with the bytes that they sign. */
const verified = new Map<string, Uint8Array>();
const verifiedMax = 100_000;

/** Ed25519 for simulations, where all nodes of one process verify the same signatures: each only once. */
export const cachingEd25519: Ed25519 = {
  identity: ed25519.identity,
  verify(peer, bytes, signature) {
    const key = `${peer} ${encodeHex(signature)}`;
    const known = verified.get(key);
    if (known !== undefined && equalBytes(known, bytes)) return true;
    const isValid = ed25519.verify(peer, bytes, signature);
    if (verified.size >= verifiedMax) verified.clear();
    if (isValid) verified.set(key, bytes);
    return isValid;
  },
};
