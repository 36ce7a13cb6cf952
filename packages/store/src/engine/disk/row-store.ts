import { MosaikError } from "@mosaik/primitives";
import type { Key } from "../table.ts";

/** A change of one row. A row without `bytes` is removed. */
export interface RowChange {
  readonly id: number;
  /** The key under which {@link RowReader.below} finds the row. It never changes for an `id`. */
  readonly start?: Key | undefined;
  readonly bytes?: Uint8Array | undefined;
}

/** Reads committed rows. It may return anything if the file is damaged, so the caller checks what it gets. */
export interface RowReader {
  read(id: number): Uint8Array | undefined;
  /** The row with the highest `start` that is below a bound, or equal to it if `orEqual` is true. */
  below(bound: Key, orEqual: boolean): Uint8Array | undefined;
}

/**
 * The port to the database under the disk engine: numbered rows of bytes, which change in atomic
 * and durable transactions. Any method may throw `STORAGE_FAILED` with the detail `corrupt`, `full`
 * or `io`.
 */
export interface RowStore extends RowReader {
  /** Where the rows are, for error messages. */
  readonly place: string;
  /** CRC-32. It belongs to the port because Node.js computes it ten times faster than JavaScript does. */
  checksum(bytes: Uint8Array): number;
  /**
   * Makes all changes or none, and resolves when they are synced. It takes the changes one by one while it writes, and
   * must not be called again before it has resolved. Meanwhile a read sees either all of the changes or none.
   */
  commit(changes: Iterable<RowChange>): Promise<void>;
  /**
   * A faster {@link commit} for filling a new store. Reads may see a part of the changes meanwhile, and no view may be
   * open. **The store must not be opened again unless a `commit` has followed**, which makes these changes durable too.
   */
  load?(changes: Iterable<RowChange>): Promise<void>;
  /** The rows as they are now, whatever is committed later. The file grows until the view is disposed. */
  view(): RowReader & Disposable;
  /** Closes the store and its views. No commit may be under way. */
  close(): Promise<void>;
}

/** The error for rows that are not as they were written. */
export function damaged(place: string, what: string, cause?: unknown): MosaikError {
  return new MosaikError("STORAGE_FAILED", `${place} is damaged: ${what}`, {
    detail: "corrupt",
    cause,
  });
}
