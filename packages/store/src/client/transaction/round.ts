import { MosaikError } from "@mosaik/primitives";
import { inBatches } from "@mosaik/primitives/internal";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { KeysByCollection } from "../../engine/reservations.ts";
import type { Entry, Key } from "../../engine/table.ts";
import { fetchEntries } from "../../engine/transaction/operations.ts";
import { allKeys, type KeySpan, spanOf } from "../../engine/transaction/range-set.ts";
import { type KnownEntry, requestLimits, type SharedView, type Snapshot } from "./snapshot.ts";

/** A key of a collection. */
export type EntryRef = readonly [collection: CollectionRef, key: Key];

/** Identifies an entry among those of all collections. */
export function entryId([{ name }, key]: EntryRef): string {
  return `${name.length} ${name}${key}`;
}

/** What the attempts in one round of a line read: one snapshot, overlaid with the writes of those that have run. */
export class RoundView implements SharedView {
  readonly base: Snapshot;
  /** The size of the keys and values that have been written. */
  writtenBytes = 0;
  readonly #entries = new Map<string, KnownEntry & { readonly collection: CollectionRef }>();
  readonly #written = new KeysByCollection();

  constructor(base: Snapshot) {
    this.base = base;
  }

  /** Fetches up to one page of each collection. An attempt fetches what is missing itself, and gets its own error. */
  async prefetch(entries: readonly EntryRef[]): Promise<void> {
    const fetch = async (refs: readonly EntryRef[]): Promise<void> => {
      const collection = refs[0]?.[0];
      const [keys] = inBatches(new Set(refs.map(([, key]) => key)), requestLimits);
      if (collection === undefined || keys === undefined) return;
      const found = await this.base.read(call(collection, fetchEntries, keys));
      for (const [at, key] of keys.slice(0, found.length).entries())
        this.#entries.set(entryId([collection, key]), {
          collection,
          entry: found[at] ?? undefined,
        });
    };
    await Promise.allSettled(
      Array.from(Map.groupBy(entries, ([{ name }]) => name).values(), fetch),
    );
  }

  /** Shows a write to the later attempts. `writer` is the mark of its commit. */
  write([collection, key]: EntryRef, entry: Entry | undefined, writer: number): void {
    this.hide(collection, key);
    this.#entries.set(entryId([collection, key]), { collection, entry, writer });
    this.writtenBytes += key.length + (entry?.value.byteLength ?? 0);
  }

  /** Notes a write whose result only the data nodes will know. Whoever reads it has to wait for the next round. */
  hide(collection: CollectionRef, key?: Key): void {
    this.#written.add(collection.name, key === undefined ? allKeys : spanOf(key));
    if (key === undefined) this.#entries.clear();
    else this.#entries.delete(entryId([collection, key]));
  }

  lookUp(collection: CollectionRef, key: Key): KnownEntry | undefined {
    const known = this.#entries.get(entryId([collection, key]));
    if (known?.collection.kind === collection.kind && known.collection.codec === collection.codec)
      return known;
    this.checkUnwritten(collection, spanOf(key));
    return undefined;
  }

  checkUnwritten({ name }: CollectionRef, span: KeySpan): void {
    if (this.#written.overlaps([{ name, spans: [span] }])) throw behindOthers(name);
  }
}

/** The conflict of an attempt that gives way to other transactions of its node. */
export function behindOthers(collection?: string, encodedKey?: Key): MosaikError {
  const message = "other transactions of this node were changing what the transaction had read";
  return new MosaikError("CONFLICT", message, { data: { collection, encodedKey } });
}
