import {
  type CollectionRef,
  digest,
  encodeHex,
  encodeUtf8,
  isMosaikError,
  type Logger,
  type Transaction,
} from "mosaik/internal/adapters";
import { idempotencyKeyLengthMax, keptResponseBytesMax, storeGraceMs } from "./config.ts";
import { isJsonObject } from "./json-values.ts";
import { HttpProblem, type HttpReply, invalidRequest, problemOf } from "./problem.ts";
import {
  type RequestRecord,
  RequestRecords,
  type RequestRecordsInit,
  type StoredRequest,
} from "./request-records.ts";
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
  /** The bearer token, to which the key belongs. */
  readonly token: string;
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
  return { key, token: request.token, fingerprint: digest("mosaik/gateway/request", text) };
}

/** A call that is made at most once for its key. */
interface KeyedCall {
  readonly timeoutMs: number;
  /** True if the function may run again when the outcome of a call is unknown. */
  readonly isIdempotent: boolean;
  /** Whether this gateway's node may make the call. No handler checks that for a stored response. */
  isAllowed(): Promise<boolean>;
  run(): Promise<HttpReply>;
}

/** Runs a write in a transaction, unless its key has been used. */
type IdempotentWrite = (
  keyed: KeyedRequest | undefined,
  signal: AbortSignal,
  write: (tx: Transaction) => Promise<HttpReply>,
) => Promise<HttpReply>;

interface IdempotencyInit extends RequestRecordsInit {
  readonly log: Logger;
}

/** Makes a request with an idempotency key take effect once, through all gateways that accept its token. */
export class Idempotency {
  readonly #node: GatewayNode;
  readonly #init: IdempotencyInit;
  /** The records of calls. */
  readonly #records: RequestRecords;

  constructor(node: GatewayNode, init: IdempotencyInit) {
    this.#node = node;
    this.#init = init;
    this.#records = new RequestRecords(init);
  }

  /**
   * Returns a function that runs a write to a collection in one transaction with the record of its key, so that it takes
   * effect exactly once.
   *
   * @throws `RangeError` if the name of the collection leaves no room for that of its records.
   */
  writesTo(target: CollectionRef): IdempotentWrite {
    const records = new RequestRecords(this.#init, target);
    return (keyed, signal, write) => {
      return this.#node.transaction(
        async (tx) => {
          const record = keyed && (await findRecord(records, tx, keyed));
          if (record?.stored?.reply !== undefined) return replay(record.stored.reply);
          const reply = await write(tx);
          if (keyed !== undefined) await record?.store({ fingerprint: keyed.fingerprint, reply });
          return reply;
        },
        { signal },
      );
    };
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
      if (earlier !== undefined) {
        if (await call.isAllowed()) return earlier;
        throw new HttpProblem("NOT_ALLOWED");
      }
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
      const record = await findRecord(this.#records, tx, keyed);
      const { stored } = record;
      if (stored?.reply !== undefined) return replay(stored.reply);
      if (stored !== undefined) {
        if (await record.isRunning()) throw new HttpProblem("IN_PROGRESS");
        // The gateway that made the call was lost before it could store the response.
        if (!call.isIdempotent) throw new HttpProblem("UNKNOWN_OUTCOME");
      }
      await record.store({ fingerprint: keyed.fingerprint, owner }, call.timeoutMs + storeGraceMs);
      return undefined;
    });
  }

  /** Stores the response of a call, or frees its key if there is none. It never fails: the client still gets its answer. */
  async #settle(keyed: KeyedRequest, owner: string, reply: HttpReply | undefined): Promise<void> {
    const isTooLarge = encodeUtf8(reply?.body ?? "").byteLength > keptResponseBytesMax;
    const kept = isTooLarge ? new HttpProblem("RESPONSE_NOT_KEPT").reply() : reply;
    try {
      await this.#node.transaction(async (tx) => {
        const record = await this.#records.open(tx, keyed.token, keyed.key);
        // A gateway that was paused for long must not overwrite the attempt that has taken over.
        if (record.stored?.owner !== owner) return;
        if (kept === undefined) await record.delete();
        else await record.store({ fingerprint: keyed.fingerprint, reply: kept });
      });
    } catch (error) {
      const message =
        "the outcome of a call could not be stored, so a retry with its idempotency key may get UNKNOWN_OUTCOME";
      this.#init.log.warn(message, { error });
    }
  }
}

async function findRecord(
  records: RequestRecords,
  tx: Transaction,
  { key, token, fingerprint }: KeyedRequest,
): Promise<RequestRecord> {
  const record = await records.open(tx, token, key);
  if (record.stored !== undefined && record.stored.fingerprint !== fingerprint)
    throw new HttpProblem("IDEMPOTENCY_KEY_REUSED");
  return record;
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
    body,
  };
}
