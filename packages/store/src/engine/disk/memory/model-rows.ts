import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { adoptBytes } from "@mosaik/primitives/internal";
import type { Directory } from "@mosaik/primitives/storage";
import { SortedTree } from "../../sorted-tree.ts";
import { compareKeys, type Key, readKey, writeKey } from "../../table.ts";
import { damaged, type RowChange, type RowReader, type RowStore } from "../row-store.ts";

type Row = RowChange & { readonly bytes: Uint8Array };

// A row in the file: id f64 | length of start i16 (-1 if it has none) | length of the bytes u32 | start | bytes.
const rowHeaderBytes = 14;

/**
 * A model of the database, for simulations: all rows in one file of a simulated directory, which each commit replaces.
 * Like SQLite it loses a commit that was not synced, and has no checksums of its own. Each commit reads the file again,
 * so damage reaches the engine at the next commit or start.
 */
export class ModelRows implements RowStore {
  readonly place: string;
  readonly #directory: Directory;
  #reader: RowReader = readerOf(new Map());

  private constructor(directory: Directory, name: string) {
    this.#directory = directory;
    this.place = name;
  }

  /** @throws `STORAGE_FAILED` */
  static async open(directory: Directory, name: string): Promise<ModelRows> {
    const rows = new ModelRows(directory, name);
    rows.#reader = readerOf(await rows.#orFail(() => rows.#load()));
    return rows;
  }

  checksum(bytes: Uint8Array): number {
    let crc = -1;
    for (let at = 0; at < bytes.byteLength; at++) {
      crc = (crc >>> 8) ^ (crcTable[(crc ^ (bytes[at] ?? 0)) & 0xff] ?? 0);
    }
    return ~crc >>> 0;
  }

  read(id: number): Uint8Array | undefined {
    const bytes = this.#reader.read(id);
    return bytes && adoptBytes(new Uint8Array(bytes)); // a copy that the engine may free, as SQLite's are
  }

  below(bound: Key, orEqual: boolean): Uint8Array | undefined {
    return this.#reader.below(bound, orEqual);
  }

  commit(changes: Iterable<RowChange>): Promise<void> {
    return this.#orFail(async () => {
      const rows = await this.#load();
      for (const { id, start, bytes } of changes) {
        if (bytes === undefined) rows.delete(id);
        else rows.set(id, { id, start, bytes: bytes.slice() });
      }
      const content = encodeRows([...rows.values()]);
      const next = `${this.place}-next`;
      const file = await this.#directory.open(next, "buffered");
      await file.truncate(0);
      await file.write(0, content);
      await file.sync();
      await file.close();
      await this.#directory.rename(next, this.place);
      this.#reader = readerOf(rows);
      await this.#directory.sync();
    });
  }

  view(): RowReader & Disposable {
    return { ...this.#reader, [Symbol.dispose]: () => {} };
  }

  async close(): Promise<void> {}

  async #load(): Promise<Map<number, Row>> {
    const rows = new Map<number, Row>();
    if (!(await this.#directory.list()).includes(this.place)) return rows;
    const file = await this.#directory.open(this.place, "buffered");
    const content = await file.read(0, await file.size());
    await file.close();
    const view = new DataView(content.buffer, content.byteOffset, content.byteLength);
    for (let at = 0; at < content.byteLength; ) {
      const startAt = at + rowHeaderBytes;
      if (startAt > content.byteLength) throw damaged(this.place, "it ends within a row");
      const id = view.getFloat64(at);
      const startBytes = view.getInt16(at + 8);
      const bytesAt = startAt + Math.max(0, startBytes);
      at = bytesAt + view.getUint32(at + 10);
      if (at > content.byteLength) throw damaged(this.place, "it ends within a row");
      const start = startBytes < 0 ? undefined : readKey(content, startAt, startBytes);
      rows.set(id, { id, start, bytes: content.subarray(bytesAt, at) });
    }
    return rows;
  }

  async #orFail<Result>(act: () => Promise<Result>): Promise<Result> {
    try {
      return await act();
    } catch (cause) {
      if (isMosaikError(cause)) throw cause;
      const detail = (cause as { readonly code?: unknown }).code === "ENOSPC" ? "full" : "io";
      const message = `cannot read or write ${this.place}: ${String(cause)}`;
      throw new MosaikError("STORAGE_FAILED", message, { detail, cause });
    }
  }
}

function readerOf(rows: ReadonlyMap<number, Row>): RowReader {
  const blocks = new SortedTree<Key, Uint8Array>(compareKeys);
  for (const { start, bytes } of rows.values()) if (start !== undefined) blocks.set(start, bytes);
  return {
    read: (id) => rows.get(id)?.bytes.slice(),
    below: (bound, orEqual) => blocks.below(bound, orEqual)?.slice(),
  };
}

function encodeRows(rows: readonly Row[]): Uint8Array {
  const sizeOf = ({ start = "", bytes }: Row) => rowHeaderBytes + start.length + bytes.byteLength;
  const content = new Uint8Array(rows.reduce((sum, row) => sum + sizeOf(row), 0));
  const view = new DataView(content.buffer);
  let at = 0;
  for (const row of rows) {
    view.setFloat64(at, row.id);
    view.setInt16(at + 8, row.start?.length ?? -1);
    view.setUint32(at + 10, row.bytes.byteLength);
    writeKey(row.start ?? "", content, at + rowHeaderBytes);
    at += sizeOf(row);
    content.set(row.bytes, at - row.bytes.byteLength);
  }
  return content;
}

const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  return crc;
});
