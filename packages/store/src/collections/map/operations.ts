import { MosaikError } from "@mosaik/primitives";
import { equalBytes, type Layout, layout, sha256 } from "@mosaik/primitives/internal";
import { pageBytesMax, pageEntriesMax, ttlMsMax } from "../../config.ts";
import { boundWrites } from "../../engine/bound-operations.ts";
import { decodeNumberValue, encodeNumberValue } from "../../engine/encoding/value-format.ts";
import { plainWrites } from "../../engine/entry-operations.ts";
import {
  type AnyOperation,
  defineRead,
  defineWrite,
  type Kind,
  keyLayout,
  type ReadOperation,
  type WriteOperation,
} from "../../engine/operation.ts";
import type { Entry, Key } from "../../engine/table.ts";

// Maps, sets, cells and write-once values keep one entry for each item and no index, so they share their operations.

/**
 * What a write does to the TTL of an entry. A number starts a new TTL of that many milliseconds,
 * `keep` keeps the current TTL, and `forever` removes it.
 */
export type Lifetime = number | "keep" | "forever";

/** The layout of a {@link Lifetime}. */
export const lifetimeLayout: Layout<Lifetime> = layout.either(
  layout.oneOf(["keep", "forever"]),
  layout.uint(1, ttlMsMax),
  (lifetime) => typeof lifetime === "string",
);
const keysLayout = layout.list(keyLayout, pageEntriesMax);

/** When an entry expires after a write. */
export function expiryOf(lifetime: Lifetime, before: Entry | undefined, now: number): number {
  if (lifetime === "keep") return before?.expiresAt ?? 0;
  return lifetime === "forever" ? 0 : now + lifetime;
}

/** Whether there is an entry, without sending its value. */
export const hasEntry: ReadOperation<Key, boolean> = defineRead({
  name: "has",
  keysOf: (key) => [key],
  needs: "read",
  input: keyLayout,
  output: layout.flag,
  run: (table, key) => table.get(key) !== undefined,
});

/** Reads the value of an entry, without its version and its expiry. */
export const getValue: ReadOperation<Key, Uint8Array | undefined> = defineRead({
  name: "value",
  keysOf: (key) => [key],
  needs: "read",
  input: keyLayout,
  output: layout.optional(layout.bytes()),
  run: (table, key) => table.get(key)?.value,
});

/** Reads the values of the first keys, as many as fit into a page. `null` stands for a missing entry. */
export const getValues: ReadOperation<readonly Key[], readonly (Uint8Array | null)[]> = defineRead({
  name: "getMany",
  keysOf: (keys) => keys,
  needs: "read",
  input: keysLayout,
  output: layout.list(layout.nullable(layout.bytes())),
  run: (table, keys) => {
    const values: (Uint8Array | null)[] = [];
    let bytes = 0;
    for (const key of keys) {
      const value = table.get(key)?.value ?? null;
      values.push(value);
      bytes += value?.byteLength ?? 0;
      if (bytes > pageBytesMax) break;
    }
    return values;
  },
});

/** The milliseconds that an entry has left, `null` if it never expires, or `undefined` if there is none. */
export const getTtl: ReadOperation<Key, number | null | undefined> = defineRead({
  name: "ttl",
  keysOf: (key) => [key],
  needs: "read",
  input: keyLayout,
  output: layout.optional(layout.nullable(layout.float)),
  run: (table, key, { now }) => {
    const entry = table.get(key);
    if (entry === undefined) return undefined;
    return entry.expiresAt === 0 ? null : entry.expiresAt - now;
  },
});

/** Entries to store, in order. */
export interface Insertion {
  readonly entries: readonly (readonly [Key, Uint8Array])[];
  readonly lifetime: Lifetime;
}

const insertionLayout = layout.struct({
  entries: layout.list(layout.tuple(keyLayout, layout.bytes()), pageEntriesMax),
  lifetime: lifetimeLayout,
});

/** Stores entries. */
export const setEntries: WriteOperation<Insertion, void> = defineWrite({
  name: "set",
  keysOf: ({ entries }) => entries.map(([key]) => key),
  needs: "write",
  input: insertionLayout,
  output: layout.nothing,
  run: (table, { entries, lifetime }, { now }) => {
    for (const [key, value] of entries) {
      // In a transaction, reading the entry would make a blind write conflict with other writes.
      const before = lifetime === "keep" ? table.get(key) : undefined;
      table.put(key, value, expiryOf(lifetime, before, now));
    }
  },
});

/** Stores the entries whose keys are free, and returns their number. */
export const addEntries: WriteOperation<Insertion, number> = defineWrite({
  name: "add",
  keysOf: ({ entries }) => entries.map(([key]) => key),
  needs: "write",
  input: insertionLayout,
  output: layout.uint(),
  run: (table, { entries, lifetime }, { now }) => {
    let added = 0;
    for (const [key, value] of entries) {
      if (table.get(key) !== undefined) continue;
      table.put(key, value, expiryOf(lifetime, undefined, now));
      added++;
    }
    return added;
  },
});

/** Removes entries, and returns how many there were. */
export const deleteEntries: WriteOperation<readonly Key[], number> = defineWrite({
  name: "deleteMany",
  keysOf: (keys) => keys,
  needs: "write",
  input: keysLayout,
  output: layout.uint(),
  run: (table, keys) => keys.filter((key) => table.delete(key)).length,
});

/** Replaces or removes the TTL of an entry, and returns whether there is such an entry. */
export const expireEntry: WriteOperation<
  { readonly key: Key; readonly lifetime: Lifetime },
  boolean
> = defineWrite({
  name: "expire",
  keysOf: ({ key }) => [key],
  needs: "write",
  allowance: "always",
  input: layout.struct({ key: keyLayout, lifetime: lifetimeLayout }),
  output: layout.flag,
  run: (table, { key, lifetime }, { now }) => {
    const entry = table.get(key);
    if (entry === undefined) return false;
    const expiresAt = expiryOf(lifetime, entry, now);
    if (expiresAt !== entry.expiresAt) table.put(key, entry.value, expiresAt);
    return true;
  },
});

/**
 * An expected value. A large value is given as its hash, because it might not fit into one write
 * together with the new value.
 */
export type Comparison = Uint8Array | { readonly sha256: Uint8Array };

/** The layout of a {@link Comparison}. */
export const comparisonLayout: Layout<Comparison> = layout.either(
  layout.bytes(),
  layout.struct({ sha256: layout.bytes() }),
  (expected) => !("sha256" in expected),
);

/** The input of {@link swapEntry}. `null` stands for a missing entry. */
interface Swap {
  readonly key: Key;
  readonly expected: Comparison | null;
  readonly next: Uint8Array | null;
  readonly lifetime: Lifetime;
}

/** Replaces or removes an entry if it has the expected bytes, and returns true if it did. */
export const swapEntry: WriteOperation<Swap, boolean> = defineWrite({
  name: "swap",
  keysOf: ({ key }) => [key],
  needs: "write",
  input: layout.struct({
    key: keyLayout,
    expected: layout.nullable(comparisonLayout),
    next: layout.nullable(layout.bytes()),
    lifetime: lifetimeLayout,
  }),
  output: layout.flag,
  run: (table, { key, expected, next, lifetime }, { now }) => {
    const before = table.get(key);
    if (!isExpected(before, expected)) return false;
    if (next === null) table.delete(key);
    else table.put(key, next, expiryOf(lifetime, before, now));
    return true;
  },
});

/** Whether an entry has the expected value, or is missing if `null` is expected. */
export function isExpected(
  entry: Pick<Entry, "value"> | undefined,
  expected: Comparison | null,
): boolean {
  if (entry === undefined || expected === null) return entry === undefined && expected === null;
  if ("sha256" in expected) return equalBytes(sha256(entry.value), expected.sha256);
  return equalBytes(entry.value, expected);
}

/** A condition on the result of an increment. */
export type Bound = readonly ["at least" | "above" | "at most" | "below", number];

/** The input of {@link incrementEntry}. */
export interface Increment {
  readonly key: Key;
  readonly by: number;
  readonly bounds: readonly Bound[];
  /** The lifetime of the entry if it has to be created, or `null` if the schema would not accept `by` as its value. */
  readonly created: Lifetime | null;
}

/** Adds to a number, and returns the result. It refuses with `REJECTED`, and says why in `data.reason`. */
export const incrementEntry: WriteOperation<Increment, number> = defineWrite({
  name: "increment",
  keysOf: ({ key }) => [key],
  needs: "write",
  incrementedKey: ({ key }) => key,
  input: layout.struct({
    key: keyLayout,
    by: layout.float,
    bounds: layout.list(
      layout.tuple(layout.oneOf(["at least", "above", "at most", "below"]), layout.float),
      8,
    ),
    created: layout.nullable(lifetimeLayout),
  }),
  output: layout.float,
  run: (table, increment, { now }) => {
    const before = table.get(increment.key);
    const { result, lifetime } = evaluateIncrement(before?.value, increment);
    table.put(increment.key, encodeNumberValue(result), expiryOf(lifetime, before, now));
    return result;
  },
});

/** What {@link incrementEntry} makes of a stored value, or of a missing entry. @throws `REJECTED`. */
export function evaluateIncrement(
  stored: Uint8Array | undefined,
  { by, bounds, created }: Increment,
): { readonly result: number; readonly lifetime: Lifetime } {
  const current = stored === undefined ? 0 : decodeNumberValue(stored);
  if (current === undefined) throw refusal("not-a-number", "the stored value is not a number");
  const result = current + by;
  const isRounded =
    Number.isSafeInteger(current) && Number.isSafeInteger(by) && !Number.isSafeInteger(result);
  if (!Number.isFinite(result) || isRounded) {
    throw refusal("out-of-range", `${current} + ${by} is too large to be stored exactly`);
  }
  for (const [relation, limit] of bounds) {
    if (satisfies(result, relation, limit)) continue;
    throw refusal("out-of-range", `${current} + ${by} would not be ${relation} ${limit}`);
  }
  const lifetime = stored === undefined ? created : "keep";
  if (lifetime === null) {
    throw refusal("missing", `there is no value yet, and the schema does not accept ${by}`);
  }
  return { result, lifetime };
}

function satisfies(value: number, relation: Bound[0], limit: number): boolean {
  switch (relation) {
    case "at least":
      return value >= limit;
    case "above":
      return value > limit;
    case "at most":
      return value <= limit;
    case "below":
      return value < limit;
  }
}

function refusal(reason: string, problem: string): MosaikError {
  return new MosaikError("REJECTED", `cannot increment: ${problem}`, { data: { reason } });
}

const sharedOperations: readonly AnyOperation[] = [
  ...plainWrites,
  hasEntry,
  getValue,
  getTtl,
  addEntries,
];
const valueOperations: readonly AnyOperation[] = [
  ...sharedOperations,
  setEntries,
  expireEntry,
  swapEntry,
  incrementEntry,
];

/** A map stores each value under its encoded key. */
export const mapKind: Kind = {
  name: "map",
  operations: [...valueOperations, ...boundWrites, getValues, deleteEntries],
};

/** A set stores each member as a key with an empty value. */
export const setKind: Kind = {
  name: "set",
  operations: [...sharedOperations, ...boundWrites, expireEntry, deleteEntries],
};

/** A cell stores its value under the empty key. */
export const cellKind: Kind = { name: "cell", operations: valueOperations };

/** A write-once value is stored like a cell. */
export const onceKind: Kind = { name: "once", operations: sharedOperations };
