import type { ClientRateLimitInfo, Options, Store } from "express-rate-limit";
import {
  type CacheLimitOptions,
  checkOptions,
  type OptionNames,
  type SpaceOptions,
  type WaitOptions,
} from "mosaik/internal/adapters";
import { storedKey, storedTtlMs } from "../stores/limits.ts";
import { openOnFirstUse, type StoreNode } from "../stores/open.ts";
import { createTimeLimit, type StoreAccess, type TimeLimit } from "../stores/time-limit.ts";
import { type Count, type Counters, defineCounters } from "./counters.ts";

/** Options of {@link RateLimitStore}. */
export interface RateLimitStoreOptions extends SpaceOptions {
  /**
   * The name of the map that holds the counters, such as `"logins"`. Limiters with the same name and
   * the same `windowMs` share their counters, and keep them when their `limit` changes.
   */
  readonly name: string;
  /**
   * The maximum number of counters or bytes in the map, such as
   * `{ entries: 100_000, whenFull: "evict" }`. This is not the request limit, which is an option of
   * `rateLimit()`. Once the map exists, this option can only raise its limit, and anything else takes
   * `mosaik collections configure`. Default: only the quota of the key space applies.
   */
  readonly limit?: CacheLimitOptions | undefined;
  /**
   * How long a call waits for the data nodes before it fails, in milliseconds. A read fails with `TIMEOUT`, and a write
   * with `UNKNOWN_OUTCOME`. Set it together with `passOnStoreError`.
   * Default: the ten seconds after which every request to the data nodes fails.
   */
  readonly timeoutMs?: number | undefined;
}

const optionNames: OptionNames<RateLimitStoreOptions> = {
  name: true,
  limit: true,
  timeoutMs: true,
  space: true,
};

/**
 * A store for express-rate-limit that counts the requests of all processes together, exactly once each. A client's
 * window starts with its first request, and the data nodes remove its counter when the window ends.
 *
 * After ten seconds without a majority of the data nodes, its methods reject with `NO_QUORUM`, `UNAVAILABLE` or
 * `UNKNOWN_OUTCOME`. The request then fails, unless the limiter has `passOnStoreError: true`.
 *
 * Simultaneous requests share a commit. A client whose counter was evicted starts again at zero. With tickets, the
 * node needs the grant `write:collection:NAME` for the `name` of the store.
 *
 * @example
 * ```ts
 * import { RateLimitStore } from "@mosaik/adapters/express-rate-limit";
 * import express from "express";
 * import { rateLimit } from "express-rate-limit";
 * import { createNode } from "mosaik";
 *
 * const node = await createNode({ network: "shop", data: "memory" });
 * const store = new RateLimitStore(node, { name: "api-requests" });
 * express().use(rateLimit({ windowMs: 60_000, limit: 100, store }));
 * ```
 */
export class RateLimitStore implements Store {
  /** Tells express-rate-limit that other stores see the same counters. */
  readonly localKeys = false;
  readonly #open: () => Promise<Counters>;
  readonly #withinTime: TimeLimit;
  readonly #name: string;
  #windowMs: number | undefined;

  /**
   * Creates the store. It does not contact the data nodes until the first request.
   *
   * @throws `TypeError` or `RangeError` if `name` is missing or an option is invalid.
   */
  constructor(node: StoreNode, options: RateLimitStoreOptions) {
    checkOptions("new RateLimitStore()", options, optionNames);
    if (options?.name === undefined) {
      throw new TypeError(
        'a RateLimitStore needs a name, as in new RateLimitStore(node, { name: "logins" }): give each limiter its own name, or several the same name if they should count together',
      );
    }
    const { name, limit, timeoutMs, space } = options;
    this.#open = openOnFirstUse(
      "new RateLimitStore()",
      node,
      defineCounters(name, limit, space),
      limit,
    );
    this.#withinTime = createTimeLimit(node.data.client.context.clock, name, timeoutMs);
    this.#name = name;
  }

  /** Lets express-rate-limit notice two limiters that count one request with the same counter. */
  get prefix(): string {
    return this.#windowMs === undefined ? `${this.#name}:` : `${this.#name}:${this.#windowMs}:`;
  }

  /**
   * Sets the length of the window. `rateLimit()` calls this.
   *
   * @throws `RangeError` if `windowMs` is not positive.
   */
  init({ windowMs }: Pick<Options, "windowMs">): void {
    if (!(windowMs > 0)) {
      throw new RangeError(`windowMs must be a positive number of milliseconds, got ${windowMs}`);
    }
    this.#windowMs = storedTtlMs("windowMs", windowMs);
  }

  /** Counts a request, and returns the client's count with the end of its window. A key may have any length. */
  async increment(key: string): Promise<ClientRateLimitInfo> {
    return infoOf(
      await this.#use("write", (counters, wait) =>
        counters.add(this.#keyOf(key), this.#window(), wait),
      ),
    );
  }

  /**
   * Subtracts a request from a client's count, for `skipSuccessfulRequests` and
   * `skipFailedRequests`. A count never falls below 0.
   */
  async decrement(key: string): Promise<void> {
    await this.#use("write", (counters, wait) => counters.subtract(this.#keyOf(key), wait));
  }

  /**
   * Returns a client's count and the end of its window, or `undefined` if the client has no current
   * window.
   */
  async get(key: string): Promise<ClientRateLimitInfo | undefined> {
    const count = await this.#use("read", (counters, wait) =>
      counters.read(this.#keyOf(key), wait),
    );
    return count && infoOf(count);
  }

  /** Forgets the requests of one client, on every process. */
  async resetKey(key: string): Promise<void> {
    await this.#use("write", (counters, wait) => counters.delete(this.#keyOf(key), wait));
  }

  /** Forgets the requests of all clients, for all limiters with this `name`. */
  async resetAll(): Promise<void> {
    await this.#use("write", (counters, wait) => counters.clear(wait));
  }

  #use<Result>(
    access: StoreAccess,
    work: (counters: Counters, wait: WaitOptions) => Promise<Result>,
  ): Promise<Result> {
    return this.#withinTime(access, async (wait) => work(await this.#open(), wait));
  }

  /** A key begins with the window, so that a counter never has the TTL of another limiter or of an earlier release. */
  #keyOf(key: string): string {
    // Key generators also return numbers, such as the id of a user.
    return `${this.#window()}:${storedKey(String(key))}`;
  }

  #window(): number {
    if (this.#windowMs !== undefined) return this.#windowMs;
    throw new TypeError(
      "this RateLimitStore has no window: pass it to rateLimit() with a positive windowMs, or call its init()",
    );
  }
}

/** The library compares `resetTime` with `Date.now()`, so it must be on that clock, whatever the data nodes' time is. */
function infoOf({ hits, leftMs }: Count): ClientRateLimitInfo {
  return {
    totalHits: hits,
    resetTime: leftMs === undefined ? undefined : new Date(Date.now() + leftMs),
  };
}
