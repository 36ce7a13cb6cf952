import { ByteReader, layout, writeBytes } from "@mosaik/primitives/internal";
import { encodedKeyBytesMax, pageEntriesMax } from "../../config.ts";
import { boundWrites } from "../../engine/bound-operations.ts";
import {
  type Page,
  type PageRequest,
  pageLayout,
  pageOf,
  pageRequestLayout,
  restOfRange,
} from "../../engine/common-operations.ts";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import { plainWrites } from "../../engine/entry-operations.ts";
import {
  defineRead,
  defineWrite,
  entryLayout,
  type Kind,
  keyLayout,
  type ReadOperation,
  type WriteOperation,
} from "../../engine/operation.ts";
import {
  type Entry,
  type Key,
  leadingNumber,
  prefixRange,
  type Range,
  type ReadonlyTable,
  type Table,
  take,
} from "../../engine/table.ts";
import {
  type Comparison,
  comparisonLayout,
  expiryOf,
  getTtl,
  hasEntry,
  isExpected,
  type Lifetime,
  lifetimeLayout,
} from "../map/operations.ts";

// A priority queue has two entries for each item, which expire at the same time:
//
//   "i" + key             the item: its priority as a float of eight bytes, followed by its value
//   "r" + priority + key  its rank, without a value

/** The keys of the items of a priority queue begin with this, and go on with the encoded key of the item. */
export const itemPrefix: Key = "i";
const rankPrefix: Key = "r";
/** The length of a rank without the key of its item. Every number is encoded with the same length. */
const rankHeadBytes = 10;
const nothing = new Uint8Array();

/** The longest encoded key of an item, in bytes. */
export const itemKeyBytesMax: number = encodedKeyBytesMax - rankHeadBytes;

/** Reads the stored entry of an item. */
export function decodeRankedItem({ value }: Entry): {
  readonly priority: number;
  readonly value: Uint8Array;
} {
  const reader = new ByteReader(value);
  return { priority: reader.f64(), value: reader.raw(reader.left) };
}

/** The encoded key of the item that has a rank. */
export function keyOfRank(rank: Key): Key {
  return rank.slice(rankHeadBytes);
}

/** The number of items, given the number of entries. */
export function countItems(entries: number): number {
  return entries / 2;
}

/** A range of priorities. All the limits that are given must hold. */
export interface PriorityRange {
  /** The lowest priority, which is included. */
  readonly atLeast?: number | undefined;
  /** The lower bound, which is excluded. */
  readonly above?: number | undefined;
  /** The highest priority, which is included. */
  readonly atMost?: number | undefined;
  /** The upper bound, which is excluded. */
  readonly below?: number | undefined;
}

/** The ranks of the items whose priorities lie in a range. */
export function ranksOf({ atLeast, above, atMost, below }: PriorityRange): Range {
  const withPriority = (priority: number | undefined): Range =>
    priority === undefined ? {} : prefixRange(rankOf(priority, ""));
  const starts = [rankPrefix, withPriority(atLeast).start, withPriority(above).end];
  const ends = [withPriority(below).start, withPriority(atMost).end];
  const isGiven = (key: Key | undefined) => key !== undefined;
  return { start: starts.filter(isGiven).sort().at(-1), end: ends.filter(isGiven).sort()[0] };
}

/** The ranks of a range, each with the stored entry of its item. */
export function* scanItems(
  table: ReadonlyTable,
  range: Range,
  limit: number = Number.POSITIVE_INFINITY,
): Generator<readonly [rank: Key, item: Entry]> {
  let left = limit;
  for (const [rank] of table.scan(range)) {
    // An item is missing only in a transaction that has not fetched it yet, and that run is discarded.
    const item = table.get(itemPrefix + keyOfRank(rank));
    if (item !== undefined) yield [rank, item];
    if (--left <= 0) return;
  }
}

function rankOf(priority: number, key: Key): Key {
  return rankPrefix + encodeKey(priority) + key;
}

function store(table: Table, key: Key, priority: number, value: Uint8Array, expiresAt: number) {
  const before = table.get(itemPrefix + key);
  const rank = rankOf(priority, key);
  const rankBefore = before && rankOf(leadingNumber(before), key);
  if (rankBefore !== undefined && rankBefore !== rank) table.delete(rankBefore);
  table.put(rank, nothing, expiresAt);
  const item = writeBytes((writer) => writer.f64(priority === 0 ? 0 : priority).raw(value));
  table.put(itemPrefix + key, item, expiresAt);
}

function removeByKey(table: Table, key: Key): boolean {
  const item = table.get(itemPrefix + key);
  if (item !== undefined) removeByRank(table, rankOf(leadingNumber(item), key));
  return item !== undefined;
}

function removeByRank(table: Table, rank: Key): void {
  table.delete(rank);
  table.delete(itemPrefix + keyOfRank(rank));
}

const allRanks: Range = { start: rankPrefix };

/** Reads the first items of a range of ranks. */
export const readRankedItems: ReadOperation<PageRequest, Page> = defineRead({
  name: "priority-queue.page",
  needs: "read",
  input: pageRequestLayout,
  output: pageLayout,
  next: restOfRange,
  run: (table, { limit = pageEntriesMax, ...range }) =>
    pageOf(scanItems(table, range, Math.min(limit, pageEntriesMax)), limit),
});

/** The input of {@link putRankedItems}. */
export interface RankedInsertion {
  readonly items: readonly (readonly [priority: number, key: Key, value: Uint8Array])[];
  readonly lifetime: Lifetime;
  /** Whether a key that has an item is left alone. */
  readonly ifAbsent: boolean;
}

/**
 * Stores items, and evicts the lowest items beyond `keepHighest`. Returns how many were stored and
 * not evicted at once.
 */
export const putRankedItems: WriteOperation<RankedInsertion, number> = defineWrite({
  name: "priority-queue.put",
  keysOf: ({ items }) => items.map(([, key]) => itemPrefix + key),
  needs: "write",
  input: layout.struct({
    items: layout.list(layout.tuple(layout.float, keyLayout, layout.bytes()), pageEntriesMax),
    lifetime: lifetimeLayout,
    ifAbsent: layout.flag,
  }),
  output: layout.uint(),
  run: (table, { items, lifetime, ifAbsent }, { now }) => {
    const keepHighest = table.bound("keepHighest");
    let stored = 0;
    // After `keepHighest` was lowered, the queue shrinks over several writes, so that none of them stalls the log.
    let evictionsLeft = items.length + pageEntriesMax;
    let surplus: number | undefined;
    for (const [priority, key, value] of items) {
      const before = table.get(itemPrefix + key);
      if (ifAbsent && before !== undefined) continue;
      store(table, key, priority, value, expiryOf(lifetime, before, now));
      // Counting steps over expired entries, so it is done only once.
      if (keepHighest === Number.POSITIVE_INFINITY) surplus = 0;
      else if (surplus === undefined) surplus = countItems(table.count()) - keepHighest;
      else if (before === undefined) surplus++;
      const evicted = take(table, allRanks, Math.min(surplus, Math.max(1, evictionsLeft)));
      for (const [rank] of evicted) removeByRank(table, rank);
      surplus -= evicted.length;
      evictionsLeft -= evicted.length;
      if (!evicted.some(([rank]) => keyOfRank(rank) === key)) stored++;
    }
    return stored;
  },
});

/** The input of {@link changeRankedItem}. Fields that are absent stay unchanged. */
interface RankedChange {
  readonly key: Key;
  readonly expected?: Comparison | undefined;
  readonly priority?: number | undefined;
  /** `null` removes the item. */
  readonly value?: Uint8Array | null | undefined;
  readonly lifetime: Lifetime;
}

/** Changes an item. Returns false if the item is missing or does not have the expected value. */
export const changeRankedItem: WriteOperation<RankedChange, boolean> = defineWrite({
  name: "priority-queue.change",
  keysOf: ({ key }) => [itemPrefix + key],
  needs: "write",
  input: layout.struct({
    key: keyLayout,
    expected: layout.optional(comparisonLayout),
    priority: layout.optional(layout.float),
    value: layout.optional(layout.nullable(layout.bytes())),
    lifetime: lifetimeLayout,
  }),
  output: layout.flag,
  run: (table, { key, expected, priority, value, lifetime }, { now }) => {
    const entry = table.get(itemPrefix + key);
    if (entry === undefined) return false;
    const before = decodeRankedItem(entry);
    if (expected !== undefined && !isExpected(before, expected)) return false;
    if (value === null) return removeByKey(table, key);
    const expiresAt = expiryOf(lifetime, entry, now);
    store(table, key, priority ?? before.priority, value ?? before.value, expiresAt);
    return true;
  },
});

/** Removes the item with the lowest or the highest rank, and returns its key and its stored entry. */
export const popRankedItem: WriteOperation<"min" | "max", readonly [Key, Entry] | undefined> =
  defineWrite({
    name: "priority-queue.pop",
    needs: "write",
    input: layout.oneOf(["min", "max"]),
    output: layout.optional(layout.tuple(keyLayout, entryLayout)),
    run: (table, end) => {
      const [first] = table.scan({ ...allRanks, reverse: end === "max" });
      if (first === undefined) return undefined;
      const key = keyOfRank(first[0]);
      const item = table.get(itemPrefix + key);
      removeByRank(table, first[0]);
      return item && ([key, item] as const);
    },
  });

/** Removes the items of some keys, and returns how many there were. */
export const deleteRankedItems: WriteOperation<readonly Key[], number> = defineWrite({
  name: "priority-queue.delete",
  keysOf: (keys) => keys.map((key) => itemPrefix + key),
  needs: "write",
  input: layout.list(keyLayout, pageEntriesMax),
  output: layout.uint(),
  run: (table, keys) => keys.filter((key) => removeByKey(table, key)).length,
});

/** Removes the first items of a range of priorities, a page of them at most, and returns their number. */
export const deleteRankedRange: WriteOperation<PriorityRange, number> = defineWrite({
  name: "priority-queue.delete-range",
  needs: "write",
  input: layout.struct({
    atLeast: layout.optional(layout.float),
    above: layout.optional(layout.float),
    atMost: layout.optional(layout.float),
    below: layout.optional(layout.float),
  }),
  output: layout.uint(),
  run: (table, range) => {
    const ranks = take(table, ranksOf(range), pageEntriesMax);
    for (const [rank] of ranks) removeByRank(table, rank);
    return ranks.length;
  },
});

/** The kind of priority queues. */
export const priorityQueueKind: Kind = {
  name: "priority-queue",
  // A malformed item may have only one of its two entries.
  contents: ({ entries }) => ({ entries: Math.ceil(countItems(entries)), deadLetters: 0 }),
  operations: [
    ...plainWrites,
    ...boundWrites,
    hasEntry,
    getTtl,
    readRankedItems,
    putRankedItems,
    changeRankedItem,
    popRankedItem,
    deleteRankedItems,
    deleteRankedRange,
  ],
};
