import { layout } from "@mosaik/primitives/internal";
import { ttlMsMax } from "../config.ts";
import {
  type AnyOperation,
  defineWrite,
  keyLayout,
  noInput,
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
> = defineWrite({
  name: "put",
  keysOf: ({ key }) => [key],
  needs: "write",
  input: layout.struct({
    key: keyLayout,
    value: layout.bytes(),
    ttlMs: layout.optional(layout.uint(0, ttlMsMax)),
    expiresAt: layout.optional(layout.uint()),
  }),
  output: layout.nothing,
  run: (table, { key, value, ttlMs, expiresAt }, { now }) =>
    table.put(key, value, ttlMs === undefined ? expiresAt : now + ttlMs),
});

/** Removes an entry, and returns whether there was one. */
export const deleteEntry: WriteOperation<Key, boolean> = defineWrite({
  name: "delete",
  keysOf: (key) => [key],
  needs: "write",
  input: keyLayout,
  output: layout.flag,
  run: (table, key) => table.delete(key),
});

/** Removes all entries. */
export const clearEntries: WriteOperation<null, void> = defineWrite({
  name: "clear",
  needs: "write",
  input: noInput,
  output: layout.nothing,
  run: (table) => table.clear(),
});

/**
 * The writes of raw entries. A transaction runs operations on the client and commits their effects
 * with these writes, so every kind that can be changed in a transaction has them.
 */
export const plainWrites: readonly AnyOperation[] = [putEntry, deleteEntry, clearEntries];
