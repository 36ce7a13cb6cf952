import { xchacha20poly1305 } from "@noble/ciphers/chacha.js";
import {
  type CollectionDefinition,
  type CollectionRef,
  cborCodec,
  concatBytes,
  defineAttachedMap,
  defineMap,
  deriveKey,
  durationMsMax,
  encodeHex,
  encodeUtf8,
  type Random,
  type Transaction,
  type TransactionMap,
} from "mosaik/internal/adapters";
import * as v from "valibot";
import { HttpProblem } from "./problem.ts";

const StoredRequest = v.object({
  fingerprint: v.string(),
  /** The attempt that has claimed the key for a call. */
  owner: v.optional(v.string()),
  /** Absent until the outcome is known. */
  reply: v.optional(
    v.object({
      status: v.number(),
      headers: v.record(v.string(), v.string()),
      body: v.optional(v.string()),
    }),
  ),
});

/** What is remembered of a request with an idempotency key. */
export type StoredRequest = v.InferOutput<typeof StoredRequest>;

/** The record of one idempotency key, within a transaction. */
export interface RequestRecord {
  readonly stored: StoredRequest | undefined;
  /** Whether its call may still be answered. This ends by the clock of the data nodes, not of a gateway. */
  isRunning(): Promise<boolean>;
  /** Stores a request. With `runningMs`, it counts as running for that long, and is kept that much longer. */
  store(request: StoredRequest, runningMs?: number): Promise<void>;
  delete(): Promise<void>;
}

/** Where, for how long and for whom requests are remembered. */
export interface RequestRecordsInit {
  readonly name: string;
  /** The space for the records of calls. */
  readonly space: string | undefined;
  readonly ttlMs: number;
  readonly tokens: readonly string[];
  readonly random: Random;
}

const nonceBytes = 24;
const mapOptions = { schema: v.instance(Uint8Array) };

/**
 * Keeps the requests with idempotency keys for one collection, or for all functions, in a map. A record belongs to the token
 * of its request: its address and its encryption key are derived from that token, so other users of
 * the map can neither read nor forge it, nor take its key in advance.
 */
export class RequestRecords {
  readonly #init: RequestRecordsInit;
  readonly #map: CollectionDefinition<unknown, TransactionMap<string, Uint8Array>>;

  /**
   * @param target - the collection that the requests write to. Its records are attached to it, so that they can share a
   * transaction with it wherever it has moved.
   */
  constructor(init: RequestRecordsInit, target?: CollectionRef) {
    const { name, space } = init;
    this.#init = init;
    this.#map = target
      ? defineAttachedMap(target, name, mapOptions)
      : defineMap(name, { ...mapOptions, space });
  }

  /** @throws a problem if the record has been tampered with. */
  async open(tx: Transaction, token: string, key: string): Promise<RequestRecord> {
    const own = await this.#openFor(tx, token, key);
    if (own.stored !== undefined) return own;
    // While tokens are rotated, a retry may come with another token than the first attempt.
    for (const other of this.#init.tokens.filter((each) => each !== token)) {
      const record = await this.#openFor(tx, other, key);
      if (record.stored !== undefined) return record;
    }
    return own;
  }

  async #openFor(tx: Transaction, token: string, key: string): Promise<RequestRecord> {
    const { ttlMs, random } = this.#init;
    const derive = (purpose: string) =>
      deriveKey(encodeUtf8(token), `mosaik/gateway/${purpose}/${key}`);
    const [address, secret] = [encodeHex(derive("address")), derive("secret")];
    const [request, running] = [`request:${address}`, `running:${address}`];
    const map = tx.open(this.#map);
    const sealed = await map.get(request);
    const stored = sealed && unseal(secret, sealed);
    return {
      stored,
      isRunning: () => map.has(running),
      store: async (value, runningMs = 0) => {
        await map.set(request, seal(secret, value, random), {
          ttlMs: Math.min(runningMs + ttlMs, durationMsMax),
        });
        if (runningMs > 0) await map.set(running, new Uint8Array(), { ttlMs: runningMs });
        else if (stored !== undefined) await map.delete(running);
      },
      delete: async () => {
        await map.delete(request);
        await map.delete(running);
      },
    };
  }
}

function seal(secret: Uint8Array, request: StoredRequest, random: Random): Uint8Array {
  const nonce = random.bytes(nonceBytes);
  return concatBytes(nonce, xchacha20poly1305(secret, nonce).encrypt(cborCodec.encode(request)));
}

function unseal(secret: Uint8Array, sealed: Uint8Array): StoredRequest {
  try {
    const cipher = xchacha20poly1305(secret, sealed.subarray(0, nonceBytes));
    const decoded = cborCodec.decode(cipher.decrypt(sealed.subarray(nonceBytes)));
    return v.parse(StoredRequest, decoded.ok ? decoded.value : undefined);
  } catch {
    // The first request may have taken effect, so the key must not count as free.
    const detail = "Another writer has changed the record of this idempotency key.";
    throw new HttpProblem("UNKNOWN_OUTCOME", { detail });
  }
}
