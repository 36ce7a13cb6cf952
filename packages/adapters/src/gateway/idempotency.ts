import {
  decodeUtf8,
  digest,
  encodeHex,
  encodeUtf8,
  isMosaikError,
  type Logger,
  type Random,
} from "@mosaik/primitives";
import type { Transaction } from "@mosaik/store";
import { defineMap } from "@mosaik/store";
import * as v from "valibot";
import { idempotencyKeyLengthMax, keptResponseBytesMax, storeGraceMs } from "./config.ts";
import { isJsonObject } from "./json-values.ts";
import { HttpProblem, type HttpReply, invalidRequest, problemOf } from "./problem.ts";
import type { GatewayNode, Parameter, RouteRequest } from "./route.ts";

const keyPattern = `^[!-~]{1,${idempotencyKeyLengthMax}}$`;

/** The `Idempotency-Key` header. */
export const idempotencyKey: Parameter = {
  name: "Idempotency-Key",
  in: "header",
  description:
    "A unique value, such as a UUID. A repeated request with this key has no further effect, and gets the first response.",
  schema: { type: "string", pattern: keyPattern },
};

/** A request that has an idempotency key. */
export interface KeyedRequest {
  readonly key: string;
  /** A digest of everything that decides what the request does. */
  readonly fingerprint: string;
}

/**
 * The idempotency key of a request, if it has one.
 *
 * @param parameters - those that change what the request does.
 * @throws a problem if the key is malformed.
 */
export function keyOf(
  request: RouteRequest,
  parameters: readonly Parameter[] = [],
): KeyedRequest | undefined {
  const key = request.text(idempotencyKey);
  if (key === undefined) return undefined;
  if (!new RegExp(keyPattern).test(key)) {
    const message = `expected 1 to ${idempotencyKeyLengthMax} ASCII characters without spaces`;
    throw invalidRequest({ in: "header", path: [idempotencyKey.name], message });
  }
  const content = {
    target: request.target,
    parameters: parameters.map(request.text),
    body: request.body,
  };
  // A client that serializes its body again for the retry may order the fields differently.
  const text = JSON.stringify(content, (_, value: unknown) =>
    isJsonObject(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
  return { key, fingerprint: digest("mosaik/gateway/request", text) };
}

const StoredRequest = v.object({
  fingerprint: v.string(),
  /** The attempt that has claimed the key for a call. */
  owner: v.optional(v.string()),
  /** Absent until the outcome is known. */
  reply: v.optional(
    v.object({
      status: v.number(),
      headers: v.record(v.string(), v.string()),
      body: v.optional(v.instance(Uint8Array)),
    }),
  ),
});
type StoredRequest = v.InferOutput<typeof StoredRequest>;

/** A call that is made at most once for its key. */
interface KeyedCall {
  readonly timeoutMs: number;
  /** True if the function may run again when the outcome of a call is unknown. */
  readonly isIdempotent: boolean;
  run(): Promise<HttpReply>;
}

interface IdempotencyInit {
  readonly name: string;
  readonly ttlMs: number;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Remembers the requests with idempotency keys in a map of the key space, so that all gateways of a network know them.
 * `request:KEY` holds a request and its response. `running:KEY` exists while its call may still be answered; it expires
 * by the clock of the data nodes, so the clocks of the gateways do not matter.
 */
export class Idempotency {
  readonly #node: GatewayNode;
  readonly #init: IdempotencyInit;
  readonly #requests: ReturnType<typeof defineMap<string, StoredRequest>>;

  constructor(node: GatewayNode, init: IdempotencyInit) {
    this.#node = node;
    this.#init = init;
    this.#requests = defineMap(init.name, { schema: StoredRequest });
  }

  /** Runs a write in one transaction with the record of its key, so that it takes effect exactly once. */
  write(
    keyed: KeyedRequest | undefined,
    signal: AbortSignal,
    write: (tx: Transaction) => Promise<HttpReply>,
  ): Promise<HttpReply> {
    if (keyed === undefined) return this.#node.transaction(write, { signal });
    return this.#node.transaction(
      async (tx) => {
        const stored = await this.#find(tx, keyed);
        if (stored?.reply !== undefined) return replay(stored.reply);
        const reply = await write(tx);
        await this.#store(tx, keyed, reply);
        return reply;
      },
      { signal },
    );
  }

  /**
   * Makes a call at most once. A call cannot be part of a transaction, so the key is claimed before it, and the response
   * is stored after it. Nothing here follows the client's signal: a client that has lost its connection will retry, and
   * then needs the response.
   */
  async call(keyed: KeyedRequest, call: KeyedCall): Promise<HttpReply> {
    const owner = encodeHex(this.#init.random.bytes(16));
    try {
      const earlier = await this.#claim(keyed, owner, call);
      if (earlier !== undefined) return earlier;
    } catch (error) {
      if (!isMosaikError(error, "UNKNOWN_OUTCOME")) throw error;
      // Only the claim is in doubt. The call was not made, so the key should be free for the retry.
      await this.#settle(keyed, owner, undefined);
      throw new HttpProblem("UNAVAILABLE");
    }
    let reply: HttpReply;
    try {
      reply = await call.run();
    } catch (error) {
      const problem = problemOf(error);
      const mayRepeat =
        didNotRun.has(problem.code) || (call.isIdempotent && problem.code === "UNKNOWN_OUTCOME");
      await this.#settle(keyed, owner, mayRepeat ? undefined : problem.reply());
      throw error;
    }
    await this.#settle(keyed, owner, reply);
    return reply;
  }

  /** Returns the stored response, or `undefined` if the key now belongs to `owner`. */
  #claim(keyed: KeyedRequest, owner: string, call: KeyedCall): Promise<HttpReply | undefined> {
    return this.#node.transaction(async (tx) => {
      const requests = tx.open(this.#requests);
      const stored = await this.#find(tx, keyed);
      if (stored?.reply !== undefined) return replay(stored.reply);
      if (stored !== undefined) {
        if (await requests.has(`running:${keyed.key}`)) throw new HttpProblem("IN_PROGRESS");
        // The gateway that made the call was lost before it could store the response.
        if (!call.isIdempotent) throw new HttpProblem("UNKNOWN_OUTCOME");
      }
      const claim = { fingerprint: keyed.fingerprint, owner };
      const runningMs = call.timeoutMs + storeGraceMs;
      await requests.set(`request:${keyed.key}`, claim, { ttlMs: runningMs + this.#init.ttlMs });
      await requests.set(`running:${keyed.key}`, claim, { ttlMs: runningMs });
      return undefined;
    });
  }

  /** Stores the response of a call, or frees its key if there is none. It never fails: the client still gets its answer. */
  async #settle(keyed: KeyedRequest, owner: string, reply: HttpReply | undefined): Promise<void> {
    const isTooLarge = encodeUtf8(reply?.body ?? "").byteLength > keptResponseBytesMax;
    const kept = isTooLarge ? new HttpProblem("RESPONSE_NOT_KEPT").reply() : reply;
    try {
      await this.#node.transaction(async (tx) => {
        const requests = tx.open(this.#requests);
        // A gateway that was paused for long must not overwrite the attempt that has taken over.
        if ((await requests.get(`request:${keyed.key}`))?.owner !== owner) return;
        await requests.delete(`running:${keyed.key}`);
        if (kept === undefined) await requests.delete(`request:${keyed.key}`);
        else await this.#store(tx, keyed, kept);
      });
    } catch (error) {
      const message =
        "the outcome of a call could not be stored, so a retry with its idempotency key may get UNKNOWN_OUTCOME";
      this.#init.log.warn(message, { error });
    }
  }

  async #find(
    tx: Transaction,
    { key, fingerprint }: KeyedRequest,
  ): Promise<StoredRequest | undefined> {
    const stored = await tx.open(this.#requests).get(`request:${key}`);
    if (stored !== undefined && stored.fingerprint !== fingerprint)
      throw new HttpProblem("IDEMPOTENCY_KEY_REUSED");
    return stored;
  }

  #store(
    tx: Transaction,
    { key, fingerprint }: KeyedRequest,
    { status, headers, body }: HttpReply,
  ): Promise<void> {
    // As bytes, the body is not escaped a second time.
    const reply = {
      status,
      headers,
      body: body === undefined ? undefined : new Uint8Array(encodeUtf8(body)),
    };
    return tx
      .open(this.#requests)
      .set(`request:${key}`, { fingerprint, reply }, { ttlMs: this.#init.ttlMs });
  }
}

/** The codes with which a call fails only if no handler has run it. */
const didNotRun: ReadonlySet<HttpProblem["code"]> = new Set([
  "UNAVAILABLE",
  "OVERLOADED",
  "CLOSED",
  "NOT_ALLOWED",
  "INVALID_VALUE",
  "TOO_LARGE",
]);

function replay({ status, headers, body }: NonNullable<StoredRequest["reply"]>): HttpReply {
  return {
    status,
    headers: { ...headers, "idempotent-replayed": "true" },
    body: body && decodeUtf8(body),
  };
}
