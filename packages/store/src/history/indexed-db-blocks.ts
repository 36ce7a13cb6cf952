import { checkOptions, equalBytes, isMosaikError, MosaikError, sha256 } from "@mosaik/primitives";
import { takeLock } from "@mosaik/storage/browser";
import { type DBSchema, type IDBPDatabase, openDB } from "idb";
import type { BlockHeader, BlockLog, BlockStorage } from "./block-storage.ts";

/** Options of {@link indexedDbBlocks}. */
export interface IndexedDbBlocksOptions {
  /** Distinguishes several storages of one origin. Default: `mosaik`. */
  readonly name?: string;
}

/**
 * Storage for the history of streams in IndexedDB, for nodes in browsers: one database per stream, and one
 * durable transaction per block, with a checksum over every byte. Only one tab or worker of the origin at a
 * time can open the history of a stream. **The browser and its user may delete the data at any time.**
 *
 * @throws TypeError if IndexedDB or Web Locks are missing: outside of browsers, and on pages that are not
 * served over https or from localhost.
 * @example
 * ```ts
 * // not run: needs a browser
 * import { indexedDbBlocks } from "@mosaik/store/browser";
 *
 * console.log(indexedDbBlocks().durable); // true
 * ```
 */
export function indexedDbBlocks(options: IndexedDbBlocksOptions = {}): BlockStorage {
  checkOptions("indexedDbBlocks()", options, { name: true });
  const { name = "mosaik" } = options;
  if (!globalThis.indexedDB || !globalThis.navigator?.locks) {
    throw new TypeError("IndexedDB storage needs a browser, and a page of https or localhost");
  }
  return {
    durable: true,
    async open(stream) {
      const database = `${name}/history/${stream}`;
      try {
        return await IndexedDbLog.open(database, await takeLock(database));
      } catch (cause) {
        if (isMosaikError(cause, "STORAGE_LOCKED")) {
          const message = `the history in the database ${database} is already open in this or another tab; close it there first`;
          throw new MosaikError("STORAGE_LOCKED", message, { cause });
        }
        const message = `cannot open the history in the database ${database}; see error.cause`;
        throw new MosaikError("STORAGE_FAILED", message, { cause });
      }
    },
  };
}

interface BlockSchema extends DBSchema {
  headers: { key: number; value: BlockHeader };
  /** The SHA-256 of a block's frames, followed by the frames. */
  frames: { key: number; value: Uint8Array };
}

type Database = IDBPDatabase<BlockSchema>;

/** The blocks of a stream in a database. The header and the frames of a block share a transaction. */
class IndexedDbLog implements BlockLog {
  readonly found: readonly BlockHeader[];
  readonly damaged: number;
  readonly #database: Database;
  readonly #release: () => Promise<void>;

  /** Opens or creates a database. `release` releases its lock. */
  static async open(name: string, release: () => Promise<void>): Promise<IndexedDbLog> {
    try {
      const database = await openDB<BlockSchema>(name, 1, {
        upgrade: (created) => {
          created.createObjectStore("headers", { keyPath: "number" });
          created.createObjectStore("frames");
        },
      });
      const headers = await database.getAll("headers"); // in order of their numbers
      return new IndexedDbLog(database, headers, release);
    } catch (cause) {
      await release();
      throw cause;
    }
  }

  private constructor(
    database: Database,
    headers: readonly BlockHeader[],
    release: () => Promise<void>,
  ) {
    this.#database = database;
    this.#release = release;
    this.found = headers.filter(isHeader);
    this.damaged = headers.length - this.found.length;
  }

  async append(header: BlockHeader, frames: Uint8Array): Promise<void> {
    const value = new Uint8Array(32 + frames.byteLength);
    value.set(sha256(frames));
    value.set(frames, 32);
    const change = this.#database.transaction(["headers", "frames"], "readwrite", {
      durability: "strict",
    });
    await Promise.all([
      change.objectStore("headers").put({ ...header }),
      change.objectStore("frames").put(value, header.number),
      change.done,
    ]);
  }

  async read(number: number): Promise<Uint8Array | undefined> {
    const value: unknown = await this.#database.get("frames", number);
    if (!(value instanceof Uint8Array)) return undefined;
    const frames = value.subarray(32);
    return equalBytes(sha256(frames), value.subarray(0, 32)) ? frames : undefined;
  }

  /** Does nothing: every block is durable as soon as it is written. */
  async sync(): Promise<void> {}

  async dropBefore(number: number): Promise<void> {
    const range = IDBKeyRange.upperBound(number, true);
    const change = this.#database.transaction(["headers", "frames"], "readwrite");
    await Promise.all([
      change.objectStore("headers").delete(range),
      change.objectStore("frames").delete(range),
      change.done,
    ]);
  }

  async close(): Promise<void> {
    this.#database.close();
    await this.#release();
  }
}

/** True if a stored value is a valid header. The user may have changed the database. */
function isHeader(header: Partial<Record<keyof BlockHeader, unknown>>): header is BlockHeader {
  const { producer, incarnation, number, sequence, items, bytes, fromMs, toMs } = header;
  const counts = [number, sequence, items, bytes];
  const times = [fromMs, toMs];
  return (
    typeof producer === "string" &&
    typeof incarnation === "string" &&
    counts.every((count) => Number.isSafeInteger(count)) &&
    times.every((time) => Number.isFinite(time))
  );
}
