import { isMosaikError } from "@mosaik/primitives";
import { concatBytes } from "@mosaik/primitives/internal";
import { type Executor, KeyspaceClient, type WaitOptions } from "../../client/client.ts";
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
 * Carries out a write that replaces stored values, such as `set`. A transaction restores the unknown fields of a key
 * that it has read. Any other write is blind until this node has read a value with unknown fields. From then on, it
 * looks at the stored value first, and is refused if that value has any.
 */
export function runOverwrite<Output>(
  executor: Executor,
  write: Call<Output>,
  protection: Protection,
  options: WaitOptions,
): Promise<Output> {
  const { unknownFields } = protection;
  const { operation } = write;
  const isClient = executor instanceof KeyspaceClient;
  if (unknownFields === undefined || (isClient && !unknownFields.wereRead)) {
    return executor.run(write, options);
  }
  // Data nodes have no schema, but a transaction runs operations here, where each of their puts can be examined.
  const run: WriteOperation<unknown, Output>["run"] = (table, ...rest) =>
    operation.run(guardTable(table, unknownFields, protection), ...rest);
  const guarded = { ...write, operation: { ...operation, run } };
  if (!isClient) return executor.run(guarded, options);
  // A real transaction would let later writes of this node overtake this write.
  return executor.runAfterCheck(write, (signal) => rehearse(executor, guarded, signal), options);
}

function guardTable(
  table: Table,
  unknownFields: UnknownFields,
  { headerBytes = 0, keyOf }: Protection,
): Table {
  const protect = (key: Key, entry: Uint8Array): Uint8Array => {
    const hasSeen = table instanceof DraftTable && table.hasSeen(key);
    // Reading the entry without a reason would make a blind write conflict with other writes.
    if (entry.length <= headerBytes || !(hasSeen || unknownFields.wereRead)) return entry;
    const stored = table.get(key)?.value.subarray(headerBytes);
    if (stored === undefined) return entry;
    const next = entry.subarray(headerBytes);
    if (!hasSeen) {
      unknownFields.checkKept(stored, next, keyOf?.(key));
      return entry;
    }
    const value = unknownFields.restore(stored, next, keyOf?.(key));
    return headerBytes === 0 ? value : concatBytes(entry.subarray(0, headerBytes), value);
  };
  return {
    get: (key) => table.get(key),
    scan: (range) => table.scan(range),
    count: () => table.count(),
    bound: (name) => table.bound(name),
    put: (key, entry, expiresAt) => table.put(key, protect(key, entry), expiresAt),
    delete: (key) => table.delete(key),
    clear: () => table.clear(),
  };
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
