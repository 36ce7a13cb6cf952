// This store implements the interface of Keyv 5, which Keyv 6 wraps by itself. The interface of version 6 passes an absolute
// time in the argument in which version 5 passes a duration, so it would need a second class.

import type { KeyvEntry } from "keyv";
import {
  type CacheLimitOptions,
  type Clock,
  cborCodec,
  checkOptions,
  checkType,
  defineMap,
  isMosaikError,
  type Logger,
  type OptionNames,
  outside,
  pageEntriesMax,
  type SharedMap,
  type SpaceOptions,
  type WaitOptions,
  waitAtMost,
} from "mosaik/internal/adapters";
import * as v from "valibot";
import { defaultNames, failureLogIntervalMs, staleKeysMax, staleWaitMsDefault } from "../config.ts";
import { storedKey, storedTtlMs } from "../stores/limits.ts";
import { openOnFirstUse, type StoreNode } from "../stores/open.ts";
import { createTimeLimit, type StoreAccess, type TimeLimit } from "../stores/time-limit.ts";
import { type EntryKey, StaleKeys } from "./stale-keys.ts";

/** Options of {@link KeyvStore}. */
export interface KeyvStoreOptions extends SpaceOptions {
  /** The name of the map that holds the entries of all namespaces. Default: `"keyv"`. */
  readonly name?: string | undefined;
  /**
   * The maximum number of entries or bytes. Give a cache a limit such as
   * `{ bytes: 50e6, whenFull: "evict" }`, so that it cannot fill the key space. A limit requires a
   * `name`, and all stores with that name need the same limit. Once the map exists, this option can
   * only raise its limit, and anything else takes `mosaik collections configure`. Default: only the
   * quota of the key space applies.
   */
  readonly limit?: CacheLimitOptions | undefined;
  /**
   * How long a call waits for the data nodes before it fails, in milliseconds. A read fails with `TIMEOUT`, and a write
   * with `UNKNOWN_OUTCOME`. It does not apply to `clear()` and `iterator()`.
   * Default: the ten seconds after which every request to the data nodes fails.
   */
  readonly timeoutMs?: number | undefined;
}

const optionNames: OptionNames<KeyvStoreOptions> = {
  name: true,
  limit: true,
  timeoutMs: true,
  space: true,
};

/** Keyv 5 and cache-manager drop the error of a `get`, so without this warning a failure would look like a cold cache. */
const failedCallMessage = "a call of a Keyv store has failed";

const keySchema = v.tuple([v.string(), v.string()]);
/** Keyv's text as it is. If the key was hashed, the original key is kept beside the text, for the iterator. */
const valueSchema = v.union([v.string(), v.object({ key: v.string(), text: v.string() })]);

type EntryValue = v.InferOutput<typeof valueSchema>;
type KeyvEntries = SharedMap<EntryKey, EntryValue>;

/**
 * A store for Keyv 5 and 6, and so for cache-manager and NestJS, that keeps its entries in a shared map. Every process
 * reads the latest value, and expired entries are removed by the data nodes. Give each Keyv its own store:
 * a second Keyv with another namespace throws a `TypeError`. If a Keyv 6 without a namespace is given the store of a Keyv
 * that has one, the calls of both fail with a `TypeError`, because the store cannot tell them apart.
 *
 * Its methods reject with `NO_QUORUM`, `UNAVAILABLE` or `UNKNOWN_OUTCOME` after ten seconds without a majority of the
 * data nodes, with `TOO_LARGE` for a value of more than 500 KiB, and with `QUOTA_EXCEEDED`. Keyv often turns an error
 * into a cache miss, so the store also logs a warning, at most every ten seconds.
 *
 * If a `set` or a `delete` fails, the store deletes the earlier value as soon as it can, and this node no longer reads it.
 *
 * That deletion also removes a value that another process has stored in the meantime.
 *
 * In an outage, Keyv 5 reports a miss and Keyv 6 rejects, whereas **a `set` of cache-manager resolves as if it had
 * succeeded**, unless its Keyv has `throwOnErrors: true`. Its `wrap` waits twice as long as one call. Keyv 5 and Keyv
 * 6 do not see each other's entries.
 *
 * A `limit` applies to the whole map of that `name`, with all its namespaces. Give all stores with the same name the
 * same limit, and keep entries that must not be evicted under another name.
 *
 * With tickets, the node needs the grant `write:collection:keyv`, or that for the `name` of the store.
 *
 * @example
 * ```ts
 * import { KeyvStore } from "@mosaik/adapters/keyv";
 * import Keyv from "keyv";
 * import { createNode } from "mosaik";
 *
 * const node = await createNode({ network: "shop", data: "memory" });
 * const prices = new Keyv({ store: new KeyvStore(node), namespace: "prices" });
 * await prices.set("nail", 3, 60_000);
 * console.log(await prices.get("nail")); // 3
 * ```
 */
export class KeyvStore {
  /**
   * Keyv sets this. Keyv 6 leaves namespaces to a store only if it finds this field on it.
   *
   * @throws `TypeError` if it is changed while several Keyv instances have the store.
   */
  declare namespace?: string;
  /** Keyv 5 offers `iterator()` only if a store names one of seven databases here. It has no other effect. */
  readonly opts: Record<string, unknown> = { dialect: "etcd" };
  readonly #name: string;
  readonly #open: () => Promise<KeyvEntries>;
  readonly #withinTime: TimeLimit;
  readonly #stale: StaleKeys;
  readonly #staleWaitMs: number;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #loggedAtMs = new Map<string, number>();
  #namespace: string | undefined;
  #keyvCount = 0;
  /** The numbers of the Keyv instances that have set no namespace, although an earlier Keyv has. */
  readonly #withoutNamespace = new Set<number>();

  /**
   * Creates the store. It does not contact the data nodes until its first use.
   *
   * @throws `TypeError` or `RangeError` if an option is invalid.
   */
  constructor(node: StoreNode, options: KeyvStoreOptions = {}) {
    checkOptions("new KeyvStore()", options, optionNames);
    const { name = defaultNames.keyv, limit, timeoutMs, space } = options;
    const map = defineMap(name, {
      key: keySchema,
      schema: valueSchema,
      codec: cborCodec,
      limit,
      space,
    });
    // Stores in other processes use the default map too, and may hold entries that must not be evicted.
    if (limit !== undefined && options.name === undefined) {
      throw new TypeError(
        'a KeyvStore with a limit needs a name, such as { name: "cache", limit }, because the limit applies to all stores of that name',
      );
    }
    this.#open = openOnFirstUse("new KeyvStore()", node, map, limit);
    const { clock, log } = node.data.client.context;
    this.#name = name;
    this.#withinTime = createTimeLimit(clock, name, timeoutMs);
    this.#stale = StaleKeys.of(node, name, (keys) =>
      outside(async () => (await this.#open()).deleteMany(keys)),
    );
    this.#staleWaitMs = timeoutMs ?? staleWaitMsDefault;
    this.#clock = clock;
    this.#log = log.child("keyv");
    // An accessor of the class could not be optional, as Keyv's types demand under `exactOptionalPropertyTypes`.
    Object.defineProperty(this, "namespace", {
      enumerable: true,
      get: () => this.#namespace,
      set: (namespace: string | undefined) => this.#setNamespace(namespace),
    });
  }

  /**
   * Only for Keyv, which calls this once when it is given the store. The store emits no events, because its methods
   * reject instead.
   */
  on(_event: string, _listener: (...args: never[]) => void): this {
    this.#keyvCount++;
    // A Keyv that has a namespace sets it right after this call.
    if (this.#keyvCount > 1 && this.#namespace !== undefined)
      this.#withoutNamespace.add(this.#keyvCount);
    return this;
  }

  /** Returns the serialized value of a key, or `undefined` if it has none. */
  async get(key: string): Promise<string | undefined> {
    const entryKey = this.#keyOf(key);
    const isStale = this.#isStale(entryKey);
    const value = await this.#use("read", (entries, wait) => entries.get(entryKey, wait));
    return isStale ? undefined : textOf(value);
  }

  /** Returns the serialized values of several keys, in the order of the keys. */
  async getMany(keys: string[]): Promise<(string | undefined)[]> {
    const entryKeys = this.#keysOf(keys);
    const areStale = entryKeys.map((key) => this.#isStale(key));
    const values = await this.#use("read", (entries, wait) => entries.getMany(entryKeys, wait));
    return values.map((value, at) => (areStale[at] ? undefined : textOf(value)));
  }

  /** Returns true if a key has a value. */
  async has(key: string): Promise<boolean> {
    const entryKey = this.#keyOf(key);
    const isStale = this.#isStale(entryKey);
    return (await this.#use("read", (entries, wait) => entries.has(entryKey, wait))) && !isStale;
  }

  /** Returns for each key whether it has a value. */
  async hasMany(keys: string[]): Promise<boolean[]> {
    return Promise.all(keys.map((key) => this.has(key)));
  }

  /**
   * Stores a text under a key of any length. If this fails, the earlier value of the key is deleted.
   *
   * @param ttlMs - rounded up to whole milliseconds. With 0 or `undefined` the entry never expires, and with a negative
   * number it is deleted.
   */
  async set(key: string, text: unknown, ttlMs = 0): Promise<boolean> {
    const entryKey = this.#keyOf(key);
    return this.#write([entryKey], async (entries, wait) => {
      if (typeof text !== "string") {
        throw new TypeError(
          `KeyvStore stores text, but got a value of type ${typeof text}: leave the serialization of Keyv turned on`,
        );
      }
      const value = entryKey[1] === key ? text : { key, text };
      const keptMs = ttlMs === 0 ? undefined : storedTtlMs("the ttl of an entry", ttlMs);
      if (keptMs === 0) await entries.delete(entryKey, wait);
      else await entries.set(entryKey, value, { ...wait, ttlMs: keptMs });
      return true;
    });
  }

  /** Stores several entries, each with its own TTL. It is not atomic. */
  async setMany(entries: KeyvEntry[]): Promise<boolean[]> {
    const writes = entries.map(({ key, value, ttl }) => this.set(key, value, ttl));
    // When the caller learns of one failure, none of the earlier values may be left.
    await Promise.allSettled(writes);
    return Promise.all(writes);
  }

  /** Deletes an entry, and returns whether it existed. */
  async delete(key: string): Promise<boolean> {
    const entryKey = this.#keyOf(key);
    return this.#write([entryKey], (entries, wait) => entries.delete(entryKey, wait));
  }

  /** Deletes several entries, and returns whether all of them existed. Keyv 6 repeats that answer for each key. */
  async deleteMany(keys: string[]): Promise<boolean> {
    const entryKeys = this.#keysOf(keys);
    return this.#write(
      entryKeys,
      async (entries, wait) => (await entries.deleteMany(entryKeys, wait)) === new Set(keys).size,
    );
  }

  /** Deletes the entries of this namespace, a thousand at a time. Entries that are written meanwhile may remain. */
  async clear(): Promise<void> {
    return this.#logFailure(async () => {
      const entries = await this.#open();
      const keys: EntryKey[] = [];
      for await (const key of entries.keys({ prefix: [this.#storedNamespace()] })) {
        keys.push(key);
        if (keys.length === pageEntriesMax) await entries.deleteMany(keys.splice(0));
      }
      await entries.deleteMany(keys);
    });
  }

  /** Yields the keys and texts of this namespace. It reads them in pages, and is not a snapshot. */
  async *iterator(): AsyncGenerator<[key: string, text: string], void> {
    const wasStale = this.#stale.snapshot();
    const entries = await this.#open();
    for await (const [key, value] of entries.entries({ prefix: [this.#storedNamespace()] })) {
      if (wasStale(key)) continue;
      yield typeof value === "string" ? [key[1], value] : [value.key, value.text];
    }
  }

  /** A single Keyv may rename its namespace, and several may share one, but a store cannot tell their calls apart. */
  #setNamespace(namespace: string | undefined): void {
    this.#withoutNamespace.delete(this.#keyvCount);
    if (this.#keyvCount > 1 && namespace !== this.#namespace) {
      throw new TypeError(
        `this KeyvStore already serves a Keyv with the namespace "${this.#namespace ?? ""}", so it cannot also serve "${namespace ?? ""}": create a KeyvStore for each Keyv`,
      );
    }
    this.#namespace = namespace;
  }

  #storedNamespace(): string {
    // Keyv 6 does not say that it has no namespace, so this shows only at the next call, which may be another Keyv's.
    if (this.#withoutNamespace.size > 0) {
      const error = new TypeError(
        `this KeyvStore serves a Keyv with the namespace "${this.#namespace}" and a Keyv without a namespace, whose clear() would delete the entries of both: create a KeyvStore for each Keyv`,
      );
      this.#warn(failedCallMessage, error);
      throw error;
    }
    return storedKey(this.#namespace ?? "");
  }

  #keyOf(key: string): EntryKey {
    checkType("a key of Keyv", "a string", key, typeof key === "string");
    return [this.#storedNamespace(), storedKey(key)];
  }

  #keysOf(keys: readonly string[]): EntryKey[] {
    return keys.map((key) => this.#keyOf(key));
  }

  /** Call it before a read, because the key may be deleted and its mark removed while the answer is on its way. */
  #isStale(key: EntryKey): boolean {
    return this.#stale.markOf(key) !== undefined;
  }

  /** Keyv hides a failed write from most applications, which would then go on reading the value that it was to replace. */
  async #write<Result>(
    keys: readonly EntryKey[],
    work: (entries: KeyvEntries, wait: WaitOptions) => Promise<Result>,
  ): Promise<Result> {
    const write = this.#stale.begin(keys);
    try {
      const result = await this.#use("write", work);
      for (const key of keys) this.#stale.succeed(key, write);
      return result;
    } catch (error) {
      const isRefusal = isRefusalOfValue(error);
      const marks = keys.map((key) => this.#stale.fail(key, write, isRefusal));
      if (marks.includes(undefined)) {
        this.#warn(
          `the writes of more than ${staleKeysMax} keys of a Keyv store have failed, so further keys keep their old values: clear the cache when the data nodes are back`,
          error,
        );
      }
      if (isRefusal) {
        const deleted = Promise.all(marks.map((mark) => mark?.removed.promise));
        await waitAtMost(this.#clock, this.#staleWaitMs, deleted);
      }
      throw error;
    }
  }

  #use<Result>(
    access: StoreAccess,
    work: (entries: KeyvEntries, wait: WaitOptions) => Promise<Result>,
  ): Promise<Result> {
    return this.#logFailure(() =>
      this.#withinTime(access, async (wait) => work(await this.#open(), wait)),
    );
  }

  async #logFailure<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      // The callback of a transaction may wait for `clear` too, which has no time limit.
      return await outside(work);
    } catch (error) {
      this.#warn(failedCallMessage, error);
      throw error;
    }
  }

  #warn(message: string, error: unknown): void {
    const nowMs = this.#clock.monotonic();
    const loggedAtMs = this.#loggedAtMs.get(message) ?? Number.NEGATIVE_INFINITY;
    if (nowMs - loggedAtMs < failureLogIntervalMs) return;
    this.#loggedAtMs.set(message, nowMs);
    this.#log.warn(message, { map: this.#name, error });
  }
}

/** True if a deletion can succeed where this write has failed. In an outage, waiting for it would double the delay. */
function isRefusalOfValue(error: unknown): boolean {
  return (
    !isMosaikError(error) || ["TOO_LARGE", "QUOTA_EXCEEDED", "OVERLOADED"].includes(error.code)
  );
}

function textOf(value: EntryValue | undefined): string | undefined {
  return typeof value === "object" ? value.text : value;
}
