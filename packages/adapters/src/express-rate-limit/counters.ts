import {
  type CacheLimitOptions,
  type CollectionDefinition,
  type CollectionRef,
  call,
  defineMap,
  encodeKey,
  getTtl,
  incrementEntry,
  isMosaikError,
  type KeyspaceClient,
  type SharedMap,
  type WaitOptions,
} from "mosaik/internal/adapters";
import * as v from "valibot";

/** The hits of one client in its current window, and the milliseconds until that window ends. */
export interface Count {
  readonly hits: number;
  readonly leftMs: number | undefined;
}

/** Defines an ordinary map of numbers, with a handle that counts in windows. */
export function defineCounters(
  name: string,
  limit: CacheLimitOptions | undefined,
  space: string | undefined,
): CollectionDefinition<Counters> {
  const map = defineMap(name, { schema: v.number(), limit, space });
  const withoutHandleTypes: Omit<typeof map, symbol> = map;
  return {
    ...withoutHandleTypes,
    createHandle: (client) => new Counters(client, map, map.createHandle(client)),
  };
}

/** Counters that start with their first hit and expire when their window ends. */
export class Counters {
  readonly #client: KeyspaceClient;
  readonly #collection: CollectionRef;
  readonly #map: SharedMap<string, number>;

  constructor(client: KeyspaceClient, collection: CollectionRef, map: SharedMap<string, number>) {
    this.#client = client;
    this.#collection = collection;
    this.#map = map;
  }

  /** Counts a hit. The TTL is read in the same write, which saves a round trip and cannot see the next window. */
  async add(key: string, windowMs: number, wait: WaitOptions): Promise<Count> {
    const encoded = encodeKey(key);
    const increment = { key: encoded, by: 1, bounds: [], created: windowMs };
    const { outputs } = await this.#client.write(
      [call(this.#collection, incrementEntry, increment), call(this.#collection, getTtl, encoded)],
      wait,
    );
    const [hits, leftMs] = outputs as [number, number | null]; // the outputs of those calls
    return { hits, leftMs: leftMs ?? undefined };
  }

  /** Takes a hit back. If its window has ended, this must not give the next window a negative count. */
  async subtract(key: string, wait: WaitOptions): Promise<void> {
    const bounds = [["at least", 0] as const];
    const decrement = { key: encodeKey(key), by: -1, bounds, created: null };
    try {
      await this.#client.run(call(this.#collection, incrementEntry, decrement), wait);
    } catch (error) {
      if (!isMosaikError(error, "REJECTED")) throw error;
    }
  }

  async read(key: string, wait: WaitOptions): Promise<Count | undefined> {
    const [hits, leftMs] = await Promise.all([this.#map.get(key, wait), this.#map.ttl(key, wait)]);
    if (hits === undefined || leftMs === undefined) return undefined;
    return { hits, leftMs: Number.isFinite(leftMs) ? leftMs : undefined };
  }

  async delete(key: string, wait: WaitOptions): Promise<void> {
    await this.#map.delete(key, wait);
  }

  clear(wait: WaitOptions): Promise<void> {
    return this.#map.clear(wait);
  }
}
