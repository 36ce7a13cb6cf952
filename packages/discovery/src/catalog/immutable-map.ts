import { bucketCount } from "../config.ts";

type Bucket<Key, Value> = ReadonlyMap<Key, Value>;

/**
 * An immutable map. `with` and `without` return a copy that shares all but one bucket with the
 * original.
 *
 * Keys begin with two hexadecimal digits, which choose the bucket. In a catalog of 10,000 peers, a
 * change copies about 300 references. Iteration is in ascending order of the keys, regardless of
 * the order of insertion.
 */
export class ImmutableMap<Key extends string, Value> implements ReadonlyMap<Key, Value> {
  readonly #buckets: readonly (Bucket<Key, Value> | undefined)[];
  /**
   * The buckets that have entries, computed on first use. In a small catalog, most buckets are
   * empty.
   */
  #filled: readonly Bucket<Key, Value>[] | undefined;
  readonly size: number;

  private constructor(buckets: readonly (Bucket<Key, Value> | undefined)[], size: number) {
    this.#buckets = buckets;
    this.size = size;
  }

  /** Returns an empty map. */
  static empty<Key extends string, Value>(): ImmutableMap<Key, Value> {
    return new ImmutableMap<Key, Value>([], 0);
  }

  /** Returns a copy in which the key has this value. */
  with(key: Key, value: Value): ImmutableMap<Key, Value> {
    const bucket = this.#buckets[bucketOf(key)];
    if (bucket?.has(key)) return this.#withBucket(key, new Map(bucket).set(key, value), 0);
    const entries: [Key, Value][] = [...(bucket ?? []), [key, value]];
    entries.sort(([left], [right]) => (left < right ? -1 : 1));
    return this.#withBucket(key, new Map(entries), 1);
  }

  /** Returns a copy without the key. */
  without(key: Key): ImmutableMap<Key, Value> {
    const bucket = this.#buckets[bucketOf(key)];
    if (bucket === undefined || !bucket.has(key)) return this;
    const rest = new Map(bucket);
    rest.delete(key);
    return this.#withBucket(key, rest, -1);
  }

  get(key: Key): Value | undefined {
    return this.#buckets[bucketOf(key)]?.get(key);
  }

  has(key: Key): boolean {
    return this.#buckets[bucketOf(key)]?.has(key) ?? false;
  }

  /** The entries whose keys begin with the two digits of a bucket's number. */
  bucket(index: number): Bucket<Key, Value> {
    return this.#buckets[index] ?? new Map();
  }

  *entries(): Generator<[Key, Value], undefined> {
    for (const bucket of this.#inOrder()) yield* bucket;
  }

  *keys(): Generator<Key, undefined> {
    for (const bucket of this.#inOrder()) yield* bucket.keys();
  }

  *values(): Generator<Value, undefined> {
    for (const bucket of this.#inOrder()) yield* bucket.values();
  }

  [Symbol.iterator](): Generator<[Key, Value], undefined> {
    return this.entries();
  }

  forEach(visit: (value: Value, key: Key, map: ReadonlyMap<Key, Value>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }

  #inOrder(): readonly Bucket<Key, Value>[] {
    this.#filled ??= this.#buckets.filter((bucket) => bucket !== undefined);
    return this.#filled;
  }

  #withBucket(key: Key, bucket: Bucket<Key, Value>, growth: number): ImmutableMap<Key, Value> {
    const buckets =
      this.#buckets.length === 0 ? new Array(bucketCount).fill(undefined) : [...this.#buckets];
    buckets[bucketOf(key)] = bucket.size === 0 ? undefined : bucket;
    return new ImmutableMap(buckets, this.size + growth);
  }
}

/** Returns the bucket of a key, which is its first two digits as a number. */
export function bucketOf(key: string): number {
  return Number.parseInt(key.slice(0, 2), 16);
}
