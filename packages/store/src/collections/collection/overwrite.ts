import { concatBytes, invariant } from "@mosaik/primitives/internal";
import type { Executor, OrderOptions } from "../../client/client.ts";
import { DraftTable } from "../../client/transaction/draft-table.ts";
import { type CollectionKey, encodeKey } from "../../engine/encoding/key-format.ts";
import type { FieldChange, UnknownFields } from "../../engine/encoding/unknown-fields.ts";
import type { Call, WriteOperation } from "../../engine/operation.ts";
import type { Key, Table } from "../../engine/table.ts";

/** What is needed to find the unknown fields in the entries of a collection. */
export interface Protection {
  /** Missing if such fields may be dropped. */
  readonly unknownFields?: UnknownFields | undefined;
  /** The number of bytes before the value. An entry without further bytes, as in an index, has no value. Default: 0. */
  readonly headerBytes?: number;
  /** The application's key of an entry, if the kind has keys. */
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
  if (unknownFields?.attempt === undefined) return executor.run(write, options);
  const { attempt } = unknownFields;
  // An operation runs again once the entries that it needs have been fetched, and only its last run counts.
  let changes: FieldChange[] = [];

  // Data nodes have no schema, but a transaction runs operations here, where each of their changes can be examined.
  const run: WriteOperation<unknown, Output>["run"] = (table, _copiedInput, ...rest) => {
    invariant(table instanceof DraftTable, "a transaction runs operations on drafts");
    changes = [];
    // An entry with a header is a copy of the caller's bytes, and is found by its key.
    const values = unknownFields.encodedIn(write.input);
    const given = Map.groupBy(values, ({ bytes, key = "" }) =>
      headerBytes ? encodeKey(key) : bytes,
    );
    const removed = new Map<Uint8Array, Key>();
    const protect = (key: Key, entry: Uint8Array): Uint8Array => {
      const next = given.get(headerBytes ? encodeKey(keyOf?.(key) ?? "") : entry)?.shift();
      if (next === undefined) return entry;
      // Reading the entry without a reason would make a blind write conflict with other writes.
      const hasSeen = kind === "replaces" && table.hasSeen(key);
      const stored = hasSeen ? table.get(key)?.value.subarray(headerBytes) : next.compared;
      const change = unknownFields.restore(stored, next);
      changes.push(change);
      next.restored = change.bytes;
      if (change.bytes === next.bytes) return entry;
      return concatBytes(entry.subarray(0, headerBytes), change.bytes);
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
        if (entry !== undefined) removed.set(entry, key);
        return table.delete(key);
      },
      clear: () => {
        for (const [key, { value }] of table.knownEntries()) removed.set(value, key);
        table.clear();
      },
    };
    const output = operation.run(guarded, write.input, ...rest);
    // A write that replaces values removes others only by eviction, which moves nothing.
    for (const [entry, key] of kind === "other" ? removed : []) {
      if (entry.length > headerBytes)
        changes.push(unknownFields.removalOf(entry.subarray(headerBytes), keyOf?.(key)));
    }
    return output;
  };
  const guarded = { ...write, operation: { ...operation, run } };
  return executor.run(guarded, options).then((output) => {
    for (const change of changes) attempt.changes.push(change);
    return output;
  });
}
