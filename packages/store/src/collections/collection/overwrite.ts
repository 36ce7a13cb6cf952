import { concatBytes, equalBytes } from "@mosaik/primitives/internal";
import type { Executor, OrderOptions } from "../../client/client.ts";
import { DraftTable } from "../../client/transaction/draft-table.ts";
import type { CollectionKey } from "../../engine/encoding/key-format.ts";
import type { FieldChange, UnknownFields } from "../../engine/encoding/unknown-fields.ts";
import type { Call, WriteOperation } from "../../engine/operation.ts";
import type { Key, Table } from "../../engine/table.ts";

/** What is needed to find the unknown fields in the entries of a collection. */
export interface Protection {
  /** Missing if such fields may be dropped. */
  readonly unknownFields?: UnknownFields | undefined;
  /** The number of bytes before the value. An entry without further bytes, as in an index, has no value. Default: 0. */
  readonly headerBytes?: number;
  /** The application's key of an entry, for error messages, if the kind has keys. */
  readonly keyOf?: (key: Key) => CollectionKey;
}

/**
 * What a write does to stored values. It `"replaces"` them with values of the caller, as `set` does. Any `"other"` write
 * adds, removes or moves values, or has compared them already.
 */
type WriteKind = "replaces" | "other";

/**
 * Carries out a write. In a transaction, it keeps the stripped fields of the keys and objects that the attempt has read,
 * or is refused. A plain write stores what it is given.
 */
export function runProtected<Output>(
  executor: Executor,
  write: Call<Output>,
  kind: WriteKind,
  protection: Protection,
  options: OrderOptions,
): Promise<Output> {
  const { unknownFields, headerBytes = 0, keyOf } = protection;
  const { operation } = write;
  if (!unknownFields?.isOfAttempt) return executor.run(write, options);
  let undo: (() => void) | undefined;

  // Data nodes have no schema, but a transaction runs operations here, where each of their changes can be examined.
  const run: WriteOperation<unknown, Output>["run"] = (table, _input, ...rest) => {
    // An operation runs again once the entries that it needs have been fetched.
    undo?.();
    undo = undefined;
    const given = unknownFields.encodedIn(write.input);
    const changes: FieldChange[] = [];
    const removed = new Set<Uint8Array>();
    const protect = (key: Key, entry: Uint8Array): Uint8Array => {
      const at = given.findIndex((value) =>
        headerBytes === 0 ? value === entry : equalBytes(value, entry.subarray(headerBytes)),
      );
      const [next] = at < 0 ? [] : given.splice(at, 1);
      if (next === undefined) return entry;
      // Reading the entry without a reason would make a blind write conflict with other writes.
      const hasSeen = kind === "replaces" && table instanceof DraftTable && table.hasSeen(key);
      const stored = hasSeen ? table.get(key)?.value.subarray(headerBytes) : undefined;
      const { bytes, change } = unknownFields.restore(stored, next, keyOf?.(key));
      changes.push(change);
      return headerBytes === 0 ? bytes : concatBytes(entry.subarray(0, headerBytes), bytes);
    };
    const guarded: Table = {
      get: (key) => table.get(key),
      scan: (range) => table.scan(range),
      count: () => table.count(),
      bound: (name) => table.bound(name),
      put: (key, entry, expiresAt) => {
        removed.delete(entry); // a list moves items to make room
        table.put(key, entry.length > headerBytes ? protect(key, entry) : entry, expiresAt);
      },
      delete: (key) => {
        const entry = table.get(key)?.value;
        if (entry !== undefined && entry.length > headerBytes) removed.add(entry);
        return table.delete(key);
      },
      clear: () => {
        changes.push(unknownFields.removalOf());
        table.clear();
      },
    };
    const output = operation.run(guarded, write.input, ...rest);
    // A write that replaces values removes others only by eviction, which moves nothing.
    if (kind === "other")
      changes.push(
        unknownFields.removalOf([...removed].map((entry) => entry.subarray(headerBytes))),
      );
    undo = unknownFields.record(changes);
    return output;
  };
  const guarded = { ...write, operation: { ...operation, run } };
  return executor.run(guarded, options);
}
