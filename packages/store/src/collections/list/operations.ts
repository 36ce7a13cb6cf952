import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { listStepsMax, pageEntriesMax } from "../../config.ts";
import { boundWrites } from "../../engine/bound-operations.ts";
import { type Page, pageLayout, pageOf } from "../../engine/common-operations.ts";
import { plainWrites } from "../../engine/entry-operations.ts";
import {
  defineRead,
  defineWrite,
  type Kind,
  type ReadOperation,
  type WriteOperation,
} from "../../engine/operation.ts";
import { type Entry, type Key, type ReadonlyTable, take } from "../../engine/table.ts";
import {
  type Comparison,
  comparisonLayout,
  expiryOf,
  isExpected,
  type Lifetime,
  lifetimeLayout,
} from "../map/operations.ts";
import { makeRoom } from "./positions.ts";

// A list stores each value under its position, which orders the values but is not their index. So a value can be
// removed or expire without moving any other, and an index has to be found by walking from the nearer end.

const indexLayout = layout.checked(layout.float, Number.isSafeInteger);

/** The entry at an index, which counts from the end if it is negative. @throws `TOO_LARGE` if the walk is too long. */
export function locate(table: ReadonlyTable, index: number): readonly [Key, Entry] | undefined {
  let reverse = index < 0;
  let steps = reverse ? -index - 1 : index;
  // A short walk does not ask for the size, on which a transaction would then depend.
  if (steps > pageEntriesMax) {
    const fromOtherEnd = table.count() - 1 - steps;
    if (fromOtherEnd < 0) return undefined;
    if (fromOtherEnd < steps) [reverse, steps] = [!reverse, fromOtherEnd];
  }
  if (steps > listStepsMax) {
    const message =
      `the index ${index} is more than ${listStepsMax} values away from both ends; iterate over the list, ` +
      "read it from a replica, or use a map";
    throw new MosaikError("TOO_LARGE", message, { data: { field: "index", index } });
  }
  for (const item of table.scan({ reverse })) if (steps-- === 0) return item;
  return undefined;
}

function refuseIndex(table: ReadonlyTable, index: number): never {
  const size = table.count();
  throw new MosaikError("REJECTED", `the index ${index} is outside the list of ${size} values`, {
    data: { reason: "out-of-range", field: "index", index, size },
  });
}

/** The value at an index, and the milliseconds that it has left, or `null` if it never expires. */
export const readListItem: ReadOperation<
  number,
  { readonly value: Uint8Array; readonly ttlMs: number | null } | undefined
> = defineRead({
  name: "list.at",
  needs: "read",
  input: indexLayout,
  output: layout.optional(
    layout.struct({ value: layout.bytes(), ttlMs: layout.nullable(layout.float) }),
  ),
  run: (table, index, { now }) => {
    const entry = locate(table, index)?.[1];
    if (entry === undefined) return undefined;
    return { value: entry.value, ttlMs: entry.expiresAt === 0 ? null : entry.expiresAt - now };
  },
});

/**
 * The first page of the values that `Array.slice` would select, and their number, which is `null` if they reach to the
 * end. The following pages are read by position, so that they need no walk.
 */
export const sliceList: ReadOperation<
  { readonly from: number; readonly to: number | null },
  { readonly page: Page; readonly length: number | null }
> = defineRead({
  name: "list.slice",
  needs: "read",
  input: layout.struct({ from: indexLayout, to: layout.nullable(indexLayout) }),
  output: layout.struct({ page: pageLayout, length: layout.nullable(layout.uint()) }),
  run: (table, { from, to }) => {
    const fromStart = (index: number) => (index < 0 ? Math.max(0, table.count() + index) : index);
    const start = fromStart(from);
    const length = to === null ? null : Math.max(0, fromStart(to) - start);
    // A negative index stays negative, so that the walk begins at the end.
    const first = length === 0 ? undefined : locate(table, start > 0 ? from : 0);
    if (first === undefined) return { page: { entries: [], isLast: true }, length: 0 };
    return { page: pageOf(table.scan({ start: first[0] }), length ?? pageEntriesMax), length };
  },
});

/** Inserts values before an index, or at the end if the index is `null` or the size. */
export const insertListItems: WriteOperation<
  {
    readonly index: number | null;
    readonly values: readonly Uint8Array[];
    readonly lifetime: Lifetime;
  },
  void
> = defineWrite({
  name: "list.insert",
  needs: "write",
  input: layout.struct({
    index: layout.nullable(indexLayout),
    values: layout.list(layout.bytes(), pageEntriesMax),
    lifetime: lifetimeLayout,
  }),
  output: layout.nothing,
  run: (table, { index, values, lifetime }, { now }) => {
    const next = index === null ? undefined : locate(table, index)?.[0];
    if (index !== null && index !== 0 && next === undefined && index !== table.count()) {
      refuseIndex(table, index);
    }
    const keyAt = makeRoom(table, next, values.length);
    const expiresAt = expiryOf(lifetime, undefined, now);
    for (const [at, value] of values.entries()) table.put(keyAt(at), value, expiresAt);
  },
});

/** Replaces the value at an index. */
export const setListItem: WriteOperation<
  { readonly index: number; readonly value: Uint8Array; readonly lifetime: Lifetime },
  void
> = defineWrite({
  name: "list.set",
  needs: "write",
  input: layout.struct({ index: indexLayout, value: layout.bytes(), lifetime: lifetimeLayout }),
  output: layout.nothing,
  run: (table, { index, value, lifetime }, { now }) => {
    const [key, before] = locate(table, index) ?? refuseIndex(table, index);
    table.put(key, value, expiryOf(lifetime, before, now));
  },
});

/**
 * Changes the value at an index, or only its TTL. Returns false if there is no value, or if it is
 * not the expected value.
 */
export const changeListItem: WriteOperation<
  {
    readonly index: number;
    readonly expected?: Comparison | undefined;
    readonly value?: Uint8Array | undefined;
    readonly lifetime: Lifetime;
  },
  boolean
> = defineWrite({
  name: "list.change",
  needs: "write",
  input: layout.struct({
    index: indexLayout,
    expected: layout.optional(comparisonLayout),
    value: layout.optional(layout.bytes()),
    lifetime: lifetimeLayout,
  }),
  output: layout.flag,
  run: (table, { index, expected, value, lifetime }, { now }) => {
    const item = locate(table, index);
    if (item === undefined) return false;
    const [key, before] = item;
    if (expected !== undefined && !isExpected(before, expected)) return false;
    table.put(key, value ?? before.value, expiryOf(lifetime, before, now));
    return true;
  },
});

/** Exchanges two values, each with its TTL. */
export const swapListItems: WriteOperation<readonly [number, number], void> = defineWrite({
  name: "list.swap",
  needs: "write",
  input: layout.tuple(indexLayout, indexLayout),
  output: layout.nothing,
  run: (table, [one, other]) => {
    const [oneKey, first] = locate(table, one) ?? refuseIndex(table, one);
    const [otherKey, second] = locate(table, other) ?? refuseIndex(table, other);
    if (oneKey === otherKey) return;
    table.put(oneKey, second.value, second.expiresAt);
    table.put(otherKey, first.value, first.expiresAt);
  },
});

/** Removes the value at an index, and returns it. */
export const removeListItem: WriteOperation<number, Uint8Array | undefined> = defineWrite({
  name: "list.remove",
  needs: "write",
  input: indexLayout,
  output: layout.optional(layout.bytes()),
  run: (table, index) => {
    const item = locate(table, index);
    if (item !== undefined) table.delete(item[0]);
    return item?.[1].value;
  },
});

/**
 * Shortens the list towards a length by removing at most one page of values from its end, and
 * returns their number.
 */
export const truncateList: WriteOperation<number, number> = defineWrite({
  name: "list.truncate",
  needs: "write",
  input: layout.uint(),
  output: layout.uint(),
  run: (table, length) => {
    const last = take(table, { reverse: true }, Math.min(table.count() - length, pageEntriesMax));
    for (const [key] of last) table.delete(key);
    return last.length;
  },
});

/** The kind of lists. */
export const listKind: Kind = {
  name: "list",
  operations: [
    ...plainWrites,
    ...boundWrites,
    readListItem,
    sliceList,
    insertListItems,
    setListItem,
    changeListItem,
    swapListItems,
    removeListItem,
    truncateList,
  ],
};
