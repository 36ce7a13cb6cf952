import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import {
  checkedEntriesMax,
  encodedKeyBytesMax,
  pageBytesMax,
  pageEntriesMax,
} from "../../config.ts";
import { type Bounds, boundsLayout, entriesOf } from "../bounds.ts";
import {
  defineRead,
  defineWrite,
  entryLayout,
  keyLayout,
  noInput,
  type ReadOperation,
  type WriteOperation,
} from "../operation.ts";
import type { Signature } from "../signature.ts";
import type { Entry, Key, ReadonlyTable } from "../table.ts";

/** Reads the entries of some keys, with `null` for an absent key. It stops early when a page is full. */
export const fetchEntries: ReadOperation<readonly Key[], readonly (Entry | null)[]> = defineRead({
  name: "transaction.read",
  needs: "read",
  input: layout.list(keyLayout, pageEntriesMax),
  output: layout.list(layout.nullable(entryLayout)),
  run: (table, keys) => {
    const entries: (Entry | null)[] = [];
    let bytes = 0;
    for (const key of keys) {
      const entry = table.get(key);
      entries.push(entry ?? null);
      bytes += entry?.value.byteLength ?? 0;
      if (bytes >= pageBytesMax) break;
    }
    return entries;
  },
});

/** A range that a transaction has read, with the number of entries that it had. A `null` end is no limit. */
export type ReadRange = readonly [start: Key, end: Key | null, entries: number];

/** What a transaction has read of one collection. */
export interface ReadSet {
  /** The version at which it was read. */
  readonly version: number;
  /** The keys that had an entry, and the keys that had none. */
  readonly present: readonly Key[];
  readonly absent: readonly Key[];
  readonly ranges: readonly ReadRange[];
  /** The number of entries of the whole collection, if the transaction has asked for it. */
  readonly count?: number | undefined;
  /** The bounds that its writes have applied, such as `keepHighest` of a priority queue. */
  readonly bounds?: Bounds | undefined;
  /** A number by which later commits in the same frame can refer to this one. */
  readonly mark?: number | undefined;
  /** The keys that it has read from earlier commits in its frame, each with the mark of that commit. */
  readonly inherited?: readonly (readonly [key: Key, writer: number])[] | undefined;
}

/** The signature of {@link checkReads}. */
export const checkReadsSignature: Signature<ReadSet, void> = {
  name: "transaction.check",
  input: layout.struct({
    version: layout.uint(),
    present: layout.list(keyLayout),
    absent: layout.list(keyLayout),
    ranges: layout.list(layout.tuple(keyLayout, layout.nullable(keyLayout), layout.uint())),
    count: layout.optional(layout.uint()),
    bounds: layout.optional(boundsLayout),
    mark: layout.optional(layout.uint()),
    inherited: layout.optional(layout.list(layout.tuple(keyLayout, layout.uint()))),
  }),
  output: layout.nothing,
};

/**
 * Fails a write with `CONFLICT` unless everything that a transaction has read is still the same. It changes nothing.
 *
 * An entry that is not newer than the read was there at the read. So a range is unchanged if it has no newer entry and
 * as many entries as before. The table hides expired entries, so an expiry counts like a deletion.
 */
export const checkReads: WriteOperation<ReadSet, void> = defineWrite({
  ...checkReadsSignature,
  needs: "read",
  run: (table, { version, present, absent, ranges, count, bounds, mark, inherited }, context) => {
    const entries = ranges.reduce((sum, range) => sum + range[2], 0);
    if (entries > checkedEntriesMax) {
      const message =
        `the transaction has read ranges with ${entries} entries, but one that writes may read at most ` +
        `${checkedEntriesMax}; split it`;
      throw new MosaikError("TOO_LARGE", message, { data: { entries } });
    }
    // A restore brings back old entries with their old versions, which would pass for unchanged.
    if (version < context.epoch || version > context.version) {
      throw new MosaikError("CONFLICT", "the key space was restored after the transaction read it");
    }
    if (mark !== undefined) context.marks?.set(mark, context.version);
    for (const [key, writer] of inherited ?? []) {
      const written = context.marks?.versionOf(writer);
      if (written === undefined)
        throw new MosaikError(
          "CONFLICT",
          "the transaction had read from another that has not committed",
        );
      if ((table.get(key)?.version ?? written) !== written) throw conflict("an entry", key);
    }
    const inheritedKeys = inherited && new Set(inherited.map(([key]) => key));
    const isOld = (key: Key) =>
      (table.get(key)?.version ?? Number.POSITIVE_INFINITY) <=
      (inheritedKeys?.has(key) ? context.version : version);
    for (const key of present) if (!isOld(key)) throw conflict("an entry", key);
    for (const key of absent)
      if (table.get(key) !== undefined) throw conflict("an absent key", key);
    if (!ranges.every((range) => isUnchanged(table, range, version))) throw conflict("a range");
    if (count !== undefined && table.count() !== count) throw conflict("the size");
    if (bounds !== undefined && entriesOf(bounds).some(([name, was]) => table.bound(name) !== was))
      throw conflict("a setting");
  },
});

/** Changes nothing, but records an affinity with the other collections of its write. See `Moves.noteAffinity`. */
export const recordAffinity: WriteOperation<null, void> = defineWrite({
  name: "transaction.affinity",
  needs: "add",
  input: noInput,
  output: layout.nothing,
  run: () => {},
});

function isUnchanged(table: ReadonlyTable, [start, end, entries]: ReadRange, version: number) {
  let left = entries;
  for (const [, entry] of table.scan({ start, end: end ?? undefined })) {
    if (entry.version > version || --left < 0) return false;
  }
  return left === 0;
}

function conflict(what: string, key?: Key): MosaikError {
  const data = { encodedKey: key?.slice(0, encodedKeyBytesMax) };
  return new MosaikError("CONFLICT", `${what} that the transaction had read has changed`, { data });
}
