import * as v from "valibot";
import {
  type AnyOperation,
  bytesSchema,
  counterSchema,
  defineWrite,
  keySchema,
  type WriteOperation,
} from "./operation.ts";
import type { Key } from "./table.ts";

/** Stores a value. It expires after `ttlMs`, or else at the time `expiresAt`, if one of them is given. */
export const putEntry: WriteOperation<
  {
    readonly key: Key;
    readonly value: Uint8Array;
    readonly ttlMs?: number | undefined;
    readonly expiresAt?: number | undefined;
  },
  void
> = defineWrite(
  "put",
  "write",
  v.object({
    key: keySchema,
    value: bytesSchema,
    ttlMs: v.optional(counterSchema),
    expiresAt: v.optional(counterSchema),
  }),
  (table, { key, value, ttlMs, expiresAt }, { now }) =>
    table.put(key, value, ttlMs === undefined ? expiresAt : now + ttlMs),
);

/** Removes an entry, and returns whether there was one. */
export const deleteEntry: WriteOperation<Key, boolean> = defineWrite(
  "delete",
  "write",
  keySchema,
  (table, key) => table.delete(key),
);

/** Removes all entries. */
export const clearEntries: WriteOperation<null, void> = defineWrite(
  "clear",
  "write",
  v.null(),
  (table) => table.clear(),
);

/**
 * The writes of raw entries. A transaction runs operations on the client and commits their effects
 * with these writes, so every kind that can be changed in a transaction has them.
 */
export const plainWrites: readonly AnyOperation[] = [putEntry, deleteEntry, clearEntries];
