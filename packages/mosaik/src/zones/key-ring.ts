import { MosaikError, type Random } from "@mosaik/primitives";
import { concatBytes, encodeHex, encodeUtf8 } from "@mosaik/primitives/internal";
import { xchacha20poly1305 } from "@noble/ciphers/chacha.js";
import { keysMax } from "./config.ts";
import type { ZoneKey } from "./wire.ts";

const keyIdBytes = 8;
const nonceBytes = 24;

/**
 * The keys of a zone on one node, oldest first.
 *
 * Encrypted bytes are the id of the key, a random nonce, and the output of XChaCha20-Poly1305. Its nonces are so long
 * that random ones never repeat, so members need not agree on them.
 */
export class KeyRing {
  readonly #random: Random;
  readonly #keys = new Map<string, ZoneKey>();
  #current: ZoneKey | undefined;

  constructor(random: Random) {
    this.#random = random;
  }

  /** All keys. */
  get keys(): ZoneKey[] {
    return [...this.#keys.values()];
  }

  /** The key that encrypts; `undefined` before the node has one. */
  get current(): ZoneKey | undefined {
    return this.#current;
  }

  /** Adds a new key, and does not use it yet. */
  create(): ZoneKey {
    const key = { id: this.#random.bytes(keyIdBytes), secret: this.#random.bytes(32) };
    this.add([key]);
    return key;
  }

  /** Adds keys, and forgets the oldest above the limit. Returns true if one of them is new. */
  add(keys: readonly ZoneKey[]): boolean {
    const added = keys.filter(({ id }) => !this.#keys.has(encodeHex(id)));
    for (const key of added) this.#keys.set(encodeHex(key.id), key);
    for (const [id, key] of this.#keys) {
      if (this.#keys.size <= keysMax) break;
      if (key !== this.#current) this.#keys.delete(id);
    }
    return added.length > 0;
  }

  /** Encrypts with a key from now on. Ignores one that was not added. */
  use(id: Uint8Array): void {
    this.#current = this.#keys.get(encodeHex(id)) ?? this.#current;
  }

  /**
   * Encrypts bytes. `purpose` is authenticated, so decrypting needs the same purpose.
   *
   * @throws `NOT_ALLOWED` if the node has no key.
   */
  encrypt(bytes: Uint8Array, purpose: string): Uint8Array {
    if (this.#current === undefined) {
      throw new MosaikError("NOT_ALLOWED", "this node has no key of the zone: join it first", {
        detail: "zone-key",
      });
    }
    const { id, secret } = this.#current;
    const nonce = this.#random.bytes(nonceBytes);
    const cipher = xchacha20poly1305(secret, nonce, encodeUtf8(purpose));
    return concatBytes(id, nonce, cipher.encrypt(bytes));
  }

  /**
   * Decrypts bytes of {@link KeyRing.encrypt}, of any member.
   *
   * @throws `NOT_ALLOWED` if this node does not have the key, or `VERIFICATION_FAILED` if they were
   * changed, or encrypted for another purpose.
   */
  decrypt(bytes: Uint8Array, purpose: string): Uint8Array {
    const id = encodeHex(bytes.subarray(0, keyIdBytes));
    const key = this.#keys.get(id);
    if (key === undefined) {
      const message = `this node does not have the key ${id} of the zone: it was not a member at the time`;
      throw new MosaikError("NOT_ALLOWED", message, { detail: "zone-key" });
    }
    const start = keyIdBytes + nonceBytes;
    try {
      const nonce = bytes.subarray(keyIdBytes, start);
      return xchacha20poly1305(key.secret, nonce, encodeUtf8(purpose)).decrypt(
        bytes.subarray(start),
      );
    } catch (cause) {
      const message = "the encrypted bytes were changed, or belong to something else";
      throw new MosaikError("VERIFICATION_FAILED", message, { cause });
    }
  }
}
