import type { CacheLimitOptions } from "@mosaik/collections";
import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives";
import type { ClientRateLimitInfo, Options, Store } from "express-rate-limit";
import { defaultNames } from "../config.ts";
import { storedKey, storedTtlMs } from "../stores/limits.ts";
import { openLazily, type StoreNode } from "../stores/open.ts";
import { type Count, type Counters, defineCounters } from "./counters.ts";

/** Options of {@link RateLimitStore}. */
export interface RateLimitStoreOptions {
  /**
   * The name of the map that holds the counters. Limiters with the same name and the same `windowMs` count together,
   * so give each limiter of an application its own name. Default: `"rate-limits"`.
   */
  readonly name?: string | undefined;
  /**
   * The most counters or bytes in the map, such as `{ entries: 100_000, whenFull: "evict" }`. This is not the limit of
   * requests, which is an option of `rateLimit()`. Default: only the quota of the key space.
   */
  readonly limit?: CacheLimitOptions | undefined;
}

const optionNames: OptionNames<RateLimitStoreOptions> = { name: true, limit: true };

/**
 * A store for express-rate-limit that counts the requests of all processes together, exactly once each. A client's
 * window starts with its first request, and the data nodes remove its counter when the window ends.
 *
 * After ten seconds without a majority of the data nodes, its methods reject with `NO_QUORUM`, `UNAVAILABLE` or
 * `UNKNOWN_OUTCOME`. The request then fails, unless the limiter has `passOnStoreError: true`.
 *
 * @example
 * ```ts
 * import { RateLimitStore } from "@mosaik/adapters/express-rate-limit";
 * import express from "express";
 * import { rateLimit } from "express-rate-limit";
 * import { createNode } from "mosaik";
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * express().use(rateLimit({ windowMs: 60_000, limit: 100, store: new RateLimitStore(node) }));
 * ```
 */
export class RateLimitStore implements Store {
  /** Tells express-rate-limit that other stores see the same counters. */
  readonly localKeys = false;
  /** Lets express-rate-limit notice two limiters that count one request in the same map. */
  readonly prefix: string;
  readonly #open: () => Promise<Counters>;
  #windowMs: number | undefined;

  /** It contacts no data node before the first request. @throws `TypeError` or `RangeError` for an invalid option. */
  constructor(node: StoreNode, options: RateLimitStoreOptions = {}) {
    checkOptions("new RateLimitStore()", options, optionNames);
    const { name = defaultNames.rateLimits, limit } = options;
    this.#open = openLazily("new RateLimitStore()", node, defineCounters(name, limit));
    this.prefix = `${name}:`;
  }

  /** Takes the length of the window. `rateLimit()` calls this. @throws `TypeError` unless it is a positive number. */
  init({ windowMs }: Pick<Options, "windowMs">): void {
    checkType("windowMs", "a positive number of milliseconds", windowMs, windowMs > 0);
    this.#windowMs = storedTtlMs("windowMs", windowMs);
  }

  /** Counts a request, and returns the client's count with the end of its window. A key may have any length. */
  async increment(key: string): Promise<ClientRateLimitInfo> {
    const counters = await this.#open();
    return infoOf(await counters.add(this.#keyOf(key), this.#window()));
  }

  /** Takes a request back, for `skipSuccessfulRequests` and `skipFailedRequests`. A count never falls below 0. */
  async decrement(key: string): Promise<void> {
    await (await this.#open()).subtract(this.#keyOf(key));
  }

  /** A client's count and the end of its window, or `undefined` if it has no current window. */
  async get(key: string): Promise<ClientRateLimitInfo | undefined> {
    const count = await (await this.#open()).read(this.#keyOf(key));
    return count && infoOf(count);
  }

  /** Forgets the requests of one client, on every process. */
  async resetKey(key: string): Promise<void> {
    await (await this.#open()).delete(this.#keyOf(key));
  }

  /** Forgets the requests of all clients, for all limiters with this `name`. */
  async resetAll(): Promise<void> {
    await (await this.#open()).clear();
  }

  /** The window is part of the key, so that a counter never has the TTL of another limiter or of an earlier release. */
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
