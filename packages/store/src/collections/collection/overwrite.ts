import { isMosaikError } from "@mosaik/primitives";
import { concatBytes } from "@mosaik/primitives/internal";
import { type Executor, KeyspaceClient, type OrderOptions } from "../../client/client.ts";
import { Attempt } from "../../client/transaction/attempt.ts";
import { DraftTable } from "../../client/transaction/draft-table.ts";
import type { CollectionKey } from "../../engine/encoding/key-format.ts";
import type { UnknownFields } from "../../engine/encoding/unknown-fields.ts";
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
 * Carries out a write without losing unknown fields. A transaction restores those of a key that it has read, and must not
 * both remove a value that has any and write a new one. A plain write is blind until this node has read a value with
 * unknown fields. From then on, it looks first at a value that it replaces, and is refused if that has any.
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
  const isClient = executor instanceof KeyspaceClient;
  if (unknownFields === undefined || (isClient && (kind === "other" || !unknownFields.wereRead))) {
    return executor.run(write, options);
  }

  const protect = (table: Table, key: Key, entry: Uint8Array): Uint8Array => {
    const hasSeen = table instanceof DraftTable && table.hasSeen(key);
    // Reading the entry without a reason would make a blind write conflict with other writes.
    if (entry.length <= headerBytes || !(hasSeen || unknownFields.wereRead)) return entry;
    const stored = table.get(key)?.value.subarray(headerBytes);
    if (stored === undefined) return entry;
    if (!hasSeen) {
      unknownFields.checkOverwrite(stored, keyOf?.(key));
      return entry;
    }
    const value = unknownFields.restore(stored, entry.subarray(headerBytes), keyOf?.(key));
    return headerBytes === 0 ? value : concatBytes(entry.subarray(0, headerBytes), value);
  };

  // Data nodes have no schema, but a transaction runs operations here, where each of their changes can be examined.
  const run: WriteOperation<unknown, Output>["run"] = (table, ...rest) => {
    const removed = new Set<Uint8Array>();
    const guarded: Table = {
      get: (key) => table.get(key),
      scan: (range) => table.scan(range),
      count: () => table.count(),
      bound: (name) => table.bound(name),
      put: (key, entry, expiresAt) => {
        removed.delete(entry); // a list moves items to make room
        table.put(key, kind === "replaces" ? protect(table, key, entry) : entry, expiresAt);
      },
      delete: (key) => {
        const entry = table.get(key)?.value;
        if (entry !== undefined && entry.length > headerBytes) removed.add(entry);
        return table.delete(key);
      },
      clear: () => {
        unknownFields.noteRemoval("all");
        table.clear();
      },
    };
    const output = operation.run(guarded, ...rest);
    // A write that replaces values removes others only by eviction, which moves nothing.
    if (kind === "other")
      unknownFields.noteRemoval([...removed].map((entry) => entry.subarray(headerBytes)));
    return output;
  };
  const guarded = { ...write, operation: { ...operation, run } };
  if (!isClient) return executor.run(guarded, options);
  // A real transaction would let later writes of this node overtake this write.
  return executor.runAfterCheck(write, (signal) => rehearse(executor, guarded, signal), options);
}

/** Runs a write in a transaction that is never committed. */
async function rehearse(client: KeyspaceClient, write: Call, signal: AbortSignal): Promise<void> {
  try {
    await new Attempt(client, signal).run(write);
  } catch (error) {
    // Earlier writes of this node may still be on their way, so only the data nodes can judge an index of a list.
    if (!isMosaikError(error, "REJECTED") || error.data["reason"] !== "out-of-range") throw error;
  }
}
