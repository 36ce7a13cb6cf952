import { checkOptions, waitOptions } from "@mosaik/primitives/internal";
import type { WaitOptions } from "../../client/client.ts";
import { countEntries } from "../../engine/common-operations.ts";
import { clearEntries, deleteEntry } from "../../engine/entry-operations.ts";
import type { Key } from "../../engine/table.ts";
import { lifetimeOf } from "../collection/options.ts";
import { keyBytes, RemoteTable } from "../collection/remote-table.ts";
import { deleteEntries, expireEntry, hasEntry } from "./operations.ts";

/**
 * The calls that maps, sets and cells share, on encoded keys. Their handles document these calls,
 * and only encode the key.
 */
export class KeyedTable extends RemoteTable {
  has(key: Key, options: WaitOptions | undefined): Promise<boolean> {
    checkOptions("has()", options, waitOptions);
    return this.run(hasEntry, key, options);
  }

  size(options: WaitOptions | undefined): Promise<number> {
    checkOptions("size()", options, waitOptions);
    return this.run(countEntries, null, options);
  }

  delete(key: Key, options: WaitOptions | undefined): Promise<boolean> {
    checkOptions("delete()", options, waitOptions);
    return this.run(deleteEntry, key, options);
  }

  deleteMany(keys: readonly Key[], options: WaitOptions | undefined): Promise<number> {
    checkOptions("deleteMany()", options, waitOptions);
    return this.writeInParts(
      keys,
      keyBytes,
      (table, part) => table.run(deleteEntries, part, options),
      (key) => key,
    );
  }

  clear(options: WaitOptions | undefined): Promise<void> {
    checkOptions("clear()", options, waitOptions);
    return this.run(clearEntries, null, options);
  }

  expire(key: Key, ttlMs: number | undefined, options: WaitOptions | undefined): Promise<boolean> {
    checkOptions("expire()", options, waitOptions);
    const lifetime = lifetimeOf(this.collection.name, { ttlMs });
    return this.run(expireEntry, { key, lifetime }, options);
  }
}
